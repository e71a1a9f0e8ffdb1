using MailCluster.Calendars.Dates;


namespace MailCluster.Calendars;

/// <summary>Computes the times between which all instances of an object lie, for the index of a calendar.</summary>
internal static class CalendarBounds
{
    public static (long First, long Last) Of(CalendarObject calendar)
    {
        var (first, last, floats) = (DateTime.MaxValue, DateTime.MinValue, false);
        foreach (var item in calendar.Components)
        {
            if (item.Name == "VFREEBUSY" || Recurrence.StartOf(item) is not { } start
                || item.Line("RECURRENCE-ID")?.Parameter("RANGE") is not null)
            {
                return (TimeRange.All.StartSeconds, TimeRange.All.EndSeconds);
            }

            floats |= start.IsFloating || CalendarTime.From(item.Line("DTEND") ?? item.Line("DUE"))?.IsFloating == true;
            var own = calendar.Recurrence.At(item, start, null);
            Include(own.Start, own.End);
            var length = (own.End - own.Start).Duration() + TimeSpan.FromDays(2);
            foreach (var (written, period) in calendar.Recurrence.Dates(item, "RDATE"))
            {
                var time = Recurrence.InSeries(written, start);
                var utc = calendar.ToUtc(time);
                Include(utc, calendar.EndOfPeriod(time, period ?? "") ?? CalendarTime.Add(utc, length));
            }

            foreach (var rule in item.All("RRULE").Select(line => RepeatRule.Parse(line.Value)).OfType<RepeatRule>())
            {
                var end = rule.Until?.Local ?? (rule.Count is null
                    ? DateTime.MaxValue
                    : rule.Between(start, start.Local, DateTime.MaxValue, calendar.Recurrence.Budget)
                        .LastOrDefault(start.Local));
                Include(own.Start, CalendarTime.Add(end, length));
            }
        }

        var margin = floats ? 86400 : 0;
        return (TimeRange.UnixSeconds(first) - margin, TimeRange.UnixSeconds(last) + margin);

        void Include(params ReadOnlySpan<DateTime> times)
        {
            foreach (var time in times)
            {
                (first, last) = (time < first ? time : first, time > last ? time : last);
            }
        }
    }
}
