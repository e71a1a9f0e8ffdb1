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
    private static readonly string[] RuleFiles = [".forward", ".procmailrc", ".mailfilter", ".qmail"];

    /// <summary>Returns the inbox, followed by the other folders sorted by name.</summary>
    /// <param name="ids">
    /// The format of the inbox's POP3 unique-ids, which is passed to <see cref="MaildirSource"/>.
    /// </param>
    /// <param name="isPublic">The root is that of a public namespace, which need not have an inbox.</param>
    /// <exception cref="SourceFault">The Maildir cannot be read.</exception>
    public static IReadOnlyList<SourceFolder> Open(
        string root, UniqueIdFormat? ids, bool isPublic = false, MaildirPaths? paths = null)
    {
        try
        {
            paths ??= new(root);
            var inbox = isPublic && !MaildirWalk.IsFolder(root) ? null : new MaildirSource(root, ids, "", paths);
            var (walk, subscribed) = (new MaildirWalk(paths), ReadSubscriptions(root));
            List<(SourceFolder, bool, bool)> claims = [];
            foreach (var (path, fault) in walk.Folders.OrderBy(static one => NameOf(one.Path), StringComparer.Ordinal))
            {
                var (name, levels) = (NameOf(path), LevelsOf(path));
                if (fault is not null)
                {
                    claims.Add((new(name, null, false, new UnreadableFolder(fault)), false, false));
                    continue;
                }

                var messages = new MaildirSource(root, null, path, paths);
                var source = messages.Details.ApplyTo(
                    new(name, SourceFolder.UseOf(name), subscribed?.Contains(name) ?? true, messages));
                messages.Warn(source.Name == name ? SourceFolder.NameWarnings(levels) : []);
                claims.Add((source, false, source.SpecialUse is not null && HasMessages(Path.Combine(root, path))));
            }

            if (isPublic && File.Exists(Path.Combine(root, DovecotAclFile.FileName)))
            {
                walk.Warnings.Add($"the root's {DovecotAclFile.FileName} was not applied to the folders below.");
            }

            var folders = SourceFolder.WithBestUses(claims);
            folders = inbox is null ? folders : [new SourceFolder(FolderName.Inbox, null, true, inbox), .. folders];
            Complete(root, [.. folders.Select(static folder => folder.Messages).OfType<MaildirSource>()], walk);
            return folders;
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

    private static string[] LevelsOf(string path) =>
        Decode(path.Split(path.StartsWith('.') ? '.' : Path.DirectorySeparatorChar));

    private static string NameOf(string path) => SourceFolder.NameOf(LevelsOf(path));

    /// <summary>Reads what belongs to the whole Maildir. The first folder reports what was left out.</summary>
    private static void Complete(string root, List<MaildirSource> sources, MaildirWalk walk)
    {
        var first = sources.FirstOrDefault() ?? throw new SourceFault($"{root} has no folders.");
        var attributes = DovecotAttributes.Read(root, sources.Select(static one => one.FolderGuid), walk.Warnings.Add);
        sources.ForEach(source => source.Attributes = attributes);
        first.Warn(walk.Warnings);
        first.Warn(MaildirPaths.HomesOf(root).SelectMany(static _ => RuleFiles, Path.Combine).Where(File.Exists)
            .Select(static file => $"{file} has rules for forwarding or filtering, which are not imported."));
        first.HidesMessages |= walk.HidesMessages;
        first.UnreadNames = walk.Others.ConvertAll(path => new UnreadName(
            NameOf(path), walk.Folders.Exists(folder => MaildirPaths.IsWithin(folder.Path, path))));
    }
}
