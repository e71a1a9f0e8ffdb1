using Akka.Actor;
using Akka.Event;
using MailCluster.Actors.Shards;

namespace MailCluster.Actors.Runtime;

/// <summary>
/// Counts messages sent to stopped actors and fails those that expect a reply. It runs on the sender's thread, so it
/// also works after the actor system has terminated.
/// </summary>
internal sealed class DeadLetterWatch(ActorSystem system, ActorsMetrics metrics) : MinimalActorRef
{
    public override ActorPath Path { get; } =
        new RootActorPath(new Address("akka", system.Name)) / "dead-letter-watch";

    public override IActorRefProvider Provider => ((ExtendedActorSystem)system).Provider;

    protected override void TellInternal(object message, IActorRef sender)
    {
        // A shard region drops its buffer during a hand-off, and a shard that is stopping handles no messages.
        var (lost, from) = message switch
        {
            DeadLetter { Message: Dropped dropped } => (dropped.Message, dropped.Sender),
            UnhandledMessage { Message: not EntityEnvelope } => (null, sender),
            AllDeadLetters letter => (letter.Message, letter.Sender),
            _ => ((object?)null, sender),
        };
        Refusal.Lost(metrics, lost, AskFailure.Stopped, from);
    }
}
