using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Scheduling;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
using MailCluster.Actors.Webhooks;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Tracing;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Delivery;

/// <summary>
/// The queue of accepted messages that could not be delivered to their mailboxes immediately. One write batch stores
/// the body and a row per mailbox. Delivery then continues in the background and survives restarts.
/// </summary>
public sealed partial class Spool
{
    private readonly ISpoolStore _store;
    private readonly ICommitter _committer;
    private readonly AcknowledgementWaits _waits;
    private readonly IActorRef _actor;
    private readonly SpoolNotifications _notifications;
    private readonly TimeProvider _time;
    private readonly SpoolMetrics _metrics;
    private readonly MailTrace? _trace;
    private readonly ElsewhereRows? _remoteRows;
    private readonly ILogger _log;

    /// <summary>Creates the spool and immediately starts delivering the rows that are already stored.</summary>
    /// <param name="trace">Records queued and delivered copies in the message trace. May be null.</param>
    /// <param name="elsewhere">May be null if no message has remote recipients.</param>
    /// <param name="reports">Creates bounces and other DSNs. If null, none are sent.</param>
    public Spool(
        ActorSystem system,
        MailboxRegion region,
        ISpoolStore store,
        SpoolOptions options,
        SpoolMetrics metrics,
        ILoggerFactory log,
        MailTrace? trace = null,
        ElsewhereRows? elsewhere = null,
        SenderReports? reports = null)
        : this(system, region, store, options, metrics, log, trace, elsewhere, reports, filters: null)
    {
    }

    /// <summary>With <paramref name="filters"/>, rows pass through the Sieve scripts of their mailboxes.</summary>
    internal Spool(
        ActorSystem system, MailboxRegion region, ISpoolStore store, SpoolOptions options, SpoolMetrics metrics,
        ILoggerFactory log, MailTrace? trace, ElsewhereRows? remoteRows, SenderReports? reports,
        SpooledFilters? filters, SpooledInvitations? invitations = null, LocalCopies? copies = null,
        HeldMailboxes? held = null, SentCopies? sent = null)
    {
        _store = store;
        _remoteRows = remoteRows;
        _committer = region.Committer;
        _time = NodeSetup.Of(system).Time;
        _metrics = metrics;
        _trace = trace;
        _log = log.CreateLogger("MailCluster.Delivery");
        _waits = new AcknowledgementWaits(options.WaitersMax, _time);
        metrics.Observe(() => Quarantine?.Queued(store.Count) ?? store.Count, () => _waits.Count, _time);
        _notifications = new SpoolNotifications(region.Relay, _waits, options, metrics, WakeHere);
        var sender =
            new SpoolSender(region, store, _notifications, options, _time, metrics, trace, reports, Committed, _log)
        {
            Filters = filters,
            Invitations = invitations,
            Copies = copies,
            Held = held,
            Sent = sent,
        };
        _actor = system.ActorOf(
            SpoolActor.Props(sender, store, options, metrics, region.Owners, _time), "spool");
    }

    /// <summary>The rows that the metrics do not count as queued.</summary>
    internal JunkControl.QuarantineSize? Quarantine { get; init; }

    /// <summary>If null, users are not told about sending limits.</summary>
    internal LimitNotices? Notices { get; init; }

    /// <summary>Triggers delivery to these mailboxes after an administrator has made their rows due.</summary>
    public void Wake(ImmutableArray<MailboxId> mailboxes) => _notifications.Wake(mailboxes);

    /// <summary>Scans the spool after this node has become the owner of more mailboxes.</summary>
    internal void ShardsAcquired()
    {
        _notifications.ShardsAcquired();
        _actor.Tell(SpoolProtocol.ShardsAcquired.Instance);
    }

