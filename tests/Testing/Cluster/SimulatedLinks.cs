using System.Collections.Immutable;
using MailCluster.Shared.Cluster;

namespace MailCluster.Testing.Cluster;

/// <summary>The two kinds of frames. One kind may overtake the other.</summary>
public enum Traffic
{
    Asks,

    /// <summary>Message bodies and the parts of streams.</summary>
    Bulk,
}

internal interface ISimulatedListener
{
    void Up(NodePeer peer);

    void Down(NodePeer peer);

    void Received(byte[] frame);
}

/// <summary>One node's side of a <see cref="SimulatedNetwork"/>.</summary>
public sealed class SimulatedLinks
{
    private readonly SimulatedNetwork _network;
    private readonly List<Action> _held = [];
    private ImmutableArray<NodePeer> _expected = [];
    private ISimulatedListener? _listener;

    internal SimulatedLinks(SimulatedNetwork network, NodePeer self)
    {
        _network = network;
        Self = self;
    }

    public NodePeer Self { get; }

    internal bool IsCrashed { get; set; }

    internal bool IsPaused { get; set; }

    public bool TrySend(NodePeer to, byte[] frame, Traffic lane) =>
        !IsCrashed && _network.Find(this, to) is { } pair && pair.TrySend(this, frame, lane);

    public bool IsUp(NodePeer peer) => _network.Find(this, peer)?.IsToldUp(this) == true;

    public void Expect(ImmutableArray<NodeRow> others) =>
        Expect([.. others.Where(other => other.State != NodeState.Down).Select(other => other.Peer)]);

    /// <summary>Like <see cref="Expect(ImmutableArray{NodeRow})"/>, for tests that have no node table.</summary>
    public void Expect(ImmutableArray<NodePeer> others)
    {
        _expected = others.Remove(Self);
        _network.Look(this);
    }

    internal void Listen(ISimulatedListener listener) => _listener = listener;

    internal bool Expects(NodePeer peer) => !IsCrashed && _expected.Contains(peer);

    internal void Tell(Action<ISimulatedListener> tell)
    {
        if (IsCrashed)
        {
            return;
        }

        if (IsPaused)
        {
            _held.Add(() => Tell(tell));
        }
        else if (_listener is not null)
        {
            tell(_listener);
        }
    }

    internal void Resume()
    {
        IsPaused = false;
        _network.Scheduler.Post(() =>
        {
            // Deliver the held frames in order, as a socket buffer would.
            var held = _held.ToArray();
            _held.Clear();
            foreach (var action in held)
            {
                action();
            }
        });
    }
}
