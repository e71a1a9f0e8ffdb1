using MailCluster.Admin.Sharing.Shares;
using MailCluster.Shared.Sharing;
using static MailCluster.Web.Hosting.PageText;

namespace MailCluster.Web.Pages.Sharing;

/// <summary>The console's words for shares.</summary>
internal static class ShareLabels
{
    /// <summary>The choices of who may write to a group.</summary>
    public static readonly (string Value, string Text)[] Writers =
        [("anybody", "Anybody"), ("tenant", "Users of the organization"), ("members", "Only the members")];

    private static readonly (AccessRights Rights, string Text)[] RightNames =
    [
        (AccessRights.Seen, "mark as read"), (AccessRights.Write, "flag"), (AccessRights.Insert, "add messages"),
        (AccessRights.DeleteMessages, "mark as deleted"), (AccessRights.Expunge, "remove deleted messages"),
        (AccessRights.CreateFolder, "create subfolders"), (AccessRights.DeleteFolder, "rename or delete the folder"),
        (AccessRights.Administer, "share with others"),
    ];

    public static string Kind(string kind) => kind switch
    {
        ShareText.Folder => T("Folder"),
        ShareText.Calendar => T("Calendar"),
        _ => T("Address book"),
    };

    public static string Grantee(string identifier) =>
        identifier.Equals(Shared.Sharing.Grantee.Anyone, StringComparison.OrdinalIgnoreCase) ? T("all users")
        : identifier is [Shared.Sharing.Grantee.GroupMark, .. var name] && !name.Contains('@', StringComparison.Ordinal)
            ? T("{name} (group)", name)
        : identifier;

    public static string Choice(GranteeChoice choice) =>
        choice.Name is null ? Grantee(choice.Identifier) : $"{choice.Name} ({choice.Identifier})";

    public static string Access(string? level, string rights) => level switch
    {
        ShareText.Busy => T("Busy times only"),
        ShareText.Read => T("Read"),
        ShareText.Write => T("Read and write"),
        _ => InWords(RightsText.TryParse(rights, out var parsed) ? parsed : AccessRights.None),
    };

    public static string Membership(bool reads, bool writes, bool sends) => (reads, writes, sends) switch
    {
        (_, true, true) => T("Read, write and send"),
        (_, true, false) => T("Read and write"),
        (true, false, true) => T("Read and send"),
        (true, false, false) => T("Read"),
        _ => T("Send"),
    };

    /// <summary>Names the highest level that the rights include, and then the rest. "p" allows nothing.</summary>
    private static string InWords(AccessRights rights)
    {
        if (!rights.Has(AccessRights.Lookup))
        {
            return T("No effect without the right to see the folder");
        }

        rights |= AccessRights.Post;
        var (level, text) = rights.Has(AccessRights.Owner) ? (AccessRights.Owner, "All rights")
            : rights.Has(AccessRights.Writer) ? (AccessRights.Writer, "Read and write")
            : rights.Has(AccessRights.Reader) ? (AccessRights.Reader, "Read")
            : (AccessRights.Lookup, "See the folder's name");
        return string.Join(
            ", ",
            RightNames.Where(one => (rights & ~level).Has(one.Rights)).Select(one => T(one.Text)).Prepend(T(text)));
    }
}
