using NodaTime;

namespace MailCluster.Admin.Accounts.AutoReplies;

/// <summary>Converts between instants and local time. It does not need the time zone files of the system.</summary>
internal sealed class LocalDays(DateTimeZone zone)
{
    public const string Hint = "Use a name from the IANA database, such as Europe/Berlin.";

    /// <summary>The zones to choose from. Former names are included, because some browsers report them.</summary>
    public static IEnumerable<string> Names => DateTimeZoneProviders.Tzdb.Ids
        .Where(static id => id.Contains('/') && !id.StartsWith("Etc/", StringComparison.Ordinal)).Prepend("UTC");

    /// <summary>Returns UTC for null, and null for an unknown name.</summary>
    public static LocalDays? Find(string? name) => name is null ? new(DateTimeZone.Utc)
        : DateTimeZoneProviders.Tzdb.GetZoneOrNull(name) is { } found ? new(found) : null;

    /// <summary>A time that the clocks skip moves forward, and one that they repeat is the earlier one.</summary>
    public DateTimeOffset ToInstant(DateTime local) => local.Year is 1 or 9999 ? new(local.Ticks, TimeSpan.Zero)
        : zone.AtLeniently(LocalDateTime.FromDateTime(local)).ToInstant().ToDateTimeOffset();

    /// <summary>The first and the last year stay in UTC, because an offset could leave the range of dates.</summary>
    public DateTime ToLocal(DateTimeOffset time) => time.UtcDateTime.Year is 1 or 9999 ? time.UtcDateTime
        : Instant.FromDateTimeOffset(time).InZone(zone).ToDateTimeUnspecified();
}
