using System.Collections.Immutable;
using MailCluster.Shared;

namespace MailCluster.Actors.Collections;

/// <summary>The numbers are stored.</summary>
internal enum CollectionKind
{
    /// <summary>The one collection without items, which holds the properties of the user's homes.</summary>
    Home = 0,
    Calendar = 1,
    AddressBook = 2,

    /// <summary>The scheduling inbox (RFC 6638 §2.2). It may hold several items with the same UID.</summary>
    Inbox = 3,
}

/// <summary>A calendar, address book or scheduling inbox, as it was committed when it was read.</summary>
/// <param name="Id">Unique within the mailbox and never reused.</param>
/// <param name="Name">The last segment of its URL, unescaped. Names are case-sensitive.</param>
internal sealed record Collection(MailboxId Mailbox, long Id, CollectionKind Kind, string Name)
{
    public const long HomeId = 0;
    public const long DefaultCalendarId = 1;
    public const long DefaultAddressBookId = 2;
    public const long InboxId = 3;
    public const string DefaultName = "default";
    public const string InboxName = "inbox";
    public const string OutboxName = "outbox";

    /// <summary>
    /// Rises with every change to the collection, its properties or its items, and serves as its ctag. The version of
    /// the home is the mailbox's change counter, from which all other versions are taken.
    /// </summary>
    public long Version { get; init; }

    /// <summary>Removals up to this version may have been forgotten, so older sync tokens are invalid.</summary>
    public long Floor { get; init; }

    public int Items { get; init; }

    public long Octets { get; init; }

    /// <summary>An upper bound for the number of removed names that are remembered.</summary>
    public int Tombstones { get; init; }

    /// <summary>See <see cref="CollectionProperty"/>.</summary>
    public ImmutableDictionary<string, string> Properties { get; init; } = ImmutableDictionary<string, string>.Empty;

    /// <summary>True for the collections that every user has. They cannot be renamed or deleted.</summary>
    public bool IsDefault => Id <= InboxId;

    public string DisplayName => Properties.GetValueOrDefault(CollectionProperty.DisplayName) ?? Name;

    /// <summary>The token for the state that was read. It has only digits and hyphens.</summary>
    public string SyncToken => new SyncPosition(Id, Version, Version).ToString();

    /// <summary>Returns the collections of a mailbox before its first write, which stores them.</summary>
    public static ImmutableArray<Collection> Defaults(MailboxId mailbox) =>
    [
        new(mailbox, HomeId, CollectionKind.Home, ""),
        new(mailbox, DefaultCalendarId, CollectionKind.Calendar, DefaultName) { Properties = Named("Calendar") },
        new(mailbox, DefaultAddressBookId, CollectionKind.AddressBook, DefaultName) { Properties = Named("Contacts") },
        new(mailbox, InboxId, CollectionKind.Inbox, InboxName),
    ];

    public static ImmutableDictionary<string, string> Named(string displayName) =>
        ImmutableDictionary<string, string>.Empty.Add(CollectionProperty.DisplayName, displayName);
}

/// <summary>
/// The properties that the console, import and export use. Their values are plain text. The store treats all keys and
/// values as opaque text.
/// </summary>
internal static class CollectionProperty
{
    public const string DisplayName = "{DAV:}displayname";
    public const string CalendarDescription = "{urn:ietf:params:xml:ns:caldav}calendar-description";
    public const string TimeZone = "{urn:ietf:params:xml:ns:caldav}calendar-timezone";
    public const string Color = "{http://apple.com/ns/ical/}calendar-color";

    /// <summary>Component names separated by commas, such as "VEVENT,VTODO". Without it, all are allowed.</summary>
    public const string Components = "{urn:ietf:params:xml:ns:caldav}supported-calendar-component-set";
}
