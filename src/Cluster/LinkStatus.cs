using MailCluster.Shared.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>One link as the administrator sees it.</summary>
/// <param name="Address">Where the peer says it is reached.</param>
/// <param name="UpSince">Null: it is not up.</param>
/// <param name="WireVersion">0: it is not up.</param>
/// <param name="HasDropped">The peer has said that this node is none of the cluster's any more.</param>
/// <param name="LastError">Why the last attempt or the last link ended, with the remedy; null: nothing has yet.</param>
internal sealed record LinkStatus(
    NodePeer Peer, string Name, string Address, DateTimeOffset? UpSince, int WireVersion, bool HasDropped,
    string? LastError);
