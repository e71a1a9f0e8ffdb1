using System.Text.RegularExpressions;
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
    /// <exception cref="SourceFault">The Maildir cannot be read.</exception>
    public static IReadOnlyList<SourceFolder> Open(string root, UniqueIdFormat? ids)
    {
        var inbox = new SourceFolder(FolderName.Inbox, null, true, new MaildirSource(root, ids));
        try
        {
            var claims =
                from folder in Find(root, "", 0).OrderBy(static folder => folder.Name, StringComparer.Ordinal)
                let messages = new MaildirSource(root, null, folder.Path)
                let source = messages.Details.ApplyTo(new(folder.Name, SourceFolder.UseOf(folder.Name), true, messages))
                select (source, false, source.SpecialUse is not null && HasMessages(Path.Combine(root, folder.Path)));
            return [inbox, .. SourceFolder.WithBestUses([.. claims])];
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

    /// <param name="below">The path relative to the root; empty for the root itself.</param>
    private static IEnumerable<(string Path, string Name)> Find(string root, string below, int level)
    {
        foreach (var folder in Directory.EnumerateDirectories(Path.Combine(root, below)))
        {
            var name = Path.GetFileName(folder);
            var path = Path.Combine(below, name);
            var isDotted = name.StartsWith('.');
            if (Subdirectories.Contains(name) || (isDotted && level > 0) || level >= DepthMax)
            {
                continue;
            }

            if (Directory.Exists(Path.Combine(folder, "cur")))
            {
                yield return (path, SourceFolder.NameOf(
                    (isDotted ? name.Split('.') : path.Split(Path.DirectorySeparatorChar))
                    .Select(Unescape).Select(static part => ModifiedUtf7.Decode(part) ?? part)));
            }

            foreach (var deeper in isDotted ? [] : Find(root, path, level + 1))
            {
                yield return deeper;
            }
        }
    }
}
