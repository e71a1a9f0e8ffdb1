using MailCluster.Storage.Postgres;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>Counts the round trips of the job that deletes bodies.</summary>
public sealed class PostgresSweepTests : IAsyncLifetime
{
    private const string Chunks = "INSERT INTO body_chunk SELECT id, sequence, 'x' FROM pieces";

    private static readonly Dictionary<string, string> Inserts = new()
    {
        ["unreferenced"] = $"""
            INSERT INTO body (id, head, octets, chunks) SELECT id, 'x', count(*) + 1, count(*) FROM pieces GROUP BY id;
            INSERT INTO unreferenced (body, since) SELECT DISTINCT id, -id FROM pieces; {Chunks}
            """,
        ["staged"] = $"""
            INSERT INTO staged (body, chunks, octets, since) SELECT id, count(*), count(*), -id FROM pieces GROUP BY id;
            {Chunks}
            """,
        ["sealed"] = """
            INSERT INTO loose_object (name, state, since) SELECT DISTINCT 'db/' || id, 2, -id FROM pieces;
            INSERT INTO sealed_frame SELECT 'db/' || id, sequence, 'x' FROM pieces
            """,
    };

    private readonly PostgresEngine _engine = new();
    private readonly PostgresProxy _proxy = new(PostgresServer.Shared.Port);
    private PostgresMailStore _store = null!;

    public static TheoryData<string> Kinds => [.. Inserts.Keys];

    public async ValueTask InitializeAsync()
    {
        _engine.Route = _proxy.Through;
        _engine.Configure = options => options with { RunsOwnJobs = false };
        _store = await _engine.OpenPostgresAsync(TimeProvider.System);
    }

    public async ValueTask DisposeAsync()
    {
        await _store.DisposeAsync();
        _engine.Dispose();
        _proxy.Dispose();
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Sixty_bodies_take_as_many_round_trips_as_one(string kind)
    {
        await AddAsync(kind, bodies: 1, pieces: 2);
        var ofOne = await CountBatchAsync();
        await AddAsync(kind, bodies: 60, pieces: 2);
        var ofSixty = await CountBatchAsync();

        Assert.Equal("0 bodies, 0 pieces", await LeftAsync());
        Assert.InRange(ofOne, 1, 17);
        Assert.Equal(ofOne, ofSixty);
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_batch_deletes_256_pieces_and_keeps_the_bodies_that_have_more(string kind)
    {
        await AddAsync(kind, bodies: 3, pieces: 300);

        foreach (var left in (string[])["3 bodies, 644", "2 bodies, 388", "1 bodies, 132", "0 bodies, 0"])
        {
            await CountBatchAsync();
            Assert.Equal($"{left} pieces", await LeftAsync());
        }
    }

    private async Task AddAsync(string kind, int bodies, int pieces) => await _engine.ExecuteAsync($"""
        CREATE TEMPORARY TABLE pieces ON COMMIT DROP AS
        SELECT id, sequence FROM generate_series(1, {bodies}) id, generate_series(1, {pieces}) sequence;
        {Inserts[kind]}
        """);

    private Task<object?> LeftAsync() => _engine.ExecuteAsync("""
        SELECT (SELECT count(*) FROM body) + (SELECT count(*) FROM staged) + (SELECT count(*) FROM loose_object)
            || ' bodies, ' || (SELECT count(*) FROM body_chunk) + (SELECT count(*) FROM sealed_frame) || ' pieces'
        """);

    /// <summary>Counts only transactions, because the store's health check runs meanwhile.</summary>
    private async Task<int> CountBatchAsync()
    {
        var job = _store.Sweeper.Jobs.Single(one => one.Name == "unused-bodies");
        var trips = await _proxy.RecordAsync(() => job.Batch("", TestContext.Current.CancellationToken));
        return trips.Count(trip => trip.Opening.Sql.Contains("BEGIN", StringComparison.Ordinal));
    }
}
