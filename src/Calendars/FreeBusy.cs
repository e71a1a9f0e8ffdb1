using MailCluster.Calendars.Content;
using MailCluster.Calendars.Dates;

namespace MailCluster.Calendars;

/// <summary>Collects the busy times of calendar objects within a range (RFC 4791 §7.10).</summary>
internal sealed class FreeBusy(TimeRange range)
{
    public const string ProductId = "-//MailCluster//Calendar//EN";

    private const int MaxPeriods = 200_000;

    private readonly List<(string Type, TimeRange Period)> _periods = [];

    /// <summary>The periods in order. Those of one FBTYPE that touch each other are joined.</summary>
    public IEnumerable<(string Type, TimeRange Period)> Periods
    {
        get
        {
            var joined = new List<(string Type, TimeRange Period)>();
            foreach (var (type, period) in _periods.OrderBy(p => p.Type, StringComparer.Ordinal)
                .ThenBy(p => p.Period.Start))
            {
                if (joined is not [.., var last] || last.Type != type || last.Period.End < period.Start)
                {
                    joined.Add((type, period));
                }
                else if (period.End > last.Period.End)
                {
                    joined[^1] = (type, last.Period with { End = period.End });
                }
            }

            return joined.OrderBy(p => p.Period.Start);
        }
    }

    /// <summary>The number of periods before they are joined.</summary>
    public int Count => _periods.Count;

    public static string Format(TimeRange period) => $"{CalendarTime.Utc(period.Start)}/{CalendarTime.Utc(period.End)}";

    /// <param name="isOwner">Recognizes the owner's ATTENDEE line. A declined invitation takes no time.</param>
    /// <exception cref="CalendarLimitException">The range has too many instances.</exception>
    public void Add(CalendarObject calendar, Func<ContentLine, bool>? isOwner = null)
    {
        foreach (var item in calendar.Components)
        {
            foreach (var line in item.Name == "VFREEBUSY" ? item.All("FREEBUSY") : [])
            {
                foreach (var period in calendar.Periods(line))
                {
                    Add(line.Parameter("FBTYPE")?.ToUpperInvariant() ?? "BUSY", period.Start, period.End);
                }
            }

            var answer = isOwner is null ? null : item.All("ATTENDEE").FirstOrDefault(isOwner);
            if (item.Name != "VEVENT" || item.Has("TRANSP", "TRANSPARENT") || item.Has("STATUS", "CANCELLED")
                || answer?.HasParameter("PARTSTAT", "DECLINED") == true)
            {
                continue;
            }

            var tentative = item.Has("STATUS", "TENTATIVE")
                || answer?.Parameter("PARTSTAT")?.ToUpperInvariant() is "TENTATIVE" or "NEEDS-ACTION";
            foreach (var instance in calendar.Instances(item, range))
            {
                Add(tentative ? "BUSY-TENTATIVE" : "BUSY", instance.Start, instance.End);
            }
        }
    }

    /// <summary>Returns a VCALENDAR with one VFREEBUSY.</summary>
    public Component ToCalendar(DateTimeOffset now)
    {
        var busy = new Component("VFREEBUSY").Add("UID", Guid.NewGuid().ToString())
            .Add(CalendarTime.Utc(now.UtcDateTime).ToLine("DTSTAMP"))
            .Add(CalendarTime.Utc(range.Start).ToLine("DTSTART")).Add(CalendarTime.Utc(range.End).ToLine("DTEND"));
        foreach (var (type, period) in Periods)
        {
            busy.Add(ContentLine.Create("FREEBUSY", Format(period), ContentParameter.Create("FBTYPE", type)));
        }

        return new Component("VCALENDAR").Add("VERSION", "2.0").Add("PRODID", ProductId).Add(busy);
    }

    private void Add(string type, DateTime start, DateTime end)
    {
        if (type == "FREE" || start >= end || !range.Overlaps(start, end))
        {
            return;
        }

        if (_periods.Count == MaxPeriods)
        {
            throw new CalendarLimitException();
        }

        _periods.Add((type, new(start > range.Start ? start : range.Start, end < range.End ? end : range.End)));
    }
}
