using System.Buffers;
using System.Buffers.Text;
using System.Text;

namespace MailCluster.Shared.Smtp.Client;

/// <summary>
/// Writes the MAIL, RCPT and BDAT commands with the parameters that the remote server supports. Each address is parsed
/// and written again, because the queue may hold one that an earlier version has stored without its quotes.
/// </summary>
internal static class ClientCommands
{
    /// <summary>The maximum length of a MAIL command, excluding the sender address and the envelope id.</summary>
    private const int FixedOctetsMax = 160;

    /// <summary>The maximum encoded length of one UTF-16 character: three UTF-8 bytes, each written as "+XX".</summary>
    private const int EncodedOctetsMax = 9;

    /// <summary>
    /// Writes MAIL (RFC 5321 §4.1.1.2, RFC 1870 §5, RFC 6152 §2, RFC 3461 §4.3 and §4.4, RFC 6531 §3.4).
    /// </summary>
    public static void WriteMail(IBufferWriter<byte> output, ClientEnvelope envelope, HostAbilities host)
    {
        var room = FixedOctetsMax + ((envelope.Sender.Length + (envelope.EnvelopeId?.Length ?? 0)) * EncodedOctetsMax);
        var line = new Line(output.GetSpan(room));
        line.Add("MAIL FROM:<"u8);
        line.Add(SmtpAddress.Normalize(envelope.Sender));
        line.Add(">"u8);
        if (host.Offers(HostExtensions.Size))
        {
            line.Add(" SIZE="u8);
            line.Add(envelope.Octets);
        }

        if (envelope.Kind != SmtpBodyKind.SevenBit)
        {
            line.Add(envelope.Kind == SmtpBodyKind.BinaryMime ? " BODY=BINARYMIME"u8 : " BODY=8BITMIME"u8);
        }

        if (envelope.IsSmtpUtf8)
        {
            line.Add(" SMTPUTF8"u8);
        }

        if (envelope.RequiresTls)
        {
            line.Add(" REQUIRETLS"u8);
        }

        if (host.Offers(HostExtensions.Dsn))
        {
            if (envelope.Return != ReturnedPart.Unsaid)
            {
                line.Add(envelope.Return == ReturnedPart.Full ? " RET=FULL"u8 : " RET=HDRS"u8);
            }

            if (envelope.EnvelopeId is { Length: > 0 } id)
            {
                line.Add(" ENVID="u8);
                line.AddXtext(id);
            }
        }

        line.Add("\r\n"u8);
        output.Advance(line.Length);
    }

    /// <summary>Writes RCPT (RFC 5321 §4.1.1.3, RFC 3461 §4.1 and §4.2).</summary>
    public static void WriteRecipient(
        IBufferWriter<byte> output, in ClientRecipient recipient, HostAbilities host, bool isSmtpUtf8)
    {
        var original = recipient.OriginalRecipient;
        var line = new Line(output.GetSpan(
            FixedOctetsMax + ((recipient.Address.Length + (original?.Length ?? 0)) * EncodedOctetsMax)));
        line.Add("RCPT TO:<"u8);
        line.Add(SmtpAddress.Normalize(recipient.Address));
        line.Add(">"u8);
        if (host.Offers(HostExtensions.Dsn))
        {
            if (recipient.Notify != NotifyOn.None)
            {
                line.AddNotify(recipient.Notify);
            }

            if (original is not null && original.IndexOf(';', StringComparison.Ordinal) is > 0 and var type)
            {
                line.Add(" ORCPT="u8);
                line.Add(original.AsSpan(0, type + 1));
                line.AddOriginal(original.AsSpan(type + 1), isSmtpUtf8);
            }
        }

        line.Add("\r\n"u8);
        output.Advance(line.Length);
    }

    /// <summary>RFC 3030 §2. bdat-cmd = "BDAT" SP chunk-size [ SP end-marker ] CRLF.</summary>
    public static void WriteChunk(IBufferWriter<byte> output, int octets, bool isLast)
    {
        var line = new Line(output.GetSpan(FixedOctetsMax));
        line.Add("BDAT "u8);
        line.Add(octets);
        line.Add(isLast ? " LAST\r\n"u8 : "\r\n"u8);
        output.Advance(line.Length);
    }

    private ref struct Line(Span<byte> room)
    {
        private readonly Span<byte> _room = room;

        public int Length { get; private set; }

        public void Add(ReadOnlySpan<byte> text)
        {
            text.CopyTo(_room[Length..]);
            Length += text.Length;
        }

        public void Add(ReadOnlySpan<char> text) => Length += Encoding.UTF8.GetBytes(text, _room[Length..]);

        public void Add(long number)
        {
            Utf8Formatter.TryFormat(number, _room[Length..], out var written);
            Length += written;
        }

        public void AddNotify(NotifyOn notify)
        {
            var separator = " NOTIFY="u8;
            AddNotifyKeyword(notify, NotifyOn.Never, "NEVER"u8, ref separator);
            AddNotifyKeyword(notify, NotifyOn.Success, "SUCCESS"u8, ref separator);
            AddNotifyKeyword(notify, NotifyOn.Failure, "FAILURE"u8, ref separator);
            AddNotifyKeyword(notify, NotifyOn.Delay, "DELAY"u8, ref separator);
        }

        /// <summary>Appends xtext (RFC 3461 §4), escaping special bytes as "+" and two upper-case hex digits.</summary>
        public void AddXtext(ReadOnlySpan<char> text)
        {
            Span<byte> octets = stackalloc byte[4];
            foreach (var rune in text.EnumerateRunes())
            {
                var count = rune.EncodeToUtf8(octets);
                foreach (var octet in octets[..count])
                {
                    if (octet is >= 33 and <= 126 and not ((byte)'+' or (byte)'='))
                    {
                        _room[Length++] = octet;
                    }
                    else
                    {
                        _room[Length++] = (byte)'+';
                        Utf8Formatter.TryFormat(octet, _room[Length..], out _, new StandardFormat('X', 2));
                        Length += 2;
                    }
                }
            }
        }

        /// <summary>
        /// Appends the ORCPT address. An ASCII address is encoded as xtext. Otherwise RFC 6533 §3 applies: non-ASCII
        /// characters are sent unchanged with SMTPUTF8, and as "\x{…}" without it.
        /// </summary>
        public void AddOriginal(ReadOnlySpan<char> address, bool isSmtpUtf8)
        {
            if (Ascii.IsValid(address))
            {
                AddXtext(address);
                return;
            }

            foreach (var rune in address.EnumerateRunes())
            {
                if (rune.Value is > 32 and < 127 and not ('+' or '=' or '\\') || (rune.Value > 127 && isSmtpUtf8))
                {
                    Length += rune.EncodeToUtf8(_room[Length..]);
                    continue;
                }

                Add("\\x{"u8);
                Utf8Formatter.TryFormat(rune.Value, _room[Length..], out var digits, new StandardFormat('X', 2));
                Length += digits;
                Add("}"u8);
            }
        }

        private void AddNotifyKeyword(
            NotifyOn notify, NotifyOn flag, ReadOnlySpan<byte> word, scoped ref ReadOnlySpan<byte> separator)
        {
            if ((notify & flag) != 0)
            {
                Add(separator);
                Add(word);
                separator = ","u8;
            }
        }
    }
}
