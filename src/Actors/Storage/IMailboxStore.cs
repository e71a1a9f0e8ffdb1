using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Storage;

/// <summary>A folder's counters as committed.</summary>
/// <param name="Octets">Sum of the sizes of its messages, as stored.</param>
/// <param name="SpecialUse">As in <see cref="Shared.Mailboxes.Folders.FolderRow"/>.</param>
public sealed record FolderImage(
    FolderId Folder, string Name, UidValidity UidValidity, Uid UidNext, ModSeq HighestModSeq, long Octets = 0,
    string? SpecialUse = null);

/// <summary>A mailbox as committed: what its actor starts from.</summary>
/// <param name="Inbox">The messages of INBOX, ascending by number.</param>
/// <param name="ForeignUniqueIds">Imported unique-ids in INBOX; null: there are none.</param>
/// <param name="TakenNumbers">Those that foreign unique-ids look like, removed messages' included.</param>
/// <param name="IsWarned">It has had the notice of its present fullness.</param>
public sealed record MailboxImage(
    MailboxId Mailbox,
    TenantId Tenant,
    MessageNumber LastNumber,
    ModSeq ModSeq,
    ImmutableArray<FolderImage> Folders,
    ImmutableArray<MessageEntry> Inbox,
    ForeignUniqueIds? ForeignUniqueIds = null,
    ImmutableArray<MessageNumber> TakenNumbers = default,
    bool IsWarned = false)
{
    /// <summary>Names of the mailbox's keywords; their places are their bits.</summary>
    public ImmutableArray<string> Keywords { get; init; } = [];

    /// <summary>Keyword bits that no message has; 0 while there are so few keywords that it does not matter.</summary>
    public long UnusedKeywords { get; init; }

    /// <summary>The keywords beyond the first 63 that no message has, not even a removed one.</summary>
    internal KeywordSet UnusedMoreKeywords { get; init; }

    public FolderId NextFolder { get; init; } = new(FolderId.Inbox.Value + 1);

    public UidValidity NextUidValidity { get; init; } = new(2);

    /// <summary>
    /// True if it comes from <see cref="IMailboxStore.LoadBriefAsync"/>: <see cref="UnusedKeywords"/> is not computed.
    /// </summary>
    internal bool IsBrief { get; init; }

    /// <summary>False if INBOX was too large for a brief load; <see cref="Inbox"/> is then empty.</summary>
    internal bool IsInboxListed { get; init; } = true;

    internal UnfinishedCopy? UnfinishedCopy { get; init; }
}

/// <summary>A large COPY that was interrupted and has to be rolled back.</summary>
/// <param name="UidEnd">As in the latest <see cref="StoreOperation.HideCopy"/>.</param>
/// <param name="Numbers">The hidden messages.</param>
/// <param name="Octets">Their total size, which is included in <see cref="FolderImage.Octets"/>.</param>
internal sealed record UnfinishedCopy(FolderId Folder, Uid UidEnd, ImmutableArray<MessageNumber> Numbers, long Octets);

/// <summary>What the store knows of a message that is to be imported.</summary>
public enum ImportStanding
{
    New,

    /// <summary>It was imported: it is in the mailbox, or was removed from it since.</summary>
    Imported,

    /// <summary>Another message has, or had, its foreign unique-id.</summary>
    UniqueIdTaken,
}

public interface IMailboxStore
{
    /// <summary>
    /// Null when there is no such mailbox. Throws <see cref="StoreUnavailableException"/> when the store cannot be
    /// read.
    /// </summary>
    ValueTask<MailboxImage?> LoadAsync(MailboxId mailbox, CancellationToken cancellationToken);

    /// <summary>
    /// Loads what a delivery or an IMAP change needs, at a cost that does not depend on the number of messages. INBOX
    /// is listed only if it has at most <paramref name="inboxMax"/> messages.
    /// </summary>
    internal ValueTask<MailboxImage?> LoadBriefAsync(
        MailboxId mailbox, int inboxMax, CancellationToken cancellationToken) => LoadAsync(mailbox, cancellationToken);

    /// <summary>Looks up a committed import. Throws as <see cref="LoadAsync"/>.</summary>
    /// <param name="key">The key given to <see cref="StoreOperation.RecordImport"/>.</param>
    /// <param name="foreignUniqueId">Null: it brings none.</param>
    ValueTask<ImportStanding> FindImportAsync(
        MailboxId mailbox, string key, string? foreignUniqueId, CancellationToken cancellationToken);
}

/// <summary>
/// The store cannot answer now: a temporary failure (4yz, -ERR [SYS/TEMP]), never the client's fault.
/// </summary>
public sealed class StoreUnavailableException(string message, Exception? inner = null) : Exception(message, inner);
