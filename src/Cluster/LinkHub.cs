using System.Collections.Immutable;
using Akka.Actor;
using Akka.Remote;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Shared.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>
/// The only link actor that other nodes address by path. It has one PeerLink child per expected node and forwards that
/// node's Hello to it. After the handshake the two PeerLink actors communicate directly.
/// </summary>
internal sealed class LinkHub : UntypedActor
{
    public const string Name = "links";

    private readonly LinkIdentity _self;
    private readonly LinkDependencies _around;
    private readonly SortedDictionary<NodeId, IActorRef> _peers = [];
    private ImmutableArray<NodeRow> _rows = [];

    public LinkHub(LinkIdentity self, LinkDependencies around) => (_self, _around) = (self, around);

    /// <summary>Refuses a Hello and logs it. The sender learns only the reason and the supported versions.</summary>
    public static void Refuse(
        IActorRef to, IActorRef from, Hello hello, RefusalReason reason, LinkIdentity self, LinkDependencies around)
    {
        to.Tell(
            new Refusal
            {
                Reason = reason,
                OldestWireVersion = self.OldestWireVersion,
                NewestWireVersion = self.NewestWireVersion,
            },
            from);
        around.Refused(LinkFaults.Of(reason), to.Path.Address.ToString(), string.Create(
            System.Globalization.CultureInfo.InvariantCulture,
            $"it identifies as node {hello.Node}, incarnation {hello.Incarnation}, calling node {hello.ToNode}"));
    }

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(AssociationErrorEvent));
        Context.System.EventStream.Subscribe(Self, typeof(DisassociatedEvent));
    }

    /// <summary>Stops only the link that failed. It is then recreated from the peer's current row.</summary>
    protected override SupervisorStrategy SupervisorStrategy() => new OneForOneStrategy(_ => Directive.Stop);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case ImmutableArray<NodeRow> others:
                Expect(others);
                break;
            case Hello hello when _peers.TryGetValue(new(hello.Node), out var peer):
                peer.Forward(hello);
                break;
            case Hello hello:
                var (reason, _) = _self.Judge(hello, null);
                Refuse(Sender, Self, hello, reason, _self, _around);
                break;
            case Terminated ended:
                Again(ended.ActorRef);
                break;
            case AssociationEvent:
                foreach (var peer in _peers.Values)
                {
                    peer.Tell(message);
                }

                break;
            case Leave:
                Context.Stop(Self);
                break;
        }
    }

    /// <summary>Recreates a link actor that stopped unexpectedly.</summary>
    private void Again(IActorRef peer)
    {
        if (_rows.FirstOrDefault(row => peer.Equals(_peers.GetValueOrDefault(row.Id))) is { } row)
        {
            _peers.Remove(row.Id);
            Expect(_rows);
        }
    }

    private void Expect(ImmutableArray<NodeRow> others)
    {
        _rows = others;
        var ids = others.Select(static row => row.Id).ToHashSet();
        foreach (var id in _peers.Keys.Where(id => !ids.Contains(id)).ToList())
        {
            _peers[id].Tell(new PeerLink.Close(LinkEnd.NotExpected));
            _peers.Remove(id);
        }

        foreach (var row in others)
        {
            if (_peers.TryGetValue(row.Id, out var peer))
            {
                peer.Tell(row);
            }
            else
            {
                _peers.Add(row.Id, Context.Watch(
                    Context.ActorOf(Props.Create(() => new PeerLink(_self, _around, row)))));
            }
        }
    }

    /// <summary>Stops the hub and all links, each of which sends a Goodbye.</summary>
    public sealed class Leave
    {
        public static readonly Leave Instance = new();
    }
}
