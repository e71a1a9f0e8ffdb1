using System.Globalization;
using System.Text;
using MailCluster.Shared.Wire;

namespace MailCluster.Shared.Smtp.Grammar;

/// <summary>RFC 3461 §4. xtext = *( xchar / hexchar ); hexchar = "+" 2(%x30-39 / %x41-46), upper case only.</summary>
public static class Xtext
{
    public static bool IsValid(ReadOnlySpan<byte> text)
    {
        for (var i = 0; i < text.Length; i++)
        {
            if (text[i] is < 33 or > 126 or (byte)'=')
            {
                return false;
            }

            if (text[i] == (byte)'+')
            {
                if (text.Length - i < 3 || !IsUpperHex(text[i + 1]) || !IsUpperHex(text[i + 2]))
                {
                    return false;
                }

                i += 2;
            }
        }

        return true;
    }

    /// <summary>
    /// Decodes xtext. Returns false if it is malformed or decodes to anything but printable ASCII, which the fields of
    /// a DSN could not contain (RFC 3461 §4.2, §4.4).
    /// </summary>
    public static bool TryDecode(ReadOnlySpan<byte> text, out string decoded)
    {
        decoded = string.Empty;
        if (!IsValid(text))
        {
            return false;
        }

        var content = new StringBuilder(text.Length);
        for (var i = 0; i < text.Length; i++)
        {
            var octet = text[i];
            if (octet == (byte)'+')
            {
                octet = byte.Parse(text.Slice(i + 1, 2), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
                i += 2;
            }

            if (octet is < 32 or > 126)
            {
                return false;
            }

            content.Append((char)octet);
        }

        decoded = content.ToString();
        return true;
    }

    /// <param name="text">Printable US-ASCII.</param>
    public static string Encode(string text)
    {
        var encoded = new StringBuilder(text.Length);
        foreach (var c in text)
        {
            if (c is > ' ' and <= '~' and not ('+' or '='))
            {
                encoded.Append(c);
            }
            else
            {
                encoded.Append(CultureInfo.InvariantCulture, $"+{(int)c:X2}");
            }
        }

        return encoded.ToString();
    }

    private static bool IsUpperHex(byte octet) => AsciiSets.HexDigits.Contains(octet) && octet < (byte)'a';
}
