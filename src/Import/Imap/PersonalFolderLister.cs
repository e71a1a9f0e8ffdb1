using MailCluster.Shared.Mailboxes.Folders;
using MailKit;
using MailKit.Net.Imap;

namespace MailCluster.Import.Imap;

/// <summary>
/// Lists the folders of all personal namespaces for an <see cref="ImapAccount"/>, with the inbox first. Only the first
/// namespace loses its prefix in the names. An instance makes one listing.
/// </summary>
/// <param name="leftOut">Receives the names of skipped folders: virtual ones, and other people's.</param>
internal sealed class PersonalFolderLister(ImapClient client, bool isGmail, Action<string> leftOut)
{
    /// <summary>These folders only show the messages of other folders (RFC 6154 §2, RFC 8457 §3).</summary>
    private const FolderAttributes Virtual = FolderAttributes.Flagged | FolderAttributes.Important;

    private readonly List<FolderNamespace> _spaces =
        [.. client.PersonalNamespaces.DefaultIfEmpty(new FolderNamespace('/', ""))];

    private readonly List<(IMailFolder Folder, FolderNamespace Space)> _found = [];
    private readonly HashSet<string> _subscribed = [];
    private readonly List<string> _unreadNames = [];
    private readonly List<SourceFolder> _refusedNamespaces = [];

    public IImapGuard? Guard { get; init; }

    private FolderNamespace FirstSpace => _spaces[0];

    public async Task<FolderListing> ListAsync(CancellationToken cancellationToken)
    {
        _found.Add((client.Inbox!, FirstSpace));
        foreach (var (index, space) in _spaces.Index())
        {
            await ListNamespaceAsync(space, isFirst: index == 0, cancellationToken);
        }

        var folders = await SelectReadableAsync(cancellationToken);
        if (FirstSpace.Path.Length > 0)
        {
            // A list with a prefix does not show the namespaces beside it.
            foreach (var other in client.SharedNamespaces)
            {
                leftOut($"{other.Path} (public folders, or those of other users)".TrimStart());
            }
        }

        return new FolderListing(folders, _unreadNames, _refusedNamespaces);
    }

    /// <summary>Returns the selectable folders other than the inbox, by their names within the namespace.</summary>
    private static ILookup<string, IMailFolder> ByName(IEnumerable<IMailFolder> folders, FolderNamespace space) =>
        folders
            .Where(folder => ImapFolders.IsSelectable(folder) && ImapFolders.NameOf(folder, space) != FolderName.Inbox)
            .ToLookup(folder => ImapFolders.NameOf(folder, space));

    /// <summary>Dovecot can show the same folders under a second prefix (alias_for).</summary>
    private static async Task<bool> AreSameFoldersAsync(
        ILookup<string, IMailFolder> first, ILookup<string, IMailFolder> second, CancellationToken cancellationToken)
    {
        const StatusItems Items = StatusItems.Count | StatusItems.UidValidity | StatusItems.UidNext;
        var haveSameNames = first.Count == second.Count && first.All(named => second.Contains(named.Key));
        if (!haveSameNames || first.Count == 0)
        {
            return false;
        }

        foreach (var named in first)
        {
            var one = named.First();
            var other = second[named.Key].First();
            await one.StatusAsync(Items, cancellationToken);
            await other.StatusAsync(Items, cancellationToken);
            var isSame = one.UidValidity != 0
                && one.UidValidity == other.UidValidity
                && one.UidNext?.Id == other.UidNext?.Id
                && one.Count == other.Count;
            if (!isSame)
            {
                return false;
            }
        }

        return true;
    }

    /// <param name="isFirst">A refusal to list the first namespace fails the whole listing.</param>
    private async Task ListNamespaceAsync(FolderNamespace space, bool isFirst, CancellationToken cancellationToken)
    {
        var prefix = SourceFolder.NameOf(space.Path.Split(space.DirectorySeparator));
        try
        {
            var subscribed = await client.GetFoldersAsync(space, subscribedOnly: true, cancellationToken);
            _subscribed.UnionWith(subscribed.Select(static folder => folder.FullName));

            var folders = await client.GetFoldersAsync(space, subscribedOnly: false, cancellationToken);
            Guard?.CheckFolders(_found.Count - 1 + folders.Count);
            var earlier = _found.Select(static each => each.Folder).Except(folders);
            if (await AreSameFoldersAsync(ByName(earlier, FirstSpace), ByName(folders, space), cancellationToken))
            {
                leftOut($"{space.Path} (another name for the same folders)");
                _found.RemoveAll(each => each.Folder != client.Inbox && folders.Contains(each.Folder));
                return;
            }

            _found.AddRange(folders.Select(folder => (folder, space)));
            if (!isFirst && folders.Count == 0)
            {
                _unreadNames.Add(prefix);
            }
        }
        catch (Exception fault) when (!isFirst && ImapRetries.IsRefusal(fault))
        {
            var unreadable = new UnreadableFolder($"The namespace cannot be listed: {fault.Message}");
            _refusedNamespaces.Add(new SourceFolder(prefix, SpecialUse: null, IsSubscribed: false, unreadable));
        }
    }

    /// <summary>Returns the found folders that are to be imported, and reports the others.</summary>
    private async Task<List<ReadableFolder>> SelectReadableAsync(CancellationToken cancellationToken)
    {
        var inboxFirst = _found
            .DistinctBy(static each => each.Folder.FullName)
            .OrderBy(each => each.Folder != client.Inbox)
            .ThenBy(static each => each.Folder.FullName, StringComparer.Ordinal);
        List<ReadableFolder> readable = [];
        foreach (var (folder, space) in inboxFirst)
        {
            var isInbox = folder == client.Inbox;
            var name = isInbox ? FolderName.Inbox : ImapFolders.NameOf(folder, FirstSpace);
            var whyLeftOut = WhyLeftOut(folder, space);
            if (whyLeftOut is null && (isInbox || ImapFolders.IsSelectable(folder)))
            {
                var attributes = isInbox ? folder.Attributes | FolderAttributes.Inbox : folder.Attributes;
                var isSubscribed = _subscribed.Contains(folder.FullName);
                var count = await ImapFolders.CountAsync(folder, cancellationToken);
                readable.Add(new ReadableFolder(folder.FullName, name, attributes, isSubscribed, count));
                continue;
            }

            if (whyLeftOut is not null)
            {
                leftOut(whyLeftOut);
            }

            if (ImapFolders.Exists(folder))
            {
                _unreadNames.Add(name);
            }
        }

        return readable;
    }

    /// <summary>Returns the text that reports a foreign or virtual folder, or null for any other.</summary>
    private string? WhyLeftOut(IMailFolder folder, FolderNamespace space)
    {
        if (folder != client.Inbox)
        {
            var foreign = client.SharedNamespaces.Concat(client.OtherNamespaces)
                .FirstOrDefault(other => ImapFolders.BelongsTo(folder, other, listed: space));
            if (foreign is not null)
            {
                return $"{foreign.Path} (public folders, or those of other users)";
            }
        }

        // Gmail's All Mail is imported, because it is the only folder of the messages without a label.
        var virtualKinds = isGmail ? Virtual : Virtual | FolderAttributes.All;
        return (folder.Attributes & virtualKinds) != 0 ? $"{folder.FullName} (a virtual folder)" : null;
    }
}
