using System.Text;

namespace MailCluster.Import.Verification;

/// <summary>
/// Visits every entry below a Maildir. It finds the folders wherever they are, and reports whatever else may be mail.
/// </summary>
internal sealed class MaildirTree(string root, Inventory inventory)
{
    /// <summary>A link can lead into a tree that has nothing to do with mail.</summary>
    private const int DirectoriesMax = 200_000;

    private const int LinksMax = 40;

    /// <summary>The first bytes of messages, of mbox files and of Dovecot's dbox files.</summary>
    private static readonly string[] MailBeginnings =
        ["From ", "From:", "Return-Path:", "Received:", "Delivered-To:", "Date:", "Subject:", "Message-ID:", "2 M1e "];

    private readonly string _real = Resolve(root);
    private readonly HashSet<string> _visited = [];

    /// <summary>Links come last, so that a folder is found under its own name first.</summary>
    private readonly PriorityQueue<string, (bool IsLink, int Order)> _pending = new();

    private int _found;

    /// <summary>The message files of each folder, by its path below the root. The inbox has the empty path.</summary>
    public Dictionary<string, List<FileInfo>> Folders { get; } = [];

    public static bool IsFolder(string path) =>
        ((string[])["cur", "new", "maildirfolder"]).Any(sign => Path.Exists(Path.Combine(path, sign)));

    public static bool IsFileFault(Exception fault) => fault is IOException or UnauthorizedAccessException;

    /// <summary>Returns the file itself, or the one to which it links.</summary>
    public static FileInfo Follow(FileInfo file) =>
        file.Exists && file.Attributes.HasFlag(FileAttributes.ReparsePoint) ? new(Resolve(file.FullName)) : file;

    /// <summary>A pipe or a device has the length 0, and opening it could block.</summary>
    public static bool HasContent(string path) => Follow(new(path)) is { Exists: true, Length: > 0 };

    public void Run()
    {
        _pending.Enqueue("", default);
        while (_pending.TryDequeue(out var below, out var priority))
        {
            try
            {
                Visit(below, priority.IsLink);
            }
            catch (Exception fault) when (IsFileFault(fault))
            {
                inventory.AddUnreadable("directory", Path.Combine(root, below), fault.Message);
            }

            if (_found > DirectoriesMax)
            {
                throw new SourceFault($"{root} has more than {DirectoriesMax} directories.");
            }
        }
    }

    /// <summary>Resolves the links in all levels of a path, like realpath(3). A loop ends at a link.</summary>
    private static string Resolve(string path)
    {
        var (real, links) = ("/", 0);
        Append(Path.GetFullPath(path));
        return real;

        void Append(string more)
        {
            real = more.StartsWith('/') ? "/" : real;
            foreach (var level in more.Split('/', StringSplitOptions.RemoveEmptyEntries))
            {
                var next = Path.GetFullPath(level, real);
                if (new FileInfo(next).LinkTarget is { } target && links++ < LinksMax)
                {
                    Append(target);
                }
                else
                {
                    real = next;
                }
            }
        }
    }

    private static bool LooksLikeMail(FileInfo file)
    {
        using var content = file.OpenRead();
        Span<byte> buffer = stackalloc byte[16];
        var text = Encoding.Latin1.GetString(buffer[..content.Read(buffer)]);
        return file.Name.Contains(":2,", StringComparison.Ordinal)
            || Array.Exists(MailBeginnings, each => text.StartsWith(each, StringComparison.OrdinalIgnoreCase));
    }

    private void Visit(string below, bool isLink)
    {
        var (path, parent) = (Path.Combine(root, below), Path.GetDirectoryName(below) ?? "");
        var real = Resolve(path);
        if (!_visited.Add(real) || _real.StartsWith(real.TrimEnd('/') + '/', StringComparison.Ordinal))
        {
            inventory.AddLeftOut("directory", below, "It is a link to this Maildir, or to one of its folders.");

            // A folder is also another name for one if only its "cur" is a link.
            if (parent.Length > 0 && Path.GetFileName(below) == "cur" && Folders.GetValueOrDefault(parent) is [])
            {
                Folders.Remove(parent);
            }

            return;
        }

        if (isLink && File.Exists(Path.Combine(path, "dovecot-shared")))
        {
            inventory.AddLeftOut("directory", below, "It is a link to a shared folder, which moves with its owner.");
            return;
        }

        var place = Folders.ContainsKey(parent) ? Path.GetFileName(below) : "";
        if (IsFolder(path))
        {
            Folders[below] = [];
        }
        else if (place is not ("cur" or "new" or "tmp") && !Directory.EnumerateFileSystemEntries(path).Any())
        {
            InspectEmpty(below, isLink);
        }

        foreach (var entry in new DirectoryInfo(path).GetFileSystemInfos()
            .OrderBy(static entry => entry.Name, StringComparer.Ordinal))
        {
            if (entry is not FileInfo file)
            {
                _pending.Enqueue(Path.Combine(below, entry.Name), (entry.LinkTarget is not null, _found++));
            }
            else if (place is "cur" or "new" && !file.Name.StartsWith('.'))
            {
                Folders[parent].Add(file);
            }
            else if (place != "tmp")
            {
                Inspect(file, Path.Combine(below, file.Name), place);
            }
        }
    }

    /// <summary>An empty directory with a folder's name may be the mount point of a missing disk.</summary>
    private void InspectEmpty(string below, bool isLink)
    {
        var hasFolderName = below.StartsWith('.') && !below.Contains('/', StringComparison.Ordinal)
            && !below.StartsWith(".dovecot", StringComparison.Ordinal);
        if (hasFolderName && isLink)
        {
            inventory.AddUnreadable("link", below, "It leads to an empty directory. Its disk may not be mounted.");
        }
        else if (hasFolderName || isLink)
        {
            inventory.AddLeftOut("directory", below, "It is empty. If it is a mount point, mount its disk.");
        }
    }

    private void Inspect(FileInfo file, string name, string place)
    {
        try
        {
            if (place is "cur" or "new")
            {
                inventory.AddLeftOut("file", name, "Its name starts with a dot, so mail servers ignore it.");
            }
            else if (file.LinkTarget is { } target && file.Extension != ".sieve"
                && Follow(file) is not { Exists: true, LinkTarget: null })
            {
                inventory.AddUnreadable("link", name, $"It leads to {target}, which cannot be reached.");
            }
            else if (place == "courierimapkeywords" && HasContent(file.FullName))
            {
                inventory.Findings.Add(new(Difference.Missing, "flags", name, "Courier's keywords are not imported."));
            }
            else if (!file.Name.TrimStart('.').StartsWith("dovecot", StringComparison.Ordinal)
                && file.Name is not ("subscriptions" or ".vacation.msg")
                && HasContent(file.FullName) && LooksLikeMail(file))
            {
                inventory.Findings.Add(new(
                    Difference.Missing, "file", name, "It looks like mail, but is not in a folder's cur or new."));
            }
        }
        catch (Exception fault) when (IsFileFault(fault))
        {
            inventory.AddUnreadable("file", name, fault.Message);
        }
    }
}
