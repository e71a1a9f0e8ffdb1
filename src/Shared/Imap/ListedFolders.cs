using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Imap;

/// <param name="Row">Null if the name exists only as a parent or a subscription.</param>
/// <param name="HasSubscribedBelow">A descendant is subscribed. RECURSIVEMATCH needs this (RFC 5258 §3.5).</param>
internal sealed record ListedFolder(
    string Name, FolderRow? Row, bool HasChildren, bool IsSubscribed, bool HasSubscribedBelow);

/// <summary>
/// The names that LIST and LSUB can return: folders, parents that are not folders, and subscriptions.
/// </summary>
internal sealed class ListedFolders
{
    private readonly SortedDictionary<string, FolderRow?> _names = new(StringComparer.Ordinal);
    private readonly HashSet<string> _subscribed;
    private readonly HashSet<string> _parents = new(StringComparer.Ordinal);
    private readonly HashSet<string> _subscribedParents = new(StringComparer.Ordinal);

    /// <param name="withSubscriptions">Also includes subscribed names that have no folder.</param>
    public ListedFolders(MailboxFolders folders, bool withSubscriptions)
    {
        _subscribed = new(folders.Subscribed.Select(FolderName.Normalize), StringComparer.Ordinal);
        foreach (var folder in folders.Folders)
        {
            _names[folder.Name] = folder;
            _parents.UnionWith(FolderName.Parents(folder.Name));
        }

        _subscribedParents.UnionWith(_subscribed.SelectMany(FolderName.Parents));
        foreach (var name in withSubscriptions ? _parents.Concat(_subscribed).Concat(_subscribedParents) : _parents)
        {
            _names.TryAdd(name, null);
        }
    }

    /// <summary>Returns the matching entries sorted by name, with INBOX first.</summary>
    public IEnumerable<ListedFolder> Matching(ImmutableArray<string> patterns) =>
        from entry in _names
        where Matches(entry.Key, patterns)
        orderby entry.Key == FolderName.Inbox ? 0 : 1
        select Of(entry.Key, entry.Value);

    public ListedFolder Of(FolderRow folder) => Of(folder.Name, folder);

    /// <summary>Returns the parents of subscribed names that match no pattern.</summary>
    public HashSet<string> AboveMissed(ImmutableArray<string> patterns) =>
        [.. _subscribed.Where(name => !Matches(name, patterns)).SelectMany(FolderName.Parents)];

    private static bool Matches(string name, ImmutableArray<string> patterns) =>
        patterns.Any(pattern => ListPattern.Matches(
            name, name == FolderName.Inbox ? pattern.ToUpperInvariant() : pattern));

    private ListedFolder Of(string name, FolderRow? row) => new(
        name, row, _parents.Contains(name), _subscribed.Contains(name), _subscribedParents.Contains(name));
}
