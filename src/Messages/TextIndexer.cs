using MailCluster.Actors.ColdMail;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Fairness;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Text;

namespace MailCluster.Messages;

/// <summary>
/// Adds messages to the full-text index in the background, after a search has found them unindexed. It makes one small
/// write at a time and serves folders round-robin. It reads the messages again, because queuing their terms would take
/// too much memory. Messages that are dropped or fail are queued again by the next search.
/// </summary>
internal sealed class TextIndexer(IBodyStore bodies, ITextIndex index, FolderUses uses, ILogger<TextIndexer> log)
    : IAsyncDisposable
{
    /// <summary>The maximum number of queued messages across all folders, at 64 bytes each.</summary>
    internal const int WaitingMax = 256 * 1024;

    private const int FoldersMax = 1024;
    private const int MessagesPerWrite = 64;

    /// <summary>
    /// A write takes no more messages once it has this many terms, which is about ten typical messages.
    /// </summary>
    private const int TermsPerWrite = 16 * 1024;

    private readonly Lock _gate = new();

    // The folders to index. The first one stays in the queue while it is being processed.
    private readonly Queue<Backlog> _backlogs = new();
    private bool _isStopped;

    /// <summary>Completes when the queue is empty.</summary>
    public Task Working { get; private set; } = Task.CompletedTask;

    /// <summary>
    /// Queues messages for indexing. It uses at most half of the free capacity, so that large folders leave room for
    /// others. It does nothing if the folder is already queued.
    /// </summary>
    public void Add(MailboxId mailbox, FolderId folder, IEnumerable<FolderMessage> messages)
    {
        FolderMessage[] some = [.. messages.Take(WaitingMax / 2)];
        lock (_gate)
        {
            var count = Math.Min(some.Length, (WaitingMax - _backlogs.Sum(static backlog => backlog.Waiting)) / 2);
            if (count == 0 || _isStopped || _backlogs.Count == FoldersMax
                || _backlogs.Any(backlog => backlog.Mailbox == mailbox && backlog.Folder == folder))
            {
                return;
            }

            _backlogs.Enqueue(new(mailbox, folder, new(some.Take(count)), CommandWaits.Current?.Fork()));
            if (_backlogs.Count == 1)
            {
                Working = RunAsync(_backlogs.Peek());
            }
        }
    }

    /// <summary>Waits for the current write to finish, and starts no more.</summary>
    public async ValueTask DisposeAsync()
    {
        lock (_gate)
        {
            _isStopped = true;
        }

        await Working.ConfigureAwait(false);
    }

    private async Task RunAsync(Backlog first)
    {
        // Yield, so that the work runs outside the caller's lock and does not delay the search.
        await Task.CompletedTask.ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        for (var backlog = first; backlog is not null;)
        {
            var isMore = await IndexSomeAsync(backlog).ConfigureAwait(false);
            lock (_gate)
            {
                _ = _backlogs.Dequeue();
                if (isMore)
                {
                    backlog.Waiting = backlog.Messages.Count;
                    _backlogs.Enqueue(backlog);
                }

                backlog = !_isStopped && _backlogs.TryPeek(out var next) ? next : null;
            }
        }
    }

    /// <summary>Indexes one batch. Returns false if the folder is finished or its indexing was abandoned.</summary>
    private async Task<bool> IndexSomeAsync(Backlog backlog)
    {
        CommandWaits.Current = backlog.Work;
        try
        {
            // The other folders wait for this batch, so it queues for its user's turn only once.
            await WorkTurn.TakeAsync().ConfigureAwait(false);
            using var held = WorkTurn.HoldLock();
            var texts = await ReadSomeAsync(backlog).ConfigureAwait(false);

            // Indexing can go on long after its search. The expiry must start again after the last write.
            uses.NoteSearched(backlog.Mailbox, backlog.Folder);
            return await index.AddAsync(backlog.Mailbox, texts, CancellationToken.None).ConfigureAwait(false)
                && backlog.Messages.Count > 0;
        }
        catch (StoreUnavailableException failed)
        {
            MessagesLog.StoreUnavailable(log, failed.Message);
            return false;
        }
        catch (Exception fault)
        {
            // A bug triggered by one message must not stop the indexing of other folders.
            MessagesLog.IndexingFault(log, fault);
            return false;
        }
        finally
        {
            backlog.Work?.Turn?.Release();
        }
    }

    private async Task<List<IndexedText>> ReadSomeAsync(Backlog backlog)
    {
        var (texts, ahead) = (new List<IndexedText>(), new TextsAhead(bodies));
        FolderMessage[] next = [.. backlog.Messages.Take(MessagesPerWrite)];
        try
        {
            for (int at = 0, terms = 0; at < next.Length && terms < TermsPerWrite; at++)
            {
                await WorkTurn.TakeAsync().ConfigureAwait(false);
                var message = backlog.Messages.Dequeue();
                var wanted = next.Skip(at).Select(
                    static each => new BodyBeginning(each.Body, (int)Math.Min(each.Octets, int.MaxValue)));
                if (await TryReadAsync(ahead, message, wanted).ConfigureAwait(false) is { } text)
                {
                    texts.Add(new(message.Body, TextTerms.Of(text.AllTexts())));
                    terms += texts[^1].Terms.Length;
                }
            }
        }
        finally
        {
            ahead.Release();
        }

        // Release the memory of finished entries. TrimExcess copies only if a tenth of the queue is unused.
        backlog.Messages.TrimExcess();
        return texts;
    }

    /// <summary>A deleted or unreadable message gives null, and must not keep the others out of the index.</summary>
    private static async ValueTask<SearchedMessage?> TryReadAsync(
        TextsAhead ahead, FolderMessage message, IEnumerable<BodyBeginning> wanted)
    {
        try
        {
            var stored = await ahead.OpenAsync(message, wanted).ConfigureAwait(false);
            return await SearchedMessage.ReadAsync(stored, SearchDepth.Body).ConfigureAwait(false);
        }
        catch (StoreUnavailableException failure) when (failure.IsBodyUnreadable())
        {
            return null;
        }
    }

    /// <param name="Work">Charges the indexing to the user who has searched.</param>
    private sealed record Backlog(MailboxId Mailbox, FolderId Folder, Queue<FolderMessage> Messages, CommandWaits? Work)
    {
        /// <summary>The count of the messages after the last write, for other threads to read under the lock.</summary>
        public int Waiting { get; set; } = Messages.Count;
    }
}
