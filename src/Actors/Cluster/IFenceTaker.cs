using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// A component that writes under the node's incarnation: the mail store. It receives the new incarnation after the node
/// rejoins. The database rejects any writes still made under the old one.
/// </summary>
public interface IFenceTaker
{
    /// <summary>Completes when all further writes will use this incarnation. The caller retries if it fails.</summary>
    Task TakeAsync(NodePeer peer);
}
