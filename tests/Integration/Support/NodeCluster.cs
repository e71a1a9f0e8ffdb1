using System.Globalization;
using System.Text.Json;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Testing;
using Npgsql;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>Several node processes that share a private PostgreSQL.</summary>
internal sealed class NodeCluster : IDisposable
{
    private static readonly HttpClient Http = new();
    private readonly Workplace _workplace = new();
    private readonly Workplace[] _places;
    private readonly NodeSettings[] _settings;
    private readonly Node?[] _nodes;
    private readonly object _starts = new();
    private int _starting;

    private NodeCluster(int nodes, int users, bool hasStandby, bool isLoopback)
    {
        Users = users;
        Network = NodeNetwork.Borrow(nodes, isLoopback);
        Database = new PostgresServer($"listen_addresses = '127.0.0.1,{Network.Database}'");
        Database.Admit("198.18.0.0/15");
        string connection = Database.NewDatabaseAsync().GetAwaiter().GetResult()
            .Replace("127.0.0.1", Network.Database, StringComparison.Ordinal);
        if (hasStandby)
        {
            Standby = Database.NewStandby(isSynchronous: true);
            connection = new NpgsqlConnectionStringBuilder(connection)
            {
                Host = $"{Network.Database}:{Database.Port},{Network.Database}:{Standby.Port}",
                TargetSessionAttributes = "read-write",
            }.ConnectionString;
        }

        _places = [.. Enumerable.Range(0, nodes).Select(_ => new Workplace())];
        _settings = [.. Enumerable.Range(1, nodes).Select(node => SettingsOf(node, connection, _places[node - 1]))];
        _nodes = new Node?[nodes];
    }

    /// <summary>Raised when the last of the starting nodes is ready, or has failed.</summary>
    public event Action? Started;

    /// <summary>The primary. A test that sets another one disposes of the old one.</summary>
    public PostgresServer Database { get; set; }

    /// <summary>The standby database, or null if the cluster was started without one.</summary>
    public PostgresServer? Standby { get; }

    public NodeNetwork Network { get; }

    public int Users { get; }

    public int Count => _nodes.Length;

    /// <summary>Returns a running node. Nodes are numbered from 1.</summary>
    public Node this[int node] => _nodes[node - 1]
        ?? throw new InvalidOperationException($"node{node} does not run.");

    /// <param name="hasStandby">The database has a synchronous standby, and the nodes know both servers.</param>
    /// <param name="isLoopback">
    /// Runs the nodes on loopback: they can reach test programs, but cannot be isolated.
    /// </param>
    /// <param name="running">The number of nodes to start now. The default is all of them.</param>
    public static NodeCluster Start(
        int nodes, int users, Action<NodeSettings>? configure = null, bool hasStandby = false, bool isLoopback = false,
        int? running = null, Lease lease = Lease.Long)
    {
        NodeCluster cluster = new(nodes, users, hasStandby, isLoopback);
        try
        {
            foreach (NodeSettings settings in cluster._settings)
            {
                if (lease != Lease.Default)
                {
                    settings.Root["Cluster"]!["LeaseDuration"] = lease == Lease.Short ? "00:00:02.5" : "00:00:30";
                }

                configure?.Invoke(settings);
            }

            // The first node creates the users and is the oldest member. The others join in parallel, as pods do.
            cluster.StartNode(1);
            Parallel.For(2, (running ?? nodes) + 1, cluster.StartNode);
            cluster.WaitUntilBalanced();
            return cluster;
        }
        catch
        {
            cluster.Dispose();
            throw;
        }
    }

    public NodeSettings Settings(int node) => _settings[node - 1];

    /// <summary>
    /// Clients call this between messages. It slows them while a node is starting, because at full speed they would
    /// leave it almost no CPU time on two cores. They are at full speed again as soon as it is ready.
    /// </summary>
    public void PaceClient()
    {
        lock (_starts)
        {
            if (_starting > 0)
            {
                Monitor.Wait(_starts, Random.Shared.Next(1000, 3000));
            }
        }
    }

    public void StartNode(int node)
    {
        _nodes[node - 1]?.Dispose();
        CountStart(1);
        try
        {
            _nodes[node - 1] = Node.Start(Settings(node));
        }
        finally
        {
            CountStart(-1);
        }
    }

    public void Kill(int node) => this[node].KillNow();

    /// <summary>Returns any running node, or null if none is running.</summary>
    public Node? Any(int client)
    {
        Node[] running = [.. _nodes.OfType<Node>().Where(node => !node.HasExited)];
        return running.Length == 0 ? null : running[client % running.Length];
    }

    /// <summary>Returns the settings for a second node that has the same name as the first.</summary>
    public NodeSettings Twin(Workplace workplace)
    {
        NodeSettings twin = SettingsOf(1, (string)_settings[0].Root["Store"]!["ConnectionString"]!, workplace);
        twin.SeedUsers = 0;
        twin.Root["Cluster"]!["Endpoint"] = $"{Network.AddressOf(1)}:0";
        return twin;
    }

    /// <summary>Waits until the spool is empty.</summary>
    public void WaitUntilDelivered() => Until.True(
        () => Ask(Any(0)!, "queue").GetProperty("items").GetArrayLength() == 0,
        "the spool is empty",
        state: () => Any(0)!.Admin("queue", "list"));

