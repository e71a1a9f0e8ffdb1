using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Limits;

/// <summary>One connection counted against the connection limit of its client address or user (OXSMTP-EV-16).</summary>
/// <param name="Holder">
/// The node incarnation that has the connection. The default value means this node, even after it rejoins.
/// </param>
/// <param name="Connection">The connection's id, unique within the holder.</param>
internal readonly record struct Permit(NodePeer Holder, long Connection);
