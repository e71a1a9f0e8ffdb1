using System.Collections.Immutable;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// Sets nodes down whose lease has ended and frees their shards, in the table. The living node with the lowest id does
/// it; each next one stands by for a little longer, so that one of them does it and none has to be elected.
/// </summary>
internal sealed class DeadNodes(MemberParts parts, Action done)
{
    private readonly Dictionary<NodePeer, long> _seen = [];
    private bool _isUnderWay;

    /// <param name="table">The cluster table, freshly read. One caller at a time.</param>
    public void Look(ClusterTable table, NodeLease lease)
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
            _ = _seen.TryAdd(peer, parts.Time.GetTimestamp());

            // Who only missed its renewals may come back, as all do after an outage of the database.
            if (!Volatile.Read(ref _isUnderWay) && (lease.IsSteady || IsGone(table, peer))
                && parts.Time.GetElapsedTime(_seen[peer]) >= parts.Options.ClaimStagger * rank)
            {
                Volatile.Write(ref _isUnderWay, true);
                _ = ClaimAsync(lease.Self, peer, table.Shards.Count(row => row.Owner == peer));
            }
        }
    }

    /// <summary>Nodes that have no lease and are not down, or own shards without being alive. Ascending.</summary>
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

    /// <summary>It left, or was started anew: it does not come back.</summary>
    private static bool IsGone(ClusterTable table, NodePeer peer) =>
        !table.Nodes.Any(node => node.Peer == peer && node.State != NodeState.Down);

    private async Task ClaimAsync(NodePeer self, NodePeer dead, int shards)
    {
        try
        {
            using var patience = parts.Patience();
            if (await parts.Store.ClaimAsync(self, dead, patience.Token))
            {
                parts.Metrics.Moved("claimed", shards);
                ClusterLog.Claimed(parts.Log, dead.Id.Value, dead.Incarnation.Value, shards);
            }
            else
            {
                parts.Metrics.ClaimLost();
                ClusterLog.ClaimRefused(parts.Log, dead.Id.Value);
            }
        }
        catch (Exception failure)
        {
            ClusterLog.ClaimFailed(parts.Log, dead.Id.Value, failure.Message);
        }

        Volatile.Write(ref _isUnderWay, false);
        done();
    }
}
