using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Actors.Runtime;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Shards;

/// <summary>Messages of a shard actor, apart from those that it forwards to its SourcesActor.</summary>
internal static class ShardProtocol
{
    /// <summary>A message for a mailbox's actor, which is started if it is not running.</summary>
    public sealed record ToMailbox(MailboxId Mailbox, object Message) : IRefusable
    {
        public void Refuse(AskFailure why, IActorRef sender) => (Message as IRefusable)?.Refuse(why, sender);
    }

    /// <summary>This node no longer owns these shards, so the in-memory state of their mailboxes is invalid.</summary>
    public sealed record RowsLeft(ImmutableArray<ShardEpoch> Rows);

    /// <summary>
    /// Asks a mailbox's actor to stop, because it has been idle too long or there are too many actors.
    /// </summary>
    /// <param name="Told">The number of requests that it had been sent so far.</param>
    public sealed record MayEnd(long Told);

    /// <summary>
    /// A mailbox actor's reply when it is idle. It is stopped unless it was sent more requests meanwhile. Later
    /// requests are held for the next actor.
    /// </summary>
    /// <param name="Told">The number of requests, copied from MayEnd.</param>
    public sealed record Passivate(long Told);
}
