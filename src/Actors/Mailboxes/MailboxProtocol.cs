using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes;

/// <summary>Can a mailbox take part in a commit at once?</summary>
internal enum MailboxReadiness
{
    Ready,

    /// <summary>There is no such mailbox (any more).</summary>
    Gone,
}

/// <summary>What the actor of a mailbox is asked, told and answers; deliveries are <see cref="Deliver"/>.</summary>
internal static class MailboxProtocol
{
    /// <summary>
    /// From outside, and always answered: in its turn, when it is refused, or by <see cref="Missing"/>.
    /// </summary>
    public interface IRequest : IRefusable
    {
        /// <summary>There is no such mailbox.</summary>
        void Missing(IActorRef sender);
    }

    /// <summary>
    /// Answered by <see cref="Prepared"/> once the mailbox is loaded: the next delivery will be contributed in its
    /// turn.
    /// </summary>
    public sealed record Prepare : IRequest
    {
        public void Refuse(AskFailure why, IActorRef sender) => sender.Refuse(why);

        public void Missing(IActorRef sender) => sender.Answer(new Prepared(MailboxReadiness.Gone));
    }

    public sealed record Prepared(MailboxReadiness Readiness);

    /// <summary>Answered by <see cref="Snapshot"/>.</summary>
    public sealed record TakeSnapshot : IRequest
    {
        public void Refuse(AskFailure why, IActorRef sender) => sender.Refuse(why);

        public void Missing(IActorRef sender) => sender.Answer(new Snapshot(null));
    }

    /// <param name="Maildrop">Null: no such mailbox.</param>
    public sealed record Snapshot(MaildropSnapshot? Maildrop);

    /// <summary>Answered by <see cref="Removed"/> after the commit.</summary>
    public sealed record Remove(MailboxCommand.Remove Command) : IRequest
    {
        public void Refuse(AskFailure why, IActorRef sender) => sender.Refuse(why);

        public void Missing(IActorRef sender) => sender.Answer(Removed.No);
    }

    /// <param name="IsRemoved">False: nothing was.</param>
    public sealed record Removed(bool IsRemoved)
    {
        public static readonly Removed Yes = new(true);
        public static readonly Removed No = new(false);
    }

    /// <summary>Answered by <see cref="Changed"/> after the commit.</summary>
    /// <param name="Bodies">Texts of the messages that are put, in their order; empty: the store has them.</param>
    public sealed record Change(MailboxChange Value, ImmutableArray<StoreOperation.InsertBody> Bodies) : IRequest
    {
        public void Refuse(AskFailure why, IActorRef sender) => sender.Refuse(why);

        public void Missing(IActorRef sender) => sender.Answer(Changed.Not(isConflict: true));
    }

    public sealed record Changed(MailboxChanged Value)
    {
        public static Changed Not(bool isConflict) =>
            new(new MailboxChanged(isConflict ? ChangeOutcome.Conflict : ChangeOutcome.Unavailable));
    }

    /// <summary>Answered by <see cref="Totals"/>.</summary>
    public sealed record Show : IRequest
    {
        public void Refuse(AskFailure why, IActorRef sender) => sender.Refuse(why);

        public void Missing(IActorRef sender) => sender.Answer(new Totals(null));
    }

    /// <param name="Maildrop">Null: no such mailbox.</param>
    public sealed record Totals(MaildropTotals? Maildrop);

    /// <summary>A shared delivery that this mailbox holds stands in the lane: other writes may follow it.</summary>
    public sealed record Released(Deliver Delivery);

    /// <summary>This node is not the home any more that it was under this epoch.</summary>
    public sealed record Left(long Epoch);

    /// <summary>From the committer, for every contribution of this mailbox, of earlier instances too.</summary>
    public sealed record CommitEnded(CommitUnit Unit, CommitOutcome Outcome);

    /// <param name="Ticket">Which load this is the end of: that of an earlier instance is not wanted any more.</param>
    /// <param name="Image">Null: no such mailbox.</param>
    /// <param name="Quota">Null: its limits are not watched.</param>
    public sealed record Loaded(object Ticket, MailboxImage? Image, MailboxQuota? Quota);

    /// <inheritdoc cref="Loaded"/>
    public sealed record LoadFailed(object Ticket, Exception Failure);
}

/// <summary>What a mailbox holds now.</summary>
/// <param name="Messages">Number of messages in INBOX.</param>
/// <param name="Octets">Total stored size of the messages in INBOX.</param>
public sealed record MaildropTotals(int Messages, long Octets);
