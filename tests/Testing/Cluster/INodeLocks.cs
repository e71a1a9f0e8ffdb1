using MailCluster.Shared.Cluster;

namespace MailCluster.Testing.Cluster;

/// <summary>
/// The per-node locks in the database that also holds the mail tables. Commits share their node's lock. Releasing or
/// claiming a node's shards takes the lock exclusively.
/// </summary>
public interface INodeLocks
{
    /// <summary>Returns false if the lock was not acquired within the lock timeout.</summary>
    Task<bool> TryLockAsync(NodeId node, object session);

    /// <summary>Releases the lock or stops waiting for it. Does nothing if the session is doing neither.</summary>
    void Unlock(NodeId node, object session);
}
