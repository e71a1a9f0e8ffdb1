namespace MailCluster.Shared.Mailboxes.Folders;

/// <summary>The rules for folder names. "/" separates levels, and names are case-sensitive except for INBOX.</summary>
public static class FolderName
{
    public const char Separator = '/';
    public const string Inbox = "INBOX";

    /// <summary>The maximum length of a full name, in characters.</summary>
    public const int LengthMax = 1000;

    /// <summary>The depth that Exchange allows.</summary>
    public const int LevelsMax = 300;

    /// <summary>Uppercases a first level that is INBOX in any case (RFC 3501 §5.1).</summary>
    public static string Normalize(string name) =>
        name.StartsWith(Inbox, StringComparison.OrdinalIgnoreCase)
            && (name.Length == Inbox.Length || name[Inbox.Length] == Separator)
            ? Inbox + name[Inbox.Length..] : name;

    public static bool Equals(string one, string other) =>
        string.Equals(Normalize(one), Normalize(other), StringComparison.Ordinal);

    /// <summary>
    /// Returns false if the name has an empty level or a character below U+0020, or is too long or too deep. "%" and
    /// "*" are allowed (RFC 9051 §5.1). So are characters garbled by a wrong charset, because such folders exist on
    /// other servers.
    /// </summary>
    public static bool IsValid(string name) => name.Length is > 0 and <= LengthMax
        && name.Count(static letter => letter == Separator) < LevelsMax
        && !name.Contains("//", StringComparison.Ordinal) && name[0] != Separator && name[^1] != Separator
        && name.All(IsAllowed);

    internal static bool IsAllowed(char letter) => letter >= ' ';

    public static bool IsBelow(string name, string parent) =>
        name.Length > parent.Length && name[parent.Length] == Separator
        && name.StartsWith(parent, StringComparison.Ordinal);

    /// <summary>Returns the ancestors of a name: "a" and "a/b" for "a/b/c".</summary>
    public static IEnumerable<string> Parents(string name)
    {
        for (var at = name.IndexOf(Separator); at > 0; at = name.IndexOf(Separator, at + 1))
        {
            yield return name[..at];
        }
    }
}
