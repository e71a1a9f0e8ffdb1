using Akka.Actor;
using Akka.Event;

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
        if (message is DeadLetter letter)
        {
            Refusal.Lost(metrics, letter.Message, AskFailure.Stopped, letter.Sender);
        }
    }
}
