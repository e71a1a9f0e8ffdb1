using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Sharing;

/// <summary>Creates, changes or deletes a folder. Whatever is null stays as it is.</summary>
/// <param name="Folder">Null creates a folder, which needs a place.</param>
internal sealed record FolderEdit(FolderId? Folder)
{
    /// <summary>0 stands for the top level.</summary>
    public FolderId? Parent { get; init; }

    /// <summary>The last level of the name.</summary>
    public string? Name { get; init; }

    /// <summary>An empty string removes the special use.</summary>
    public string? SpecialUse { get; init; }

    public int? SortOrder { get; init; }

    public bool? IsSubscribed { get; init; }

    /// <summary>Deletes the folder with its messages. It must have no subfolders.</summary>
    public bool Deletes { get; init; }

    /// <summary>Refuses the deletion if the folder has a message without \Deleted.</summary>
    public bool KeepsMessages { get; init; }
}

/// <summary>
/// Turns edits of folders into the changes of one batch. Each edit is checked against the result of the earlier ones.
/// Unlike in IMAP, subscriptions follow their folders.
/// </summary>
/// <param name="folders">All folders of the owner with their counts, including hidden ones.</param>
/// <param name="isOwner">The caller is the owner.</param>
internal sealed class FolderEditPlan(
    MailboxFolders folders, IReadOnlyDictionary<SharedPart, AccessRights> granted, bool isOwner)
{
    public static readonly AccessDenial InvalidName = AccessDenial.Cannot("The name is invalid, too long or reserved");

    public static readonly AccessDenial InvalidParent = AccessDenial.Cannot("The parent is missing or is a child");

    public static readonly AccessDenial UseTaken = new("USEATTR", "Another mailbox has this role");

    public static readonly AccessDenial HasChildren = new("HASCHILDREN", "The mailbox has children");

    public static readonly AccessDenial HasMessages = new("INUSE", "The mailbox has messages");

    public static readonly AccessDenial TooMany = new("LIMIT", "The limit on subscriptions has been reached");

    private static readonly AccessDenial IsInbox = new("NOPERM", "The inbox keeps its name, place and role");

    private readonly HashSet<string> _subscribed = [.. folders.Subscribed];
    private MailboxFolders _folders = folders;

    public ImmutableArray<MailboxChange> Changes { get; private set; } = [];

    /// <summary>The names of the new folders.</summary>
    public List<string> Created { get; } = [];

    /// <summary>The caller's subscriptions in another user's mailbox, which the batch does not store.</summary>
    public List<(string Name, bool IsSubscribed)> ReaderSubscriptions { get; } = [];

    private SharedTree Tree => new(_folders, granted);

    /// <summary>After a denial, the plan must not be used.</summary>
    public AccessDenial? Add(FolderEdit edit)
    {
        var folder = Find(edit.Folder);
        if (edit.Folder is not null && (folder is null || !Tree.RightsOn(folder.Name).Has(AccessRights.Lookup)))
        {
            return AccessDenial.NotFound;
        }

        var cut = (folder?.Name.LastIndexOf(FolderName.Separator) ?? -1) + 1;
        var above = edit.Parent is null ? folder?.Name[..cut] ?? ""
            : edit.Parent == default(FolderId) ? ""
            : Find(edit.Parent) is { } parent ? parent.Name + FolderName.Separator : null;
        var name = FolderName.Normalize(above + (edit.Name ?? folder?.Name[cut..]));
        return edit.Folder == FolderId.Inbox && (edit.Deletes || name != folder!.Name || edit.SpecialUse is not null)
                ? IsInbox
            : edit.Deletes ? Delete(folder!, edit.KeepsMessages)
            : above is null || (folder is not null && FolderName.IsBelow(name, folder.Name)) ? InvalidParent
            : CheckUse(edit) ?? (name == folder?.Name ? null : Place(folder, name, edit))
                ?? Describe(folder, edit) ?? Subscribe(name, edit.IsSubscribed);
    }

    private FolderRow? Find(FolderId? id) => _folders.Folders.FirstOrDefault(folder => folder.Id == id);

    /// <summary>A special use decides where junk goes and what expires, so a grant on a folder is not enough.</summary>
    private AccessDenial? CheckUse(FolderEdit edit) => edit.SpecialUse is not { } use ? null
        : !Tree.RightsOn(null).Has(AccessRights.Member) ? AccessDenial.NoRight
        : _folders.Folders.Any(other => other.Id != edit.Folder
            && string.Equals(other.SpecialUse, use, StringComparison.OrdinalIgnoreCase)) ? UseTaken : null;

    private AccessDenial? Place(FolderRow? folder, string name, FolderEdit edit)
    {
        if (!FolderName.IsValid(name) || edit.Name?.Contains(FolderName.Separator, StringComparison.Ordinal) == true
            || SharedNamespace.Beside(_folders, null).Contains(name))
        {
            return InvalidName;
        }

        if (folder is null)
        {
            var creation = Tree.Create(name);
            Append(creation.Value is { } create ? [create] : []);
            return creation.Denial;
        }

        var renaming = Tree.Rename(folder.Name, name);
        Append(renaming.Value ?? []);
        return renaming.Denial;
    }

    private void Append(MailboxChange[] changes)
    {
        Changes = Changes.AddRange(changes);
        Created.AddRange(changes.OfType<MailboxChange.CreateFolders>()
            .SelectMany(static create => create.Folders, static (_, made) => made.Name));
        if (changes is [.., MailboxChange.RenameFolders rename])
        {
            var names = rename.Folders.ToDictionary();
            var followed = _folders.Folders.Where(one => names.ContainsKey(one.Id) && _subscribed.Contains(one.Name))
                .ToArray();
            SubscribeOwner(
                _folders.Folders.Where(one => names.ContainsKey(one.Id)).Select(static one => one.Name)
                    .Concat(names.Values),
                false);
            SubscribeOwner(followed.Select(one => names[one.Id]), true);
            Update(one => one with { Name = names.GetValueOrDefault(one.Id, one.Name) });
        }
    }

    /// <remarks>The store merges consecutive renames, so the change is also needed to keep two of them apart.</remarks>
    private AccessDenial? Describe(FolderRow? folder, FolderEdit edit)
    {
        if (folder is not null && edit.SortOrder is not null
            && !Tree.RightsOn(folder.Name).Has(AccessRights.DeleteFolder))
        {
            return AccessDenial.NoRight;
        }

        if (edit is not { SpecialUse: null, SortOrder: null } || Changes is [.., MailboxChange.RenameFolders])
        {
            Append([new MailboxChange.DescribeFolder(edit.Folder ?? default, edit.SpecialUse, edit.SortOrder)]);
            Update(one => one.Id == edit.Folder && edit.SpecialUse is { } use
                ? one with { SpecialUse = use.Length > 0 ? use : null } : one);
        }

        return null;
    }

    private AccessDenial? Subscribe(string name, bool? wanted)
    {
        if (wanted is not { } isSubscribed)
        {
            return null;
        }

        if (!isOwner)
        {
            ReaderSubscriptions.Add((name, isSubscribed));
            return null;
        }

        SubscribeOwner([name], isSubscribed);
        return isSubscribed && _subscribed.Count > FolderBook.FoldersMost ? TooMany : null;
    }

    private AccessDenial? Delete(FolderRow folder, bool keepsMessages)
    {
        SubscribeOwner([folder.Name], false);
        Append([new MailboxChange.DeleteFolder(folder.Id)]);

        // As in IMAP, a subfolder that the caller may not list stays, and is not revealed.
        return AccessRules.Check(Tree.RightsOn(folder.Name), AccessRights.DeleteFolder)
            ?? (_folders.Folders.Any(other => FolderName.IsBelow(other.Name, folder.Name)
                && Tree.RightsOn(other.Name).Has(AccessRights.Lookup)) ? HasChildren
            : keepsMessages && folder.Counts!.Messages > folder.Counts.Deleted ? HasMessages : null);
    }

    private void SubscribeOwner(IEnumerable<string> names, bool isSubscribed)
    {
        ImmutableArray<string> changed =
            [.. names.Where(name => isSubscribed ? _subscribed.Add(name) : _subscribed.Remove(name))];
        Changes = changed.IsEmpty ? Changes : Changes.Add(new MailboxChange.Subscribe(changed, isSubscribed));
    }

    private void Update(Func<FolderRow, FolderRow> change) =>
        _folders = _folders with { Folders = [.. _folders.Folders.Select(change)] };
}
