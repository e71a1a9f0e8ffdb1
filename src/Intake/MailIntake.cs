using System.Globalization;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Scheduling;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Intake.Inspection;
using MailCluster.Intake.JunkControl;
using MailCluster.Messages;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Tracing;

namespace MailCluster.Intake;

/// <param name="Refusal">The reply to send if the verdict is <see cref="AcceptVerdict.Refused"/>.</param>
/// <param name="Since">The timestamp at which the commit began.</param>
internal readonly record struct IntakeResult(AcceptVerdict Verdict, SmtpReply? Refusal, long Since);

/// <summary>
/// Accepts mail for any protocol, in four steps: <see cref="RecipientResolver"/>, <see cref="InspectorChain"/>,
/// <see cref="MailPlanner"/> and <see cref="MessageAcceptor"/> (decision 79).
/// </summary>
internal sealed class MailIntake(
    RecipientResolver recipients, InspectorChain inspectors, MessageAcceptor acceptor, Spool spool, IBodyStore bodies,
    IncomingPolicy policy, MailTrace trace, TimeProvider time, ILogger<MailIntake> log)
{
    public RecipientResolver Recipients => recipients;

    public InspectorChain Inspectors => inspectors;

    /// <summary>Formats the id that appears in the 250 reply, the Received header and the log.</summary>
    public static string QueueId(BodyId body) => body.Value.ToString("X", CultureInfo.InvariantCulture);

    /// <summary>Plans and commits a message that the inspectors have passed.</summary>
    /// <param name="delay">How long the result for a spooled message may wait for its delivery.</param>
    public async ValueTask<IntakeResult> AcceptAsync(
        Arrival mail, InspectionOutcome passed, TimeSpan delay, CancellationToken stopWaiting)
    {
        var message = MessageOf(mail, passed.Envelope!, passed.Inspected);
        var sorted = passed.Inspected?.Findings.Sorted;
        var isStaged = message.Chunks == 0 || await bodies.FinishStagingAsync(message.Body, message.Head);

        // A slow object store must not count as a slow commit, which makes the node reject connections.
        var (since, verdict) = (time.GetTimestamp(), AcceptVerdict.Unavailable);
        try
        {
            verdict = !isStaged ? verdict : sorted is null && (message.Traits & MessageTraits.Junk) == 0
                ? await acceptor.AcceptAsync(message, delay, stopWaiting)
                : await policy.Delivery.AcceptAsync(message, sorted, delay, stopWaiting);
        }
        catch (StoreUnavailableException e)
        {
            MessagesLog.StoreUnavailable(log, e.Message);
        }

        if (verdict == AcceptVerdict.Committed)
        {
            mail.Client.Sending?.Accepted();
            policy.Correspondents?.Note(message.Envelope);
            policy.SentMessages?.Note(message);
        }

        return new(verdict, message.Refusal, since);
    }

    /// <summary>Plans messages of one origin that are sent if, and only if, the caller's commit succeeds.</summary>
    /// <param name="isOverLimit">True if the store has refused the first result, so the mail must be held.</param>
    /// <param name="reason">The text for the trace.</param>
    /// <param name="queued">Receives the recipients' rows after the commit.</param>
    public async ValueTask<PreparedMail> PrepareAsync(
        List<AcceptedMessage> messages, bool isOverLimit, string reason, Action<List<SpoolRow>> queued)
    {
        List<MailPlan> plans = [];
        foreach (var message in messages)
        {
            plans.Add(await spool.Planner.PlanQueuedAsync(message));
        }

        var all = await spool.Planner.PlanRowsAsync([.. plans]);
        all = isOverLimit && !all.Charges.IsEmpty ? await spool.Planner.HoldAsync(all) : all;
        return new(all.Operations, () =>
        {
            List<SpoolRow> mailed = [.. all.Rows.Where(static row => !SpooledInvitations.IsCalendarOnly(row))];
            queued(mailed);
            mailed.ForEach(row => trace.Add(SpoolSender.EventOf(row, TraceKind.Waiting, row.LastError ?? reason)));
            plans.ForEach(acceptor.Committed);
            messages.ForEach(message => policy.SentMessages?.Note(message));
            spool.Committed(all.Rows);
        });
    }

    private static AcceptedMessage MessageOf(Arrival mail, SmtpTransaction envelope, ArrivedMessage? inspected)
    {
        var (client, body) = (mail.Client, mail.Body);
        var traits = body.Traits | (inspected?.Findings.Sorted?.Traits ?? 0)
            | (client.ChecksSenders && mail.IsUntrusted ? MessageTraits.SenderChecked : 0)
            | (mail.HasInvitation ? MessageTraits.Scheduling : 0)
            | (inspected?.Findings.IsAuthorVerified == true ? MessageTraits.AuthorVerified : 0);
        return new(body.Body, body.Head, body.StoredOctets, body.Chunks, body.WireOctets, envelope, traits)
        {
            Source = client.Source,
            Span = mail.Span,
            Note = client.Sending?.Note,
            SharedSender = client.Sending?.SharedMailbox is { } shared && shared.Id == client.FilesCopyIn
                ? shared with { CopiesSent = false } : client.Sending?.SharedMailbox,
            Origin = inspected is null
                ? ArrivalOrigin.Of(envelope, client.IsHost) : ArrivalOrigin.Of(inspected, envelope.From),
        };
    }
}
