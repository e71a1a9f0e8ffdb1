using Akka.Actor;
using MailCluster.Actors.Runtime;

namespace MailCluster.Actors.Mailboxes;

/// <summary>Stashes or refuses the current request of a mailbox that cannot handle it yet.</summary>
internal readonly struct MailboxStash(IStash stash, ActorsMetrics metrics)
{
    /// <summary>
    /// Stashes a request until the mailbox is ready. A multi-mailbox delivery is cancelled instead, because it would
    /// block the other mailboxes.
    /// </summary>
    public void Defer(MailboxProtocol.IRequest request, IActorRef asker)
    {
        if (request is Deliver { IsShared: true } deliver)
        {
            deliver.TryGiveUp();
        }
        else
        {
            StashOrRefuse(request, asker);
        }
    }

    public void StashOrRefuse(MailboxProtocol.IRequest request, IActorRef asker)
    {
        if (stash.IsFull)
        {
            Refusal.Lost(metrics, request, AskFailure.MailboxFull, asker);
        }
        else
        {
            stash.Stash();
        }
    }
}
