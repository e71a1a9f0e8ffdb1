using System.Globalization;
using System.Text;

namespace MailCluster.Import;

/// <summary>
/// Parses the line before each mbox message (RFC 4155), such as "From sender Fri Jul 8 12:08:34 2011". Some programs
/// reorder the parts of the date, add a time zone, or use the format of RFC 5322 §3.3 or ISO 8601.
/// </summary>
internal static class MboxPostmark
{
    /// <param name="line">The line, with or without its line ending.</param>
    /// <param name="date">The date. UTC is assumed if the line has no offset.</param>
    public static bool TryParse(ReadOnlySpan<byte> line, out DateTimeOffset date)
    {
        date = default;
        if (!line.StartsWith("From "u8))
        {
            return false;
        }

        // The date may be followed by a comment, or by the name of the sending UUCP host (RFC 976 §2.4).
        var text = Encoding.Latin1.GetString(line["From ".Length..]).Trim();
        var comment = text.EndsWith(')') ? text.LastIndexOf('(') : -1;
        comment = comment >= 0 ? comment : text.LastIndexOf(" remote from ", StringComparison.Ordinal);
        text = comment >= 0 ? text[..comment] : text;

        // Parse from the end, because the sender may contain words that look like parts of a date.
        var words = text.Split([' ', '\t', ','], StringSplitOptions.RemoveEmptyEntries);
        var parts = new DateParts();
        for (var at = words.Length - 1; at >= 0 && parts.TryTake(words[at]); at--)
        {
        }

        return parts.TryJoin(out date);
    }

    /// <summary>
    /// Returns true if a time of day follows the sender. This detects dates in an unknown language or order.
    /// </summary>
    public static bool HasTime(ReadOnlySpan<byte> line) =>
        Encoding.Latin1.GetString(line).Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).Skip(2)
            .Any(DateParts.IsTime);

    private sealed class DateParts
    {
        private static readonly string[] Days = ["sun", "mon", "tue", "wed", "thu", "fri", "sat"];

        private static readonly string[] Months =
            ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];

        private static readonly string[] Times = ["H:m:s", "H:m", "H:m:s.FFFFFFF"];
        private static readonly string[] Dates = ["yyyy-M-d", "yyyy/M/d", "d.M.yyyy"];

        private int _year;
        private int _month;
        private int _day;
        private TimeOnly? _time;
        private TimeSpan? _offset;
        private string? _weekday;
        private string? _zone;
        private string? _half;

        /// <summary>
        /// Returns false if the word is not part of a date, or repeats a part that was already found.
        /// </summary>
        public bool TryTake(string word)
        {
            // Once the date is complete, only the day of the week can come between it and the sender.
            if (_year > 0 && _month > 0 && _day > 0 && _time is not null)
            {
                return IsWeekday(word) && Set(ref _weekday, word);
            }

            // ISO 8601 joins the date and time in one word, and the offset may be attached to the time.
            if (word.IndexOf('T', StringComparison.Ordinal) is > 7 and var between && char.IsAsciiDigit(word[^2]))
            {
                return TryTake(word[(between + 1)..]) && TryTake(word[..between]);
            }

            if (word.Length > 5 && word.LastIndexOfAny(['+', '-']) is > 2 and var sign
                && (word.Contains(':', StringComparison.Ordinal) || char.IsAsciiLetter(word[0])))
            {
                return TryTakeOffset(word[sign..]) && TryTake(word[..sign]);
            }

            return char.IsAsciiLetter(word[0]) ? TryTakeName(word.TrimEnd('.')) : TryTakeNumber(word);
        }

        public static bool IsTime(string word) => TryReadTime(word, out _);

        public bool TryJoin(out DateTimeOffset date)
        {
            date = default;
            if (_time is not { } time || _year < 1900 || _month == 0 || _day < 1
                || _day > DateTime.DaysInMonth(_year, _month))
            {
                return false;
            }

            var hours = _half is null ? 0 : (_half == "PM" ? 12 : 0) - (time.Hour == 12 ? 12 : 0);
            date = new DateTimeOffset(new DateOnly(_year, _month, _day), time.AddHours(hours), _offset ?? default);
            return true;
        }

        /// <summary>Treats a leap second as second 59.</summary>
        private static bool TryReadTime(string word, out TimeOnly time) => TimeOnly.TryParseExact(
            word.EndsWith(":60", StringComparison.Ordinal) ? $"{word[..^2]}59" : word.TrimEnd('Z'), Times,
            CultureInfo.InvariantCulture, DateTimeStyles.None, out time);

        private static bool Set<T>(ref T part, T value)
        {
            var isFirst = EqualityComparer<T>.Default.Equals(part, default);
            part = isFirst ? value : part;
            return isFirst;
        }

        private static bool IsWeekday(string word) =>
            word.Length >= 3 && word.All(char.IsAsciiLetter) && Days.Contains(word[..3].ToLowerInvariant());

        private bool TryTakeName(string word)
        {
            var beginning = word[..Math.Min(word.Length, 3)].ToLowerInvariant();
            var month = Array.IndexOf(Months, beginning) + 1;
            return word switch
            {
                "AM" or "PM" => Set(ref _half, word),
                _ when word.Any(letter => !char.IsAsciiLetter(letter)) => false,
                _ when month > 0 => Set(ref _month, month),
                _ when IsWeekday(word) => Set(ref _weekday, word),
                _ => word.Length <= 5 && word.All(char.IsAsciiLetterUpper)
                    && (word == "DST" || Set(ref _zone, word)),
            };
        }

        private bool TryTakeNumber(string word)
        {
            if (word[0] is '+' or '-')
            {
                return TryTakeOffset(word);
            }

            if (TryReadTime(word, out var time))
            {
                return Set(ref _time, time);
            }

            if (DateOnly.TryParseExact(word, Dates, CultureInfo.InvariantCulture, DateTimeStyles.None, out var date))
            {
                return Set(ref _year, date.Year) && Set(ref _month, date.Month) && Set(ref _day, date.Day);
            }

            return int.TryParse(word, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                && (word.Length == 4 ? Set(ref _year, number) : word.Length <= 2 && Set(ref _day, number));
        }

        /// <summary>Parses +hhmm or +hh:mm.</summary>
        private bool TryTakeOffset(string word)
        {
            var digits = word[1..].Replace(":", "", StringComparison.Ordinal);
            return digits.Length == 4
                && int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out var zone)
                && zone <= 1400 && zone % 100 < 60
                && Set(ref _offset, new TimeSpan(zone / 100, zone % 100, 0) * (word[0] == '-' ? -1 : 1));
        }
    }
}