    /// <summary>
    /// Waits until every shard is owned by a node that is up, and the nodes' numbers of shard groups differ by at most
    /// one.
    /// </summary>
    public void WaitUntilBalanced(int via = 1) => Until.True(
        () =>
        {
            int[] shares = [.. Status(via).GetProperty("nodes").EnumerateArray()
                .Where(node => node.GetProperty("state").GetString() == "up")
                .Select(node => node.GetProperty("shards").GetInt32())];
            return shares.Sum() == 1024 && shares.Length == _nodes.Count(node => node is { HasExited: false })
                && shares.Max() - shares.Min() <= 8;
        },
        "the shards are spread over all nodes",
        state: () => string.Join('\n', (string[])
        [
            Admin(via, "cluster", "status"),
            .. _nodes.OfType<Node>().Select(node => $"-- {string.Concat(node.LogForFailure().TakeLast(4000))}"),
        ]));

    /// <summary>Returns the cluster status from one node, as "cluster status --json" prints it.</summary>
    public JsonElement Status(int via) => Ask(this[via], "cluster");

    public string StateOf(int node, int via) => Status(via).GetProperty("nodes").EnumerateArray()
        .First(row => row.GetProperty("name").GetString() == NameOf(node)).GetProperty("state").GetString()!;

    /// <summary>Returns the number of the node that owns the user's mailbox, according to the database.</summary>
    public int HomeOf(int user)
    {
        object? account = Execute($"SELECT id FROM account WHERE folded = '{Node.User(user).Split('@')[0]}'");
        return OwnerOf(ShardId.Of(new AccountId((long)account!).Mailbox));
    }

    public int OwnerOf(ShardId shard)
    {
        object? name = Execute(
            "SELECT node.name FROM shard JOIN node ON node.id = shard.owner "
                + $"WHERE shard.cell = {shard.Cell} AND shard.number = {shard.Number}");
        return Enumerable.Range(1, Count).Single(node => NameOf(node) == (string)name!);
    }

    /// <summary>Runs SQL in the cluster's database, and returns the first value of its result.</summary>
    public object? Execute(string statement) => Database.ExecuteAsync(
        statement, new NpgsqlConnectionStringBuilder((string)Settings(1).Root["Store"]!["ConnectionString"]!).Database!)
        .GetAwaiter().GetResult();

    public string Admin(int via, params string[] words) => this[via].Admin(words);

    public static string NameOf(int node) =>
        string.Create(CultureInfo.InvariantCulture, $"mx{node}.example.test");

    public void Dispose()
    {
        Network.Heal();
        Task.WaitAll(_nodes.OfType<Node>().Select(
            node => Task.Factory.StartNew(node.Dispose, TaskCreationOptions.LongRunning)));
        Standby?.Dispose();
        Database.Dispose();
        Network.Dispose();
        foreach (Workplace place in _places)
        {
            place.Dispose();
        }

        _workplace.Dispose();
    }

    private void CountStart(int change)
    {
        lock (_starts)
        {
            _starting += change;
            if (_starting == 0)
            {
                Started?.Invoke();
                Monitor.PulseAll(_starts);
            }
        }
    }

    private JsonElement Ask(Node node, string path)
    {
        using HttpRequestMessage request = new(HttpMethod.Get, new Uri(node.Http, $"admin/v1/{path}"));
        request.Headers.Authorization = new("Bearer", File.ReadAllText(_workplace.File("admin.token")).Trim());
        using HttpResponseMessage response = Http.Send(request, TestContext.Current.CancellationToken);
        response.EnsureSuccessStatusCode();
        using JsonDocument document = JsonDocument.Parse(response.Content.ReadAsStream());
        return document.RootElement.Clone();
    }

    private NodeSettings SettingsOf(int node, string connection, Workplace place)
    {
        string address = Network.AddressOf(node);
        // On loopback, other programs may hold the port. In a private namespace it is always free.
        int port = Network.CanCut ? 7000 : FreePort.Reserve();
        NodeSettings settings = new(place)
        {
            SeedUsers = node == 1 ? Users : 0,
            Wrapper = Network.WrapperOf(node),
            // These nodes live for a minute and share two cores, and the program's early JIT optimization would take a
            // quarter of both. The values are hexadecimal: 100 ms and 8,192 calls. Profiling would not pay off either.
            Environment =
            {
                ["DOTNET_TC_CallCountingDelayMs"] = "64",
                ["DOTNET_TC_CallCountThreshold"] = "2000",
                ["DOTNET_TieredPGO"] = "0",
            },
        };
        settings.Root["Node"]!["Name"] = NameOf(node);
        settings.Root["Node"]!["AdvertisedAddress"] = $"{address}:{port}";
        settings.Root["Store"] = new System.Text.Json.Nodes.JsonObject
        {
            ["Kind"] = "PostgreSql",
            ["ConnectionString"] = connection,
        };
        settings.Root["Cluster"] = new System.Text.Json.Nodes.JsonObject { ["Endpoint"] = $"{address}:{port}" };
        settings.Root["Http"]!["Endpoint"] = $"{address}:0";
        settings.Root["Http"]!["AdminTokenFile"] = _workplace.File("admin.token");
        foreach (string section in (string[])["Smtp", "Pop3"])
        {
            foreach (var binding in settings.Root[section]!["Bindings"]!.AsArray())
            {
                binding!["Endpoint"] = $"{address}:0";
            }
        }

        return settings;
    }
}
