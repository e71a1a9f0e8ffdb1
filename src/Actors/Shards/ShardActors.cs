using Akka.Actor;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Runtime;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Shards;

/// <summary>
/// Looks up a node's shard actors in an array and sends messages to them. Each actor serves the mailboxes and limits of
/// one <see cref="ShardGroup"/>, and is started by its first message at the latest.
/// </summary>
public sealed class ShardActors(ActorSystem system)
{
    private readonly Lock _gate = new();
    private readonly IActorRef?[] _actors = new IActorRef?[ShardGroup.Count];

    public ActorSystem System => system;

    /// <summary>Set by the mailbox region itself, before the first message to a mailbox.</summary>
    internal MailboxRegion? Mailboxes { get; set; }

    /// <summary>Props of each shard's SourcesActor; set before the first limit check.</summary>
    internal Props? Sources { get; set; }

    /// <summary>
    /// Starts all shard actors. Call before accepting clients: only a running actor can reply synchronously.
    /// </summary>
    public void StartAll()
    {
        for (var number = 0; number < ShardGroup.Count; number++)
        {
            _ = Of(number);
        }
    }

    /// <summary>Sends a message to a shard's actor. It is refused if the actor system has terminated.</summary>
    internal void Tell(ShardId row, object message) => Of(ShardGroup.Of(row).Number).Tell(message, ActorRefs.NoSender);

    /// <summary>
    /// Sends a session's update of a limit and runs the actor inline, so that it is counted before the client gets its
    /// reply and retries on another connection.
    /// </summary>
    internal void TellAtOnce(ShardId row, object message) =>
        InlineDispatcher.TellAtOnce(Of(ShardGroup.Of(row).Number), message, ActorRefs.NoSender);

    /// <summary>Tells the shard's actor if it runs; does not start it.</summary>
    internal void TellIfStarted(int number, object message) =>
        Volatile.Read(ref _actors[number])?.Tell(message, ActorRefs.NoSender);

    /// <inheritdoc cref="Question.AskAsync"/>
    internal ValueTask<TReply> AskAsync<TReply>(ShardId row, object message, TimeSpan deadline)
        where TReply : notnull =>
        Question.AskAsync<TReply>(system, Of(ShardGroup.Of(row).Number), message, deadline);

    /// <summary>Records that a shard's actor has started or stopped. Called by the actor itself.</summary>
    internal void Started(int number, IActorRef actor)
    {
        lock (_gate)
        {
            Volatile.Write(ref _actors[number], actor);
        }
    }

    /// <inheritdoc cref="Started"/>
    internal void Ended(int number, IActorRef actor)
    {
        lock (_gate)
        {
            if (actor.Equals(_actors[number]))
            {
                Volatile.Write(ref _actors[number], null);
            }
        }
    }

    private IActorRef Of(int number) => Volatile.Read(ref _actors[number]) ?? Start(number);

    private IActorRef Start(int number)
    {
        lock (_gate)
        {
            if (_actors[number] is { } started)
            {
                return started;
            }

            try
            {
                return _actors[number] = system.ActorOf(ShardActor.Props(this, number), $"shard-{number}");
            }
            catch (Exception ending) when (ending is InvalidOperationException or InvalidActorNameException)
            {
                // The actor system is terminating, or the previous actor with this name is still stopping.
                return system.DeadLetters;
            }
        }
    }
}
