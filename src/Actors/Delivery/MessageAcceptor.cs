using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Tracing;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// The final commit of a message: one unit with the body and one row per mailbox, all or nothing, written by the node
/// that is the home of all of them, be it this one or another; when there is no such node, or a mailbox cannot take
/// part in time, one unit with the body and its rows in the spool. The verdict is the end of a unit, never a
/// guess: a time-out can take a mailbox's share back, but not answer for a commit.
/// </summary>
public sealed class MessageAcceptor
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

    /// <param name="asks">Null: a lone node.</param>
    /// <param name="trace">Hears of what was delivered; null: nobody does.</param>
    /// <param name="answers">What senders hear of it; null: nothing.</param>
    public MessageAcceptor(
        MailboxRegion region,
        Spool spool,
        IBodyStore bodies,
        DeliveryOptions options,
        TimeProvider time,
        DeliveryMetrics metrics,
        ILoggerFactory log,
        ShardAsks? asks = null,
        MailTrace? trace = null,
        DeliveryAnswers? answers = null)
    {
        _answers = answers;
        _direct = new DirectDelivery(region, options, time, metrics, log.CreateLogger("MailCluster.Delivery"));
        _forwarded = asks is null ? null : new ForwardedDelivery(_direct, asks, bodies, options, metrics);
        _spool = spool;
        _options = options;
        _time = time;
        _metrics = metrics;
        _trace = trace;
    }

    /// <summary>
    /// A recipient that was removed since RCPT is left out (logged, counted); the others get the message. When all are,
    /// it is not accepted: the sender's next try hears 550.
    /// </summary>
    /// <param name="acknowledgementDelay">
    /// How long a message that is durable may wait for its mailboxes, from now on (OXSMTP-EV-18).
    /// </param>
    /// <param name="hurry">Ends that wait at once; what is not durable yet is not affected.</param>
    public async ValueTask<AcceptVerdict> AcceptAsync(
        AcceptedMessage message, TimeSpan acknowledgementDelay, CancellationToken hurry)
    {
        var since = _time.GetTimestamp();
        var patience = _options.PatienceWithin(acknowledgementDelay);
        message = (message.Traits & MessageTraits.Junk) != 0 ? message.WithoutUserForwards() : message;
        var mailboxes = message.Mailboxes();
        var body = message.Content();
        var command = new MailboxCommand.Deliver(
            message.Body, checked((uint)message.Octets), message.WireOctets, message.Traits);
        var (verdict, isSpooled) = (AcceptVerdict.Unavailable, false);

        // With a copy for another host one unit spools them all.
        var isOurs = !message.GoesElsewhere;
        if (isOurs && _direct.IsHome(mailboxes))
        {
            var end = await _direct.DeliverAsync(body, command, mailboxes, patience, message.Span);
            isSpooled = end is { Outcome: CommitOutcome.Refused, Mailboxes.IsEmpty: false };
            verdict = isSpooled ? await SpoolAsync(end.Mailboxes) : VerdictOf(end.Outcome);
            mailboxes = end.Mailboxes;
        }
        else if (isOurs && _forwarded?.HomeOf(body, mailboxes) is { } home)
        {
            var end = await _forwarded.AskAsync(home, body, command, mailboxes, patience, message.Span);
            isSpooled = !end.IsDelivered && !end.Mailboxes.IsEmpty;
            verdict = end.IsDelivered ? AcceptVerdict.Committed
                : isSpooled ? await SpoolAsync(end.Mailboxes)
                : AcceptVerdict.Unavailable;
            mailboxes = end is { IsDelivered: true, Mailboxes.IsEmpty: false } ? end.Mailboxes : mailboxes;

            // The home's unit may be in, or come yet: a commit here or the sight of that one is an answer, and "not
            // written" is none before. A store that is away says nothing: its home writes when it is back.
            var absences = 0;
            while (end.IsUnknown && verdict != AcceptVerdict.Committed && absences < _options.UnknownAttemptsMax)
            {
                if (await _forwarded.IsDeliveredAsync(body.Body) is not { } isDelivered)
                {
                    absences = 0;
                }
                else if (isDelivered)
                {
                    (verdict, isSpooled) = (AcceptVerdict.Committed, false);
                    break;
                }
                else
                {
                    absences++;
                }

                await Task.Delay(_options.UnknownPause, _time, CancellationToken.None);
                verdict = await SpoolAsync(end.Mailboxes);
            }
        }
        else
        {
            isSpooled = true;
            verdict = await SpoolAsync(mailboxes);
        }

        _metrics.Ended(verdict, isSpooled, _time.GetElapsedTime(since));
        if (verdict == AcceptVerdict.Committed)
        {
            await TellAsync(message, isSpooled, mailboxes);
        }

        return verdict;

        ValueTask<AcceptVerdict> SpoolAsync(ImmutableArray<MailboxId> left) =>
            _spool.AcceptAsync(message, left, since, acknowledgementDelay, hurry);
    }

    private async ValueTask TellAsync(
        AcceptedMessage message, bool isSpooled, ImmutableArray<MailboxId> mailboxes)
    {
        if (_trace is { IsOn: true } && MessageIdText.FromMessage(message.Head.Span) is { Length: > 0 } id)
        {
            _trace.Add(new TraceEvent(default, TraceKind.MessageId, message.Body, Reason: id));
        }

        if (!isSpooled && _trace is not null)
        {
            Trace(_trace, message, mailboxes);
        }

        if (_answers is not null)
        {
            await _answers.GiveAsync(message, isSpooled, mailboxes);
        }
    }

    /// <summary>
    /// One event for each recipient and mailbox; what went through the spool is told by who carries it.
    /// </summary>
    private static void Trace(MailTrace trace, AcceptedMessage message, ImmutableArray<MailboxId> mailboxes)
    {
        var envelope = message.Envelope;
        var sender = TraceHeaders.AddressOf(envelope.From);
        foreach (var recipient in envelope.Recipients)
        {
            var address = TraceHeaders.AddressOf(recipient.Path);
            foreach (var mailbox in recipient.Mailboxes)
            {
                if (mailboxes.Length == 1 ? mailboxes[0] == mailbox : mailboxes.BinarySearch(mailbox, ByNumber) >= 0)
                {
                    trace.Add(new TraceEvent(
                        default, TraceKind.Delivered, message.Body, mailbox, message.Octets, message.Source, sender,
                        address, envelope.User?.Address ?? ""));
                }
            }
        }
    }

    internal static AcceptVerdict Refusal(CommitOutcome outcome) =>
        outcome == CommitOutcome.OutOfSpace ? AcceptVerdict.OutOfResources : AcceptVerdict.Unavailable;

    private static AcceptVerdict VerdictOf(CommitOutcome outcome) =>
        outcome == CommitOutcome.Committed ? AcceptVerdict.Committed : Refusal(outcome);
}
