using System.Collections.Immutable;
using MailCluster.Actors.Collections;
using MailCluster.Shared;

namespace MailCluster.Actors.Storage;

/// <summary>
/// Reads committed calendars and address books on any node, without the mailbox's actor. Every read includes all
/// acknowledged writes. All methods throw <see cref="StoreUnavailableException"/> if the store cannot be read.
/// </summary>
internal interface ICollectionStore
{
    /// <summary>Returns the home, the default collections and all others, in the order of their ids.</summary>
    ValueTask<ImmutableArray<Collection>> ListAsync(MailboxId mailbox, CancellationToken cancellationToken);

    /// <summary>Finds a collection with one indexed read. The home has the empty name.</summary>
    ValueTask<Collection?> FindAsync(
        MailboxId mailbox, CollectionKind kind, string name, CancellationToken cancellationToken);

    /// <summary>Returns the item with its data.</summary>
    ValueTask<CollectionItem?> FindItemAsync(Collection collection, string name, CancellationToken cancellationToken);

    /// <summary>Returns the items with these UIDs in all of the mailbox's collections, without data.</summary>
    ValueTask<ImmutableArray<CollectionItem>> FindByUidAsync(
        MailboxId mailbox, IReadOnlyCollection<string> uids, CancellationToken cancellationToken);

    /// <summary>Returns those of the named items that exist, without data and in any order.</summary>
    ValueTask<ImmutableArray<CollectionItem>> FindItemsAsync(
        Collection collection, IReadOnlyCollection<string> names, CancellationToken cancellationToken);

    /// <summary>Returns the items without data, in any order.</summary>
    ValueTask<ImmutableArray<CollectionItem>> ListItemsAsync(
        Collection collection, ItemFilter filter, CancellationToken cancellationToken);

    /// <summary>
    /// Reads listed items again with their data, a few megabytes at a time and in the same order. An item that has
    /// been deleted in the meantime is left out.
    /// </summary>
    IAsyncEnumerable<CollectionItem> ReadAsync(
        Collection collection, IEnumerable<CollectionItem> items, CancellationToken cancellationToken);

    /// <summary>Returns null if the token is invalid or too old. An up-to-date token needs no read.</summary>
    /// <param name="syncToken">Null or empty lists all items.</param>
    /// <param name="limit">The maximum number of changed and removed items together; at least 1.</param>
    ValueTask<ItemChanges?> ListChangesAsync(
        Collection collection, string? syncToken, int limit, CancellationToken cancellationToken);

    /// <summary>Returns the collections, and every item that can affect the outcome of these writes.</summary>
    ValueTask<CollectionSnapshot> ReadForAsync(
        MailboxId mailbox, ImmutableArray<CollectionWrite> writes, CancellationToken cancellationToken);
}

/// <param name="Items">Without data. An item may appear twice.</param>
internal sealed record CollectionSnapshot(ImmutableArray<Collection> Collections, ImmutableArray<CollectionItem> Items)
{
    /// <summary>The mailbox's change counter, which is 0 before the first write.</summary>
    public long Counter => Collections[0].Version;
}

/// <summary>The rows that one change writes. No item is in both <see cref="Put"/> and <see cref="Deleted"/>.</summary>
/// <param name="Changed">New and changed collections, starting with the home.</param>
/// <param name="Trimmed">The collections whose older tombstones are to be deleted.</param>
internal sealed record CollectionRows(
    ImmutableArray<Collection> Changed, ImmutableArray<long> Dropped, ImmutableArray<CollectionItem> Put,
    ImmutableArray<ItemTombstone> Deleted, ImmutableArray<long> Trimmed);

internal sealed record ItemTombstone(long Collection, string Name, long Version);
