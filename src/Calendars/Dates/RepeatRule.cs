using System.Globalization;
using Ical.Net;
using Ical.Net.DataTypes;
using Ical.Net.Evaluation;

namespace MailCluster.Calendars.Dates;

/// <summary>
/// An RRULE (RFC 5545 §3.3.10), evaluated in local time. Ical.Net selects the days, and this class guards it. The
/// library gets no time zone, starts near the requested range and always has an end. Frequencies below a day are
/// stepped here, because the library cannot be stopped while it searches for their next instance.
/// </summary>
internal sealed class RepeatRule
{
    private static readonly string[] _frequencies =
        ["SECONDLY", "MINUTELY", "HOURLY", "DAILY", "WEEKLY", "MONTHLY", "YEARLY"];

    private static readonly string[] _weekdays = ["SU", "MO", "TU", "WE", "TH", "FR", "SA"];

    // The library overflows when a period reaches past the year 9999.
    private static readonly DateTime _horizon = new(9990, 1, 1, 0, 0, 0, DateTimeKind.Unspecified);

    private int[] _seconds = [], _minutes = [], _hours = [], _monthDays = [], _yearDays = [], _weeks = [];
    private int[] _months = [], _positions = [];
    private (int Ordinal, DayOfWeek Day)[] _days = [];
    private DayOfWeek _weekStart = DayOfWeek.Monday;
    private Frequency? _frequency;
    private int _interval = 1;

    private enum Frequency
    {
        Secondly, Minutely, Hourly, Daily, Weekly, Monthly, Yearly,
    }

    public int? Count { get; private set; }

    public CalendarTime? Until { get; private set; }

    public bool IsYearly => _frequency == Frequency.Yearly;

    /// <summary>Whether the rule can have more than one instance in a day.</summary>
    public bool IsDense => _frequency < Frequency.Daily || _hours.Length > 1 || _minutes.Length > 1
        || _seconds.Length > 1;

    /// <summary>Whether the rule selects days in a way that may never match, such as 30 February.</summary>
    public bool MayBeEmpty => _monthDays.Length + _yearDays.Length + _weeks.Length + _positions.Length > 0
        || _months.Length > 0;

    /// <summary>Returns null if the rule is malformed, or uses a calendar other than the Gregorian.</summary>
    public static RepeatRule? Parse(string text)
    {
        var rule = new RepeatRule();
        const StringSplitOptions Options = StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries;
        foreach (var part in text.ToUpperInvariant().Split(';', Options))
        {
            if (part.Split('=') is not [var name, var value] || !rule.Read(name, value))
            {
                return null;
            }
        }

        var ordinals = rule._days.Any(day => day.Ordinal != 0);
        return rule._frequency switch
        {
            null => null,
            < Frequency.Monthly when ordinals => null,
            not Frequency.Yearly when rule._weeks.Length > 0 => null,
            Frequency.Daily or Frequency.Weekly or Frequency.Monthly when rule._yearDays.Length > 0 => null,
            Frequency.Weekly when rule._monthDays.Length > 0 => null,
            _ => rule,
        };
    }

    /// <summary>
    /// Returns the local times from <paramref name="from"/> to <paramref name="to"/>, both included, in order. It
    /// applies COUNT. The caller applies UNTIL, which needs the time zone.
    /// </summary>
    /// <param name="countsStart">Whether DTSTART counts as an instance even if it does not match the rule.</param>
    public IEnumerable<DateTime> Between(
        CalendarTime start, DateTime from, DateTime to, WorkBudget budget, bool countsStart = true)
    {
        to = to < _horizon ? to : _horizon;
        var first = Count is null && from > start.Local ? from : start.Local;
        if (first > to || from > to)
        {
            yield break;
        }

        var (left, isFirst) = (Count ?? int.MaxValue, countsStart);
        foreach (var time in _frequency < Frequency.Daily
            ? WithinDays(start, first, to, budget)
            : OnDays(start, first, to, budget))
        {
            budget.Spend(1);
            if (time < start.Local)
            {
                continue;
            }

            left -= isFirst && time != start.Local ? 2 : 1;
            isFirst = false;
            if (time > to || left < 0)
            {
                yield break;
            }

            if (time >= from)
            {
                yield return time;
            }

            if (left == 0)
            {
                yield break;
            }
        }
    }

