using System.Globalization;
using MailCluster.Shared.Text;

namespace MailCluster.LoadTest.Scenarios;

/// <summary>Parses and formats durations from 1 ms to 24 h, such as "500ms", "90s", "2m" and "1h".</summary>
public static class DurationText
{
    public static bool TryParse(string text, out TimeSpan duration)
    {
        var isValid = Quantity.TryParseDuration(text, out var read) && read.TotalSeconds is >= 0.001 and <= 86_400;
        duration = isValid ? read : default;
        return isValid;
    }

    public static string Say(TimeSpan duration) => duration.TotalSeconds switch
    {
        < 1 => string.Create(CultureInfo.InvariantCulture, $"{duration.TotalMilliseconds:0.#} ms"),
        < 120 => string.Create(CultureInfo.InvariantCulture, $"{duration.TotalSeconds:0.#} s"),
        < 7200 => string.Create(CultureInfo.InvariantCulture, $"{duration.TotalMinutes:0.#} min"),
        _ => string.Create(CultureInfo.InvariantCulture, $"{duration.TotalHours:0.#} h"),
    };
}
