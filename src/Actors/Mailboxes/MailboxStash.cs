using Akka.Actor;
using MailCluster.Actors.Runtime;

namespace MailCluster.Actors.Mailboxes;

/// <summary>Stashes or refuses requests that a mailbox cannot handle yet.</summary>
internal static class MailboxStash
{
    /// <summary>
    /// Stashes a request until the mailbox is ready. A multi-mailbox delivery is cancelled instead, because it would
    /// block the other mailboxes.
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
