using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using Akka.Actor;
using Akka.Actor.Setup;
using Google.Protobuf;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Frontend.Cluster.Transport;
using MailCluster.Remote.Certificates;
using MailCluster.Shared.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// Maintains links to all expected peers through Akka.Remote. Call <see cref="Listen"/> first, then
/// <see cref="Join"/> for each new actor system, and <see cref="Expect"/> whenever the table of nodes changes.
/// </summary>
internal sealed class NodeLinks : INodeLinks, IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly LinkDependencies _around;
    private readonly LinkCredentials? _credentials;
    private IActorRef _hub = ActorRefs.Nobody;
    private volatile Akka.Cluster.Cluster? _cluster;
    private ImmutableArray<NodeRow> _expected = [];

    /// <summary>Throws <see cref="CertificateException"/> if the configured TLS files cannot be used.</summary>
    public NodeLinks(LinkOptions options, TimeProvider time, IMeterFactory meters, ILogger<NodeLinks> log)
    {
        _around = new(options, time, new LinkMetrics(meters), log, new LinkTable());
        _credentials = options.Tls is { } files ? new LinkCredentials(files, _around) : null;
    }

    /// <summary>The certificate that links use; empty without TLS.</summary>
    public IEnumerable<CertificateInUse> Certificates => _credentials is { } own ? [own.InUse] : [];

    /// <summary>All expected peers, ascending by id.</summary>
    public ImmutableArray<LinkStatus> Status => _around.Table.Status;

    /// <summary>Members that this node's Akka.Cluster failure detector considers unreachable.</summary>
    public ImmutableArray<NodePeer> Silent => _cluster is not { } cluster ? [] :
    [
        .. cluster.State.Members.Where(member => !cluster.FailureDetector.IsAvailable(member.Address))
            .Select(MemberIdentity.Of).OfType<NodePeer>(),
    ];

    /// <summary>Returns the transport setup for a cluster actor system: its address and its TLS credentials.</summary>
    public Setup At(ClusterAddress address) => new LinkSetup(address, _around, _credentials);

    public void Listen(ILinkListener listener) => _around.Listener = listener;

    /// <summary>
    /// Sets this node's identity and actor system. The previous system and its links must have stopped.
    /// </summary>
    public void Join(LinkIdentity self, ActorSystem system)
    {
        lock (_gate)
        {
            _cluster = Akka.Cluster.Cluster.Get(system);
            _hub = system.ActorOf(Props.Create(() => new LinkHub(self, _around)), LinkHub.Name);
            _hub.Tell(_expected);
        }
    }

    public void Expect(ImmutableArray<NodeRow> others)
    {
        lock (_gate)
        {
            // Clear the fields that change often and do not matter to links, so that equal rows compare equal.
            ImmutableArray<NodeRow> expected =
                [.. others.Select(static row => row with { LeaseLeft = default, Unreached = [] })];
            if (!expected.SequenceEqual(_expected))
            {
                _expected = expected;
                _around.Table.Expect(expected.Select(static row => row.Id));
                _hub.Tell(_expected);
            }
        }
    }

    public bool IsUp(NodePeer peer) => _around.Table.Find(peer) is not null;

    public bool TrySend(NodePeer to, IMessage frame, LinkLane lane = LinkLane.Asks)
    {
        if (_around.Table.Find(to) is not { } link)
        {
            _around.Metrics.FrameRefused("no_link");
            return false;
        }

        if (frame.CalculateSize() > LinkFrames.OctetsMax)
        {
            _around.Metrics.FrameRefused("too_long");
            return false;
        }

        if (!link.Frames.TryAppend(frame.ToByteString(), lane, out var wakes))
        {
            _around.Metrics.FrameRefused("full");
            return false;
        }

        if (wakes)
        {
            link.Actor.Tell(PeerLink.Wake.Instance, ActorRefs.NoSender);
        }

        return true;
    }

    /// <summary>Sends a Goodbye on every link, within a time limit.</summary>
    public async Task LeaveAsync()
    {
        IActorRef hub;
        lock (_gate)
        {
            (hub, _hub) = (_hub, ActorRefs.Nobody);
        }

        if (!hub.IsNobody())
        {
            try
            {
                var patience = _around.Options.GoodbyeTimeout;
                _ = await hub.GracefulStop(patience, LinkHub.Leave.Instance).ConfigureAwait(false);
            }
            catch (TaskCanceledException)
            {
                // The actor system has already stopped or is too slow. The peers will detect the lost links.
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await LeaveAsync().ConfigureAwait(false);
        _credentials?.Dispose();
    }
}
