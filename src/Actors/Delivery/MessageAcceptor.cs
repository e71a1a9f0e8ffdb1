using System.Collections.Immutable;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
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
        _forwarded = region.Relay is { } relay ? new ForwardedDelivery(_direct, relay, bodies, options, metrics) : null;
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

        using var direct = plan.Direct;
        var (body, command, _) = direct.GetValueOrDefault();
        var (verdict, isSpooled, mailboxes) = (AcceptVerdict.Unavailable, true, plan.Mailboxes);
        if (direct is not null && _direct.IsHome(mailboxes))
        {
            var timeout = _options.PatienceWithin(acknowledgementDelay);
            var end = await _direct.DeliverAsync(body, command, mailboxes, timeout, message.Span);
            isSpooled = end is { Outcome: CommitOutcome.Refused, Mailboxes.IsEmpty: false };
            verdict = isSpooled ? await SpoolAsync(end.Mailboxes) : VerdictOf(end.Outcome);
            mailboxes = end.Mailboxes;
        }
        else if (direct is not null && _forwarded?.OwnerOf(body, command, mailboxes) is { } owner)
        {
            var end = await _forwarded.AskAsync(owner, body, command, mailboxes, acknowledgementDelay, message.Span);
            isSpooled = !end.IsDelivered && !end.Mailboxes.IsEmpty;
            verdict = end.IsDelivered ? AcceptVerdict.Committed
                : isSpooled ? await SpoolAsync(end.Mailboxes)
                : AcceptVerdict.Unavailable;
            mailboxes = end is { IsDelivered: true, Mailboxes.IsEmpty: false } ? end.Mailboxes : mailboxes;
            if (end.IsUnknown && verdict != AcceptVerdict.Committed)
            {
                (verdict, isSpooled) = await SettleAsync(
                    _forwarded, body.Body, verdict, () => SpoolAsync(end.Mailboxes));
            }
        }
        else
        {
            verdict = await SpoolAsync(mailboxes);
        }

        _metrics.Ended(verdict, isSpooled, _time.GetElapsedTime(since));
        if (verdict == AcceptVerdict.Committed)
        {
            await FollowUpAsync(plan with { Mailboxes = mailboxes }, isSpooled);
        }

        return verdict;

        ValueTask<AcceptVerdict> SpoolAsync(ImmutableArray<MailboxId> left) => _spool.AcceptAsync(
            plan with { Mailboxes = left }, since, plan.IsHeld ? TimeSpan.Zero : acknowledgementDelay, hurry);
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

        if (_trace is { IsOn: true } && !plan.Message.IsCalendarOnly
            && MessageIdText.FromMessage(plan.Message.Head.Span) is { Length: > 0 } id)
        {
            _trace.Add(MessageIdEntry.Of(plan.Message.Body, id, plan.Message.Origin));
        }
    }

    /// <summary>
    /// The other node may have committed, or may still do so. Refuse only after our own commit has failed and theirs
    /// has stayed absent. A store outage proves nothing: the other node writes after it.
    /// </summary>
    private async ValueTask<(AcceptVerdict Verdict, bool IsSpooled)> SettleAsync(
        ForwardedDelivery forwarded, BodyId body, AcceptVerdict verdict, Func<ValueTask<AcceptVerdict>> spool)
    {
        var absences = 0;
        while (verdict != AcceptVerdict.Committed && absences < _options.UnknownAttemptsMax)
        {
            var isDelivered = await forwarded.IsDeliveredAsync(body);
            if (isDelivered == true)
            {
                return (AcceptVerdict.Committed, false);
            }

            absences = isDelivered is null ? 0 : absences + 1;
            await Task.Delay(_options.UnknownPause, _time, CancellationToken.None);
            verdict = await spool();
        }

        return (verdict, true);
    }

    private async ValueTask FollowUpAsync(MailPlan plan, bool isSpooled)
    {
        Committed(plan);
        if (!isSpooled && plan.Filtered is { } filtered)
        {
            _spool.Features!.Filters.Committed(filtered);
        }

        Trace(plan, isSpooled);
        await (_spool.Features?.RecordSubject(plan.Message) ?? default);
        await (_answers?.GiveAsync(plan.Message, isSpooled, plan.Mailboxes) ?? default);
    }

    /// <summary>
    /// Adds one trace event per recipient and mailbox. Spooled copies are traced when the spool delivers them.
    /// </summary>
    private void Trace(in MailPlan plan, bool isSpooled)
    {
        var (message, mailboxes, envelope) = (plan.Message, plan.Mailboxes, plan.Message.Envelope);
        var sender = TraceHeaders.AddressOf(envelope.From);
        foreach (var recipient in envelope.Recipients)
        {
            var address = TraceHeaders.AddressOf(recipient.Path);
            foreach (var mailbox in recipient.Mailboxes)
            {
                var exists = mailboxes is [var only] ? only == mailbox : mailboxes.BinarySearch(mailbox, ByNumber) >= 0;
                if (!exists || !isSpooled)
                {
                    _trace?.Add(new TraceEvent(
                        default, exists ? TraceKind.Delivered : TraceKind.Returned, message.Body, mailbox,
                        message.Octets, message.Source, sender, address, envelope.User?.Address ?? "",
                        exists ? WithNote(message, plan.Filtered?.ReasonFor(mailbox) ?? "") : SpoolSender.Removed));
                }
            }
        }
    }

    private static string WithNote(AcceptedMessage message, string reason) =>
        message is not { SharedSender: not null, Note: { } note } ? reason
        : reason.Length == 0 ? note : $"{reason} ({note})";

    internal static AcceptVerdict VerdictOf(CommitOutcome outcome) =>
        outcome == CommitOutcome.Committed ? AcceptVerdict.Committed
        : outcome == CommitOutcome.OutOfSpace ? AcceptVerdict.OutOfResources : AcceptVerdict.Unavailable;
}
