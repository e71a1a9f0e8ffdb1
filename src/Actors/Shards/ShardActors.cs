using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Diagnosis.Timing;
using MailCluster.Actors.Runtime;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Shards;

/// <summary>
/// Sends messages to entities, which are the actors of mailboxes and of sources. In a cluster, messages go through the
/// region of Akka.Cluster.Sharding. On a single node, each shard group has a <see cref="ShardActor"/> instead, which
/// runs the same entities.
/// </summary>
public sealed class ShardActors(ActorSystem system)
{
    private readonly Lock _gate = new();
    private readonly IActorRef?[] _actors = new IActorRef?[ShardGroup.Count];

    public ActorSystem System => system;

    /// <summary>Null on a single node.</summary>
    internal EntityRelay? Relay { get; init; }

    /// <summary>The message with which an entity asks its parent to passivate it.</summary>
    internal object Passivate { get; init; } = ShardProtocol.Passivate.Instance;

    /// <summary>The Props of all mailbox entities. Set before the first message to a mailbox.</summary>
    internal Props? Mailboxes { get; set; }

    /// <summary>The Props of all source entities. Set before the first limit check.</summary>
    internal Props? Sources { get; set; }

    /// <summary>
    /// Starts the shard actors of a single node. Call before accepting clients: only a running actor can reply
    /// synchronously.
    /// </summary>
    public void StartAll()
    {
        for (var number = 0; number < ShardGroup.Count; number++)
        {
            _ = GetOrStart(new ShardGroup(number));
        }
    }

    internal Props PropsOf(string entityId) =>
        EntityAddress.KindOf(entityId) == EntityKind.Mailbox ? Mailboxes! : Sources!;

    /// <summary>
    /// Sends a notification. An idle entity on this node runs before the call returns, so a session's update of a limit
    /// is counted before the client gets its reply and retries on another connection.
    /// </summary>
    internal void Tell(EntityAddress to, object message)
    {
        if (Relay is { } relay)
        {
            relay.Tell(to, message);
        }
        else
        {
            var shardActor = GetOrStart(ShardGroup.Of(to.Shard));
            InlineDispatcher.TellAtOnce(shardActor, new EntityEnvelope(to, message), asker: null);
        }
    }

    /// <inheritdoc cref="EntityRelay.AskAsync"/>
    internal ValueTask<TReply> AskAsync<TReply>(EntityAddress to, object message, TimeSpan deadline, bool isRepeatable)
        where TReply : notnull
    {
        if (Relay is { } relay)
        {
            return relay.AskAsync<TReply>(to, message, deadline, isRepeatable);
        }

        var question = new Question<TReply>(system);
        var shardActor = GetOrStart(ShardGroup.Of(to.Shard));
        var envelope = new EntityEnvelope(to, message) { ReplyTo = question };
        InlineDispatcher.TellAtOnce(shardActor, envelope, asker: null);
        return CommandWaits.TimeAsync(to.KindOfWait(isLocal: true), question.UntilAsync(deadline));
    }

    /// <summary>Passes an envelope to this node's own shard actor.</summary>
    internal void Deliver(EntityEnvelope envelope) =>
        GetOrStart(ShardGroup.Of(envelope.To.Shard)).Tell(envelope, ActorRefs.NoSender);

    private IActorRef GetOrStart(ShardGroup group) => Volatile.Read(ref _actors[group.Number]) ?? Start(group.Number);

    private IActorRef Start(int number)
    {
        lock (_gate)
        {
            try
            {
                return _actors[number] ??= system.ActorOf(ShardActor.Props(this), $"shard-{number}");
            }
            catch (InvalidOperationException)
            {
                // The actor system is terminating.
                return system.DeadLetters;
            }
        }
    }
}
