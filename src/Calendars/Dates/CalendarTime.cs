using System.Globalization;
using MailCluster.Calendars.Content;

namespace MailCluster.Calendars.Dates;

/// <summary>A DATE or DATE-TIME value as it is written (RFC 5545 §3.3.4, §3.3.5).</summary>
internal readonly record struct CalendarTime(DateTime Local, bool IsDate, bool IsUtc, string? ZoneId)
{
    public bool IsFloating => !IsUtc && ZoneId is null;

    /// <summary>
    /// The day that this value names in an all-day series. Some clients write its local midnight in UTC, which is on
    /// the previous day east of Greenwich. The zone is unknown, so offsets from -10 to +13 hours are assumed.
    /// </summary>
    public DateTime Day => IsUtc && Local is { Hour: >= 11, Minute: 0 or 15 or 30 or 45, Second: 0 }
        ? AddDays(Local, 1).Date : Local.Date;

    public static CalendarTime Utc(DateTime time) => new(time, false, true, null);

    public static CalendarTime? From(ContentLine? line) =>
        line is null ? null : Parse(line.Value, line.Parameter("TZID"));

    public static CalendarTime? Parse(ReadOnlySpan<char> text, string? zoneId = null)
    {
        text = text.Trim();
        var utc = text is [.., 'Z' or 'z'];
        text = utc ? text[..^1] : text;
        var time = 0;
        if (text.Length is not (8 or 15) || !Digits(text[..8], out var date)
            || (text.Length == 15 && !(text[8] is 'T' or 't' && Digits(text[9..], out time))))
        {
            return null;
        }

        var (year, month, day) = (date / 10000, date / 100 % 100, date % 100);
        var (hour, minute, second) = (time / 10000, time / 100 % 100, time % 100);
        if (year < 1 || month is < 1 or > 12 || day < 1 || day > DateTime.DaysInMonth(year, month)
            || hour > 23 || minute > 59 || second > 60)
        {
            return null;
        }

        var local = new DateTime(year, month, day, hour, minute, Math.Min(second, 59), DateTimeKind.Unspecified);
        return text.Length == 8 ? new(local, true, false, null) : new(local, false, utc, utc ? null : zoneId);
    }

    /// <summary>Reads a DURATION (RFC 5545 §3.3.6). Days are nominal, and the rest is exact.</summary>
    public static (int Days, TimeSpan Time)? ParseDuration(ReadOnlySpan<char> text)
    {
        text = text.Trim();
        var sign = text is ['-', ..] ? -1 : 1;
        text = text is ['-' or '+', ..] ? text[1..] : text;
        if (text is not ['P' or 'p', _, ..])
        {
            return null;
        }

        var (days, seconds, number, inTime) = (0L, 0L, -1L, false);
        foreach (var c in text[1..])
        {
            var unit = char.ToUpperInvariant(c);
            if (char.IsAsciiDigit(c) && number < int.MaxValue)
            {
                number = (Math.Max(number, 0) * 10) + (c - '0');
            }
            else if (unit == 'T' && number < 0 && !inTime)
            {
                inTime = true;
            }
            else if (number >= 0 && (inTime ? unit is 'H' or 'M' or 'S' : unit is 'W' or 'D'))
            {
                days += number * unit switch { 'W' => 7, 'D' => 1, _ => 0 };
                seconds += number * unit switch { 'H' => 3600, 'M' => 60, 'S' => 1, _ => 0 };
                number = -1;
            }
            else
            {
                return null;
            }

            if (days + (seconds / 86400) > 3_700_000)
            {
                return null;
            }
        }

        return number >= 0 ? null : (sign * (int)days, TimeSpan.FromSeconds(sign * seconds));
    }

    /// <summary>Adds without overflow: the result stays within the years 1 to 9999.</summary>
    public static DateTime Add(DateTime time, TimeSpan span) =>
        new(Math.Clamp(time.Ticks + span.Ticks, 0, DateTime.MaxValue.Ticks), DateTimeKind.Unspecified);

    public static DateTime AddDays(DateTime time, int days) => Add(time, TimeSpan.FromDays(days));

    public ContentLine ToLine(string name) => IsDate
        ? ContentLine.Create(name, ToString(), new ContentParameter("VALUE", "DATE"))
        : ContentLine.Create(name, ToString(), ZoneId is null ? [] : [ContentParameter.Create("TZID", ZoneId)]);

    public override string ToString() => Local.ToString(
        IsDate ? "yyyyMMdd" : IsUtc ? "yyyyMMdd'T'HHmmss'Z'" : "yyyyMMdd'T'HHmmss", CultureInfo.InvariantCulture);

    private static bool Digits(ReadOnlySpan<char> text, out int number) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number);
}

/// <summary>A range of UTC times. It includes its start and excludes its end (RFC 4791 §9.9).</summary>
internal readonly record struct TimeRange(DateTime Start, DateTime End)
{
    public static TimeRange All => new(DateTime.MinValue, DateTime.MaxValue);

    public long StartSeconds => UnixSeconds(Start);

    public long EndSeconds => UnixSeconds(End);

    public static long UnixSeconds(DateTime utc) => (utc.Ticks - DateTime.UnixEpoch.Ticks) / TimeSpan.TicksPerSecond;

    /// <summary>Reads the attributes of CALDAV:time-range. One of them may be missing.</summary>
    public static bool TryParse(string? start, string? end, out TimeRange range)
    {
        var from = start is null ? CalendarTime.Utc(DateTime.MinValue) : CalendarTime.Parse(start);
        var to = end is null ? CalendarTime.Utc(DateTime.MaxValue) : CalendarTime.Parse(end);
        range = new(from?.Local ?? default, to?.Local ?? default);
        return (start ?? end) is not null && from is { IsUtc: true } && to is { IsUtc: true }
            && range.Start < range.End;
    }

    public bool Contains(DateTime time) => Start <= time && End > time;

    public bool Overlaps(DateTime start, DateTime end) => Start < end && End > start;
}
