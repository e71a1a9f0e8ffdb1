using System.Collections.Immutable;
using System.Diagnostics;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Delivery;

/// <summary>The result of a delivery to mailboxes that this node owns.</summary>
/// <param name="Outcome">
/// <see cref="CommitOutcome.Committed"/> means that the message is in all mailboxes that still exist. With any other
/// value, nothing was or will be written. <see cref="CommitOutcome.Refused"/> means that a mailbox was slow, failed or
/// moved to another node.
/// </param>
/// <param name="Mailboxes">
/// The mailboxes that still exist. If the message was not committed, it must reach them another way.
/// </param>
internal readonly record struct DirectEnd(CommitOutcome Outcome, ImmutableArray<MailboxId> Mailboxes)
{
    /// <summary>True if the store works, but the mailboxes that still exist could not take the message now.</summary>
    public bool NeedsSpool => Outcome == CommitOutcome.Refused && !Mailboxes.IsEmpty;
}

/// <summary>
/// Delivers a message to mailboxes on this node, in one atomic write batch that writes the body and one row per
/// mailbox. <see cref="MessageAcceptor"/> calls it for this node's clients, and <see cref="ForwardedDelivery"/> for
/// those of other nodes.
/// </summary>
internal sealed class DirectDelivery(
    MailboxRegion region, LocalCopies? copies, DeliveryOptions options, TimeProvider time, DeliveryMetrics metrics,
    ILogger log)
{
    /// <summary>
    /// Returns whether this node owns all the mailboxes. Only then can a single commit deliver to them.
    /// </summary>
    public bool IsHome(ImmutableArray<MailboxId> mailboxes)
    {
        foreach (var mailbox in mailboxes)
        {
            if (!region.IsHome(mailbox))
            {
                return false;
            }
        }

        return true;
    }

    /// <param name="mailboxes">
    /// The mailboxes in strictly ascending order. A removed mailbox is skipped, logged and counted.
    /// </param>
    /// <param name="timeout">
    /// How long the mailboxes may take to join the commit. The commit itself has no timeout.
    /// </param>
    /// <param name="parent">The parent tracing span, which may come from another node.</param>
    public ValueTask<DirectEnd> DeliverAsync(
        StoreOperation.InsertBody body, MailboxCommand.Deliver command, ImmutableArray<MailboxId> mailboxes,
        TimeSpan timeout, ActivityContext parent)
    {
        var kind = parent.IsRemote ? ActivityKind.Server : ActivityKind.Internal;
        var commitSpan = MailSpans.Begin("commit", parent, kind);
        if (commitSpan is null)
        {
            return DeliverAsync(body, command, mailboxes, timeout);
        }

        return TraceAsync(commitSpan);

        async ValueTask<DirectEnd> TraceAsync(Activity span)
        {
            span.SetTag("mailcluster.mailboxes", mailboxes.Length);
            var end = await DeliverAsync(body, command, mailboxes, timeout);
            span.End(end.Outcome == CommitOutcome.Committed ? null : end.Outcome.ToString());
            return end;
        }
    }

    private async ValueTask<DirectEnd> DeliverAsync(
        StoreOperation.InsertBody body, MailboxCommand.Deliver command, ImmutableArray<MailboxId> mailboxes,
        TimeSpan timeout)
    {
        var since = time.GetTimestamp();
        for (var attempt = 1; attempt <= options.AttemptsMax; attempt++)
        {
            // A single mailbox can load while its message waits. Several would block each other, so load them first.
            if (attempt > 1 || mailboxes.Length > 1)
            {
                var ready = await PrepareAsync(body.Body, mailboxes, timeout - time.GetElapsedTime(since));
                if (ready.IsDefault)
                {
                    // A mailbox cannot be loaded now, so the spool takes the message.
                    break;
                }

                mailboxes = ready;
                if (mailboxes.IsEmpty)
                {
                    break;
                }
            }

            var outcome = await CommitAsync(body, command, mailboxes, timeout - time.GetElapsedTime(since));
            if (outcome == CommitOutcome.Committed)
            {
                return new(outcome, mailboxes);
            }

            DeliveryLog.NotCommitted(log, body.Body.Value, outcome);
            if (outcome == CommitOutcome.StoreFailed && !IsHome(mailboxes))
            {
                // Nothing was written, because this node no longer owns the mailboxes.
                break;
            }

            if (outcome != CommitOutcome.Refused)
            {
                return new(outcome, mailboxes);
            }

            // A mailbox has declined or was late. The next attempt first checks which mailboxes still exist.
            metrics.Retried();
            if (!IsHome(mailboxes) || time.GetElapsedTime(since) >= timeout)
            {
                break;
            }
        }

        return new(CommitOutcome.Refused, mailboxes);
    }

    private async ValueTask<CommitOutcome> CommitAsync(
        StoreOperation.InsertBody body, MailboxCommand.Deliver command, ImmutableArray<MailboxId> mailboxes,
        TimeSpan timeout)
    {
        StoreOperation[] insertCopies = [];
        if (command.Fields is not null)
        {
            // Each mailbox gets a short body of its own, with its Delivered-To field, that continues in the shared one.
            (command, insertCopies) = copies!.CopyAll(command, body.Head.Span, mailboxes);
        }

        using var wait = CommandWaits.Begin(WaitKind.Database);

        // The delivery goes to each mailbox's actor, which adds its row to the delivery's write batch.
        var delivery = new Deliver(region, mailboxes, body, command, insertCopies);
        delivery.Begin();
        using var deadline = time.CreateTimer(
            static state => ((JoinDeadline)state!).GiveUp(),
            new JoinDeadline(delivery, body.Body, log),
            timeout < TimeSpan.Zero ? TimeSpan.Zero : timeout,
            Timeout.InfiniteTimeSpan);
        return await delivery.Unit.Completion;
    }

    /// <summary>
    /// Loads the mailboxes and returns those that exist. Returns a default array if one of them cannot be loaded now.
    /// </summary>
    private async ValueTask<ImmutableArray<MailboxId>> PrepareAsync(
        BodyId body, ImmutableArray<MailboxId> mailboxes, TimeSpan timeout)
    {
        var asks = new Task<MailboxProtocol.Prepared>[mailboxes.Length];
        for (var i = 0; i < asks.Length; i++)
        {
            asks[i] = region.PrepareAsync(mailboxes[i], timeout).AsTask();
        }

        MailboxProtocol.Prepared[] prepared;
        try
        {
            prepared = await Task.WhenAll(asks);
        }
        catch (AskFailedException)
        {
            return default;
        }

        var ready = ImmutableArray.CreateBuilder<MailboxId>(prepared.Length);
        for (var i = 0; i < prepared.Length; i++)
        {
            if (prepared[i].Readiness == MailboxReadiness.Ready)
            {
                ready.Add(mailboxes[i]);
            }
            else
            {
                DeliveryLog.Vanished(log, mailboxes[i].Value, body.Value);
            }
        }

        metrics.Vanished(mailboxes.Length - ready.Count);
        return ready.Count == mailboxes.Length ? mailboxes : ready.ToImmutable();
    }

    /// <summary>The state of the timer that limits how long the mailboxes may take to add their rows.</summary>
    private sealed record JoinDeadline(Deliver Delivery, BodyId Body, ILogger Log)
    {
        /// <summary>
        /// Cancels the delivery. This has no effect once the write batch is in the commit queue, where only the commit
        /// decides.
        /// </summary>
        public void GiveUp()
        {
            if (Delivery.TryGiveUp())
            {
                DeliveryLog.ContributionLate(Log, Body.Value);
            }
        }
    }
}