    private static bool Numbers(string text, int min, int max, out int[] numbers)
    {
        numbers = [.. text.Split(',').Select(part => Number(part) ?? int.MinValue).Distinct().Order()];
        return numbers[0] >= min && numbers[^1] <= max && (min >= 0 || !numbers.Contains(0));
    }

    private static int? Number(string text) =>
        int.TryParse(text, NumberStyles.Integer, CultureInfo.InvariantCulture, out var number) ? number : null;

    private static bool Allows(int[] values, int value) => values.Length == 0 || values.Contains(value);

    private static bool Allows(int[] values, int day, int length) =>
        Allows(values, day) || values.Contains(day - length - 1);

    private static int[] Or(int[] values, int fallback) => values.Length > 0 ? values : [fallback];

    private bool Read(string name, string value)
    {
        switch (name)
        {
            case "FREQ":
                _frequency = (Frequency)Array.IndexOf(_frequencies, value);
                return _frequency >= 0;
            case "WKST":
                _weekStart = (DayOfWeek)Array.IndexOf(_weekdays, value);
                return _weekStart >= 0;
            case "BYDAY":
                _days = [.. value.Split(',', StringSplitOptions.TrimEntries).Select(Weekday).Distinct()];
                return _days.All(day => day.Day >= 0 && day.Ordinal is >= -53 and <= 53);
            default:
                return name switch
                {
                    "UNTIL" => (Until = CalendarTime.Parse(value)) is not null,
                    "COUNT" => (Count = Number(value)) > 0,
                    "INTERVAL" => (_interval = Number(value) ?? 0) > 0,
                    "BYSECOND" => Numbers(value, 0, 60, out _seconds),
                    "BYMINUTE" => Numbers(value, 0, 59, out _minutes),
                    "BYHOUR" => Numbers(value, 0, 23, out _hours),
                    "BYMONTHDAY" => Numbers(value, -31, 31, out _monthDays),
                    "BYYEARDAY" => Numbers(value, -366, 366, out _yearDays),
                    "BYWEEKNO" => Numbers(value, -53, 53, out _weeks),
                    "BYMONTH" => Numbers(value, 1, 12, out _months),
                    "BYSETPOS" => Numbers(value, -366, 366, out _positions),
                    "RSCALE" => value == "GREGORIAN",
                    "SKIP" => value == "OMIT",
                    _ => name.StartsWith("X-", StringComparison.Ordinal),
                };
        }

        static (int Ordinal, DayOfWeek Day) Weekday(string text) => (
            text.Length > 2 ? Number(text[..^2]) ?? int.MaxValue : 0,
            (DayOfWeek)Array.IndexOf(_weekdays, text[Math.Max(text.Length - 2, 0)..]));
    }

    private IEnumerable<DateTime> OnDays(CalendarTime start, DateTime from, DateTime to, WorkBudget budget)
    {
        int[] times = start.IsDate ? [0] : [.. Times(start.Local, 86400)];
        budget.Spend(times.Length);
        if (_positions.Length == 0 || times.Length == 1)
        {
            return Days(start.Local.Date, from.Date, to.Date, _positions, budget)
                .SelectMany(day => times.Select(time => day.AddSeconds(time)));
        }

        // BYSETPOS counts the times of all days in a period, so the days must start with a whole period.
        return Periods(Days(start.Local.Date, from.Date, CalendarTime.AddDays(to.Date, 366), null, budget))
            .SelectMany(days => Positions(days.Count * times.Length)
                .Select(index => days[index / times.Length].AddSeconds(times[index % times.Length])));
    }

