namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>Names of folders: levels separated by "/", INBOX in any letter case, all else as it is typed.</summary>
public static class FolderName
{
    public const char Separator = '/';
    public const string Inbox = "INBOX";

    /// <summary>Characters of a whole name.</summary>
    public const int LengthMax = 1000;

    /// <summary>The depth that Exchange allows.</summary>
    public const int LevelsMax = 300;

    /// <summary>INBOX and what stands below it begin with those letters in upper case (RFC 3501 §5.1).</summary>
    public static string Normalize(string name) =>
        name.StartsWith(Inbox, StringComparison.OrdinalIgnoreCase)
            && (name.Length == Inbox.Length || name[Inbox.Length] == Separator)
            ? Inbox + name[Inbox.Length..] : name;

    public static bool Equals(string one, string other) =>
        string.Equals(Normalize(one), Normalize(other), StringComparison.Ordinal);

    /// <summary>
    /// False for a name that has an empty level or a character below U+0020, or is too long or too deep. "%" and "*"
    /// are allowed (RFC 9051 §5.1), and so is what a wrong charset leaves in a name: other servers have such folders.
    /// </summary>
    public static bool IsValid(string name) => name.Length is > 0 and <= LengthMax
        && name.Count(static letter => letter == Separator) < LevelsMax
        && !name.Contains("//", StringComparison.Ordinal) && name[0] != Separator && name[^1] != Separator
        && name.All(IsAllowed);

    internal static bool IsAllowed(char letter) => letter >= ' ';

    public static bool IsBelow(string name, string parent) =>
        name.Length > parent.Length && name[parent.Length] == Separator
        && name.StartsWith(parent, StringComparison.Ordinal);

    /// <summary>"a/b/c": "a", "a/b".</summary>
    public static IEnumerable<string> Parents(string name)
    {
        for (var at = name.IndexOf(Separator); at > 0; at = name.IndexOf(Separator, at + 1))
        {
            yield return name[..at];
        }
    }
}
