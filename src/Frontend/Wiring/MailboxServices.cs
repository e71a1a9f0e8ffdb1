using MailCluster.Actors.Cluster;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Translations;
using MailCluster.Admin.Calendars.Collections;
using MailCluster.Cluster;
using MailCluster.Frontend.Options;
using MailCluster.Storage.Stores.Mailboxes;
using MailCluster.Storage.Stores.Sharing;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Frontend.Wiring;

/// <summary>Registers mailboxes, quotas, sharing, IMAP metadata, the expiry of folders, and archives.</summary>
internal static class MailboxServices
{
    public static void AddMailboxes(this IServiceCollection services, ImapOptions imap, ClusterNode? cluster)
    {
        if (cluster is null)
        {
            services.AddSingleton(provider =>
            {
                var shards = new ShardActors(provider.GetRequiredService<Akka.Actor.ActorSystem>());
                shards.StartAll();
                return shards;
            });
            services.AddSingleton(provider => new Maildrops(provider.GetRequiredService<MailboxRegion>()));
        }

        services.AddSingleton(MailboxOptions.OfNode with { ClosedFolderBytesMax = imap.FolderCacheSize });
        services.AddSingleton<MailboxMetrics>();
        services.AddSingleton(provider => new MailboxRegion(
            provider.GetRequiredService<ShardActors>(), provider.GetRequiredService<IMailStore>().Mailboxes,
            provider.GetRequiredService<IMailStore>().Committer, provider.GetRequiredService<MailboxOptions>(),
            provider.GetRequiredService<MailboxMetrics>(), provider.GetRequiredService<ILoggerFactory>(),
            provider.GetRequiredService<QuotaNotices>() with { Mail = provider.GetRequiredService<SystemMail>() },
            provider.GetService<IShardHomes>()).WithCollections(provider).WithPreloading(provider));
        services.AddCollections();
        services.AddSingleton(provider => new OpenFolders(
            provider.GetRequiredService<IMailStore>().Folders, provider.GetRequiredService<MailboxRegion>()));
        services.AddSingleton(provider => new MessageImporter(
            provider.GetRequiredService<MailboxRegion>(), provider.GetRequiredService<IMailboxStore>(),
            provider.GetRequiredService<DeliveryOptions>(), provider.GetRequiredService<TimeProvider>(),
            provider.GetRequiredService<DeliveryMetrics>(), provider.GetRequiredService<OpenFolders>()));
    }

    public static void AddQuotas(this IServiceCollection services, StorageQuotaOptions options)
    {
        services.AddSingleton<QuotaNotices>().AddSingleton<ShortestRetention>();
        services.AddSingleton(provider => new RetentionSweep(
            provider.GetRequiredService<IQuotaStore>(), provider.GetRequiredService<ICommitter>(),
            provider.GetRequiredService<Maildrops>(), provider.GetRequiredService<RetentionOptions>(),
            provider.GetRequiredService<TimeProvider>(), provider.GetRequiredService<QuotaMetrics>(),
            provider.GetRequiredService<ILoggerFactory>()));
        services.AddSingleton(Composition.QuotaPolicyOf(options));
        services.AddSingleton(new RetentionOptions
        {
            Interval = options.RetentionSweepInterval,
            PresetDays = options.Preset.RetentionDays is > 0 and var days ? days : null,
        });
    }

    public static void AddMailboxFeatures(this IServiceCollection services)
    {
        services.AddSingleton<ShareStore>();
        services.AddSingleton<IShareStore>(static provider => provider.GetRequiredService<ShareStore>());
        services.AddSingleton<ISharedFolderStore, SharedFolderStore>().AddSingleton<AccessDependencies>();
        services.AddSingleton<IAnnotationStore, AnnotationStore>();
        services.AddSingleton<FolderExpiryStore>().AddSingleton<FolderExpiry>();
        services.AddSingleton<CollectionShareStore>().AddSingleton<CollectionAccess>();
        services.AddSingleton<ICollectionShareStore>(static node => node.GetRequiredService<CollectionShareStore>());
        services.AddSingleton<IFolderExpirySearch>(static provider => provider.GetRequiredService<FolderExpiryStore>());
        services.AddJobs<FolderExpiry>(static expiry => [expiry.CreateJob()]);
        services.AddSingleton<ArchiveStore>();
    }
}
