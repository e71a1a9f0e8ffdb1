using System.Buffers;
using System.Globalization;

namespace MailCluster.Shared.Text;

/// <summary>Parses sizes and durations as people type them. The result does not depend on the locale.</summary>
internal static class Quantity
{
    private const string SizePrefixes = "KMGTPE";

    /// <summary>Longer numbers could overflow <see cref="decimal"/> when they are multiplied by their unit.</summary>
    private const int DigitsMax = 24;

    private static readonly SearchValues<char> NumberCharacters = SearchValues.Create("0123456789.");

    /// <summary>
    /// Accepts "1048576", "512 bytes", "500M", "5GB", "5 GiB" and "1.5g". Every prefix is a power of 1024, with or
    /// without the "i". A fraction of a byte is dropped. A comma is refused, because "1,500M" has two readings.
    /// </summary>
    public static bool TryParseSize(string text, out long octets)
    {
        octets = 0;
        var rest = text.AsSpan().Trim();
        if (!TryTakeNumber(ref rest, out var number, out var hasPoint))
        {
            return false;
        }

        var unit = rest.ToString().ToUpperInvariant();
        var power = unit switch
        {
            "" or "B" or "BYTE" or "BYTES" or "OCTET" or "OCTETS" => hasPoint ? -1 : 0,
            [var prefix, .. "" or "B" or "I" or "IB"] when SizePrefixes.Contains(prefix) =>
                SizePrefixes.IndexOf(prefix) + 1,
            _ => -1,
        };
        if (power < 0 || number > (decimal)long.MaxValue / (1L << (10 * power)))
        {
            return false;
        }

        octets = (long)(number * (1L << (10 * power)));
        return octets > 0 || number == 0;
    }

    /// <summary>
    /// Accepts "90s", "1.5h", "30 days", "2w" and "1h30m". A year is 365 days. A number without a unit is refused, and
    /// so are months, which have no fixed length. "M" is refused because it could mean either minutes or months.
    /// </summary>
    public static bool TryParseDuration(string text, out TimeSpan duration)
    {
        duration = TimeSpan.Zero;
        var rest = text.AsSpan().Trim();
        do
        {
            if (!TryTakeNumber(ref rest, out var number, out _))
            {
                return false;
            }

            var end = rest.IndexOfAny(NumberCharacters) is >= 0 and var next ? next : rest.Length;
            var ticks = TicksOf(rest[..end].TrimEnd().ToString());
            if (ticks == 0 || number > (TimeSpan.MaxValue - duration).Ticks / ticks)
            {
                return false;
            }

            duration += TimeSpan.FromTicks((long)(number * ticks));
            rest = rest[end..];
        }
        while (!rest.IsEmpty);
        return true;
    }

    /// <summary>Returns 0 for an unknown unit.</summary>
    private static long TicksOf(string unit) => unit == "M" ? 0 : unit.ToLowerInvariant() switch
    {
        "ms" or "msec" or "msecs" or "millisecond" or "milliseconds" => TimeSpan.TicksPerMillisecond,
        "s" or "sec" or "secs" or "second" or "seconds" => TimeSpan.TicksPerSecond,
        "m" or "min" or "mins" or "minute" or "minutes" => TimeSpan.TicksPerMinute,
        "h" or "hr" or "hrs" or "hour" or "hours" => TimeSpan.TicksPerHour,
        "d" or "day" or "days" => TimeSpan.TicksPerDay,
        "w" or "week" or "weeks" => 7 * TimeSpan.TicksPerDay,
        "y" or "year" or "years" => 365 * TimeSpan.TicksPerDay,
        _ => 0,
    };

    /// <summary>Removes a decimal number, and the spaces after it, from the start of the text.</summary>
    private static bool TryTakeNumber(ref ReadOnlySpan<char> text, out decimal number, out bool hasPoint)
    {
        var digits = text.IndexOfAnyExcept(NumberCharacters) is >= 0 and var end ? text[..end] : text;
        text = text[digits.Length..].TrimStart();
        hasPoint = digits.Contains('.');
        number = 0;
        return digits.Length <= DigitsMax
            && decimal.TryParse(digits, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out number);
    }
}
