using Akka.Actor;

namespace MailCluster.Actors.Runtime;

/// <summary>
/// A message that others may send in any number, or that somebody waits for: over the bound of a mailbox, when its
/// turn fails and when its actor has ended, it is refused at once. All other messages are answers to what the actor
/// itself has asked for.
/// </summary>
public interface IRefusable
{
    /// <summary>Once, for a message that no turn completes: answers who waits for it. On any thread.</summary>
    void Refuse(AskFailure why, IActorRef sender);
}

internal static class Refusal
{
    /// <summary>Answers from code that is no actor, without a sender.</summary>
    public static void Answer(this IActorRef asker, object answer) => asker.Tell(answer, ActorRefs.NoSender);

    /// <summary>The task of who asked by <see cref="Question"/> fails with <see cref="AskFailedException"/>.</summary>
    public static void Refuse(this IActorRef asker, AskFailure why) =>
        asker.Tell(new Status.Failure(new AskFailedException(why)), ActorRefs.NoSender);

    /// <summary>No turn completes this message: it is counted, and who waits for it is told.</summary>
    /// <param name="message">Null: the failure was no message's.</param>
    public static void Lost(ActorsMetrics metrics, object? message, AskFailure why, IActorRef sender)
    {
        if (message is not null)
        {
            metrics.Undelivered(why);
            (message as IRefusable)?.Refuse(why, sender);
        }
    }

    /// <summary>Call from <c>PreRestart</c>, which gets the message whose turn failed.</summary>
    public static void Lost(IActorContext context, object? message) =>
        Lost(NodeSetup.Of(context.System).Metrics, message, AskFailure.Failed, context.Sender);
}
