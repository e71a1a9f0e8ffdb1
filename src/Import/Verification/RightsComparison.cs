using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Admin.Sharing.Shares;
using MailCluster.Shared.Sharing;

namespace MailCluster.Import.Verification;

/// <summary>Compares the access control lists of another server's folders with the shares here.</summary>
internal sealed class RightsComparison(
    AdminClient client, string address, IReadOnlyDictionary<string, string> mailboxesByLogin, ComparisonRules rules)
{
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
            found.AddRange(await CompareAsync(folder, shares[target.Name], isMerged: sources[target] > 1, cancel));
        }

        return found;
    }

    private static AccessRights RightsOf(ShareView share) =>
        RightsText.TryParse(share.Rights, out var rights) ? rights : AccessRights.None;

    private static AccessRights Sum(IEnumerable<ListedRights> entries, Func<ListedRights, AccessRights> rightsOf) =>
        entries.Aggregate(AccessRights.None, (sum, entry) => sum | rightsOf(entry));

    private async Task<List<Difference>> CompareAsync(
        InventoryFolder folder, IEnumerable<ShareView> shares, bool isMerged, CancellationToken cancel)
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
            var isOnlyHere = !theirs.Contains(grantee) && (here & denied) == AccessRights.None;
            var mayStandIn = isOnlyHere && notImported.Exists(rights => rights.HasFlag(here));
            if (!exists || (isReduced && !theirs[grantee].Any(static grant => grant.IsUser)))
            {
                notImported.Add(there);
            }

            var detail = $"They are ({RightsText.Format(there)}) at the source and ({RightsText.Format(here)}) here.";
            found.Add(new(Difference.Different, "rights", $"{folder.Name}, {grantee}", detail)
            {
                Explanation = exists switch
                {
                    false => "The tenant has no such user or group.",
                    _ when isMerged && there.HasFlag(here) => "Several folders were put together.",
                    _ when isReduced => "Another entry may restrict them there.",
                    _ when mayStandIn => "An entry of the source may give them under another name, or by a group.",
                    _ when isOnlyHere && rules.FollowsPass => "They were given here, which a pass does not undo.",
                    _ => rules.ByUser,
                },
            });
        }

        return found;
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
