using MailCluster.Actors.Collections;
using MailCluster.Actors.Sharing;
using MailCluster.Calendars.Scheduling;

namespace MailCluster.Dav.Sources;

/// <summary>The items of somebody else's collection. Their dead properties are left out.</summary>
internal sealed class SharedItems(SharedCollection shared, StoredItems stored) : IItemSource
{
    public string SyncToken => stored.SyncToken + Suffix;

    public bool EditsItems => shared.Collection.Kind == CollectionKind.Calendar;

    public bool HidesItems => !shared.ShowsDetails;

    /// <summary>A token is valid at one level only, so a client lists all items again when the level changes.</summary>
    private string Suffix => shared.Level switch
    {
        CollectionLevel.Busy => "-busy",
        CollectionLevel.Read => "-read",
        CollectionLevel.Manage when shared.WasPersonal => "-team",
        CollectionLevel.Manage => "-manage",
        _ => "-write",
    };

    public async ValueTask<CollectionItem?> FindAsync(string name, bool withData) =>
        await stored.FindAsync(name, withData || EditsItems) is { } item ? ViewOf(item) : null;

    public async ValueTask<IEnumerable<CollectionItem>> FindAsync(IReadOnlyCollection<string> names) =>
        (await stored.FindAsync(names)).Select(WithoutProperties);

    public async ValueTask<IEnumerable<CollectionItem>> ListAsync(ItemFilter filter, IReadOnlyList<string>? words) =>
        (await stored.ListAsync(filter, words)).Select(WithoutProperties);

    public IAsyncEnumerable<CollectionItem> ReadAsync(IEnumerable<CollectionItem> items) =>
        stored.ReadAsync(items).Select(ViewOf).OfType<CollectionItem>();

    public async ValueTask<SourceChanges?> ListChangesAsync(string? syncToken, int limit) =>
        (syncToken is null
            || (syncToken.Length > Suffix.Length && syncToken.EndsWith(Suffix, StringComparison.Ordinal)))
        && await stored.ListChangesAsync(syncToken?[..^Suffix.Length], limit) is { } changes
            ? changes with
            {
                Changed = changes.Changed.Select(WithoutProperties), SyncToken = changes.SyncToken + Suffix,
            }
            : null;

    private static CollectionItem WithoutProperties(CollectionItem item) =>
        item.Properties.IsEmpty ? item : item with { Properties = item.Properties.Clear() };

    private CollectionItem? ViewOf(CollectionItem item)
    {
        var view = EditsItems ? SharedView.Of(shared, item) : item;
        return view is null ? null : WithoutProperties(view);
    }
}
