using Akka.Actor;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Runtime;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Shards;

/// <summary>
/// The shard actors of a node, for whoever tells one something: a look into an array. Each has the mailboxes and
/// sources of one <see cref="ShardGroup"/>, and is started by its first message at the latest.
/// </summary>
public sealed class ShardActors(ActorSystem system)
{
    private readonly Lock _gate = new();
    private readonly IActorRef?[] _actors = new IActorRef?[ShardGroup.Count];

    public ActorSystem System => system;

    /// <summary>Said by the region itself, before the first message to a mailbox.</summary>
    internal MailboxRegion? Mailboxes { get; set; }

    /// <summary>Props of each shard's table of sources; set before the first message to a source.</summary>
    internal Props? Sources { get; set; }

    /// <summary>
    /// Before the first client: what is asked of an actor that has started is answered when the question returns.
    /// </summary>
    public void StartAll()
    {
        for (var number = 0; number < ShardGroup.Count; number++)
        {
            _ = Of(number);
        }
    }

    /// <summary>When the system has ended, the message is refused as by any actor that has.</summary>
    internal void Tell(ShardId row, object message) => Of(ShardGroup.Of(row).Number).Tell(message, ActorRefs.NoSender);

    /// <summary>
    /// From a session about a source: counted when this returns, so that a client that hears its reply and tries again
    /// on another connection is judged by what it did.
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

    /// <summary>Called by the shard's actor itself, whoever made it.</summary>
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
                // The system ends, or the actor before this one does.
                return system.DeadLetters;
            }
        }
    }
}
