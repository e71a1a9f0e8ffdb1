using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Sharing;

/// <summary>How a caller reaches a folder of a mailbox that is not the caller's own.</summary>
/// <param name="Address">The owner's address.</param>
/// <param name="Root">
/// The name under which the caller sees the owner's mailbox, such as "Other Users/info@example.com". It is empty if the
/// caller has opened that mailbox at login.
/// </param>
internal sealed record FolderAccess(MailboxId Owner, string Address, AccessRights Rights, string Root)
{
    public bool IsInNamespace => Root.Length > 0;

    /// <summary>Returns the owner's folder under the name that the caller sees.</summary>
    public FolderRow Show(FolderRow folder) => IsInNamespace
        ? folder with { Name = $"{Root}{FolderName.Separator}{folder.Name}", Access = this }
        : folder with { Access = this };

    /// <summary>Returns the name that the folder has for its owner.</summary>
    public static string OwnName(FolderRow shown) =>
        shown.Access is { IsInNamespace: true } access
            ? FolderName.Normalize(shown.Name[(access.Root.Length + 1)..]) : shown.Name;
}

/// <summary>Why a request was refused. Nothing was changed.</summary>
/// <param name="Code">A response code of RFC 5530 or of the command's own RFC.</param>
internal sealed record AccessDenial(string Code, string Text)
{
    public static readonly AccessDenial NotFound = new("NONEXISTENT", "There is no such mailbox");

    public static readonly AccessDenial NoRight = new("NOPERM", "Permission denied");

    public static readonly AccessDenial OwnerUnavailable =
        new("CONTACTADMIN", "The owner of this mailbox is suspended, locked or being moved, or has IMAP turned off");

    public static readonly AccessDenial NoQuotaRoot = new("NONEXISTENT", "There is no such quota root");

    public static readonly AccessDenial Exists = new("ALREADYEXISTS", "The mailbox already exists");

    public static AccessDenial Cannot(string text) => new("CANNOT", text);
}

/// <summary>Either a result or the reason why there is none. Neither is set if the mailbox is gone.</summary>
internal readonly record struct Permitted<T>(T? Value, AccessDenial? Denial)
    where T : class
{
    public object? Either => (object?)Denial ?? Value;

    public static implicit operator Permitted<T>(T? value) => new(value, null);

    public static implicit operator Permitted<T>(AccessDenial denial) => new(null, denial);
}
