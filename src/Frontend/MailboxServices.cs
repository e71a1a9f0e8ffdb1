using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes;
using MailCluster.Storage.Stores;

namespace MailCluster.Frontend;

/// <summary>Registers IMAP metadata, the expiry of Trash and Junk, and archive copies.</summary>
internal static class MailboxServices
{
    public static void AddMailboxFeatures(this IServiceCollection services)
    {
        services.AddSingleton<AnnotationStore>().AddSingleton<FolderExpiryStore>().AddSingleton<FolderExpiry>();
        services.AddSingleton<IFolderExpirySearch>(static provider => provider.GetRequiredService<FolderExpiryStore>());
        services.AddJobs<FolderExpiry>(static expiry => [expiry.CreateJob()]);
        services.AddSingleton<ArchiveStore>().AddSingleton<ArchiveCopies>().AddSingleton<ArchiveLoops>();
        services.AddSingleton<IArchiveStore>(static provider => provider.GetRequiredService<ArchiveStore>());
    }
}
