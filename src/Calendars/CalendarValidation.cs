using MailCluster.Calendars.Content;
using MailCluster.Calendars.Dates;
using static MailCluster.Calendars.Content.ContentProblem;

namespace MailCluster.Calendars;

/// <summary>
/// Checks a calendar object against RFC 4791 §4.1 and the parts of RFC 5545 that the server evaluates. A missing
/// PRODID or DTSTAMP is accepted, because clients omit them and nothing depends on them.
/// </summary>
internal static class CalendarValidation
{
    private const int MaxZones = 16;

    private static readonly string[] _once =
        ["UID", "DTSTART", "DTEND", "DUE", "DURATION", "RECURRENCE-ID", "ORGANIZER", "SEQUENCE", "STATUS"];

    public static ContentProblem? Check(CalendarObject calendar, bool isMessage)
    {
        if (CheckStructure(calendar, isMessage) is { } problem)
        {
            return problem;
        }

        var zones = new HashSet<string>();
        foreach (var item in calendar.Components)
        {
            var lines = item.Lines.Concat(item.Children.SelectMany(alarm => alarm.All("TRIGGER")));
            if (lines.Select(line => CheckValue(calendar, line, zones)).FirstOrDefault(e => e is not null) is { } error)
            {
                return InvalidData(error);
            }
        }

        var ids = new HashSet<DateTime?>();
        var budget = new WorkBudget();
        foreach (var item in calendar.Components)
        {
            if (!ids.Add(calendar.IdOf(item)))
            {
                return InvalidResource("Two components have the same UID and RECURRENCE-ID.");
            }

            if ((CheckItem(calendar, item, isMessage) ?? CheckRules(item, budget)) is { } invalid)
            {
                return invalid;
            }
        }

        return null;
    }

    private static ContentProblem? CheckStructure(CalendarObject calendar, bool isMessage)
    {
        var (root, uid) = (calendar.Root, calendar.Uid);
        return root switch
        {
            _ when root.Line("VERSION") is null => InvalidData("The calendar has no VERSION."),
            _ when !root.Has("VERSION", "2.0") =>
                new("supported-calendar-data", "Only iCalendar 2.0 is supported."),
            _ when !isMessage && root.Line("METHOD") is not null =>
                InvalidResource("A stored calendar object must not have a METHOD."),
            _ when calendar.Components.Count == 0 => root.Children.Any(child => child.Name != "VTIMEZONE")
                ? new("supported-calendar-component", "Only events, tasks and journal entries are supported.")
                : InvalidResource("The calendar has no event or task."),
            _ when calendar.Components.Any(item => string.IsNullOrWhiteSpace(item.Text("UID"))) =>
                InvalidData("A component has no UID."),
            _ when uid.Length > CalendarLimits.MaxUidLength =>
                InvalidData($"The UID is longer than {CalendarLimits.MaxUidLength} characters."),
            _ when calendar.Components.Any(item => item.Name != calendar.Kind || item.Text("UID") != uid) =>
                InvalidResource("All components must have the same type and UID."),
            _ when calendar.Components.Count > CalendarLimits.MaxOverrides =>
                new("max-instances", $"The series has more than {CalendarLimits.MaxOverrides} changed instances."),
            _ => null,
        };
    }

    private static string? CheckValue(CalendarObject calendar, ContentLine line, HashSet<string> zones)
    {
        bool? valid = line.Name switch
        {
            "DTSTART" or "DTEND" or "DUE" or "RECURRENCE-ID" => CalendarTime.Parse(line.Value) is not null,
            "EXDATE" or "RDATE" or "FREEBUSY" =>
                line.Value.Split(',', StringSplitOptions.RemoveEmptyEntries).All(IsTimeOrPeriod),
            "DURATION" => CalendarTime.ParseDuration(line.Value) is not null,
            "RRULE" or "EXRULE" => RepeatRule.Parse(line.Value) is not null,
            "COMPLETED" or "CREATED" or "DTSTAMP" or "LAST-MODIFIED" or "TRIGGER" => true,
            _ => null,
        };
        if (valid == false)
        {
            return $"{line.Name} has the invalid or unsupported value \"{Excerpt(line.Value)}\".";
        }

        if (valid is null || line.Parameter("TZID") is not { } zone
            || CalendarTime.Parse(line.Value) is { IsDate: true } or { IsUtc: true } || !zones.Add(zone))
        {
            return null;
        }

        return zones.Count > MaxZones ? $"The data uses more than {MaxZones} time zones."
            : calendar.FindZone(zone) is null
                ? $"The time zone \"{Excerpt(zone)}\" is unknown, and the data has no valid VTIMEZONE for it."
                : null;
    }

