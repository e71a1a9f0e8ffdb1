using Akka.Streams;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared.Cluster;

namespace MailCluster.Testing.Cluster;

/// <summary>
/// The links between the nodes of one run, in virtual time. Frames travel as serialized bytes. Frames in the same lane
/// and direction arrive in order, or are lost when their link breaks. All randomness comes from the seed.
/// </summary>
public sealed class SimulatedNetwork(SeededScheduler scheduler, int seed = 1)
{
    private readonly Random _random = new(seed);
    private readonly List<SimulatedLinks> _nodes = [];
    private readonly List<SimulatedPair> _pairs = [];

    /// <summary>The one-way latency, without jitter.</summary>
    public TimeSpan Latency { get; set; } = TimeSpan.FromMicroseconds(100);

    /// <summary>The maximum random delay added to each frame.</summary>
    public TimeSpan Jitter { get; set; } = TimeSpan.FromMicroseconds(100);

    /// <summary>The minimum time before a broken link reconnects. It can take up to twice as long.</summary>
    public TimeSpan Reconnect { get; set; } = TimeSpan.FromMilliseconds(50);

    /// <summary>How long a node takes to notice that a link no longer carries traffic.</summary>
    public TimeSpan Silence { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>The maximum bytes in flight in one direction. Further sends are rejected (back pressure).</summary>
    public int QueueOctetsMax { get; set; } = 4 * 1024 * 1024;

    /// <summary>
    /// The fraction of messages (0 to 1) that a shard region loses, delays or sends to the wrong node.
    /// </summary>
    public double RegionErrors { get; set; }

    /// <summary>
    /// The fraction (0 to 1) of buffered requests, and of a draining node's replies, that a hand-off drops silently.
    /// </summary>
    public double HandOffLosses { get; set; }

    /// <summary>The number of frames that have arrived, per lane.</summary>
    public int[] Arrived { get; } = new int[2];

    /// <summary>The number of bytes that have arrived, per lane.</summary>
    public long[] ArrivedOctets { get; } = new long[2];

    public int Lost { get; internal set; }

    internal SeededScheduler Scheduler => scheduler;

    /// <summary>The stream refs that nodes have sent. A frame carries an index into this list.</summary>
    internal List<(NodePeer Sender, ISourceRef<MaildropPart> Parts)> Streams { get; } = [];

    internal bool DrawRegionError() => RegionErrors > 0 && _random.NextDouble() < RegionErrors;

    internal bool DrawHandOffLoss() => HandOffLosses > 0 && _random.NextDouble() < HandOffLosses;

    internal int Draw(int below) => _random.Next(below);

    internal NodePeer DrawNode() => _nodes[_random.Next(_nodes.Count)].Self;

    /// <summary>Creates a node's side of its links. A restarted node gets a new one.</summary>
    public SimulatedLinks Start(NodePeer self)
    {
        var node = new SimulatedLinks(this, self);
        foreach (var other in _nodes)
        {
            _pairs.Add(new SimulatedPair(this, other, node));
        }

        _nodes.Add(node);
        return node;
    }

    /// <summary>Kills the process. It receives nothing more, and its peers see their links close.</summary>
    public void Crash(NodePeer peer)
    {
        var node = _nodes.Find(node => node.Self == peer);
        if (node is null)
        {
            return;
        }

        node.IsCrashed = true;
        _nodes.Remove(node);
        foreach (var pair in _pairs.FindAll(pair => pair.Has(node)))
        {
            pair.Break(Latency);
            _pairs.Remove(pair);
        }
    }

    /// <summary>Breaks the connection. It reconnects automatically.</summary>
    public void Cut(NodeId one, NodeId other) => Of(one, other).ForEach(pair => pair.Break(Latency));

    /// <summary>Blocks all traffic between two nodes. Both notice after <see cref="Silence"/>.</summary>
    public void Partition(NodeId one, NodeId other) => Of(one, other).ForEach(pair => pair.Block());

    public void Heal(NodeId one, NodeId other) => Of(one, other).ForEach(pair => pair.Unblock());

    /// <summary>
    /// Pauses the process. Its incoming frames are buffered, and other nodes notice only by timing out.
    /// </summary>
    public void Pause(NodePeer peer) => _nodes.Find(node => node.Self == peer)!.IsPaused = true;

    public void Resume(NodePeer peer) => _nodes.Find(node => node.Self == peer)!.Resume();

    internal SimulatedPair? Find(SimulatedLinks from, NodePeer to) =>
        _pairs.Find(pair => pair.Has(from) && pair.OtherThan(from).Self == to);

    internal void Look(SimulatedLinks node) => _pairs.FindAll(pair => pair.Has(node)).ForEach(pair => pair.Look());

    internal TimeSpan Draw(TimeSpan upTo) => TimeSpan.FromTicks(_random.NextInt64(upTo.Ticks + 1));

    private List<SimulatedPair> Of(NodeId one, NodeId other) => _pairs.FindAll(
        pair => (pair.One.Self.Id == one && pair.Other.Self.Id == other)
            || (pair.One.Self.Id == other && pair.Other.Self.Id == one));
}
