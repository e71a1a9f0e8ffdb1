using System.Globalization;
using MailCluster.Calendars.Content;
using MailCluster.Calendars.Dates;

namespace MailCluster.Calendars;

/// <summary>
/// The tests of CALDAV:time-range (RFC 4791 §9.9). Each can throw <see cref="CalendarLimitException"/>.
/// </summary>
internal static class TimeRangeMatching
{
    public static bool Overlaps(this CalendarObject calendar, TimeRange range) =>
        calendar.Components.Any(item => calendar.Overlaps(item, range));

    /// <summary>Tests the instances that one component describes. A VALARM needs its parent.</summary>
    public static bool Overlaps(
        this CalendarObject calendar, Component component, TimeRange range, Component? parent = null) =>
        component.Name switch
        {
            "VALARM" => (parent ?? calendar.Components.FirstOrDefault(item => item.Children.Contains(component)))
                is { } owner && CalendarObject.IsItem(owner) && Triggers(calendar, component, owner, range),
            "VFREEBUSY" => calendar.ToUtc(component.Line("DTSTART")) is { } start
                && calendar.ToUtc(component.Line("DTEND")) is { } end
                    ? range.Start <= end && range.End > start
                    : component.All("FREEBUSY").SelectMany(calendar.Periods).Any(p => range.Overlaps(p.Start, p.End)),
            "VTODO" when Recurrence.StartOf(component) is null => UndatedTaskOverlaps(calendar, component, range),
            "VEVENT" or "VTODO" or "VJOURNAL" => calendar.Instances(component, range).Any(),
            _ => false,
        };

    /// <summary>Tests a date property, with its effective value in each instance.</summary>
    public static bool Overlaps(this CalendarObject calendar, Component component, string property, TimeRange range)
    {
        if (!CalendarObject.IsItem(component) || property is not ("DTSTART" or "DTEND" or "DUE"))
        {
            return component.All(property).Select(CalendarTime.From).Any(value => value is { } time
                && (time.ZoneId is null || calendar.FindZone(time.ZoneId) is not null)
                && range.Contains(calendar.ToUtc(time)));
        }

        var isEnd = property == (component.Name == "VTODO" ? "DUE" : "DTEND");
        return (component.Line(property) ?? (isEnd ? component.Line("DURATION") : null)) is not null
            && calendar.Recurrence.Of(component, range).Any(one => range.Contains(isEnd ? one.End : one.Start));
    }

    /// <summary>Returns the instances of a component that overlap the range.</summary>
    public static IEnumerable<Instance> Instances(this CalendarObject calendar, Component item, TimeRange range) =>
        calendar.Recurrence.Of(item, range).Where(instance => Overlaps(instance, range));

    public static bool Overlaps(Instance instance, TimeRange range)
    {
        var (item, _, start, end) = instance;
        if (item.Name != "VTODO")
        {
            return end > start ? range.Overlaps(start, end) : range.Contains(start);
        }

        return (item.Line("DTSTART"), item.Line("DURATION"), item.Line("DUE")) switch
        {
            (null, _, _) => range.Start < end && range.End >= end,
            (_, not null, _) => range.Start <= end && (range.End > start || range.End >= end),
            (_, _, not null) => (range.Start < end || range.Start <= start) && (range.End > start || range.End >= end),
            _ => range.Contains(start),
        };
    }

    /// <summary>Returns the periods of a FREEBUSY property.</summary>
    public static IEnumerable<TimeRange> Periods(this CalendarObject calendar, ContentLine line)
    {
        foreach (var period in line.Value.Split(','))
        {
            if (period.Split('/') is [var from, var to] && CalendarTime.Parse(from) is { } start
                && calendar.EndOfPeriod(start, to) is { } end)
            {
                yield return new(calendar.ToUtc(start), end);
            }
        }
    }

    private static bool UndatedTaskOverlaps(CalendarObject calendar, Component task, TimeRange range) =>
        (calendar.ToUtc(task.Line("COMPLETED")), calendar.ToUtc(task.Line("CREATED"))) switch
        {
            ({ } completed, { } created) => (range.Start <= created || range.Start <= completed)
                && (range.End >= created || range.End >= completed),
            ({ } completed, null) => range.Start <= completed && range.End >= completed,
            (null, { } created) => range.End > created,
            _ => true,
        };

    private static bool Triggers(CalendarObject calendar, Component alarm, Component parent, TimeRange range)
    {
        if (alarm.Line("TRIGGER") is not { } trigger)
        {
            return false;
        }

        _ = int.TryParse(alarm.Text("REPEAT"), NumberStyles.None, CultureInfo.InvariantCulture, out var repeat);
        var pause = Math.Max(Length(alarm.Line("DURATION"))?.Ticks ?? 0, 0);
        var repeating = TimeSpan.FromTicks((long)Math.Min((double)pause * repeat, DateTime.MaxValue.Ticks));
        if (Length(trigger) is not { } offset)
        {
            return calendar.ToUtc(trigger) is { } time && Matches(time);
        }

        var fromEnd = trigger.HasParameter("RELATED", "END");
        var shifted = new TimeRange(
            CalendarTime.Add(CalendarTime.Add(range.Start, -offset), -repeating), CalendarTime.Add(range.End, -offset));
        return calendar.Recurrence.Of(parent, shifted)
            .Any(instance => Matches(CalendarTime.Add(fromEnd ? instance.End : instance.Start, offset)));

        bool Matches(DateTime first)
        {
            var skipped = pause == 0 || first >= range.Start ? 0 : ((range.Start - first).Ticks + pause - 1) / pause;
            return skipped <= repeat && range.Contains(CalendarTime.Add(first, TimeSpan.FromTicks(skipped * pause)));
        }

        static TimeSpan? Length(ContentLine? line) =>
            CalendarTime.ParseDuration(line?.Value) is var (days, time) ? TimeSpan.FromDays(days) + time : null;
    }
}
