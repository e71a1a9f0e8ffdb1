using MailCluster.Actors.Accounts;
using MailCluster.Actors.Profiles;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Lookups;

/// <summary>Reads the profiles of the accounts and their tenants, and the host's if it is not cached.</summary>
internal sealed class ProfilePart(MailProfiles profiles) : IAccountPart
{
    private static readonly SqlQuery<TenantProfile> OfTenant =
        ProfileStore.OfTenant with { Sql = AccountBatch.Bind(ProfileStore.OfTenant.Sql, "$2") };

    public Action Join(AccountBatch batch, NameUse use)
    {
        var version = profiles.Cache.Version;
        var accounts = batch.ForEachAccount(ProfileStore.OfAccount);
        var tenants = batch.ForEachAccount(OfTenant);
        var hasHost = profiles.Tenants.TryGet(default, out _);
        var host = hasHost ? null : batch.Add(AccountBatch.Separate(ProfileStore.OfTenant), 0L);
        return () =>
        {
            foreach (var (account, rows) in accounts())
            {
                profiles.Accounts.Fill(new(account.Id), rows.FirstOrDefault(), version);
            }

            foreach (var (account, rows) in tenants().DistinctBy(static one => one.Key.Tenant))
            {
                profiles.Tenants.Fill(new(account.Tenant), rows[0], version);
            }

            if (host is not null)
            {
                profiles.Tenants.Fill(default, host.Rows[0], version);
            }
        };
    }
}
