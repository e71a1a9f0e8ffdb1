using MailCluster.Shared.Mailboxes.Folders;
using static System.FormattableString;

namespace MailCluster.Import.Verification;

/// <param name="WithContent">Compares whole messages, and not only their headers and sizes.</param>
/// <param name="Mirrors">Requires that what was deleted at the source is gone here too.</param>
/// <param name="IsFinished">The user works here, and may have changed things since the move.</param>
internal sealed record ComparisonRules(bool WithContent = false, bool Mirrors = false, bool IsFinished = false)
{
    /// <summary>Explains a change of the kind that users make, once they work here.</summary>
    public string? ByUser => IsFinished ? "The move is finished, so the user may have changed it here." : null;

    /// <summary>True if a pass has just carried over what the source has changed.</summary>
    public bool FollowsPass { get; init; }

    /// <summary>The node's reason for refusing to correct dates, unique-ids and special uses, or null.</summary>
    public string? CorrectionRefusal { get; init; }

    /// <summary>The advice for a difference in those values, or null if a pass corrects them as things are.</summary>
    public string? CorrectionRemedy { get; init; }

    /// <summary>Explains a difference in those values, if no pass could remove it.</summary>
    public string? WhyUncorrected => CorrectionRefusal is null ? null : $"No pass can correct it. {CorrectionRefusal}";
}

/// <summary>Finds the differences between two listings, and decides which are explained. It does no I/O.</summary>
internal sealed class MailboxComparison(Inventory source, Inventory here, ComparisonRules rules)
{
    private const string Message = "message";
    private const string NotHere = "It is not here.";
    private const string NotThere = "It is not at the source.";

    public MessageMatching Matching { get; } = new(source, here, rules.WithContent);

    /// <summary>Set if a sample has shown that the source reports wrong sizes for equal messages.</summary>
    public bool EstimatesSizes { get; set; }

    public IEnumerable<Difference> Find() =>
    [
        .. source.Findings, .. OfFolders(), .. OfSubscriptions(), .. OfScripts(), .. OfMetadata(),
        .. Unreadable(source, "At the source"), .. Unreadable(here, "Here"), .. OfMissing(), .. OfPairs(),
        .. OfSurplus(), .. OfSurplusMetadata(),
        .. new AttributeComparison(source, here, Matching, rules).Find(
            [.. Matching.Equal, .. Matching.OtherBody.Where(_ => EstimatesSizes)]),
    ];

    private static IEnumerable<Difference> Unreadable(Inventory side, string where) => side.Messages
        .Where(static each => each.Fault is not null && !each.Folder.IsVirtual)
        .Select(each => new Difference(Difference.Unreadable, Message, each.Name, $"{where}: {each.Fault}"));

    private static Difference Different(string item, string name, string detail, string? explanation = null) =>
        new(Difference.Different, item, name, detail) { Explanation = explanation };

    private static string Only(bool isHere) => isHere ? "only here" : "only at the source";

    private IEnumerable<Difference> OfFolders()
    {
        foreach (var folder in source.Folders.Where(static folder => !folder.IsVirtual))
        {
            if (!Matching.Targets.TryGetValue(folder, out var target))
            {
                yield return new(Difference.Missing, "folder", folder.Name, NotHere);
            }
            else if (!FolderName.Equals(target.Name, folder.Name))
            {
                yield return Different(
                    "folder", folder.Name, $"Its name here is {target.Name}.",
                    FolderMatching.HaveSameUse(folder, target) ? "Both have the same special use."
                    : here.HasLoggedIn ? "The user has worked here, and may have renamed it." : rules.ByUser);
            }
        }
    }

    private IEnumerable<Difference> OfSubscriptions() =>
        from pair in Matching.Targets
        where pair.Value.Name != FolderName.Inbox
        group pair.Key.IsSubscribed by pair.Value into states
        let isSubscribed = states.Key.IsSubscribed == true
        where states.All(state => state == !isSubscribed)
        select Different(
            "subscription", states.Key.Name, $"The folder is subscribed {Only(isSubscribed)}.",
            isSubscribed && states.Key.SpecialUse is not null ? "Special folders start subscribed." : rules.ByUser);

    private IEnumerable<Difference> OfScripts()
    {
        if (source.Scripts is null)
        {
            yield break;
        }

        var ours = (here.Scripts ?? []).ToDictionary(static script => script.Name);
        foreach (var script in source.Scripts)
        {
            if (!ours.Remove(script.Name, out var other))
            {
                yield return new(Difference.Missing, "script", script.Name, NotHere);
            }
            else if (other != script)
            {
                yield return Different(
                    "script", script.Name,
                    other.Digest != script.Digest ? "Its text differs." : $"It is active {Only(other.IsActive)}.",
                    rules.ByUser);
            }
        }

        foreach (var script in ours.Values)
        {
            yield return new(Difference.Extra, "script", script.Name, NotThere)
            {
                Explanation = script.IsActive ? rules.ByUser : "It is not active.",
            };
        }
    }

    private IEnumerable<Difference> OfMetadata()
    {
        var names = Matching.Targets.ToLookup(static pair => pair.Key.Name, static pair => pair.Value.Name);
        var ours = here.Metadata.ToDictionary(static entry => (entry.Folder, entry.Name), static entry => entry.Digest);
        return
            from entry in source.Metadata
            let digest = ours.GetValueOrDefault((names[entry.Folder].FirstOrDefault(entry.Folder), entry.Name))
            let name = $"{entry.Folder} {entry.Name}".TrimStart()
            where digest != entry.Digest
            select digest is null ? new Difference(Difference.Missing, "metadata", name, NotHere)
                : Different("metadata", name, "Its value differs.", rules.ByUser);
    }

