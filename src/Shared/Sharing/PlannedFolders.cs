using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Sharing;

/// <summary>
/// The folders of a mailbox as a <see cref="FolderEditPlan"/> leaves them, indexed so that an edit need not look at all
/// of them. A folder that the plan creates has no id yet.
/// </summary>
internal sealed class PlannedFolders
{
    private readonly Dictionary<FolderId, FolderRow> _byId = [];
    private readonly Dictionary<string, FolderRow> _byName = [];
    private readonly SortedSet<string> _storedNames = new(StringComparer.Ordinal);

    public PlannedFolders(IEnumerable<FolderRow> folders)
    {
        foreach (var folder in folders)
        {
            Put(folder);
        }
    }

    public IReadOnlyCollection<FolderRow> All => _byName.Values;

    public FolderRow? Find(FolderId? id) => _byId.GetValueOrDefault(id.GetValueOrDefault());

    public FolderRow? Find(string name) => _byName.GetValueOrDefault(name);

    /// <summary>Lists the subfolders that have an id, at any depth.</summary>
    public IEnumerable<FolderRow> Below(string name) => _storedNames
        .GetViewBetween(name + FolderName.Separator, name + (char)(FolderName.Separator + 1))
        .Where(other => FolderName.IsBelow(other, name)).Select(other => _byName[other]);

    /// <summary>Returns the folders that decide whether a folder can get this name.</summary>
    /// <param name="moved">Null for a new folder.</param>
    public MailboxFolders Around(string name, FolderRow? moved)
    {
        var path = FolderName.Parents(name).Append(name).Select(Find).OfType<FolderRow>();
        var subtree = moved is null ? [] : Below(moved.Name).Prepend(moved);
        return new([.. path.Union(subtree)], [], IsNew: false);
    }

    public void Put(FolderRow folder)
    {
        _byName[folder.Name] = folder;
        if (folder.Id != default)
        {
            _byId[folder.Id] = folder;
            _storedNames.Add(folder.Name);
        }
    }

    public void Remove(FolderRow folder)
    {
        _byId.Remove(folder.Id);
        _byName.Remove(folder.Name);
        _storedNames.Remove(folder.Name);
    }
}
