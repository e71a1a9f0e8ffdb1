using System.Globalization;

namespace MailCluster.Shared.Translations;

/// <summary>Handles the named placeholders of a text, such as {address}.</summary>
internal static class Placeholders
{
    /// <summary>Returns each name once and with its braces, in the order of the text.</summary>
    public static List<string> Of(string text) => [.. Split(text).Where(static (_, i) => i % 2 == 1).Distinct()];

    /// <summary>Returns the parts before, between and after the placeholders.</summary>
    public static string[] Around(string text) => [.. Split(text).Where(static (_, i) => i % 2 == 0)];

    /// <summary>Replaces all placeholders in one pass, so that a value may contain braces.</summary>
    public static string Fill(string text, List<string> names, object?[] values) => string.Concat(
        Split(text).Select(part => names.IndexOf(part) is >= 0 and var index && index < values.Length
            ? Convert.ToString(values[index], CultureInfo.InvariantCulture) : part));

    /// <summary>Recovers the values from a finished text. Returns null if the text has another wording.</summary>
    /// <param name="parts">The result of <see cref="Around"/> for a text with at least one placeholder.</param>
    public static string[]? Match(string[] parts, string text)
    {
        var (at, end) = (parts[0].Length, text.Length - parts[^1].Length);
        if (at > end || !text.StartsWith(parts[0], StringComparison.Ordinal)
            || !text.EndsWith(parts[^1], StringComparison.Ordinal))
        {
            return null;
        }

        List<string> values = [];
        foreach (var part in parts[1..^1])
        {
            var next = text.IndexOf(part, at, end - at, StringComparison.Ordinal);
            if (next < 0)
            {
                return null;
            }

            values.Add(text[at..next]);
            at = next + part.Length;
        }

        return [.. values, text[at..end]];
    }

    /// <summary>Returns plain text and placeholders in turn. The first and the last part are plain text.</summary>
    private static IEnumerable<string> Split(string text)
    {
        var at = 0;
        while (text.IndexOf('{', at) is >= 0 and var open && text.IndexOf('}', open) is >= 0 and var close)
        {
            yield return text[at..open];
            at = close + 1;
            yield return text[open..at];
        }

        yield return text[at..];
    }
}
