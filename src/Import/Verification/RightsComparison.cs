using MailCluster.Admin.Commands;
using MailCluster.Admin.Moves;
using MailCluster.Admin.Shares;
using MailCluster.Import.Acls;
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
            var isExact = true;
            var theirs = new AclTranslation(address, mailboxesByLogin).Translate(folder.Acl!, _ => isExact = false);
            var ours = shares[target.Name].ToLookup(static share => share.Grantee.ToLowerInvariant(), RightsOf);
            foreach (var grantee in theirs.Keys.Union(ours.Select(static same => same.Key)))
            {
                var there = theirs.GetValueOrDefault(grantee);
                var here = ours[grantee].FirstOrDefault();
                if (there == here)
                {
                    continue;
                }

                var exists = here != AccessRights.None || await ExistsAsync(grantee, cancel);
                var detail =
                    $"They are ({RightsText.Format(there)}) at the source and ({RightsText.Format(here)}) here.";
                found.Add(new(Difference.Different, "rights", $"{folder.Name}, {grantee}", detail)
                {
                    Explanation = exists switch
                    {
                        false => "The tenant has no such user or group.",
                        _ when sources[target] > 1 && there.HasFlag(here) => "Several folders were put together.",
                        _ when !isExact && here.HasFlag(there) => "The import has reduced the source's list.",
                        _ => rules.ByUser,
                    },
                });
            }
        }

        return found;
    }

    private static AccessRights RightsOf(ShareView share) =>
        RightsText.TryParse(share.Rights, out var rights) ? rights : AccessRights.None;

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
