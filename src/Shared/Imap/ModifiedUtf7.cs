using System.Buffers.Text;
using System.Text;

namespace MailCluster.Shared.Imap;

/// <summary>
/// The modified UTF-7 encoding of mailbox names (RFC 3501 §5.1.3). Characters other than printable US-ASCII are written
/// between "&amp;" and "-" as UTF-16 in unpadded base64, with "," instead of "/". "&amp;" itself is "&amp;-".
/// </summary>
public static class ModifiedUtf7
{
    public static string Encode(string name)
    {
        if (!name.Any(static letter => letter is '&' or < ' ' or > '~'))
        {
            return name;
        }

        var text = new StringBuilder(name.Length * 2);
        for (var at = 0; at < name.Length;)
        {
            if (name[at] is >= ' ' and <= '~')
            {
                text.Append(name[at] == '&' ? "&-" : name[at].ToString());
                at++;
                continue;
            }

            var end = at;
            while (end < name.Length && name[end] is < ' ' or > '~')
            {
                end++;
            }

            var octets = Encoding.BigEndianUnicode.GetBytes(name[at..end]);
            text.Append('&').Append(Convert.ToBase64String(octets).TrimEnd('=').Replace('/', ',')).Append('-');
            at = end;
        }

        return text.ToString();
    }

    /// <summary>
    /// Decodes a name. Returns null if it is invalid or not in the canonical form that <see cref="Encode"/> produces.
    /// </summary>
    public static string? Decode(string text)
    {
        var name = new StringBuilder(text.Length);
        for (var at = 0; at < text.Length; at++)
        {
            if (text[at] != '&')
            {
                name.Append(text[at]);
                continue;
            }

            var end = text.IndexOf('-', at);
            if (end < 0)
            {
                return null;
            }

            if (end == at + 1)
            {
                name.Append('&');
            }
            else if (Shifted(text.AsSpan(at + 1, end - at - 1)) is { } letters)
            {
                name.Append(letters);
            }
            else
            {
                return null;
            }

            at = end;
        }

        var decoded = name.ToString();
        return Encode(decoded) == text ? decoded : null;
    }

    private static string? Shifted(ReadOnlySpan<char> text)
    {
        var padded = text.ToString().Replace(',', '/').PadRight((text.Length + 3) / 4 * 4, '=');
        var octets = new byte[padded.Length];
        return text.Length % 4 != 1 && Base64.IsValid(padded)
            && Convert.TryFromBase64String(padded, octets, out var count) && count % 2 == 0
            ? Encoding.BigEndianUnicode.GetString(octets, 0, count) : null;
    }
}