    /// <summary>Groups days by their period. It reads no further than needed, because a rule may have no end.</summary>
    private IEnumerable<List<DateTime>> Periods(IEnumerable<DateTime> days)
    {
        var period = new List<DateTime>();
        foreach (var day in days)
        {
            if (period.Count > 0 && PeriodOf(day) != PeriodOf(period[0]))
            {
                yield return period;
                period = [];
            }

            period.Add(day);
        }

        yield return period;
    }

    /// <summary>Returns the offsets in seconds that the rule expands a period of this length to.</summary>
    private IEnumerable<int> Times(DateTime start, int period) =>
        from hour in period > 3600 ? Or(_hours, start.Hour) : [0]
        from minute in period > 60 ? Or(_minutes, start.Minute) : [0]
        from second in period > 1 ? Or(_seconds, start.Second) : [0]
        select (hour * 3600) + (minute * 60) + Math.Min(second, 59);

    private IEnumerable<int> Positions(int count) => _positions.Select(at => at > 0 ? at - 1 : count + at)
        .Where(index => index >= 0 && index < count).Distinct().Order();

    /// <summary>Numbers the days, weeks, months or years since the year 1.</summary>
    private long PeriodOf(DateTime day) => _frequency switch
    {
        Frequency.Yearly => day.Year,
        Frequency.Monthly => (day.Year * 12) + day.Month,
        Frequency.Weekly => ((day.Ticks / TimeSpan.TicksPerDay) + 8 - (int)_weekStart) / 7,
        _ => day.Ticks / TimeSpan.TicksPerDay,
    };

    /// <summary>Returns the days of the rule, including some before <paramref name="from"/>.</summary>
    /// <param name="positions">BYSETPOS, or null to get all days of the first period too.</param>
    private IEnumerable<DateTime> Days(DateTime start, DateTime from, DateTime to, int[]? positions, WorkBudget budget)
    {
        // Whole intervals are skipped. The week of BYWEEKNO can lie in a neighbouring year, so those are not.
        var periods = _weeks.Length > 0 ? 0 : (int)((PeriodOf(from) - PeriodOf(start)) / _interval * _interval);
        var seed = _frequency switch
        {
            Frequency.Yearly => start.AddYears(periods),
            Frequency.Monthly => start.AddMonths(periods),
            _ => start.AddDays(periods * (_frequency == Frequency.Weekly ? 7L : 1)),
        };
        while ((periods > 0 || positions is null) && seed > DateTime.MinValue
            && PeriodOf(seed.AddDays(-1)) == PeriodOf(seed))
        {
            seed = seed.AddDays(-1);
        }

        // A period costs steps whether or not it has an instance.
        var cost = (_frequency switch { Frequency.Yearly => 60, Frequency.Monthly => 10, _ => 2 })
            + ((_days.Length + _monthDays.Length + _yearDays.Length + _weeks.Length) * (IsYearly ? 12 : 1));
        var options = new EvaluationOptions { MaxUnmatchedIncrementsLimit = CalendarLimits.MaxSteps / 10 / cost };

        // The library skips a period if the seed's day in it lies after UNTIL, so UNTIL lies a whole period later.
        var margin = _frequency switch { Frequency.Yearly => 373, Frequency.Monthly => 31, _ => 7 };
        var evaluator = new RecurrencePatternEvaluator(ToLibrary(start, to.AddDays(margin), positions ?? []));
        using var days = evaluator.Evaluate(new CalDateTime(DateOnly.FromDateTime(seed)), null, options)
            .GetEnumerator();
        for (var (last, isFirst) = (seed, true); ; isFirst = false)
        {
            var day = Next(days) is { } next && next <= to ? next : (DateTime?)null;
            var reached = Math.Min((PeriodOf(day ?? to) - PeriodOf(last)) / _interval,
                options.MaxUnmatchedIncrementsLimit.Value);
            budget.Spend(3 + (Math.Max(reached, 0) * cost));
            if (day is null)
            {
                yield break;
            }

            // The library repeats the days of a week that BYWEEKNO names twice, such as 52 and -1.
            if (isFirst || day > last)
            {
                yield return last = day.Value;
            }
        }
    }

