using Akka.Actor;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Shards;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Mailboxes.Folders;

/// <summary>
/// Renews the subscriptions that a node has at another node together. Otherwise each session in IDLE would cost two
/// messages per renewal.
/// </summary>
internal static class WatchRenewals
{
    /// <summary>The renewals in one message, which then takes at most 22 KB.</summary>
    private const int RenewalsMax = 1000;

    public static void Send(EntityRelay relay, NodePeer owner, IEnumerable<WatchMailbox> renewals)
    {
        foreach (var part in renewals.Chunk(RenewalsMax))
        {
            relay.Tell(owner, new RenewWatches { Watches = { part } });
        }
    }

    /// <summary>Passes the renewals to the entities on this node, and confirms them. It ignores the others.</summary>
    public static void Receive(EntityRelay relay, NodePeer from, RenewWatches renewals)
    {
        var renewed = new WatchesRenewed();
        foreach (var watch in renewals.Watches)
        {
            var to = EntityAddress.Of(new MailboxId(watch.Mailbox));
            if (to.IsKnown() && relay.Owners.Find(to.Shard).Kind == HomeKind.Here
                && relay.Transport.Region is { } region)
            {
                region.Tell(new EntityEnvelope(to, watch) { From = from }, ActorRefs.NoSender);
                renewed.Mailboxes.Add(watch.Mailbox);
            }
        }

        relay.Tell(from, renewed);
    }
}
