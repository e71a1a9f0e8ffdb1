using System.Text.Json;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Npgsql;
using Xunit;

namespace MailCluster.Integration.Failover;

/// <summary>Runs three nodes with default settings on a database that is 10 ms away (invariants I15 and I16).</summary>
[Collection(nameof(Alone))]
[Trait("Group", "failover")]
public sealed class SlowDatabaseTests(ITestOutputHelper output) : IDisposable
{
    private const int Nodes = 3;
    private const int Users = 25;
    private const string Role = PostgresServer.User;

    private readonly Workplace _workplace = new();
    private PostgresProxy? _proxy;

    [Fact]
    [Trait("Tier", "drill")]
    public async Task A_minute_of_slow_commits_with_a_new_password_a_dump_and_a_removal_fails_no_command()
    {
        using NodeCluster cluster = NodeCluster.Start(Nodes, Users, Configure, isLoopback: true, lease: Lease.Default);
        cluster.Admin(1, "domain", "add", "leaving.test");
        for (int user = 1; user <= 20; user++)
        {
            cluster.Admin(1, "user", "add", $"user{user}@leaving.test");
        }

        (_proxy!.Delay, _proxy.CommitDelay) = (TimeSpan.FromMilliseconds(10), TimeSpan.FromSeconds(3));
        Task<ToolResult> load = Task.Factory.StartNew(
            () => Tool.Try(Programs.MailCluster, null, Arguments(cluster)), TaskCreationOptions.LongRunning);
        Until.True(() => load.IsCompleted || cluster.Execute("SELECT 1 FROM message") is not null, "mail arrives");
        Task minute = Task.Delay(TimeSpan.FromMinutes(1), TimeProvider.System, TestContext.Current.CancellationToken);
        cluster.Database.Dump((string)cluster.Execute("SELECT current_database()")!);
        cluster.Execute($"ALTER ROLE {Role} PASSWORD 'second'");
        WritePassfile("second");
        AssertNodesCanLogIn(cluster);
        cluster.Admin(2, "domain", "remove", "leaving.test", "--with-users", "--yes");
        await minute;
        _proxy.CommitDelay = TimeSpan.Zero;

        AssertNoCommandFailed(await load);
        Assert.DoesNotContain("leaving.test", cluster.Admin(3, "domain", "list"), StringComparison.Ordinal);
        Assert.Equal((long)Nodes, cluster.Execute("SELECT max(incarnation) FROM node"));

        // These events report a late lease, and a command that failed because of the store.
        Assert.All(
            Enumerable.Range(1, Nodes),
            node => Assert.DoesNotMatch("\"event\":(300[346]|1006),", cluster[node].LogUpToNow()));
    }

    public void Dispose()
    {
        _proxy?.Dispose();
        _workplace.Dispose();
    }

    /// <summary>Closes a connection of each node that no command uses, and waits for its replacement.</summary>
    private static void AssertNodesCanLogIn(NodeCluster cluster)
    {
        const string Listeners = "FROM pg_stat_activity WHERE application_name = 'mailcluster/membership/listen'";
        Assert.Equal((long)Nodes, cluster.Execute($"SELECT count(pg_terminate_backend(pid, 10000)) {Listeners}"));
        Until.True(() => (long)cluster.Execute($"SELECT count(*) {Listeners}")! == Nodes, "the nodes log in again");
    }

    private void AssertNoCommandFailed(ToolResult load)
    {
        Assert.True(load.ExitCode == 0, load.Output);
        string line = load.Output.Split('\n').Single(line => line.Contains("\"end\"", StringComparison.Ordinal));
        output.WriteLine(line);
        using JsonDocument end = JsonDocument.Parse(line);
        Assert.True(end.RootElement.GetProperty("verdict").GetProperty("green").GetBoolean());
        Assert.All(end.RootElement.GetProperty("clients").EnumerateArray(), client => Assert.True(
            client.GetProperty("done").GetInt32() >= 10 && client.GetProperty("left").GetInt32() == 0));

        // MaxCommitDelay may defer new gateway clients, and RETR fails if another session has deleted the message.
        Assert.All(end.RootElement.GetProperty("reasons").EnumerateArray(), failure => Assert.Matches(
            "^(gateway GREETING 421|pop3 RETR -ERR)$",
            $"{failure.GetProperty("client")} {failure.GetProperty("stage")} {failure.GetProperty("reason")}"));
    }

    /// <summary>Restores the default limits.</summary>
    private void Configure(NodeSettings settings)
    {
        ImapNode.Configure(settings);
        settings.BackPressure.Remove("MaxTurnDelay");
        settings.BackPressure.Remove("MaxCommitDelay");
        settings.Gateway.Remove("MaxInboundConnectionPerSource");
        settings.Gateway.Remove("MessageRateLimit");
        settings.Pop3.Remove("MaxConnectionsPerUser");
        NpgsqlConnectionStringBuilder connection = new((string)settings.Root["Store"]!["ConnectionString"]!);
        if (_proxy is null)
        {
            _proxy = new PostgresProxy(connection.Port);
            WritePassfile(PostgresServer.Password);
        }

        (connection.Password, connection.Passfile) = (null, _workplace.File("pgpass"));
        settings.Root["Store"]!["ConnectionString"] = _proxy.Through(connection.ConnectionString);
    }

    private void WritePassfile(string password) => File.Move(
        _workplace.Write("pgpass.new", $"*:*:*:{Role}:{password}\n"), _workplace.File("pgpass"), overwrite: true);

    private string[] Arguments(NodeCluster cluster)
    {
        string scenario = _workplace.Write("slow.json", $$"""
            {
              "name": "slow", "duration": "60s", "seed": 1,
              "users": {
                "count": {{Users}}, "make": false,
                "name": "user{0:0000}", "domain": "example.test", "password": "pass{0:0000}"
              },
              "sources": { "first": "127.1.0.1", "addresses": 50 },
              "sizes": { "source": "none", "histogram": [[500, 4], [5000, 4], [300000, 1]] },
              "clients": [
                { "kind": "inbound", "name": "gateway", "tls": 0, "recipientsMax": 3, "arrivals": { "rate": 2 } },
                { "kind": "submission", "tls": 1, "recipientsMax": 2, "arrivals": { "rate": 1 } },
                { "kind": "pop3", "tls": 0, "delete": 0.5, "arrivals": { "rate": 1 } },
                { "kind": "imap", "tls": 1, "retrieveMax": 3, "move": 0.1, "arrivals": { "rate": 0.5 } }
              ]
            }
            """);
        return
        [
            "load", scenario, "--json", "--ledger", _workplace.File("run.ledger"),
            "--token-file", (string)cluster.Settings(1).Root["Http"]!["AdminTokenFile"]!,
            .. Enumerable.Range(1, Nodes)
                .SelectMany(node => new[] { "--ready-file", cluster.Settings(node).Workplace.File("ready") }),
        ];
    }
}
