using System.Globalization;

namespace MailCluster.Shared.Imap;

/// <summary>Reads the dates of SEARCH and APPEND (RFC 9051 §9).</summary>
internal static class ImapDates
{
    private static readonly string[] Months =
        ["JAN", "FEB", "MAR", "APR", "MAY", "JUN", "JUL", "AUG", "SEP", "OCT", "NOV", "DEC"];

    /// <summary>Reads "1-Feb-1994".</summary>
    public static bool TryReadDate(string text, out DateOnly date)
    {
        var isRead = TryReadDay(text, out var day);
        date = day.GetValueOrDefault();
        return isRead && day is not null;
    }

    /// <summary>
    /// Reads "17-Jul-1996 02:44:25 -0700". Migration tools copy these values from Date fields, so a leap second, any
    /// offset, a zone name and a comment are accepted. An unknown zone counts as UTC (RFC 5322 §4.3).
    /// </summary>
    /// <param name="date">Null if the syntax is valid but the date does not exist, such as 31 February.</param>
    public static bool TryReadDateTime(string text, out DateTimeOffset? date)
    {
        date = null;
        if (text.Split(' ', 4, StringSplitOptions.RemoveEmptyEntries) is not [var dayText, var timeText, .. var rest]
            || !TryReadDay(dayText, out var day) || timeText.Split(':') is not [var hours, var minutes, var seconds]
            || !TryReadNumber(hours, 2, out var hour) || !TryReadNumber(minutes, 2, out var minute)
            || !TryReadNumber(seconds, 2, out var second))
        {
            return false;
        }

        if (day is not null && hour < 24 && minute < 60 && second <= 60)
        {
            var offset = OffsetMinutes(rest is [var zone, ..] ? zone : "");
            var ticks = (day.Value.DayNumber * TimeSpan.TicksPerDay)
                + new TimeSpan(hour, minute - offset, Math.Min(second, 59)).Ticks;
            date = ticks >= 0 && ticks <= DateTimeOffset.MaxValue.Ticks ? new(ticks, TimeSpan.Zero) : null;
        }

        return true;
    }

    /// <param name="date">Null if the date does not exist.</param>
    private static bool TryReadDay(string text, out DateOnly? date)
    {
        date = null;
        if (text.Split('-') is not [var days, var name, { Length: 4 } years] || !TryReadNumber(days, 2, out var day)
            || !TryReadNumber(years, 4, out var year)
            || Array.IndexOf(Months, name.ToUpperInvariant()) + 1 is not (> 0 and var month))
        {
            return false;
        }

        date = year > 0 && day > 0 && day <= CultureInfo.InvariantCulture.Calendar.GetDaysInMonth(year, month)
            ? new DateOnly(year, month, day) : null;
        return true;
    }

    private static int OffsetMinutes(string zone)
    {
        if (zone is ['+' or '-', .. var rest])
        {
            // The grammar requires "+0130", but "+01:30", "+1:30" and "+01" occur too.
            var digits = string.Concat(rest.Where(static each => each != ':').TakeWhile(char.IsAsciiDigit));
            var number = TryReadNumber(digits, 4, out var read) ? read : 0;
            var minutes = digits.Length <= 2 ? number * 60 : (number / 100 * 60) + (number % 100);
            return zone[0] == '-' ? -minutes : minutes;
        }

        return 60 * zone.ToUpperInvariant() switch
        {
            "EDT" => -4,
            "EST" or "CDT" => -5,
            "CST" or "MDT" => -6,
            "MST" or "PDT" => -7,
            "PST" => -8,
            _ => 0,
        };
    }

    private static bool TryReadNumber(string text, int digitsMax, out int number) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out number) && text.Length <= digitsMax;
}
