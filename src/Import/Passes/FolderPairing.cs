using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Shared;

namespace MailCluster.Import.Passes;

/// <summary>Finds each source folder among those of the last pass, also if it was renamed on either side.</summary>
internal static class FolderPairing
{
    /// <summary>Sets <see cref="ListedFolder.Link"/>.</summary>
    /// <param name="names">The names of all folders of the source, including those that could not be read.</param>
    /// <returns>The renames to make here, in order.</returns>
    public static List<(PassFolder Folder, string Name)> Pair(
        IReadOnlyList<ListedFolder> folders, IEnumerable<string> names, PassHistory history,
        IReadOnlyList<PassFolder> here)
    {
        var free = history.Links.ToDictionary(static link => link.Key);
        string[] sources = [.. history.Links.Select(static link => link.Source).Distinct()];
        foreach (var name in names.Except(folders.Select(static folder => folder.Folder.Name)))
        {
            Array.ForEach(sources, source => free.Remove(FolderNote.KeyOf(source, name)));
        }

        PairByName(static (folder, link) => link.UidValidity == folder.Source.UidValidity);
        var renames = PairRenamed(folders, free, history, here);
        PairByName(static (_, _) => true);
        return renames;

        void PairByName(Func<ListedFolder, FolderNote, bool> fits)
        {
            foreach (var folder in folders.Where(static folder => folder.Link is null))
            {
                folder.Link = sources
                    .Select(source => free.GetValueOrDefault(FolderNote.KeyOf(source, folder.Folder.Name)))
                    .FirstOrDefault(link => link is not null && fits(folder, link));
                free.Remove(folder.Link?.Key ?? "");
            }
        }
    }

    private static List<(PassFolder Folder, string Name)> PairRenamed(
        IReadOnlyList<ListedFolder> folders, Dictionary<string, FolderNote> free, PassHistory history,
        IReadOnlyList<PassFolder> here)
    {
        List<(PassFolder, string)> renames = [];
        var (rows, sizes) = (here.ToDictionary(static row => row.Number), history.CountByFolder());
        var taken = here.Select(static row => row.Name).ToHashSet();

        // A rename can free the name for another one.
        for (var before = -1; before != free.Count;)
        {
            before = free.Count;
            foreach (var folder in folders.Where(folder => folder.Link is null && !folder.Folder.IsInbox))
            {
                if (free.Count == 0 || FormerOf(folder) is not { } link || !rows.TryGetValue(link.Folder, out var row))
                {
                    continue;
                }

                // A name that the user has chosen here stays.
                if (link.HadName(row.Name) && row.Name != folder.Folder.Name)
                {
                    if (!taken.Add(folder.Folder.Name))
                    {
                        continue;
                    }

                    taken.Remove(row.Name);
                    renames.Add((row, folder.Folder.Name));
                }

                folder.Link = link;
                free.Remove(link.Key);
            }
        }

        return renames;

        // Servers keep the UIDVALIDITY at a rename, but some give all folders the same. Then the messages decide.
        FolderNote? FormerOf(ListedFolder folder)
        {
            var validity = folder.Source.UidValidity;
            var isUnique = validity != 0 && folders.Count(other => other.Source.UidValidity == validity) == 1
                && history.Links.Count(link => link.UidValidity == validity) == 1;
            var shared = folder.Messages.Select(history.FindMoved).OfType<Mark>()
                .CountBy(static mark => mark.Note!.Folder).ToDictionary();
            return free.Values.FirstOrDefault(link => link.Folder != FolderId.Inbox.Value
                && link.UidValidity == validity && IsFormer(link));

            // A folder of another path to the source may still exist, although this path does not show it.
            bool IsFormer(FolderNote link)
            {
                var (kept, size) = (shared.GetValueOrDefault(link.Folder), sizes.GetValueOrDefault(link.Folder));
                return link.Folder == folder.RecognizedAs || kept * 2 > size
                    || (isUnique && (link.Source == history.Source || size == 0));
            }
        }
    }
}
