using MailCluster.Actors.Collections;

namespace MailCluster.Dav.Sources;

/// <summary>Like <see cref="ItemChanges"/>, but the items may be created while they are listed.</summary>
internal sealed record SourceChanges(
    IEnumerable<CollectionItem> Changed, IEnumerable<string> Removed, string SyncToken, bool IsTruncated);

/// <summary>
/// The items of one collection, as the user may see them. The members work like those of
/// <see cref="Actors.Storage.ICollectionStore"/>.
/// </summary>
internal interface IItemSource
{
    /// <summary>The ctag, and the sync token without its prefix.</summary>
    string SyncToken { get; }

    /// <summary>Whether an item's size, schedule tag and privileges are known only after it has been read.</summary>
    bool EditsItems => false;

    /// <summary>Whether a listed item may turn out to be invisible when it is read.</summary>
    bool HidesItems => false;

    ValueTask<CollectionItem?> FindAsync(string name, bool withData);

    ValueTask<IEnumerable<CollectionItem>> FindAsync(IReadOnlyCollection<string> names);

    /// <param name="words">If not null, cards whose names and addresses contain none of them may be left out.</param>
    ValueTask<IEnumerable<CollectionItem>> ListAsync(ItemFilter filter = default, IReadOnlyList<string>? words = null);

    IAsyncEnumerable<CollectionItem> ReadAsync(IEnumerable<CollectionItem> items);

    ValueTask<SourceChanges?> ListChangesAsync(string? syncToken, int limit);
}
