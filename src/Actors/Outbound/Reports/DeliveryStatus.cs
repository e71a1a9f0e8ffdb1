using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using MailCluster.Shared.Smtp.Grammar;
using MailCluster.Shared.Text;
using MimeKit.Utils;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>
/// Writes the machine-readable part of a DSN: message/delivery-status (RFC 3464 §2) or, for UTF-8 addresses,
/// message/global-delivery-status (RFC 6533 §4.1).
/// </summary>
internal static class DeliveryStatus
{
    private const int LineCharactersMax = 78;

    /// <param name="isInternational">True if the part may contain UTF-8. Otherwise it is US-ASCII only.</param>
    public static byte[] Write(
        ReportedMessage message, ImmutableArray<ReportedRecipient> recipients, bool isInternational)
    {
        var text = new StringBuilder();
        if (message.EnvelopeId is { } id)
        {
            Add(text, "Original-Envelope-Id", UntrustedText.OneAsciiLine(id));
        }

        Add(text, "Reporting-MTA", $"dns; {message.HostName}");
        Add(text, "Arrival-Date", DateUtils.FormatDate(message.Arrived));
        Add(text, "X-MailCluster-Queue-Id", UntrustedText.OneAsciiLine(message.QueueId));
        foreach (var recipient in recipients)
        {
            text.Append("\r\n");
            Write(text, recipient, isInternational);
        }

        return Encoding.UTF8.GetBytes(text.ToString());
    }

    /// <summary>Writes a recipient's fields in the order of RFC 3464 §2.3.</summary>
    private static void Write(StringBuilder text, ReportedRecipient recipient, bool isInternational)
    {
        if (recipient.OriginalRecipient is { } original)
        {
            // A UTF-8 address stays encoded unless the DSN has the international form (RFC 6533 §3).
            Add(text, "Original-Recipient", UntrustedText.OneLine(
                isInternational || Ascii.IsValid(original) ? original : OriginalRecipient.Encode(original, false)));
        }

        var address = UntrustedText.OneLine(recipient.Address);
        Add(text, "Final-Recipient", Ascii.IsValid(address) ? $"rfc822;{address}"
            : isInternational ? $"utf-8;{address}"
            : OriginalRecipient.Encode($"utf-8;{address}", isSmtpUtf8: false));
        Add(text, "Action", recipient.Action switch
        {
            ReportedAction.Failed => "failed",
            ReportedAction.Delayed => "delayed",
            ReportedAction.Relayed => "relayed",
            ReportedAction.Expanded => "expanded",
            _ => "delivered",
        });
        Add(text, "Status", StatusOf(recipient));
        if (!string.IsNullOrEmpty(recipient.Host))
        {
            Add(text, "Remote-MTA", $"dns; {UntrustedText.OneAsciiLine(recipient.Host)}");
        }

        var reply = recipient.Reply.ToString();
        if (reply.Length > 0)
        {
            // The type "smtp" is only for replies that came from a remote server (RFC 3461 §9.2).
            var kind = recipient.Reply.Code == 0 ? "x-mailcluster" : "smtp";
            var reason = isInternational ? UntrustedText.OneLine(reply) : UntrustedText.OneAsciiLine(reply);
            AddFolded(text, "Diagnostic-Code", $"{kind}; {reason}");
        }

        if (recipient.LastAttempt is { } last)
        {
            Add(text, "Last-Attempt-Date", DateUtils.FormatDate(last));
        }

        if (recipient is { Action: ReportedAction.Delayed, TriedUntil: { } until })
        {
            Add(text, "Will-Retry-Until", DateUtils.FormatDate(until));
        }
    }

    /// <summary>
    /// Returns a valid status code: DIGIT "." 1*3DIGIT "." 1*3DIGIT (RFC 3464 §2.3.4). If the server sent an invalid
    /// one, the generic code of the class is used (RFC 3461 §6.3 g).
    /// </summary>
    private static string StatusOf(ReportedRecipient recipient)
    {
        var parts = recipient.Reply.Status.Split('.');
        var isStatus = parts is [['2' or '4' or '5'], { Length: > 0 and <= 3 }, { Length: > 0 and <= 3 }]
            && parts.All(part => part.All(char.IsAsciiDigit) && (part.Length == 1 || part[0] != '0'));
        if (isStatus)
        {
            // A 5yz greeting only delays a message, and class 5 would mean a permanent failure (RFC 3463 §2).
            var status = recipient.Reply.Status;
            return recipient.Action == ReportedAction.Delayed && status[0] == '5' ? $"4{status[1..]}" : status;
        }

        return recipient.Action switch
        {
            ReportedAction.Failed => "5.0.0",
            ReportedAction.Delayed => "4.0.0",
            _ => "2.0.0",
        };
    }

    private static void Add(StringBuilder text, string name, string value) =>
        text.Append(CultureInfo.InvariantCulture, $"{name}: {value}\r\n");

    /// <summary>Adds a field and folds long lines at spaces (RFC 5322 §2.2.3).</summary>
    private static void AddFolded(StringBuilder text, string name, string value)
    {
        text.Append(name).Append(':');
        var column = name.Length + 1;
        foreach (var word in value.TrimEnd(' ').Split(' '))
        {
            if (word.Length > 0 && column + 1 + word.Length > LineCharactersMax)
            {
                text.Append("\r\n");
                column = 0;
            }

            text.Append(' ').Append(word);
            column += 1 + word.Length;
        }

        text.Append("\r\n");
    }
}
