using Akka.Actor;
using Akka.Streams;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>A reply or a notification for the <see cref="EntityRelay"/> of one node.</summary>
/// <param name="Request">The number of the request that is answered, or 0 for a notification.</param>
internal sealed record NodeEnvelope(NodePeer From, NodePeer To, ulong Request, object Message)
{
    /// <summary>In a mailbox's reply, how long the request has waited for the database on the mailbox's node.</summary>
    public TimeSpan DatabaseTime { get; init; }
}

/// <summary>
/// What the <see cref="EntityRelay"/> needs of the cluster's actor system, which is replaced when the node loses its
/// lease. The simulation has an implementation that loses, delays and misplaces messages.
/// </summary>
internal interface IClusterTransport
{
    /// <summary>The shard region, or null while this node is not a member of the cluster.</summary>
    ICanTell? Region { get; }

    /// <summary>Runs streams in the actor system that other nodes can reach. Null if there is none.</summary>
    IMaterializer? Materializer { get; }

    /// <summary>False while a member is unreachable. The region may then still send messages to that member.</summary>
    bool ReachesAllMembers { get; }

    bool IsUp(NodePeer peer);

    /// <summary>Returns whether the link is up and the peer answers in time. The answer needs no database.</summary>
    Task<bool> PingAsync(NodePeer peer, TimeSpan timeout);

    /// <summary>Returns false if the receiver is unknown. A message that was sent may still be lost.</summary>
    bool TrySend(NodeEnvelope envelope);

    /// <summary>
    /// Counts a message that was not sent, because its receiver is unreachable or too much is in flight.
    /// </summary>
    void CountUnsent(bool isFull);
}
