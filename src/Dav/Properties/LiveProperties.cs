using System.Collections.Frozen;
using System.Globalization;
using MailCluster.Actors.Collections;
using MailCluster.Calendars;
using MailCluster.Dav.Http;
using MailCluster.Dav.Reports;
using MailCluster.Dav.Xml;
using static MailCluster.Dav.ResourceKinds;
using static MailCluster.Dav.Xml.Name;

namespace MailCluster.Dav.Properties;

/// <summary>A property that the server computes.</summary>
/// <param name="Read">Returns a string, a number, an element, elements, or null if there is no value.</param>
/// <param name="IsInAllProp">True for the properties of RFC 4918, which DAV:allprop returns.</param>
internal sealed record LiveProperty(
    Name Name, ResourceKinds Kinds, Func<PropertyRequest, Resource, object?> Read, bool IsInAllProp = false);

internal static class LiveProperties
{
    public static readonly Name ResourceType = Name.Dav("resourcetype");
    public static readonly Name DisplayName = Name.Dav("displayname");
    public static readonly Name QuotaUsed = Name.Dav("quota-used-bytes");
    public static readonly Name QuotaAvailable = Name.Dav("quota-available-bytes");
    public static readonly Name Addresses = CalDav("calendar-user-address-set");
    public static readonly Name DefaultCalendar = CalDav("schedule-default-calendar-URL");
    public static readonly string[] AllComponents = ["VEVENT", "VTODO", "VJOURNAL", "VFREEBUSY"];

    private const ResourceKinds Calendars = ResourceKinds.Calendar | Inbox | Outbox;

    public static IReadOnlyList<LiveProperty> Table { get; } = [.. WebDav(), .. Access(), .. Calendaring(), .. Cards()];

    public static FrozenDictionary<Name, LiveProperty> ByName { get; } =
        Table.ToFrozenDictionary(static property => property.Name);

    public static string[] ComponentsOf(Collection? calendar) =>
        calendar?.Properties.GetValueOrDefault(CollectionProperty.Components)?.Split(',') ?? AllComponents;

    /// <summary>A shared calendar never counts in its reader's busy times.</summary>
    public static bool IsTransparent(Resource calendar) => calendar.Share is not null
        || calendar.Collection!.Properties.GetValueOrDefault(DeadProperties.Transparency.Key) == "transparent";

    /// <summary>RFC 4918 §15, RFC 3253 §3.1.5, RFC 4331, RFC 5397 and RFC 6578 §4.</summary>
    private static LiveProperty[] WebDav() =>
    [
        new(ResourceType, All, static (_, it) => TypesOf(it.Kind).Select(static type => new Element(type)), true),
        new(DisplayName, Principal | Homes | WithItems | Outbox, static (_, it) => it.FullName ?? it.Address
            ?? (it.Is(Homes) ? it.Path.Owner : it.Path.Collection), true),
        new(Name.Dav("getetag"), Homes | WithItems | Items, static (_, it) => it.ETag, true),
        new(Name.Dav("getcontenttype"), Items, static (_, it) => it.ContentType, true),
        new(Name.Dav("getcontentlength"), Items, static (_, it) => it.Item!.Octets, true),
        new(Name.Dav("getlastmodified"), Items,
            static (_, it) => it.Item!.Modified.ToString("R", CultureInfo.InvariantCulture), true),
        new(Name.Dav("supported-report-set"), All, static (_, it) => ReportTable.NamesFor(it).Select(static name =>
            new Element(Name.Dav("supported-report"), new Element(Name.Dav("report"), new Element(name))))),
        new(Name.Dav("current-user-principal"), All, static (asked, _) => Element.Href(asked.Request.PrincipalHref)),
        new(Name.Dav("sync-token"), WithItems, static (_, it) => it.SyncToken),
        new(Server("getctag"), Homes | WithItems, static (_, it) => it.CTag),
        new(QuotaUsed, Homes | WithItems, static (asked, _) => asked.Quota?.Used),
        new(QuotaAvailable, Homes | WithItems,
            static (asked, _) => asked.Quota is (var used, { } limit) ? Math.Max(limit - used, 0) : null),
    ];

