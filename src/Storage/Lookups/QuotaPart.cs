using MailCluster.Actors.Accounts;
using MailCluster.Actors.Mailboxes;

namespace MailCluster.Storage.Lookups;

/// <summary>Reads the limits of the mailboxes and, for a recipient, the usage.</summary>
internal sealed class QuotaPart(MailboxQuotas quotas) : IAccountPart
{
    private static readonly SqlQuery<long?> UsedByMailbox = SqlQuery.NumbersOrNull(QuotaStore.UsedOctets);

    private static readonly SqlQuery<long> UsedByTenant = SqlQuery.Numbers(
        $"SELECT {PlanSql.Octets} FROM tenant t WHERE t.id = $2 AND {PlanSql.TotalOctets} IS NOT NULL");

    public Action Join(AccountBatch batch, NameUse use)
    {
        var (version, now) = (quotas.Version, quotas.Tenants.Now);
        var limits = batch.ForEachAccount(QuotaStore.FindMailbox);
        var usage = use != NameUse.Delivery ? null : batch.ForEachAccount(UsedByMailbox);
        var totals = usage is null ? null : batch.ForEachAccount(UsedByTenant);
        return () =>
        {
            foreach (var (account, used) in totals?.Invoke() ?? [])
            {
                Array.ForEach(used, octets => quotas.Tenants.Fill(new(account.Tenant), octets, now));
            }

            var all = limits();
            foreach (var (account, levels) in all)
            {
                // The members of a list are not all checked, and an unused value must not reach a later check.
                if (quotas.Fill(new(account.Id), levels.FirstOrDefault(), version) is { Limits.Storage.Value: not null }
                    && all.Count == 1 && usage?.Invoke().GetValueOrDefault(account) is [{ } octets])
                {
                    quotas.OfferUsage(new(account.Id), octets);
                }
            }
        };
    }
}
