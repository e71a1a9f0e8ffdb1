using MailCluster.Admin.Shares;
using MailCluster.Shared.Sharing;

namespace MailCluster.Web.Pages.Sharing;

/// <summary>The console's words for shares.</summary>
internal static class ShareLabels
{
    public const string GranteeHint = "A colleague's address, $name for a group, or “anyone” for all users.";

    /// <summary>The choices of who may write to a group.</summary>
    public static readonly (string Value, string Text)[] Writers =
        [("anybody", "Anybody"), ("tenant", "Users of the organization"), ("members", "Only the members")];

    public static string Kind(string kind) => kind switch
    {
        ShareText.Folder => "Folder",
        ShareText.Calendar => "Calendar",
        _ => "Address book",
    };

    public static string Grantee(string identifier) =>
        identifier.Equals(Shared.Sharing.Grantee.Anyone, StringComparison.OrdinalIgnoreCase) ? "all users" : identifier;

    public static string Access(string? level, string rights) => level switch
    {
        ShareText.Busy => "Busy times only",
        ShareText.Read => "Read",
        ShareText.Write => "Read and write",
        _ => RightsText.TryParse(rights, out var parsed) && parsed == AccessRights.Owner ? "All rights"
            : $"IMAP rights {rights}",
    };

    public static string Membership(bool reads, bool writes, bool sends) => (reads, writes, sends) switch
    {
        (_, true, true) => "Read, write and send",
        (_, true, false) => "Read and write",
        (true, false, true) => "Read and send",
        (true, false, false) => "Read",
        _ => "Send",
    };
}
