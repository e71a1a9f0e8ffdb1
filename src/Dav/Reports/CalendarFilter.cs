using MailCluster.Calendars;
using MailCluster.Calendars.Content;
using MailCluster.Calendars.Dates;
using MailCluster.Dav.Xml;

namespace MailCluster.Dav.Reports;

/// <summary>CALDAV:filter (RFC 4791 §9.7).</summary>
internal sealed class CalendarFilter : FilterReader
{
    private readonly Predicate<Scope> _test = static _ => false;

    public CalendarFilter(Element? filter)
        : base(Name.CalDavSpace, "i;ascii-casemap")
    {
        if (filter is null || All(filter, "comp-filter").ToList() is not [var root] || NameOf(root) != "VCALENDAR")
        {
            Invalid("The filter must have one comp-filter, for VCALENDAR.");
            return;
        }

        if (IsNotDefined(root))
        {
            return;
        }

        _test = ReadTests(root, "VCALENDAR");
        var required = IsAnyOf(root, "allof") ? null : All(root, "comp-filter").FirstOrDefault(child =>
            NameOf(child) is "VEVENT" or "VTODO" or "VJOURNAL" && !IsAnyOf(child, "allof")
            && All(child, "time-range").Any());
        Window = required is null ? null : ReadRange(All(required, "time-range").First());
    }

    /// <summary>Every match has an instance in this range, so the store can skip other items.</summary>
    public TimeRange? Window { get; }

    /// <exception cref="CalendarLimitException">The object is too large to decide.</exception>
    public bool Matches(CalendarObject calendar)
    {
        StartItem();
        return _test(new(calendar, calendar.Root, null));
    }

    protected override void Invalid(string text) => Fail("valid-filter", text);

    private static bool CanContain(string parent, string child) => child switch
    {
        "VCALENDAR" => false,
        "VEVENT" or "VTODO" or "VJOURNAL" or "VFREEBUSY" or "VTIMEZONE" => parent == "VCALENDAR",
        "VALARM" => parent is "VEVENT" or "VTODO",
        "STANDARD" or "DAYLIGHT" => parent == "VTIMEZONE",
        _ => true,
    };

    private Predicate<Scope> ReadComponent(Element filter, string parent)
    {
        var name = NameOf(filter);
        if (!CanContain(parent, name))
        {
            Invalid($"A {name} cannot appear in that component.");
        }

        if (IsNotDefined(filter))
        {
            return scope => !scope.Component.Children.Any(child => child.Name == name);
        }

        var test = ReadTests(filter, name);
        return scope => scope.Component.Children.Any(
            child => child.Name == name && test(new(scope.Calendar, child, scope.Component)));
    }

    private Predicate<Scope> ReadTests(Element filter, string name)
    {
        List<Predicate<Scope>> tests =
        [
            .. All(filter, "prop-filter").Select(ReadProperty),
            .. All(filter, "comp-filter").Select(child => ReadComponent(child, name)),
        ];
        if (RangeOf(filter, name is "VEVENT" or "VTODO" or "VJOURNAL" or "VFREEBUSY" or "VALARM") is { } range)
        {
            // Scheduling messages may lack a start, and then always match (RFC 6638 §2.3).
            tests.Add(scope => (name == "VEVENT" && scope.Component.Line("DTSTART") is null)
                || scope.Calendar.Overlaps(scope.Component, range, scope.Parent));
        }

        return Join(tests, IsAnyOf(filter, "allof"));
    }

    private Predicate<Scope> ReadProperty(Element filter)
    {
        var name = NameOf(filter);
        if (IsNotDefined(filter))
        {
            return scope => scope.Component.Line(name) is null;
        }

        List<Predicate<ContentLine>> tests =
        [
            .. All(filter, "text-match").Select(ReadText)
                .Select(static test => new Predicate<ContentLine>(line => test([line.Text]))),
            .. All(filter, "param-filter").Select(ReadParameter),
        ];
        var matches = Join(tests, IsAnyOf(filter, "allof"));
        var isDate = name is "COMPLETED" or "CREATED" or "DTEND" or "DTSTAMP" or "DTSTART" or "DUE" or "LAST-MODIFIED"
            or "RECURRENCE-ID" or "ACKNOWLEDGED" or "TRIGGER" or ['X', '-', ..];
        var range = RangeOf(filter, isDate);

        // With a time range alone, DTEND and DUE may follow from DURATION (§9.9).
        return scope => (range is null || scope.Calendar.Overlaps(scope.Component, name, range.Value))
            && ((range is not null && tests.Count == 0) || scope.Component.All(name).Any(matches.Invoke));
    }

    private TimeRange? RangeOf(Element filter, bool isAllowed)
    {
        var ranges = All(filter, "time-range").ToList();
        if (ranges.Count > (isAllowed ? 1 : 0))
        {
            Invalid("A time-range appears where it has no meaning.");
        }

        return ranges.Count == 0 ? null : ReadRange(ranges[0]);
    }

    private TimeRange ReadRange(Element element)
    {
        if (!TimeRange.TryParse(element.Attribute("start"), element.Attribute("end"), out var range))
        {
            Invalid("A time-range needs a start or an end in UTC, such as 20300101T000000Z, with the start first.");
        }

        return range;
    }

    private readonly record struct Scope(CalendarObject Calendar, Component Component, Component? Parent);
}
