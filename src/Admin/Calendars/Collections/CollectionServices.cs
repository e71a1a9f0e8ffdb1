using MailCluster.Actors.Collections;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Calendars;

namespace MailCluster.Admin.Calendars.Collections;

/// <summary>Registers the storage of calendars and address books. Nothing is created until it is used.</summary>
internal static class CollectionServices
{
    public static void AddCollections(this IServiceCollection services) => services
        .AddSingleton<ICollectionStore>(static node => new CollectionStore(node.GetRequiredService<ISqlEngine>()))
        .AddSingleton<CollectionChanges>().AddSingleton(CalendarFeeds.Area);

    public static MailboxRegion WithCollections(this MailboxRegion region, IServiceProvider provider)
    {
        region.Dependencies.Collections = new CollectionDependencies(
            provider.GetRequiredService<ICollectionStore>, provider.GetRequiredService<ICollectionMailer>);
        return region;
    }
}
