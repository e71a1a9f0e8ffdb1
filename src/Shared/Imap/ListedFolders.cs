using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Shared.Imap;

/// <param name="Row">Null if the name exists only as a parent or a subscription.</param>
/// <param name="HasChildren">Null if it is not known.</param>
/// <param name="HasSubscribedBelow">A descendant is subscribed. RECURSIVEMATCH needs this (RFC 5258 §3.5).</param>
internal sealed record ListedFolder(
    string Name, FolderRow? Row, bool? HasChildren, bool IsSubscribed, bool HasSubscribedBelow)
{
    /// <summary>Its status was requested, but the user may not read it (RFC 5819 §2).</summary>
    public bool IsUnselectable { get; init; }
}

/// <summary>
/// The names that LIST and LSUB can return: folders, parents that are not folders, and subscriptions.
/// </summary>
internal sealed class ListedFolders
{
    private readonly Dictionary<string, FolderRow?> _names;
    private readonly SharedNamespace? _namespace;
    private readonly HashSet<string> _subscribed;
    private readonly HashSet<string> _parents = new(StringComparer.Ordinal);
    private readonly HashSet<string> _subscribedParents = new(StringComparer.Ordinal);

    /// <param name="withSubscriptions">Also includes subscribed names that have no folder.</param>
    public ListedFolders(MailboxFolders folders, bool withSubscriptions)
    {
        _namespace = folders.Namespace;
        _names = new(folders.Folders.Length, StringComparer.Ordinal);
        _subscribed = new(folders.Subscribed.Select(FolderName.Normalize), StringComparer.Ordinal);
        foreach (var folder in folders.Folders)
        {
            _names[folder.Name] = folder;
            AddParents(_parents, folder.Name);
        }

        foreach (var name in _subscribed)
        {
            AddParents(_subscribedParents, name);
        }

        foreach (var name in withSubscriptions ? _parents.Concat(_subscribed).Concat(_subscribedParents) : _parents)
        {
            _names.TryAdd(name, null);
        }
    }

    /// <summary>Returns the matching entries sorted by name, with INBOX first.</summary>
    public IEnumerable<ListedFolder> Matching(ImmutableArray<string> patterns)
    {
        List<ListedFolder> found = [];
        foreach (var (name, row) in _names)
        {
            if (Matches(name, patterns) && (row is not null || !IsLeftOut(name, patterns)))
            {
                found.Add(Of(name, row));
            }
        }

        found.Sort(static (one, other) => string.CompareOrdinal(SortKey(one), SortKey(other)));
        return found;

        static string? SortKey(ListedFolder folder) => folder.Name == FolderName.Inbox ? null : folder.Name;
    }

    public ListedFolder Of(FolderRow folder) => Of(folder.Name, folder);

    /// <summary>Returns the parents of subscribed names that match no pattern.</summary>
    public HashSet<string> AboveMissed(ImmutableArray<string> patterns) =>
        [.. _subscribed.Where(name => !Matches(name, patterns)).SelectMany(FolderName.Parents)];

    /// <summary>Goes upwards, and stops at the first parent that a sibling has added.</summary>
    private static void AddParents(HashSet<string> parents, ReadOnlySpan<char> name)
    {
        var lookup = parents.GetAlternateLookup<ReadOnlySpan<char>>();
        while (name.LastIndexOf(FolderName.Separator) is > 0 and var end && lookup.Add(name[..end]))
        {
            name = name[..end];
        }
    }

    private static bool Matches(string name, ImmutableArray<string> patterns) =>
        patterns.Any(pattern => ListPattern.Matches(
            name, name == FolderName.Inbox ? pattern.ToUpperInvariant() : pattern));

    /// <summary>
    /// A shared folder is listed without a parent that is hidden (RFC 4314 §4). Only a pattern that stops at that level
    /// shows the name, as one without a folder, so that a client can descend.
    /// </summary>
    private bool IsLeftOut(string name, ImmutableArray<string> patterns) =>
        _namespace?.Split(name) is { Folder.Length: > 0 } && !_subscribed.Contains(name)
        && !patterns.Any(pattern => pattern.EndsWith('%') && ListPattern.Matches(name, pattern));

    private ListedFolder Of(string name, FolderRow? row) => new(
        name, row, _parents.Contains(name), _subscribed.Contains(name), _subscribedParents.Contains(name));
}