    /// <summary>RFC 3744 §4 and §5.</summary>
    private static LiveProperty[] Access() =>
    [
        new(Name.Dav("principal-URL"), Principal, static (_, it) => Link(DavPath.PrincipalOf(it.Address!))),
        new(Name.Dav("alternate-URI-set"), Principal, static (_, it) => Element.Href($"mailto:{it.Address}")),
        new(Name.Dav("group-membership"), Principal, static (_, _) => ""),
        new(Name.Dav("owner"), All, static (asked, it) => it.IsOwn ? Element.Href(asked.Request.PrincipalHref)
            : (it.Share?.OwnerAddress ?? it.Address) is { } address ? Link(DavPath.PrincipalOf(address)) : ""),
        new(Name.Dav("group"), All, static (_, _) => ""),
        new(Name.Dav("supported-privilege-set"), All, static (_, it) => AccessProperties.Supported(it)),
        new(Name.Dav("current-user-privilege-set"), All, static (_, it) => AccessProperties.Current(it)),
        new(Name.Dav("acl"), All, static (asked, it) => AccessProperties.Acl(asked.Request, it)),
        new(Name.Dav("acl-restrictions"), All,
            static (_, _) => new Element[] { new(Name.Dav("grant-only")), new(Name.Dav("no-invert")) }),
        new(Name.Dav("inherited-acl-set"), All, static (_, _) => ""),
        new(Name.Dav("principal-collection-set"), All, static (_, _) => Link(DavPath.Principals)),
    ];

    /// <summary>RFC 4791 §5.2 and §6.2, RFC 6638 §2 and §9.</summary>
    private static LiveProperty[] Calendaring() =>
    [
        new(CalDav("calendar-home-set"), Principal, static (_, it) => Link(CalendarsOf(it))),
        new(CalDav("schedule-inbox-URL"), Principal,
            static (_, it) => Link(CalendarsOf(it).ToCollection(Collection.InboxName))),
        new(CalDav("schedule-outbox-URL"), Principal,
            static (_, it) => Link(CalendarsOf(it).ToCollection(Collection.OutboxName))),
        new(Addresses, Principal, static (asked, it) => asked.AddressesOf(it)
            .Select(static address => Element.Href($"mailto:{address}"))
            .Append(Link(DavPath.PrincipalOf(it.Address!)))),
        new(CalDav("calendar-user-type"), Principal, static (_, _) => "INDIVIDUAL"),
        new(Server("email-address-set"), Principal,
            static (_, it) => new Element(Server("email-address"), it.Address!)),
        new(DeadProperties.Components, Calendars, static (_, it) => ComponentsOf(it.Collection)
            .Select(static name => new Element(CalDav("comp")).With("name", name))),
        new(CalDav("supported-calendar-data"), Calendars, static (_, _) =>
            new Element(DataRequest.CalendarData).With("content-type", "text/calendar").With("version", "2.0")),
        new(CalDav("max-resource-size"), Calendars, static (_, _) => CollectionLimits.ItemOctetsMax),
        new(CalDav("max-instances"), Calendars, static (_, _) => CalendarLimits.MaxInstances),
        new(CalDav("max-attendees-per-instance"), Calendars, static (_, _) => CalendarLimits.MaxAttendees),
        new(CalDav("supported-collation-set"), CalendarHome | ResourceKinds.Calendar | Inbox | CalendarItem,
            static (_, _) => Collations(CalDavSpace)),
        new(DeadProperties.Transparency, ResourceKinds.Calendar,
            static (_, it) => new Element(CalDav(IsTransparent(it) ? "transparent" : "opaque"))),
        new(DefaultCalendar, Inbox, static (asked, it) => Link(it.Path.ToCollection(asked.InvitationCalendarName))),
        new(CalDav("schedule-tag"), CalendarItem,
            static (_, it) => it.Item!.ScheduleTag is { } tag ? Resource.Tag(tag) : null),
    ];

    /// <summary>RFC 6352 §6.2, §7.1 and §8.3.1.</summary>
    private static LiveProperty[] Cards() =>
    [
        new(CardDav("addressbook-home-set"), Principal, static (_, it) => Link(DavPath.HomeOf(it.Address!, true))),
        new(CardDav("supported-address-data"), Book, static (_, _) => new[] { CardType("3.0"), CardType("4.0") }),
        new(CardDav("max-resource-size"), Book, static (_, _) => CollectionLimits.ItemOctetsMax),
        new(CardDav("supported-collation-set"), BookHome | Book | Card, static (_, _) => Collations(CardDavSpace)),
    ];

    private static Name[] TypesOf(ResourceKinds kind) => kind switch
    {
        CalendarItem or Card => [],
        Principal => [Name.Dav("collection"), Name.Dav("principal")],
        ResourceKinds.Calendar => [Name.Dav("collection"), CalDav("calendar")],
        Book => [Name.Dav("collection"), CardDav("addressbook")],
        Inbox => [Name.Dav("collection"), CalDav("schedule-inbox")],
        Outbox => [Name.Dav("collection"), CalDav("schedule-outbox")],
        _ => [Name.Dav("collection")],
    };

    private static Element Link(DavPath path) => Element.Href(path.Href);

    private static DavPath CalendarsOf(Resource principal) => DavPath.HomeOf(principal.Address!, isContacts: false);

    private static Element CardType(string version) =>
        new Element(CardDav("address-data-type")).With("content-type", "text/vcard").With("version", version);

    private static IEnumerable<Element> Collations(string space) =>
        FilterReader.Collations.Select(name => new Element(new Name(space, "supported-collation"), name));
}
