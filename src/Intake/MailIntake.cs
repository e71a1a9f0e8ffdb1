using System.Collections.Immutable;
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
using MailCluster.Shared.Mime;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Tracing;

namespace MailCluster.Intake;

/// <summary>The result of planning and committing a message.</summary>
/// <param name="Refusal">The reply to send if the verdict is <see cref="AcceptVerdict.Refused"/>.</param>
/// <param name="Since">The timestamp at which the commit began.</param>
internal readonly record struct IntakeResult(AcceptVerdict Verdict, SmtpReply? Refusal, long Since);

/// <summary>
/// Accepts mail for any protocol (decision 79). A session calls <see cref="Recipients"/> for each recipient and
/// <see cref="BeginMessage"/> when the data begins. At its end, <see cref="Accept"/> takes the message through the
/// remaining steps.
/// </summary>
internal sealed class MailIntake(
    RecipientResolver recipients, InspectorChain inspectors, MessageAcceptor acceptor, Spool spool, IBodyStore bodies,
    IncomingPolicy policy, MailTrace trace, TimeProvider time, ILogger<MailIntake> log)
{
    public RecipientResolver Recipients => recipients;

    /// <summary>Formats the id that appears in the 250 reply, the Received header and the log.</summary>
    public static string QueueId(BodyId body) => body.Value.ToString("X", CultureInfo.InvariantCulture);

    /// <summary>Returns the spool that receives a client's message, and filters its header meanwhile.</summary>
    /// <param name="nodeNames">The names of all our nodes, to count our own Received fields.</param>
    public BodySpool BeginMessage(
        IntakeClient client, SmtpTransaction envelope, SmtpTls? tls, BodyStaging staging,
        ImmutableArray<string> nodeNames, bool isDotStuffed)
    {
        var traceFields = HeaderRules.TraceFields(client, envelope, staging.Body, tls, time.GetUtcNow());
        client.SubmissionFilter = HeaderRules.SubmissionFilterFor(client, envelope);
        var filter = HeaderRules.WithForgedResultsRemoved(client.SubmissionFilter, client.Listener);
        return new BodySpool(
            staging, traceFields, envelope, isDotStuffed, new HeaderScanner(nodeNames), filter: filter);
    }

    /// <summary>
    /// Accepts a fully received message in four steps: resolve, inspect, plan and commit. The session waits for the
    /// steps and receives the result, so this method may return before they have ended.
    /// </summary>
    public void Accept(Arrival mail, IIntakeSession session)
    {
        // Step 1, resolve: RecipientResolver has run for each RCPT. Its results are in mail.Envelope.Recipients.
        CompleteHeader(mail);

        // Step 2, inspect. If no inspector applies, the outcome is there at once.
        var inspecting = inspectors.InspectAsync(mail);
        if (inspecting.IsCompletedSuccessfully)
        {
            AfterInspection(inspecting.Result);
        }
        else
        {
            var running = inspecting.AsTask();
            session.RunStep<InspectionOutcome>(_ => new(running), then: AfterInspection);
        }

        void AfterInspection(InspectionOutcome inspection)
        {
            if (inspection.Envelope is null)
            {
                session.Rejected(mail, inspection);
                return;
            }

            // Step 3, plan, and step 4, commit.
            session.Passed(mail);
            session.RunStep(
                stopWaiting => PlanAndCommitAsync(mail, inspection, stopWaiting),
                then: result => session.CommitEnded(mail, inspection, result));
        }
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
        if (isOverLimit && !all.Charges.IsEmpty)
        {
            all = await spool.Planner.HoldAsync(all);
        }

        return new(all.Operations, AfterCommit);

        void AfterCommit()
        {
            List<SpoolRow> mailed = [.. all.Rows.Where(static row => !SpooledInvitations.IsCalendarOnly(row))];
            queued(mailed);
            foreach (var row in mailed)
            {
                trace.Add(SpoolSender.EventOf(row, TraceKind.Waiting, row.LastError ?? reason));
            }

            foreach (var plan in plans)
            {
                acceptor.Committed(plan);
            }

            foreach (var message in messages)
            {
                policy.SentMessages?.Note(message);
            }

            spool.Committed(all.Rows);
        }
    }

    /// <summary>Adds what the header lacks, so that the inspectors see the message as it will be stored.</summary>
    private void CompleteHeader(Arrival mail)
    {
        byte[] missingFields = [];
        if (mail.Client.SubmissionFilter is { } submission)
        {
            missingFields = HeaderRules.MissingFields(mail, submission, time.GetUtcNow());
        }

        mail.Body.CompleteHeader(missingFields);
        mail.Client.SubmissionFilter = null;
    }

    /// <summary>
    /// Hands a message that the inspectors have passed to <see cref="MessageAcceptor"/>, which asks
    /// <see cref="MailPlanner"/> for its plan and commits that. Junk goes there through <see cref="SortedDelivery"/>.
    /// </summary>
    private async ValueTask<IntakeResult> PlanAndCommitAsync(
        Arrival mail, InspectionOutcome passed, CancellationToken stopWaiting)
    {
        var message = MessageOf(mail, passed.Envelope!, passed.Inspected);
        if (message.Chunks > 0 && !await bodies.FinishStagingAsync(message.Body, message.Head))
        {
            return new(AcceptVerdict.Unavailable, message.Refusal, time.GetTimestamp());
        }

        // A slow object store must not count as a slow commit, which makes the node reject connections.
        var since = time.GetTimestamp();
        var delay = mail.Client.Listener.MaxAcknowledgementDelay;
        var sorted = passed.Inspected?.Findings.Sorted;
        var needsSorting = sorted is not null || (message.Traits & MessageTraits.Junk) != 0;
        AcceptVerdict verdict;
        try
        {
            if (needsSorting)
            {
                var junkReason = passed.Inspected?.Findings.JunkReason;
                verdict = await policy.Delivery.AcceptAsync(message, sorted, junkReason, delay, stopWaiting);
            }
            else
            {
                verdict = await acceptor.AcceptAsync(message, delay, stopWaiting);
            }
        }
        catch (StoreUnavailableException e)
        {
            MessagesLog.StoreUnavailable(log, e.Message);
            verdict = AcceptVerdict.Unavailable;
        }

        if (verdict == AcceptVerdict.Committed)
        {
            mail.Client.Sending?.Accepted();
            policy.Correspondents?.Note(message.Envelope);
            policy.SentMessages?.Note(message);
        }

        return new(verdict, message.Refusal, since);
    }

    private static AcceptedMessage MessageOf(Arrival mail, SmtpTransaction envelope, ArrivedMessage? inspected)
    {
        var client = mail.Client;
        var body = mail.Body;
        var traits = TraitsOf(mail, inspected?.Findings);
        var origin = inspected is null
            ? ArrivalOrigin.Of(envelope, client.IsInRelayFrom)
            : ArrivalOrigin.Of(inspected, envelope.From);
        return new(body.Body, body.Head, body.StoredOctets, body.Chunks, body.WireOctets, envelope, traits)
        {
            Source = client.Source,
            Span = mail.Span,
            Note = client.Sending?.Note,
            SharedSender = SharedSenderOf(client),
            Origin = ArrivalOrigin.WithoutSharedProof(origin, client),
        };
    }

    private static MessageTraits TraitsOf(Arrival mail, MessageFindings? findings)
    {
        var traits = mail.Body.Traits;
        if (findings?.Sorted is { } sorted)
        {
            traits |= sorted.Traits;
        }

        if (mail.Client.Listener.ChecksSenders && mail.IsUntrusted)
        {
            traits |= MessageTraits.SenderChecked;
        }

        if (mail.HasInvitation)
        {
            traits |= MessageTraits.Scheduling;
        }

        if (findings is { IsAuthorVerified: true })
        {
            traits |= MessageTraits.AuthorVerified;
        }

        return traits;
    }

    /// <summary>Returns the shared mailbox as whose member the user sends, or null.</summary>
    private static AccountRecord? SharedSenderOf(IntakeClient client)
    {
        if (client.Sending?.SharedMailbox is not { } shared)
        {
            return null;
        }

        var clientFilesCopy = shared.Id == client.FilesCopyIn;
        return clientFilesCopy ? shared with { CopiesSent = false } : shared;
    }
}
