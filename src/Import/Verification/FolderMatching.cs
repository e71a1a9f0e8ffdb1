using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Import.Verification;

/// <summary>Finds the folder here that corresponds to each folder of the source. Several can share one.</summary>
internal static class FolderMatching
{
    /// <summary>Tries the name, a unique UIDVALIDITY, the special use, and then most of the messages.</summary>
    public static Dictionary<InventoryFolder, InventoryFolder> Of(Inventory source, Inventory here)
    {
        Dictionary<InventoryFolder, InventoryFolder> targets = [];
        HashSet<InventoryFolder> taken = [];
        var byName = here.Folders.ToLookup(static folder => FolderName.Normalize(folder.Name));
        Match(folder => byName[folder.Name]);

        var theirs = source.Folders.ToLookup(static folder => folder.UidValidity);
        MarkAliases(source, source.Folders.Where(folder => !targets.ContainsKey(folder)), theirs);
        var headers = source.Messages.Where(each => each.Digest is not null && !targets.ContainsKey(each.Folder))
            .ToLookup(static each => each.Folder, static each => each.Digest!.Header);
        var places = here.Messages.Where(each => each.Digest is not null && IsFree(each.Folder))
            .Select(static each => (each.Digest!.Header, each.Folder)).Distinct()
            .ToLookup(static each => each.Header, static each => each.Folder);
        var ours = here.Folders.ToLookup(static folder => folder.UidValidity);
        Match(folder => theirs[folder.UidValidity].Count() == 1 && ours[folder.UidValidity].ToArray() is [var only]
            && ForeignUid.IsUsual(new(folder.UidValidity)) && IsFree(only) && AreRelated(folder, only) ? [only] : []);
        Match(folder => folder.SpecialUse is null ? [] : here.Folders.Where(other => HaveSameUse(folder, other)));
        Match(folder => headers[folder].SelectMany(header => places[header]).Where(IsFree)
            .CountBy(static other => other).Where(shared => shared.Value * 2 > headers[folder].Count())
            .Select(static shared => shared.Key));
        return targets;

        bool IsFree(InventoryFolder folder) => !taken.Contains(folder);

        // Both servers take UIDVALIDITY from the clock, so folders that are created in the same second share it.
        bool AreRelated(InventoryFolder folder, InventoryFolder other) => headers.Contains(folder)
            ? headers[folder].Any(header => places[header].Contains(other)) : other.SpecialUse is null;

        void Match(Func<InventoryFolder, IEnumerable<InventoryFolder>> candidates)
        {
            foreach (var folder in source.Folders.Where(folder => !folder.IsVirtual && !targets.ContainsKey(folder)))
            {
                if (candidates(folder).FirstOrDefault() is { } target)
                {
                    taken.Add(targets[folder] = target);
                }
            }
        }
    }

    public static bool HaveSameUse(InventoryFolder one, InventoryFolder other) =>
        one.SpecialUse?.Equals(other.SpecialUse, StringComparison.OrdinalIgnoreCase) == true;

    /// <summary>Dovecot can show the same folders under a second prefix (alias_for).</summary>
    private static void MarkAliases(
        Inventory source, IEnumerable<InventoryFolder> unmatched, ILookup<uint, InventoryFolder> byValidity)
    {
        var messages = source.Messages.ToLookup(
            static each => each.Folder, static each => (each.Uid, each.Digest?.Header));
        foreach (var folder in unmatched)
        {
            // A few messages can arrive or leave between the two listings.
            folder.IsVirtual |= byValidity[folder.UidValidity].Any(other => other.Name == folder.NameInNamespace
                && messages[folder].Intersect(messages[other]).Count() * 2 >= messages[folder].Count());
        }
    }
}
