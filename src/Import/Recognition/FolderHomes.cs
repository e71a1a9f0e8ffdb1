using MailCluster.Admin.Passes;
using MailCluster.Import.Passes;
using MailCluster.Shared;

namespace MailCluster.Import.Recognition;

/// <summary>Finds the folder here that would have a source folder's messages, if they came by another way.</summary>
internal static class FolderHomes
{
    public static Dictionary<ListedFolder, PassFolder?> Find(
        IReadOnlyList<ListedFolder> listed, PassHistory history, IReadOnlyList<PassFolder> here)
    {
        var (rows, named) = (here.ToDictionary(static row => row.Number), here.ToDictionary(static row => row.Name));
        var links = history.Links.Concat(history.OtherLinks).ToDictionary(static link => link.Key);
        string[] sources = [.. links.Values.Select(static link => link.Source).Distinct()];
        var unlisted = here.ExceptBy(listed.Select(static folder => folder.Folder.Name), static row => row.Name)
            .Where(static row => row.Number != FolderId.Inbox.Value).ToList();
        return listed.ToDictionary(static folder => folder, folder =>
            Linked(folder) ?? named.GetValueOrDefault(folder.Folder.Name) ?? Renamed(folder.Source.UidValidity)
            ?? unlisted.Find(row => row.SpecialUse is not null && row.SpecialUse == folder.Folder.SpecialUse));

        PassFolder? Linked(ListedFolder folder) => sources
            .Select(source => links.GetValueOrDefault(FolderNote.KeyOf(source, folder.Folder.Name)))
            .Where(link => link?.UidValidity == folder.Source.UidValidity)
            .Select(link => rows.GetValueOrDefault(link!.Folder)).FirstOrDefault();

        PassFolder? Renamed(uint validity) => unlisted.FindAll(row => row.UidValidity == validity) is [var only]
            && listed.Count(other => other.Source.UidValidity == validity) == 1 ? only : null;
    }
}
