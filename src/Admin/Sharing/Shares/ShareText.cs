using MailCluster.Shared.Sharing;

namespace MailCluster.Admin.Sharing.Shares;

/// <summary>The words for kinds and levels of shares in the API, the commands and the console.</summary>
internal static class ShareText
{
    public const string Mailbox = "mailbox";
    public const string Folder = "folder";
    public const string Calendar = "calendar";
    public const string Contacts = "contacts";

    public const string Busy = "busy";
    public const string Read = "read";
    public const string Write = "write";

    public const string KindForms = "folder, calendar or contacts";

    public const string GranteeForms = "A user's address, $name for a group, or anyone for all users of the tenant";

    /// <summary>A membership is not among them, because only administrators may grant it.</summary>
    public static ShareKind? ParseKind(string? text) => text switch
    {
        Folder => ShareKind.Folder,
        Calendar => ShareKind.Calendar,
        Contacts => ShareKind.AddressBook,
        _ => null,
    };

    public static string Word(this ShareKind kind) => kind switch
    {
        ShareKind.Mailbox => Mailbox,
        ShareKind.Folder => Folder,
        ShareKind.Calendar => Calendar,
        _ => Contacts,
    };

    public static string Noun(this ShareKind kind) => kind == ShareKind.AddressBook ? "address book" : kind.Word();

    public static AccessRights? ParseLevel(ShareKind kind, string level) => level switch
    {
        Busy when kind == ShareKind.Calendar => AccessRights.Lookup,
        Read => AccessRights.Reader,
        Write => AccessRights.Writer,
        _ => null,
    };

    public static string? LevelOf(ShareKind kind, AccessRights rights) => (rights & ~AccessRights.SendAs) switch
    {
        AccessRights.Lookup when kind == ShareKind.Calendar => Busy,
        AccessRights.Reader => Read,
        AccessRights.Writer => Write,
        AccessRights.Member when kind == ShareKind.Mailbox => Write,
        _ => null,
    };
}
