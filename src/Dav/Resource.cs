using System.Globalization;
using MailCluster.Actors.Collections;
using MailCluster.Dav.Http;

namespace MailCluster.Dav;

[Flags]
internal enum ResourceKinds
{
    /// <summary>A collection that only groups others, such as /dav/.</summary>
    Plain = 1,
    Principal = 2,
    CalendarHome = 4,
    BookHome = 8,
    Calendar = 16,
    Book = 32,
    Inbox = 64,
    Outbox = 128,
    CalendarItem = 256,
    Card = 512,
    Homes = CalendarHome | BookHome,
    WithItems = Calendar | Book | Inbox,
    Items = CalendarItem | Card,
    Owned = Homes | WithItems | Outbox | Items,
    All = Plain | Principal | Owned,
}

/// <summary>Something that exists at a URL.</summary>
/// <param name="Collection">The stored home or collection, or the collection of an item.</param>
internal sealed record Resource(
    DavPath Path, ResourceKinds Kind, Collection? Collection = null, CollectionItem? Item = null)
{
    /// <summary>A sync token must be a URI (RFC 6578 §3.2).</summary>
    public const string TokenPrefix = "data:,";

    /// <summary>The address of a principal's user, as it is stored.</summary>
    public string? Address { get; init; }

    /// <summary>The full name of a principal's user, or null.</summary>
    public string? FullName { get; init; }

    public string? ETag => (Item?.Version ?? Collection?.Version) is { } version ? Tag(version) : null;

    public string? SyncToken => Is(ResourceKinds.WithItems) ? TokenPrefix + Collection!.SyncToken : null;

    public string ContentType => Kind == ResourceKinds.Card ? "text/vcard; charset=utf-8"
        : $"text/calendar; charset=utf-8; component={Item!.Index.Component.ToLowerInvariant()}";

    public static string Tag(long version) => string.Create(CultureInfo.InvariantCulture, $"\"{version}\"");

    public static Resource Of(DavPath path, Collection collection) => new(
        path,
        collection.Kind switch
        {
            CollectionKind.Home => path.IsContacts ? ResourceKinds.BookHome : ResourceKinds.CalendarHome,
            CollectionKind.Calendar => ResourceKinds.Calendar,
            CollectionKind.AddressBook => ResourceKinds.Book,
            _ => ResourceKinds.Inbox,
        },
        collection);

    public bool Is(ResourceKinds kinds) => (Kind & kinds) != 0;

    public Resource With(CollectionItem item) => new(
        Path.ToItem(item.Name), Path.IsContacts ? ResourceKinds.Card : ResourceKinds.CalendarItem, Collection, item);
}
