using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Admin.Sharing.Shares;
using MailCluster.Shared.Sharing;

namespace MailCluster.Import.Verification;

/// <summary>
/// Returns a grant as each source had it when a pass last carried it over. It only tells which side has changed the
/// grant. A difference is found without it.
/// </summary>
internal delegate Task<List<AccessRights>> CarriedRightsLookup(string folder, string grantee, CancellationToken cancel);

/// <summary>Compares the access control lists of another server's folders with the shares here.</summary>
internal sealed class RightsComparison(
    AdminClient client, string address, IReadOnlyDictionary<string, string> mailboxesByLogin, ComparisonRules rules,
    CarriedRightsLookup findCarried)
{
    private const string GivenHere = "They were given here, which a pass does not undo.";
    private const string ChangedHere = "They were changed here, which a pass does not undo.";

    private const string UndoByHand = "No pass undoes a change of rights that was made here. "
        + "Undo it with \"share add\" or \"share remove\", or make the same change at the source.";

    private HashSet<string>? _grantees;

    /// <param name="targets">The folders here, by the folders of the source.</param>
    public async Task<List<Difference>> FindAsync(
        Dictionary<InventoryFolder, InventoryFolder> targets, CancellationToken cancel)
    {
        if (targets.Keys.All(static folder => folder.Acl is null))
        {
            return [];
        }

        var all = await client.ListAsync(
            $"users/{AdminClient.Escape(address)}/shares", ShareJson.Default.PageShareView, cancel);
        var shares = all.Where(static share => share.Kind == ShareText.Folder).ToLookup(static share => share.Name);
        var sources = targets.CountBy(static pair => pair.Value).ToDictionary();
        List<Difference> found = [];
        foreach (var (folder, target) in targets.Where(static pair => pair.Key.Acl is not null))
        {
            var isMerged = sources[target] > 1;
            found.AddRange(await CompareAsync(folder, target.Name, shares[target.Name], isMerged, cancel));
        }

        return found;
    }

    private static AccessRights RightsOf(ShareView share) =>
        RightsText.TryParse(share.Rights, out var rights) ? rights : AccessRights.None;

    private static AccessRights Sum(IEnumerable<ListedRights> entries, Func<ListedRights, AccessRights> rightsOf) =>
        entries.Aggregate(AccessRights.None, (sum, entry) => sum | rightsOf(entry));

    private async Task<List<Difference>> CompareAsync(
        InventoryFolder folder, string target, IEnumerable<ShareView> shares, bool isMerged, CancellationToken cancel)
    {
        var entries = folder.Acl!.Select(WithNameHere)
            .Where(entry => !entry.IsOwner && !entry.Name.Equals(address, StringComparison.OrdinalIgnoreCase))
            .ToList();
        var theirs = entries.Where(static entry => !entry.Denies).ToLookup(static entry => entry.Name);
        var ours = shares.ToLookup(static share => share.Grantee.ToLowerInvariant(), RightsOf);
        List<Difference> found = [];

        // The rights of the entries that could not be imported. The source's grantees come first, so it is complete
        // when a share is judged that only this server has.
        List<AccessRights> notImported = [];
        foreach (var grantee in theirs.Select(same => same.Key).Union(ours.Select(same => same.Key)))
        {
            var denied = Sum(entries.Where(each => each.Denies && each.Name == grantee), each => each.Rights);
            var there = Sum(theirs[grantee], static grant => grant.Rights) & ~denied;
            var here = ours[grantee].FirstOrDefault();
            if (there == here)
            {
                continue;
            }

            var certain = Sum(theirs[grantee], grant => grant.Rights & ~Sum(entries, each => each.MayTakeFrom(grant)));
            var isReduced = there.HasFlag(here) && here.HasFlag(certain);
            var exists = here != AccessRights.None || await ExistsAsync(grantee, cancel);
            var isDenied = (here & denied) != AccessRights.None;
            var isOnlyHere = !theirs.Contains(grantee) && !isDenied;
            var mayStandIn = isOnlyHere && notImported.Exists(rights => rights.HasFlag(here));
            if (!exists || (isReduced && !theirs[grantee].Any(static grant => grant.IsUser)))
            {
                notImported.Add(there);
            }

            var detail = $"They are ({RightsText.Format(there)}) at the source and ({RightsText.Format(here)}) here.";
            var difference = new Difference(Difference.Different, "rights", $"{folder.Name}, {grantee}", detail)
            {
                Explanation = exists switch
                {
                    false => "The tenant has no such user or group.",
                    _ when isMerged && there.HasFlag(here) => "Several folders were put together.",
                    _ when isReduced => "Another entry may restrict them there.",
                    _ when mayStandIn => "An entry of the source may give them under another name, or by a group.",
                    _ when isOnlyHere && rules.FollowsPass => GivenHere,
                    _ => rules.ByUser,
                },
            };
            if (difference.Explanation is null && await IsCarriedAsync(target, grantee, certain, there, cancel))
            {
                // A refusal in the last pass would leave the user without a mailbox on both servers.
                var isAccepted = rules.FollowsPass && !isDenied;
                difference = difference with { Explanation = isAccepted ? ChangedHere : null, Remedy = UndoByHand };
            }

            found.Add(difference);
        }

        return found;
    }

    /// <summary>
    /// Returns true if the passes have carried over what the source grants now. Other rights here are then the result
    /// of a change here.
    /// </summary>
    /// <param name="least">The rights that are left if other entries restrict the grant as far as they can.</param>
    private async Task<bool> IsCarriedAsync(
        string target, string grantee, AccessRights least, AccessRights most, CancellationToken cancel)
    {
        var carried = await findCarried(target, grantee, cancel);
        return carried.DefaultIfEmpty(AccessRights.None).All(rights => rights.HasFlag(least) && most.HasFlag(rights));
    }

    private ListedRights WithNameHere(ListedRights entry)
    {
        var name = entry.IsUser ? mailboxesByLogin.GetValueOrDefault(entry.Name, entry.Name) : entry.Name;
        if (entry.IsUser && !name.Contains('@', StringComparison.Ordinal))
        {
            name += address[address.LastIndexOf('@')..];
        }

        return entry with { Name = name.ToLowerInvariant() };
    }

    private async Task<bool> ExistsAsync(string grantee, CancellationToken cancel)
    {
        if (_grantees is null)
        {
            var tenant = await client.FindTenantAsync([address[(address.LastIndexOf('@') + 1)..]], cancel);
            var roster = await client.FindRosterAsync(tenant ?? "", cancel)
                ?? throw new SourceFault("The user's tenant was not found.");
            _grantees = roster.Users.Select(static user => user.Name).Append(Grantee.Anyone)
                .Concat(roster.Groups.Select(static group => Grantee.GroupMark + group.Name))
                .ToHashSet(StringComparer.OrdinalIgnoreCase);
        }

        return _grantees.Contains(grantee);
    }
}
