using System.Collections.Immutable;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>
/// What a sender hears after his message was accepted: that it is in its mailboxes, when he asked for that
/// (NOTIFY=SUCCESS), whom a filter has refused, and that a user is away.
/// </summary>
/// <param name="responder">Null: no automatic replies.</param>
public sealed class DeliveryAnswers(SenderReports reports, AutoResponder? responder, Spool spool, TimeProvider time)
{
    private static readonly RemoteReply Delivered = new(0, "2.0.0", "Delivered to the mailbox");
    private static readonly RemoteReply Expanded = new(0, "2.0.0", "Forwarded to several addresses");

    /// <summary>Before the 250: who gets it gets the report as well.</summary>
    /// <param name="isSpooled">It is on its way still: who brings it into a mailbox reports that.</param>
    internal async ValueTask GiveAsync(
        AcceptedMessage message, bool isSpooled, ImmutableArray<MailboxId> mailboxes)
    {
        responder?.Accepted(message);
        try
        {
            if (!isSpooled && WantsSuccess(message.Envelope))
            {
                await GiveAsync(ReportedAction.Delivered, message.Envelope.Recipients
                    .Where(recipient => !Spool.IsExpanded(recipient) && recipient.Mailboxes.Any(mailboxes.Contains))
                    .Select(recipient => CopyOf(message, recipient, Delivered)));
            }

            if (WantsSuccess(message.Envelope))
            {
                await GiveAsync(ReportedAction.Expanded, message.Envelope.Recipients.Where(Spool.IsExpanded)
                    .Select(recipient => CopyOf(message, recipient, Expanded)));
            }

            // Who seems to have sent junk mostly has not.
            if (!message.Envelope.Refused.IsEmpty && !message.Traits.HasFlag(MessageTraits.Junk))
            {
                await GiveAsync(ReportedAction.Failed, message.Envelope.Refused.Select(refused => CopyOf(
                    message, refused.Recipient,
                    new RemoteReply(0, refused.Reply.Enhanced ?? "", refused.Reply.FirstLine))));
            }
        }
        catch (StoreUnavailableException)
        {
            // The message is there; its report is the lesser loss.
        }
    }

    private async ValueTask GiveAsync(ReportedAction action, IEnumerable<ReportedCopy> copies) =>
        await spool.AcceptAsync(await reports.WriteAsync(action, [.. copies]));

    private static bool WantsSuccess(SmtpTransaction envelope)
    {
        foreach (var recipient in envelope.Recipients)
        {
            if ((recipient.Notify & NotifyOn.Success) != 0)
            {
                return true;
            }
        }

        return false;
    }

    private ReportedCopy CopyOf(AcceptedMessage message, SmtpRecipient recipient, RemoteReply reply)
    {
        var envelope = message.Envelope;
        return new ReportedCopy(
            new SpoolRow(
                default, recipient.Mailboxes.FirstOrDefault(), message.Body, checked((uint)message.Octets),
                message.WireOctets,
                new SpoolEnvelope(
                    TraceHeaders.AddressOf(envelope.From), TraceHeaders.AddressOf(recipient.Path), envelope.Body,
                    envelope.SmtpUtf8, envelope.User?.Address)
                {
                    Wishes = Spool.WishesOf(envelope, recipient),
                },
                time.GetUtcNow(), 0, null, null, message.Traits),
            "", reply);
    }
}
