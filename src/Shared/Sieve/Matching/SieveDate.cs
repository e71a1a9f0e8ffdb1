using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;
using MailCluster.Shared.Mime;

namespace MailCluster.Shared.Sieve.Matching;

/// <summary>An instant and a zone for the date tests (RFC 5260 §4).</summary>
/// <param name="Offset">Minutes east of UTC. It may exceed the 14 hours that DateTimeOffset allows.</param>
internal readonly partial record struct SieveDate(DateTimeOffset Instant, int Offset)
{
    public static readonly ImmutableArray<string> Parts =
    [
        "year", "month", "day", "date", "julian", "hour", "minute", "second", "time", "iso8601", "std11", "zone",
        "weekday",
    ];

    private const int LengthMax = 200;
    private static readonly DateTimeOffset JulianStart = new(1858, 11, 17, 0, 0, 0, TimeSpan.Zero);

    /// <summary>Reads a field that is a date, or that ends with a semicolon and a date.</summary>
    public static SieveDate? Parse(string field)
    {
        var text = FieldText.WithoutComments(field);
        text = FieldText.Trim(text.AsSpan(text.LastIndexOf(';') + 1));
        if (text.Length > LengthMax || DateAndTime().Match(text) is not { Success: true } match)
        {
            return null;
        }

        int Number(string name) => match.Groups[name].Success
            ? int.Parse(match.Groups[name].ValueSpan, CultureInfo.InvariantCulture) : 0;

        // RFC 5322 §4.3 explains years with two or three digits.
        var year = Number("year");
        year += match.Groups["year"].Length == 4 ? 0 : year < 50 ? 2000 : 1900;
        var written = string.Create(
            CultureInfo.InvariantCulture,
            $"{Number("day")} {match.Groups["month"]} {year} {Number("hour")}:{Number("minute")}");
        return year is >= 1900 and < 9999 && Number("second") <= 60 && ParseZone(match.Groups["zone"].Value) is { } zone
            && DateTimeOffset.TryParseExact(
                written, "d MMM yyyy H:m", CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var clock)
            ? new(clock.AddSeconds(Math.Min(Number("second"), 59)).AddMinutes(-zone), zone)
            : null;
    }

    /// <summary>Reads "+hhmm" or "-hhmm".</summary>
    public static int? ParseOffset(string zone) =>
        zone is ['+' or '-', _, _, < '6', _]
        && int.TryParse(zone.AsSpan(1), NumberStyles.None, CultureInfo.InvariantCulture, out var digits)
            ? (zone[0] == '-' ? -1 : 1) * ((digits / 100 * 60) + (digits % 100))
            : null;

    /// <param name="part">One of <see cref="Parts"/>.</param>
    public string Format(string part)
    {
        var clock = Instant.ToUniversalTime().AddMinutes(Offset);
        var zone = $"{(Offset < 0 ? '-' : '+')}{Math.Abs(Offset) / 60:00}{Math.Abs(Offset) % 60:00}";
        string Clock(string format) => clock.ToString(format, CultureInfo.InvariantCulture);
        return part switch
        {
            "year" => Clock("yyyy"),
            "month" => Clock("MM"),
            "day" => Clock("dd"),
            "date" => Clock("yyyy-MM-dd"),
            "julian" => (clock - JulianStart).Days.ToString(CultureInfo.InvariantCulture),
            "hour" => Clock("HH"),
            "minute" => Clock("mm"),
            "second" => Clock("ss"),
            "time" => Clock("HH:mm:ss"),
            "iso8601" => Clock("yyyy-MM-dd'T'HH:mm:ss") + (Offset == 0 ? "Z" : zone.Insert(3, ":")),
            "std11" => Clock("ddd, dd MMM yyyy HH:mm:ss ") + zone,
            "zone" => zone,
            _ => ((int)clock.DayOfWeek).ToString(CultureInfo.InvariantCulture),
        };
    }

    /// <summary>RFC 5322 §4.3 defines these names, and reads any other as UTC.</summary>
    private static int? ParseZone(string zone) => RawText.Upper(zone) switch
    {
        ['+' or '-', ..] => ParseOffset(zone),
        "EDT" => -4 * 60,
        "EST" or "CDT" => -5 * 60,
        "CST" or "MDT" => -6 * 60,
        "MST" or "PDT" => -7 * 60,
        "PST" => -8 * 60,
        _ => 0,
    };

    [GeneratedRegex(
        @"\A(?:[A-Za-z]{3}\s*,\s*)?(?<day>[0-9]{1,2})\s+(?<month>[A-Za-z]{3})\s+(?<year>[0-9]{2,4})\s+"
        + @"(?<hour>[0-9]{1,2}):(?<minute>[0-9]{2})(?::(?<second>[0-9]{2}))?\s*(?<zone>[+-][0-9]{4}|[A-Za-z]*)\z")]
    private static partial Regex DateAndTime();
}
