using System.Buffers;
using System.Globalization;
using System.Text;

namespace MailCluster.Shared.Imap;

/// <summary>Writes the syntax elements of IMAP responses (RFC 9051 §9).</summary>
public static class ImapText
{
    /// <summary>The replacement for NUL, which literals must not contain (RFC 9051 §9, CHAR8).</summary>
    public const byte InPlaceOfNul = 0x80;

    /// <summary>Longer strings are sent as literals, so that clients need not scan for their end.</summary>
    private const int QuotedMax = 1000;

    private static readonly SearchValues<byte> NotQuotable = SearchValues.Create(
        [0, (byte)'\r', (byte)'\n', .. Enumerable.Range(0x80, 0x80).Select(static octet => (byte)octet)]);

    private static readonly SearchValues<byte> Escaped = SearchValues.Create("\"\\"u8);

    extension(IBufferWriter<byte> output)
    {
        public void Say(string ascii)
        {
            var room = output.GetSpan(Math.Max(ascii.Length, 1));
            output.Advance(Encoding.ASCII.GetBytes(ascii, room));
        }

        public void Say(long number)
        {
            var room = output.GetSpan(20);
            _ = number.TryFormat(room, out var written, default, CultureInfo.InvariantCulture);
            output.Advance(written);
        }

        /// <summary>Writes a quoted string if possible, and otherwise a literal.</summary>
        public void SayString(ReadOnlySpan<byte> octets)
        {
            if (octets.Length > QuotedMax || octets.ContainsAny(NotQuotable))
            {
                output.Write("{"u8);
                output.Say((long)octets.Length);
                output.Write("}\r\n"u8);
                output.SayWithoutNul(octets);
                return;
            }

            output.Write("\""u8);
            for (var at = octets.IndexOfAny(Escaped); at >= 0; at = octets.IndexOfAny(Escaped))
            {
                output.Write(octets[..at]);
                output.Write("\\"u8);
                output.Write(octets.Slice(at, 1));
                octets = octets[(at + 1)..];
            }

            output.Write(octets);
            output.Write("\""u8);
        }

        public void SayString(string text) => output.SayString(Encoding.UTF8.GetBytes(text));

        /// <summary>Writes an atom if possible, which simple clients expect of an address.</summary>
        internal void SayAString(string text)
        {
            if (text.Length > 0 && !text.Equals("NIL", StringComparison.OrdinalIgnoreCase)
                && text.All(static letter => char.IsAsciiLetterOrDigit(letter) || "@.-_+$".Contains(letter)))
            {
                output.Say(text);
            }
            else
            {
                output.SayString(text);
            }
        }

        /// <summary>Writes an nstring, which is NIL for null.</summary>
        public void SayNullable(string? text)
        {
            if (text is null)
            {
                output.Write("NIL"u8);
            }
            else
            {
                output.SayString(text);
            }
        }

        /// <summary>
        /// Writes a literal's content. NUL is not allowed (RFC 3501 §4.3) and becomes %x80, as on other servers.
        /// </summary>
        public void SayWithoutNul(ReadOnlySpan<byte> octets)
        {
            for (var at = octets.IndexOf((byte)0); at >= 0; at = octets.IndexOf((byte)0))
            {
                output.Write(octets[..at]);
                output.Write<byte>([InPlaceOfNul]);
                octets = octets[(at + 1)..];
            }

            output.Write(octets);
        }

        /// <summary>Writes a mailbox name in UTF-8 or <see cref="ModifiedUtf7"/>, whichever the client uses.</summary>
        public void SayFolder(string name, bool isUtf8) =>
            output.SayQuotedUtf8(isUtf8 ? name : ModifiedUtf7.Encode(name));

        private void SayQuotedUtf8(string text)
        {
            output.Write("\""u8);
            output.Write(Encoding.UTF8.GetBytes(
                text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal)));
            output.Write("\""u8);
        }
    }
}
