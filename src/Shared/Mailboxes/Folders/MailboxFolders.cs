using System.Collections.Immutable;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>A folder as LIST and STATUS show it.</summary>
/// <param name="Name">The full name, with levels separated by "/" (<see cref="FolderName"/>).</param>
/// <param name="SpecialUse">A special-use attribute such as "\Sent" (RFC 6154 §2), or null.</param>
/// <param name="RecentFrom">
/// The first UID that no session has seen yet (RFC 3501 §2.3.2). It is 0 if no client has opened the folder since it
/// took the UIDs of another server.
/// </param>
public sealed record FolderRow(
    FolderId Id,
    string Name,
    UidValidity UidValidity,
    Uid UidNext,
    ModSeq HighestModSeq,
    string? SpecialUse = null,
    Uid RecentFrom = default)
{
    /// <summary>The message counts, or null if they were not requested.</summary>
    public FolderCounts? Counts { get; init; }

    /// <summary>Null if the folder is the caller's own.</summary>
    internal FolderAccess? Access { get; init; }

    internal AccessRights Rights => Access?.Rights ?? AccessRights.Owner;

    /// <summary>
    /// The special use that a client is told. The shared namespace shows none, because a client would file its user's
    /// private mail there (RFC 6154 §7). The server's own rules use <see cref="SpecialUse"/>.
    /// </summary>
    internal string? AnnouncedUse => Access is { IsInNamespace: true } ? null : SpecialUse;
}

/// <param name="Octets">The total size of the messages as they are sent to clients.</param>
public sealed record FolderCounts(int Messages, int Unseen, int Deleted, int Recent, long Octets);

/// <summary>All folders of a mailbox.</summary>
/// <param name="Subscribed">The subscribed names. Their folders may no longer exist (RFC 3501 §6.3.6).</param>
/// <param name="IsNew">The mailbox has never had a folder other than INBOX.</param>
public sealed record MailboxFolders(
    ImmutableArray<FolderRow> Folders, ImmutableArray<string> Subscribed, bool IsNew)
{
    /// <summary>Others may share folders with the mailbox's user. Only a full listing sets it.</summary>
    internal bool HasShares { get; init; }

    /// <summary>The mailbox has grants on its folders. Only a full listing sets it.</summary>
    internal bool HasGrants { get; init; }

    /// <summary>Where the caller sees the folders of others, or null. Only a full listing sets it.</summary>
    internal SharedNamespace? Namespace { get; init; }

    /// <summary>
    /// Returns the folders that must be created for this name: its missing ancestors from the top, then itself.
    /// </summary>
    public IEnumerable<string> MissingFor(string name) =>
        FolderName.Parents(name).Append(name).Where(each => Find(each) is null);

    public FolderRow? Find(string name) => Folders.FirstOrDefault(folder => FolderName.Equals(folder.Name, name));
}
