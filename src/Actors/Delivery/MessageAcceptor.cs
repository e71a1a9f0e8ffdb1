using System.Collections.Immutable;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Tracing;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Step 4 of accepting mail: commits a plan. Normally the node that owns all its mailboxes, this one or another, writes
/// the body and one row per mailbox in one atomic write batch. If there is no such node, or a mailbox does not respond
/// in time, one write batch writes the body and its spool rows instead. The verdict always comes from the outcome of a
/// write batch: a timeout can cancel a mailbox's contribution, but never decides a commit.
/// </summary>
public sealed partial class MessageAcceptor
{
    private static readonly Comparer<MailboxId> ByNumber =
        Comparer<MailboxId>.Create(static (left, right) => left.Value.CompareTo(right.Value));

    private readonly DirectDelivery _direct;
    private readonly ForwardedDelivery? _forwarded;
    private readonly Spool _spool;
    private readonly DeliveryOptions _options;
    private readonly TimeProvider _time;
    private readonly DeliveryMetrics _metrics;
    private readonly MailTrace? _trace;
    private readonly DeliveryAnswers? _answers;

    /// <param name="trace">Records deliveries in the message trace. May be null.</param>
    /// <param name="answers">Sends DSNs and out-of-office replies. If null, none are sent.</param>
    public MessageAcceptor(
        MailboxRegion region,
        Spool spool,
        IBodyStore bodies,
        DeliveryOptions options,
        TimeProvider time,
        DeliveryMetrics metrics,
        ILoggerFactory log,
        MailTrace? trace = null,
        DeliveryAnswers? answers = null)
    {
        _answers = answers;
        _direct = new(region, spool.Features?.Copies, options, time, metrics, log.CreateLogger("MailCluster.Delivery"));
        if (region.Relay is { } relay)
        {
            _forwarded = new(_direct, relay, bodies, region.Dependencies.Store, options, metrics);
        }

        _spool = spool;
        _options = options;
        _time = time;
        _metrics = metrics;
        _trace = trace;
    }

    /// <summary>
    /// Commits the message. A recipient that was removed after RCPT is bounced, logged and counted, and the others get
    /// the message. If all were removed, the message is not accepted, and the sender's next attempt gets a 550.
    /// </summary>
    /// <param name="acknowledgementDelay">
    /// How long, from now, the reply for a spooled message may wait for its delivery (OXSMTP-EV-18).
    /// </param>
    /// <param name="hurry">Ends that wait immediately. It does not affect a message that is not durable yet.</param>
    public async ValueTask<AcceptVerdict> AcceptAsync(
        AcceptedMessage message, TimeSpan acknowledgementDelay, CancellationToken hurry)
    {
        var since = _time.GetTimestamp();
        var plan = await _spool.Planner.PlanAsync(message);
        if (plan.Filtered?.Refusal is { } refusal)
        {
            message.Refusal = refusal;
            return AcceptVerdict.Refused;
        }

        // The body and the command are used only if the plan allows a direct delivery, here or on another node.
        using var direct = plan.Direct;
        var (body, command, _) = direct.GetValueOrDefault();
        var wait = new ClientWait(since, acknowledgementDelay, hurry);
        var mailboxes = plan.Mailboxes;
        AcceptVerdict verdict;
        bool isSpooled;
        if (direct is not null && _direct.IsHome(mailboxes))
        {
            // This node owns all the mailboxes.
            var timeout = _options.PatienceWithin(acknowledgementDelay);
            var end = await _direct.DeliverAsync(body, command, mailboxes, timeout, message.Span);
            mailboxes = end.Mailboxes;
            verdict = VerdictOf(end.Outcome);
            isSpooled = end.NeedsSpool;
            if (isSpooled)
            {
                verdict = await SpoolAsync(plan, end.Mailboxes, wait);
            }
        }
        else if (direct is not null && _forwarded?.OwnerOf(body, command, mailboxes) is { } owner)
        {
            // One other node owns all the mailboxes.
            var end = await _forwarded.AskAsync(owner, body, command, mailboxes, acknowledgementDelay, message.Span);
            if (!end.Mailboxes.IsEmpty)
            {
                // The owner leaves out removed mailboxes, whether or not it has delivered the message.
                mailboxes = end.Mailboxes;
            }

            verdict = end.IsDelivered ? AcceptVerdict.Committed : AcceptVerdict.Unavailable;
            isSpooled = end.NeedsSpool;
            if (isSpooled)
            {
                verdict = await SpoolAsync(plan, end.Mailboxes, wait);
            }

            if (end.IsUnknown && verdict != AcceptVerdict.Committed)
            {
                // The spool may have refused the body because the other node has committed it after all.
                (verdict, isSpooled) = await SettleAsync(_forwarded, plan, end.Mailboxes, wait, verdict);
                if (!isSpooled)
                {
                    // The lost reply would have named the mailboxes that the owner has left out.
                    mailboxes = await _forwarded.WithoutRemovedAsync(mailboxes);
                }
            }
        }
        else
        {
            // The plan needs the spool, or no single node can take the message.
            verdict = await SpoolAsync(plan, mailboxes, wait);
            isSpooled = true;
        }

        _metrics.Ended(verdict, isSpooled, _time.GetElapsedTime(since));
        if (verdict == AcceptVerdict.Committed)
        {
            await FollowUpAsync(plan with { Mailboxes = mailboxes }, isSpooled);
        }

        return verdict;
    }

