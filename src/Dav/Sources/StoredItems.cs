using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;

namespace MailCluster.Dav.Sources;

/// <summary>The items of a collection as they are stored.</summary>
internal sealed class StoredItems(ICollectionStore store, Collection collection, CancellationToken aborted)
    : IItemSource
{
    public string SyncToken => collection.SyncToken;

    public async ValueTask<CollectionItem?> FindAsync(string name, bool withData) => withData
        ? await store.FindItemAsync(collection, name, aborted)
        : (await store.FindItemsAsync(collection, [name], aborted)).FirstOrDefault();

    public async ValueTask<IEnumerable<CollectionItem>> FindAsync(IReadOnlyCollection<string> names) =>
        await store.FindItemsAsync(collection, names, aborted);

    public async ValueTask<IEnumerable<CollectionItem>> ListAsync(ItemFilter filter, IReadOnlyList<string>? words) =>
        await store.ListItemsAsync(collection, filter, aborted);

    public IAsyncEnumerable<CollectionItem> ReadAsync(IEnumerable<CollectionItem> items) =>
        store.ReadAsync(collection, items, aborted);

    public async ValueTask<SourceChanges?> ListChangesAsync(string? syncToken, int limit) =>
        await store.ListChangesAsync(collection, syncToken, limit, aborted) is { } changes
            ? new(changes.Changed, changes.Removed, changes.SyncToken, changes.IsTruncated) : null;
}
