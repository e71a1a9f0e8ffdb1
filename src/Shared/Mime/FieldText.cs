using System.Text;

namespace MailCluster.Shared.Mime;

/// <summary>
/// Lexical rules of header fields (RFC 5322 §3.2). A field's charset is unknown until it is decoded, so the parsers in
/// this folder work on raw text: a string with one character for each byte, as ISO-8859-1 maps them.
/// </summary>
internal static class FieldText
{
    /// <summary>Returns a field's value as raw text, unfolded (RFC 5322 §2.2.3) and trimmed.</summary>
    public static string Unfold(ReadOnlySpan<byte> value) => Encoding.Latin1.GetString(value.Trim(" \t\r\n"u8))
        .Replace("\r\n", "", StringComparison.Ordinal).Replace("\n", "", StringComparison.Ordinal);

    public static byte[] Bytes(string raw) => Encoding.Latin1.GetBytes(raw);

    /// <summary>Unlike <see cref="string.Trim()"/>, this keeps 0x85 and 0xA0, which may be part of a letter.</summary>
    public static string Trim(ReadOnlySpan<char> raw) => raw.Trim(" \t").ToString();

    /// <summary>Returns the length of the quoted string or comment at the start, or 0 if it is not closed.</summary>
    public static int EnclosedLength(ReadOnlySpan<char> text)
    {
        var (close, depth) = (text[0] == '(' ? ')' : '"', 1);
        for (var at = 1; at < text.Length; at++)
        {
            if (text[at] == '\\')
            {
                at++;
            }
            else if (text[at] == '\e')
            {
                at += Math.Max(ShiftedLength(text[at..]) - 1, 0);
            }
            else if (text[at] == close && --depth == 0)
            {
                return at + 1;
            }
            else if (text[at] == '(' && close == ')')
            {
                depth++;
            }
        }

        return 0;
    }

    /// <summary>
    /// Returns the length of the ISO-2022-JP text at the start, or 0. Its bytes look like quotes and commas (RFC 1468).
    /// </summary>
    public static int ShiftedLength(ReadOnlySpan<char> text) =>
        text.StartsWith("\e$") && text[1..].IndexOf('\e') is >= 0 and var back && text[(back + 1)..] is [_, '(', _, ..]
            ? back + 4 : 0;

    /// <summary>Resolves quoted pairs (RFC 5322 §3.2.1).</summary>
    public static string Unescape(ReadOnlySpan<char> text)
    {
        var plain = new StringBuilder(text.Length);
        while (!text.IsEmpty)
        {
            text = text is ['\\', _, ..] ? text[1..] : text;
            var length = Math.Max(ShiftedLength(text), 1);
            plain.Append(text[..length]);
            text = text[length..];
        }

        return plain.ToString();
    }

    /// <summary>Removes the comments outside quoted strings. Text after an unclosed one is kept.</summary>
    public static string WithoutComments(ReadOnlySpan<char> text)
    {
        var kept = new StringBuilder(text.Length);
        while (text.IndexOfAny('(', '"') is >= 0 and var at && EnclosedLength(text[at..]) is > 0 and var length)
        {
            kept.Append(text[..(text[at] == '(' ? at : at + length)]);
            text = text[(at + length)..];
        }

        return Trim(kept.Append(text).ToString());
    }
}
