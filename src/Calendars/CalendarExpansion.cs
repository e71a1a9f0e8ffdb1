using MailCluster.Calendars.Content;
using MailCluster.Calendars.Dates;

namespace MailCluster.Calendars;

/// <summary>The forms of CALDAV:calendar-data that depend on a time range (RFC 4791 §9.6.5 to §9.6.7).</summary>
internal static class CalendarExpansion
{
    /// <summary>Returns one component per instance in the range, with times in UTC and without rules.</summary>
    /// <exception cref="CalendarLimitException">The result would be too large.</exception>
    public static Component Expand(this CalendarObject calendar, TimeRange range)
    {
        var result = calendar.Root.Clone();
        result.RemoveChildren(_ => true);
        var (instances, size) = (new List<Instance>(), 0L);
        foreach (var item in calendar.Components)
        {
            if (item.Name == "VFREEBUSY" || Recurrence.StartOf(item) is null)
            {
                _ = calendar.Overlaps(item, range) ? result.Add(item.Clone()) : null;
                continue;
            }

            var itemSize = item.Size;
            foreach (var instance in calendar.Instances(item, range))
            {
                instances.Add(instance);
                if (instances.Count > CalendarLimits.MaxInstances
                    || (size += itemSize) > CalendarLimits.MaxExpandedSize)
                {
                    throw new CalendarLimitException();
                }
            }
        }

        foreach (var instance in instances.OrderBy(instance => instance.Start))
        {
            result.Add(calendar.ToComponent(instance, inUtc: true));
        }

        return result;
    }

    /// <summary>Writes an instance as a component of its own. Dates and floating times keep their form.</summary>
    public static Component ToComponent(this CalendarObject calendar, Instance instance, bool inUtc)
    {
        var item = instance.Source.Clone();
        var start = Recurrence.StartOf(item)!.Value;
        item.RemoveLines(line => line.Name is "RRULE" or "RDATE" or "EXRULE" or "EXDATE");
        item.Edit("DTSTART", line => Write(line.Name, start, instance.Start));
        var endName = item.Name == "VTODO" ? "DUE" : "DTEND";
        if (CalendarTime.From(item.Line(endName)) is { } end)
        {
            item.Set(Write(endName, end, instance.End));
        }
        else if (item.Line("DURATION") is { } duration && !start.IsFloating
            && calendar.EndOfPeriod(CalendarTime.Utc(instance.Start), duration.Value) != instance.End)
        {
            // The instance is an RDATE period, or a change of the clocks falls into it.
            item.Replace(duration, Write(endName, start, instance.End));
        }

        if (instance.Id is { } id)
        {
            var form = Recurrence.StartOf(calendar.Master ?? item) ?? start;
            item.Set(Write("RECURRENCE-ID", form, id));
        }

        return item;

        ContentLine Write(string name, CalendarTime form, DateTime utc) => (inUtc && !form.IsFloating
            ? CalendarTime.Utc(utc)
            : form with { Local = calendar.ZoneOf(form).ToLocal(utc) }).ToLine(name);
    }

    /// <summary>Returns the master and the overrides whose current or original time overlaps the range.</summary>
    public static Component LimitRecurrenceSet(this CalendarObject calendar, TimeRange range)
    {
        var result = calendar.Root.Clone();
        result.RemoveChildren(child => CalendarObject.IsItem(child) && calendar.IdOf(child) is not null);
        foreach (var item in calendar.Components)
        {
            if (calendar.IdOf(item) is { } id && (calendar.Overlaps(item, range) || Affects(item, id)))
            {
                result.Add(item.Clone());
            }
        }

        return result;

        bool Affects(Component item, DateTime id) => item.Line("RECURRENCE-ID")!.Parameter("RANGE") is not null
            ? id < range.End
            : TimeRangeMatching.Overlaps(
                calendar.Recurrence.At(calendar.Master ?? item, CalendarTime.Utc(id), id), range);
    }

    /// <summary>Returns the object with only the FREEBUSY periods that overlap the range.</summary>
    public static Component LimitFreeBusySet(this CalendarObject calendar, TimeRange range)
    {
        var result = calendar.Root.Clone();
        foreach (var item in result.Children.Where(child => child.Name == "VFREEBUSY"))
        {
            item.Edit("FREEBUSY", line => line.WithValue(string.Join(',', calendar.Periods(line)
                .Where(period => range.Overlaps(period.Start, period.End)).Select(FreeBusy.Format))));
            item.RemoveLines(line => line is { Name: "FREEBUSY", Value: "" });
        }

        return result;
    }
}
