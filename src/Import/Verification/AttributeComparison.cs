using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using static System.FormattableString;

namespace MailCluster.Import.Verification;

/// <summary>
/// Compares the values by which clients sort and recognize mail that both sides have: arrival dates, UIDs, POP3
/// unique-ids and special uses. It does no I/O.
/// </summary>
internal sealed class AttributeComparison(
    Inventory source, Inventory here, MessageMatching matching, ComparisonRules rules)
{
    private string? KnownToClients =>
        here.HasLoggedIn || rules.IsFinished ? "The mailbox has been in use here, so its ids must stay." : null;

    public IEnumerable<Difference> Find(List<MessagePair> pairs) =>
        [.. OfSpecialUses(), .. OfFolderIds(), .. OfDates(pairs), .. OfUids(pairs), .. OfUniqueIds(pairs)];

    private static Difference Different(string item, string name, object? theirs, object? ours, string? explanation) =>
        new(Difference.Different, item, name, Invariant($"It is {theirs} at the source and {ours} here."))
        {
            Explanation = explanation,
        };

    private static string TextOf(long? date) => Invariant($"{DateTimeOffset.FromUnixTimeSeconds(date ?? 0):u}");

    /// <summary>An export cannot have a date before 1970.</summary>
    private static IEnumerable<Difference> OfDates(List<MessagePair> pairs) =>
        from pair in pairs
        where pair is { Source.Date: { } theirs, Here.Date: { } ours } && Math.Max(theirs, 0) != Math.Max(ours, 0)
        select Different("arrival date", pair.Source.Name, TextOf(pair.Source.Date), TextOf(pair.Here.Date), null);

    private IEnumerable<Difference> OfSpecialUses() =>
        from pair in matching.Targets
        where pair.Key is { IsUseDeclared: true, SpecialUse: not null }
        group pair by pair.Key.SpecialUse into same
        where !same.Any(static each => FolderMatching.HaveSameUse(each.Key, each.Value))
        let first = same.First()
        select Different("special use", first.Key.Name, same.Key, first.Value.SpecialUse ?? "none", rules.ByUser);

    private IEnumerable<Difference> OfFolderIds()
    {
        var tooHigh = source.Messages.Where(static each => each.Uid > ForeignUid.Most)
            .Select(static each => each.Folder).ToHashSet();
        var growing = matching.OnlyAtSource.Select(static each => each.Folder).ToHashSet();
        var merged = FindMerged();
        foreach (var (theirs, ours) in matching.Targets.Where(static pair => pair.Key.UidValidity != 0))
        {
            var explanation = theirs switch
            {
                _ when merged.Contains(ours) => "Several folders were put together.",
                _ when tooHigh.Contains(theirs) || theirs.UidNext > ForeignUid.Most => "Its UIDs are too high to keep.",
                { HasPop3Order: true } => "The folder keeps Dovecot's order for POP3 instead.",
                _ => KnownToClients,
            };
            if (theirs.UidValidity != ours.UidValidity)
            {
                yield return Different("UIDVALIDITY", theirs.Name, theirs.UidValidity, ours.UidValidity, explanation);
            }
            else if (ours.UidNext != 0 && ours.UidNext < theirs.UidNext && !growing.Contains(theirs))
            {
                yield return Different("UIDNEXT", theirs.Name, theirs.UidNext, ours.UidNext, explanation);
            }
        }
    }

    private HashSet<InventoryFolder> FindMerged() =>
    [
        .. matching.Targets.CountBy(static pair => pair.Value).Where(static count => count.Value > 1)
            .Select(static count => count.Key),
    ];

    private IEnumerable<Difference> OfUids(List<MessagePair> pairs)
    {
        var merged = FindMerged();
        return
            from pair in pairs
            where pair.Source.Uid != 0 && pair.Source.Uid != pair.Here.Uid
                && pair.Source.Folder.UidValidity == pair.Here.Folder.UidValidity
            let explanation = merged.Contains(pair.Here.Folder) ? "Several folders were put together." : KnownToClients
            select Different("UID", pair.Source.Name, pair.Source.Uid, pair.Here.Uid, explanation);
    }

    private IEnumerable<Difference> OfUniqueIds(List<MessagePair> pairs)
    {
        var counts = source.Messages.Select(static each => each.UniqueId).OfType<string>()
            .CountBy(static id => id).ToDictionary();
        var lacksListed = source.UniqueIds?.Where(static id => ForeignUniqueId.IsValid(id))
            .Except(here.Messages.Select(static each => each.UniqueId)).Any() == true;
        foreach (var (theirs, ours) in pairs.Where(static pair => pair.Here.UniqueId is not null))
        {
            if (theirs.UniqueId is { } id && id != ours.UniqueId)
            {
                var isUsable = ForeignUniqueId.IsValid(id) && counts[id] == 1;
                var explanation = isUsable ? KnownToClients : "The source's id is not valid, or not unique.";
                yield return Different("unique-id", theirs.Name, id, ours.UniqueId, explanation);
            }
            else if (lacksListed && !source.UniqueIds!.Contains(ours.UniqueId!))
            {
                yield return Different("unique-id", theirs.Name, "another", ours.UniqueId, KnownToClients);
            }
        }
    }
}
