using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using Npgsql;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

public sealed class PostgresTextIndexTests() : TextIndexSuite(new PostgresEngine())
{
    [Fact]
    public async Task No_setting_of_the_server_leaves_matches_out_or_passes_the_index_over()
    {
        var (alice, engine) = (await Store.AddUserAsync(), (PostgresEngine)Engine);
        var bodies = await DeliverAsync(500, alice);
        await AddAsync(alice, [.. bodies.Select(body => (body, "hello"))]);
        await engine.ExecuteAsync("VACUUM ANALYZE indexed_text");
        await engine.ExecuteAsync(
            "DO $$ BEGIN EXECUTE format('ALTER DATABASE %1$I SET gin_fuzzy_search_limit = 1; "
            + "ALTER DATABASE %1$I SET enable_bitmapscan = off', current_database()); END $$");

        // A search that scans the rows instead of using the index would call this function.
        await engine.ExecuteAsync(
            "CREATE OR REPLACE FUNCTION text_tokens(mailbox bigint, terms bytea) RETURNS tsvector "
            + "LANGUAGE plpgsql IMMUTABLE STRICT COST 10000 AS 'BEGIN RAISE division_by_zero; END'");
        await CrashAsync();
        Assert.Equal([IndexVerdict.Candidate], (await FindAsync(alice, "hello", bodies)).Distinct());
    }

    [Fact]
    public async Task Indexing_holds_up_no_change_of_its_tenant_and_a_purge_waits_only_for_writes_under_way()
    {
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(2, alice);
        await using var holder = await BeginAsync($"SELECT FROM body WHERE id = {bodies[0].Value} FOR UPDATE");
        var early = Store.TextIndex.AddAsync(alice, [Hello(bodies[0])], Token);
        await UntilWaitingAsync(early);

        await SetIndexAsync(isOn: false);
        var purge = Store.Tenants.ForgetWordsAsync((await Store.Tenants.FindAsync("demo", Token))!.Id, Token);
        await UntilWaitingAsync(early, purge);
        var late = Store.TextIndex.AddAsync(alice, [Hello(bodies[1])], Token);
        await UntilWaitingAsync(early, purge, late);

        await holder.CloseAsync();
        Assert.True(await early);
        await purge;
        Assert.False(await late);
        Assert.Equal([IndexVerdict.NotIndexed], (await FindAsync(alice, "hello", bodies)).Distinct());
    }

    [Fact]
    public async Task Two_nodes_index_the_same_messages_at_once_in_opposite_orders()
    {
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(64, alice);
        await using var other = await ((PostgresEngine)Engine).OpenPostgresAsync(Time, "b");

        // Block both at a row in the middle, where each would hold rows that the other needs next.
        await using var holder = await BeginAsync(
            $"INSERT INTO indexed_text VALUES ({alice.Value}, {bodies[32].Value}, '', 1)");
        var forwards = Store.TextIndex.AddAsync(alice, [.. bodies.Select(Hello)], Token);
        var backwards = other.TextIndex.AddAsync(alice, [.. bodies.Select(Hello).Reverse()], Token);
        await UntilWaitingAsync(forwards, backwards);

        await holder.CloseAsync();
        Assert.True(await forwards);
        Assert.True(await backwards);
        Assert.Equal([IndexVerdict.Candidate], (await FindAsync(alice, "hello", bodies)).Distinct());
        Assert.Equal([IndexVerdict.RuledOut], (await FindAsync(alice, "world", bodies)).Distinct());
    }

    [Fact]
    public async Task Terms_from_a_node_that_is_not_upgraded_are_discarded()
    {
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(1, alice);

        await RunSqlAsync(FormattableString.Invariant(
            $"INSERT INTO indexed_text (mailbox, body, terms) VALUES ({alice.Value}, {bodies[0].Value}, 'abc')"));

        Assert.Equal([IndexVerdict.NotIndexed], await FindAsync(alice, "hello", bodies));
        await AddAsync(alice, (bodies[0], "hello"));
        Assert.Equal([IndexVerdict.Candidate], await FindAsync(alice, "hello", bodies));
    }

    protected override Task UndoIndexAsync(string statement) => RunSqlAsync(OldSpool.UndoPostgresIndex + statement);

    protected override Task RunSqlAsync(string statements) => ((PostgresEngine)Engine).ExecuteAsync(statements);

    private static IndexedText Hello(BodyId body) => new(body, TextTerms.Of(["hello"]));

    /// <summary>Begins a transaction that holds the statement's locks until it is closed and rolled back.</summary>
    private async Task<NpgsqlConnection> BeginAsync(FormattableString statement)
    {
        var connection = new NpgsqlConnection(
            new NpgsqlConnectionStringBuilder(await ((PostgresEngine)Engine).ConnectionAsync()) { Pooling = false }
                .ConnectionString);
        await connection.OpenAsync(Token);
        await using var begin = new NpgsqlCommand("BEGIN; " + FormattableString.Invariant(statement), connection);
        await begin.ExecuteNonQueryAsync(Token);
        return connection;
    }

    /// <summary>Completes when all of the tasks are waiting for a database lock.</summary>
    private Task UntilWaitingAsync(params Task[] tasks) => PostgresFenceTests.WaitAsync(async () =>
    {
        Assert.DoesNotContain(tasks, task => task.IsCompleted);
        return tasks.Length <= (long)(await ((PostgresEngine)Engine).ExecuteAsync(
            "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() "
            + "AND wait_event IN ('advisory', 'transactionid', 'tuple')"))!;
    });
}
