using System.Collections.Immutable;
using System.Diagnostics.Metrics;
using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Simulation.Store;
using MailCluster.Testing;
using MailCluster.Testing.Cluster;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Simulation;

/// <summary>The whole state of one run: nodes, clients, network, database and the ledgers that observe them.</summary>
internal sealed class World
{
    /// <summary>
    /// The number of shards. It is kept small because processing the shard table takes most of a run's time.
    /// </summary>
    public const int Shards = 48;

    private readonly SortedDictionary<string, long> _counts = new(StringComparer.Ordinal);
    private readonly TaskCompletionSource _broken = new();
    private readonly TextWriter? _trace;

    public World(ulong seed, TextWriter? trace, Planted planted, Func<Plan, Plan>? adjust = null)
    {
        _trace = trace;
        Planted = planted;
        Chance = new Chance(seed);
        Plan = Plan.Draw(Chance.Split());
        Plan = adjust?.Invoke(Plan) ?? Plan;
        Scheduler = new SeededScheduler(seed);
        Events = new Events(Scheduler, trace);
        Tables = new SimulatedClusterDatabase(Scheduler, Chance.Between(1, 1_000_000), Plan.Shards);
        Sharding = new SimulatedSharding(Tables, Chance.Between(1, 1_000_000));
        Permits = new PermitLedger(Events);
        Database = new MailDatabase(Scheduler, Tables, Chance.Split(), Committed, Break)
        {
            HasNoFence = planted == Planted.NoFence,
            Rows = new MailRows
            {
                KeepsEvery = planted == Planted.SpoolClaimedTwice ? 20 : 0,
                IgnoresKeys = planted == Planted.IgnoredKeys,
                TakesBodiesAgain = planted == Planted.BodyTakenTwice,
            },
        };
        ImmutableArray<MailboxId> all =
        [
            .. Enumerable.Range(1, 10_000).Select(number => new MailboxId(number))
                .Where(mailbox => mailbox.Shard < Plan.Shards).Take(Plan.MailboxesOfTenants.Sum() + 2),
        ];
        Mailboxes = all[..^2];
        Features = new MailFeatures(this, all, new Chance(~seed));
        Mail = new MailLedger(Tables.Find, Database.Rows, Features, Events);
        foreach (var mailbox in all)
        {
            Mail.Add(mailbox);
            Database.Rows.Add(mailbox);
        }

        Network = new SimulatedNetwork(Scheduler, Chance.Between(1, 1_000_000));
        Clients = new Clients(this);
        FolderClients = new FolderClients(this);
        Faults = new Faults(this);
    }

    public Chance Chance { get; }

    public Plan Plan { get; }

    public Planted Planted { get; }

    public SeededScheduler Scheduler { get; }

    public Events Events { get; }

    public SimulatedClusterDatabase Tables { get; }

    public SimulatedSharding Sharding { get; }

    public MailDatabase Database { get; }

    public SimulatedNetwork Network { get; }

    public MailFeatures Features { get; }

    public MailLedger Mail { get; }

    public PermitLedger Permits { get; }

    public ImmutableArray<MailboxId> Mailboxes { get; }

    public IMeterFactory Meters { get; } = new SilentMeters();

    public Clients Clients { get; }

    public FolderClients FolderClients { get; }

    public Faults Faults { get; }

    public List<Node> Nodes { get; } = [];

    /// <summary>Whether clients should stop starting new work.</summary>
    public bool IsOver => Scheduler.Time.Now >= Plan.Duration;

    /// <summary>
    /// The number of connections that I6 allows. It is the limit while membership is stable, including planned moves.
    /// With failovers, the limit applies once per node, because a new owner may not have all nodes' counts yet.
    /// </summary>
    public int MostPermits => Plan.IsStable ? Plan.Limit : Plan.Limit * Nodes.Count;

    public ImmutableSortedDictionary<string, long> Counts => _counts.ToImmutableSortedDictionary(StringComparer.Ordinal)
        .AddRange(
        [
            new("acknowledged", Mail.Acknowledged),
            new("delivered", Mail.Delivered),
            new("spooled", Mail.Spooled),
            new("held", Mail.Held),
            new("opened", Mail.Opened),
            new("removed", Mail.Removed),
            new("recovered replies", Database.Rows.Receipts.Recovered),
            new("admitted", Permits.Admitted),
            new("refused", Permits.Refused),
            new("unreachable", Permits.Unreachable),
        ]);

    /// <summary>Completes when the first invariant is violated anywhere in the run.</summary>
    public Task Broken => _broken.Task;

    /// <summary>Waits until the running nodes own all shards, and differ by at most one shard group.</summary>
    public async Task BalancedAsync()
    {
        while (Shares() is var shares
            && (shares.Sum() * ShardGroup.Size < Plan.Shards || shares.Max() - shares.Min() > 1))
        {
            await WaitAsync(TimeSpan.FromMilliseconds(50));
        }
    }

    /// <summary>Returns the number of shard groups that each running node serves.</summary>
    public int[] Shares() =>
    [
        .. Nodes.Where(node => !node.Process.IsDead).Select(node => Enumerable.Range(0, Plan.Shards / ShardGroup.Size)
            .Count(group => node.Parts?.Member.Owners.Find(new ShardGroup(group).Shards[0]).Kind == HomeKind.Here)),
    ];

    public void AddNode() => Nodes.Add(new Node(this, Nodes.Count + 1));

    public ILoggerFactory LogOf(string node) =>
        _trace is null ? NullLoggerFactory.Instance : new TraceLog(Scheduler, node, _trace);

    public Task WaitAsync(TimeSpan time) => Task.Delay(time, Scheduler.Time);

    /// <summary>Watches a concurrent part of the run. An exception from it ends the run.</summary>
    public async Task WatchAsync(Task part)
    {
        try
        {
            await part;
        }
        catch (Exception failure)
        {
            // Any exception ends the run.
            Break(failure);
        }
    }

    public void Failed(string what) => Count($"failed {what}");

    public void Count(string name, long by = 1) => _counts[name] = _counts.GetValueOrDefault(name) + by;

    /// <summary>Picks a node as a load balancer would. Returns null if no node accepts clients.</summary>
    public Node? AnyNode(Chance chance)
    {
        var taking = Nodes.FindAll(node => node.TakesClients);
        return taking.Count == 0 ? null : chance.Of(taking);
    }

    private void Committed(NodePeer writer, CommitUnit unit)
    {
        try
        {
            Mail.Committed(writer, unit);
        }
        catch (InvariantBrokenException broken)
        {
            Break(broken);
        }
    }

    private void Break(Exception why) => _broken.TrySetException(why);

    /// <summary>
    /// Disposes a run's meters. The runtime keeps a meter alive until it is disposed, and its gauges reference the
    /// whole run.
    /// </summary>
    private sealed class SilentMeters : IMeterFactory
    {
        private readonly List<Meter> _meters = [];

        public Meter Create(MeterOptions options)
        {
            var meter = new Meter(options);
            _meters.Add(meter);
            return meter;
        }

        public void Dispose() => _meters.ForEach(static meter => meter.Dispose());
    }
}