    /// <summary>
    /// Commits the message and waits until it is in all its mailboxes, for at most the acknowledgement delay from
    /// <paramref name="since"/>. After a successful commit, the verdict is always Committed.
    /// </summary>
    internal async ValueTask<AcceptVerdict> AcceptAsync(
        AcceptedMessage message,
        ImmutableArray<MailboxId> mailboxes,
        long since,
        TimeSpan acknowledgementDelay,
        CancellationToken stopWaiting)
    {
        var rows = Rows(message, mailboxes);
        var remoteRows = _remoteRows?.Of(message, _time.GetUtcNow()) ?? [];
        var counts = remoteRows.Count(ElsewhereRows.IsOwn) is > 0 and var own
            ? await _remoteRows!.CountAsync(message.Origin.User, message.Origin.Tenant, own) : [];
        var ids = rows.Select(static row => row.Id).ToImmutableArray();
        using var wait = rows.IsEmpty ? null : _waits.TryBegin(rows);
        var span = MailSpans.Begin("spool", message.Span);
        var outcome = await CommitAsync(message, [.. rows, .. remoteRows], counts);
        if (outcome == CommitOutcome.Refused && !counts.IsEmpty)
        {
            // The ids are new, so the refusal can only mean that a limit on recipients is exceeded.
            remoteRows = await _remoteRows!.HoldAsync(message, remoteRows, counts);
            outcome = await CommitAsync(message, [.. rows, .. remoteRows], [.. WebhookEvent.OfHeld(remoteRows)]);
        }

        span.End(outcome == CommitOutcome.Committed ? null : outcome.ToString());
        if (outcome != CommitOutcome.Committed)
        {
            DeliveryLog.NotCommitted(_log, message.Body.Value, outcome);
            return MessageAcceptor.Refusal(outcome);
        }

        DeliveryLog.Spooled(_log, message.Body.Value, rows.Length + remoteRows.Length);
        Trace(message, rows, "accepted, not in the mailbox yet");
        Trace(message, remoteRows, "accepted, not at its host yet");
        _remoteRows?.Committed(remoteRows);
        NotifyOfHeld(remoteRows);
        if (rows.IsEmpty)
        {
            return AcceptVerdict.Committed;
        }

        _notifications.Committed(ids, mailboxes, wait is not null);
        using var reminders = wait is null ? null : _notifications.StartReminders(ids, mailboxes);
        var end = wait is null
            ? AcknowledgementEnd.NotWaited
            : await wait.UntilAsync(acknowledgementDelay - _time.GetElapsedTime(since), stopWaiting);
        _notifications.Forget(ids);
        _metrics.Acknowledged(end, _time.GetElapsedTime(since));
        return AcceptVerdict.Committed;
    }

    /// <summary>Creates the rows of all copies of a message, for <see cref="AcceptedMessage.ExtraRows"/>.</summary>
    internal ImmutableArray<SpoolRow> RowsOf(AcceptedMessage message) =>
        [.. Rows(message, message.Mailboxes()), .. _remoteRows?.Of(message, _time.GetUtcNow()) ?? []];

    /// <summary>
    /// Queues mail that the server generated itself. Returns false if it was not written, which is harmless.
    /// </summary>
    internal async ValueTask<bool> AcceptAsync(ReportMail mail)
    {
        if (mail.Operations.IsEmpty)
        {
            return true;
        }

        var unit = new CommitUnit(1);
        unit.Contribute(_committer, null, [.. mail.Operations]);
        if (await unit.Completion != CommitOutcome.Committed)
        {
            return false;
        }

        Committed(mail.Rows);
        return true;
    }

    /// <summary>
    /// Triggers delivery of committed rows that no session is waiting for. They may belong to any message.
    /// </summary>
    internal void Committed(ImmutableArray<SpoolRow> rows)
    {
        ImmutableArray<MailboxId> mailboxes =
            [.. rows.Where(static row => row.Remote is null).Select(static row => row.Mailbox).Distinct()];
        if (!mailboxes.IsEmpty)
        {
            _notifications.Wake(mailboxes);
        }

        _remoteRows?.Committed(rows);
        NotifyOfHeld(rows);
    }

    /// <summary>Tells a user about a sending limit, without waiting. The notice is lost if the store fails.</summary>
    internal void Notify(LimitNotice notice, AccountId user) => _ = NotifyAsync(notice, user);

    private async Task NotifyAsync(LimitNotice notice, AccountId user)
    {
        try
        {
            await AcceptAsync(Notices is null ? ReportMail.None : await Notices.DraftAsync(notice, user));
        }
        catch (Exception failure)
        {
            SendingLog.NoticeFailed(_log, failure);
        }
    }

    private void NotifyOfHeld(ImmutableArray<SpoolRow> rows)
    {
        if (rows.FirstOrDefault(static row => (row.Remote?.Marks & SpoolMarks.HeldByLimit) > 0) is
            { Remote.Clearance: { } held })
        {
            Notify(LimitNotice.Held, held.Charge.User);
        }
    }

