using System.Collections.Concurrent;
using System.Collections.Immutable;
using MailCluster.Shared.Cluster;

namespace MailCluster.Cluster;

/// <summary>The status of the links. <see cref="PeerMonitor"/> writes it, and readers need no lock.</summary>
internal sealed class LinkTable
{
    private readonly ConcurrentDictionary<NodeId, LinkStatus> _status = new();
    private readonly Lock _writing = new();
    private HashSet<NodeId> _expected = [];

    /// <summary>All expected peers, ascending by id.</summary>
    public ImmutableArray<LinkStatus> Status =>
        [.. _status.ToArray().Select(static pair => pair.Value).OrderBy(static status => status.Peer.Id)];

    public bool IsUp(NodePeer peer) =>
        _status.TryGetValue(peer.Id, out var status) && status.Peer == peer && status.UpSince is not null;

    /// <summary>Stores a link's status. Ignores peers that are no longer expected.</summary>
    public void SetStatus(LinkStatus status)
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
