using System.Globalization;
using System.Text.RegularExpressions;
using MailCluster.Frontend.Options;
using MailCluster.Shared.Text;

namespace MailCluster.Frontend.Upgrades;

/// <summary>Judges a value by the text in which a release has described the allowed values of its key.</summary>
/// <param name="text">The <see cref="OptionDefinition.Allowed"/> of that release.</param>
internal sealed partial class AllowedValues(string text)
{
    private delegate bool TryParse(string value, out long number);

    /// <summary>False if the text has neither a range nor a list of words. Such a key accepts any value here.</summary>
    public bool HasRule => Words().IsMatch(text) || Range().IsMatch(text);

    public bool AcceptsNull => text.Contains("or null", StringComparison.Ordinal);

    public bool Accepts(string value)
    {
        if (AcceptsNull && value.Equals("unlimited", StringComparison.OrdinalIgnoreCase))
        {
            return true;
        }

        if (Words().Match(text) is { Success: true } words)
        {
            return words.Groups["words"].Value.Split(", ").Contains(value, StringComparer.OrdinalIgnoreCase);
        }

        if (Range().Match(text) is { Success: true } range)
        {
            return IsInRange(value, range);
        }

        return true;
    }

    public override string ToString() => text;

    private static bool IsInRange(string value, Match range)
    {
        TryParse parse = range.Groups["unit"].Value switch
        {
            "a whole number" => TryParseNumber,
            "a number of bytes" => TryParseSize,
            _ => TryParseDuration,
        };
        return parse(value, out var number)
            && parse(range.Groups["min"].Value, out var min) && number >= min
            && parse(range.Groups["max"].Value, out var max) && number <= max;
    }

    private static bool TryParseNumber(string value, out long number) =>
        long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out number);

    private static bool TryParseSize(string value, out long bytes) =>
        TryParseNumber(value, out bytes) || Quantity.TryParseSize(value, out bytes);

    private static bool TryParseDuration(string value, out long ticks)
    {
        var isValid = OptionText.TryDuration(value, out var duration);
        ticks = duration.Ticks;
        return isValid;
    }

    [GeneratedRegex(@"^(one|a list) of (?<words>[^ ,]+(, [^ ,]+)*)$")]
    private static partial Regex Words();

    [GeneratedRegex(@"^(?<unit>.+) from (?<min>[^ ]+) to (?<max>[^ ,]+)")]
    private static partial Regex Range();
}
