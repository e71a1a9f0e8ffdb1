using Akka.Actor;
using Akka.Remote;
using Google.Protobuf;
using Google.Protobuf.Collections;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// The link to one node, whichever of its starts is there: relays frames in order and once, or the link is down
/// (link.proto says how). All of the listener's calls for the peer come from here.
/// </summary>
internal sealed class PeerLink : UntypedActor, IWithTimers
{
    private readonly LinkIdentity _self;
    private readonly LinkSurroundings _around;
    private readonly LinkTrouble _trouble;
    private NodeRow _row;
    private Address? _address;
    private ulong _session;
    private ulong _theirs;
    private IActorRef _peer = ActorRefs.Nobody;
    private int _wireVersion;
    private string _program = "";
    private FrameQueue? _frames;
    private NodePeer? _wasUpTo;
    private DateTimeOffset? _upSince;
    private ulong _sent;
    private ulong _received;
    private ulong _sentOctets;
    private ulong _theyTook;
    private ulong _tookOctets;
    private ulong _saidTaken;
    private int _silentTicks;
    private bool _isQuiet;
    private bool _hasDropped;

    public PeerLink(LinkIdentity self, LinkSurroundings around, NodeRow row)
    {
        (_self, _around, _row) = (self, around, row);
        _trouble = new(around);
        _session = (ulong)around.Time.GetUtcNow().ToUnixTimeMilliseconds();
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private int SilentTicks => (int)(_around.Options.SilentAfter / _around.Options.PingInterval);

    protected override void PreStart()
    {
        Expect(_row);
        Look();
    }

    protected override void PostStop() => Part(LinkEnd.Leaving);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Pack pack:
                Take(pack);
                break;
            case Wake:
                Send();
                break;
            case Tick:
                Look();
                break;
            case Hello hello:
                Greet(hello);
                break;
            case Refusal refusal:
                Refused(refusal);
                break;
            case Goodbye goodbye when goodbye.Session == _session:
                _hasDropped = goodbye.Reason == GoodbyeReason.NotExpected;
                Fall(LinkEnd.PeerLeft);
                break;
            case NodeRow row:
                Expect(row);
                break;
            case Close close:
                Part(close.End);
                Context.Stop(Self);
                break;
            case AssociationErrorEvent error when error.RemoteAddress.Equals(_address) && !error.IsInbound:
                Unreachable(error.Cause);
                break;
            case DisassociatedEvent gone when gone.RemoteAddress.Equals(_address):
                Fall(LinkEnd.Lost);
                break;
        }
    }

    private void Expect(NodeRow row)
    {
        if (row.Peer != _row.Peer)
        {
            Part(LinkEnd.NotExpected);
            (_theirs, _peer, _silentTicks) = (0, ActorRefs.Nobody, 0);
        }

        _row = row;
        _address = ClusterAddress.Of(row.Address, _around.Options.Tls is not null);
        if (_address is null)
        {
            _trouble.Say(_row, LinkFault.Unreachable, "its address is not host:port");
        }

        Say();
    }

    /// <summary>
    /// Silence is counted in turns, not in time: a process that stood still itself has missed them as well, and does
    /// not take its peers for dead.
    /// </summary>
    private void Look()
    {
        Timers.StartSingleTimer(Tick.Instance, Tick.Instance, _around.Options.PingInterval);
        _silentTicks++;
        if (_frames is not null && _silentTicks > _around.Options.SilenceMax / _around.Options.PingInterval)
        {
            Fall(LinkEnd.Silent);
        }

        if (_frames is null)
        {
            SayHello();
        }
        else if (_isQuiet)
        {
            Tell(new Pack(), 0);
        }

        _isQuiet = true;
        if (_silentTicks == SilentTicks)
        {
            Say();
        }
    }

    private void SayHello()
    {
        var hello = _self.ToHello(_row.Peer);
        (hello.Session, hello.Heard) = (_session, _theirs);
        if (!_peer.IsNobody())
        {
            _peer.Tell(hello, Self);
        }
        else if (_address is { } address)
        {
            Context.ActorSelection(new RootActorPath(address) / "user" / LinkHub.Name).Tell(hello, Self);
        }
    }

    private void Greet(Hello hello)
    {
        var (refusal, version) = _self.Judge(hello, _row);
        if (refusal != RefusalReason.Unspecified)
        {
            LinkHub.Refuse(Sender, Self, hello, refusal, _self, _around);
            return;
        }

        Heard();
        var isNew = hello.Session != _theirs;
        if (isNew)
        {
            Fall(LinkEnd.Replaced);
            (_theirs, _wireVersion, _program) = (hello.Session, version, hello.ProgramVersion);
        }

        _peer = Sender;
        if (hello.Heard == _session)
        {
            Rise();
        }

        if (isNew || hello.Heard != _session)
        {
            SayHello();
        }
    }

    private void Refused(Refusal refusal)
    {
        Heard();
        if (_frames is null)
        {
            // Whoever answered may be another one than was known there.
            (_theirs, _peer) = (0, ActorRefs.Nobody);
            _hasDropped = refusal.Reason is RefusalReason.UnknownNode or RefusalReason.Incarnation;
            _trouble.Say(_row, LinkFaults.Of(refusal.Reason), string.Create(
                System.Globalization.CultureInfo.InvariantCulture,
                $"it speaks versions {refusal.OldestWireVersion} to {refusal.NewestWireVersion} of the links"));
            Say();
        }
    }

    private void Unreachable(Exception cause)
    {
        if (_frames is not null)
        {
            Fall(LinkEnd.Lost);
            return;
        }

        if (_silentTicks < SilentTicks)
        {
            _around.Metrics.AddressUnreachable();
        }

        var inmost = cause.GetBaseException();
        _peer = ActorRefs.Nobody;
        _trouble.Say(_row, (inmost as LinkFaultException)?.Fault ?? LinkFault.Unreachable, inmost.Message);
        Say();
    }

    private void Rise()
    {
        if (_frames is not null)
        {
            return;
        }

        _frames = new(_around.Options.WaitingOctetsMax, _around.Options.WaitingFramesMax);
        (_sent, _received, _sentOctets, _theyTook, _tookOctets, _saidTaken) = (0, 0, 0, 0, 0, 0);
        _upSince = _around.Time.GetUtcNow();
        _hasDropped = false;
        _around.Metrics.Up(isAgain: _wasUpTo == _row.Peer);
        _wasUpTo = _row.Peer;
        _trouble.Over();
        LinkLog.Up(_around.Log, _row.Id.Value, _row.Name, _row.Incarnation.Value, _wireVersion, _program);
        Say();
        _around.Table.Open(_row.Peer, new(_frames, Self));
        _around.Listener.Up(_row.Peer, _wireVersion);
    }

    /// <summary>What is on its way is lost, and nothing of this session counts any more.</summary>
    private void Fall(LinkEnd end)
    {
        if (_frames is null)
        {
            return;
        }

        _frames = null;
        _upSince = null;
        _session++;
        _around.Table.Close(_row.Peer);
        _around.Metrics.Down(end);
        _trouble.Ended(end);
        LinkLog.Down(
            _around.Log, LinkEnds.IsPlanned(end) ? LogLevel.Information : LogLevel.Warning, _row.Id.Value,
            _row.Incarnation.Value, end);
        Say();
        try
        {
            _around.Listener.Down(_row.Peer);
        }
        catch (Exception fault)
        {
            LinkLog.ListenerFault(_around.Log, _row.Id.Value, fault);
        }
    }

    /// <summary>On purpose: what waits is sent, and then the goodbye.</summary>
    private void Part(LinkEnd end)
    {
        if (_frames is not null)
        {
            Send();
            _peer.Tell(
                new Goodbye
                {
                    Session = _theirs,
                    Reason = end == LinkEnd.NotExpected ? GoodbyeReason.NotExpected : GoodbyeReason.Leaving,
                },
                Self);
            Fall(end);
        }
    }

    private void Take(Pack pack)
    {
        if (pack.Session != _session || _theirs == 0)
        {
            // The pack belongs to a link that has ended on this side; the next Hello tells the peer.
            return;
        }

        Heard();
        Rise();
        if (pack.Number != _received + 1)
        {
            Fall(LinkEnd.Lost);
            SayHello();
            return;
        }

        _received++;
        _theyTook = pack.Taken;
        _around.Metrics.Received(pack);
        try
        {
            Deliver(pack.Asks);
            Deliver(pack.Bulk);
        }
        catch (Exception fault)
        {
            LinkLog.ListenerFault(_around.Log, _row.Id.Value, fault);
            Fall(LinkEnd.ListenerFault);
            SayHello();
            return;
        }

        Send();
        if (_frames is not null && _tookOctets - _saidTaken > (ulong)_around.Options.SentBulkMax / 4)
        {
            Tell(new Pack(), 0);
        }
    }

    private void Deliver(RepeatedField<ByteString> frames)
    {
        foreach (var frame in frames)
        {
            _tookOctets += (ulong)frame.Length;
            _around.Listener.Received(_row.Peer, frame.Memory);
        }
    }

    private void Send()
    {
        while (_frames is { } frames && _sentOctets - _theyTook is var under
            && under < (ulong)_around.Options.SentOctetsMax
            && frames.Take(under < (ulong)_around.Options.SentBulkMax, out var octets) is { } pack)
        {
            Tell(pack, octets);
        }
    }

    private void Tell(Pack pack, int octets)
    {
        (pack.Session, pack.Number, pack.Taken) = (_theirs, ++_sent, _tookOctets);
        _saidTaken = _tookOctets;
        _sentOctets += (ulong)octets;
        _isQuiet = false;
        _around.Metrics.Sent(pack);
        _peer.Tell(pack, Self);
    }

    private void Heard()
    {
        var wasSilent = _silentTicks >= SilentTicks;
        _silentTicks = 0;
        if (wasSilent)
        {
            Say();
        }
    }

    private void Say() => _around.Table.Say(new(
        _row.Peer, _row.Name, _row.Address, _upSince, _upSince is null ? 0 : _wireVersion, _silentTicks >= SilentTicks,
        _hasDropped, _trouble.Text));

    /// <summary>A frame waits.</summary>
    public sealed class Wake
    {
        public static readonly Wake Instance = new();
    }

    /// <summary>The peer is not expected any more, or this node leaves.</summary>
    public sealed record Close(LinkEnd End);

    private sealed class Tick
    {
        public static readonly Tick Instance = new();
    }
}
