using System.Collections.Immutable;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// Marks nodes with expired leases as down and frees their shards in the database. The live node with the lowest id
/// acts first and each further node waits a little longer, so no leader election is needed.
/// </summary>
internal sealed class DeadNodes(MemberDependencies dependencies, Action done)
{
    private readonly Dictionary<NodePeer, long> _seen = [];
    private bool _isUnderWay;

    /// <param name="table">The cluster table, freshly read. One caller at a time.</param>
    public void Look(ClusterTable table, NodeLease lease, LeaseLengths leases)
    {
        var dead = Dead(table, lease.Self);
        foreach (var gone in _seen.Keys.Except(dead).ToList())
        {
            _seen.Remove(gone);
        }

        var rank = table.Nodes.Count(node => node.State != NodeState.Down && node.LeaseLeft > TimeSpan.Zero
            && node.Id.CompareTo(lease.Self.Id) < 0);
        foreach (var peer in dead)
        {
            _ = _seen.TryAdd(peer, dependencies.Time.GetTimestamp());

            // After a database outage the peer may still recover, so wait until our own renewals are regular again.
            if (!Volatile.Read(ref _isUnderWay) && (lease.IsSteadyFor(leases.Of(peer)) || IsGone(table, peer))
                && dependencies.Time.GetElapsedTime(_seen[peer]) >= dependencies.Options.ClaimStagger * rank)
            {
                Volatile.Write(ref _isUnderWay, true);
                _ = ClaimAsync(lease.Self, peer, table.Shards.Count(row => row.Owner == peer));
            }
        }
    }

    /// <summary>
    /// Returns, in ascending order, the nodes whose lease has expired but are not marked as down, and dead incarnations
    /// that still own shards.
    /// </summary>
    private static ImmutableArray<NodePeer> Dead(ClusterTable table, NodePeer self)
    {
        var dead = new HashSet<NodePeer>();
        foreach (var row in table.Shards)
        {
            if (row.Owner is { } owner)
            {
                dead.Add(owner);
            }
        }

        foreach (var node in table.Nodes)
        {
            if (node.State != NodeState.Down)
            {
                _ = node.LeaseLeft > TimeSpan.Zero ? dead.Remove(node.Peer) : dead.Add(node.Peer);
            }
        }

        dead.Remove(self);
        return dead.Count == 0 ? [] : [.. dead.OrderBy(peer => peer.Id).ThenBy(peer => peer.Incarnation)];
    }

    /// <summary>True if the node has left or was restarted, so this incarnation will not return.</summary>
    private static bool IsGone(ClusterTable table, NodePeer peer) =>
        !table.Nodes.Any(node => node.Peer == peer && node.State != NodeState.Down);

    private async Task ClaimAsync(NodePeer self, NodePeer dead, int shards)
    {
        try
        {
            using var timeout = dependencies.Timeout();
            if (await dependencies.Store.ClaimAsync(self, dead, timeout.Token))
            {
                dependencies.Metrics.Moved("claimed", shards);
                ClusterLog.Claimed(dependencies.Log, dead.Id.Value, dead.Incarnation.Value, shards);
            }
            else
            {
                dependencies.Metrics.ClaimLost();
                ClusterLog.ClaimRefused(dependencies.Log, dead.Id.Value);
            }
        }
        catch (Exception failure)
        {
            ClusterLog.ClaimFailed(dependencies.Log, dead.Id.Value, failure.Message);
        }

        Volatile.Write(ref _isUnderWay, false);
        done();
    }
}
