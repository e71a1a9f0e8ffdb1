using System.Collections.Immutable;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Limits;

/// <summary>Messages of the PermitSender actor.</summary>
internal static class DispatcherProtocol
{
    /// <summary>Shards have moved, so their new owners need a report of the connection permits held here.</summary>
    public sealed record HomesChanged;

    public sealed record Linked(NodePeer Peer);

    /// <summary>Queues a report of these shards for a peer, at its request or after a local change.</summary>
    public sealed record Wanted(NodePeer Peer, ImmutableArray<int> Shards);

    /// <summary>
    /// This node now owns these shards and must request the other nodes' reports of open connections.
    /// </summary>
    public sealed record Gather(ImmutableArray<int> Shards);

    /// <summary>State to send to the new owner of a shard that this node owned.</summary>
    public sealed record Moved(NodePeer To, ImmutableArray<Envelope> Parts);

    /// <summary>Timer message: sends the periodic report of all connection permits.</summary>
    public sealed record ReportAll;

    /// <summary>Timer message: sends the next queued frames.</summary>
    public sealed record SendMore;

    /// <summary>Timer message: checks whether shards that await reports of open connections have timed out.</summary>
    public sealed record LookAtGathering;
}
