using System.Buffers;
using System.Collections.Immutable;
using System.Text;
using MailCluster.Shared.Imap;
using MimeKit;
using MimeKit.Utils;

namespace MailCluster.Frontend.Imap;

/// <summary>
/// ENVELOPE (RFC 9051 §7.5.2): fields of the header as they were written; what was written in 8 bits, and names of
/// people, as encoded words.
/// </summary>
internal static class EnvelopeText
{
    private static readonly ImmutableArray<string> Fields =
    [
        "Date", "Subject", "From", "Sender", "Reply-To", "To", "Cc", "Bcc", "In-Reply-To", "Message-ID",
    ];

    /// <summary>The ENVELOPE of a message with this header section; only the fields that it takes are parsed.</summary>
    public static byte[] Of(ReadOnlyMemory<byte> header)
    {
        HeaderList fields;
        try
        {
            var chosen = HeaderChoice.Of(header.Span, Fields, isWanted: true);
            fields = new MimeParser(new MemoryStream(chosen), MimeFormat.Entity).ParseHeaders();
        }
        catch (FormatException)
        {
            fields = [];
        }

        var output = new ArrayBufferWriter<byte>(512);
        Write(output, new MimeMessage((IEnumerable<Header>)fields));
        return output.WrittenSpan.ToArray();
    }

    public static void Write(IBufferWriter<byte> output, MimeMessage message)
    {
        output.Say("(");
        output.SayNullable(FieldText(message.Headers, HeaderId.Date));
        output.Say(" ");
        output.SayNullable(FieldText(message.Headers, HeaderId.Subject));
        var from = message.From;
        foreach (var list in (InternetAddressList[])
            [from, Senders(message.Headers) ?? from, message.ReplyTo.Count > 0 ? message.ReplyTo : from,
                message.To, message.Cc, message.Bcc])
        {
            output.Say(" ");
            Write(output, list);
        }

        output.Say(" ");
        output.SayNullable(FieldText(message.Headers, HeaderId.InReplyTo));
        output.Say(" ");
        output.SayNullable(FieldText(message.Headers, HeaderId.MessageId));
        output.Say(")");
    }

    /// <summary>In US-ASCII; names too are encoded as text, since clients show any quotes. Null stays null.</summary>
    public static string? Encode(string? text) => text is null || Ascii.IsValid(text)
        ? text : Encoding.ASCII.GetString(Rfc2047.EncodeText(Encoding.UTF8, text));

    /// <summary>MimeKit takes one address, but the field may be a group (RFC 6854 §2.1). Null: none.</summary>
    private static InternetAddressList? Senders(HeaderList headers) =>
        headers.IndexOf(HeaderId.Sender) is >= 0 and var at
            && InternetAddressList.TryParse(headers[at].RawValue, out var list) && list.Count > 0 ? list : null;

    private static string? FieldText(HeaderList headers, HeaderId id)
    {
        var at = headers.IndexOf(id);
        if (at < 0)
        {
            return null;
        }

        var raw = headers[at].RawValue;
        return Ascii.IsValid(raw)
            ? Header.Unfold(Encoding.ASCII.GetString(raw)).Trim() : Encode(headers[at].Value.Trim());
    }

    private static void Write(IBufferWriter<byte> output, InternetAddressList addresses)
    {
        if (addresses.Count == 0)
        {
            output.Say("NIL");
            return;
        }

        output.Say("(");
        foreach (var address in addresses)
        {
            Write(output, address);
        }

        output.Say(")");
    }

    private static void Write(IBufferWriter<byte> output, InternetAddress address)
    {
        switch (address)
        {
            case MailboxAddress mailbox:
                var at = mailbox.Address.LastIndexOf('@');
                output.Say("(");
                output.SayNullable(Encode(string.IsNullOrEmpty(mailbox.Name) ? null : mailbox.Name));
                output.Say(" ");
                output.SayNullable(mailbox.Route.Count == 0 ? null : Encode("@" + string.Join(",@", mailbox.Route)));
                output.Say(" ");
                output.SayString(MimeUtils.Unquote(at < 0 ? mailbox.Address : mailbox.Address[..at]));
                output.Say(" ");
                output.SayString(at < 0 ? "" : mailbox.Address[(at + 1)..]);
                output.Say(")");
                break;
            case GroupAddress group:
                output.Say("(NIL NIL ");
                output.SayString(Encode(group.Name) ?? "");
                output.Say(" NIL)");
                foreach (var member in group.Members)
                {
                    Write(output, member);
                }

                output.Say("(NIL NIL NIL NIL)");
                break;
        }
    }
}
