using MailCluster.Actors.Jobs;
using MailCluster.Actors.Sending;
using MailCluster.Admin.Outbound.Pools;
using MailCluster.Frontend.Observability;
using MailCluster.Frontend.Tests.RoundTrips;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Frontend.Wiring;
using MailCluster.Testing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Cluster;

/// <summary>Counts the notifications of three nodes, whose jobs run only when a test calls them.</summary>
public sealed class PostgresNodeReportTests : IAsyncLifetime
{
    private readonly PostgresProxy _proxy = new(PostgresServer.Shared.Port);
    private readonly List<RunningNode> _nodes = [];
    private readonly List<LineClient> _clients = [];
    private ProxiedNode _first = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _first = new(_proxy);
        await _first.InitializeAsync();
        _nodes.AddRange(_first.Running, await _first.StartAsync("b"), await _first.StartAsync("c"));
        foreach (var services in _nodes.Select(node => node.Node.Services))
        {
            await Until.TrueAsync(() => services.GetRequiredService<NodeStatus>().Reasons is []);
            await services.GetRequiredService<JobRunner>().DisposeAsync();
        }
    }

    public async ValueTask DisposeAsync()
    {
        _clients.ForEach(client => client.Dispose());
        await Task.WhenAll(_nodes.Skip(1).Select(node => node.DisposeAsync().AsTask()));
        await _first.DisposeAsync();
        _proxy.Dispose();
    }

    [Fact]
    public async Task Jobs_and_rebalancing_send_no_notification()
    {
        var user = $"ann@{await _first.AddTenantAsync()}";
        foreach (var node in _nodes)
        {
            await ConnectAsync(node, user, 11);
        }

        await RunAllJobsAsync();
        Assert.Equal(0, await CountAsync(RunAllJobsAsync));
        Assert.Equal(["11", "11", "11"], await _first.SqlAsync("SELECT sessions::text FROM node"));

        await ConnectAsync(_nodes[0], user, 30);
        var rebalancing = _nodes[0].Node.Services.GetJobs().Single(job => job.Name == "session-rebalancing");
        Assert.Equal(0, await CountAsync(
            () => Until.TrueAsync(async () => (await rebalancing.Batch("", Token)).IsMore)));
        await _clients[0].ReadAsync("* BYE Moving idle sessions");
    }

    [Fact]
    public async Task Nodes_are_asked_for_a_source_address_only_until_all_have_reported_on_it()
    {
        await RunAllJobsAsync();
        await _first.OkAsync("pool set acme 127.0.2.7=out.acme.test");
        await _first.OkAsync("pool set unused 127.0.3.7=out.acme.test");
        Assert.Equal(3, await CountAsync(() => AssertNodesAsync("acme", "b")));

        await RunAllJobsAsync();
        Assert.Equal(0, await CountAsync(() => AssertNodesAsync("acme", "b")));
        Assert.Equal(0, await CountAsync(() => AssertNodesAsync("unused")));
    }

    private async Task AssertNodesAsync(string pool, params string[] expected)
    {
        var rules = await _first.Service<SendingPolicy>().GetAsync(default);
        var uncached = ActivatorUtilities.CreateInstance<PoolNodes>(_nodes[0].Node.Services);
        Assert.Equal(expected, (await uncached.FindAsync(rules.Pools[pool], Token)).Select(node => node.Name));
    }

    private async Task RunAllJobsAsync()
    {
        foreach (var job in _nodes.SelectMany(node => node.Node.Services.GetJobs()))
        {
            await job.Batch("", Token);
        }
    }

    private async Task ConnectAsync(RunningNode node, string user, int sessions)
    {
        for (; sessions > 0; sessions--)
        {
            _clients.Add(new(node, "imap"));
            await _clients[^1].ImapAsync($"LOGIN {user} \"{ManagedNode.Password}\"");
        }
    }

    /// <summary>Leaves out the moves of shards, which go on for a while after a node has joined.</summary>
    private async Task<int> CountAsync(Func<Task> work)
    {
        var trips = await RunningNode.RecordAsync(_proxy, work, _nodes);
        return trips.Count(trip => trip.Sql.Contains("pg_notify", StringComparison.Ordinal)
            && !trip.Sql.Contains("mailcluster_cluster", StringComparison.Ordinal));
    }

    private sealed class ProxiedNode(PostgresProxy proxy) : ManagedNode(isCluster: true)
    {
        protected override void Configure(Dictionary<string, string> settings)
        {
            settings["Store:ConnectionString"] = proxy.Through(Databases.Store);
            settings["Accounts:ScramIterations"] = "4096";
            settings["Imap:MaxConnectionsPerUser"] = "100";
            settings["Imap:LoginType"] = "PlainTextLogin";
            settings["Outbound:Enabled"] = "true";
            settings["Outbound:SourceNetworks:0"] = settings["Node:Name"] == "b" ? "127.0.2.0/24" : "127.0.1.0/24";
        }
    }
}
