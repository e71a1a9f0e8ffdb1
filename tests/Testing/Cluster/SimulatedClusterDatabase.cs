using System.Collections.Immutable;
using MailCluster.Actors.Cluster;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;

namespace MailCluster.Testing.Cluster;

/// <summary>
/// Simulates the node and shard tables in virtual time. Each statement of the real database takes effect at a single
/// instant of the database's clock. Delays and losses are derived from the seed.
/// </summary>
public sealed class SimulatedClusterDatabase
{
    private readonly SeededScheduler _scheduler;
    private readonly Random _random;
    private readonly SortedDictionary<NodeId, Row> _nodes = [];
    private readonly ShardRow[] _shards;
    private readonly List<SimulatedClusterStore> _stores = [];
    private long _incarnation;

    /// <param name="shards">
    /// The number of shards in cell 0. Fewer shards make a run faster. Must be a whole number of groups
    /// (<see cref="ShardGroup"/>).
    /// </param>
    public SimulatedClusterDatabase(SeededScheduler scheduler, int seed = 1, int shards = MailboxId.Shards)
    {
        _scheduler = scheduler;
        _random = new Random(seed);
        _shards = [.. Enumerable.Range(0, shards).Select(n => new ShardRow(new ShardId(0, n), null, 0))];
    }

    /// <summary>The one-way latency, without jitter.</summary>
    public TimeSpan Latency { get; set; } = TimeSpan.FromMilliseconds(0.5);

    /// <summary>The maximum random delay added in each direction.</summary>
    public TimeSpan Jitter { get; set; } = TimeSpan.FromMilliseconds(1);

    /// <summary>The fraction of calls (0 to 1) that reach the database up to <see cref="SlowBy"/> late.</summary>
    public double SlowCalls { get; set; }

    public TimeSpan SlowBy { get; set; } = TimeSpan.FromSeconds(3);

    /// <summary>The fraction of calls (0 to 1) whose reply is lost after the database has executed them.</summary>
    public double LostAnswers { get; set; }

    /// <summary>
    /// Returns the time of the next commit. A change becomes visible at its end, and holds its node lock until then.
    /// </summary>
    public Func<TimeSpan> CommitTime { get; set; } = static () => TimeSpan.Zero;

    /// <summary>How long a caller waits for a reply before the store is reported as unavailable.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// The delay between a change and <see cref="IClusterStore.Changed"/>, without jitter. Null disables notifications.
    /// </summary>
    public TimeSpan? NotifyDelay { get; set; } = TimeSpan.FromMilliseconds(1);

    /// <summary>Makes the database unreachable. Calls fail at once or after <see cref="Timeout"/>.</summary>
    public bool IsUnavailable { get; set; }

    /// <summary>Null if the database has no mail tables.</summary>
    public INodeLocks? Locks { get; set; }

    /// <summary>
    /// Raised when a dead incarnation is claimed, before the claim waits for its lock and moves its shards. A simulated
    /// mail store aborts the dead incarnation's transactions here.
    /// </summary>
    public event Action<NodePeer>? BackendsEnded;

    /// <summary>Raised at the instant a row changes, so that tests can check invariants.</summary>
    public event Action? Moved;

    public long Version { get; private set; } = 1;

    public int ShardCount => _shards.Length;

    internal SeededScheduler Scheduler => _scheduler;

    private TimeSpan Now => _scheduler.Time.Now;

    /// <summary>Creates a client for one process.</summary>
    public SimulatedClusterStore Connect()
    {
        var store = new SimulatedClusterStore(this);
        _stores.Add(store);
        return store;
    }

    /// <summary>Returns the current contents of the tables.</summary>
    public ClusterTable Read() => new(
        "simulated", Version, [.. _nodes.Select(node => node.Value.ToRow(node.Key, Now))], [.. _shards]);

    /// <summary>
    /// Saves all rows and returns an action that rolls back to them, like a failover to a lagging standby. Incarnation
    /// numbers are not reused after the rollback.
    /// </summary>
    public Action Save()
    {
        var (nodes, shards, version) = (_nodes.ToArray(), _shards.ToArray(), Version);
        return () =>
        {
            _nodes.Clear();
            foreach (var (id, row) in nodes)
            {
                _nodes.Add(id, row);
            }

            shards.CopyTo(_shards, 0);
            Version = version;
        };
    }

    public ShardRow Find(ShardId shard) => _shards[shard.Number];

    /// <summary>The first half of the fencing check: whether this incarnation may write.</summary>
    public bool IsCurrent(NodePeer peer) =>
        _nodes.TryGetValue(peer.Id, out var row) && row.Incarnation == peer.Incarnation && row.State != NodeState.Down;

    /// <summary>The second half of the fencing check: whether the node owns the shard in this epoch.</summary>
    public bool IsCurrent(NodePeer peer, ShardEpoch shard) =>
        IsCurrent(peer) && Find(shard.Shard) is { } row && row.Owner == peer && row.Epoch == shard.Epoch;

    internal JoinAnswer Join(NodeRegistration node, TimeSpan lease)
    {
        var (id, row) = _nodes.FirstOrDefault(
            other => other.Value.Registration.Name.Equals(node.Name, StringComparison.OrdinalIgnoreCase));
        if (row is not null && row.State != NodeState.Down && row.LeaseUntil > Now)
        {
            return new(null, $"Another node named {node.Name} is alive at {row.Registration.Address}.");
        }

        id = row is null ? new NodeId(_nodes.Count + 1) : id;
        _nodes[id] = new Row(node, new Incarnation(++_incarnation), NodeState.Joining, Now + lease);
        Rise();
        return new(new NodePeer(id, _nodes[id].Incarnation), null);
    }

