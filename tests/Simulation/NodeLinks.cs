using System.Collections.Immutable;
using MailCluster.Shared.Cluster;
using MailCluster.Testing.Cluster;

namespace MailCluster.Simulation;

/// <summary>The cluster links of one process. They are recreated when the node gets a new incarnation.</summary>
internal sealed class NodeLinks(SimulatedNetwork network, SimulatedTransport transport, SimulatedProcess process)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<NodeId, (NodePeer Peer, long Since)> _unheard = [];
    private ImmutableArray<NodeRow> _expected = [];

    /// <summary>The nodes whose link has been down long enough to consider them unreachable.</summary>
    public ImmutableArray<NodePeer> Silent =>
    [
        .. _unheard.Values.Where(other => process.Time.GetElapsedTime(other.Since) > Timeout)
            .Select(static other => other.Peer),
    ];

    public void Expect(ImmutableArray<NodeRow> others)
    {
        _expected = others;
        transport.Links.Expect(others);
        foreach (var heard in _unheard.Values.Where(other => transport.IsUp(other.Peer) || !others.Any(
            row => row.Peer == other.Peer)).Select(static other => other.Peer.Id).ToList())
        {
            _unheard.Remove(heard);
        }

        foreach (var other in others.Where(other => !transport.IsUp(other.Peer)))
        {
            _unheard.TryAdd(other.Id, (other.Peer, process.Time.GetTimestamp()));
        }
    }

    public void Take(NodePeer self)
    {
        if (self != transport.Links.Self)
        {
            transport.Rejoin(self, _expected);
        }
    }

    public void Crash() => network.Crash(transport.Links.Self);
}
