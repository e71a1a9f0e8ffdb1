using System.Collections.Immutable;
using Google.Protobuf;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>The send queue of a link in which a frame waits.</summary>
[Obsolete(Superseded.ByClusterSharding)]
public enum LinkLane
{
    /// <summary>Requests, replies and notifications. They are small and are sent first.</summary>
    Asks,

    /// <summary>
    /// Parts of large replies, sent only when no request is queued. Senders do their own flow control.
    /// </summary>
    Bulk,
}

[Obsolete(Superseded.ByClusterSharding)]
public static class LinkFrames
{
    /// <summary>Maximum size of a frame in bytes, without its length prefix.</summary>
    public const int OctetsMax = 64 * 1024;
}

/// <summary>
/// One duplex link to every other node that is up. Frames in the same send queue (lane) arrive in order and exactly
/// once unless the link breaks. Frames in transit are then lost, and it is up to the requester to retry.
/// </summary>
[Obsolete(Superseded.ByClusterSharding)]
public interface INodeLinks
{
    /// <summary>
    /// Serialises and queues a frame without blocking. Returns false if there is no link to this incarnation, its queue
    /// is full, or the frame would be larger than <see cref="LinkFrames.OctetsMax"/>.
    /// </summary>
    bool TrySend(NodePeer to, IMessage frame, LinkLane lane = LinkLane.Asks);

    bool IsUp(NodePeer peer);

    /// <summary>Sets the nodes to link to and drops other links; called whenever the table changes.</summary>
    void Expect(ImmutableArray<NodeRow> others);

    /// <summary>Call once, before the first <see cref="Expect"/>.</summary>
    void Listen(ILinkListener listener);
}

/// <summary>
/// Receives link events and frames from other nodes. Calls come on any thread, one at a time per peer, and must return
/// quickly.
/// </summary>
[Obsolete(Superseded.ByClusterSharding)]
public interface ILinkListener
{
    /// <param name="wireVersion">The newest protocol version that both nodes support.</param>
    void Up(NodePeer peer, int wireVersion);

    /// <summary>Called after the last <see cref="Received"/> of that link.</summary>
    void Down(NodePeer peer);

    /// <param name="frame">Valid only during the call.</param>
    void Received(NodePeer from, ReadOnlyMemory<byte> frame);
}
