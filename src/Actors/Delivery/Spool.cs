using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tracing;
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
        : this(system, region, store, options, metrics, log, trace, elsewhere, reports, features: null)
    {
    }

    internal Spool(
        ActorSystem system, MailboxRegion region, ISpoolStore store, SpoolOptions options, SpoolMetrics metrics,
        ILoggerFactory log, MailTrace? trace, ElsewhereRows? remoteRows, SenderReports? reports,
        DeliveryFeatures? features)
    {
        Features = features;
        _remoteRows = remoteRows;
        _committer = region.Committer;
        _time = NodeSetup.Of(system).Time;
        _metrics = metrics;
        _trace = trace;
        _log = log.CreateLogger("MailCluster.Delivery");
        _waits = new AcknowledgementWaits(options.WaitersMax, _time);
        metrics.Observe(() => features?.Quarantine.Queued(store.Count) ?? store.Count, () => _waits.Count, _time);
        _notifications = new SpoolNotifications(region.Relay, _waits, options, metrics, WakeHere);
        Planner = new(store, remoteRows, features, _time);
        SpoolSender sender = new(region, store, _notifications, options, _time, metrics, trace, reports, this, _log);
        _actor = system.ActorOf(SpoolActor.Props(sender, store, options, metrics, region.Owners, _time), "spool");
    }

    /// <summary>Null only after a released constructor, which the node does not use.</summary>
    internal DeliveryFeatures? Features { get; }

    internal MailPlanner Planner { get; }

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
        MailPlan plan, long since, TimeSpan acknowledgementDelay, CancellationToken stopWaiting)
    {
        var (message, mailboxes) = plan;
        var queued = await Planner.PlanRowsAsync(plan);

        // The rows of the mailboxes come first, and then the remote ones.
        var localRows = queued.Rows[..mailboxes.Length];
        var ids = localRows.Select(static row => row.Id).ToImmutableArray();
        using var wait = localRows.IsEmpty ? null : _waits.TryBegin(localRows);
        var span = MailSpans.Begin("spool", message.Span);
        var outcome = await CommitAsync(queued);
        if (outcome == CommitOutcome.Refused && !queued.Charges.IsEmpty)
        {
            // The ids are new, so the refusal can only mean that a limit on recipients is exceeded.
            queued = await Planner.HoldAsync(queued);
            outcome = await CommitAsync(queued);
        }

        var remoteRows = queued.Rows[mailboxes.Length..];
        span.End(outcome == CommitOutcome.Committed ? null : outcome.ToString());
        if (outcome != CommitOutcome.Committed)
        {
            DeliveryLog.NotCommitted(_log, message.Body.Value, outcome);
            return MessageAcceptor.VerdictOf(outcome);
        }

        DeliveryLog.Spooled(_log, message.Body.Value, localRows.Length + remoteRows.Length);
        Trace(message, localRows, "accepted, not in the mailbox yet");
        Trace(message, remoteRows, "accepted, not at its host yet");
        _remoteRows?.Committed(remoteRows);
        NotifyOfHeld(remoteRows);
        if (localRows.IsEmpty)
        {
            return AcceptVerdict.Committed;
        }

        // The message is safe. The reply now waits for its delivery, unless too many clients are waiting already.
        var isAwaited = wait is not null;
        _notifications.Committed(ids, mailboxes, isAwaited);
        using var reminders = isAwaited ? _notifications.StartReminders(ids, mailboxes) : null;
        using var ownerWait = CommandWaits.Begin(WaitKind.Owner);
        var end = AcknowledgementEnd.NotWaited;
        if (wait is not null)
        {
            end = await wait.UntilAsync(acknowledgementDelay - _time.GetElapsedTime(since), stopWaiting);
        }

        _notifications.Forget(ids);
        _metrics.Acknowledged(end, _time.GetElapsedTime(since));
        return AcceptVerdict.Committed;
    }

    /// <summary>Commits mail that the node has written. Returns false if that fails.</summary>
    internal async ValueTask<bool> AcceptAsync(SpoolPlan mail)
    {
        if (mail == SpoolPlan.None)
        {
            return true;
        }

        if (await CommitAsync(mail) != CommitOutcome.Committed)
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
        var mailboxes = MailboxesOf(rows);
        if (!mailboxes.IsEmpty)
        {
            _notifications.Wake(mailboxes);
        }

        _remoteRows?.Committed(rows);
        NotifyOfHeld(rows);
    }

    /// <summary>Wakes the mailboxes and queues of rows that were stored earlier.</summary>
    internal void BecameDue(IReadOnlyList<SpoolRow> rows)
    {
        Wake(MailboxesOf([.. rows]));
        foreach (var queue in rows.Select(static row => row.Remote?.Queue).OfType<QueueKey>().Distinct())
        {
            _remoteRows?.BecameDue(queue);
        }
    }

    /// <summary>Tells a user about a sending limit, without waiting. The notice is lost if the store fails.</summary>
    internal void Notify(LimitNotice notice, AccountId user) => _ = NotifyAsync(notice, user);

    private static ImmutableArray<MailboxId> MailboxesOf(ImmutableArray<SpoolRow> rows) =>
        [.. rows.Where(static row => row.Remote is null).Select(static row => row.Mailbox).Distinct()];

    private async Task NotifyAsync(LimitNotice notice, AccountId user)
    {
        if (Features is null)
        {
            return;
        }

        try
        {
            var mail = await Features.Notices.DraftAsync(notice, user);
            await AcceptAsync(mail);
        }
        catch (Exception failure)
        {
            SendingLog.NoticeFailed(_log, failure);
        }
    }

    /// <summary>Tells the sender if a sending limit holds back any of these rows.</summary>
    private void NotifyOfHeld(ImmutableArray<SpoolRow> rows)
    {
        var held = rows.FirstOrDefault(static row => (row.Remote?.Marks & SpoolMarks.HeldByLimit) > 0);
        if (held?.Remote?.Clearance is not { } clearance)
        {
            return;
        }

        var notice = held.LastError == ElsewhereRows.HeldForComplaints ? LimitNotice.Complaints : LimitNotice.Held;
        Notify(notice, clearance.Charge.User);
    }

    private Task<CommitOutcome> CommitAsync(SpoolPlan plan)
    {
        var unit = new CommitUnit(contributors: 1);
        unit.Contribute(_committer, participant: null, plan.Operations.AsSpan());
        return unit.Completion;
    }

    private void Trace(AcceptedMessage message, ImmutableArray<SpoolRow> rows, string reason)
    {
        foreach (var row in rows)
        {
            var text = row.LastError ?? reason;
            if (message.Note is not null)
            {
                text = $"{text} ({message.Note})";
            }

            SpoolSender.Trace(_trace, row, TraceKind.Waiting, text, message.Source);
        }
    }

    private void WakeHere(ImmutableArray<MailboxId> mailboxes) => _actor.Tell(new SpoolProtocol.Arrived(mailboxes));
}
