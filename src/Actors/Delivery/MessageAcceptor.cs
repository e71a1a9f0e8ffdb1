using System.Collections.Immutable;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Tracing;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// Performs the final commit of a message. Normally the node that owns all its mailboxes, this one or another, writes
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
        _direct = new DirectDelivery(region, options, time, metrics, log.CreateLogger("MailCluster.Delivery"));
        _forwarded = region.Relay is { } relay ? new ForwardedDelivery(_direct, relay, bodies, options, metrics) : null;
        _spool = spool;
        _options = options;
        _time = time;
        _metrics = metrics;
        _trace = trace;
    }

    /// <summary>If null, no Sieve script runs before the commit.</summary>
    internal DeliveryFilters? Filters { get; init; }

    /// <summary>Adds the subject of a committed message to the trace. If null, none is recorded.</summary>
    internal Func<AcceptedMessage, ValueTask>? RecordSubject { get; init; }

    /// <summary>If null, every mailbox takes deliveries.</summary>
    internal HeldMailboxes? Held { get; init; }

    /// <summary>If null, no tenant gets archive copies.</summary>
    internal ArchiveCopies? Archive { get; init; }

    /// <summary>If null, no shared mailbox gets copies of its sent mail.</summary>
    internal SentCopies? Sent { get; init; }

    /// <summary>If null, local copies get no delivery fields.</summary>
    internal LocalCopies? Copies { get => _direct.Copies; init => _direct.Copies = value; }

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
        var (since, received) = (_time.GetTimestamp(), message);
        var timeout = _options.PatienceWithin(acknowledgementDelay);
        message = (message.Traits & MessageTraits.Junk) != 0 ? message.WithoutUserForwards() : message;
        var mailboxes = message.Mailboxes();
        var command = new MailboxCommand.Deliver(
            message.Body, checked((uint)message.Octets), message.WireOctets, message.Traits);
        var (verdict, isSpooled) = (AcceptVerdict.Unavailable, false);

        // If any recipient is remote or held, one write batch spools the copies for all recipients.
        var isHeld = Held is not null && await Held.MayContainAnyAsync(mailboxes);
        var isOurs = !isHeld && !message.GoesElsewhere && message.ExtraRows.IsEmpty;
        var filtered = isOurs && Filters?.MayFilter(mailboxes) == true
            ? await Filters.DecideAsync(message, command, mailboxes) : null;
        if (filtered?.Refusal is { } refusal)
        {
            received.Refusal = refusal;
            return AcceptVerdict.Refused;
        }

        message = message.SharedSender is { CopiesSent: true } ? await WithSentCopyAsync(message) : message;
        var archive = Archive is { MayBeUsed: true } ? await Archive.PlanAsync(received) : null;
        message = archive is null ? message : message with { ExtraRows = [.. message.ExtraRows, .. archive.Rows] };

        // The spool applies a calendar part, on the node that owns the mailbox.
        isOurs &= filtered != FilterDecision.ToSpool && (message.Traits & MessageTraits.Scheduling) == 0;
        command = filtered?.Filings is { } filings ? command with { Filings = filings } : command;
        using var direct = !isOurs || !message.ExtraRows.IsEmpty ? null
            : Copies is null ? new(message.Content(), command) : await Copies.PrepareAsync(message, command, mailboxes);
        (var body, command, _) = direct.GetValueOrDefault();
        if (direct is not null && _direct.IsHome(mailboxes))
        {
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
            isSpooled = true;
            verdict = await SpoolAsync(mailboxes);
        }

        _metrics.Ended(verdict, isSpooled, _time.GetElapsedTime(since));
        if (verdict == AcceptVerdict.Committed)
        {
            await TellAsync(archive is null ? message : Archived(message, archive), isSpooled, mailboxes, filtered);
        }

        return verdict;

        ValueTask<AcceptVerdict> SpoolAsync(ImmutableArray<MailboxId> left) =>
            _spool.AcceptAsync(message, left, since, isHeld ? TimeSpan.Zero : acknowledgementDelay, hurry);
    }

    private async ValueTask<AcceptedMessage> WithSentCopyAsync(AcceptedMessage message) =>
        Sent is not null && await Sent.PlanAsync(message, message.SharedSender!) is { } row
            ? message with { ExtraRows = message.ExtraRows.Add(row) } : message;

    /// <summary>Starts the delivery of the archive copies, and returns the message without them.</summary>
    private AcceptedMessage Archived(AcceptedMessage message, ArchivePlan archive)
    {
        Archive!.Committed(archive);
        _spool.Committed(archive.Rows);
        return message with { ExtraRows = message.ExtraRows[..^archive.Rows.Length] };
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

    private async ValueTask TellAsync(
        AcceptedMessage message, bool isSpooled, ImmutableArray<MailboxId> mailboxes, FilterDecision? filtered)
    {
        if (message.ExtraRows is [.., { IsSentCopy: true } sent])
        {
            _spool.Committed([sent]);
        }

        if (!isSpooled && filtered is not null)
        {
            Filters!.Committed(filtered);
        }

        if (_trace is { IsOn: true } && MessageIdText.FromMessage(message.Head.Span) is { Length: > 0 } id)
        {
            _trace.Add(new TraceEvent(default, TraceKind.MessageId, message.Body, Reason: id));
        }

        if (_trace is not null)
        {
            Trace(_trace, message, isSpooled, mailboxes, filtered);
        }

        if (RecordSubject is not null)
        {
            await RecordSubject(message);
        }

        if (_answers is not null)
        {
            await _answers.GiveAsync(message, isSpooled, mailboxes);
        }
    }

    /// <summary>
    /// Adds one trace event per recipient and mailbox. Spooled copies are traced when the spool delivers them.
    /// </summary>
    private static void Trace(
        MailTrace trace, AcceptedMessage message, bool isSpooled, ImmutableArray<MailboxId> mailboxes,
        FilterDecision? filtered)
    {
        var envelope = message.Envelope;
        var sender = TraceHeaders.AddressOf(envelope.From);
        foreach (var recipient in envelope.Recipients)
        {
            var address = TraceHeaders.AddressOf(recipient.Path);
            foreach (var mailbox in recipient.Mailboxes)
            {
                var exists = mailboxes is [var only] ? only == mailbox : mailboxes.BinarySearch(mailbox, ByNumber) >= 0;
                if (!exists || !isSpooled)
                {
                    trace.Add(new TraceEvent(
                        default, exists ? TraceKind.Delivered : TraceKind.Returned, message.Body, mailbox,
                        message.Octets, message.Source, sender, address, envelope.User?.Address ?? "",
                        exists ? WithNote(message, filtered?.ReasonFor(mailbox) ?? "") : SpoolSender.Removed));
                }
            }
        }
    }

    private static string WithNote(AcceptedMessage message, string reason) =>
        message is not { SharedSender: not null, Note: { } note } ? reason
        : reason.Length == 0 ? note : $"{reason} ({note})";

    internal static AcceptVerdict Refusal(CommitOutcome outcome) =>
        outcome == CommitOutcome.OutOfSpace ? AcceptVerdict.OutOfResources : AcceptVerdict.Unavailable;

    private static AcceptVerdict VerdictOf(CommitOutcome outcome) =>
        outcome == CommitOutcome.Committed ? AcceptVerdict.Committed : Refusal(outcome);
}
