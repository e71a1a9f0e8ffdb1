using Akka.Actor;

namespace MailCluster.Actors.Runtime;

/// <summary>A reply address that runs a callback on the replying actor's thread.</summary>
internal sealed class ReplyRef(ActorSystem system, Action<object> reply) : MinimalActorRef
{
    public override ActorPath Path => field ??= new RootActorPath(new Address("akka", system.Name)) / "replies"
        / System.Runtime.CompilerServices.RuntimeHelpers.GetHashCode(this).ToString("x", null);

    public override IActorRefProvider Provider => ((ExtendedActorSystem)system).Provider;

    protected override void TellInternal(object message, IActorRef sender) => reply(message);
}
