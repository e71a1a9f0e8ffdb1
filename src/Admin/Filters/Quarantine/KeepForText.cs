using System.Globalization;

namespace MailCluster.Admin.Filters.Quarantine;

/// <summary>Writes a duration as an administrator would type it.</summary>
internal static class KeepForText
{
    /// <summary>Uses the largest unit that divides the duration, such as "30d" or "90m".</summary>
    public static string Write(TimeSpan time)
    {
        var seconds = (long)time.TotalSeconds;
        var (size, unit) = seconds % 86_400 == 0 ? (86_400, 'd') : seconds % 3600 == 0 ? (3600, 'h')
            : seconds % 60 == 0 ? (60, 'm') : (1, 's');
        return string.Create(CultureInfo.InvariantCulture, $"{seconds / size}{unit}");
    }
}
