using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Frontend.Import;

/// <summary>
/// The folders of a Maildir: ".Sent.2024" beside "cur" (Maildir++), or folders in folders ("Sent/2024", Dovecot's
/// layout "fs"). Names on disk are in modified UTF-7, or in UTF-8 where Dovecot was told so.
/// </summary>
internal static class MaildirFolders
{
    /// <summary>Nested directories that are searched; this also ends a loop of symbolic links.</summary>
    private const int DepthMax = 32;

    private static readonly string[] Places = ["cur", "new", "tmp"];

    /// <summary>The inbox first, then the others by name.</summary>
    /// <param name="ids">How the inbox names its messages for POP3, as <see cref="MaildirSource"/> takes it.</param>
    /// <exception cref="SourceFault">The Maildir cannot be read.</exception>
    public static IReadOnlyList<SourceFolder> Open(string root, UniqueIdFormat? ids)
    {
        var inbox = new SourceFolder(FolderName.Inbox, null, true, new MaildirSource(root, ids));
        try
        {
            var claims =
                from folder in Find(root, "", 0).OrderBy(static folder => folder.Name, StringComparer.Ordinal)
                let use = SourceFolder.UseOf(folder.Name)
                select (
                    new SourceFolder(folder.Name, use, true, new MaildirSource(root, null, folder.Path)), false,
                    use is not null && HasMessages(Path.Combine(root, folder.Path)));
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

    /// <param name="below">Path below the root; empty: the root itself.</param>
    private static IEnumerable<(string Path, string Name)> Find(string root, string below, int level)
    {
        foreach (var folder in Directory.EnumerateDirectories(Path.Combine(root, below)))
        {
            var name = Path.GetFileName(folder);
            var path = Path.Combine(below, name);
            var isDotted = name.StartsWith('.');
            if (Places.Contains(name) || (isDotted && level > 0) || level >= DepthMax)
            {
                continue;
            }

            if (Directory.Exists(Path.Combine(folder, "cur")))
            {
                yield return (path, SourceFolder.NameOf(
                    (isDotted ? name.Split('.') : path.Split(Path.DirectorySeparatorChar))
                    .Select(static part => ModifiedUtf7.Decode(part) ?? part)));
            }

            foreach (var deeper in isDotted ? [] : Find(root, path, level + 1))
            {
                yield return deeper;
            }
        }
    }
}
