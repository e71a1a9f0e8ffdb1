using Akka.Actor;

namespace MailCluster.Actors.Runtime;

/// <summary>
/// An actor message that can arrive in unbounded numbers or that expects a reply. It is refused at once if the actor's
/// mailbox is full, its handler throws, or the actor has stopped. All other messages are replies to the actor's own
/// requests.
/// </summary>
public interface IRefusable
{
    /// <summary>Replies to the sender of a message that will not be handled. Called once, on any thread.</summary>
    void Refuse(AskFailure why, IActorRef sender);
}

internal static class Refusal
{
    /// <summary>Sends a reply that has no sender actor.</summary>
    public static void Answer(this IActorRef asker, object answer) => asker.Tell(answer, ActorRefs.NoSender);

    /// <summary>Fails the task of a <see cref="Question"/> with an <see cref="AskFailedException"/>.</summary>
    public static void Refuse(this IActorRef asker, AskFailure why) =>
        asker.Tell(new Status.Failure(new AskFailedException(why)), ActorRefs.NoSender);

    /// <summary>Counts a message that will not be handled, and notifies its sender if it expects a reply.</summary>
    /// <param name="message">Null if no message caused the failure.</param>
    public static void Lost(ActorsMetrics metrics, object? message, AskFailure why, IActorRef sender)
    {
        if (message is not null)
        {
            metrics.Undelivered(why);
            (message as IRefusable)?.Refuse(why, sender);
        }
    }

    /// <summary>Call from <c>PreRestart</c>, which receives the message whose handler threw.</summary>
    public static void Lost(IActorContext context, object? message) =>
        Lost(NodeSetup.Of(context.System).Metrics, message, AskFailure.Failed, context.Sender);
}
