using System.Globalization;
using MailCluster.Actors.Collections;
using MailCluster.Calendars;
using MailCluster.Calendars.Dates;
using MailCluster.Dav.Http;
using MailCluster.Dav.Reports;
using MailCluster.Dav.Sources;
using MailCluster.Dav.Xml;
using MailCluster.Shared;

namespace MailCluster.Dav.Properties;

/// <summary>The properties that a PROPFIND or a REPORT asks for, and their values for each resource.</summary>
internal sealed class PropertyRequest
{
    /// <summary>Each name is repeated for every resource. Apple's clients ask for about forty.</summary>
    private const int NamesMax = 256;

    private static readonly Name[] OfContent =
    [
        Name.Dav("getcontentlength"), Name.CalDav("schedule-tag"), Name.Dav("current-user-privilege-set"),
        Name.Dav("acl"),
    ];

    private readonly Name[] _names;
    private readonly bool _isAll;
    private readonly bool _isNamesOnly;
    private readonly bool _isMinimal;
    private readonly DataRequest? _data;
    private (MailboxId Mailbox, (long Used, long? Limit) Value)? _quota;
    private List<string>? _addresses;
    private (MailboxId Mailbox, long Collection, CalendarZone? Zone)? _zone;

    /// <param name="parent">The element that contains prop, allprop or propname. Without any, all are returned.</param>
    public PropertyRequest(DavRequest request, Element? parent)
    {
        Request = request;
        var listed = parent?.Child(Name.Dav("prop"));
        _isNamesOnly = listed is null && parent?.Child(Name.Dav("propname")) is not null;
        _isAll = listed is null;
        var wanted = (listed ?? parent?.Child(Name.Dav("include")))?.Children ?? [];
        _names = [.. wanted.Select(static property => property.Name).Distinct()];
        _data = wanted.FirstOrDefault(static property => IsData(property.Name)) is { } data
            ? new(data, request.Header("User-Agent"))
            : null;

        // RFC 8144 §2.1 and Appendix A.
        _isMinimal = request.Header("Prefer")?.Contains("return=minimal", StringComparison.Ordinal) == true
            || request.Header("Brief") == "t";
        Error = _names.Length > NamesMax ? DavError.BadRequest($"A request may name at most {NamesMax} properties.")
            : _data?.Error;
    }

    public DavRequest Request { get; }

    public DavError? Error { get; }

    /// <summary>The request's zone for floating times. If null, each calendar's own zone applies.</summary>
    public CalendarZone? Zone { get; init; }

    /// <summary>It is loaded before a quota property is read.</summary>
    public (long Used, long? Limit)? Quota => _quota?.Value;

    /// <summary>It is loaded before schedule-default-calendar-URL is read.</summary>
    public string InvitationCalendarName { get; private set; } = Collection.DefaultName;

    /// <summary>Returns whether the items of a source must be read with their data.</summary>
    public bool NeedsData(IItemSource source) =>
        _data is not null || source.HidesItems || (source.EditsItems && (_isAll || _names.Intersect(OfContent).Any()));

    /// <summary>Only the caller's own aliases are shown.</summary>
    public IReadOnlyList<string> AddressesOf(Resource principal) =>
        principal.Address == Request.User.Address ? _addresses! : [principal.Address!];

    /// <summary>RFC 4791 §7.3.</summary>
    public CalendarZone? ZoneOf(Collection calendar)
    {
        if (Zone is null && (_zone?.Mailbox, _zone?.Collection) != (calendar.Mailbox, calendar.Id))
        {
            var text = calendar.Properties.GetValueOrDefault(CollectionProperty.TimeZone);
            _zone = (calendar.Mailbox, calendar.Id, text is null ? null : CalendarZone.FromCalendar(text));
        }

        return Zone ?? _zone!.Value.Zone;
    }

