using System.Collections.Immutable;

namespace MailCluster.Shared.Cluster;

/// <summary>
/// Estimates the length of each node's lease as the most time that it had left at any read of the table. Leases can
/// differ, for example during an upgrade, and the table holds only their ends.
/// </summary>
internal sealed class LeaseLengths
{
    public static readonly LeaseLengths None = new([]);

    private readonly Dictionary<NodePeer, TimeSpan> _lengths;

    private LeaseLengths(Dictionary<NodePeer, TimeSpan> lengths) => _lengths = lengths;

    public TimeSpan Longest => _lengths.Values.DefaultIfEmpty().Max();

    /// <summary>Returns zero for a node that is down or was never seen with a lease.</summary>
    public TimeSpan Of(NodePeer peer) => _lengths.GetValueOrDefault(peer);

    /// <summary>A node that has died stops counting as renewing within half of its lease.</summary>
    public bool IsRenewing(NodeRow node) => node.LeaseLeft > Of(node.Peer) / 2;

    /// <summary>Returns the estimates after another read of the table.</summary>
    public LeaseLengths After(ImmutableArray<NodeRow> nodes) => new(nodes
        .Where(static node => node.State != NodeState.Down)
        .ToDictionary(
            static node => node.Peer, node => node.LeaseLeft > Of(node.Peer) ? node.LeaseLeft : Of(node.Peer)));
}
