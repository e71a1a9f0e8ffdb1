using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;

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

    public FolderId NextFolder { get; init; } = new(FolderId.Inbox.Value + 1);

    public UidValidity NextUidValidity { get; init; } = new(2);
}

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
