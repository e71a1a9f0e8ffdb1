using System.Buffers;

namespace MailCluster.Shared.Mime;

/// <summary>
/// A field with parameters, such as Content-Type (RFC 2045 §5.1) or Content-Disposition (RFC 2183 §2), split without
/// validation. A malformed parameter is kept and does not affect the others.
/// </summary>
/// <param name="Value">The text before the parameters, without quotes and comments.</param>
/// <param name="Parameters">
/// The parameters in their original order, without quotes. RFC 2231 continuations and encodings are not resolved.
/// </param>
internal sealed record ContentField(string Value, IReadOnlyList<(string Name, string Value)> Parameters)
{
    private static readonly SearchValues<char> NameEnds = SearchValues.Create(" \t;,=\"()/");

    /// <param name="field">The unfolded value.</param>
    public static ContentField Parse(string field)
    {
        var parameters = new List<(string, string)>();
        var rest = field.AsSpan();
        var value = FieldText.WithoutComments(rest[..LengthBeforeParameter(rest)]);
        rest = rest[LengthBeforeParameter(rest)..];
        while (!(rest = rest.TrimStart(" \t;,")).IsEmpty)
        {
            var start = StartLength(rest);
            if (start == 0)
            {
                var comment = CommentLength(rest);
                rest = rest[Math.Max(comment > 0 ? comment : LengthBeforeParameter(rest), 1)..];
                continue;
            }

            var name = FieldText.Trim(rest[..(start - 1)]);
            rest = rest[start..].TrimStart(" \t");
            parameters.Add((name, rest is ['"', ..] ? TakeQuoted(ref rest) : TakeBare(ref rest, name)));
        }

        return new(FieldText.Trim(value.Replace("\"", "", StringComparison.Ordinal).TrimEnd(',')), parameters);
    }

    /// <summary>Returns the length up to the next semicolon, or up to a parameter whose semicolon is missing.</summary>
    private static int LengthBeforeParameter(ReadOnlySpan<char> text)
    {
        var at = 0;
        while (at < text.Length && text[at] != ';'
            && !((at == 0 || text[at - 1] is ' ' or '\t' or ',') && StartLength(text[at..]) > 0))
        {
            at += Math.Max(CommentLength(text[at..]), 1);
        }

        return at;
    }

    private static string TakeQuoted(ref ReadOnlySpan<char> rest)
    {
        var length = FieldText.EnclosedLength(rest);
        var end = length == 0
            ? rest.IndexOf(';') is >= 0 and var semicolon ? semicolon : rest.Length
            : length + LengthBeforeParameter(rest[length..]);

        // Text after the closing quote belongs to the value: the sender did not escape the quotes in it.
        var isRegular = length > 0 && FieldText.WithoutComments(rest[length..end]) is "" or ",";
        var value = isRegular ? rest[1..(length - 1)] : rest[1..end].TrimEnd(" \t");
        rest = rest[end..];
        return FieldText.Unescape(!isRegular && value is [.., '"'] ? value[..^1] : value);
    }

    private static string TakeBare(ref ReadOnlySpan<char> rest, string name)
    {
        // File names are often written with spaces, parentheses and equals signs but without quotes.
        var isFileName = name.Contains("name", StringComparison.OrdinalIgnoreCase);
        var end = isFileName || StartLength(rest) > 0
            ? rest.IndexOf(';') is >= 0 and var semicolon ? semicolon : rest.Length
            : LengthBeforeParameter(rest);
        var value = rest[..end].TrimEnd(end < rest.Length && rest[end] != ';' ? " \t," : " \t");
        rest = rest[end..];
        var open = value is [.., ')'] ? isFileName ? value.LastIndexOf(" (") : value.IndexOf('(') : -1;
        return FieldText.Trim(open > 0 ? value[..open] : value);
    }

    /// <summary>Returns the length of "name=" at the start, or 0.</summary>
    private static int StartLength(ReadOnlySpan<char> text) =>
        text.IndexOfAny(NameEnds) is > 0 and var name && text[name..].TrimStart(" \t") is ['=', .. var rest]
            ? text.Length - rest.Length : 0;

    /// <summary>Returns the length of a comment without nested ones at the start, or 0.</summary>
    private static int CommentLength(ReadOnlySpan<char> text) =>
        text is ['(', .. var rest] && rest.IndexOfAny('(', ')') is >= 0 and var end && rest[end] == ')' ? end + 2 : 0;
}
