namespace MailCluster.Import;

/// <summary>Sorts the entries of a Maildir into folders, and what is left out. Paths are relative to it.</summary>
internal sealed class MaildirWalk
{
    private const int DepthMax = 32;

    private static readonly string[] Subdirectories = ["cur", "new", "tmp"];

    private readonly MaildirPaths _paths;

    /// <summary>The real paths that were visited.</summary>
    private readonly HashSet<string> _seen;

    /// <summary>Links are visited last, so that a folder gets its real name.</summary>
    private readonly Queue<string> _links = [];

    public MaildirWalk(MaildirPaths paths)
    {
        (_paths, _seen) = (paths, [MaildirPaths.Resolve(Path.Combine(paths.Root, "cur"))]);
        List("");
        while (_links.TryDequeue(out var link))
        {
            Visit(link);
        }
    }

    /// <summary>The folders, each with the reason why it cannot be read, if any.</summary>
    public List<(string Path, string? Fault)> Folders { get; } = [];

    /// <summary>The directories and links that are no folders now, but may have been.</summary>
    public List<string> Others { get; } = [];

    public List<string> Warnings { get; } = [];

    public bool HidesMessages { get; private set; }

    /// <summary>Archivers drop empty directories, so other signs of a folder count too.</summary>
    public static bool IsFolder(string directory) => ((string[])["cur", "new", "maildirfolder"])
        .Any(sign => Path.Exists(Path.Combine(directory, sign)));

    private static string? WhyLeftOut(string folder, bool isDotted, int level) =>
        !Directory.Exists(folder) ? "its name is not in UTF-8, or it was renamed meanwhile"
        : new DirectoryInfo(folder).LinkTarget is not null && File.Exists(Path.Combine(folder, "dovecot-shared"))
            ? "it is a link to a shared folder. Import it with its owner, or as a public folder"
        : new DirectoryInfo(folder).LinkTarget is not null && !Directory.EnumerateFileSystemEntries(folder).Any()
            ? "it is a link to an empty directory, perhaps to a disk that is not mounted"
        : level >= DepthMax ? $"it is more than {DepthMax} levels deep"
        : isDotted && level > 0 ? "it starts with a dot but is not at the top of the Maildir"
        : isDotted && !IsFolder(folder) && Directory.EnumerateFileSystemEntries(folder).Any()
            ? "it has neither \"cur\" nor \"new\""
        : null;

    private void List(string below)
    {
        foreach (var entry in new DirectoryInfo(Path.Combine(_paths.Root, below)).EnumerateFileSystemInfos()
            .Where(static entry => !Subdirectories.Contains(entry.Name))
            .OrderBy(static entry => entry.Name, StringComparer.Ordinal))
        {
            var path = Path.Combine(below, entry.Name);
            if (entry is not DirectoryInfo)
            {
                VisitFile(entry, path);
            }
            else if ((entry.LinkTarget ?? new FileInfo(Path.Combine(entry.FullName, "cur")).LinkTarget) is null)
            {
                Visit(path);
            }
            else
            {
                _links.Enqueue(path);
            }
        }
    }

    /// <summary>The link to the active script often names a path on the old server.</summary>
    private void VisitFile(FileSystemInfo file, string path)
    {
        var isDangling = file.LinkTarget is not null && file.Extension is not (".sieve" or ".svbin")
            && new FileInfo(MaildirPaths.Resolve(file.FullName)) is not { Exists: true, LinkTarget: null };
        if (isDangling && path.StartsWith('.'))
        {
            Folders.Add((path, $"It is a link to {file.LinkTarget}, which cannot be reached."));
        }
        else if (isDangling || path.StartsWith('.'))
        {
            Others.Add(path);
            Warnings.AddRange(isDangling ? [$"the link {path} was left out: its target cannot be reached."] : []);
        }
    }

    private void Visit(string path)
    {
        var (folder, level) = (Path.Combine(_paths.Root, path), path.Count(Path.DirectorySeparatorChar));
        var isDotted = Path.GetFileName(path).StartsWith('.');
        if (WhyLeftOut(folder, isDotted, level) is { } reason)
        {
            Warnings.Add($"the directory {path} was left out: {reason}.");
            HidesMessages |= !Directory.Exists(folder) || level >= DepthMax;
            Others.Add(path);
        }
        else if (_paths.WhyForeign(folder) is { } foreign)
        {
            Folders.Add((path, foreign));
        }
        else if (MaildirPaths.IsWithin(_paths.Root, MaildirPaths.Resolve(folder))
            || !_seen.Add(MaildirPaths.Resolve(Path.Combine(folder, "cur"))))
        {
            Warnings.Add($"the link {path} was left out: it is another name for this Maildir or one of its folders.");
        }
        else
        {
            if (IsFolder(folder))
            {
                Folders.Add((path, null));
            }
            else
            {
                Others.Add(path);
            }

            if (!isDotted)
            {
                List(path);
            }
        }
    }
}
