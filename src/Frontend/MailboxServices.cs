using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Frontend;

/// <summary>Registers sharing, IMAP metadata, the expiry of Trash and Junk, and archive copies.</summary>
internal static class MailboxServices
{
    public static void AddMailboxFeatures(this IServiceCollection services)
    {
        services.AddSingleton<ShareStore>();
        services.AddSingleton<IShareStore>(static provider => provider.GetRequiredService<ShareStore>());
        services.AddSingleton<Delegations>().AddSingleton<SentCopies>();
        services.AddSingleton<ISharedFolderStore, SharedFolderStore>().AddSingleton<AccessDependencies>();
        services.AddSingleton<IAnnotationStore, AnnotationStore>();
        services.AddSingleton<FolderExpiryStore>().AddSingleton<FolderExpiry>();
        services.AddSingleton<CollectionShareStore>().AddSingleton<CollectionAccess>();
        services.AddSingleton<ICollectionShareStore>(static node => node.GetRequiredService<CollectionShareStore>());
        services.AddSingleton<IFolderExpirySearch>(static provider => provider.GetRequiredService<FolderExpiryStore>());
        services.AddJobs<FolderExpiry>(static expiry => [expiry.CreateJob()]);
        services.AddSingleton<ArchiveStore>().AddSingleton<ArchiveCopies>().AddSingleton<ArchiveLoops>();
        services.AddSingleton<IArchiveStore>(static provider => provider.GetRequiredService<ArchiveStore>());
    }
}
