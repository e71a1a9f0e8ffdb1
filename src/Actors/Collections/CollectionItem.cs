using System.Collections.Immutable;

namespace MailCluster.Actors.Collections;

/// <summary>The data by which an item is found. The store never parses the item itself.</summary>
/// <param name="Component">VEVENT, VTODO, VJOURNAL, VFREEBUSY or VCARD.</param>
/// <param name="First">No instance starts earlier. Null means no bound.</param>
/// <param name="Last">No instance ends later. Null means no bound.</param>
internal sealed record ItemIndex(
    string Uid, string Component, DateTimeOffset? First = null, DateTimeOffset? Last = null);

/// <summary>An event, task or card in a collection.</summary>
/// <param name="Collection">The id of its collection.</param>
/// <param name="Name">The last segment of its URL, unescaped.</param>
/// <param name="Version">Its ETag: a positive number that no other write in the mailbox has.</param>
internal sealed record CollectionItem(
    long Collection, string Name, long Version, ItemIndex Index, int Octets, DateTimeOffset Modified)
{
    /// <summary>RFC 6638 §3.2.10. Null unless the item is a scheduling object.</summary>
    public long? ScheduleTag { get; init; }

    /// <summary>Opaque text, such as a client's own properties or the state of scheduling.</summary>
    public ImmutableDictionary<string, string> Properties { get; init; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>The bytes exactly as they were written, or null if they were not requested.</summary>
    public byte[]? Data { get; init; }

    /// <summary>True if a reader of a shared calendar gets only the times of this item. It is not stored.</summary>
    public bool IsPrivate { get; init; }
}

/// <summary>Selects the items that may match. Both ends of the time range are inclusive, and null is open.</summary>
internal readonly record struct ItemFilter(
    string? Component = null, DateTimeOffset? From = null, DateTimeOffset? Until = null);

/// <summary>The changes since a sync token (RFC 6578 §3.2). No name appears twice.</summary>
/// <param name="Changed">New and changed items without their data, oldest change first.</param>
/// <param name="IsTruncated">True if the limit was reached. The token then continues the listing.</param>
internal sealed record ItemChanges(
    ImmutableArray<CollectionItem> Changed, ImmutableArray<string> Removed, string SyncToken, bool IsTruncated);
