using System.Globalization;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Web.Components;

/// <summary>Writes numbers, sizes and times in the same way on every page.</summary>
internal static class Format
{
    public static string Number(long value) => value.ToString("N0", CultureInfo.InvariantCulture);

    public static string Size(long bytes) => StorageText.Size(bytes);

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

    public static string Time(DateTime utc, bool hasSeconds) =>
        utc.ToString(hasSeconds ? "yyyy-MM-dd HH:mm:ss" : "yyyy-MM-dd HH:mm", CultureInfo.InvariantCulture) + " UTC";
}
