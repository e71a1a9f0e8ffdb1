using MailCluster.Actors.Cluster;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;
using MailCluster.Testing;
using MailCluster.Testing.Cluster;
using Xunit;

namespace MailCluster.Actors.Tests.Cluster;

/// <summary>
/// Nodes sharing one simulated database, in virtual time. At every change and every millisecond it checks that no shard
/// has two owners. It also records how long shards have no owner.
/// </summary>
internal sealed class MembershipRun : IDisposable
{
    private static readonly TimeSpan s_look = TimeSpan.FromMilliseconds(1);

    private const int FaultId = 3022;

    private readonly TimeSpan?[] _homelessSince;
    private readonly ITimer _looking;
    private string? _failure;

    public MembershipRun(int seed, int shards = 32)
    {
        Seed = seed;
        Scheduler = new SeededScheduler((ulong)seed) { StepsMax = 1_000_000 };
        Database = new SimulatedClusterDatabase(Scheduler, seed, shards);
        Sharding = new SimulatedSharding(Database, seed);
        _homelessSince = new TimeSpan?[shards];
        Database.Moved += Check;
        _looking = Scheduler.Time.CreateTimer(_ => Look(), null, s_look, s_look);
    }

    public int Seed { get; }

    public SeededScheduler Scheduler { get; }

    public SimulatedClusterDatabase Database { get; }

    public SimulatedSharding Sharding { get; }

    /// <summary>The options of the nodes that start from now on.</summary>
    public MembershipOptions Options { get; set; } = new() { LeaseDuration = TimeSpan.FromSeconds(2.5) };

    public List<MemberNode> Nodes { get; } = [];

    public IEnumerable<MemberNode> Running => Nodes.Where(node => node.IsRunning);

    /// <summary>The longest time that any shard had no owner since <see cref="Forget"/>.</summary>
    public TimeSpan Homeless { get; private set; }

    public bool HasHomes => Enumerable.Range(0, Database.ShardCount).All(shard => HomeOf(shard) is not null);

    public MemberNode Start(string name, TimeSpan wallSkew = default)
    {
        var node = new MemberNode(this, name, wallSkew);
        Nodes.Add(node);
        Begin(() => JoinAsync(node));
        return node;
    }

    private static async Task JoinAsync(MemberNode node)
    {
        while (node.IsRunning)
        {
            try
            {
                await node.JoinAsync();
                return;
            }
            catch (Exception failure) when (failure is StoreUnavailableException or NodeNameTakenException)
            {
                // Try again, as a service manager would restart the program.
            }
        }
    }

    /// <summary>Starts the given number of nodes and waits until they have their shards.</summary>
    public void StartAll(int count)
    {
        for (var i = 0; i < count; i++)
        {
            Start($"n{i + 1}");
        }

        Until(IsBalanced, TimeSpan.FromSeconds(10));
        Forget();
    }

    public void Begin(Func<Task> body) => Scheduler.Post(async () => await body());

    public void Advance(double seconds)
    {
        Scheduler.Advance(TimeSpan.FromSeconds(seconds));
        Verify();
    }

    /// <summary>
    /// Asserts that no invariant failed, including failures that a node's main loop caught and only logged.
    /// </summary>
    public void Verify()
    {
        foreach (var node in Nodes)
        {
            var fault = node.Log.Lines.FirstOrDefault(line => line.Id == FaultId);
            Assert.True(fault == default, $"seed {Seed}: {node.Name} met a fault. {_failure} {Describe()}");
        }

        Assert.True(_failure is null, _failure);
    }

    public void Until(Func<bool> condition, TimeSpan most)
    {
        var end = Scheduler.Time.Now + most;
        while (!condition())
        {
            Assert.True(Scheduler.Time.Now < end, $"seed {Seed}: still not after {most}. {Describe()}");
            Scheduler.Advance(TimeSpan.FromMilliseconds(1));
        }

        Verify();
    }

    /// <summary>Whether every shard has an owner, and the running nodes differ by at most one shard group.</summary>
    public bool IsBalanced()
    {
        var counts = Running.Select(Count).ToArray();
        return HasHomes && counts.Max() - counts.Min() <= ShardGroup.Size;
    }

    public int Count(MemberNode node) => Enumerable.Range(0, Database.ShardCount).Count(
        shard => node.Members.Owners.Find(new ShardId(0, shard)).Kind == HomeKind.Here);

    /// <summary>Returns the node that serves the shard. It runs very often, so it allocates nothing.</summary>
    public MemberNode? HomeOf(int shard)
    {
        foreach (var node in Nodes)
        {
            if (node.IsRunning && node.Members.Owners.Find(new ShardId(0, shard)).Kind == HomeKind.Here)
            {
                return node;
            }
        }

        return null;
    }

    public void Forget()
    {
        Homeless = default;
        Array.Clear(_homelessSince);
    }

    /// <summary>Set to false to suspend the invariant checks.</summary>
    public bool IsChecking { get; set; } = true;

    public void Check()
    {
        if (!IsChecking)
        {
            return;
        }

        MemberNode[] running = [.. Running];
        for (var i = 0; i < _homelessSince.Length; i++)
        {
            var shard = new ShardId(0, i);
            MemberNode? home = null;
            foreach (var node in running)
            {
                if (node.Members.Owners.Find(shard) is { Kind: HomeKind.Here } here)
                {
                    if (home is not null)
                    {
                        Fail($"{shard} is at {home.Name} and {node.Name}");
                    }

                    home = node;
                    if (!Database.IsCurrent(node.Members.Owners.Self, new ShardEpoch(shard, here.Epoch)))
                    {
                        Fail($"{node.Name} serves {shard}, which is not its own");
                    }
                }
            }
        }
    }

    public string Describe() => string.Join("; ", Nodes.Select(node =>
        $"{node.Name} {node.Members.Owners.Self} here {Count(node)} running {node.IsRunning} "
        + string.Join(',', node.Told.TakeLast(4)) + " said "
        + string.Join(',', node.Log.Lines.TakeLast(6).Select(line => line.Id))))
        + $" at {Scheduler.Time.Now}";

    public void Dispose()
    {
        _looking.Dispose();
        Sharding.Dispose();
    }

    private void Fail(string what) => _failure ??= $"seed {Seed}: {what}. {Describe()}";

    private void Look()
    {
        Check();
        for (var i = 0; i < _homelessSince.Length; i++)
        {
            if (HomeOf(i) is not null)
            {
                _homelessSince[i] = null;
                continue;
            }

            _homelessSince[i] ??= Scheduler.Time.Now;
            var since = Scheduler.Time.Now - _homelessSince[i]!.Value;
            Homeless = since > Homeless ? since : Homeless;
        }
    }
}
