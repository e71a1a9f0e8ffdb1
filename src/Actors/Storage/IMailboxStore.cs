using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Storage;

/// <summary>A folder's counters as committed.</summary>
/// <param name="Octets">The total stored size of the folder's messages.</param>
/// <param name="SpecialUse">A special-use attribute such as "\Sent" (RFC 6154 §2), or null.</param>
public sealed record FolderImage(
    FolderId Folder, string Name, UidValidity UidValidity, Uid UidNext, ModSeq HighestModSeq, long Octets = 0,
    string? SpecialUse = null)
{
    /// <inheritdoc cref="FolderPlace.OwnUidsFrom"/>
    internal Uid OwnUidsFrom { get; init; }
}

/// <summary>The committed state of a mailbox, which its actor loads at startup.</summary>
/// <param name="Inbox">The messages of INBOX, ascending by number.</param>
/// <param name="ForeignUniqueIds">The imported POP3 unique-ids in INBOX, or null if there are none.</param>
/// <param name="TakenNumbers">
/// Message numbers to skip because their unique-id would equal an imported one, including those of removed messages.
/// </param>
/// <param name="IsWarned">True if the quota warning has been delivered and must not be repeated yet.</param>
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
    /// <summary>The names of the mailbox's keywords, indexed by bit number.</summary>
    public ImmutableArray<string> Keywords { get; init; } = [];

    /// <summary>
    /// The keyword bits that no message uses. It is 0 while there are too few keywords for that to matter.
    /// </summary>
    public long UnusedKeywords { get; init; }

    /// <summary>The keywords beyond the first 63 that no message has, not even a removed one.</summary>
    internal KeywordSet UnusedMoreKeywords { get; init; }

    public FolderId NextFolder { get; init; } = new(FolderId.Inbox.Value + 1);

    public UidValidity NextUidValidity { get; init; } = new(2);

    /// <summary>
    /// True if the image comes from <see cref="IMailboxStore.LoadBriefAsync"/>, which does not compute
    /// <see cref="UnusedKeywords"/>.
    /// </summary>
    internal bool IsBrief { get; init; }

    /// <summary>False if INBOX was too large for a brief load; <see cref="Inbox"/> is then empty.</summary>
    internal bool IsInboxListed { get; init; } = true;

    internal UnfinishedCopy? UnfinishedCopy { get; init; }

    /// <summary>The size of the mailbox's calendar items and cards.</summary>
    internal long CollectionOctets { get; init; }
}

/// <summary>A large COPY that was interrupted and has to be rolled back.</summary>
/// <param name="UidEnd">As in the latest <see cref="StoreOperation.HideCopy"/>.</param>
/// <param name="Numbers">The hidden messages.</param>
/// <param name="Octets">Their total size, which is included in <see cref="FolderImage.Octets"/>.</param>
internal sealed record UnfinishedCopy(FolderId Folder, Uid UidEnd, ImmutableArray<MessageNumber> Numbers, long Octets);

/// <summary>Whether a message to be imported is already known to the store.</summary>
public enum ImportStanding
{
    New,

    /// <summary>The message was imported before. It may have been removed from the mailbox since.</summary>
    Imported,

    /// <summary>Another message has, or had, the same imported unique-id.</summary>
    UniqueIdTaken,
}

public interface IMailboxStore
{
    /// <summary>
    /// Loads a mailbox, or returns null if it does not exist. Throws <see cref="StoreUnavailableException"/> if the
    /// store cannot be read.
    /// </summary>
    ValueTask<MailboxImage?> LoadAsync(MailboxId mailbox, CancellationToken cancellationToken);

    /// <summary>
    /// Loads what a delivery or an IMAP change needs, at a cost that does not depend on the number of messages. The
    /// list of INBOX's messages is included only if INBOX has at most <paramref name="inboxMax"/> messages.
    /// </summary>
    internal ValueTask<MailboxImage?> LoadBriefAsync(
        MailboxId mailbox, int inboxMax, CancellationToken cancellationToken) => LoadAsync(mailbox, cancellationToken);

    /// <summary>
    /// Returns the reply that was committed under the key. If there is none, it returns null, and no write with this
    /// key can commit afterwards. Throws as <see cref="LoadAsync"/>.
    /// </summary>
    internal Task<byte[]?> SettleAsync(WriteKey key) =>
        Task.FromException<byte[]?>(new StoreUnavailableException("This store keeps no receipts."));

    /// <summary>Looks up a committed import. Throws as <see cref="LoadAsync"/>.</summary>
    /// <param name="key">The key given to <see cref="StoreOperation.RecordImport"/>.</param>
    /// <param name="foreignUniqueId">The message's unique-id on the source server, or null if it has none.</param>
    ValueTask<ImportStanding> FindImportAsync(
        MailboxId mailbox, string key, string? foreignUniqueId, CancellationToken cancellationToken);
}

/// <summary>
/// The store is temporarily unavailable. This is never the client's fault, and it gets a temporary failure (4yz, -ERR
/// [SYS/TEMP]).
/// </summary>
public sealed class StoreUnavailableException(string message, Exception? inner = null) : Exception(message, inner);