    private static bool IsTimeOrPeriod(string value) => value.Split('/') switch
    {
        [var time] => CalendarTime.Parse(time) is not null,
        [var start, var end] => CalendarTime.Parse(start) is not null
            && (CalendarTime.Parse(end) is not null || CalendarTime.ParseDuration(end) is not null),
        _ => false,
    };

    private static ContentProblem? CheckItem(CalendarObject calendar, Component item, bool isMessage)
    {
        if (_once.FirstOrDefault(name => item.All(name).Skip(1).Any()) is { } repeated)
        {
            return InvalidData($"{repeated} occurs more than once in a component.");
        }

        if (item.All("ATTENDEE").Count() > CalendarLimits.MaxAttendees)
        {
            return new("max-attendees-per-instance", $"There are more than {CalendarLimits.MaxAttendees} attendees.");
        }

        var (start, end) = (item.Line("DTSTART"), item.Line(item.Name == "VTODO" ? "DUE" : "DTEND"));
        var error = item switch
        {
            _ when item.Children.Any(CalendarObject.IsItem) => $"{item.Name} contains another event or task.",
            { Name: "VEVENT" } when start is null && !isMessage => "The event has no DTSTART.",
            _ when end is not null && item.Name != "VFREEBUSY" && item.Line("DURATION") is { } duration
                && !(item.Name == "VEVENT" && IsZero(duration)) =>
                $"{end.Name} and DURATION must not occur together.",
            { Name: "VEVENT" } when calendar.ToUtc(end) < calendar.ToUtc(start) && CalendarTime.From(end)?.IsFloating
                == CalendarTime.From(start)?.IsFloating => "The event ends before it starts.",
            _ => null,
        };
        return error is null ? null : InvalidData(error);
    }

    /// <summary>Thunderbird has written DURATION:PT0S next to the DTEND of a moved instance. DTEND applies.</summary>
    private static bool IsZero(ContentLine duration) => CalendarTime.ParseDuration(duration.Value) is (0, { Ticks: 0 });

    private static ContentProblem? CheckRules(Component item, WorkBudget budget)
    {
        var lines = item.Lines.Where(line => line.Name is "RRULE" or "EXRULE").ToList();
        if (lines.Count > CalendarLimits.MaxRules)
        {
            return new("max-instances", $"A component has more than {CalendarLimits.MaxRules} recurrence rules.");
        }

        if (Recurrence.StartOf(item) is not { } start)
        {
            return null;
        }

        foreach (var line in lines)
        {
            var rule = RepeatRule.Parse(line.Value)!;
            var year = CalendarTime.AddDays(start.Local, 366);
            var end = rule.Until?.Local < year ? rule.Until.Value.Local : year;
            if (rule.Count > CalendarLimits.MaxInstances || (rule.IsDense
                && rule.Between(start, start.Local, end, budget).Skip(CalendarLimits.MaxInstances).Any()))
            {
                return new("max-instances",
                    $"The rule has a COUNT above {CalendarLimits.MaxInstances}, or as many instances in a year.");
            }

            // A weekday falls on 29 February at least once in 40 years.
            if (rule.MayBeEmpty
                && !rule.Between(start, start.Local, CalendarTime.AddDays(year, 40 * 366), budget, false).Any())
            {
                return InvalidData($"The rule \"{Excerpt(line.Value)}\" matches no date.");
            }
        }

        return null;
    }
}
