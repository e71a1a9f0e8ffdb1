using System.Globalization;
using static MailCluster.Web.Hosting.PageText;

namespace MailCluster.Web.Components;

/// <summary>Writes numbers, sizes and times in the same way on every page.</summary>
internal static class Format
{
    public static string Number(long value) => PageLanguage.Number(value);

    public static string Size(long bytes) => PageLanguage.Size(bytes);

    /// <summary>
    /// Writes a size for a form field. It is never rounded, so that saving the form does not change it.
    /// </summary>
    public static string ExactSize(long bytes) => (bytes % (1L << 30), bytes % (1L << 20), bytes % 1024) switch
    {
        (0, _, _) => FormattableString.Invariant($"{bytes >> 30} GiB"),
        (_, 0, _) => FormattableString.Invariant($"{bytes >> 20} MiB"),
        (_, _, 0) => FormattableString.Invariant($"{bytes >> 10} KiB"),
        _ => $"{Digits(bytes)} bytes",
    };

    /// <summary>Writes a number without separators, for a form field.</summary>
    public static string Digits(long value) => value.ToString(CultureInfo.InvariantCulture);

    /// <summary>Returns "1 user" or "2 users".</summary>
    public static string Count(long value, string one, string? many = null) =>
        $"{Number(value)} {(value == 1 ? one : many ?? one + "s")}";

    /// <summary>Returns 1500 as "1.5k", for the axis of a chart.</summary>
    public static string Short(long value) => value switch
    {
        >= 1_000_000 => string.Create(CultureInfo.InvariantCulture, $"{value / 1e6:0.#}M"),
        >= 1000 => string.Create(CultureInfo.InvariantCulture, $"{value / 1e3:0.#}k"),
        _ => Number(value),
    };

    public static string Percent(double share) => string.Create(CultureInfo.InvariantCulture, $"{share * 100:0.##}%");

    public static string Time(DateTime utc, bool hasSeconds) => PageLanguage.Date(new(utc.Ticks, TimeSpan.Zero))
        + utc.ToString(hasSeconds ? " HH:mm:ss" : " HH:mm", CultureInfo.InvariantCulture) + " UTC";
}
