using System.Text;
using System.Text.Unicode;
using MailCluster.Calendars;
using MailCluster.Calendars.Cards;
using MailCluster.Calendars.Content;
using MailCluster.Calendars.Dates;
using MailCluster.Dav.Http;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Reports;

/// <summary>The parts of an item that calendar-data or address-data asks for (RFC 4791 §9.6, RFC 6352 §10.4).</summary>
internal sealed class DataRequest
{
    public static readonly Name CalendarData = Name.CalDav("calendar-data");
    public static readonly Name AddressData = Name.CardDav("address-data");

    private readonly Selection? _selection;
    private readonly string? _cardVersion;
    private readonly TimeRange? _expand;
    private readonly TimeRange? _recurrences;
    private readonly TimeRange? _busyTimes;

    public DataRequest(Element request, string? userAgent)
    {
        var (type, version) = (request.Attribute("content-type"), request.Attribute("version"));
        if (request.Name == AddressData)
        {
            Error = type is null or "text/vcard" && version is null or "3.0" or "4.0" ? null : DavError.Forbidden(
                Name.CardDav("supported-address-data"), "Cards are available only as text/vcard 3.0 or 4.0.");
            _selection = new(request);

            // The attribute's default is 3.0 (RFC 6352 §10.4). Apple's Contacts relies on that.
            _cardVersion = version ?? (KeepsBothVersions(userAgent) ? null : "3.0");
            return;
        }

        Error = type is null or "text/calendar" && version is null or "2.0" ? null : DavError.Forbidden(
            Name.CalDav("supported-calendar-data"), "Calendar data is available only as text/calendar 2.0.");
        _selection = request.Child(Name.CalDav("comp")) is { } root ? new(root) : null;
        _expand = RangeOf(request, "expand");
        _recurrences = RangeOf(request, "limit-recurrence-set");
        _busyTimes = RangeOf(request, "limit-freebusy-set");
        if (_expand is not null && _recurrences is not null)
        {
            Error ??= DavError.BadRequest("expand and limit-recurrence-set exclude each other.");
        }
    }

    public DavError? Error { get; private set; }

    public bool NeedsZone => (_expand ?? _recurrences) is not null;

    /// <exception cref="CalendarLimitException">The expansion would be too large.</exception>
    public string TextOf(ReadOnlyMemory<byte> data, CalendarZone? floatingZone)
    {
        if (_cardVersion is not null && AddressCard.Load(data) is var card && card.Version != _cardVersion)
        {
            data = card.InVersion(_cardVersion).ToBytes();
        }

        if (_selection is null or { IsEverything: true } && (_expand ?? _recurrences ?? _busyTimes) is null
            && Utf8.IsValid(data.Span))
        {
            return Decode(data.Span);
        }

        var calendar = CalendarObject.Load(data);
        calendar.FloatingZone = floatingZone;
        var root = _busyTimes is { } busy && calendar.Kind == "VFREEBUSY" ? calendar.LimitFreeBusySet(busy)
            : _expand is { } expand ? calendar.Expand(expand)
            : _recurrences is { } limit ? calendar.LimitRecurrenceSet(limit)
            : calendar.Root;
        _selection?.Apply(root);
        Refold(root);
        return Decode(root.ToBytes());
    }

    /// <summary>
    /// These clients name no version, but write 4.0. After a conversion, Thunderbird would not show the anniversary
    /// that its user has just entered, and vdirsyncer would copy the converted card over the original.
    /// </summary>
    private static bool KeepsBothVersions(string? userAgent) => userAgent is not null
        && (userAgent.Contains("Thunderbird", StringComparison.Ordinal)
            || userAgent.Contains("vdirsyncer", StringComparison.Ordinal));

    private static string Decode(ReadOnlySpan<byte> data) => Encoding.UTF8.GetString(data).TrimStart('\uFEFF');

    /// <summary>Replaces each line with the result of <paramref name="edit"/>, and drops it if that is null.</summary>
    private static void EditLines(Component component, Func<ContentLine, ContentLine?> edit)
    {
        var lines = component.Lines.Select(edit).OfType<ContentLine>().ToList();
        component.RemoveLines(static _ => true);
        lines.ForEach(line => component.Add(line));
    }

    /// <summary>A client may fold a line within a character (RFC 5545 §3.1), which XML cannot carry.</summary>
    private static void Refold(Component component)
    {
        EditLines(component, static line => Utf8.IsValid(line.Raw.Span) ? line : line.WithValue(line.Value));
        foreach (var child in component.Children)
        {
            Refold(child);
        }
    }

    private TimeRange? RangeOf(Element request, string local)
    {
        if (request.Child(Name.CalDav(local)) is not { } element)
        {
            return null;
        }

        if (!TimeRange.TryParse(element.Attribute("start") ?? "", element.Attribute("end") ?? "", out var range))
        {
            Error ??= DavError.BadRequest($"{local} needs a start and a later end in UTC, such as 20300101T000000Z.");
        }

        return range;
    }

    /// <summary>A component without any listed part is returned whole, as in RFC 4791 §7.8.1.</summary>
    private sealed class Selection
    {
        /// <summary>Maps a name to whether its value is wanted. Null selects all.</summary>
        private readonly Dictionary<string, bool>? _properties;
        private readonly Dictionary<string, Selection>? _children;

        public Selection(Element element)
        {
            var space = element.Name.Space;
            if (!element.Children.Any(child => child.Name.Space == space))
            {
                return;
            }

            _properties = element.Child(new(space, "allprop")) is null ? new(StringComparer.OrdinalIgnoreCase) : null;
            _children = element.Child(new(space, "allcomp")) is null ? new(StringComparer.OrdinalIgnoreCase) : null;
            foreach (var property in element.All(new(space, "prop")))
            {
                _properties?[property.Attribute("name") ?? ""] = property.Attribute("novalue") != "yes";
            }

            foreach (var child in element.All(new(space, "comp")))
            {
                _children?[child.Attribute("name") ?? ""] = new(child);
            }
        }

        public bool IsEverything => _properties is null && _children is null;

        public void Apply(Component component)
        {
            EditLines(component, line => WantsValue(line) is { } value ? value ? line : line.WithValue("") : null);
            component.RemoveChildren(child => _children?.ContainsKey(child.Name) == false);
            foreach (var child in component.Children)
            {
                _children?[child.Name].Apply(child);
            }
        }

        /// <summary>Returns null if the line is not wanted at all.</summary>
        private bool? WantsValue(ContentLine line) => _properties is null ? true
            : _properties.TryGetValue(line.Name, out var value)
                || (line.Group is not null && _properties.TryGetValue($"{line.Group}.{line.Name}", out value))
                ? value : null;
    }
}
