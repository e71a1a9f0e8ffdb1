using System.CommandLine;
using System.Globalization;
using MailCluster.Shared.Text;

namespace MailCluster.Admin.Commands;

/// <summary>Parses and formats times on the command line.</summary>
internal static class TimeText
{
    public const string Forms = "30m, 2h or 7d ago, 2026-12-18, or 2026-12-18T09:30 (UTC)";

    private static readonly TimeSpan AgoMax = TimeSpan.FromDays(100 * 366);

    /// <summary>"K" matches "Z", an offset, or nothing.</summary>
    private static readonly string[] Dates =
    [
        "yyyy-MM-dd", "yyyy-MM-dd'T'HH:mmK", "yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", "yyyy-MM-dd HH:mmK",
        "yyyy-MM-dd HH:mm:ss.FFFFFFFK",
    ];

    /// <summary>Accepts a date or a time, including every form that the commands print. The default is UTC.</summary>
    public static bool TryParseDate(string text, out DateTimeOffset time) => DateTimeOffset.TryParseExact(
        Without(text, " UTC"), Dates, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out time);

    /// <summary>Also accepts a duration before now, such as "2h" or "3 days ago".</summary>
    public static bool TryParse(string text, DateTimeOffset now, out DateTimeOffset time)
    {
        if (Quantity.TryParseDuration(Without(text, " ago"), out var ago) && ago <= AgoMax)
        {
            time = now - ago;
            return true;
        }

        return TryParseDate(text, out time);
    }

    public static string Write(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);

    public static string ForUrl(DateTimeOffset time) => time.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);

    /// <summary>Creates an option that takes a time in one of the <see cref="Forms"/>.</summary>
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

    /// <summary>Returns the value of a time option, or null if it was not given.</summary>
    public static DateTimeOffset? Value(ParseResult arguments, Option<string?> option) =>
        arguments.GetValue(option) is { } text && TryParse(text, TimeProvider.System.GetUtcNow(), out var time)
            ? time
            : null;

    private static string Without(string text, string suffix) =>
        (text = text.Trim()).EndsWith(suffix, StringComparison.OrdinalIgnoreCase) ? text[..^suffix.Length] : text;
}
