using System.Collections.Immutable;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// The home of each shard: the table as read last, and what this node itself took and gave back since. Of two rows
/// for one shard the one with the higher epoch is the later one. Tells residents what comes and goes, one call at a
/// time.
/// </summary>
internal sealed class ShardHomes(ClusterMetrics metrics) : IShardHomes
{
    private readonly Lock _gate = new();
    private readonly ShardTenure?[] _tenures = new ShardTenure?[ShardGroup.Count];
    private readonly Dictionary<NodeId, NodeRow> _nodes = [];
    private ShardRow[] _rows = [];
    private IShardResidents? _residents;
    private volatile View _view = View.Nothing;
    private long _learnedAt;

    public event Action? Changed;

    public NodePeer Self => _view.Self;

    /// <summary>Null: this node has none.</summary>
    public NodeLease? Lease => _view.Lease;

    /// <summary>The cluster table as last read, with what was learned since; null before the first read.</summary>
    public ClusterTable? Table => _view.Table;

    public ShardHome Find(ShardId shard)
    {
        var view = _view;
        if (shard.Cell != 0 || (uint)shard.Number >= (uint)view.Homes.Length)
        {
            return new(HomeKind.Unknown, 0, default);
        }

        ref readonly var home = ref view.Homes[shard.Number];
        return home.Kind == HomeKind.There || view.Lease is { IsGood: true }
            ? home
            : home with { Kind = HomeKind.Unknown };
    }

    /// <summary>Sets the listener for shards that come and go; call before the first comes.</summary>
    public void House(IShardResidents residents)
    {
        lock (_gate)
        {
            _residents = residents;
            if (_view.Table is { } table)
            {
                residents.NodesChanged(table.Nodes);
            }
        }
    }

    /// <summary>The node is there under this lease; what it had under another is over.</summary>
    public void Begin(NodeLease lease) => Change(() => _view = _view with { Self = lease.Self, Lease = lease });

    /// <summary>Nothing is here any more, for good: the lease was lost or the node ends.</summary>
    public void End() => Change(() =>
    {
        _view = _view with { Lease = null };
        var left = _tenures.OfType<ShardTenure>().ToList();
        Array.Clear(_tenures);
        left.ForEach(Over);
    });

    /// <returns>Shards that this node has as it believes, and has not as the database says: it was set back.</returns>
    /// <param name="began">When the table was asked for.</param>
    public ImmutableArray<ShardTenure> WasRead(ClusterTable table, long began)
    {
        var contradicted = ImmutableArray<ShardTenure>.Empty;
        Change(() =>
        {
            _nodes.Clear();
            foreach (var node in table.Nodes)
            {
                _nodes.Add(node.Id, node);
            }

            var isNewest = began > _learnedAt || _rows.Length != table.Shards.Length;
            _rows = isNewest
                ? [.. table.Shards]
                : [.. table.Shards.Zip(_rows, static (read, known) => read.Epoch > known.Epoch ? read : known)];
            _view = _view with { Table = table };
            contradicted = [.. _tenures.OfType<ShardTenure>().Where(tenure => isNewest
                && tenure.At is ShardTenure.Stage.Taken or ShardTenure.Stage.Open && !tenure.Shards.All(IsOwn))];
            _residents?.NodesChanged(table.Nodes);
        });
        return contradicted;
    }

    /// <summary>What a statement of this node has changed.</summary>
    /// <param name="now">When its answer came.</param>
    public void Learn(ImmutableArray<ShardRow> rows, long now) => Change(() =>
    {
        _learnedAt = now;
        foreach (var row in rows)
        {
            if (row.Shard.Cell == 0 && row.Shard.Number < _rows.Length && row.Epoch > _rows[row.Shard.Number].Epoch)
            {
                _rows[row.Shard.Number] = row;
            }
        }
    });

    /// <summary>
    /// Null: this node has not taken it under this lease. What is left of an earlier life in the cluster may still ask
    /// when the next has begun.
    /// </summary>
    public ShardTenure? Find(ShardGroup group, NodeLease lease)
    {
        lock (_gate)
        {
            return _view.Lease == lease ? _tenures[group.Number] : null;
        }
    }

    /// <summary>False: the lease is over, and with it the rows.</summary>
    public bool Add(ShardTenure tenure, NodeLease lease)
    {
        lock (_gate)
        {
            if (_view.Lease != lease)
            {
                return false;
            }

            _tenures[tenure.Group.Number] = tenure;
            return true;
        }
    }

    /// <summary>Makes this node the home of the tenure's shards.</summary>
    public void Open(ShardTenure tenure) => Change(() =>
    {
        if (tenure.At != ShardTenure.Stage.Taken || _tenures[tenure.Group.Number] != tenure)
        {
            return;
        }

        tenure.At = ShardTenure.Stage.Open;
        Publish();
        _residents?.Arrived(tenure.Shards);
    });

