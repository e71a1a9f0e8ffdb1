using MailCluster.Shared.Mailboxes;
using static System.FormattableString;

namespace MailCluster.Import.Verification;

/// <summary>Compares POP3 unique-ids, as far as those of the source can be known. It does no I/O.</summary>
/// <param name="whyUnchanged">Why the ids here cannot be corrected, or null if a pass can do that.</param>
internal sealed class UniqueIdComparison(Inventory source, Inventory here, string? whyUnchanged)
{
    private const string Item = "unique-id";
    private const string AllItems = "unique-ids";
    private const string AllName = "of POP3";

    private readonly bool _hasImportedIds =
        here.Messages.Exists(static each => each.UniqueId is not null && !HasOwnId(each));

    public IEnumerable<Difference> Find(List<MessagePair> pairs)
    {
        var inInbox = pairs.FindAll(static pair => pair.Here.UniqueId is not null);
        if (source.UniqueIdFault is { } fault)
        {
            return [OfFault(fault, inInbox)];
        }

        return source.UniqueIds is { } listed ? OfList(listed, inInbox) : OfMessages(inInbox);
    }

    /// <summary>A node uses a message's number as its id, unless an import has brought another.</summary>
    private static bool HasOwnId(InventoryMessage ours) => ours.UniqueId == Invariant($"{ours.Number}");

    private static bool HasDefaultFormat(InventoryMessage ours) =>
        ours.UniqueId == Invariant($"{ours.Uid:x8}{ours.Folder.UidValidity:x8}");

    private static Difference Different(MessagePair pair, string theirs, string? explanation) => new(
        Difference.Different, Item, pair.Source.Name, $"It is {theirs} at the source and {pair.Here.UniqueId} here.")
    {
        Explanation = explanation,
    };

    /// <summary>The old POP3 server may be stopped by now. That matters only if a message still needs its id.</summary>
    private Difference OfFault(string fault, List<MessagePair> pairs)
    {
        var isNeeded = pairs.Exists(static pair => HasOwnId(pair.Here));
        return new(Difference.Unreadable, AllItems, AllName, fault)
        {
            Explanation = isNeeded ? whyUnchanged : "Each message here has an imported id.",
        };
    }

    private IEnumerable<Difference> OfList(HashSet<string> listed, List<MessagePair> pairs)
    {
        var lacksListed = listed.Where(static id => ForeignUniqueId.IsValid(id))
            .Except(here.Messages.Select(static each => each.UniqueId)).Any();
        return pairs.Where(pair => lacksListed && !listed.Contains(pair.Here.UniqueId!))
            .Select(pair => Different(pair, "another", whyUnchanged));
    }

    private IEnumerable<Difference> OfMessages(List<MessagePair> pairs)
    {
        var counts = source.Messages.Select(static each => each.UniqueId).OfType<string>()
            .CountBy(static id => id).ToDictionary();
        var byComparable = pairs.Where(static pair => pair.Source.UniqueId is { } id && id != pair.Here.UniqueId)
            .ToLookup(IsComparable);
        foreach (var pair in byComparable[true])
        {
            var id = pair.Source.UniqueId!;
            var isUsable = ForeignUniqueId.IsValid(id) && counts[id] == 1;
            yield return Different(pair, id, isUsable ? whyUnchanged : "The source's id is not valid, or not unique.");
        }

        if (byComparable[false].Count() is > 0 and var unknown)
        {
            yield return new(Difference.Missing, AllItems, AllName, Invariant($"{unknown} were not compared."))
            {
                Explanation = _hasImportedIds
                    ? "They do not have Dovecot's default format here. Comparing them needs --uidl-format."
                    : "No pass has kept the source's ids. Comparing them needs --uidl-format.",
            };
        }
    }

    /// <summary>Without the format, only the ids here show which options the passes had.</summary>
    private bool IsComparable(MessagePair pair)
    {
        if (!source.LacksUniqueIdFormat)
        {
            return true;
        }

        if (HasOwnId(pair.Here))
        {
            // A pass that took the UIDs and left all ids has read dovecot-uidlist, and was not asked for them.
            return _hasImportedIds || pair.Source.Folder.UidValidity != pair.Here.Folder.UidValidity;
        }

        return pair.Source.IsUniqueIdSaved || HasDefaultFormat(pair.Here);
    }
}
