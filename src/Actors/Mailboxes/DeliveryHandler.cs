using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes;

/// <summary>
/// Does one mailbox's part of a delivery, for its <see cref="MailboxLedger"/>. It numbers the message, adds the rows to
/// the delivery's write batch, and passes the delivery on. It sends no reply, because the caller awaits the batch.
/// </summary>
internal readonly struct DeliveryHandler(
    MailboxState state, FolderChanges folders, LedgerWriter writer, QuotaWarnings warnings,
    MailboxDependencies dependencies)
{
    public void Deliver(Deliver deliver, DateTimeOffset now)
    {
        // A filed copy has the folder and flags that a Sieve script has chosen. Without any, the array is default.
        var filedCopies = deliver.Command.Filings?.GetValueOrDefault(state.Mailbox) ?? default;
        var decision = MailboxDecider.Decide(state, deliver.Command.For(state.Mailbox), now, folders.Junk);
        if (decision.Event is not MailboxEvent.MessageAdded added)
        {
            if (decision.Refusal == MailboxRefusal.UidsExhausted)
            {
                MailboxLog.UidsExhausted(dependencies.Log, state.Mailbox.Value);
            }

            deliver.TryGiveUp(decision.Refusal);
            return;
        }

        warnings.RefreshLimits();
        if (!writer.TryBeginDelivery(deliver))
        {
            deliver.Refuse(AskFailure.NotHere, ActorRefs.Nobody);
            return;
        }

        var joined = filedCopies.IsDefault ? Join(deliver, added) : JoinFiled(deliver, filedCopies, now);
        if (joined.Write is null)
        {
            writer.DropDelivery(deliver);
            return;
        }

        writer.KeepDelivery(deliver, joined.Status, joined.Write);
        deliver.Continue(joined.Status);
    }

    /// <summary>Adds the one copy of a message that no filter has filed, and reserves its ids.</summary>
    private Joined Join(Deliver deliver, MailboxEvent.MessageAdded added)
    {
        var status = writer.Join(deliver, added.ToOperation(state.Mailbox));
        if (status == DeliveryJoin.Over)
        {
            return Joined.Over;
        }

        state.Apply(added);
        folders.Apply(added);
        return new Joined(status, new PendingWrite(deliver.Unit, added, ActorRefs.Nobody));
    }

    /// <summary>
    /// Adds the copies that a filter has chosen. If one of their folders is gone, the delivery is cancelled, and the
    /// scripts run again in the spool.
    /// </summary>
    private Joined JoinFiled(Deliver deliver, ImmutableArray<FiledCopy> copies, DateTimeOffset now)
    {
        var keywordsBefore = folders.Keywords;
        var operations = ImmutableArray<StoreOperation>.Empty;
        var events = ImmutableArray<MailboxEvent>.Empty;
        Action? afterCommit = null;
        var addsKeywords = false;
        foreach (var copy in copies)
        {
            var message = copy.ToMessage(deliver.Command.For(state.Mailbox), now);
            var decision = DecideCopy(copy.Folder, message, now);
            if (decision.Event is not { } added)
            {
                deliver.TryGiveUp();
                folders.Undo(keywordsBefore);
                return Joined.Over;
            }

            state.Apply(added);
            events = events.Add(added);
            operations = operations.AddRange(decision.Operations);
            afterCommit += decision.Then + dependencies.Metrics.Added;

            // For a new message, only new keywords make a reload necessary.
            addsKeywords |= decision.NeedsReloadOnFailure;
        }

        var status = writer.Join(deliver, operations.AsSpan());
        if (status == DeliveryJoin.Over)
        {
            folders.Undo(keywordsBefore);
            return Joined.Over;
        }

        var allEvents = events is [var only] ? only : new MailboxEvent.Several(events);
        var write = new PendingWrite(deliver.Unit, allEvents, ActorRefs.Nobody)
        {
            AddsKeywords = addsKeywords,
            IsAnswered = false,
            IsFiled = true,
            Then = afterCommit,
        };
        return new Joined(status, write);
    }

    private FolderDecision DecideCopy(FolderId folder, PutMessage message, DateTimeOffset now)
    {
        var hasNoUidsLeft = folders.UidNext(folder)?.Value >= uint.MaxValue - 1;
        if (hasNoUidsLeft)
        {
            folder = FolderId.Inbox;
        }

        var decision = folders.Decide(new MailboxChange.Put(folder, [message]), bodies: [], now);
        if (decision.Reply.Outcome != ChangeOutcome.LimitReached)
        {
            return decision;
        }

        // Keywords that do not fit are ignored (RFC 5232 §5).
        return folders.Decide(new MailboxChange.Put(folder, [message with { Keywords = [] }]), bodies: [], now);
    }

    /// <param name="Write">Null if the delivery is over, so that this mailbox writes nothing.</param>
    private readonly record struct Joined(DeliveryJoin Status, PendingWrite? Write)
    {
        public static Joined Over => new(DeliveryJoin.Over, Write: null);
    }
}
