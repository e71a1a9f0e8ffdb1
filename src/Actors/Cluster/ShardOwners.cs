using System.Collections.Immutable;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// Tracks each shard's owner, from the last read of the cluster table and this node's own changes since. Of two rows
/// for a shard, the one with the higher epoch wins. Notifies the residents, one call at a time, when this node gains or
/// loses shards.
/// </summary>
internal sealed class ShardOwners(ClusterMetrics metrics) : IShardHomes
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

    /// <summary>This node's lease, or null if it has none.</summary>
    public NodeLease? Lease => _view.Lease;

    /// <summary>The cluster table as last read, with what was learned since; null before the first read.</summary>
    public ClusterTable? Table => _view.Table;

    public ImmutableArray<NodeRow> Nodes => Table?.Nodes ?? [];

    public bool IsRenewalLate => Lease is { IsRenewalLate: true };

    public bool IsLeased => Lease is { IsKept: true };

    public LeaseLengths Leases { get; private set; } = LeaseLengths.None;

    public ShardHome Find(ShardId shard)
    {
        var view = _view;
        if (shard.Cell != 0 || (uint)shard.Number >= (uint)view.Owners.Length)
        {
            return new(HomeKind.Unknown, 0, default);
        }

        ref readonly var owner = ref view.Owners[shard.Number];
        return owner.Kind == HomeKind.There || view.Lease is { IsGood: true }
            ? owner
            : owner with { Kind = HomeKind.Unknown };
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

    /// <summary>Starts serving under a new lease. Ownership under an earlier lease no longer applies.</summary>
    public void Begin(NodeLease lease) => Change(() => _view = _view with { Self = lease.Self, Lease = lease });

    /// <summary>Drops all shards of the current lease, because it was lost or the node is stopping.</summary>
    public void End() => Change(() =>
    {
        _view = _view with { Lease = null };
        var left = _tenures.OfType<ShardTenure>().ToList();
        Array.Clear(_tenures);
        left.ForEach(Over);
    });

    /// <returns>
    /// The shard groups that this node holds but the database no longer assigns to it. This happens when the database
    /// has been rolled back.
    /// </returns>
    /// <param name="began">Timestamp at which the read started.</param>
    public ImmutableArray<ShardTenure> WasRead(ClusterTable table, long began)
    {
        var contradicted = ImmutableArray<ShardTenure>.Empty;
        Change(() =>
        {
            Leases = Leases.After(table.Nodes);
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

    /// <summary>Applies the rows that a statement of this node has changed.</summary>
    /// <param name="now">Timestamp at which the statement's result arrived.</param>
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
    /// Returns this node's ownership of the group, or null if it was not taken under this lease. The lease is checked
    /// because actors from before a rejoin may still call this.
    /// </summary>
    public ShardTenure? Find(ShardGroup group, NodeLease lease)
    {
        lock (_gate)
        {
            return _view.Lease == lease ? _tenures[group.Number] : null;
        }
    }

    /// <summary>Records ownership of a group. Returns false if the lease, and so the ownership, has ended.</summary>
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

    /// <summary>Starts serving a shard group that this node has taken over.</summary>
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

    /// <summary>
    /// Stops new work in a shard group. Returns the components that must finish their work in it, or null if there are
    /// none.
    /// </summary>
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

    /// <summary>Ends this node's ownership of a shard group after its shards were released or lost.</summary>
    public void Leave(ShardTenure tenure) => Change(() =>
    {
        if (_tenures[tenure.Group.Number] == tenure)
        {
            _tenures[tenure.Group.Number] = null;
            Over(tenure);
        }
    });

    /// <summary>
    /// Returns shards that the database lists for this node but that it does not hold, after a lost reply.
    /// </summary>
    public ImmutableArray<ShardEpoch> Stray()
    {
        lock (_gate)
        {
            return [.. _rows.Where(row => row.Owner == _view.Self && _view.Lease is not null
                && _tenures[ShardGroup.Of(row.Shard).Number] is null)
                .Select(row => new ShardEpoch(row.Shard, row.Epoch))];
        }
    }

    /// <summary>Returns false if all of these shards are known to have moved on to a later epoch.</summary>
    public bool HasRows(ImmutableArray<ShardEpoch> shards)
    {
        lock (_gate)
        {
            return shards.Any(
                shard => shard.Shard.Number >= _rows.Length || _rows[shard.Shard.Number].Epoch <= shard.Epoch);
        }
    }

    /// <summary>Wakes waiting requests because the lease has expired or has become valid again.</summary>
    public void LeaseTurned() => Changed?.Invoke();

    /// <summary>
    /// Whether a peer was alive at the last read of the table. If the table can no longer be read, this node keeps
    /// sending requests to the peers that were alive then.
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

    /// <summary>
    /// Applies a change. Residents are notified inside the lock, to keep order; waiting requests after it.
    /// </summary>
    private void Change(Action change)
    {
        bool isSame;
        lock (_gate)
        {
            var before = _view;
            change();
            Publish();
            isSame = _view.Lease == before.Lease && _view.Owners.AsSpan().SequenceEqual(before.Owners);
        }

        if (!isSame)
        {
            Changed?.Invoke();
        }
    }

    private void Publish()
    {
        var (owners, here, moving) = (new ShardHome[_rows.Length], 0, 0);
        for (var i = 0; i < owners.Length; i++)
        {
            owners[i] = OwnerOf(_rows[i]);
            here += owners[i].Kind == HomeKind.Here ? 1 : 0;
            moving += owners[i].Kind == HomeKind.Moving ? 1 : 0;
        }

        _view = _view with
        {
            Owners = owners,
            Table = _view.Table is { } table ? table with { Shards = [.. _rows] } : null,
        };
        metrics.Holds(_view.Lease is { IsGood: true } ? here : 0, moving);
    }

    private ShardHome OwnerOf(ShardRow row)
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

    private sealed record View(NodePeer Self, NodeLease? Lease, ShardHome[] Owners, ClusterTable? Table)
    {
        public static readonly View Nothing = new(default, null, [], null);
    }
}
