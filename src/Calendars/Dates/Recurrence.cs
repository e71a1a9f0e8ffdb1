using MailCluster.Calendars.Content;

namespace MailCluster.Calendars.Dates;

/// <summary>One instance of an event, task or journal entry. Its times are in UTC.</summary>
/// <param name="Source">The master or override that has its properties.</param>
/// <param name="Id">The original start in a series, or null if the component does not recur.</param>
internal readonly record struct Instance(Component Source, DateTime? Id, DateTime Start, DateTime End);

/// <summary>Computes the instances of a calendar object (RFC 5545 §3.8.5).</summary>
internal sealed class Recurrence
{
    private readonly CalendarObject _calendar;
    private readonly WorkBudget _budget = new();
    private readonly Dictionary<DateTime, Component> _overrides = [];

    // The overrides with RANGE=THISANDFUTURE, in order.
    private readonly List<(DateTime Id, Component Source)> _ranges = [];

    public Recurrence(CalendarObject calendar)
    {
        _calendar = calendar;
        foreach (var component in calendar.Components)
        {
            if (calendar.IdOf(component) is { } id && _overrides.TryAdd(id, component)
                && component.Line("RECURRENCE-ID")!.HasParameter("RANGE", "THISANDFUTURE"))
            {
                _ranges.Add((id, component));
            }
        }

        _ranges.Sort((a, b) => a.Id.CompareTo(b.Id));
    }

    public WorkBudget Budget => _budget;

    public static bool Recurs(Component component) => (component.Line("RRULE") ?? component.Line("RDATE")) is not null;

    /// <summary>A task without DTSTART recurs by its due date.</summary>
    public static CalendarTime? StartOf(Component component) =>
        CalendarTime.From(component.Line("DTSTART") ?? component.Line("DUE"));

    /// <summary>Returns the instances that a component describes. It includes all that touch the range.</summary>
    public IEnumerable<Instance> Of(Component component, TimeRange range)
    {
        if (StartOf(component) is not { } start)
        {
            return [];
        }

        var id = _calendar.IdOf(component);
        if (id is null && Recurs(component))
        {
            var end = _ranges.Count == 0 ? DateTime.MaxValue : _ranges[0].Id;
            return Series(component, range.End < end ? range : range with { End = end })
                .Where(instance => instance.Id < end && !_overrides.ContainsKey(instance.Id.Value));
        }

        if (id is null && _overrides.ContainsKey(_calendar.ToUtc(start)))
        {
            return [];
        }

        var own = At(component, start, id);
        var index = _ranges.FindIndex(other => other.Source == component);
        return index < 0 || _calendar.Master is not { } master ? [own] : Moved(master, index, own, range).Prepend(own);
    }

    /// <summary>Returns the instances of the master before any override, in no particular order.</summary>
    public IEnumerable<Instance> Series(Component master, TimeRange range)
    {
        if (StartOf(master) is not { } start)
        {
            yield break;
        }

        // Local times differ from UTC by less than a day.
        var first = At(master, start, null);
        var from = CalendarTime.AddDays(CalendarTime.Add(range.Start, -(first.End - first.Start).Duration()), -1);
        var to = CalendarTime.AddDays(range.End, 1);
        var (seen, excludedDays) = (new HashSet<DateTime>(), new HashSet<DateTime>());
        foreach (var (time, _) in Dates(master, "EXDATE"))
        {
            _ = time.IsDate || start.IsDate ? excludedDays.Add(time.Day) : seen.Add(Utc(time, start));
        }

        var hasExclusionRule = master.Line("EXRULE") is not null;
        var ruled = Rules(master, "RRULE", start, from, to)
            .Select(time => (start with { Local = time }, (string?)null));
        var times = Dates(master, "RDATE").Append((start, null)).Concat(ruled);
        foreach (var (written, period) in times)
        {
            var time = InSeries(written, start);
            var id = _calendar.ToUtc(time);
            if (!excludedDays.Contains(time.Local.Date) && seen.Add(id)
                && !(hasExclusionRule && Rules(master, "EXRULE", start, time.Local, time.Local).Any()))
            {
                var end = (period is null ? null : _calendar.EndOfPeriod(time, period)) ?? EndOf(master, time, id);
                yield return new(master, id, id, end);
            }
        }
    }

