using System.Text.RegularExpressions;
using MailCluster.Actors.Limits;
using MailCluster.Integration.Support;
using MailCluster.Shared;
using MailCluster.Testing;
using Npgsql;
using Xunit;

namespace MailCluster.Integration.Failover;

/// <summary>
/// Plays the failures of the database and of nodes on one cluster with default times, under a ledger (I18). With
/// --write-docs, it writes the waits into the manual. They are measured and not asserted, because they depend on the
/// machine.
/// </summary>
[Collection(nameof(Alone))]
[Trait("Group", "failover")]
[Trait("Tier", "drill")]
public sealed partial class HealingTests(ITestOutputHelper output) : IDisposable
{
    private const int LedgerUsers = 12;
    private const int ProbedUsers = 18;

    private readonly int[] _ports = [FreePort.Reserve(), FreePort.Reserve(), FreePort.Reserve()];
    private readonly List<PostgresServer> _servers = [];
    private readonly List<string> _rows = [];
    private NodeCluster _cluster = null!;
    private ClusterLoad _load = null!;

    private static IEnumerable<int> Users => Enumerable.Range(LedgerUsers + 1, ProbedUsers);

    private Node[] Nodes => [_cluster[1], _cluster[2], _cluster[3]];

    public void Dispose()
    {
        _cluster?.Dispose();
        _servers.ForEach(server => server.Dispose());
    }

    [Fact]
    public async Task Service_returns_by_itself_after_each_failure_and_the_ledger_is_clean()
    {
        Assert.SkipUnless(Environment.IsPrivilegedProcess, "Dropping packets needs root.");
        _cluster = NodeCluster.Start(3, LedgerUsers + ProbedUsers, Configure, lease: Lease.Default);
        _servers.Add(_cluster.Database);
        _cluster.Execute($"ALTER ROLE {PostgresServer.User} CONNECTION LIMIT {3 * 23}");
        _load = new(_cluster, TestSeed.Get(), LedgerUsers);
        await WaitProbe.MeasureAsync(Nodes, Users);

        await SwitchOverAsync();
        await CrashPrimaryAsync();
        await SilencePrimaryAsync();
        await InterruptNetworkAsync();
        await FailNodeAsync("A node is killed and restarts at once", node => node.KillNow(), restarts: true);
        await FailNodeAsync("A node is killed and stays down", node => node.KillNow(), restarts: false);
        await FailNodeAsync("A node freezes, and its connections stay open", node => node.Pause(), restarts: false);

        _load.Run(100);
        _load.End(output);
        if (Environment.GetEnvironmentVariable("MAILCLUSTER_WRITE_DOCS") == "1")
        {
            string page = Path.Combine(Programs.Root, "docs", "cluster.md");
            string text = File.ReadAllText(page);
            Assert.Matches(TableRows(), text);
            File.WriteAllText(page, TableRows().Replace(text, string.Concat(_rows)));
        }
    }

    [GeneratedRegex(@"(?<=\| Failure \|.*\n\|-.*\n)(\|.*\n)+")]
    private static partial Regex TableRows();

    private static string Seconds(TimeSpan wait) => FormattableString.Invariant($"{wait.TotalSeconds:0.0} s");

    /// <summary>All clients share one address, so its limits are high. They are still counted.</summary>
    private void Configure(NodeSettings settings)
    {
        NpgsqlConnectionStringBuilder connection = new((string)settings.Root["Store"]!["ConnectionString"]!);
        connection.Host = string.Join(',', _ports.Prepend(connection.Port).Select(port => $"{connection.Host}:{port}"));
        settings.Root["Store"]!["ConnectionString"] = connection.ConnectionString;
        settings.Gateway["MessageRateLimit"] = 60_000;
        settings.Pop3.Remove("MaxConnectionsPerUser");
        settings.BackPressure.Remove("MaxTurnDelay");
        settings.BackPressure.Remove("MaxCommitDelay");
        settings.HasOwnProcess = true;
    }

    private async Task SwitchOverAsync()
    {
        PostgresServer standby = AddStandby();
        await _cluster.Database.SwitchOverAsync(standby);
        await FollowAsync("A switchover leaves the old primary read-only", standby);
    }

