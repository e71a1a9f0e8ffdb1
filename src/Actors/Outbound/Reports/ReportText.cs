using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using MailCluster.Shared.Text;
using MailCluster.Shared.Translations;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>
/// Writes the human-readable part of a DSN: what happened, why, and whether delivery will be retried.
/// </summary>
internal static class ReportText
{
    private const string Indent = "    ";
    private const int LineCharactersMax = 78;

    /// <param name="subject">The subject of the original message, or empty if it has none.</param>
    public static string Subject(Language language, ReportedAction gravest, string subject)
    {
        subject = subject.Length == 0 ? language.Text("your message") : subject;
        return gravest switch
        {
            ReportedAction.Failed => language.Text("Not delivered: {subject}", subject),
            ReportedAction.Delayed => language.Text("Not delivered yet: {subject}", subject),
            ReportedAction.Delivered => language.Text("Delivered: {subject}", subject),
            _ => language.Text("Forwarded: {subject}", subject),
        };
    }

    public static string Write(
        Language language, ReportedMessage message, ImmutableArray<ReportedRecipient> recipients, string subject)
    {
        var sent = Time(language, message.Arrived);
        string[] lines =
        [
            language.Text("This is an automatic report from the mail server {host}.", message.HostName),
            subject.Length == 0
                ? language.Paragraph("It concerns the message that you sent on {time}\nwithout a subject.", sent)
                : language.Paragraph(
                    "It concerns the message that you sent on {time}\nwith the subject \"{subject}\".", sent, subject),
            .. recipients.Select(recipient => "\n" + Describe(language, recipient)),
            "",
            language.Paragraph("Technical details follow. Your message, or its header, is attached."),
        ];
        return string.Join('\n', lines) + "\n";
    }

    private static string Describe(Language language, ReportedRecipient recipient)
    {
        var address = $"\n\n{Indent}{UntrustedText.OneLine(recipient.Address)}\n\n";
        var host = string.IsNullOrEmpty(recipient.Host) ? null : UntrustedText.OneLine(recipient.Host);
        return recipient.Action switch
        {
            ReportedAction.Failed => language.Text("Your message could not be delivered to") + address
                + Reason(language, recipient, host) + language.Text("No further attempts will be made."),
            ReportedAction.Delayed => language.Text("Your message has not yet been delivered to") + address
                + Reason(language, recipient, host) + (recipient.TriedUntil is { } until
                    ? language.Paragraph(
                        "You do not need to resend it. The server will keep trying\nuntil {time}.",
                        Time(language, until))
                    : language.Paragraph("You do not need to resend it. The server will keep trying.")),
            ReportedAction.Relayed => (host is null
                    ? language.Text("The server of the recipient accepted your message for")
                    : language.Text("The server {host} accepted your message for", host))
                + address + language.Paragraph(
                    "That server does not confirm delivery. You will be notified\nonly if delivery fails."),
            ReportedAction.Expanded => language.Text("Your message was forwarded to several addresses by the alias")
                + address + language.Paragraph("You will be notified if delivery to one of them fails."),
            _ => language.Text("Your message was delivered to") + address[..^1],
        };
    }

    /// <summary>Returns the paragraph that gives the reason, followed by an empty line.</summary>
    private static string Reason(Language language, ReportedRecipient recipient, string? host)
    {
        var reply = UntrustedText.OneLine(recipient.Reply.ToString()).Trim();
        var lead = recipient.Reply.Code == 0 ? language.Text("because:")
            : host is null ? language.Text("because the server of the recipient said:")
            : language.Text("because the server {host} said:", host);
        var meaning = language.Tag == Language.English.Tag ? null : MeaningOf(language, recipient.Reply.Status);
        return (reply.Length == 0 ? "" : $"{lead}\n\n{Wrapped(reply)}\n\n") + (meaning is null ? "" : $"{meaning}\n\n");
    }

    /// <summary>Explains the common statuses of RFC 3463, because the quoted reply is in English.</summary>
    private static string? MeaningOf(Language language, string status) => status switch
    {
        "5.1.1" => language.Paragraph("This address does not exist. Check its spelling."),
        "5.1.2" or "5.1.10" => language.Paragraph("This address, or its domain, takes no mail. Check its spelling."),
        "4.2.2" or "5.2.2" => language.Paragraph("The recipient's mailbox is full."),
        "5.2.3" or "5.3.4" => language.Paragraph("The message is too large for the recipient."),
        _ => null,
    };

    private static string Wrapped(string words)
    {
        var text = new StringBuilder(Indent);
        var column = Indent.Length;
        foreach (var word in words.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            if (column > Indent.Length)
            {
                var fits = column + 1 + word.Length <= LineCharactersMax;
                text.Append(fits ? " " : "\n" + Indent);
                column = fits ? column + 1 : Indent.Length;
            }

            text.Append(word);
            column += word.Length;
        }

        return text.ToString();
    }

    private static string Time(Language language, DateTimeOffset time) => language.Tag == Language.English.Tag
        ? time.ToUniversalTime().ToString("d MMMM yyyy, HH:mm 'UTC'", CultureInfo.InvariantCulture)
        : language.Date(time) + time.ToUniversalTime().ToString(", HH:mm 'UTC'", CultureInfo.InvariantCulture);
}