    /// <param name="limits">The operations that count the remote recipients, or report that they are held.</param>
    private Task<CommitOutcome> CommitAsync(
        AcceptedMessage message, ImmutableArray<SpoolRow> rows, ImmutableArray<StoreOperation> limits)
    {
        var unit = new CommitUnit(1, message.Content());
        StoreOperation[] inserts =
            [.. rows.Concat(message.ExtraRows).Select(static row => new StoreOperation.InsertSpool(row))];
        unit.Contribute(_committer, null, limits.IsEmpty ? inserts : [.. limits, .. inserts]);
        return unit.Completion;
    }

    private void Trace(AcceptedMessage message, ImmutableArray<SpoolRow> rows, string reason)
    {
        foreach (var row in rows)
        {
            var text = message.Note is null ? row.LastError ?? reason : $"{row.LastError ?? reason} ({message.Note})";
            SpoolSender.Trace(_trace, row, TraceKind.Waiting, text, message.Source);
        }
    }

    private void WakeHere(ImmutableArray<MailboxId> mailboxes) => _actor.Tell(new SpoolProtocol.Arrived(mailboxes));

    /// <summary>
    /// Creates one row per mailbox. If several recipients resolve to the same mailbox, the row names them all.
    /// </summary>
    internal ImmutableArray<SpoolRow> Rows(AcceptedMessage message, ImmutableArray<MailboxId> mailboxes)
    {
        var envelope = message.Envelope;
        var sender = TraceHeaders.AddressOf(envelope.From);
        var now = _time.GetUtcNow();
        var rows = ImmutableArray.CreateBuilder<SpoolRow>(mailboxes.Length);
        var recipients = envelope.Recipients
            .SelectMany(static to => to.Mailboxes, static (to, mailbox) => (To: to, Mailbox: mailbox))
            .ToLookup(static copy => copy.Mailbox, static copy => copy.To);
        foreach (var mailbox in mailboxes)
        {
            var recipient = recipients[mailbox].First();
            rows.Add(new SpoolRow(
                _store.NextId(),
                mailbox,
                message.Body,
                checked((uint)message.Octets),
                message.WireOctets,
                new SpoolEnvelope(
                    sender, TraceHeaders.AddressOf(recipient.Path), envelope.Body, envelope.SmtpUtf8,
                    envelope.User?.Address)
                {
                    Wishes = DsnOptionsOfCopy(envelope, recipient),
                    Others = OthersOf(recipients[mailbox].Select(to => new OtherRecipient(
                        TraceHeaders.AddressOf(to.Path), DsnOptionsOfCopy(envelope, to).Notify, to.OriginalRecipient)
                    {
                        AliasTarget = to.Expansion?.TaggedAddressOf(mailbox),
                    })),
                    Origin = message.Origin,
                    AliasTarget = recipient.Expansion?.TaggedAddressOf(mailbox),
                },
                now,
                0,
                // The row is due immediately, regardless of the clock on the node that owns the mailbox.
                DateTimeOffset.UnixEpoch,
                null,
                message.Traits));
        }

        return rows.MoveToImmutable();
    }

    /// <summary>Returns <see cref="SpoolEnvelope.Others"/> for the copy that all these recipients share.</summary>
    internal static OtherRecipient[]? OthersOf(IEnumerable<OtherRecipient> all) =>
        all.DistinctBy(static to => to.Address).Skip(1).ToArray() is [_, ..] and var others ? others : null;

    /// <summary>Returns whether the recipient is an alias with more than one target.</summary>
    internal static bool IsExpanded(SmtpRecipient recipient) =>
        recipient.Mailboxes.Length + recipient.Elsewhere.Length > 1;

    /// <summary>
    /// Returns the DSN options for one copy. The targets of an expanded alias do not report success, because the alias
    /// itself reports "expanded" (RFC 3461 §5.2.7.3 (c)).
    /// </summary>
    internal static ReportWishes DsnOptionsOfCopy(SmtpTransaction envelope, SmtpRecipient recipient)
    {
        var dsnOptions = DsnOptionsOf(envelope, recipient);
        return dsnOptions.WantsSuccess && IsExpanded(recipient)
            ? dsnOptions with
            {
                Notify = dsnOptions.Notify == NotifyOn.Success ? NotifyOn.Never : dsnOptions.Notify & ~NotifyOn.Success,
            }
            : dsnOptions;
    }

    internal static ReportWishes DsnOptionsOf(SmtpTransaction envelope, SmtpRecipient recipient) =>
        envelope.Return == ReturnedPart.Unsaid && envelope.EnvelopeId is null && recipient.Notify == NotifyOn.None
        && recipient.OriginalRecipient is null
            ? ReportWishes.None
            : new(recipient.Notify, recipient.OriginalRecipient, envelope.Return, envelope.EnvelopeId);
}
