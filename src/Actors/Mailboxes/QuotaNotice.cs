using System.Globalization;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MimeKit;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// Composes the warning that a nearly full mailbox receives. It is marked as automatic, so that no autoresponder
/// answers it (null reverse-path and "Auto-Submitted: auto-generated", RFC 3834 §5).
/// </summary>
public static class QuotaNotice
{
    /// <summary>Addresses stay in UTF-8 (RFC 6532).</summary>
    private static readonly FormatOptions Format = new() { NewLineFormat = NewLineFormat.Dos, International = true };

    /// <param name="address">Address of the mailbox that gets the notice.</param>
    /// <param name="body">Id of the notice's body, which makes its Message-ID unique.</param>
    /// <param name="used">The bytes in use, not counting this message.</param>
    /// <param name="storage">The quota in bytes.</param>
    public static byte[] Write(string address, BodyId body, long used, long storage, DateTimeOffset now)
    {
        var domain = address[(address.LastIndexOf('@') + 1)..];
        var percent = StorageText.Percent(used, storage).ToString(CultureInfo.InvariantCulture);
        using var message = new MimeMessage
        {
            Date = now,
            Subject = $"Your mailbox is {percent} % full",
            MessageId = $"quota.{body.Value:X}.{now.ToUnixTimeMilliseconds():X}@{domain}",
            Body = new TextPart("plain")
            {
                ContentTransferEncoding = ContentEncoding.EightBit,
                Text = $"""
                    The mailbox {address}
                    is using {StorageText.Size(used)} of its {StorageText.Size(storage)} quota ({percent} %).

                    When it is full, new mail will be refused. To make room, delete
                    messages that you no longer need. The space is freed immediately.

                    """,
            },
        };
        message.From.Add(new MailboxAddress(null, $"postmaster@{domain}"));
        message.To.Add(new MailboxAddress(null, address));
        message.Headers.Insert(0, HeaderId.ReturnPath, "<>");
        message.Headers.Add(HeaderId.AutoSubmitted, "auto-generated");
        using var octets = new MemoryStream();
        message.WriteTo(Format, octets);
        return octets.ToArray();
    }
}
