using System.Collections.Immutable;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;

namespace MailCluster.Actors.Outbound.Reports;

/// <summary>
/// Sends the notifications that follow the acceptance of a message: success DSNs (NOTIFY=SUCCESS), bounces for
/// recipients that a filter refused, and out-of-office replies.
/// </summary>
/// <param name="responder">If null, no out-of-office replies are sent.</param>
public sealed class DeliveryAnswers(SenderReports reports, AutoResponder? responder, Spool spool, TimeProvider time)
{
    private static readonly RemoteReply Delivered = new(0, "2.0.0", "Delivered to the mailbox");
    private static readonly RemoteReply Expanded = new(0, "2.0.0", "Forwarded to several addresses");
    private static readonly RemoteReply Removed = new(0, "5.1.1", "The mailbox was removed");

    /// <summary>
    /// Queues the notifications. It runs before the 250, so a sender who gets that reply also gets the DSN.
    /// </summary>
    /// <param name="isSpooled">
    /// True if the message is still in the spool, which then reports the delivery itself.
    /// </param>
    internal async ValueTask GiveAsync(
        AcceptedMessage message, bool isSpooled, ImmutableArray<MailboxId> mailboxes)
    {
        await (responder?.AcceptedAsync(message) ?? default);
        try
        {
            if (!isSpooled && WantsSuccess(message.Envelope))
            {
                await GiveAsync(ReportedAction.Delivered, message.Envelope.Recipients
                    .Where(to => !MailPlanner.IsExpanded(to) && to.Mailboxes.Any(mailboxes.Contains))
                    .Select(recipient => CopyOf(message, recipient, Delivered)));
            }

            if (WantsSuccess(message.Envelope))
            {
                await GiveAsync(ReportedAction.Expanded, message.Envelope.Recipients.Where(MailPlanner.IsExpanded)
                    .Select(recipient => CopyOf(message, recipient, Expanded)));
            }

            if (message.Envelope.Recipients.Length > 1 && !message.Traits.HasFlag(MessageTraits.Junk))
            {
                var left = mailboxes.ToHashSet();
                await GiveAsync(ReportedAction.Failed, message.Envelope.Recipients
                    .Where(to => to is { Elsewhere.IsEmpty: true, Mailboxes.IsEmpty: false }
                        && !left.Overlaps(to.Mailboxes))
                    .Select(recipient => CopyOf(message, recipient, Removed)));
            }

            // Junk is not bounced, because its sender is usually forged.
            if (!message.Envelope.Refused.IsEmpty && !message.Traits.HasFlag(MessageTraits.Junk))
            {
                await GiveAsync(ReportedAction.Failed, message.Envelope.Refused.Select(refused => CopyOf(
                    message, refused.Recipient,
                    new RemoteReply(0, refused.Reply.Enhanced ?? "", refused.Reply.FirstLine))));
            }
        }
        catch (StoreUnavailableException)
        {
            // The message is already stored. Losing its DSN is better than failing the transaction.
        }
    }

    private async ValueTask GiveAsync(ReportedAction action, IEnumerable<ReportedCopy> copies) =>
        await spool.AcceptAsync(await reports.WriteAsync(action, [.. copies]));

    private static bool WantsSuccess(SmtpTransaction envelope) =>
        envelope.Recipients.Any(static to => (to.Notify & NotifyOn.Success) != 0);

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
                    Wishes = MailPlanner.DsnOptionsOf(envelope, recipient), Origin = message.Origin,
                },
                time.GetUtcNow(), 0, null, null, message.Traits),
            "", reply);
    }
}
