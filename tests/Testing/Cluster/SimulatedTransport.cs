using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Streams;
using Akka.Streams.Dsl;
using Google.Protobuf;
using MailCluster.Actors;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Shards;
using MailCluster.Shared.Cluster;
using Microsoft.Extensions.Logging;

namespace MailCluster.Testing.Cluster;

/// <summary>
/// Stands in for one node's shard region and Akka.Remote, in virtual time. It sends a message to the node that this
/// node believes to be the owner, and buffers it while the shard moves. Messages travel in the real wire format. With
/// <see cref="SimulatedNetwork.RegionErrors"/>, it loses, delays and misplaces them.
/// </summary>
internal sealed class SimulatedTransport : IClusterTransport, ICanTell, ISimulatedListener, ISourceRefSerializer
{
    private const int FrameOctetsMax = 250_000;

    private readonly SimulatedNetwork _network;
    private readonly IShardHomes _owners;
    private readonly WireFrames _frames;
    private readonly List<EntityEnvelope> _buffer = [];
    private readonly Dictionary<NodePeer, TaskCompletionSource<bool>> _pings = [];

    public SimulatedTransport(
        SimulatedNetwork network, NodePeer self, IShardHomes owners, ActorSystem system, IMeterFactory meters,
        ILoggerFactory log, RelayOptions? options = null)
    {
        (_network, _owners) = (network, owners);
        Links = network.Start(self);
        Links.Listen(this);
        owners.Changed += EmptyBuffer;
        Relay = new EntityRelay(system, owners, this, options ?? new RelayOptions(), new AskMetrics(meters), log);
        Materializer = system.Materializer();
        Entities = new ShardActors(system) { Relay = Relay };
        _frames = new WireFrames(Relay, "simulated", this);
    }

    public SimulatedLinks Links { get; private set; }

    public EntityRelay Relay { get; }

    public ShardActors Entities { get; }

    /// <summary>Runs an event from the network in the node's process, which may be paused.</summary>
    public Action<Action> Process { get; init; } = static action => action();

    /// <summary>Plants a bug: alters each outgoing message, or drops it by returning null.</summary>
    public Func<object, object?> Alter { get; init; } = static message => message;

    public ICanTell Region => this;

    public IMaterializer Materializer { get; }

    public bool ReachesAllMembers => true;

    private bool IsDraining => _owners.Nodes.Any(node => node.Peer == _owners.Self && node.State == NodeState.Draining);

    public bool IsUp(NodePeer peer) => Links.IsUp(peer);

    public async Task<bool> PingAsync(NodePeer peer, TimeSpan timeout)
    {
        if (!IsUp(peer))
        {
            return false;
        }

        var answer = _pings[peer] = new();
        using var timer = Relay.Time.CreateTimer(
            _ => answer.TrySetResult(false), null, timeout, Timeout.InfiniteTimeSpan);
        TrySend(peer, '?', WireFrames.Write(Links.Self), Traffic.Asks);
        return await answer.Task;
    }

    /// <summary>Starts again under a new incarnation, as a new actor system does.</summary>
    public void Rejoin(NodePeer self, ImmutableArray<NodeRow> others)
    {
        foreach (var peer in others.Select(row => row.Peer).Where(IsUp))
        {
            Down(peer);
        }

        _network.Crash(Links.Self);
        _buffer.Clear();
        Relay.RegionStopped();
        Links = _network.Start(self);
        Links.Listen(this);
        Links.Expect(others);
    }

    public bool TrySend(NodeEnvelope envelope) => Alter(envelope.Message) is not { } message
        || (envelope.Request != 0 && _network.DrawHandOffLoss() && IsDraining)
        || TrySend(envelope.To, 'n', _frames.Write(envelope with { Message = message }), Traffic.Asks);

    public void CountUnsent(bool isFull)
    {
    }

    public void Tell(object message, IActorRef sender)
    {
        var envelope = (EntityEnvelope)message;
        if (!_network.DrawRegionError())
        {
            Route(envelope);
            return;
        }

        switch (_network.Draw(3))
        {
            case 0:
                _network.Lost++;
                break;
            case 1:
                Relay.Time.CreateTimer(
                    _ => Route(envelope), null, _network.Draw(TimeSpan.FromSeconds(2)), Timeout.InfiniteTimeSpan);
                break;
            default:
                Send(_network.DrawNode(), envelope);
                break;
        }
    }

    public void Up(NodePeer peer) => Process(() => Relay.PeerUp(peer));

