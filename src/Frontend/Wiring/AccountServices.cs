using System.Buffers.Binary;
using System.Security.Cryptography;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Limits;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.HostedRouting;
using MailCluster.Cluster;
using MailCluster.Frontend.Options;
using MailCluster.Storage.Lookups;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Domains;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers accounts and limits, and lists the caches that account lookups fill in a cluster.</summary>
internal static class AccountServices
{
    public static void AddAccounts(this IServiceCollection services, MailClusterOptions options, ClusterNode? cluster)
    {
        services.AddSingleton(new AccountOptions
        {
            Iterations = options.Accounts.ScramIterations,
            AdministratorIterations =
                Math.Max(options.Accounts.AdministratorIterations, options.Accounts.ScramIterations),
            LinkMailsPerDayMax = options.Accounts.MaxLinkMailsPerDay,
            Realms = options.Accounts.RealmMap,
            ForwardsElsewhere = true,
            DecoySecret = cluster?.Database.Secret ?? [],
            PasswordCacheEntries = Math.Max(options.Accounts.MaxCachedLogons, 1),
            PasswordLifetime = options.Accounts.MaxCachedLogons == 0 ? TimeSpan.Zero : new AccountOptions()
                .PasswordLifetime,
        });
        services.AddProfiles(options.Accounts.CacheSize);
        services.AddSingleton<DomainRouter>().AddSingleton<RoutingStore>().AddSingleton<LoginNameStore>();
        services.AddSingleton<AccountMetrics>().AddSingleton(Directory);
        services.AddDirectories(options.Directories);
        services.AddSingleton<AppPasswordUses>().AddSingleton<UsersWithoutKeys>();
        services.AddSingleton(new SourceLimitOptions
        {
            HashSecret = BinaryPrimitives.ReadUInt64LittleEndian(RandomNumberGenerator.GetBytes(sizeof(ulong))),
            Logons = Composition.LogonLimitsOf(options.Accounts),
            // On a single node, a late answer only means that the CPU is busy, which is no reason to refuse a client.
            AskDeadline = cluster is null ? TimeSpan.FromSeconds(30) : new SourceLimitOptions().AskDeadline,
        });
        services.AddSingleton<LimitsMetrics>().AddSingleton(provider => new SourceLimits(
            provider.GetRequiredService<ShardActors>(), provider.GetRequiredService<SourceLimitOptions>(),
            provider.GetRequiredService<LimitsMetrics>(), provider.GetRequiredService<ILoggerFactory>()));
    }

    private static AccountDirectory Directory(IServiceProvider node) => new(
        node.GetRequiredService<IDirectoryStore>(), Lookup(node),
        node.GetRequiredService<AccountOptions>(), node.GetRequiredService<ProfileCache>(),
        node.GetRequiredService<AccountMetrics>(), node.GetRequiredService<LoginNameStore>())
    {
        Router = node.GetRequiredService<DomainRouter>(),
    };

    public static MailboxRegion WithPreloading(this MailboxRegion region, IServiceProvider node)
    {
        if (Lookup(node) is { } lookup)
        {
            region.Dependencies.Preloaded.ReadAsync = lookup.ReadAsync;
        }

        return region;
    }

    private static AccountLookup? Lookup(IServiceProvider node) => node.GetService<ClusterNode>() is null ? null : new(
        node.GetRequiredService<ISqlEngine>(), node.GetRequiredService<MailProfiles>(),
        new(() => Parts(node), LazyThreadSafetyMode.PublicationOnly));

    private static IAccountPart[] Parts(IServiceProvider node) =>
    [
        new ProfilePart(node.GetRequiredService<MailProfiles>()),
        new UsagePart(node.GetRequiredService<MailboxQuotas>()),
        new MailboxPart(node.GetRequiredService<MailboxRegion>().Dependencies.Preloaded),
    ];
}
