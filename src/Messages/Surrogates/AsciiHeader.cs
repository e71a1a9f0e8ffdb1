using System.Buffers;
using System.Collections.Frozen;
using System.Text;
using MailCluster.Shared.Text;
using MailCluster.Shared.Wire;
using MimeKit;

namespace MailCluster.Frontend.Surrogates;

/// <summary>
/// A header with UTF-8 in it (RFC 6532) in the form that older clients read: the surrogate of RFC 6858, with more left
/// of the original where MIME has a way to say it. Fields in US-ASCII pass as they are.
/// </summary>
internal static class AsciiHeader
{
    /// <summary>RFC 6858 §2.1: in the place of an address that such a client could not write to.</summary>
    public const string NoAddress = "invalid@internationalized-address.invalid";

    private static readonly FrozenSet<string> Addresses = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase,
        "From", "Sender", "Reply-To", "To", "Cc", "Bcc", "Resent-From", "Resent-Sender",
        "Resent-Reply-To", "Resent-To", "Resent-Cc", "Resent-Bcc", "Disposition-Notification-To");

    /// <summary>
    /// For programs, and without a form in US-ASCII: left out (RFC 6858 §2.4), so that none is misled.
    /// </summary>
    private static readonly FrozenSet<string> LeftOut = FrozenSet.Create(
        StringComparer.OrdinalIgnoreCase,
        "Message-ID", "In-Reply-To", "References", "Resent-Message-ID", "Content-ID", "Content-Location", "Received",
        "Date", "MIME-Version", "Content-Transfer-Encoding", "DKIM-Signature", "Authentication-Results",
        "Received-SPF", "ARC-Seal", "ARC-Message-Signature", "ARC-Authentication-Results", "Delivered-To",
        "List-Id", "List-Help", "List-Post", "List-Owner", "List-Archive", "List-Subscribe", "List-Unsubscribe");

    /// <param name="header">Up to and with its empty line, if there is one.</param>
    /// <returns>Every line ended by CRLF.</returns>
    public static byte[] Of(ReadOnlySpan<byte> header)
    {
        var output = new ArrayBufferWriter<byte>(header.Length + 256);
        while (!header.IsEmpty)
        {
            var length = FieldLength(header);
            var field = header[..length];
            header = header[length..];
            if (System.Text.Ascii.IsValid(field))
            {
                WriteLines(output, field);
            }
            else
            {
                Write(output, field);
            }
        }

        return output.WrittenSpan.ToArray();
    }

    /// <summary>With the lines that continue it; a line without a name is the rest of the one before.</summary>
    private static int FieldLength(ReadOnlySpan<byte> header)
    {
        var length = 0;
        do
        {
            var lineFeed = header[length..].IndexOf((byte)'\n');
            length = lineFeed < 0 ? header.Length : length + lineFeed + 1;
        }
        while (length < header.Length && !IsBegin(header[length..]));

        return length;
    }

    private static bool IsBegin(ReadOnlySpan<byte> line)
    {
        var name = line.IndexOfAnyExcept(AsciiSets.FieldName);
        return line[0] is (byte)'\r' or (byte)'\n' || (name > 0 && line[name..].TrimStart(" \t"u8).StartsWith(":"u8));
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

    private static void Write(ArrayBufferWriter<byte> output, ReadOnlySpan<byte> field)
    {
        var colon = field.IndexOf((byte)':');
        if (colon <= 0 || !System.Text.Ascii.IsValid(field[..colon]))
        {
            return;
        }

        var name = Encoding.ASCII.GetString(field[..colon]).TrimEnd();
        if (LeftOut.Contains(name))
        {
            return;
        }

        // PHP and the like write headers in the charset of their page.
        var octets = field[(colon + 1)..];
        var charset = System.Text.Unicode.Utf8.IsValid(octets) ? Encoding.UTF8 : Encoding.Latin1;
        var value = Unfolded(charset.GetString(octets));
        var written = new Header(
            Encoding.UTF8, name,
            name.Equals("Return-Path", StringComparison.OrdinalIgnoreCase) ? ReturnPath(value)
                : Addresses.Contains(name) ? WithoutUnwritable(value) : value);
        WriteLines(output, Encoding.ASCII.GetBytes($"{name}:{Encoding.ASCII.GetString(written.RawValue)}"));
    }

    private static string Unfolded(string value) =>
        value.Replace("\r", "", StringComparison.Ordinal).Replace("\n", "", StringComparison.Ordinal).Trim();

    /// <summary>It has no name beside the address (RFC 5321 §4.4).</summary>
    private static string ReturnPath(string value) =>
        MailboxAddress.TryParse(Encoding.UTF8.GetBytes(value), out var address)
            && Writable(address) is MailboxAddress { Address: var written } ? $"<{written}>" : $"<{NoAddress}>";

    private static string WithoutUnwritable(string value)
    {
        if (!InternetAddressList.TryParse(Encoding.UTF8.GetBytes(value), out var addresses))
        {
            return new MailboxAddress(value, NoAddress).ToString();
        }

        var written = new InternetAddressList();
        foreach (var address in addresses)
        {
            written.Add(Writable(address));
        }

        return written.ToString();
    }

    /// <summary>
    /// An address whose local part is in UTF-8 becomes part of the name that is shown (RFC 6858 §2.1).
    /// </summary>
    private static InternetAddress Writable(InternetAddress address)
    {
        switch (address)
        {
            case GroupAddress group:
                var members = new GroupAddress(group.Name);
                foreach (var member in group.Members)
                {
                    members.Members.Add(Writable(member));
                }

                return members;
            case MailboxAddress mailbox when !System.Text.Ascii.IsValid(mailbox.LocalPart):
                var shown = $"{mailbox.Name} <{mailbox.Address}>";
                return new MailboxAddress(string.IsNullOrEmpty(mailbox.Name) ? mailbox.Address : shown, NoAddress);
            case MailboxAddress mailbox:
                return new MailboxAddress(mailbox.Name, $"{mailbox.LocalPart}@{DomainName.ToAscii(mailbox.Domain)}");
            default:
                return address;
        }
    }
}
