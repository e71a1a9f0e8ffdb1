using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap;

/// <summary>
/// The identifiers of OBJECTID (RFC 8474 §4, §5). They survive renaming a folder and moving or copying a message.
/// </summary>
public static class ObjectIds
{
    /// <summary>Returns the EMAILID. Messages that share a stored body have the same one.</summary>
    public static string Of(FolderMessage message) => $"M{message.Body.Value}";

    /// <summary>Returns the MAILBOXID.</summary>
    public static string Of(FolderId folder, UidValidity uidValidity) => $"F{uidValidity.Value}-{folder.Value}";

    /// <summary>Another user's folder also has its owner in the MAILBOXID, which must be unique in a login.</summary>
    internal static string Of(FolderRow folder, UidValidity uidValidity) =>
        Of(folder.Id, uidValidity) + (folder.Access is { IsInNamespace: true } other ? $"-{other.Owner.Value}" : "");
}
