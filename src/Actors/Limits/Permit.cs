using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Limits;

/// <summary>One connection counted against the connection limit of its client address or user (OXSMTP-EV-16).</summary>
/// <param name="Holder">
/// The node incarnation that has the connection. It has the default value on a single node.
/// </param>
/// <param name="Connection">The connection's id, unique within the holder.</param>
internal readonly record struct Permit(NodePeer Holder, long Connection);

/// <param name="Binding">The listener that the permit counts against.</param>
/// <param name="Version">The version of the holder's latest request or report that named the permit.</param>
/// <param name="IsGranted">
/// False if the holder has reported the permit while its request was pending. It counts, because the shard's previous
/// owner may have granted it.
/// </param>
internal readonly record struct PermitState(string Binding, long Version, bool IsGranted);