    /// <summary>Returns the DAV:response for a resource.</summary>
    /// <param name="href">The href that the client used, if it is to be repeated exactly.</param>
    public async ValueTask<Element> ResponseAsync(Resource resource, string? href = null)
    {
        var (found, missing) = (new List<Element>(), new List<Element>());
        foreach (var name in _isAll ? AllNames(resource).Union(_names) : _names)
        {
            if (await FindAsync(resource, name) is { } value)
            {
                found.Add(_isNamesOnly ? new(name) : value);
            }
            else if (!_isMinimal && _names.Contains(name))
            {
                missing.Add(new(name));
            }
        }

        return Response(href ?? resource.Path.Href, found, missing);
    }

    public static Element Response(string href, List<Element> found, List<Element> missing)
    {
        var response = new Element(Name.Dav("response"), Element.Href(href));
        if (found.Count > 0 || missing.Count == 0)
        {
            response.Add(XmlResponse.PropStat(found, StatusCodes.Status200OK));
        }

        if (missing.Count > 0)
        {
            response.Add(XmlResponse.PropStat(missing, StatusCodes.Status404NotFound));
        }

        return response;
    }

    /// <exception cref="CalendarLimitException">The requested expansion is too large.</exception>
    public async ValueTask<Element?> FindAsync(Resource resource, Name name)
    {
        if (IsData(name))
        {
            return resource.Item?.Data is { } data && (name == DataRequest.AddressData) == resource.Path.IsContacts
                && _data?.TextOf(data, _data.NeedsZone ? ZoneOf(resource.Collection!) : null) is { } text
                ? new(name, text) : null;
        }

        if (!LiveProperties.ByName.TryGetValue(name, out var live))
        {
            return DeadProperties.Find(resource, name);
        }

        if (name == LiveProperties.DisplayName && DeadProperties.Find(resource, name) is { } chosen)
        {
            return chosen;
        }

        if (name == LiveProperties.QuotaUsed || name == LiveProperties.QuotaAvailable)
        {
            await LoadQuotaAsync(resource);
        }
        else if (name == LiveProperties.Addresses)
        {
            _addresses ??= await Request.Services.Users.ListAddressesAsync(Request.User);
        }
        else if (name == LiveProperties.DefaultCalendar && resource.Kind == ResourceKinds.Inbox)
        {
            InvitationCalendarName =
                InvitationCalendar.Of(await Request.Store.ListAsync(Request.Mailbox, Request.Aborted)).Name;
        }

        return (resource.Is(live.Kinds) ? live.Read(this, resource) : null) switch
        {
            null => null,
            Element child => new(name, child),
            IEnumerable<Element> children => new(name, children),
            var value => new(name, Convert.ToString(value, CultureInfo.InvariantCulture)!),
        };
    }

    private static bool IsData(Name name) => name == DataRequest.CalendarData || name == DataRequest.AddressData;

    /// <summary>A share has its owner's quota. Busy times and the tenant's address book have none.</summary>
    private async ValueTask LoadQuotaAsync(Resource resource)
    {
        var mailbox = resource.Share?.Collection.Mailbox ?? Request.Mailbox;
        _quota = !resource.IsOwn && resource.Share is not { ShowsDetails: true } ? null
            : _quota?.Mailbox == mailbox ? _quota
            : (mailbox, await Request.Services.Quotas.ShowAsync(mailbox, Request.Aborted));
    }

    /// <summary>DAV:allprop leaves out the properties of CalDAV and CardDAV (RFC 4791 §5.2, RFC 6352 §6.2).</summary>
    private IEnumerable<Name> AllNames(Resource resource) => LiveProperties.Table
        .Where(live => resource.Is(live.Kinds) && (_isNamesOnly || live.IsInAllProp)).Select(static live => live.Name)
        .Union(DeadProperties.NamesOf(resource)
            .Where(name => _isNamesOnly || name.Space is not (Name.CalDavSpace or Name.CardDavSpace)));
}
