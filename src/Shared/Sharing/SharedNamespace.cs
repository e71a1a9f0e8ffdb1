using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Sharing;

/// <summary>Names the folders of other users as "Other Users/address/folder" (RFC 2342 §5).</summary>
/// <param name="Prefix">The first level, without a separator.</param>
internal sealed record SharedNamespace(string Prefix)
{
    public const string UsualPrefix = "Other Users";

    /// <summary>A local part may contain the separator. U+2215, the division slash, stands for it.</summary>
    private const char InPlaceOfSeparator = '\u2215';

    private static readonly SharedNamespace Usual = new(UsualPrefix);

    /// <summary>Chooses a prefix that none of the user's own folders has, so that those keep their names.</summary>
    /// <param name="current">It is kept while it is free, because the client remembers it.</param>
    public static SharedNamespace Beside(MailboxFolders own, SharedNamespace? current)
    {
        var chosen = current ?? Usual;
        if (!own.Folders.Any(folder => chosen.Contains(folder.Name)))
        {
            return chosen;
        }

        var taken = own.Folders.Select(static folder => folder.Name.Split(FolderName.Separator, 2)[0])
            .ToHashSet(StringComparer.Ordinal);
        return new(Enumerable.Range(2, taken.Count + 1).Select(static number => $"{UsualPrefix} {number}")
            .First(prefix => !taken.Contains(prefix)));
    }

    public bool Contains(string name) => name == Prefix || FolderName.IsBelow(name, Prefix);

    public string RootOf(string address) =>
        $"{Prefix}{FolderName.Separator}{address.Replace(FolderName.Separator, InPlaceOfSeparator)}";

    /// <summary>Splits a name. Returns null if it names no owner; the folder is empty if it names only one.</summary>
    public (string Root, string Address, string Folder)? Split(string name) =>
        name.Split(FolderName.Separator, 3) is [var prefix, var owner, .. var rest] && prefix == Prefix
        && owner.Contains('@', StringComparison.Ordinal)
            ? ($"{prefix}{FolderName.Separator}{owner}", owner.Replace(InPlaceOfSeparator, FolderName.Separator),
                rest is [var folder] ? FolderName.Normalize(folder) : "")
            : null;
}
