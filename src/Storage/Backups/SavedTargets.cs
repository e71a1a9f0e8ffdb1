using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Storage.Backups;

/// <summary>
/// Makes restored aliases and forwarding follow the renames since the backup. Otherwise their mail would go to whoever
/// has the old name now, possibly on another server.
/// </summary>
internal static class SavedTargets
{
    private const string Find =
        "SELECT d.id, coalesce(a.id, 0) FROM domain d LEFT JOIN account a ON a.domain = d.id AND a.folded = $3 "
        + "WHERE d.folded IN ($1, $2) AND d.tenant = (SELECT o.tenant FROM domain o WHERE o.id = $4) "
        + "ORDER BY d.folded <> $1";

    /// <summary>Looks the addresses up in the backup.</summary>
    /// <param name="owner">The domain of the alias.</param>
    public static async ValueTask<SavedTarget[]> IdentifyAsync(
        ISqlSession backup, SavedDomain owner, IEnumerable<string> addresses)
    {
        List<SavedTarget> targets = [];
        foreach (var address in addresses)
        {
            var at = address.LastIndexOf('@');
            var domain = address[(at + 1)..];
            targets.Add(await backup.FindAsync(
                Find, row => new SavedTarget(address, row.Number(0), row.Number(1)), Folded.Domain(domain),
                ImportPlan.OtherForm(domain), Folded.LocalPart(address[..Math.Max(at, 0)]), owner.Id)
                .ConfigureAwait(false) ?? new(address));
        }

        return [.. targets];
    }

    /// <summary>Returns the addresses that the targets have now, in the store that the backup was made of.</summary>
    public static async ValueTask<ImmutableArray<string>> FollowAsync(
        ISqlSession session, TenantId tenant, SavedTarget[] targets)
    {
        List<string> addresses = [];
        foreach (var target in targets)
        {
            var present = await FindPresentAsync(session, tenant, target).ConfigureAwait(false);
            addresses.Add(
                present is null || DomainName.FoldAddress(present) == DomainName.FoldAddress(target.Address)
                    ? target.Address
                    : present);
        }

        return [.. addresses];
    }

    private static async ValueTask<string?> FindPresentAsync(ISqlSession session, TenantId tenant, SavedTarget target)
    {
        if (target.Account != 0
            && await session.FindAccountAsync(new AccountId(target.Account)).ConfigureAwait(false) is { } user
            && user.Tenant == tenant)
        {
            return user.Address;
        }

        return target.Domain == 0 ? null : await session.FindAsync(
            "SELECT name FROM domain WHERE id = $1 AND tenant = $2",
            row => $"{target.Address[..target.Address.LastIndexOf('@')]}@{row.Text(0)}", target.Domain, tenant.Value)
            .ConfigureAwait(false);
    }
}
