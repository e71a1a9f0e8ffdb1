using System.Globalization;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Sharing;
using MailCluster.Dav.Http;
using MailCluster.Dav.Sources;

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

    /// <summary>Set for a collection that somebody else shares with the user, and for its items.</summary>
    public SharedCollection? Share { get; init; }

    /// <summary>Set for a collection that is not the user's own, and for its items.</summary>
    public IItemSource? Source { get; init; }

    /// <summary>For a home, the part of its ETag that depends on the collections of others.</summary>
    public string TagSuffix { get; init; } = "";

    public bool IsOwn => Is(ResourceKinds.Owned) && Source is null;

    /// <summary>Whether the user may change this item, or the items of this collection.</summary>
    public bool IsWritable => IsOwn || Share?.MayWrite(Item) == true;

    public string? ETag => Item is { } item ? ItemTag(item.Version)
        : Source is not null ? $"\"{Source.SyncToken}\""
        : Collection is not null ? Tag(Collection.Version, TagSuffix)
        : null;

    public string? CTag => Is(ResourceKinds.Homes) ? ETag!.Trim('"') : Source?.SyncToken ?? Collection?.SyncToken;

    public string? SyncToken => Is(ResourceKinds.WithItems) ? TokenPrefix + CTag : null;

    public string ContentType => Kind == ResourceKinds.Card ? "text/vcard; charset=utf-8"
        : $"text/calendar; charset=utf-8; component={Item!.Index.Component.ToLowerInvariant()}";

    public static string Tag(long version, string suffix = "") =>
        string.Create(CultureInfo.InvariantCulture, $"\"{version}{suffix}\"");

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

    /// <summary>Levels that show other data have other ETags, so a client fetches the items after a change.</summary>
    public string ItemTag(long version) => Share switch
    {
        { ShowsDetails: false } => Tag(version, "-busy"),
        { ShowsPrivate: true, WasPersonal: true } => Tag(version, "-team"),
        { ShowsPrivate: true } => Tag(version, "-manage"),
        _ => Tag(version, ""),
    };

    public bool Is(ResourceKinds kinds) => (Kind & kinds) != 0;

    public Resource With(CollectionItem item) => this with
    {
        Path = Path.ToItem(item.Name),
        Kind = Path.IsContacts ? ResourceKinds.Card : ResourceKinds.CalendarItem,
        Item = item,
    };

    /// <summary>Returns the refusal of a write, or null if <see cref="IsWritable"/>.</summary>
    public DavError? DenyWrite(string privilege) => IsWritable ? null : DavError.NeedsPrivilege(
        privilege == "unbind" ? Path.Parent.Href : Path.Href, privilege,
        Share is null ? "This address book lists the users and groups of your organization. It is read-only."
        : Share.MayWrite() ? "Only the calendar's owner can change a private event."
        : $"{Share.OwnerAddress} has not shared this for writing.");
}
