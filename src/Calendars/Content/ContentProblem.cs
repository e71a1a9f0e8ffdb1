using System.Buffers;
using System.Text.Unicode;

namespace MailCluster.Calendars.Content;

/// <summary>
/// The reason why data is refused. <paramref name="Precondition"/> is the name of an XML element in the CalDAV or
/// CardDAV namespace (RFC 4791 §5.3.2.1, RFC 6352 §6.3.2.1, RFC 6638 §3.2.4).
/// </summary>
internal sealed record ContentProblem(string Precondition, string Message)
{
    private static readonly SearchValues<byte> _controls = SearchValues.Create(
        [.. Enumerable.Range(0, 32).Where(c => c is not ('\t' or '\r' or '\n')).Select(c => (byte)c)]);

    public static ContentProblem InvalidData(string message) => new("valid-calendar-data", message);

    public static ContentProblem InvalidResource(string message) => new("valid-calendar-object-resource", message);

    /// <summary>Shortens a user's text for a message, and removes its control characters.</summary>
    public static string Excerpt(string text) =>
        string.Concat(text.Take(60).Select(c => char.IsControl(c) || char.IsSurrogate(c) ? '?' : c));

    /// <summary>Reads data that must be exactly one well-formed component of this name, in UTF-8.</summary>
    /// <returns>The description of the first error, or null.</returns>
    public static string? ReadSingle(ReadOnlyMemory<byte> data, string name, out Component root)
    {
        root = null!;
        if (data.Span is [0xFF, 0xFE, ..] or [0xFE, 0xFF, ..] or [0, not 0, 0, ..] or [not 0, 0, not 0, 0, ..])
        {
            return "The data is in UTF-16. Save it as UTF-8.";
        }

        if (data.Span.ContainsAny(_controls))
        {
            return "The data contains a control character.";
        }

        if (HasTooManyLines(data.Span))
        {
            return $"The data has more than {CalendarLimits.MaxLines} lines.";
        }

        var roots = ContentReader.Parse(data, out var hasStrayText);
        if (roots is not [var single] || single.Name != name || hasStrayText)
        {
            return $"The data must be exactly one {name}.";
        }

        root = single;
        return root.FindProblem() ?? (Utf8.IsValid(data.Span) || IsUtf8(root) ? null : "The data is not in UTF-8.");
    }

    public static bool HasTooManyLines(ReadOnlySpan<byte> data) => data.Count((byte)':') > CalendarLimits.MaxLines * 4
        || Math.Max(data.Count((byte)'\n'), data.Count((byte)'\r')) > CalendarLimits.MaxLines;

    // A fold may split a character (RFC 5545 §3.1), which is valid again after unfolding.
    private static bool IsUtf8(Component component) =>
        component.Children.All(IsUtf8) && component.Lines.All(line => line.IsUtf8);
}
