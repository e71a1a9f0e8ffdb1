namespace MailCluster.Import;

/// <summary>Tells where the symbolic links of a Maildir lead.</summary>
internal sealed class MaildirPaths(string root)
{
    /// <summary>Linux follows this many links in one path.</summary>
    private const int LinksMax = 40;

    /// <summary>Mail servers keep these files only at the top of a Maildir.</summary>
    private static readonly string[] RootFiles =
        ["dovecot-uidvalidity", "subscriptions", "maildirsize", "courierimapsubscribed"];

    public string Root { get; } = Resolve(root);

    /// <summary>Set if the operator has allowed links into other Maildirs.</summary>
    public bool FollowsAll { get; init; }

    /// <summary>Recognizes the real paths of the users' Maildirs, if their pattern is known.</summary>
    public Func<string, bool> IsOfUser { get; init; } = static _ => false;

    /// <summary>Returns the path without symbolic links, like realpath(3). It need not exist.</summary>
    public static string Resolve(string path)
    {
        var links = 0;
        return Follow("", Path.GetFullPath(path.Length == 0 ? "." : path));

        string Follow(string at, string rest)
        {
            var top = Path.GetPathRoot(rest) ?? "";
            at = top.Length > 0 ? top : at;
            foreach (var name in rest[top.Length..].Split(
                Path.DirectorySeparatorChar, StringSplitOptions.RemoveEmptyEntries))
            {
                var next = Path.GetFullPath(Path.Combine(at, name));
                at = new FileInfo(next).LinkTarget is { } target && links++ < LinksMax ? Follow(at, target) : next;
            }

            return at;
        }
    }

    /// <summary>
    /// Returns the directories that may be the user's home. A parent that may hold other users' Maildirs is not one,
    /// and neither is a link.
    /// </summary>
    public static List<string> HomesOf(string maildir)
    {
        var own = Path.TrimEndingDirectorySeparator(Path.GetFullPath(maildir));
        var inner = new DirectoryInfo(Path.Combine(own, "home"));
        string?[] homes =
        [
            own, inner is { Exists: true, LinkTarget: null } ? inner.FullName : null,
            IsInHome(own) ? Path.GetDirectoryName(own) : null,
        ];
        return [.. homes.OfType<string>()];
    }

    public static bool IsWithin(string path, string directory) => path == directory || path.StartsWith(
        directory.TrimEnd(Path.DirectorySeparatorChar) + Path.DirectorySeparatorChar, StringComparison.Ordinal);

    /// <summary>Returns the reason not to read a path, or null. A folder on another disk may be read.</summary>
    public string? WhyForeign(string path)
    {
        var real = Resolve(path);
        for (var at = real; !FollowsAll && at is not null && !IsWithin(at, Root); at = Path.GetDirectoryName(at))
        {
            if (IsMaildir(at, real))
            {
                return $"It leads into another Maildir, {at}. {Passes.SourceClaims.Advice}";
            }
        }

        return null;
    }

    private static bool IsInHome(string maildir) =>
        Path.GetFileName(maildir).TrimStart('.').ToUpperInvariant() is "MAILDIR" or "MAIL";

    /// <summary>A single folder looks like a Maildir, so its name, place or content must show that it is one.</summary>
    private bool IsMaildir(string directory, string target) => Directory.Exists(Path.Combine(directory, "cur"))
        && (IsOfUser(directory) || IsInHome(directory)
            || (Path.GetFileName(directory) is [not '.', ..] name && name.Contains('@'))
            || (!IsInHome(Root) && Path.GetDirectoryName(directory) == Path.GetDirectoryName(Root))
            || Path.GetRelativePath(directory, target) is ['.', _, ..]
            || Array.Exists(RootFiles, file => File.Exists(Path.Combine(directory, file))));
}
