using System.Globalization;
using System.Text;
using MailCluster.Calendars.Content;
using NodaTime;
using TimeZoneConverter;

namespace MailCluster.Calendars.Dates;

/// <summary>A time zone from the IANA database or from a VTIMEZONE.</summary>
internal abstract class CalendarZone
{
    private static readonly Lazy<HashSet<string>> _databaseIds =
        new(() => new(DateTimeZoneProviders.Tzdb.Ids, StringComparer.OrdinalIgnoreCase));

    public static CalendarZone Utc { get; } = new FixedZone(TimeSpan.Zero);

    /// <summary>
    /// Finds the zone of a TZID, or returns null. An IANA or Windows name comes before the file's definition, which
    /// often has only the rules of one year. Short names such as "EST" are ambiguous, so they come after it.
    /// </summary>
    public static CalendarZone? Find(string id, Component? definition)
    {
        id = id.Trim();
        if (id.Contains('/', StringComparison.Ordinal) && FromDatabase(id) is { } iana)
        {
            return iana;
        }

        return FromWindowsName(id) ?? (definition is null ? null : DefinedZone.From(definition))
            ?? FromDatabase(id) ?? FromPath(id) ?? FromDisplayName(id);
    }

    /// <summary>Reads CALDAV:timezone or CALDAV:calendar-timezone. Returns null if it is not valid.</summary>
    public static CalendarZone? FromCalendar(string text) =>
        ContentProblem.ReadSingle(Encoding.UTF8.GetBytes(text.Trim()), "VCALENDAR", out var root) is null
        && root.Children is [{ Name: "VTIMEZONE" } zone] && zone.Text("TZID") is { } id
            ? Find(id, zone)
            : null;

    /// <summary>Reads an offset such as "+0200", "-05:00" or "+01.00".</summary>
    public static TimeSpan? ParseOffset(string? text)
    {
        if (text?.Trim() is not ['+' or '-', .. var rest] signed)
        {
            return null;
        }

        var digits = rest.Replace(":", "", StringComparison.Ordinal).Replace(".", "", StringComparison.Ordinal);
        digits = digits.PadLeft(digits.Length + (digits.Length % 2), '0').PadRight(6, '0');
        return rest.Length > 0 && TimeSpan.TryParseExact(digits, "hhmmss", CultureInfo.InvariantCulture, out var offset)
            ? signed[0] == '-' ? -offset : offset
            : null;
    }

    public abstract TimeSpan OffsetAt(DateTime utc);

    public DateTime ToLocal(DateTime utc) => CalendarTime.Add(utc, OffsetAt(utc));

    /// <summary>
    /// A time that occurs twice means its first occurrence, and a time in a gap has the offset from before the gap
    /// (RFC 5545 §3.3.5).
    /// </summary>
    public DateTime ToUtc(DateTime local)
    {
        var before = OffsetAt(CalendarTime.AddDays(local, -1));
        var early = CalendarTime.Add(local, -before);
        var after = OffsetAt(early);
        var late = CalendarTime.Add(local, -after);
        return after == before || OffsetAt(late) != after ? early : late;
    }

    private static DatabaseZone? FromDatabase(string id) =>
        _databaseIds.Value.TryGetValue(id, out var name) ? new(DateTimeZoneProviders.Tzdb[name]) : null;

    private static DatabaseZone? FromWindowsName(string id) =>
        TZConvert.TryWindowsToIana(id, out var name) ? FromDatabase(name) : null;

    /// <summary>Reads names such as "/mozilla.org/20050126_1/Europe/Berlin" and "tzone://Microsoft/Utc".</summary>
    private static DatabaseZone? FromPath(string id)
    {
        var parts = id.Split('/');
        return Enumerable.Range(1, Math.Min(parts.Length, 3)).Reverse()
            .Select(count => FromDatabase(string.Join('/', parts[^count..])))
            .FirstOrDefault(zone => zone is not null);
    }

    /// <summary>
    /// Reads Outlook's names such as "(UTC+01:00) Amsterdam, Berlin", and offsets such as "GMT+0200".
    /// </summary>
    private static CalendarZone? FromDisplayName(string id)
    {
        var parts = id.TrimStart('(').Split(')', 2, StringSplitOptions.TrimEntries);
        if (parts[0] is not (['U', 'T', 'C', ..] or ['G', 'M', 'T', ..])
            || (parts[0].Length == 3 ? TimeSpan.Zero : ParseOffset(parts[0][3..])) is not { } offset)
        {
            return null;
        }

        if (parts is not [_, { Length: > 0 } places] || places.StartsWith("Coordinated", StringComparison.Ordinal))
        {
            return new FixedZone(offset);
        }

        // The offset alone says nothing about summer time, so one of the places must be known and have this offset.
        return places.Split([',', '/', ';', ':'], 12, StringSplitOptions.TrimEntries).Prepend(places)
            .Select(place => TZConvert.TryRailsToIana(place, out var name) ? FromDatabase(name) : null)
            .FirstOrDefault(zone => zone?.StandardOffset == offset);
    }

    private sealed class FixedZone(TimeSpan offset) : CalendarZone
    {
        public override TimeSpan OffsetAt(DateTime utc) => offset;
    }

    private sealed class DatabaseZone(DateTimeZone zone) : CalendarZone
    {
        /// <summary>The lower of the winter and summer offsets under the zone's latest rules.</summary>
        public TimeSpan StandardOffset => Offset.Min(
            zone.GetUtcOffset(Instant.FromUtc(2100, 1, 1, 0, 0)),
            zone.GetUtcOffset(Instant.FromUtc(2100, 7, 1, 0, 0))).ToTimeSpan();

        public override TimeSpan OffsetAt(DateTime utc) =>
            zone.GetUtcOffset(Instant.FromUnixTimeSeconds(TimeRange.UnixSeconds(utc))).ToTimeSpan();
    }
}