    private async Task CrashPrimaryAsync()
    {
        PostgresServer standby = AddStandby();
        _cluster.Database.Kill();
        standby.Promote();
        await FollowAsync("The primary crashes", standby);
    }

    private async Task SilencePrimaryAsync()
    {
        PostgresServer standby = AddStandby();
        PostgresServer old = _cluster.Database;
        old.Pause();
        await WhileSilentAsync(old, async () =>
        {
            standby.Promote();
            await FollowAsync("The primary goes silent", standby);
            old.Kill();
        });
    }

    private async Task InterruptNetworkAsync()
    {
        List<TimeSpan> waits = [];
        foreach (Func<Task> outage in (Func<Task>[])[TwentySecondsAsync, TwentySecondsAsync, UntilSessionsEndAsync])
        {
            _load.Run(100);
            await WhileSilentAsync(_cluster.Database, outage);
            waits.Add(await WaitProbe.MeasureAsync(Nodes, Users));
        }

        Record("The database's network is down for 20 s or more (worst of three)", waits.Max(), null);

        Task TwentySecondsAsync() => _cluster.Database.ExecuteAsync("SELECT pg_sleep(20)");

        Task UntilSessionsEndAsync() => Task.Run(() => Until.True(
            () => _cluster.Execute($"SELECT pid FROM pg_stat_activity WHERE usename = '{PostgresServer.User}'") is null,
            "the server has ended the abandoned sessions", TimeSpan.FromMinutes(1)));
    }

    /// <summary>Fails the node that counts the clients' address, so that every client depends on it.</summary>
    private async Task FailNodeAsync(string failure, Action<Node> fail, bool restarts)
    {
        _load.Run(100);
        WaitUntilSteady();
        byte[] address = System.Net.IPAddress.Parse(_cluster.Network.Database).GetAddressBytes();
        int shard = SourceLimits.ShardOf(SourceKey.Of(address)).Number;
        object? name = _cluster.Execute($"SELECT name FROM shard JOIN node ON id = owner WHERE number = {shard}");
        int victim = Enumerable.Range(1, 3).Single(node => NodeCluster.NameOf(node).Equals(name));
        Node[] survivors = [.. Nodes.Where(node => node != _cluster[victim])];
        ILookup<bool, int> isOnVictim = Users.ToLookup(user => _cluster.HomeOf(user) == victim);
        Assert.Equal(2, isOnVictim.Count);

        fail(_cluster[victim]);
        Task<TimeSpan> own = WaitProbe.MeasureAsync(survivors, isOnVictim[true]);
        Task<TimeSpan> others = WaitProbe.MeasureUntilAsync(survivors, isOnVictim[false], own);
        if (!restarts)
        {
            await Task.WhenAll(own, others);
        }

        if (!_cluster[victim].HasExited)
        {
            _cluster.Kill(victim);
        }

        _cluster.StartNode(victim);
        Record(failure, await own, await others);
        _cluster.WaitUntilBalanced();
    }

    /// <summary>A node takes over only after it has held its own lease for a full period.</summary>
    private void WaitUntilSteady() => _cluster.Execute("SELECT pg_sleep(15)");

    private PostgresServer AddStandby()
    {
        _servers.Add(_cluster.Database.NewStandby(isSynchronous: true, _ports[_servers.Count - 1]));
        _load.Run(100);
        return _servers[^1];
    }

    private async Task FollowAsync(string failure, PostgresServer primary)
    {
        _cluster.Database = primary;
        Record(failure, await WaitProbe.MeasureAsync(Nodes, Users), null);
    }

    private async Task WhileSilentAsync(PostgresServer server, Func<Task> work)
    {
        _cluster.Network.SetSilent(server.Port, true);
        try
        {
            await work();
            using HttpClient http = new();
            foreach (Node node in Nodes)
            {
                await http.GetStringAsync(new Uri(node.Http, "health/live"), TestContext.Current.CancellationToken);
            }
        }
        finally
        {
            _cluster.Network.SetSilent(server.Port, false);
        }
    }

    private void Record(string failure, TimeSpan affected, TimeSpan? others)
    {
        _rows.Add($"| {failure} | {Seconds(affected)} | {(others is { } wait ? Seconds(wait) : "")} |\n");
        output.WriteLine(_rows[^1].TrimEnd());
    }
}
