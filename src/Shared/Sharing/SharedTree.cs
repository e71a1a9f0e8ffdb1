using System.Collections.Immutable;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Shared.Sharing;

/// <summary>
/// Plans the creation and renaming of folders in another user's mailbox (RFC 4314 §4). All names are the owner's.
/// </summary>
/// <param name="folders">All folders of the owner, including those that the caller may not list.</param>
/// <param name="granted">The caller's rights on the mailbox and on single folders.</param>
internal sealed class SharedTree(MailboxFolders folders, IReadOnlyDictionary<SharedPart, AccessRights> granted)
{
    /// <summary>Returns the folder and its missing parents.</summary>
    public Permitted<MailboxChange.CreateFolders> Create(string name) =>
        CheckNewName(name) is { } denial ? denial : Creation(NamesFor(name));

    /// <summary>Returns the changes in their order. Subfolders are renamed too, whatever the rights on them.</summary>
    public Permitted<MailboxChange[]> Rename(string from, string to)
    {
        var denial = folders.Find(from) is null ? AccessDenial.NotFound
            : AccessRules.Check(RightsOn(from), AccessRights.DeleteFolder)
            ?? (from == FolderName.Inbox ? AccessDenial.Cannot("Another user's INBOX cannot be renamed")
                : FolderName.IsBelow(to, from) ? AccessDenial.Cannot("The new name is a child of the old name")
                : CheckNewName(to));
        if (denial is not null)
        {
            return denial;
        }

        ImmutableArray<(FolderId Folder, string Name)> renamed =
        [
            .. folders.Folders.Where(folder => folder.Name == from || FolderName.IsBelow(folder.Name, from))
                .Select(folder => (folder.Id, to + folder.Name[from.Length..])),
        ];
        if (!renamed.All(static each => FolderName.IsValid(each.Name)))
        {
            return AccessDenial.Cannot("A child mailbox's name would be too long or too deeply nested");
        }

        var parents = Creation(NamesFor(to).SkipLast(1));
        var rename = new MailboxChange.RenameFolders(renamed);
        return parents.Folders.IsEmpty ? new MailboxChange[] { rename } : [parents, rename];
    }

    private static MailboxChange.CreateFolders Creation(IEnumerable<string> names) =>
        new([.. names.Select(static name => new NewFolder(name, null))]);

    /// <summary>A new name needs the right to create in its nearest existing parent, or in the whole mailbox.</summary>
    private AccessDenial? CheckNewName(string name)
    {
        var onParent = RightsOn(NearestParent(name));
        return !onParent.Has(AccessRights.Lookup | AccessRights.CreateFolder) ? AccessDenial.NoRight
            : folders.Find(name) is null ? null
            : RightsOn(name).Has(AccessRights.Lookup) ? AccessDenial.Exists : AccessDenial.NoRight;
    }

    private string? NearestParent(string name) =>
        FolderName.Parents(name).LastOrDefault(each => folders.Find(each) is not null);

    /// <summary>Returns the name and its missing parents, but none above the nearest existing one.</summary>
    private IEnumerable<string> NamesFor(string name)
    {
        var above = NearestParent(name)?.Length ?? 0;
        return FolderName.Parents(name).Append(name).Where(each => each.Length > above);
    }

    /// <param name="folder">Null for the whole mailbox.</param>
    public AccessRights RightsOn(string? folder) => granted.GetValueOrDefault(SharedPart.Mailbox)
        | (folder is null ? AccessRights.None : granted.GetValueOrDefault(SharedPart.Folder(folder)));
}