    internal RenewAnswer Renew(NodePeer self, TimeSpan lease)
    {
        if (!IsCurrent(self))
        {
            return RenewAnswer.Lost;
        }

        _nodes[self.Id] = _nodes[self.Id] with { LeaseUntil = Now + lease };
        return RenewAnswer.Renewed;
    }

    internal bool SetState(NodePeer self, NodeState state)
    {
        if (!IsCurrent(self))
        {
            return false;
        }

        if (_nodes[self.Id].State < state)
        {
            _nodes[self.Id] = _nodes[self.Id] with { State = state };
            Rise();
        }

        return true;
    }

    internal void EndBackends(NodePeer self, NodePeer dead)
    {
        if (IsCurrent(self) && !IsAlive(dead))
        {
            BackendsEnded?.Invoke(dead);
        }
    }

    internal bool Claim(NodePeer self, NodePeer dead)
    {
        if (!IsCurrent(self) || IsAlive(dead) || !_nodes.TryGetValue(dead.Id, out var row))
        {
            return false;
        }

        if (row.State == NodeState.Down && !_shards.Any(shard => shard.Owner == dead))
        {
            return false;
        }

        BackendsEnded?.Invoke(dead);
        if (row.Incarnation == dead.Incarnation)
        {
            _nodes[dead.Id] = row with { State = NodeState.Down };
        }

        for (var i = 0; i < _shards.Length; i++)
        {
            if (_shards[i].Owner == dead)
            {
                Give(i, null);
            }
        }

        Rise();
        return true;
    }

    internal ImmutableArray<ShardRow> Take(NodePeer self, ImmutableArray<ShardGroup> groups)
    {
        var rows = groups.SelectMany(static group => group.Shards).Select(static shard => shard.Number)
            .Where(number => number < _shards.Length).ToList();
        if (IsAlive(self))
        {
            var free = rows.Where(number => _shards[number].Owner is null && !IsPartOfAnothers(number, self)).ToList();
            free.ForEach(number => Give(number, self));
            if (free.Count > 0)
            {
                Rise();
            }
        }

        return [.. rows.Select(number => _shards[number]).Where(row => row.Owner == self)];
    }

    internal ImmutableArray<ShardRow> Release(NodePeer self, ImmutableArray<ShardEpoch> shards)
    {
        ImmutableArray<int> own =
        [
            .. shards.Where(shard => Find(shard.Shard) is { } row && row.Owner == self && row.Epoch == shard.Epoch)
                .Select(static shard => shard.Shard.Number),
        ];
        foreach (var number in own)
        {
            Give(number, null);
        }

        if (!own.IsEmpty)
        {
            Rise();
        }

        return [.. own.Select(number => _shards[number])];
    }

    internal bool Found(NodePeer self)
    {
        if (!IsCurrent(self) || _nodes[self.Id].State > NodeState.Up || _nodes.Any(
            node => node.Key != self.Id && node.Value.State is NodeState.Up or NodeState.Draining
                && node.Value.LeaseUntil > Now))
        {
            return false;
        }

        return SetState(self, NodeState.Up);
    }

    internal bool Report(NodePeer self, ImmutableArray<NodeId> unreached)
    {
        if (!IsCurrent(self))
        {
            return false;
        }

        _nodes[self.Id] = _nodes[self.Id] with { Unreached = unreached };
        Rise();
        return true;
    }

    internal bool RequestDrain(string name)
    {
        var (id, row) = _nodes.FirstOrDefault(
            node => node.Value.Registration.Name.Equals(name, StringComparison.OrdinalIgnoreCase));
        if (row is null || row.State == NodeState.Down || row.LeaseUntil <= Now)
        {
            return false;
        }

        return SetState(new NodePeer(id, row.Incarnation), NodeState.Draining);
    }

    internal TimeSpan DrawWay() =>
        Latency + Draw(Jitter) + (_random.NextDouble() < SlowCalls ? Draw(SlowBy) : TimeSpan.Zero);

    internal bool DrawLostAnswer() => _random.NextDouble() < LostAnswers;

    internal TimeSpan DrawRefusal() => _random.Next(2) == 0 ? DrawWay() : Timeout;

    private bool IsAlive(NodePeer peer) => IsCurrent(peer) && _nodes[peer.Id].LeaseUntil > Now;

    private bool IsPartOfAnothers(int shard, NodePeer self) => ShardGroup.Of(_shards[shard].Shard).Shards.Any(
        other => other.Number < _shards.Length && _shards[other.Number].Owner is { } owner && owner != self);

    private void Give(int shard, NodePeer? owner) =>
        _shards[shard] = _shards[shard] with { Owner = owner, Epoch = _shards[shard].Epoch + 1 };

    private void Rise()
    {
        Version++;
        Moved?.Invoke();
        if (NotifyDelay is { } delay)
        {
            foreach (var store in _stores)
            {
                _scheduler.PostAfter(delay + Draw(Jitter), store.Notify);
            }
        }
    }

    private TimeSpan Draw(TimeSpan upTo) => TimeSpan.FromTicks(_random.NextInt64(upTo.Ticks + 1));

    private sealed record Row(
        NodeRegistration Registration, Incarnation Incarnation, NodeState State, TimeSpan LeaseUntil)
    {
        public ImmutableArray<NodeId> Unreached { get; init; } = [];

        public NodeRow ToRow(NodeId id, TimeSpan now) => new(
            id, Registration.Name, Incarnation, Registration.Address, State, LeaseUntil - now, Registration.Version,
            Registration.WireVersion)
        {
            Unreached = Unreached,
        };
    }
}
