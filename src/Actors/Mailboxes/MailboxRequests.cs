using Akka.Actor;

namespace MailCluster.Actors.Mailboxes;

/// <summary>Decides whether a loaded mailbox handles a request now or later, and passes it to the ledger.</summary>
internal static class MailboxRequests
{
    /// <param name="waitsForQuiet">
    /// True if a load is due as soon as the pending writes have ended, so new writes must wait.
    /// </param>
    /// <returns>False if the request needs a full load. It is then neither answered nor stashed.</returns>
    public static bool TryHandle(
        this MailboxLedger ledger, MailboxProtocol.IRequest request, bool waitsForQuiet, IStash stash,
        IActorContext context, DateTimeOffset now)
    {
        switch (request)
        {
            case Deliver deliver when waitsForQuiet || ledger.CollidesWithCopy(deliver):
            case MailboxProtocol.Remove or MailboxProtocol.Change when waitsForQuiet || ledger.IsCopying:
                stash.PutAside(request, context);
                break;
            case MailboxProtocol.TakeSnapshot or MailboxProtocol.Remove or MailboxProtocol.Show
                when !ledger.IsInboxListed:
                return false;
            case Deliver or MailboxProtocol.Remove or MailboxProtocol.Change when ledger.IsHeld:
            case MailboxProtocol.TakeSnapshot when ledger.IsOutOfOrder:
                stash.StashOrRefuse(request, context);
                break;
            case Deliver deliver:
                ledger.Deliver(deliver, now);
                break;
            case MailboxProtocol.Prepare:
                context.Sender.Tell(new MailboxProtocol.Prepared(MailboxReadiness.Ready));
                break;
            case MailboxProtocol.TakeSnapshot:
                ledger.SendSnapshot(context.Sender);
                break;
            case MailboxProtocol.Remove remove:
                ledger.Remove(remove.Command, context.Sender, now);
                break;
            case MailboxProtocol.Change change:
                return ledger.TryChange(change, context.Sender, now);
            case MailboxProtocol.Show:
                context.Sender.Tell(new MailboxProtocol.Totals(ledger.Totals()));
                break;
        }

        return true;
    }
}