    /// <summary>Stops new work in the tenure's shards. Null: there are no residents who would have to leave.</summary>
    public IShardResidents? Close(ShardTenure tenure)
    {
        IShardResidents? residents = null;
        Change(() =>
        {
            residents = tenure.At == ShardTenure.Stage.Open ? _residents : null;
            if (tenure.At == ShardTenure.Stage.Open)
            {
                tenure.At = ShardTenure.Stage.Closing;
            }
        });
        return residents;
    }

    /// <summary>The rows have been given back, or are lost.</summary>
    public void Leave(ShardTenure tenure) => Change(() =>
    {
        if (_tenures[tenure.Group.Number] == tenure)
        {
            _tenures[tenure.Group.Number] = null;
            Over(tenure);
        }
    });

    /// <summary>Rows of this node that nobody here has: the answer to a statement was lost.</summary>
    public ImmutableArray<ShardEpoch> Stray()
    {
        lock (_gate)
        {
            return [.. _rows.Where(row => row.Owner == _view.Self && _view.Lease is not null
                && _tenures[ShardGroup.Of(row.Shard).Number] is null)
                .Select(row => new ShardEpoch(row.Shard, row.Epoch))];
        }
    }

    /// <summary>False: as far as is known, none of them is this node's under that epoch any more.</summary>
    public bool HasRows(ImmutableArray<ShardEpoch> shards)
    {
        lock (_gate)
        {
            return shards.Any(
                shard => shard.Shard.Number >= _rows.Length || _rows[shard.Shard.Number].Epoch <= shard.Epoch);
        }
    }

    /// <summary>The lease has ended by the clock, or is good again: whoever waits looks anew.</summary>
    public void LeaseTurned() => Changed?.Invoke();

    /// <summary>
    /// Others are as alive as they were in the table: a node that cannot read it any more cannot tell, and asks them.
    /// </summary>
    public bool IsAlive(NodePeer peer) => !_nodes.TryGetValue(peer.Id, out var node)
        || node.Incarnation.Value < peer.Incarnation.Value
        || (node.Peer == peer && node.State != NodeState.Down && node.LeaseLeft > TimeSpan.Zero);

    private bool IsOwn(ShardEpoch shard) => _rows[shard.Shard.Number] is var row
        && row.Owner == _view.Self && row.Epoch == shard.Epoch;

    private void Over(ShardTenure tenure)
    {
        var hadResidents = tenure.At is ShardTenure.Stage.Open or ShardTenure.Stage.Closing;
        tenure.At = ShardTenure.Stage.Over;
        Publish();
        if (hadResidents)
        {
            _residents?.Left(tenure.Shards);
        }
    }

    /// <summary>Residents are told inside of the lock, so in order; who waits for a home, after it.</summary>
    private void Change(Action change)
    {
        bool isSame;
        lock (_gate)
        {
            var before = _view;
            change();
            Publish();
            isSame = _view.Lease == before.Lease && _view.Homes.AsSpan().SequenceEqual(before.Homes);
        }

        if (!isSame)
        {
            Changed?.Invoke();
        }
    }

    private void Publish()
    {
        var (homes, here, moving) = (new ShardHome[_rows.Length], 0, 0);
        for (var i = 0; i < homes.Length; i++)
        {
            homes[i] = HomeOf(_rows[i]);
            here += homes[i].Kind == HomeKind.Here ? 1 : 0;
            moving += homes[i].Kind == HomeKind.Moving ? 1 : 0;
        }

        _view = _view with
        {
            Homes = homes,
            Table = _view.Table is { } table ? table with { Shards = [.. _rows] } : null,
        };
        metrics.Holds(_view.Lease is { IsGood: true } ? here : 0, moving);
    }

    private ShardHome HomeOf(ShardRow row)
    {
        if (row.Owner is not { } owner)
        {
            return new(HomeKind.Moving, row.Epoch, default);
        }

        if (owner != _view.Self)
        {
            return new(IsAlive(owner) ? HomeKind.There : HomeKind.Moving, row.Epoch, owner);
        }

        var isOpen = _view.Lease is not null
            && _tenures[ShardGroup.Of(row.Shard).Number] is { At: ShardTenure.Stage.Open } tenure
            && tenure.Shards[row.Shard.Number % ShardGroup.Size].Epoch == row.Epoch;
        return new(isOpen ? HomeKind.Here : HomeKind.Moving, row.Epoch, owner);
    }

    private sealed record View(NodePeer Self, NodeLease? Lease, ShardHome[] Homes, ClusterTable? Table)
    {
        public static readonly View Nothing = new(default, null, [], null);
    }
}
