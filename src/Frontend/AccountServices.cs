using MailCluster.Actors.Accounts;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Cluster;
using MailCluster.Frontend.Edge.JunkControl;
using MailCluster.Storage.Lookups;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Feedback;
using MailCluster.Storage.Stores.Learning;

namespace MailCluster.Frontend;

/// <summary>Builds the account directory, and lists the caches that its lookups fill in a cluster.</summary>
internal static class AccountServices
{
    public static AccountDirectory Directory(IServiceProvider node) => new(
        node.GetRequiredService<IDirectoryStore>(), Lookup(node),
        node.GetRequiredService<AccountOptions>(), node.GetRequiredService<TimeProvider>(),
        node.GetRequiredService<AccountMetrics>());

    public static MailboxRegion WithPreloading(this MailboxRegion region, IServiceProvider node)
    {
        if (Lookup(node) is { } lookup)
        {
            region.Dependencies.Preloaded.ReadAsync = lookup.ReadAsync;
        }

        return region;
    }

    private static AccountLookup? Lookup(IServiceProvider node) => node.GetService<ClusterNode>() is null ? null : new(
        node.GetRequiredService<ISqlEngine>(), node.GetRequiredService<MailboxQuotas>(),
        new(() => Parts(node), LazyThreadSafetyMode.PublicationOnly));

    private static IAccountPart[] Parts(IServiceProvider node) =>
    [
        new QuotaPart(node.GetRequiredService<MailboxQuotas>()),
        new MailboxPart(node.GetRequiredService<MailboxRegion>().Dependencies.Preloaded),
        OwnerPart.OfUsers(node.GetRequiredService<ScriptCache>().Users, OwnerQuery.UserScripts),
        OwnerPart.OfUsers(node.GetRequiredService<MoveStore>().HeldMailboxes.Cache, OwnerQuery.Moves),
        OwnerPart.OfUsers(node.GetRequiredService<ComplaintStore>().Held, OwnerQuery.ComplaintHolds),
        OwnerPart.OfTenants(node.GetRequiredService<ScriptCache>().TenantsAndHost, OwnerQuery.TenantScripts),
        OwnerPart.OfTenants(node.GetRequiredService<ArchiveStore>().Tenants, OwnerQuery.Archives),
        OwnerPart.OfTenants(node.GetRequiredService<SubjectSettingStore>().Tenants, OwnerQuery.Subjects),
        OwnerPart.OfTenants(node.GetRequiredService<JunkModelStore>().OptedOut, OwnerQuery.JunkOptOuts),
        OwnerPart.OfSenderLists(node.GetRequiredService<ListOwners>().Cache),
        OwnerPart.OfAutoReplies(
            node.GetRequiredService<AutoResponder>().Owners, node.GetRequiredService<TimeProvider>()),
    ];
}