    /// <summary>An IMAP server may not list all entries that belong to no folder.</summary>
    private IEnumerable<Difference> OfSurplusMetadata()
    {
        var names = Matching.Targets.ToLookup(static pair => pair.Value.Name, static pair => pair.Key.Name);
        var theirs = source.Metadata.Select(static each => (each.Folder, each.Name)).ToHashSet();
        return
            from entry in here.Metadata
            where source.ShowsMetadata && Inventory.IsUserMetadata(entry.Name, entry.Folder.Length == 0)
                && (entry.Folder.Length == 0 ? !source.IsReported : names.Contains(entry.Folder))
                && !names[entry.Folder].DefaultIfEmpty("").Any(folder => theirs.Contains((folder, entry.Name)))
            select new Difference(Difference.Extra, "metadata", $"{entry.Folder} {entry.Name}".TrimStart(), NotThere)
            {
                Explanation = here.HasLoggedIn ? "The user has worked here, and may have set it." : rules.ByUser,
            };
    }

    private IEnumerable<Difference> OfMissing()
    {
        var known = source.Messages.Concat(here.Messages).Where(static each => !each.Folder.IsVirtual)
            .Select(static each => each.Digest?.Header).ToHashSet();
        return Matching.OnlyAtSource
            .Concat(source.Messages.Where(each => each.Digest is { } digest && !known.Contains(digest.Header)))
            .Select(static each => new Difference(
                Difference.Missing, Message, each.Name,
                each.Folder.IsVirtual ? "It is only in this virtual folder, which is not imported." : NotHere));
    }

    private IEnumerable<Difference> OfPairs()
    {
        var isEstimate = Matching.OtherBody.ToLookup(pair => EstimatesSizes && pair.Source.Digest!.Content is null);
        foreach (var (theirs, ours) in isEstimate[false])
        {
            yield return Different(
                Message, theirs.Name, theirs.Digest!.Octets == ours.Digest!.Octets ? "Its content differs."
                : Invariant($"It has {theirs.Digest.Octets} bytes at the source and {ours.Digest.Octets} here."));
        }

        foreach (var (theirs, _) in Matching.OtherHeader)
        {
            yield return Different(Message, theirs.Name, "The message with its UID has another header here.");
        }

        foreach (var (theirs, ours) in Matching.OtherFolder)
        {
            yield return Different(Message, theirs.Name, $"It is in {ours.Folder.Name} here.", rules.ByUser);
        }

        foreach (var (theirs, ours) in Matching.Equal.Concat(isEstimate[true])
            .Where(static pair => pair.Source.Flags is { } flags && flags != pair.Here.Flags))
        {
            yield return Different(
                "flags", theirs.Name, $"They are ({theirs.Flags}) at the source and ({ours.Flags}) here.",
                ours.HasChangedFlags ? rules.ByUser : null);
        }

        foreach (var (folder, count) in isEstimate[true].CountBy(static pair => pair.Source.Folder))
        {
            yield return Different(
                "messages", folder.Name, Invariant($"{count} have another size in the source's listing."),
                "A sample shows that the old server estimates sizes. --content compares them all.");
        }
    }

    /// <summary>
    /// Sorts the messages that only this server has. In a folder with the source's UIDVALIDITY, a low UID shows that a
    /// message came from the source, and a high one that it did not.
    /// </summary>
    private IEnumerable<Difference> OfSurplus()
    {
        var originals = Matching.Equal.Concat(Matching.OtherFolder).Concat(Matching.OtherBody)
            .Select(pair => (Key: Matching.KeyOf(pair.Here), pair.Here.Folder)).Distinct()
            .ToLookup(static each => each.Key, static each => each.Folder);
        var uids = source.Messages.Select(each => (Matching.PlaceOf(each), MessageMatching.UidOf(each))).ToHashSet();
        var validities = Matching.Targets.ToLookup(static pair => pair.Value, static pair => pair.Key.UidValidity);
        List<(InventoryFolder Folder, string Explanation)> explained = [];
        foreach (var message in Matching.OnlyHere)
        {
            var (folder, copies) = (message.Folder, originals[Matching.KeyOf(message)]);
            var keepsUids = validities[folder].All(each => each == folder.UidValidity) && validities.Contains(folder);
            var isImported = keepsUids && message.Uid < ForeignUid.OwnFrom;
            var isDeleted = isImported && !uids.Contains((folder, MessageMatching.UidOf(message)));

            // Without UIDs, a message that was copied at the source and then deleted there looks like a second copy.
            var mayBeCopied = rules.IsFinished || (!rules.Mirrors && !keepsUids && validities.Contains(folder));
            if (isDeleted && rules is { Mirrors: true, IsFinished: false })
            {
                yield return new(Difference.Extra, Message, message.Name, "It was deleted at the source.");
            }
            else if (!isDeleted && (mayBeCopied ? copies.Contains(folder) : copies.Any()))
            {
                yield return new(
                    Difference.Doubled, Message, message.Name,
                    $"There are more copies here than at the source. Another is in {copies.First().Name}.");
            }
            else
            {
                explained.Add((folder, isDeleted ? "They were deleted at the source, which only --mirror follows."
                    : keepsUids && !isImported ? "They arrived here."
                    : "They arrived here, or the source no longer shows them."));
            }
        }

        foreach (var ((folder, explanation), count) in explained.CountBy(static each => each))
        {
            yield return new(Difference.Extra, "messages", folder.Name, Invariant($"{count} are only here."))
            {
                Explanation = explanation,
            };
        }
    }
}
