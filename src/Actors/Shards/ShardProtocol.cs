using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Actors.Runtime;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Shards;

/// <summary>What a shard actor is told, beside what it passes on to its table of sources.</summary>
internal static class ShardProtocol
{
    /// <summary>A message for the actor of a mailbox, which is started when it is not there.</summary>
    public sealed record ToMailbox(MailboxId Mailbox, object Message) : IRefusable
    {
        public void Refuse(AskFailure why, IActorRef sender) => (Message as IRefusable)?.Refuse(why, sender);
    }

    /// <summary>Rows that have another home now: what is in memory of their mailboxes is worth nothing.</summary>
    public sealed record RowsLeft(ImmutableArray<ShardEpoch> Rows);

    /// <summary>Asks a mailbox's actor to stop: it has been idle for long, or its room is wanted.</summary>
    /// <param name="Told">How many requests it had been told before.</param>
    public sealed record MayEnd(long Told);

    /// <summary>
    /// Its answer when it has nothing to do. It ends unless it was told more meanwhile, and requests wait for its
    /// successor.
    /// </summary>
    /// <param name="Told">The count of requests, copied from the question.</param>
    public sealed record Passivate(long Told);
}
