using System.Security.Cryptography;
using MailCluster.Actors.ColdMail;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Runtime;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Sasl;

namespace MailCluster.Actors.Mailboxes.JmapIndex;

/// <summary>
/// Brings the JMAP index of a mailbox up to date when a request needs it, in short transactions (decision 89). Any
/// node may do that. If two write the same step, one of them fails and reads again.
/// </summary>
internal sealed class EmailIndexer(IEmailIndexStore store, IThreadKeys threadKeys, FolderUses uses)
{
    /// <summary>
    /// The index keeps a "gone" row for each copy that was moved or removed. Changes can be calculated across about
    /// this many of them.
    /// </summary>
    private const int GoneRowsMax = 20_000;

    /// <summary>On this node, one request at a time works on each mailbox.</summary>
    private readonly KeyedSlots<MailboxId> _turns = new(1);

    public IEmailIndexStore Store => store;

    /// <summary>A client's first requests come together. They take turns, so that only one creates folders.</summary>
    public Task CreateFoldersAsync(FolderSetup setup, MailboxId owner, CancellationToken stop) =>
        _turns.RunAsync(owner, () => setup.PrepareAsync(owner, stop), stop);

    /// <summary>Returns a later snapshot that is fully indexed, or null if the mailbox is gone.</summary>
    /// <param name="stop">The finished steps are kept, so the next request continues.</param>
    public Task<AccountSnapshot?> UpdateAsync(
        SaslIdentity reader, MailboxId owner, AccountHead head, CancellationToken stop) =>
        _turns.RunAsync(owner, () => RunStepsAsync(reader, owner, head, stop), stop);

    /// <summary>Thread ids are random, because a counter would reveal the mail in hidden folders.</summary>
    private static long NewId()
    {
        var random = BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long)));

        // The id has 62 bits, and is never zero.
        return (random >>> 2) | 1;
    }

    /// <summary>Returns the index from which the next step starts.</summary>
    private static EmailIndex StartingIndex(AccountHead head)
    {
        var isNew = head.Index.Version == 0;
        if (isNew)
        {
            return head.Index.Rescan(head) with { Seed = NewId() };
        }

        // Removals that the index has not seen can no longer be listed, so all messages must be read again.
        var hasMissedRemovals = head.TombstoneFloor > head.Index.ModSeq;
        return hasMissedRemovals ? head.Index.Rescan(head) : head.Index;
    }

    private async Task<AccountSnapshot?> RunStepsAsync(
        SaslIdentity reader, MailboxId owner, AccountHead head, CancellationToken stop)
    {
        var mayRescan = true;
        while (true)
        {
            stop.ThrowIfCancellationRequested();
            var index = StartingIndex(head);
            var (account, delta) = await store.ReadDeltaAsync(reader.Account, owner, head with { Index = index });
            if (account is null || account.Head.IsIndexed(withFlags: true))
            {
                return account;
            }

            head = account.Head;
            var isOutOfDate = head.Index.Version != index.Version || head.TombstoneFloor > index.ModSeq;
            if (isOutOfDate)
            {
                continue;
            }

            var step = new IndexStep(head, index, delta);
            await ThreadAsync(reader.Tenant, owner, step);
            index = step.Apply(mayRescan);
            if (!await store.WriteAsync(owner, index, step))
            {
                // Another node has written this step.
                continue;
            }

            // During a move, only the row that is gone may know an Email's thread, so pruning waits for the end.
            while (index.IsComplete && index.GoneRows > GoneRowsMax
                && await store.PruneAsync(owner, index) is { } pruned)
            {
                index = pruned;
            }

            head = head with { Index = index };

            // A rescan resets LastNumber to 0. After that, no step of this request may start another one.
            mayRescan = mayRescan && index.LastNumber > 0;
            if (index.IsComplete)
            {
                return account with { Head = head };
            }
        }
    }

    /// <summary>Assigns a thread to each message of the step that has none.</summary>
    private async Task ThreadAsync(TenantId tenant, MailboxId owner, IndexStep step)
    {
        if (step.Unthreaded.ToArray() is [_, ..] messages)
        {
            uses.Note(CacheKind.Headers, owner, step.UnthreadedRows);
            var keys = await threadKeys.ReadAsync(tenant, messages);
            var (links, rows) = await store.FindLinksAsync(owner, [.. keys.SelectMany(static one => one).Distinct()]);
            step.Know(rows);
            step.Thread(keys, links, NewId);
        }
    }
}
