using MailCluster.Shared.Cluster;

namespace MailCluster.Cluster;

/// <summary>The status of one link, for the administrator.</summary>
/// <param name="Address">The peer's advertised address.</param>
/// <param name="UpSince">When the link came up, or null if it is down.</param>
/// <param name="WireVersion">The protocol version in use, or 0 if the link is down.</param>
/// <param name="HasDropped">True if the peer has reported that this node is no longer a cluster member.</param>
/// <param name="LastError">Why the last attempt failed or the last link ended, with the remedy; otherwise null.</param>
internal sealed record LinkStatus(
    NodePeer Peer, string Name, string Address, DateTimeOffset? UpSince, int WireVersion, bool HasDropped,
    string? LastError);
