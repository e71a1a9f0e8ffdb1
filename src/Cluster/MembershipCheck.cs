using System.Collections.Immutable;
using MailCluster.Shared.Cluster;

namespace MailCluster.Cluster;

/// <summary>
/// Compares Akka's members with the table of nodes. They can differ for good if a node dies while two others join
/// through it: the first never learns of the second, and Akka ignores gossip from a node that it does not know.
/// </summary>
/// <param name="patience">How long a difference may last before it counts. Gossip needs a fraction of a lease.</param>
internal sealed class MembershipCheck(NodePeer self, TimeSpan patience, TimeProvider time)
{
    private readonly Dictionary<NodePeer, long> _missingSince = [];
    private long? _joiningSince;
    private long _lastCall;

    /// <summary>The nodes that are up in the table, but have not become members of this node's Akka cluster.</summary>
    public ImmutableArray<NodePeer> Missing { get; private set; } = [];

    /// <summary>True if Akka has accepted this node's request to join, but does not make it a member.</summary>
    public bool IsJoinStuck { get; private set; }

    /// <summary>Call it after each read of the table, from one thread at a time.</summary>
    /// <param name="nodes">The rows of the nodes with a working link. One that is stopping has closed its link.</param>
    /// <param name="joining">The nodes with the status Joining in Akka.</param>
    /// <param name="members">The nodes with the status Up. Nothing is missing unless this node is one of them.</param>
    public void Compare(IEnumerable<NodeRow> nodes, IEnumerable<NodePeer> joining, IReadOnlySet<NodePeer> members)
    {
        var now = time.GetTimestamp();
        if (time.GetElapsedTime(_lastCall, now) >= patience)
        {
            // This node was paused or had no database, and the others may have been waiting for that too.
            _joiningSince = null;
            _missingSince.Clear();
        }

        _lastCall = now;
        _joiningSince = joining.Contains(self) ? _joiningSince ?? now : null;

        // A join also waits until a dead member has been removed, which takes more than a lease.
        IsJoinStuck = _joiningSince is { } since && time.GetElapsedTime(since, now) >= patience * 2;

        var missing = nodes
            .Where(node => node.State == NodeState.Up && members.Contains(self) && !members.Contains(node.Peer))
            .Select(static node => node.Peer).ToList();
        foreach (var found in _missingSince.Keys.Except(missing).ToList())
        {
            _missingSince.Remove(found);
        }

        missing.ForEach(peer => _missingSince.TryAdd(peer, now));
        Missing = [.. missing.Where(peer => time.GetElapsedTime(_missingSince[peer], now) >= patience)];
    }
}
