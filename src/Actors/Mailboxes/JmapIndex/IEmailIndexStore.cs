using System.Collections.Immutable;
using MailCluster.Actors.Sharing;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes.JmapIndex;

/// <summary>A mailbox and a reader's grants on it, from one snapshot, so that a rename cannot lend rights.</summary>
internal sealed record AccountSnapshot(
    AccountHead Head, ImmutableArray<ReceivedShare> Shares, ImmutableArray<FolderId> Unsubscribed);

/// <summary>Selects the Emails or threads that have changed, in the order of their ids.</summary>
/// <param name="After">The last id of the previous page, or 0.</param>
internal readonly record struct ChangePage(bool OfThreads, long Since, long After, int Limit);

/// <summary>The conditions that the index can test. The times of arrival are in Unix milliseconds.</summary>
/// <param name="Folder">Null for all folders.</param>
internal sealed record EmailRange(FolderId? Folder = null, long From = long.MinValue, long Before = long.MaxValue)
{
    public bool HasTimes => (From, Before) != (long.MinValue, long.MaxValue);

    public bool Contains(EmailRow row) =>
        row.Folder == (Folder ?? row.Folder) && row.Message.InternalDate >= From && row.Message.InternalDate < Before;
}

/// <summary>Selects the rows that are not gone, by arrival and then by body.</summary>
/// <param name="After">The last row of the previous page.</param>
internal readonly record struct ArrivalPage(EmailRange Range, bool IsAscending, IndexedRow? After, int Limit);

/// <summary>The result of a read, and the mailbox's highest MODSEQ right after it.</summary>
internal readonly record struct IndexRead<T>(T Value, ModSeq ModSeq);

/// <summary>Stores the JMAP indexes of mailboxes. It checks no rights. Each read is one round trip.</summary>
/// <remarks>The methods throw <see cref="Storage.StoreUnavailableException"/>.</remarks>
internal interface IEmailIndexStore
{
    /// <summary>Returns null if the mailbox does not exist.</summary>
    ValueTask<AccountSnapshot?> ReadAsync(AccountId reader, MailboxId owner);

    /// <summary>Reads the account again, together with what the index of that head has not seen.</summary>
    ValueTask<(AccountSnapshot? Account, IndexDelta Delta)> ReadDeltaAsync(
        AccountId reader, MailboxId owner, AccountHead head);

    /// <summary>Returns the thread of each known key, and all rows of those threads.</summary>
    ValueTask<(Dictionary<long, long> Links, ImmutableArray<IndexedRow> Rows)> FindLinksAsync(
        MailboxId owner, long[] keys);

    /// <summary>Writes nothing, and returns false, unless the stored index has the previous version.</summary>
    Task<bool> WriteAsync(MailboxId owner, EmailIndex index, IndexStep step);

    /// <summary>Deletes some of the oldest rows that are gone. Returns null if the index has another version.</summary>
    Task<EmailIndex?> PruneAsync(MailboxId owner, EmailIndex index);

    /// <summary>Returns the current messages of indexed bodies or of threads, except those with \Deleted.</summary>
    ValueTask<IndexRead<List<(long Thread, EmailRow Row)>>> FindAsync(MailboxId owner, long[] ids, bool areThreads);

    /// <summary>Returns these folders' rows of the threads in which copies differ in \Seen or \Draft.</summary>
    ValueTask<ImmutableArray<IndexedRow>> ListMixedAsync(MailboxId owner, long[] folders);

    /// <summary>Lists the messages that may have a lowercase keyword. For $seen, it lists those without it.</summary>
    ValueTask<IndexRead<ImmutableArray<BodyId>>> ListMarkedAsync(MailboxId owner, string keyword, int limit);

    /// <param name="folders">Only the rows in these folders count. Null for all.</param>
    ValueTask<IndexRead<ImmutableArray<IndexedRow>>> ListAsync(MailboxId owner, long[]? folders, ArrivalPage page);

    /// <summary>Returns all rows of the page's Emails or threads, including those that are gone.</summary>
    /// <remarks>The folders are read afterwards, so their floors show whether rows were pruned meanwhile.</remarks>
    ValueTask<IndexRead<(ImmutableArray<IndexedRow> Rows, IndexedFolder[] Folders)>> ListAsync(
        MailboxId owner, long[]? folders, ChangePage page);
}

internal interface IThreadKeys
{
    /// <summary>Reads the hashes by which messages are threaded. A deleted message has none.</summary>
    ValueTask<ILookup<BodyId, long>> ReadAsync(TenantId tenant, FolderMessage[] messages);
}
