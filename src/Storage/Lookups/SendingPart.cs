using MailCluster.Actors.Accounts;
using MailCluster.Actors.Sending;

namespace MailCluster.Storage.Lookups;

/// <summary>Reads the sending limits with a login, so that plans add no round trip to a submission.</summary>
internal sealed class SendingPart(SendingPolicy policy) : IAccountPart
{
    private static readonly SqlQuery<(string Name, string Value)> OfTenant =
        new SendingOwner(SendingLevel.Tenant, 0L).Values("$2");

    private static readonly SqlQuery<(string Name, string Value)> OfUser =
        new SendingOwner(SendingLevel.User, 0L).Values("$1");

    private static readonly SqlQuery<(string Domain, string Name, string Value)> Pools = SendingStore.DomainPools("$2");

    public Action Join(AccountBatch batch, NameUse use)
    {
        var versions = policy.Versions;
        var rules = use == NameUse.Login ? policy.Fresh : null;
        var tenants = rules is { HasTenantValues: true } ? batch.ForEachAccount(OfTenant) : null;
        var domains = rules is { HasTenantValues: true, Pools.Count: > 0 } ? batch.ForEachAccount(Pools) : null;
        var users = rules is { HasUserValues: true } ? batch.ForEachAccount(OfUser) : null;
        return () =>
        {
            var pools = domains?.Invoke();
            foreach (var (account, values) in tenants?.Invoke() ?? [])
            {
                if (pools?.ContainsKey(account) != false)
                {
                    var own = SendingStore.WithTenant(
                        rules!, new(account.Tenant), values.Distinct().ToDictionary(), [.. pools?[account] ?? []]);
                    policy.Fill(new(account.Tenant), own, versions.Tenants);
                }
            }

            foreach (var (account, values) in users?.Invoke() ?? [])
            {
                policy.Fill(new(account.Id), values.Distinct().ToDictionary(), versions.Users);
            }
        };
    }
}
