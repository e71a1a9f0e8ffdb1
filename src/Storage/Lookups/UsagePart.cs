using MailCluster.Actors.Accounts;
using MailCluster.Actors.Mailboxes;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Lookups;

/// <summary>Reads the usage of a recipient and its tenant. It must follow the <see cref="ProfilePart"/>.</summary>
internal sealed class UsagePart(MailboxQuotas quotas) : IAccountPart
{
    private static readonly SqlQuery<long?> UsedByMailbox = SqlQuery.NumbersOrNull(QuotaStore.UsedOctets);

    private static readonly SqlQuery<long> UsedByTenant = SqlQuery.Numbers(
        $"SELECT {PlanSql.Octets} FROM tenant t WHERE t.id = $2 AND {PlanSql.TotalOctets} IS NOT NULL");

    public Action Join(AccountBatch batch, NameUse use)
    {
        if (use != NameUse.Delivery)
        {
            return static () => { };
        }

        var now = quotas.Tenants.Now;
        var usage = batch.ForEachAccount(UsedByMailbox);
        var totals = batch.ForEachAccount(UsedByTenant);
        return () =>
        {
            foreach (var (account, used) in totals())
            {
                Array.ForEach(used, octets => quotas.Tenants.Fill(new(account.Tenant), octets, now));
            }

            // The members of a list are not all checked, and an unused value must not reach a later check.
            if (usage().ToArray() is [{ Key.Id: var id, Value: [{ } ofMailbox] }]
                && quotas.Held(new(id)) is { Limits.Storage.Value: not null })
            {
                quotas.OfferUsage(new(id), ofMailbox);
            }
        };
    }
}
