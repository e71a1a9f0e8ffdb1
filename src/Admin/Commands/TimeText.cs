using System.CommandLine;
using System.Globalization;

namespace MailCluster.Frontend.Commands;

/// <summary>Times as an administrator writes them: a date, a time of UTC, or how long ago.</summary>
internal static class TimeText
{
    public const string Forms = "30m, 2h or 7d ago, or 2026-12-18, or 2026-12-18T09:30 (UTC)";

    private static readonly string[] Dates =
        ["yyyy-MM-dd", "yyyy-MM-dd'T'HH:mm", "yyyy-MM-dd'T'HH:mm:ss", "yyyy-MM-dd HH:mm", "yyyy-MM-dd HH:mm:ss"];

    /// <summary>A date or a time, not how long ago.</summary>
    public static bool TryParseDate(string text, out DateTimeOffset time) =>
        DateTimeOffset.TryParseExact(
            text, Dates, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out time)
        || DateTimeOffset.TryParseExact(
            text, "yyyy-MM-dd'T'HH:mm:ssK", CultureInfo.InvariantCulture, DateTimeStyles.None, out time);

    public static bool TryParse(string text, DateTimeOffset now, out DateTimeOffset time)
    {
        if (TryParseDate(text, out time))
        {
            return true;
        }

        var minutes = text.Length == 0 ? 0 : text[^1] switch { 'm' => 1, 'h' => 60, 'd' => 24 * 60, _ => 0 };
        if (minutes == 0
            || !int.TryParse(text.AsSpan(0, text.Length - 1), NumberStyles.None, CultureInfo.InvariantCulture,
                out var count)
            || (long)count * minutes > 100L * 366 * 24 * 60)
        {
            return false;
        }

        time = now.AddMinutes(-(long)count * minutes);
        return true;
    }

    public static string Write(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);

    public static string ForUrl(DateTimeOffset time) => time.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);

    /// <summary>An option that takes such a time.</summary>
    public static Option<string?> Option(string name, string description)
    {
        var option = new Option<string?>(name) { Description = $"{description}: {Forms}" };
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var token] && !TryParse(token.Value, TimeProvider.System.GetUtcNow(), out _))
            {
                result.AddError($"{name} takes {Forms}, not \"{token.Value}\".");
            }
        });
        return option;
    }

    /// <summary>Of such an option; null: it was not given.</summary>
    public static DateTimeOffset? Value(ParseResult arguments, Option<string?> option) =>
        arguments.GetValue(option) is { } text && TryParse(text, TimeProvider.System.GetUtcNow(), out var time)
            ? time
            : null;
}
