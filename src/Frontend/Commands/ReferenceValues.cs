using System.Globalization;
using System.Text.RegularExpressions;
using MailCluster.Admin.Filters.Quarantine;
using MailCluster.Frontend.Options;

namespace MailCluster.Frontend.Commands;

/// <summary>
/// Words the ranges and defaults of settings for docs/configuration.md, with units such as "30d" and "8MiB". The texts
/// of <see cref="OptionDefinition"/> keep their released form, because "upgrade check" parses them.
/// </summary>
internal static partial class ReferenceValues
{
    private static readonly string LargestNumber = OptionText.Write(int.MaxValue);
    private static readonly string[] SizeUnits = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];

    public static string Allowed(OptionDefinition definition)
    {
        var range = Range().Match(definition.Allowed);
        if (!range.Success)
        {
            return definition.Allowed;
        }

        var min = range.Groups["min"].Value;
        var max = range.Groups["max"].Value;
        var rest = range.Groups["rest"].Value;
        return definition.Kind switch
        {
            "duration" => $"a duration from {Duration(min)} to {Duration(max)}{rest}",
            "octets" => SizeRange(Number(min), Number(max)) + rest,
            "number" when max == LargestNumber => $"a whole number of at least {min}{rest}",
            _ => definition.Allowed,
        };
    }

    public static string Default(OptionDefinition definition) => definition.Kind switch
    {
        "duration" => ClockTime().Replace(definition.Default, static time => Duration(time.Value)),
        "octets" when definition.Default != "null" => $"\"{Size(Number(definition.Default))}\"",
        "number" when definition.Default == LargestNumber => "the largest whole number",
        _ => definition.Default,
    };

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private static string SizeRange(long min, long max) => max switch
    {
        long.MaxValue => $"a size of at least {Size(min)}",
        int.MaxValue => $"a size from {Size(min)} to below {Size(max + 1)}",
        _ => $"a size from {Size(min)} to {Size(max)}",
    };

    /// <summary>Uses the largest unit that divides the size, so the text is exact.</summary>
    private static string Size(long bytes)
    {
        var unit = 0;
        while (bytes != 0 && bytes % 1024 == 0)
        {
            bytes /= 1024;
            unit++;
        }

        return OptionText.Write(bytes) + SizeUnits[unit];
    }

    private static string Duration(string text)
    {
        var time = TimeSpan.Parse(text, CultureInfo.InvariantCulture);
        if (time == TimeSpan.Zero)
        {
            return "0s";
        }

        if (time.Milliseconds != 0)
        {
            return $"{OptionText.Write((long)time.TotalMilliseconds)}ms";
        }

        return KeepForText.Write(time);
    }

    [GeneratedRegex(@" from (?<min>[-\d.:]+) to (?<max>[\d.:]+)(?<rest>.*)$")]
    private static partial Regex Range();

    [GeneratedRegex(@"(\d+\.)?\d\d:\d\d:\d\d(\.\d+)?")]
    private static partial Regex ClockTime();
}