    /// <summary>Returns the values of RDATE or EXDATE, each with the text after "/" if it is a period.</summary>
    public IEnumerable<(CalendarTime Time, string? Period)> Dates(Component component, string name)
    {
        foreach (var line in component.All(name))
        {
            foreach (var value in line.Value.Split(','))
            {
                _budget.Spend(1);
                var parts = value.Split('/');
                if (CalendarTime.Parse(parts[0], line.Parameter("TZID")) is { } time)
                {
                    yield return (time, parts.ElementAtOrDefault(1));
                }
            }
        }
    }

    public Instance At(Component component, CalendarTime start, DateTime? id)
    {
        var utc = _calendar.ToUtc(start);
        return new(component, id, utc, EndOf(component, start, utc));
    }

    /// <summary>Gives a date or a floating time the form of the series' start, as some clients expect.</summary>
    public static CalendarTime InSeries(CalendarTime time, CalendarTime start) =>
        start.IsDate ? start with { Local = time.Day }
        : time.IsDate ? start with { Local = time.Local + start.Local.TimeOfDay }
        : time.IsFloating ? start with { Local = time.Local }
        : time;

    private DateTime Utc(CalendarTime time, CalendarTime start) => _calendar.ToUtc(InSeries(time, start));

    private IEnumerable<DateTime> Rules(Component master, string name, CalendarTime start, DateTime from, DateTime to)
    {
        foreach (var rule in master.All(name).Select(line => RepeatRule.Parse(line.Value)).OfType<RepeatRule>())
        {
            var until = rule.Until switch
            {
                null => to,
                { IsDate: true } date => CalendarTime.Add(date.Local, TimeSpan.FromSeconds(86399)),
                { IsUtc: true } utc when start.IsDate => utc.Day,
                { IsUtc: true } utc => _calendar.ZoneOf(start).ToLocal(utc.Local),
                { } local => local.Local,
            };
            foreach (var time in rule.Between(start, from, until < to ? until : to, _budget, name == "RRULE"))
            {
                yield return time;
            }
        }
    }

    /// <summary>DTEND gives every instance the same exact length, and DURATION the same nominal one.</summary>
    private DateTime EndOf(Component component, CalendarTime start, DateTime utc)
    {
        if (CalendarTime.From(component.Line(component.Name == "VTODO" ? "DUE" : "DTEND")) is { } end
            && StartOf(component) is { } first)
        {
            return start.IsDate
                ? _calendar.ToUtc(start with { Local = CalendarTime.Add(start.Local, end.Local - first.Local) })
                : CalendarTime.Add(utc, _calendar.ToUtc(end) - _calendar.ToUtc(first));
        }

        return (component.Line("DURATION") is { } duration ? _calendar.EndOfPeriod(start, duration.Value) : null)
            ?? (start.IsDate && component.Name != "VTODO" ? _calendar.EndOfPeriod(start, "P1D")!.Value : utc);
    }

    /// <summary>Returns the later instances that an override with RANGE=THISANDFUTURE moves (§3.8.4.4).</summary>
    private IEnumerable<Instance> Moved(Component master, int index, Instance own, TimeRange range)
    {
        var (id, source) = _ranges[index];
        var next = index + 1 < _ranges.Count ? _ranges[index + 1].Id : DateTime.MaxValue;
        var start = StartOf(source)!.Value;
        var zone = _calendar.ZoneOf(start);
        var shift = start.Local - zone.ToLocal(id);
        var original = new TimeRange(
            CalendarTime.Add(range.Start, -shift - (own.End - own.Start)), CalendarTime.Add(range.End, -shift));
        return Series(master, original with { End = original.End < next ? original.End : next })
            .Where(instance => instance.Id > id && instance.Id < next && !_overrides.ContainsKey(instance.Start))
            .Select(instance => At(
                source, start with { Local = CalendarTime.Add(zone.ToLocal(instance.Start), shift) }, instance.Id));
    }
}
