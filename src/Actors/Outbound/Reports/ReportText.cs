using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>
/// Writes the human-readable part of a DSN: what happened, why, and whether delivery will be retried.
/// </summary>
internal static class ReportText
{
    private const string Indent = "    ";
    private const int LineCharactersMax = 78;

    /// <param name="subject">The subject of the original message, or empty if it has none.</param>
    public static string Subject(ReportedAction gravest, string subject)
    {
        var what = gravest switch
        {
            ReportedAction.Failed => "Not delivered",
            ReportedAction.Delayed => "Not delivered yet",
            ReportedAction.Delivered => "Delivered",
            _ => "Forwarded",
        };
        return subject.Length == 0 ? $"{what}: your message" : $"{what}: {subject}";
    }

    public static string Write(ReportedMessage message, ImmutableArray<ReportedRecipient> recipients, string subject)
    {
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"""
            This is an automatic report from the mail server {message.HostName}.
            It concerns the message that you sent on {Time(message.Arrived)}

            """);
        text.Append(subject.Length == 0 ? "without a subject.\n" : $"with the subject \"{subject}\".\n");
        foreach (var recipient in recipients)
        {
            text.Append('\n');
            Write(text, recipient);
        }

        text.Append("\nTechnical details follow. Your message, or its header, is attached.\n");
        return text.ToString();
    }

    private static void Write(StringBuilder text, ReportedRecipient recipient)
    {
        var address = $"\n\n{Indent}{UntrustedText.OneLine(recipient.Address)}\n\n";
        var host = string.IsNullOrEmpty(recipient.Host) ? null : UntrustedText.OneLine(recipient.Host);
        switch (recipient.Action)
        {
            case ReportedAction.Failed:
                text.Append("Your message could not be delivered to").Append(address)
                    .Append(Reason(recipient, host)).Append("No further attempts will be made.\n");
                break;
            case ReportedAction.Delayed:
                text.Append("Your message has not yet been delivered to").Append(address)
                    .Append(Reason(recipient, host))
                    .Append("You do not need to resend it. The server will keep trying");
                text.Append(recipient.TriedUntil is { } until ? $"\nuntil {Time(until)}.\n" : ".\n");
                break;
            case ReportedAction.Relayed:
                text.Append("The server ").Append(host ?? "of the recipient").Append(" accepted your message for")
                    .Append(address).Append("That server does not confirm delivery. You will be notified\n")
                    .Append("only if delivery fails.\n");
                break;
            case ReportedAction.Expanded:
                text.Append("Your message was forwarded to several addresses by the alias").Append(address)
                    .Append("You will be notified if delivery to one of them fails.\n");
                break;
            default:
                text.Append("Your message was delivered to").Append(address);
                break;
        }
    }

    /// <summary>Returns the paragraph that gives the reason, followed by an empty line.</summary>
    private static string Reason(ReportedRecipient recipient, string? host)
    {
        var reply = UntrustedText.OneLine(recipient.Reply.ToString()).Trim();
        return reply.Length == 0 ? string.Empty
            : recipient.Reply.Code != 0
                ? $"because the server {host ?? "of the recipient"} said:\n\n{Wrapped(reply)}\n\n"
            : $"because:\n\n{Wrapped(reply)}\n\n";
    }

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

    private static string Time(DateTimeOffset time) =>
        time.ToUniversalTime().ToString("d MMMM yyyy, HH:mm 'UTC'", CultureInfo.InvariantCulture);
}