    /// <summary>Starts the archive and sent copies of a committed plan, and records its Message-ID.</summary>
    internal void Committed(MailPlan plan)
    {
        if (plan.Archive is { } archive)
        {
            _spool.Features!.Archive.Committed(archive);
            _spool.Committed(archive.Rows);
        }

        if (plan.Message.ExtraRows is [.., { IsSentCopy: true } sent])
        {
            _spool.Committed([sent]);
        }

        if (_trace is not { IsOn: true } || plan.Message.IsCalendarOnly)
        {
            return;
        }

        if (MessageIdText.FromMessage(plan.Message.Head.Span) is { Length: > 0 } id)
        {
            _trace.Add(MessageIdEntry.Of(plan.Message.Body, id, plan.Message.Origin));
        }
    }

    /// <summary>Commits the plan to the spool, for the mailboxes that have not received the message.</summary>
    private ValueTask<AcceptVerdict> SpoolAsync(MailPlan plan, ImmutableArray<MailboxId> mailboxes, ClientWait wait)
    {
        // A held mailbox takes no deliveries now, so the reply does not wait for one.
        var delay = plan.IsHeld ? TimeSpan.Zero : wait.AcknowledgementDelay;
        return _spool.AcceptAsync(plan with { Mailboxes = mailboxes }, wait.Since, delay, wait.Hurry);
    }

    /// <summary>
    /// Decides the verdict for a forwarded message that got no reply and could not be spooled either. The other node
    /// may have committed it, or may still do so. So this looks for the body and spools again, in turns, and gives up
    /// only after the body was absent several times in a row. A store outage starts that count again, because the
    /// other node can still write after it.
    /// </summary>
    private async ValueTask<(AcceptVerdict Verdict, bool IsSpooled)> SettleAsync(
        ForwardedDelivery forwarded, MailPlan plan, ImmutableArray<MailboxId> mailboxes, ClientWait wait,
        AcceptVerdict verdict)
    {
        var absences = 0;
        while (verdict != AcceptVerdict.Committed && absences < _options.UnknownAttemptsMax)
        {
            var isDelivered = await forwarded.IsDeliveredAsync(plan.Message.Body);
            if (isDelivered == true)
            {
                return (AcceptVerdict.Committed, IsSpooled: false);
            }

            var isStoreUnavailable = isDelivered is null;
            absences = isStoreUnavailable ? 0 : absences + 1;
            await Task.Delay(_options.UnknownPause, _time, CancellationToken.None);
            verdict = await SpoolAsync(plan, mailboxes, wait);
        }

        return (verdict, IsSpooled: true);
    }

    /// <summary>Does what follows the commit: further copies, the trace, DSNs and automatic replies.</summary>
    private async ValueTask FollowUpAsync(MailPlan plan, bool isSpooled)
    {
        Committed(plan);
        if (!isSpooled && plan.Filtered is { } filtered)
        {
            _spool.Features!.Filters.Committed(filtered);
        }

        Trace(plan, isSpooled);
        if (_spool.Features is { } features)
        {
            await features.Record(plan.Message);
        }

        if (_answers is not null)
        {
            await _answers.GiveAsync(plan.Message, isSpooled, plan.Mailboxes);
        }
    }

    /// <summary>
    /// Adds one trace event per recipient and mailbox. Spooled copies are traced when the spool delivers them.
    /// </summary>
    private void Trace(in MailPlan plan, bool isSpooled)
    {
        if (_trace is null)
        {
            return;
        }

        var message = plan.Message;
        var sender = TraceHeaders.AddressOf(message.Envelope.From);
        var user = message.Envelope.User?.Address ?? "";
        foreach (var recipient in message.Envelope.Recipients)
        {
            var address = TraceHeaders.AddressOf(recipient.Path);
            foreach (var mailbox in recipient.Mailboxes)
            {
                // The plan no longer lists a mailbox that was removed after RCPT.
                var exists = Contains(plan.Mailboxes, mailbox);
                if (exists && isSpooled)
                {
                    continue;
                }

                var kind = exists ? TraceKind.Delivered : TraceKind.Returned;
                var reason = exists ? ReasonOfDelivery(plan, mailbox) : SpoolSender.Removed;
                _trace.Add(new TraceEvent(
                    default, kind, message.Body, mailbox, message.Octets, message.Source, sender, address, user,
                    reason));
            }
        }
    }

    private static bool Contains(ImmutableArray<MailboxId> ascending, MailboxId mailbox) =>
        ascending is [var only] ? only == mailbox : ascending.BinarySearch(mailbox, ByNumber) >= 0;

    /// <summary>Returns what the mailbox's script did, and the note of a message sent as a shared mailbox.</summary>
    private static string ReasonOfDelivery(in MailPlan plan, MailboxId mailbox)
    {
        var reason = plan.Filtered?.ReasonFor(mailbox) ?? "";
        if (plan.Message is not { SharedSender: not null, Note: { } note })
        {
            return reason;
        }

        return reason.Length == 0 ? note : $"{reason} ({note})";
    }

    internal static AcceptVerdict VerdictOf(CommitOutcome outcome) => outcome switch
    {
        CommitOutcome.Committed => AcceptVerdict.Committed,
        CommitOutcome.OutOfSpace => AcceptVerdict.OutOfResources,
        _ => AcceptVerdict.Unavailable,
    };

    /// <summary>How long the reply for a spooled message may wait for its delivery.</summary>
    /// <param name="Since">The timestamp from which the delay counts.</param>
    private readonly record struct ClientWait(long Since, TimeSpan AcknowledgementDelay, CancellationToken Hurry);
}
