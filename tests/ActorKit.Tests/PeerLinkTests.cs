using Akka.Actor;
using Akka.Remote;
using Google.Protobuf;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Frontend.Cluster;
using MailCluster.Shared.Cluster;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.ActorKit.Tests;

/// <summary>Tests what a link does when Akka.Remote loses a message. The test actor plays the other node.</summary>
public sealed class PeerLinkTests : ActorKit, ILinkListener
{
    private const ulong PeerSession = 70;

    private static readonly NodePeer Own = new(new(1), new(1));
    private static readonly NodePeer Peer = new(new(2), new(1));

    private readonly ServiceProvider _services = new ServiceCollection().AddMetrics().BuildServiceProvider();
    private readonly LinkTable _table = new();
    private readonly IActorRef _link;
    private readonly ulong _session;

    public PeerLinkTests()
    {
        var metrics = new LinkMetrics(_services.GetRequiredService<System.Diagnostics.Metrics.IMeterFactory>());
        var around = new LinkDependencies(new(), Time, metrics, NullLogger.Instance, _table) { Listener = this };
        var self = new LinkIdentity("c1", Own, "own", "0.1.0");
        var row = new NodeRow(
            Peer.Id, "peer", Peer.Incarnation, "127.0.0.1:1", NodeState.Up, TimeSpan.Zero, "0.1.0",
            LinkIdentity.Newest);
        _table.Expect([Peer.Id]);
        _link = Sys.ActorOf(Props.Create(() => new PeerLink(self, around, row)));
        SayHello(heard: 0);
        _session = ExpectMsg<Hello>(hello => hello.Heard == PeerSession).Session;
    }

    [Fact]
    public void A_pack_stands_for_a_hello_that_was_lost()
    {
        _link.Tell(PackOf(1, "first"), TestActor);

        ExpectMsg("up");
        ExpectMsg("first");
    }

    [Fact]
    public void A_peer_that_still_says_hello_gets_an_empty_pack()
    {
        SayHello(_session);

        ExpectMsg("up");
        ExpectMsg(new Pack { Session = PeerSession, Number = 1 });
        SayHello(_session);
        ExpectMsg(new Pack { Session = PeerSession, Number = 2 });
    }

    [Fact]
    public void A_lost_pack_ends_the_link_and_nothing_behind_it_is_delivered()
    {
        _link.Tell(PackOf(1, "first"), TestActor);
        _link.Tell(PackOf(3, "third"), TestActor);
        _link.Tell(PackOf(2, "late"), TestActor);

        ExpectMsg("up");
        ExpectMsg("first");
        ExpectMsg("down");
        var next = ExpectMsg<Hello>().Session;
        Assert.NotEqual(_session, next);
        Time.Advance(new LinkOptions().HelloInterval);
        ExpectMsg<Hello>(hello => hello.Session == next);
    }

    [Fact]
    public void A_link_that_a_pack_brings_up_after_a_failed_dial_sends_to_who_sent_the_pack()
    {
        _link.Tell(new AssociationErrorEvent(
            new IOException("no route"), Address.AllSystems, ClusterAddress.Of("127.0.0.1:1", false)!, inbound: false,
            Akka.Event.LogLevel.ErrorLevel));
        _link.Tell(PackOf(1, "first"), TestActor);
        ExpectMsg("up");
        ExpectMsg("first");

        Assert.True(_table.Find(Peer)!.Frames.TryAppend(ByteString.CopyFromUtf8("answer"), LinkLane.Asks, out _));
        _link.Tell(PeerLink.Wake.Instance);

        ExpectMsg<Pack>(pack => pack.Asks.Single().ToStringUtf8() == "answer");
    }

    [Fact]
    public void An_actor_that_does_not_answer_a_hello_is_not_greeted_for_ever()
    {
        Time.Advance(new LinkOptions().HelloInterval);
        ExpectMsg<Hello>();

        Time.Advance(new LinkOptions().HelloInterval);
        _link.Tell(PackOf(1, "first"), TestActor);

        ExpectMsg("up");
    }

    [Fact]
    public void A_peer_that_dials_again_replaces_the_link_that_it_has_lost()
    {
        _link.Tell(PackOf(1, "first"), TestActor);
        ExpectMsg("up");
        ExpectMsg("first");

        SayHello(heard: 0, PeerSession + 1);

        ExpectMsg("down");
        SayHello(ExpectMsg<Hello>(hello => hello.Heard == PeerSession + 1).Session, PeerSession + 1);
        ExpectMsg("up");
    }

    [Fact]
    public void A_peer_that_is_no_longer_expected_leaves_no_status()
    {
        _link.Tell(PackOf(1, "first"), TestActor);
        ExpectMsg("up");
        ExpectMsg("first");
        Assert.Single(_table.Status);

        _table.Expect([]);
        _link.Tell(new PeerLink.Close(LinkEnd.NotExpected));

        ExpectMsg<Goodbye>();
        ExpectMsg("down");
        Assert.Empty(_table.Status);
    }

    [Fact]
    public void An_ask_wakes_the_link_while_bulk_waits_for_room()
    {
        var frames = new FrameQueue(octetsMax: 100, framesMax: 10);
        Assert.True(frames.TryAppend(ByteString.CopyFromUtf8("bulk"), LinkLane.Bulk, out _));
        Assert.Null(frames.Take(room: false, out _));

        Assert.True(frames.TryAppend(ByteString.CopyFromUtf8("ask"), LinkLane.Asks, out var wakes));

        Assert.True(wakes);
    }

    void ILinkListener.Up(NodePeer peer, int wireVersion) => TestActor.Tell("up", ActorRefs.NoSender);

    void ILinkListener.Down(NodePeer peer) => TestActor.Tell("down", ActorRefs.NoSender);

    void ILinkListener.Received(NodePeer from, ReadOnlyMemory<byte> frame) =>
        TestActor.Tell(System.Text.Encoding.UTF8.GetString(frame.Span), ActorRefs.NoSender);

    protected override void AfterAll()
    {
        base.AfterAll();
        _services.Dispose();
    }

    private void SayHello(ulong heard, ulong session = PeerSession)
    {
        var hello = new LinkIdentity("c1", Peer, "peer", "0.1.0").ToHello(Own);
        (hello.Session, hello.Heard) = (session, heard);
        _link.Tell(hello, TestActor);
    }

    private Pack PackOf(ulong number, string frame) =>
        new() { Session = _session, Number = number, Asks = { ByteString.CopyFromUtf8(frame) } };
}
