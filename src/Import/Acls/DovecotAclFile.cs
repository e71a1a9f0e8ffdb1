using System.Text.RegularExpressions;
using MailCluster.Shared.Sharing;

namespace MailCluster.Import.Acls;

/// <summary>Reads a folder's file dovecot-acl. A line is "[-]identifier [letters] [:named rights]".</summary>
internal static partial class DovecotAclFile
{
    public const string FileName = "dovecot-acl";

    private const int OctetsMax = 1024 * 1024;

    private const string Letters = "lrwstipekxa";

    /// <summary>The names of the rights, in the order of <see cref="Letters"/>.</summary>
    private static readonly string[] s_names =
    [
        "lookup", "read", "write", "write-seen", "write-deleted", "insert", "post", "expunge", "create", "delete",
        "admin",
    ];

    /// <summary>Returns no entries if there is no file.</summary>
    /// <exception cref="FolderFault">The file cannot be read, or has an invalid line.</exception>
    public static List<AclEntry> Read(string folder)
    {
        var file = new FileInfo(Path.Combine(folder, FileName));
        try
        {
            return !file.Exists ? []
                : file.Length > OctetsMax ? throw new FolderFault($"{FileName} is larger than 1 MiB.")
                : Parse(File.ReadAllText(file.FullName));
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new FolderFault($"{FileName} cannot be read: {fault.Message}");
        }
    }

    /// <exception cref="FolderFault">A line is invalid. It may restrict the others, so none of them counts.</exception>
    public static List<AclEntry> Parse(string text) =>
    [
        .. text.Split('\n', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
            .Where(static line => line[0] != '#')
            .Select(static line =>
                ParseLine(line) ?? throw new FolderFault($"{FileName} has the invalid line \"{line}\".")),
    ];

    private static AclEntry? ParseLine(string line)
    {
        if (Line().Match(line) is not { Success: true, Groups: var parts })
        {
            return null;
        }

        var identifier = parts["quoted"].Success
            ? Escape().Replace(parts["quoted"].Value, "$1") : parts["plain"].Value;
        var isNegative = identifier.StartsWith('-');
        (AclSubject Subject, string Name)? who = identifier[(isNegative ? 1 : 0)..].Split('=', 2) switch
        {
            ["anyone" or "anonymous"] => (AclSubject.Anyone, ""),
            ["authenticated"] => (AclSubject.Authenticated, ""),
            ["owner"] => (AclSubject.Owner, ""),
            ["user", var user] => (AclSubject.User, user),
            ["group", var group] => (AclSubject.Group, group),
            ["group-override", var group] => (AclSubject.GroupOverride, group),
            _ => null,
        };
        var letters = parts["letters"].Value + string.Concat(
            parts["names"].Value.Split([' ', '\t', ','], StringSplitOptions.RemoveEmptyEntries)
                .Select(static name => Array.IndexOf(s_names, name) is >= 0 and var index ? Letters[index] : '?'));
        return who is var (subject, named) && RightsText.TryParse(letters, out var rights)
            ? new($"\"{line}\" in {FileName}", subject, named, isNegative, rights) : null;
    }

    [GeneratedRegex(
        """^("(?<quoted>([^"\\]|\\.)*)"|(?<plain>[^"\s]\S*))(\s+(?<letters>[lrwstipekxa]*)\s*(:(?<names>.*))?)?$""",
        RegexOptions.ExplicitCapture | RegexOptions.NonBacktracking)]
    private static partial Regex Line();

    [GeneratedRegex(@"\\(.)")]
    private static partial Regex Escape();
}
