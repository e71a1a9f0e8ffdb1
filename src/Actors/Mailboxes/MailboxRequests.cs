using Akka.Actor;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Runtime;

namespace MailCluster.Actors.Mailboxes;

/// <summary>Decides whether a loaded mailbox handles a request now or later, and passes it to the ledger.</summary>
internal static class MailboxRequests
{
    /// <param name="waitsForQuiet">
    /// True if a load is due as soon as the pending writes have ended, so new writes must wait.
    /// </param>
    /// <returns>False if the request needs a full load. It is then neither answered nor stashed.</returns>
    public static bool TryHandle(
        this MailboxLedger ledger, MailboxProtocol.IRequest request, IActorRef asker, bool waitsForQuiet,
        MailboxStash stash, DateTimeOffset now)
    {
        switch (request)
        {
            case Deliver deliver when waitsForQuiet || ledger.CollidesWithCopy(deliver):
            case MailboxProtocol.Remove or MailboxProtocol.Change when waitsForQuiet || ledger.IsCopying:
            case CollectionProtocol.Commit when waitsForQuiet || ledger.IsHeld:
                stash.PutAside(request, asker);
                break;
            case MailboxProtocol.TakeSnapshot or MailboxProtocol.Remove or MailboxProtocol.Show
                when !ledger.IsInboxListed:
                return false;
            case Deliver or MailboxProtocol.Remove or MailboxProtocol.Change when ledger.IsHeld:
            case MailboxProtocol.TakeSnapshot when ledger.IsOutOfOrder:
                stash.StashOrRefuse(request, asker);
                break;
            case Deliver deliver:
                ledger.Deliver(deliver, now);
                break;
            case MailboxProtocol.Prepare:
                asker.Answer(new MailboxProtocol.Prepared(MailboxReadiness.Ready));
                break;
            case MailboxProtocol.TakeSnapshot:
                ledger.SendSnapshot(asker);
                break;
            case MailboxProtocol.Remove remove:
                ledger.Remove(remove.Command, asker, now);
                break;
            case MailboxProtocol.Change change:
                return ledger.TryChange(change, asker, now);
            case CollectionProtocol.Commit commit:
                commit.Place(ledger);
                break;
            case MailboxProtocol.Show:
                asker.Answer(new MailboxProtocol.Totals(ledger.Totals()));
                break;
        }

        return true;
    }
}
