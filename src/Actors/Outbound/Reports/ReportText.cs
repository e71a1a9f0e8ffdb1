using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>The part of a report for people: what happened, why, and whether anybody still tries.</summary>
internal static class ReportText
{
    private const string Indent = "    ";
    private const int LineCharactersMax = 78;

    /// <param name="subject">The message's subject; empty: it has none.</param>
    public static string Subject(ReportedAction gravest, string subject)
    {
        var what = gravest switch
        {
            ReportedAction.Failed => "Not delivered",
            ReportedAction.Delayed => "Not delivered yet",
            ReportedAction.Delivered => "Delivered",
            _ => "Passed on",
        };
        return subject.Length == 0 ? $"{what}: your message" : $"{what}: {subject}";
    }

    public static string Write(ReportedMessage message, ImmutableArray<ReportedRecipient> recipients, string subject)
    {
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"""
            This is an automatic report of the mail server {message.HostName}.
            It is about your message of {Time(message.Arrived)}

            """);
        text.Append(subject.Length == 0 ? "without a subject.\n" : $"with the subject \"{subject}\".\n");
        foreach (var recipient in recipients)
        {
            text.Append('\n');
            Write(text, recipient);
        }

        text.Append("\nThe rest of this report is for programs. At its end is your message, or its header.\n");
        return text.ToString();
    }

    private static void Write(StringBuilder text, ReportedRecipient recipient)
    {
        var address = $"\n\n{Indent}{ForeignText.OneLine(recipient.Address)}\n\n";
        var host = string.IsNullOrEmpty(recipient.Host) ? null : ForeignText.OneLine(recipient.Host);
        switch (recipient.Action)
        {
            case ReportedAction.Failed:
                text.Append("Your message could not be delivered to").Append(address)
                    .Append(Reason(recipient, host)).Append("Nobody will try again.\n");
                break;
            case ReportedAction.Delayed:
                text.Append("Your message could not be delivered yet to").Append(address)
                    .Append(Reason(recipient, host)).Append("You need not send it again: it is tried again");
                text.Append(recipient.TriedUntil is { } until ? $"\nuntil {Time(until)}.\n" : ".\n");
                break;
            case ReportedAction.Relayed:
                text.Append("The host ").Append(host ?? "of the domain").Append(" has taken your message for")
                    .Append(address).Append("It does not report deliveries: you will only hear of the message\n")
                    .Append("if something goes wrong.\n");
                break;
            case ReportedAction.Expanded:
                text.Append("Your message was passed on to several addresses that stand behind").Append(address)
                    .Append("You will hear if one of them cannot be reached.\n");
                break;
            default:
                text.Append("Your message was delivered to").Append(address);
                break;
        }
    }

    /// <summary>Ends with an empty line.</summary>
    private static string Reason(ReportedRecipient recipient, string? host)
    {
        var reply = ForeignText.OneLine(recipient.Reply.ToString()).Trim();
        return reply.Length == 0 ? string.Empty
            : recipient.Reply.Code != 0 ? $"because the host {host ?? "of the domain"} said:\n\n{Wrapped(reply)}\n\n"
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
