using System.Text.Json.Nodes;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Text;
using MailCluster.Storage.Postgres.FullText;
using Npgsql;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Mailboxes;

public sealed class PostgresTextIndexTests() : TextIndexSuite(new PostgresEngine())
{
    private const string Rows =
        "SELECT (SELECT count(*) FROM indexed_text) || ' pending, ' || (SELECT count(*) FROM text_segment) "
        + "|| ' segments, ' || (SELECT count(*) FROM text_part) || ' parts'";

    [Fact]
    public async Task Verdicts_stay_the_same_when_entries_are_packed_and_rebuilt_and_on_another_node()
    {
        var (alice, random) = (await Store.AddUserAsync(), new Random(TestSeed.Get(58)));
        var bodies = await DeliverAsync(Segment.SlotsMax, alice);
        string[] texts = [.. bodies.Select(_ => random.GetString("abcdefgh東京都", random.Next(200)))];
        texts[1] = random.GetString("abcdefghijklmnopqrstuvwxyz", 20_000);
        texts[2] = string.Concat(Enumerable.Range(0, 40_000).Select(_ => (char)random.Next(0x4E00, 0x9000)));
        TermQuery[] queries =
        [
            .. Enumerable.Range(0, 20).Select(
                _ => TermQuery.Of(random.GetString("abcdefgh", 3)).And(TermQuery.Of(random.GetString("東京都", 2)))
                    .Or(TermQuery.Of(random.GetString("abcdefghxyz", 4)))),
        ];
        await AddAsync(alice, [.. bodies.Zip(texts).Skip(1)]);
        var expected = await VerdictsAsync(Store);
        Assert.Equal([IndexVerdict.Candidate, IndexVerdict.RuledOut], expected.Distinct().Order());

        await AddAsync(alice, (bodies[0], "confidential"));
        await AddAsync(alice, (bodies[5], "This body is in the segment already."));
        Assert.Equal(["0 pending, 1 segments, 128 parts"], await Engine.QueryAsync(Rows));
        await using (var other = await ((PostgresEngine)Engine).OpenPostgresAsync(Time, "b"))
        {
            Assert.Equal(expected, await VerdictsAsync(other));
        }

        await Store.CommitAsync(StoreSteps.Removal(alice, 2000, 1));
        await SweepAfterAsync(TimeSpan.FromDays(2));
        Assert.Equal([IndexVerdict.NotIndexed], await FindAsync(alice, "confidential", bodies[0]));
        Assert.Equal(["0 pending, 1 segments, 128 parts"], await Engine.QueryAsync(Rows));
        Assert.Equal(expected, await VerdictsAsync(Store));

        await SweepAfterAsync(TextIndexSweeper.TermsKeptFor);
        Assert.Equal(["1023 pending, 0 segments, 0 parts"], await Engine.QueryAsync(Rows));
        Assert.Equal(expected, await VerdictsAsync(Store));

        async Task<List<IndexVerdict>> VerdictsAsync(IMailStore store)
        {
            var verdicts = new List<IndexVerdict>();
            foreach (var query in queries)
            {
                verdicts.AddRange(await store.TextIndex.FindAsync(alice, query, bodies[1..], Token));
            }

            return verdicts;
        }
    }

    [Fact]
    public async Task A_damaged_segment_rules_nothing_out_and_purge_and_erasure_leave_no_segment()
    {
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(Segment.SlotsMax, alice);
        foreach (var damage in (string[])[
            "UPDATE text_part SET image = set_byte(image, 50, 255 - get_byte(image, 50))",
            "UPDATE text_part SET image = substr(image, 1, 50)", "DELETE FROM text_part"])
        {
            await FillAsync();
            await RunSqlAsync(damage);
            Assert.Equal([IndexVerdict.NotIndexed], (await FindAsync(alice, "hello", bodies)).Distinct());
        }

        await FillAsync();
        await SetIndexAsync(isOn: false);
        await Engine.SweepAsync(Store);
        Assert.Equal(["0 pending, 0 segments, 0 parts"], await Engine.QueryAsync(Rows));

        await SetIndexAsync(isOn: true);
        await FillAsync();
        await Store.Directory.RemoveAccountAsync("alice", "example.test", Token);
        await Store.Removed.EraseAccountsAsync("alice", "example.test", Token);
        Assert.Equal(["0 pending, 0 segments, 0 parts"], await Engine.QueryAsync(Rows));

        async Task FillAsync()
        {
            Assert.True(await Store.TextIndex.AddAsync(alice, [.. bodies.Select(Hello)], Token));
            Assert.Equal(["0 pending, 1 segments, 128 parts"], await Engine.QueryAsync(Rows));
            Assert.Equal([IndexVerdict.Candidate], (await FindAsync(alice, "hello", bodies)).Distinct());
        }
    }

    [Fact]
    public async Task The_longest_text_writes_less_than_20_KB_of_WAL_after_a_checkpoint()
    {
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(200, alice);
        await AddAsync(alice, [.. bodies.Skip(1).Select(body => (body, "hello"))]);
        var terms = Convert.ToHexString(TermSet.Encode(Enumerable.Range(1, TextTerms.Most).Select(TermSet.Fold)));

        // Other tests share the server, so the WAL position would count their writes too.
        await RunSqlAsync("CHECKPOINT");
        var plan = await ((PostgresEngine)Engine).ExecuteAsync(
            "EXPLAIN (ANALYZE, WAL, FORMAT JSON) INSERT INTO indexed_text "
            + FormattableString.Invariant($"VALUES ({alice.Value}, {bodies[0].Value}, '\\x{terms}')"));

        Assert.InRange(JsonNode.Parse((string)plan!)![0]!["Plan"]!["WAL Bytes"]!.GetValue<int>(), 7680, 20_000);
    }

    [Fact]
    public async Task Indexing_holds_up_no_change_of_its_tenant_and_a_purge_waits_only_for_writes_under_way()
    {
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(2, alice);
        await using var holder = await BeginAsync(
            $"INSERT INTO indexed_text VALUES ({alice.Value}, {bodies[0].Value}, '')");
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

        // Block the first at a row in the middle, where it holds rows that the other needs.
        await using var holder = await BeginAsync(
            $"INSERT INTO indexed_text VALUES ({alice.Value}, {bodies[32].Value}, '')");
        var forwards = Store.TextIndex.AddAsync(alice, [.. bodies.Select(Hello)], Token);
        var backwards = other.TextIndex.AddAsync(alice, [.. bodies.Select(Hello).Reverse()], Token);
        await UntilWaitingAsync(forwards, backwards);

        await holder.CloseAsync();
        Assert.True(await forwards);
        Assert.True(await backwards);
        Assert.Equal([IndexVerdict.Candidate], (await FindAsync(alice, "hello", bodies)).Distinct());
        Assert.Equal([IndexVerdict.RuledOut], (await FindAsync(alice, "world", bodies)).Distinct());
    }

    protected override Task RunSqlAsync(string statements) => ((PostgresEngine)Engine).ExecuteAsync(statements);

    private static IndexedText Hello(BodyId body) => new(body, TextTerms.Of(["hello"]));

    private async Task SweepAfterAsync(TimeSpan delay)
    {
        Time.Move(delay);
        await Engine.SweepAsync(Store);
    }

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
