using Akka.Actor;
using MailCluster.Actors.Runtime;

namespace MailCluster.Actors.Mailboxes;

/// <summary>What becomes of a request that a mailbox cannot handle yet.</summary>
internal static class MailboxStash
{
    /// <summary>
    /// The mailbox is not loaded yet. A delivery that others hold cannot wait for it: they would wait too.
    /// </summary>
    public static void PutAside(this IStash stash, MailboxProtocol.IRequest request, IActorContext context)
    {
        if (request is Deliver { IsShared: true } deliver)
        {
            deliver.TryGiveUp();
        }
        else
        {
            stash.StashOrRefuse(request, context);
        }
    }

    public static void StashOrRefuse(this IStash stash, MailboxProtocol.IRequest request, IActorContext context)
    {
        if (stash.IsFull)
        {
            Refusal.Lost(NodeSetup.Of(context.System).Metrics, request, AskFailure.MailboxFull, context.Sender);
        }
        else
        {
            stash.Stash();
        }
    }
}
