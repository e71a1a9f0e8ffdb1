using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes;

/// <summary>Adds a mailbox's copies to a delivery and reserves their ids. The write is null if it is over.</summary>
internal static class DeliveryJoins
{
    public static (DeliveryJoin Join, PendingWrite? Write) Join(
        Deliver deliver, MailboxEvent.MessageAdded added, StoreOperation insert, MailboxState state,
        FolderChanges folders, IDeliveryParticipant participant)
    {
        var join = deliver.Join(participant, insert);
        if (join == DeliveryJoin.Over)
        {
            return (join, null);
        }

        state.Apply(added);
        folders.Apply(added);
        return (join, new PendingWrite(deliver.Unit, added, ActorRefs.Nobody));
    }

    /// <summary>
    /// Adds the copies that a filter has chosen. If one of their folders is gone, the delivery is cancelled, and the
    /// scripts run again in the spool.
    /// </summary>
    public static (DeliveryJoin Join, PendingWrite? Write) JoinFiled(
        Deliver deliver, ImmutableArray<FiledCopy> copies, MailboxState state, FolderChanges folders,
        IDeliveryParticipant participant, MailboxMetrics metrics, DateTimeOffset now)
    {
        var (keywords, operations) = (folders.Keywords, ImmutableArray<StoreOperation>.Empty);
        var (events, then, namesKeywords) = (ImmutableArray<MailboxEvent>.Empty, (Action?)null, false);
        foreach (var copy in copies)
        {
            var decision = Decide(copy.Folder, copy.ToMessage(deliver.Command.For(state.Mailbox), now), folders, now);
            if (decision.Event is not { } added)
            {
                deliver.TryGiveUp();
                break;
            }

            state.Apply(added);
            (events, operations) = (events.Add(added), operations.AddRange(decision.Operations));
            then += decision.Then + metrics.Added;
            namesKeywords |= decision.IsCertain;
        }

        var join = events.Length < copies.Length ? DeliveryJoin.Over : deliver.Join(participant, operations.AsSpan());
        if (join == DeliveryJoin.Over)
        {
            folders.Undo(keywords);
            return (join, null);
        }

        var all = events is [var only] ? only : new MailboxEvent.Several(events);
        return (join, new PendingWrite(deliver.Unit, all, ActorRefs.Nobody)
        {
            // With this reply, the mailbox is reloaded after a failure, and so forgets keywords that were not stored.
            Reply = namesKeywords ? MailboxProtocol.Changed.Not(isConflict: false) : MailboxProtocol.Removed.Yes,
            IsAnswered = false,
            IsFiled = true,
            Then = then,
        });
    }

    /// <summary>Keywords that do not fit are ignored (RFC 5232 §5), and INBOX replaces a folder without UIDs.</summary>
    private static FolderDecision Decide(FolderId folder, PutMessage message, FolderChanges folders, DateTimeOffset now)
    {
        folder = folders.UidNext(folder)?.Value >= uint.MaxValue - 1 ? FolderId.Inbox : folder;
        var decision = folders.Decide(new MailboxChange.Put(folder, [message]), [], now);
        return decision.Reply.Outcome != ChangeOutcome.LimitReached
            ? decision : folders.Decide(new MailboxChange.Put(folder, [message with { Keywords = [] }]), [], now);
    }
}
