using System.Globalization;
using Akka.Actor;
using Akka.Remote;
using Google.Protobuf;
using Google.Protobuf.Collections;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// Relays frames to and from one node, in order and exactly once while the link is up. Akka provides connections,
/// heartbeats and failure detection; this actor verifies the peer's identity and batches frames (link.proto). It makes
/// all ILinkListener calls for its peer.
/// </summary>
internal sealed class PeerLink : UntypedActor, IWithTimers
{
    private readonly LinkIdentity _self;
    private readonly LinkDependencies _around;
    private readonly LinkError _trouble;
    private NodeRow _row;
    private Address? _address;
    private IActorRef _peer = ActorRefs.Nobody;
    private ulong _session;

    /// <summary>The peer's session id; 0 until the peer has sent one.</summary>
    private ulong _peerSession;

    private int _wireVersion;
    private string _program = "";

    /// <summary>Null while the link is down.</summary>
    private PackWindow? _window;

    private NodePeer? _wasUpTo;
    private DateTimeOffset? _upSince;

    /// <summary>True if a Hello from the peer has arrived since the last failed attempt to connect to it.</summary>
    private bool _isHeard;

    /// <inheritdoc cref="LinkStatus.HasDropped"/>
    private bool _hasDropped;

    public PeerLink(LinkIdentity self, LinkDependencies around, NodeRow row)
    {
        (_self, _around, _row) = (self, around, row);
        _trouble = new(around);
        _session = (ulong)around.Time.GetUtcNow().ToUnixTimeMilliseconds();
    }

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Expect(_row);
        SayHello();
        BecomeDown();
    }

    protected override void PostStop()
    {
        if (_window is not null)
        {
            SayGoodbye(_window, LinkEnd.Leaving);
            ReportDown(LinkEnd.Leaving);
        }
    }

    /// <summary>Handles the messages that are treated the same whether the link is up or down.</summary>
    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Hello hello:
                Greet(hello);
                break;
            case NodeRow row:
                Expect(row);
                break;
            case Close close:
                Leave(close.End);
                Context.Stop(Self);
                break;
        }
    }

    private void Down(object message)
    {
        switch (message)
        {
            case HelloDue:
                SayHello();

                // The peer's actor may have ended. The next Hello goes to its hub, which always answers.
                _peer = ActorRefs.Nobody;
                break;
            case Pack pack when pack.Session == _session && _peerSession != 0:
                // The peer knows this session, so its last Hello was lost.
                _peer = Sender;
                Receive(BecomeUp(), pack);
                break;
            case Refusal refusal:
                Refused(refusal);
                break;
            case AssociationErrorEvent error when IsOfDialling(error):
                Unreachable(error.Cause);
                break;
            default:
                OnReceive(message);
                break;
        }
    }

    private void Up(PackWindow window, object message)
    {
        switch (message)
        {
            case Pack pack when pack.Session == _session:
                Receive(window, pack);
                break;
            case Wake:
                Send(window);
                break;
            case Goodbye goodbye when goodbye.Session == _session:
                _hasDropped = goodbye.Reason == GoodbyeReason.NotExpected;
                End(LinkEnd.PeerLeft);
                break;
            case AssociationErrorEvent error when IsOfDialling(error):
            case DisassociatedEvent gone when gone.RemoteAddress.Equals(_address):
                End(Akka.Cluster.Cluster.Get(Context.System).FailureDetector.IsAvailable(_address)
                    ? LinkEnd.Lost : LinkEnd.Silent);
                break;
            default:
                OnReceive(message);
                break;
        }
    }

    private bool IsOfDialling(AssociationErrorEvent error) => !error.IsInbound && error.RemoteAddress.Equals(_address);

    private void BecomeDown()
    {
        Timers.StartPeriodicTimer(nameof(HelloDue), HelloDue.Instance, _around.Options.HelloInterval);
        Become(Down);
    }

    private PackWindow BecomeUp()
    {
        var frames = new FrameQueue(_around.Options.WaitingOctetsMax, _around.Options.WaitingFramesMax);
        var window = _window = new PackWindow(frames, _peerSession, _around.Options);
        Timers.Cancel(nameof(HelloDue));
        Become(message => Up(window, message));
        (_upSince, _hasDropped) = (_around.Time.GetUtcNow(), false);
        _around.Metrics.Up(isAgain: _wasUpTo == _row.Peer);
        _wasUpTo = _row.Peer;
        _trouble.Over();
        LinkLog.Up(_around.Log, _row.Id.Value, _row.Name, _row.Incarnation.Value, _wireVersion, _program);
        PublishStatus();
        _around.Table.Open(_row.Peer, new(frames, Self));
        _around.Listener.Up(_row.Peer, _wireVersion);
        return window;
    }

    /// <summary>Ends a link that is up. Frames in transit are lost, and the next link has a new session.</summary>
    private void End(LinkEnd end)
    {
        _session++;
        BecomeDown();
        ReportDown(end);
    }

    /// <summary>Ends the link on purpose, if it is up.</summary>
    private void Leave(LinkEnd end)
    {
        if (_window is not null)
        {
            SayGoodbye(_window, end);
            End(end);
        }
    }

    private void Expect(NodeRow row)
    {
        if (row.Peer != _row.Peer)
        {
            Leave(LinkEnd.NotExpected);
            (_peerSession, _peer) = (0, ActorRefs.Nobody);
        }

        _row = row;
        _address = ClusterAddress.Of(row.Address, _around.Options.Tls is not null);
        if (_address is null)
        {
            _trouble.Say(_row, LinkFault.Unreachable, "its address is not host:port");
        }

        PublishStatus();
    }

    private void SayHello()
    {
        var hello = _self.ToHello(_row.Peer);
        (hello.Session, hello.Heard) = (_session, _peerSession);
        if (!_peer.IsNobody())
        {
            _peer.Tell(hello, Self);
        }
        else if (_address is { } address)
        {
            Context.ActorSelection(new RootActorPath(address) / "user" / LinkHub.Name).Tell(hello, Self);
        }
    }

    /// <summary>Sends the queued frames and then a Goodbye.</summary>
    private void SayGoodbye(PackWindow window, LinkEnd end)
    {
        Send(window);
        var reason = end == LinkEnd.NotExpected ? GoodbyeReason.NotExpected : GoodbyeReason.Leaving;
        _peer.Tell(new Goodbye { Session = _peerSession, Reason = reason }, Self);
    }

    private void Greet(Hello hello)
    {
        _isHeard = true;
        var (refusal, version) = _self.Judge(hello, _row);
        if (refusal != RefusalReason.Unspecified)
        {
            LinkHub.Refuse(Sender, Self, hello, refusal, _self, _around);
            return;
        }

        var isNew = hello.Session != _peerSession;
        if (isNew && _window is not null)
        {
            End(LinkEnd.Replaced);
        }

        _peer = Sender;
        (_peerSession, _wireVersion, _program) = (hello.Session, version, hello.ProgramVersion);
        var window = hello.Heard == _session ? _window ?? BecomeUp() : null;
        if (isNew || window is null)
        {
            SayHello();
        }
        else
        {
            // The peer may be waiting for a Hello that was lost. An empty pack confirms the link and needs no reply.
            Tell(window.Empty());
        }
    }

    private void Refused(Refusal refusal)
    {
        // The refusal may come from a different node than the one previously at that address.
        (_peerSession, _peer) = (0, ActorRefs.Nobody);
        _hasDropped = refusal.Reason is RefusalReason.UnknownNode or RefusalReason.Incarnation;
        _trouble.Say(_row, LinkFaults.Of(refusal.Reason), string.Create(
            CultureInfo.InvariantCulture,
            $"it supports protocol versions {refusal.OldestWireVersion} to {refusal.NewestWireVersion}"));
        PublishStatus();
    }

    private void Unreachable(Exception cause)
    {
        if (_isHeard)
        {
            _around.Metrics.AddressUnreachable();
        }

        var inmost = cause.GetBaseException();
        (_peer, _isHeard) = (ActorRefs.Nobody, false);
        _trouble.Say(_row, (inmost as LinkFaultException)?.Fault ?? LinkFault.Unreachable, inmost.Message);
        PublishStatus();
    }

    private void Receive(PackWindow window, Pack pack)
    {
        if (!window.TryReceive(pack))
        {
            End(LinkEnd.Lost);
            SayHello();
            return;
        }

        _around.Metrics.Received(pack);
        try
        {
            Deliver(pack.Asks);
            Deliver(pack.Bulk);
        }
        catch (Exception fault)
        {
            LinkLog.ListenerFault(_around.Log, _row.Id.Value, fault);
            End(LinkEnd.ListenerFault);
            SayHello();
            return;
        }

        Send(window);
        if (window.IsReportDue)
        {
            Tell(window.Empty());
        }
    }

    private void Deliver(RepeatedField<ByteString> frames)
    {
        foreach (var frame in frames)
        {
            _around.Listener.Received(_row.Peer, frame.Memory);
        }
    }

    private void Send(PackWindow window)
    {
        while (window.Next() is { } pack)
        {
            Tell(pack);
        }
    }

    private void Tell(Pack pack)
    {
        _around.Metrics.Sent(pack);
        _peer.Tell(pack, Self);
    }

    private void ReportDown(LinkEnd end)
    {
        (_window, _upSince, _isHeard) = (null, null, false);
        _around.Table.Close(_row.Peer);
        _around.Metrics.Down(end);
        _trouble.Ended(end);
        LinkLog.Down(
            _around.Log, LinkEnds.IsPlanned(end) ? LogLevel.Information : LogLevel.Warning, _row.Id.Value,
            _row.Incarnation.Value, end);
        PublishStatus();
        try
        {
            _around.Listener.Down(_row.Peer);
        }
        catch (Exception fault)
        {
            LinkLog.ListenerFault(_around.Log, _row.Id.Value, fault);
        }
    }

    private void PublishStatus() => _around.Table.Say(new(
        _row.Peer, _row.Name, _row.Address, _upSince, _upSince is null ? 0 : _wireVersion, _hasDropped, _trouble.Text));

    /// <summary>Signals that a frame is queued for sending.</summary>
    public sealed class Wake
    {
        public static readonly Wake Instance = new();
    }

    /// <summary>Closes the link because the peer is no longer expected or this node is leaving.</summary>
    public sealed record Close(LinkEnd End);

    private sealed class HelloDue
    {
        public static readonly HelloDue Instance = new();
    }
}
