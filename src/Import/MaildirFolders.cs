using System.Text.RegularExpressions;
using MailCluster.Import.Acls;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Import;

/// <summary>
/// Finds the folders of a Maildir. They are either named like ".Sent.2024" next to "cur" (Maildir++), or nested like
/// "Sent/2024" (Dovecot's "fs" layout). Names on disk are in modified UTF-7, or in UTF-8 if Dovecot was configured so.
/// </summary>
internal static partial class MaildirFolders
{
    /// <summary>The maximum directory depth that is searched. It also stops loops of symbolic links.</summary>
    private const int DepthMax = 32;

    private static readonly string[] Subdirectories = ["cur", "new", "tmp"];

    /// <summary>Returns the inbox, followed by the other folders sorted by name.</summary>
    /// <param name="ids">
    /// The format of the inbox's POP3 unique-ids, which is passed to <see cref="MaildirSource"/>.
    /// </param>
    /// <param name="isPublic">The root is that of a public namespace, which need not have an inbox.</param>
    /// <exception cref="SourceFault">The Maildir cannot be read.</exception>
    public static IReadOnlyList<SourceFolder> Open(string root, UniqueIdFormat? ids, bool isPublic = false)
    {
        var inbox = isPublic && !IsFolder(root) ? null : new MaildirSource(root, ids);
        var omissions = new Omissions();
        try
        {
            var subscribed = ReadSubscriptions(root);
            List<(SourceFolder, bool, bool)> claims = [];
            foreach (var (path, levels) in Find(root, "", 0, omissions)
                .OrderBy(static folder => SourceFolder.NameOf(folder.Levels), StringComparer.Ordinal))
            {
                var (name, messages) = (SourceFolder.NameOf(levels), new MaildirSource(root, null, path));
                var source = messages.Details.ApplyTo(
                    new(name, SourceFolder.UseOf(name), subscribed?.Contains(name) ?? true, messages));
                messages.Warn(source.Name == name ? SourceFolder.NameWarnings(levels) : []);
                claims.Add((source, false, source.SpecialUse is not null && HasMessages(Path.Combine(root, path))));
            }

            if (isPublic && File.Exists(Path.Combine(root, DovecotAclFile.FileName)))
            {
                omissions.Warnings.Add($"the root's {DovecotAclFile.FileName} was not applied to the folders below.");
            }

            var folders = SourceFolder.WithBestUses(claims);
            var first = inbox ?? (folders is [{ Messages: MaildirSource other }, ..] ? other
                : throw new SourceFault($"{root} has no folders."));
            first.Warn(omissions.Warnings);
            first.HidesMessages = omissions.HidesMessages;
            return inbox is null ? folders : [new SourceFolder(FolderName.Inbox, null, true, inbox), .. folders];
        }
        catch (Exception fault) when (fault is IOException or UnauthorizedAccessException)
        {
            throw new SourceFault($"{root} cannot be read: {fault.Message}");
        }
    }

    /// <summary>A directory that cannot be read counts as empty here; its import reports the cause.</summary>
    private static bool HasMessages(string folder) => ((string[])["cur", "new"])
        .Select(place => Path.Combine(folder, place))
        .Any(static path =>
            Directory.Exists(path) && Directory.EnumerateFiles(path, "*", new EnumerationOptions()).Any());

    /// <summary>
    /// Dovecot's listescape plug-in writes ".", "/", "~" and the backslash as a backslash and two hexadecimal digits.
    /// </summary>
    private static string Unescape(string name) =>
        Escaped().Replace(name, static match => $"{(char)Convert.FromHexString(match.ValueSpan[1..])[0]}");

    [GeneratedRegex(@"\\(2e|2f|5c|7e)")]
    private static partial Regex Escaped();

    private static string[] Decode(IEnumerable<string> levels) =>
        [.. levels.Select(Unescape).Select(static part => ModifiedUtf7.Decode(part) ?? part)];

    /// <summary>
    /// Returns the subscribed names, or null if no file lists them. Dovecot separates levels with tabs after a line
    /// "V 2", and otherwise as the layout does. Courier puts "INBOX." first.
    /// </summary>
    private static HashSet<string>? ReadSubscriptions(string root)
    {
        var (dovecot, courier) = (Path.Combine(root, "subscriptions"), Path.Combine(root, "courierimapsubscribed"));
        var lines = File.Exists(dovecot) ? File.ReadAllLines(dovecot)
            : File.Exists(courier) ? [.. File.ReadLines(courier).Select(static line => line.Split('.', 2)[^1])] : null;
        char[] separators = lines is ["V\t2", ..] ? ['\t'] : ['.', '/'];
        return lines?.SelectMany(_ => separators, static (line, at) => SourceFolder.NameOf(Decode(line.Split(at))))
            .ToHashSet();
    }

    /// <summary>Archivers drop empty directories, so other signs of a folder count too.</summary>
    private static bool IsFolder(string directory) => ((string[])["cur", "new", "maildirfolder"])
        .Any(sign => Path.Exists(Path.Combine(directory, sign)));

    /// <param name="below">The path relative to the root; empty for the root itself.</param>
    private static IEnumerable<(string Path, string[] Levels)> Find(
        string root, string below, int level, Omissions omissions)
    {
        foreach (var folder in Directory.EnumerateDirectories(Path.Combine(root, below)))
        {
            var name = Path.GetFileName(folder);
            var path = Path.Combine(below, name);
            var isDotted = name.StartsWith('.');
            if (Subdirectories.Contains(name))
            {
                continue;
            }

            if (WhyLeftOut(folder, isDotted, level) is { } reason)
            {
                omissions.Warnings.Add($"the directory {path} was left out: {reason}.");
                omissions.HidesMessages |= !Directory.Exists(folder);
                continue;
            }

            if (IsFolder(folder))
            {
                yield return (path, Decode(isDotted ? name.Split('.') : path.Split(Path.DirectorySeparatorChar)));
            }

            foreach (var deeper in isDotted ? [] : Find(root, path, level + 1, omissions))
            {
                yield return deeper;
            }
        }
    }

    private static string? WhyLeftOut(string folder, bool isDotted, int level) =>
        !Directory.Exists(folder) ? "its name is not in UTF-8, or it was renamed meanwhile"
        : new DirectoryInfo(folder).LinkTarget is not null && File.Exists(Path.Combine(folder, "dovecot-shared"))
            ? "it is a link to a shared folder. Import it with its owner, or as a public folder"
        : level >= DepthMax ? $"it is more than {DepthMax} levels deep"
        : isDotted && level > 0 ? "it starts with a dot but is not at the top of the Maildir"
        : isDotted && !IsFolder(folder) && Directory.EnumerateFileSystemEntries(folder).Any()
            ? "it has neither \"cur\" nor \"new\""
        : null;

    /// <summary>The directories that were left out. The first folder reports them.</summary>
    private sealed class Omissions
    {
        public List<string> Warnings { get; } = [];

        public bool HidesMessages { get; set; }
    }
}
