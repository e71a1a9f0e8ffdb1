using System.Buffers;
using System.Collections.Frozen;
using System.Text;
using MailCluster.Shared.Mime;
using MailCluster.Shared.Text;
using MimeKit.Utils;

namespace MailCluster.Messages.Downgrading;

/// <summary>
/// Downgrades a UTF-8 header (RFC 6532) to US-ASCII for older clients. It follows RFC 6858, but keeps more of the
/// original where MIME can encode it. Fields that are already US-ASCII are unchanged.
/// </summary>
internal static class AsciiHeader
{
    /// <summary>Replaces an address that has no US-ASCII form (RFC 6858 §2.1).</summary>
    public const string NoAddress = "invalid@internationalized-address.invalid";

    private static readonly SearchValues<char> PhraseEnds = SearchValues.Create("<>,;:\"()");
    private static readonly SearchValues<char> NeedQuotes = SearchValues.Create(" \t\"\\<>(),;:@[]");

    private static readonly FrozenSet<string> Addresses = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase,
        "From", "Sender", "Reply-To", "To", "Cc", "Bcc", "Resent-From", "Resent-Sender",
        "Resent-Reply-To", "Resent-To", "Resent-Cc", "Resent-Bcc", "Disposition-Notification-To");

    /// <summary>
    /// Fields that programs parse. Their comments are encoded. A field with UTF-8 in the value itself has no US-ASCII
    /// form, and is omitted so that no program misreads it (RFC 6858 §2.4).
    /// </summary>
    private static readonly FrozenSet<string> Structured = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase,
        "Message-ID", "In-Reply-To", "References", "Resent-Message-ID", "Content-ID", "Content-Location", "Received",
        "Date", "Resent-Date", "MIME-Version", "Content-Transfer-Encoding", "DKIM-Signature", "Authentication-Results",
        "Received-SPF", "ARC-Seal", "ARC-Message-Signature", "ARC-Authentication-Results", "Delivered-To",
        "X-Original-To",
        "List-Id", "List-Help", "List-Post", "List-Owner", "List-Archive", "List-Subscribe", "List-Unsubscribe");

    /// <summary>Structured fields that are still understood with encoded words outside their comments.</summary>
    private static readonly FrozenSet<string> WithPhrases = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase, "Date", "Resent-Date", "In-Reply-To", "References", "List-Id");

    /// <summary>Fields whose original value is kept in a "Downgraded-" field (RFC 6857 §3.2.3).</summary>
    private static readonly FrozenSet<string> Identifiers = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase, "Message-ID", "Resent-Message-ID", "In-Reply-To", "References");

    /// <param name="header">The header, including its final empty line if it has one.</param>
    /// <returns>The downgraded header, with CRLF line endings.</returns>
    public static byte[] Of(ReadOnlySpan<byte> header)
    {
        var output = new ArrayBufferWriter<byte>(header.Length + 256);
        var findHint = CharsetHints.OfHeader(header.ToArray());
        header = HeaderSection.WithoutByteOrderMark(header);
        while (HeaderSection.FieldLength(header) is > 0 and var length)
        {
            var field = header[..length];
            header = header[length..];
            if (Ascii.IsValid(field))
            {
                WriteLines(output, field);
            }
            else
            {
                Write(output, field, findHint);
            }
        }

        WriteLines(output, header);
        return output.WrittenSpan.ToArray();
    }

    private static void WriteLines(ArrayBufferWriter<byte> output, ReadOnlySpan<byte> field)
    {
        while (!field.IsEmpty)
        {
            var lineFeed = field.IndexOf((byte)'\n');
            output.Write((lineFeed < 0 ? field : field[..lineFeed]).TrimEnd((byte)'\r'));
            output.Write("\r\n"u8);
            field = lineFeed < 0 ? [] : field[(lineFeed + 1)..];
        }
    }

    private static void Write(ArrayBufferWriter<byte> output, ReadOnlySpan<byte> field, Func<string?> findHint)
    {
        var colon = field.IndexOf((byte)':');
        var written = HeaderSection.NameOf(field);
        if (written.IsEmpty)
        {
            // The line is not a valid field. Encode it as plain text and keep it.
            WriteFolded(output, Text(FieldText.Unfold(field), findHint));
            return;
        }

        var (name, raw) = (Encoding.ASCII.GetString(written), FieldText.Unfold(field[(colon + 1)..]));
        var value = name.ToUpperInvariant() switch
        {
            "RETURN-PATH" => $"<{AddressOf(AddressField.Parse(raw).FirstOrDefault()) ?? NoAddress}>",
            "CONTENT-TYPE" or "CONTENT-DISPOSITION" => WithParameters(ContentField.Parse(raw), findHint),
            _ when Addresses.Contains(name) => AddressList(raw, findHint),
            _ when Structured.Contains(name) => StructuredField.EncodeProse(raw, WithPhrases.Contains(name), findHint),
            _ => Text(raw, findHint),
        };
        if (!Ascii.IsValid(value) && Identifiers.Contains(name))
        {
            WriteFolded(output, $"Downgraded-{name}: {Text(raw, findHint)}");
            value = StructuredField.WithoutEightBitIds(value);
        }

        if (value.Length > 0 && Ascii.IsValid(value))
        {
            WriteFolded(output, $"{name}: {value}");
        }
    }

    /// <summary>Folds before a space where a line would grow beyond 78 characters (RFC 5322 §2.1.1).</summary>
    private static void WriteFolded(ArrayBufferWriter<byte> output, string field)
    {
        var (column, count) = (0, 0);

        // An encoded word may have contained a line end.
        foreach (var word in field.Replace('\r', ' ').Replace('\n', ' ').Trim().Split(' '))
        {
            var isFolded = count > 1 && word.Length > 0 && column + 1 + word.Length > 78;
            output.Write(isFolded ? "\r\n "u8 : count > 0 ? " "u8 : ""u8);
            output.Write(Encoding.ASCII.GetBytes(word));
            (column, count) = ((isFolded ? 0 : column) + 1 + word.Length, count + 1);
        }

        output.Write(column > 1 ? "\r\n"u8 : ""u8);
    }

    private static string Text(string raw, Func<string?> findHint) =>
        Ascii.IsValid(raw) ? raw : EncodedWords.Encode(EncodedWords.Decode(raw, findHint));

    private static string WithParameters(ContentField field, Func<string?> findHint) => string.Join(
        "; ",
        FieldParameters.Resolve(field.Parameters).Select(parameter => Ascii.IsValid(parameter.Value)
            ? $"{Text(parameter.Name, findHint)}="
                + (parameter.Name.EndsWith('*') ? parameter.Value : MimeUtils.Quote(parameter.Value))
            : $"{Text(parameter.Name, findHint)}*=utf-8''"
                + FieldParameters.Escape(Encoding.UTF8.GetBytes(EncodedWords.Decode(parameter.Value, findHint))))
            .Prepend(Text(field.Value, findHint)));

    /// <summary>An address that has no form in US-ASCII becomes part of the display name (RFC 6858 §2.1).</summary>
    private static string AddressList(string raw, Func<string?> findHint)
    {
        var (list, separator) = (new StringBuilder(), "");
        foreach (var address in AddressField.Parse(raw))
        {
            var (name, _, mailbox, host) = address;
            if (host is null)
            {
                list.Append(mailbox is null ? ";" : $"{separator}{Phrase(mailbox, findHint)}:");
                separator = mailbox is null ? ", " : " ";
                continue;
            }

            var writable = AddressOf(address);
            var whole = host.Length == 0 ? mailbox : $"{mailbox}@{host}";
            name = writable is not null ? name : name is null ? whole : $"{name} <{whole}>";
            list.Append(separator).Append(name is null ? "" : Phrase(name, findHint) + " ")
                .Append('<').Append(writable ?? NoAddress).Append('>');
            separator = ", ";
        }

        return list.ToString();
    }

    private static string Phrase(string raw, Func<string?> findHint) =>
        Ascii.IsValid(raw) && raw.StartsWith("=?", StringComparison.Ordinal) && !raw.AsSpan().ContainsAny(PhraseEnds)
            ? raw
            : Encoding.ASCII.GetString(Rfc2047.EncodePhrase(Encoding.UTF8, EncodedWords.Decode(raw, findHint)));

    /// <summary>Returns null if the address has no form in US-ASCII.</summary>
    private static string? AddressOf(WrittenAddress? address)
    {
        if (address is not { Mailbox: { } mailbox, Host: { } host })
        {
            return null;
        }

        var domain = Ascii.IsValid(host) ? host : DomainName.ToAscii(MailText.Decode(FieldText.Bytes(host), null));
        var local = mailbox.AsSpan().ContainsAny(NeedQuotes) ? MimeUtils.Quote(mailbox) : mailbox;
        return !Ascii.IsValid(local + domain) ? null : domain.Length == 0 ? local : $"{local}@{domain}";
    }
}