    public void Down(NodePeer peer) => Process(() => Relay.PeerDown(peer, hasLeft: false));

    public void Received(byte[] frame) => Process(() =>
    {
        if (frame[0] == 'e')
        {
            Arrive(_frames.Read(EntityFrame.Parser.ParseFrom(frame.AsSpan(1))));
        }
        else if (frame[0] == '?')
        {
            TrySend(SenderOfPing(frame), '!', WireFrames.Write(Links.Self), Traffic.Asks);
        }
        else if (frame[0] == '!')
        {
            _pings.GetValueOrDefault(SenderOfPing(frame))?.TrySetResult(true);
        }
        else
        {
            Relay.Receive(_frames.Read(NodeFrame.Parser.ParseFrom(frame.AsSpan(1))));
        }
    });

    public ByteString Write(ISourceRef<MaildropPart> source)
    {
        _network.Streams.Add((Links.Self, source));
        return ByteString.CopyFrom(BitConverter.GetBytes(_network.Streams.Count - 1));
    }

    public ISourceRef<MaildropPart> Read(ByteString source)
    {
        var (sender, parts) = _network.Streams[BitConverter.ToInt32(source.Span)];
        return new CarriedStream(parts.Source.SelectAsync(1, part => CarryAsync(sender, part)));
    }

    private static NodePeer SenderOfPing(byte[] frame) => WireFrames.Read(NodeStart.Parser.ParseFrom(frame.AsSpan(1)));

    /// <summary>The two ends of a stream ref talk directly, so the network's part is added here.</summary>
    private async Task<MaildropPart> CarryAsync(NodePeer sender, MaildropPart part)
    {
        await Task.Delay(_network.Latency + TimeSpan.FromMilliseconds(1), Relay.Time);
        _network.Arrived[(int)Traffic.Bulk]++;
        _network.ArrivedOctets[(int)Traffic.Bulk] += part.CalculateSize();
        return _network.Find(Links, sender) is { IsConnected: true }
            ? part
            : throw new IOException("The link is down.");
    }

    private void Route(EntityEnvelope envelope)
    {
        switch (_owners.Find(envelope.To.Shard))
        {
            case { Kind: HomeKind.Here }:
                Deliver(envelope);
                break;
            case { Kind: HomeKind.There } owner:
                Send(owner.Peer, envelope);
                break;
            case var _ when _network.DrawHandOffLoss():
                _network.Lost++;
                break;
            default:
                _buffer.Add(envelope);
                break;
        }
    }

    /// <summary>A draining node's region forwards what arrives late, if the node stays for long enough.</summary>
    private void Arrive(EntityEnvelope envelope)
    {
        if (_owners.Find(envelope.To.Shard).Kind == HomeKind.Moving && IsDraining)
        {
            Route(envelope);
        }
        else
        {
            Deliver(envelope);
        }
    }

    private void EmptyBuffer()
    {
        var buffered = _buffer.ToArray();
        _buffer.Clear();
        Array.ForEach(buffered, Route);
    }

    private void Send(NodePeer to, EntityEnvelope envelope)
    {
        if (to == Links.Self)
        {
            Deliver(envelope);
        }
        else if (Alter(envelope.Message) is { } message && !TrySend(
            to, 'e', _frames.Write(envelope with { Message = message }),
            message is DeliverMessage or ImportMessage ? Traffic.Bulk : Traffic.Asks))
        {
            // Akka passes such a message to the dead letters.
            envelope.Refuse(AskFailure.Stopped, ActorRefs.Nobody);
        }
    }

    private bool TrySend(NodePeer to, char manifest, IMessage frame, Traffic traffic) =>
        frame.CalculateSize() > FrameOctetsMax
            ? throw new InvalidOperationException("Akka would drop this frame, because it is too large.")
            : Links.TrySend(to, [(byte)manifest, .. frame.ToByteArray()], traffic);

    private void Deliver(EntityEnvelope envelope)
    {
        if (EntityAddress.KindOf(envelope.To.Id) == EntityKind.Shard)
        {
            Relay.Dispatch(envelope);
        }
        else
        {
            Entities.Deliver(envelope);
        }
    }

    private sealed record CarriedStream(Source<MaildropPart, Akka.NotUsed> Source) : ISourceRef<MaildropPart>
    {
        public Akka.Util.ISurrogate ToSurrogate(ActorSystem system) => throw new NotSupportedException();
    }
}
