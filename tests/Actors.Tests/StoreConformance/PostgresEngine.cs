using System.Collections.Concurrent;
using System.Globalization;
using System.Text.Json;
using MailCluster.Actors.Cluster.Wire;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;
using MailCluster.Storage.Postgres;
using MailCluster.Testing;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>
/// A PostgreSQL store with its own database on the assembly's server. A crash terminates the node's connections on the
/// server, as a node's death does. The next open is a new incarnation, and the previous one is fenced.
/// </summary>
public sealed class PostgresEngine : IStoreEngine
{
    // The test machine may be busy, so a slow server must not be treated as unavailable.
    private static readonly PostgresStoreOptions Patient = new() { Silence = TimeSpan.FromSeconds(30) };

    private readonly QuietMeters _meters = new();
    private readonly PostgresServer? _server;
    private string? _connection;
    private NodePeer _node;

    /// <param name="server">The server to use, or null for the assembly's shared one.</param>
    public PostgresEngine(PostgresServer? server = null)
    {
        Assert.SkipWhen(PostgresServer.Missing is not null, PostgresServer.Missing ?? "");
        _server = server;
    }

    public PostgresServer Server => _server ?? PostgresServer.Shared;

    public long NativeOctets => 0;

    public Func<PostgresStoreOptions, PostgresStoreOptions> Configure { get; set; } = options => options;

    /// <summary>Rewrites the connection string, for example to go through a proxy.</summary>
    public Func<string, string> Route { get; set; } = connection => connection;

    /// <summary>The store's log messages.</summary>
    public CollectedLog Log { get; } = new();

    /// <summary>The incarnation that last opened the store.</summary>
    public NodePeer Node => _node;

    public string ColumnsQuery =>
        "SELECT table_name || '.' || column_name FROM information_schema.columns WHERE table_schema = current_schema";

    public async Task<string> ConnectionAsync() => _connection ??= await MigratedStore.NewDatabaseAsync(Server);

    public async Task<IMailStore> OpenAsync(TimeProvider time) => await OpenPostgresAsync(time);

    /// <param name="node">The node's name. Using a name again restarts that node.</param>
    public async Task<PostgresMailStore> OpenPostgresAsync(TimeProvider time, string node = "a")
    {
        var database = await PostgresDatabase.OpenAsync(
            Route(await ConnectionAsync()), time, NullLoggerFactory.Instance, CancellationToken.None);
        _node = await JoinAsync(node);
        return await PostgresMailStore.OpenAsync(
            database, _node, Configure(Patient), time, Log, _meters,
            CancellationToken.None);
    }

    /// <summary>Registers a node as up, as membership would.</summary>
    public async Task<NodePeer> JoinAsync(string name, int wireVersion = WireFrames.Version)
    {
        await using var source = PostgresServer.SourceOf(await ConnectionAsync());
        await using var join = source.CreateCommand(
            "INSERT INTO node (name, incarnation, address, state, lease_until, version, wire_version) "
            + "VALUES ($1, nextval('incarnation'), '127.0.0.1:1', 1, now() + interval '1 hour', 'test', $2) "
            + "ON CONFLICT (name) DO UPDATE SET incarnation = EXCLUDED.incarnation, state = 1 "
            + "RETURNING id, incarnation");
        join.Parameters.Add(new NpgsqlParameter { Value = name });
        join.Parameters.Add(new NpgsqlParameter { Value = wireVersion });
        await using var row = await join.ExecuteReaderAsync();
        await row.ReadAsync();
        return new NodePeer(new NodeId(row.GetInt32(0)), new Incarnation(row.GetInt64(1)));
    }

    /// <summary>Runs one statement directly in the database, bypassing the store.</summary>
    public async Task<object?> ExecuteAsync(string statement)
    {
        var target = new NpgsqlConnectionStringBuilder(await ConnectionAsync());
        return await Server.ExecuteAsync(statement, target.Database!);
    }

    public async Task<string[]> QueryAsync(string sql)
    {
        await using var source = PostgresServer.SourceOf(await ConnectionAsync());
        await using var connection = await source.OpenConnectionAsync();
        return
        [
            .. await Sql.ListAsync(
                connection, sql, row => Convert.ToString(row.GetValue(0), CultureInfo.InvariantCulture)!, default),
        ];
    }

    public void Crash()
    {
        var database = new NpgsqlConnectionStringBuilder(_connection!).Database;
        var name = PostgresMailStore.ApplicationName(_node);
        _ = Server.ExecuteAsync(
            "SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity "
            + $"WHERE datname = '{database}' AND application_name = '{name}'").GetAwaiter().GetResult();
        _ = Server.ExecuteAsync(
            $"UPDATE node SET incarnation = nextval('incarnation') WHERE id = {Id()}", database!)
            .GetAwaiter().GetResult();
    }

    public Task RewindAsync(string migration) => OldSchema.ReplacePostgresAsync(this, migration);

    public Task<int> SweepAsync(IMailStore store) =>
        ((PostgresMailStore)store).Sweeper.SweepAsync(CancellationToken.None);

    /// <summary>
    /// Returns the number of rows that the steps of the statement's generic plan produce or filter out.
    /// </summary>
    public async Task<long> CostAsync(string sql, params object[] values)
    {
        var types = string.Join(", ", values.Select(value => value is string ? "text" : "bigint"));
        var literals = string.Join(", ", values.Select(value => FormattableString.Invariant($"'{value}'")));
        var plan = (string)(await ExecuteAsync(
            $"SET plan_cache_mode = force_generic_plan; PREPARE cost ({types}) AS {sql}; "
            + $"EXPLAIN (ANALYZE, TIMING OFF, FORMAT JSON) EXECUTE cost ({literals})"))!;
        using var document = JsonDocument.Parse(plan);
        return Rows(document.RootElement[0].GetProperty("Plan"));

        static long Rows(JsonElement node)
        {
            var rows = Of(node, "Actual Rows") + Of(node, "Rows Removed by Filter")
                + Of(node, "Rows Removed by Index Recheck") + 1;
            return (long)(rows * Of(node, "Actual Loops"))
                + (node.TryGetProperty("Plans", out var plans) ? plans.EnumerateArray().Sum(Rows) : 0);
        }

        static double Of(JsonElement node, string name) =>
            node.TryGetProperty(name, out var value) ? value.GetDouble() : 0;
    }

    public void Dispose()
    {
        _meters.Dispose();
        if (_connection is not null)
        {
            var database = new NpgsqlConnectionStringBuilder(_connection).Database;
            NpgsqlConnection.ClearAllPools();
            if (Server.Processes.Count > 0)
            {
                _ = Server.ExecuteAsync($"DROP DATABASE IF EXISTS {database} WITH (FORCE)").GetAwaiter().GetResult();
            }
        }
    }

    private string Id() => _node.Id.Value.ToString(CultureInfo.InvariantCulture);
}

/// <summary>Collects log lines for the failure message of a test.</summary>
public sealed class CollectedLog : ILoggerFactory, ILogger
{
    private readonly ConcurrentQueue<string> _lines = [];

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider)
    {
    }

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Information;

    public void Log<TState>(
        LogLevel logLevel, EventId eventId, TState state, Exception? exception,
        Func<TState, Exception?, string> formatter) =>
        _lines.Enqueue($"{logLevel}: {formatter(state, exception)} {exception}");

    public void Dispose()
    {
    }

    public override string ToString() => string.Join('\n', _lines);
}