    private static DateTime? Next(IEnumerator<Period> days)
    {
        try
        {
            return days.MoveNext() ? days.Current.StartTime.Value : null;
        }
        catch (Exception e) when (e is EvaluationException or ArgumentException or OverflowException)
        {
            // The rule has no further day within the search limit, or its next day lies after the year 9999.
            return null;
        }
    }

    private RecurrenceRule ToLibrary(DateTime start, DateTime to, int[] positions)
    {
        // The library would take what the rule leaves open from the seed, which is no longer DTSTART.
        var open = _days.Length + _monthDays.Length + _yearDays.Length == 0;
        var byWeekday = open && (_frequency == Frequency.Weekly || _weeks.Length > 0);
        var byMonthDay = open && !byWeekday && _frequency >= Frequency.Monthly;

        // A yearly rule with BYMONTHDAY and without BYMONTH or BYDAY stays in the month of its start.
        var byMonth = IsYearly && (byMonthDay || (_monthDays.Length > 0 && _weeks.Length + _yearDays.Length == 0));
        return new()
        {
            Frequency = _frequency switch
            {
                Frequency.Yearly => FrequencyType.Yearly,
                Frequency.Monthly => FrequencyType.Monthly,
                Frequency.Weekly => FrequencyType.Weekly,
                _ => FrequencyType.Daily,
            },
            Interval = Math.Min(_interval, 4_000_000),
            Until = new CalDateTime(DateOnly.FromDateTime(to)),
            FirstDayOfWeek = _weekStart,
            ByDay = byWeekday
                ? [new WeekDay(start.DayOfWeek)]
                : [.. _days.Select(day => day.Ordinal == 0 ? new WeekDay(day.Day) : new WeekDay(day.Day, day.Ordinal))],
            ByMonthDay = byMonthDay ? [start.Day] : [.. _monthDays],
            ByMonth = [.. !byMonth || _months.Length > 0 || _days.Any(day => day.Ordinal != 0) ? _months
                : _days.Length > 0 ? Enumerable.Range(1, 12) : [start.Month]],
            ByYearDay = [.. _yearDays],
            ByWeekNo = [.. _weeks],
            BySetPosition = [.. positions],
        };
    }

    private IEnumerable<DateTime> WithinDays(CalendarTime start, DateTime from, DateTime to, WorkBudget budget)
    {
        var period = _frequency switch { Frequency.Hourly => 3600, Frequency.Minutely => 60, _ => 1 };
        int[] times = [.. Times(start.Local, period)];
        times = _positions.Length == 0 ? times : [.. Positions(times.Length).Select(index => times[index])];
        var step = (long)period * _interval;
        var origin = Seconds(start.Local) / period * period;
        for (var at = origin + ((Seconds(from) - origin) / step * step); at <= Seconds(to);)
        {
            budget.Spend(1);
            var time = new DateTime(at * TimeSpan.TicksPerSecond, DateTimeKind.Unspecified);
            var skip = !AllowsDay(time) ? 86400
                : !Allows(_hours, time.Hour) ? 3600
                : period <= 60 && !Allows(_minutes, time.Minute) ? 60
                : period == 1 && !Allows(_seconds, time.Second) ? 1 : 0;
            foreach (var offset in skip == 0 ? times : [])
            {
                yield return time.AddSeconds(offset);
            }

            var next = skip == 0 ? at + 1 : ((at / skip) + 1) * skip;
            at += (next - at + step - 1) / step * step;
        }

        static long Seconds(DateTime time) => time.Ticks / TimeSpan.TicksPerSecond;
    }

    private bool AllowsDay(DateTime day) => Allows(_months, day.Month)
        && Allows(_monthDays, day.Day, DateTime.DaysInMonth(day.Year, day.Month))
        && Allows(_yearDays, day.DayOfYear, DateTime.IsLeapYear(day.Year) ? 366 : 365)
        && (_days.Length == 0 || _days.Contains((0, day.DayOfWeek)));
}
