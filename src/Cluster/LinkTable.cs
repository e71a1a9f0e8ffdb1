using System.Collections.Concurrent;
using System.Collections.Immutable;
using Akka.Actor;
using MailCluster.Shared.Cluster;

namespace MailCluster.Frontend.Cluster;

/// <summary>The send queue and the actor of a link that is up.</summary>
internal sealed record OpenLink(FrameQueue Frames, IActorRef Actor);

/// <summary>The open links and their status. Link actors write to it, and readers need no lock.</summary>
internal sealed class LinkTable
{
    private readonly ConcurrentDictionary<NodePeer, OpenLink> _open = new();
    private readonly ConcurrentDictionary<NodeId, LinkStatus> _status = new();
    private readonly Lock _writing = new();
    private HashSet<NodeId> _expected = [];

    /// <summary>All expected peers, ascending by id.</summary>
    public ImmutableArray<LinkStatus> Status =>
        [.. _status.ToArray().Select(static pair => pair.Value).OrderBy(static status => status.Peer.Id)];

    public OpenLink? Find(NodePeer peer) => _open.GetValueOrDefault(peer);

    public void Open(NodePeer peer, OpenLink link) => _open[peer] = link;

    public void Close(NodePeer peer) => _open.TryRemove(peer, out _);

    /// <summary>
    /// Stores a link's status. Ignores unexpected peers, whose link actors still report while stopping.
    /// </summary>
    public void Say(LinkStatus status)
    {
        lock (_writing)
        {
            if (_expected.Contains(status.Peer.Id))
            {
                _status[status.Peer.Id] = status;
            }
        }
    }

    /// <summary>Sets the expected nodes and forgets the status of all others.</summary>
    public void Expect(IEnumerable<NodeId> nodes)
    {
        lock (_writing)
        {
            _expected = [.. nodes];
            foreach (var node in _status.Keys.Except(_expected))
            {
                _status.TryRemove(node, out _);
            }
        }
    }
}
