using System.Collections.Immutable;
using Google.Protobuf;
using MailCluster.Actors.Cluster;
using MailCluster.Shared.Cluster;
using MailCluster.Testing.Cluster;

namespace MailCluster.Simulation;

/// <summary>
/// The cluster links of one process. Incoming frames are buffered while the process is paused. All links are recreated
/// when the node gets a new incarnation.
/// </summary>
internal sealed class NodeLinks : INodeLinks
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly SimulatedNetwork _network;
    private readonly SimulatedProcess _process;
    private SimulatedLinks _inner;
    private Listener? _listener;
    private readonly SortedDictionary<NodeId, (NodePeer Peer, long Since)> _unheard = [];
    private ImmutableArray<NodeRow> _expected = [];

    public NodeLinks(SimulatedNetwork network, NodePeer self, SimulatedProcess process)
    {
        _network = network;
        _process = process;
        _inner = network.Start(self);
    }

    /// <summary>The nodes whose link has been down long enough to consider them unreachable.</summary>
    public ImmutableArray<NodePeer> Silent =>
    [
        .. _unheard.Values.Where(other => _process.Time.GetElapsedTime(other.Since) > Patience)
            .Select(static other => other.Peer),
    ];

    public bool TrySend(NodePeer to, IMessage frame, LinkLane lane = LinkLane.Asks) => _inner.TrySend(to, frame, lane);

    public bool IsUp(NodePeer peer) => _inner.IsUp(peer);

    public void Expect(ImmutableArray<NodeRow> others)
    {
        _expected = others;
        _inner.Expect(others);
        foreach (var heard in _unheard.Values.Where(other => IsUp(other.Peer) || !others.Any(
            row => row.Peer == other.Peer)).Select(static other => other.Peer.Id).ToList())
        {
            _unheard.Remove(heard);
        }

        foreach (var other in others.Where(other => !IsUp(other.Peer)))
        {
            _unheard.TryAdd(other.Id, (other.Peer, _process.Time.GetTimestamp()));
        }
    }

    public void Listen(ILinkListener listener)
    {
        _listener = new Listener(listener, _process);
        _inner.Listen(_listener);
    }

    public void Take(NodePeer self)
    {
        if (self != _inner.Self)
        {
            // Close the previous links, and notify this node of their closing too.
            var before = _inner;
            foreach (var peer in _expected.Select(row => row.Peer).Where(before.IsUp))
            {
                _listener?.Down(peer);
            }

            Crash();
            _inner = _network.Start(self);
            if (_listener is not null)
            {
                _inner.Listen(_listener);
            }

            _inner.Expect(_expected);
        }
    }

    public void Crash() => _network.Crash(_inner.Self);

    private sealed class Listener(ILinkListener listener, SimulatedProcess process) : ILinkListener
    {
        public void Up(NodePeer peer, int wireVersion) => process.Deliver(() => listener.Up(peer, wireVersion));

        public void Down(NodePeer peer) => process.Deliver(() => listener.Down(peer));

        public void Received(NodePeer from, ReadOnlyMemory<byte> frame) =>
            process.Deliver(() => listener.Received(from, frame));
    }
}
