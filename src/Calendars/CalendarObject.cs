using System.Diagnostics.CodeAnalysis;
using MailCluster.Calendars.Content;
using MailCluster.Calendars.Dates;

namespace MailCluster.Calendars;

/// <summary>
/// A calendar object resource (RFC 4791 §4.1): one event, task or journal entry with its overridden instances and
/// time zones. An instance of this class serves one request, on one thread at a time.
/// </summary>
internal sealed class CalendarObject(Component root)
{
    private readonly Dictionary<string, CalendarZone?> _zones = [];
    private (long First, long Last)? _bounds;
    private Recurrence? _recurrence;

    public Component Root => root;

    /// <summary>The master and the overrides, as they were when this object was created.</summary>
    public IReadOnlyList<Component> Components { get; } = [.. root.Children.Where(IsItem)];

    public Component? Master { get; } =
        root.Children.FirstOrDefault(item => IsItem(item) && item.Line("RECURRENCE-ID") is null);

    public string Uid => Components.Count > 0 ? Components[0].Text("UID") ?? "" : "";

    /// <summary>VEVENT, VTODO, VJOURNAL or VFREEBUSY.</summary>
    public string Kind => Components.Count > 0 ? Components[0].Name : "";

    /// <summary>Whether it has an organizer, so that storing it may send invitations or replies.</summary>
    public bool IsScheduled =>
        Kind is "VEVENT" or "VTODO" && Components.Any(item => item.Line("ORGANIZER") is not null);

    /// <summary>The zone of dates and of times without a zone. Null means UTC. Set it before the first query.</summary>
    public CalendarZone? FloatingZone { get; set; }

    /// <summary>No instance starts before this Unix time, in any <see cref="FloatingZone"/>.</summary>
    public long First => (_bounds ??= CalendarBounds.Of(this)).First;

    /// <summary>No instance ends after this Unix time. An endless series has the end of the year 9999.</summary>
    public long Last => (_bounds ??= CalendarBounds.Of(this)).Last;

    public Recurrence Recurrence => _recurrence ??= new(this);

    public static bool IsItem(Component component) =>
        component.Name is "VEVENT" or "VTODO" or "VJOURNAL" or "VFREEBUSY";

    /// <summary>Reads and validates data that is to be stored.</summary>
    public static bool TryParse(
        ReadOnlyMemory<byte> data,
        [NotNullWhen(true)] out CalendarObject? calendar,
        [NotNullWhen(false)] out ContentProblem? problem) => TryParse(data, false, out calendar, out problem);

    /// <param name="isMessage">Whether the data is an iTIP message, which has a METHOD and may lack DTSTART.</param>
    public static bool TryParse(
        ReadOnlyMemory<byte> data,
        bool isMessage,
        [NotNullWhen(true)] out CalendarObject? calendar,
        [NotNullWhen(false)] out ContentProblem? problem)
    {
        if (ContentProblem.ReadSingle(data, "VCALENDAR", out var root) is { } error)
        {
            (calendar, problem) = (null, ContentProblem.InvalidData(error));
            return false;
        }

        var parsed = new CalendarObject(root);
        try
        {
            problem = CalendarValidation.Check(parsed, isMessage);
            parsed._bounds = problem is null ? CalendarBounds.Of(parsed) : null;
        }
        catch (CalendarLimitException e)
        {
            problem = new("max-instances", e.Message);
        }

        // Queries start with a full budget, and possibly with another floating zone.
        parsed._recurrence = null;
        calendar = problem is null ? parsed : null;
        return problem is null;
    }

    /// <summary>Reads data that was validated when it was stored.</summary>
    public static CalendarObject Load(ReadOnlyMemory<byte> data) =>
        new(ContentReader.Parse(data) is [var first, ..] ? first : new("VCALENDAR"));

    public CalendarZone? FindZone(string id)
    {
        if (!_zones.TryGetValue(id, out var zone))
        {
            // Outlook escapes the commas of a name in the property, and other programs do not.
            _zones[id] = zone = CalendarZone.Find(id, root.Children.FirstOrDefault(child =>
                child.Name == "VTIMEZONE" && child.Line("TZID") is { } name
                && (id.Equals(name.Text, StringComparison.OrdinalIgnoreCase) || name.Value == id)));
        }

        return zone;
    }

    public CalendarZone ZoneOf(CalendarTime time) => time.IsUtc ? CalendarZone.Utc
        : time.ZoneId is null ? FloatingZone ?? CalendarZone.Utc
        : FindZone(time.ZoneId) ?? throw new InvalidOperationException("The time zone was not validated.");

    public DateTime ToUtc(CalendarTime time) => time.IsUtc ? time.Local : ZoneOf(time).ToUtc(time.Local);

    public DateTime? ToUtc(ContentLine? line) => CalendarTime.From(line) is { } time ? ToUtc(time) : null;

    /// <summary>Returns the RECURRENCE-ID in UTC, or null for the master.</summary>
    public DateTime? IdOf(Component component) => CalendarTime.From(component.Line("RECURRENCE-ID")) is not { } id
        ? null
        : ToUtc(Master is not null && Recurrence.StartOf(Master) is { } start ? Recurrence.InSeries(id, start) : id);

    /// <summary>Returns the end of a period in UTC. <paramref name="end"/> is a duration or a time.</summary>
    public DateTime? EndOfPeriod(CalendarTime start, string end) => CalendarTime.ParseDuration(end) is var (days, time)
        ? CalendarTime.Add(ToUtc(start with { Local = CalendarTime.AddDays(start.Local, days) }), time)
        : CalendarTime.Parse(end, start.ZoneId) is { } written ? ToUtc(written) : null;
}
