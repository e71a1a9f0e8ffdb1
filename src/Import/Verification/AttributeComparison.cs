using MailCluster.Admin.Migration.Moves;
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
    [
        .. OfSpecialUses().Select(WithRemedy), .. OfFolderIds(), .. OfDates(pairs).Select(WithRemedy), .. OfUids(pairs),
        .. new UniqueIdComparison(source, here, KnownToClients ?? rules.WhyUncorrected).Find(pairs).Select(WithRemedy),
    ];

    private static Difference Different(string item, string name, object? theirs, object? ours, string? explanation) =>
        new(Difference.Different, item, name, Invariant($"It is {theirs} at the source and {ours} here."))
        {
            Explanation = explanation,
        };

    private static string TextOf(long? date) => Invariant($"{DateTimeOffset.FromUnixTimeSeconds(date ?? 0):u}");

    /// <summary>An export cannot have a date before 1970.</summary>
    private static bool HasOtherDate(MessagePair pair) =>
        pair is { Source.Date: { } theirs, Here.Date: { } ours } && Math.Max(theirs, 0) != Math.Max(ours, 0);

    private static MessageTimes TimesOf(MessagePair pair) =>
        new(pair.Source.Date!.Value, pair.Source.NamedTime, pair.Here.Date!.Value);

    private static bool IsFile(InventoryMessage message) => message is { File: not null, Date: not null };

    private Difference WithRemedy(Difference difference) =>
        difference with { Remedy = rules.CorrectionRemedy ?? difference.Remedy };

    private IEnumerable<Difference> OfDates(List<MessagePair> pairs)
    {
        var differing = pairs.FindAll(HasOtherDate);
        var files = source.Messages.Where(IsFile).Select(static each => each.Date!.Value);
        var copies = new CopiedTimes(files, differing.Select(TimesOf));
        var byCopied = differing.ToLookup(pair => IsFile(pair.Source) && copies.HasTimeOfCopy(TimesOf(pair)));
        foreach (var (theirs, ours) in byCopied[false])
        {
            yield return Different(
                "arrival date", theirs.Name, TextOf(theirs.Date), TextOf(ours.Date), rules.WhyUncorrected);
        }

        foreach (var (folder, count) in byCopied[true].CountBy(static pair => pair.Source.Folder))
        {
            var detail = Invariant($"{count} are earlier here.");
            yield return new(Difference.Different, "arrival dates", folder.Name, detail)
            {
                Explanation = "The files seem to have been copied without their times.",
            };
        }
    }

    private IEnumerable<Difference> OfSpecialUses() =>
        from pair in matching.Targets
        where pair.Key is { IsUseDeclared: true, SpecialUse: not null }
        group pair by pair.Key.SpecialUse into same
        where !same.Any(static each => FolderMatching.HaveSameUse(each.Key, each.Value))
        let first = same.First()
        let explanation = rules.ByUser ?? rules.WhyUncorrected
        select Different("special use", first.Key.Name, same.Key, first.Value.SpecialUse ?? "none", explanation);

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
}
