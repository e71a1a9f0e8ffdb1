using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Imap;

/// <summary>
/// Indexes the messages that searches have missed in the index, behind their answers: one small write at a time, the
/// folders in turns. It reads the texts once more, as terms take too much memory to wait for the store. What it has no
/// room for, or fails at, the next search brings again.
/// </summary>
internal sealed class TextIndexer(IBodyStore bodies, ITextIndex index, ILogger<TextIndexer> log) : IAsyncDisposable
{
    /// <summary>Messages that wait in all folders together, of 64 octets each.</summary>
    internal const int WaitingMost = 256 * 1024;

    private const int FoldersMost = 1024;
    private const int MessagesPerWrite = 64;

    /// <summary>A write ends with the message that brings it to so many terms: some ten letters.</summary>
    private const int TermsPerWrite = 16 * 1024;

    private readonly Lock _gate = new();

    // The first one stays here while it has its turn.
    private readonly Queue<Backlog> _backlogs = new();
    private bool _isStopped;

    /// <summary>Completes when nothing waits any more.</summary>
    public Task Working { get; private set; } = Task.CompletedTask;

    /// <summary>
    /// Takes as many as fill half of the room that is left, so that large folders leave room for others. Does nothing
    /// while messages of that folder wait.
    /// </summary>
    public void Add(MailboxId mailbox, FolderId folder, IEnumerable<FolderMessage> messages)
    {
        FolderMessage[] some = [.. messages.Take(WaitingMost / 2)];
        lock (_gate)
        {
            var count = Math.Min(some.Length, (WaitingMost - _backlogs.Sum(static backlog => backlog.Waiting)) / 2);
            if (count == 0 || _isStopped || _backlogs.Count == FoldersMost
                || _backlogs.Any(backlog => backlog.Mailbox == mailbox && backlog.Folder == folder))
            {
                return;
            }

            _backlogs.Enqueue(new(mailbox, folder, new(some.Take(count))));
            if (_backlogs.Count == 1)
            {
                Working = RunAsync(_backlogs.Peek());
            }
        }
    }

    /// <summary>The write that is under way is the last.</summary>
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
        // Neither under the lock nor in the time of the search.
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

    /// <summary>False: the backlog is done, or given up.</summary>
    private async Task<bool> IndexSomeAsync(Backlog backlog)
    {
        try
        {
            var texts = await ReadSomeAsync(backlog).ConfigureAwait(false);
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
            // A bug that one message meets must not end the indexing of all other folders.
            MessagesLog.IndexingFault(log, fault);
            return false;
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
                var message = backlog.Messages.Dequeue();
                var wanted = next.Skip(at).Select(
                    static each => new BodyBeginning(each.Body, (int)Math.Min(each.Octets, int.MaxValue)));
                var stored = await ahead.OpenAsync(message, wanted).ConfigureAwait(false);
                if (await SearchedMessage.ReadAsync(stored, SearchDepth.Body).ConfigureAwait(false) is { } text)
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

        // Gives the memory of finished messages back; it copies only when a tenth of the queue is unused.
        backlog.Messages.TrimExcess();
        return texts;
    }

    private sealed record Backlog(MailboxId Mailbox, FolderId Folder, Queue<FolderMessage> Messages)
    {
        /// <summary>The count of the messages after the last write, for other threads to read under the lock.</summary>
        public int Waiting { get; set; } = Messages.Count;
    }
}
