using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores.Mailboxes;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Mailboxes;

public sealed class SqliteTextIndexTests() : TextIndexSuite(new SqliteEngine())
{
    [Fact]
    [Trait("Tier", "full")]
    public async Task Writes_are_merged_and_the_sweeper_frees_what_removed_rows_took()
    {
        var (alice, random) = (await Store.AddUserAsync(), new Random(TestSeed.Get()));
        foreach (var body in await DeliverAsync(60, alice))
        {
            await AddAsync(alice, (body, random.GetString("abcdefghijklmnopqrstuvwxyz", 3000)));
        }

        Assert.InRange(Scalar("SELECT count(DISTINCT segid) FROM text_index_idx"), 1, 9);
        Assert.Equal(1, Scalar("SELECT quick_check = 'ok' FROM pragma_quick_check"));

        await Store.Tenants.ForgetWordsAsync((await Store.Tenants.FindAsync("demo", Token))!.Id, Token);
        await Engine.SweepAsync(Store);
        Assert.InRange(Scalar("SELECT sum(length(block)) FROM text_index_data"), 0, 200);
        Assert.Equal(1, Scalar("SELECT integrity_check = 'ok' FROM pragma_integrity_check"));
    }

    [Fact]
    public async Task A_sweep_with_nothing_to_purge_writes_nothing_and_looks_at_the_messages_only_once()
    {
        await DeliverAsync(3, await Store.AddUserAsync());
        using var database = Open();
        var engine = new CountedReads(database);
        var purge = new TextIndexPurge(engine);
        await purge.SweepAsync(Token);
        Assert.Equal(1, engine.Reads);

        await SetIndexAsync(isOn: false);
        await purge.SweepAsync(Token);
        var before = engine.Reads;
        await purge.SweepAsync(Token);

        // There is one read each for the tenants, the users and the removed users.
        Assert.Equal(before + 3, engine.Reads);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task The_matches_of_a_large_mailbox_are_listed_once()
    {
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(17_000, alice);
        await AddAsync(alice, [.. bodies.Select(body => (body, "yes"))]);
        using var database = Open();
        var engine = new CountedReads(database);
        var verdicts = await new SqliteTextIndex(engine).FindAsync(alice, TermQuery.Of("yes"), bodies, Token);
        Assert.Equal([IndexVerdict.Candidate], verdicts.Distinct());
        Assert.Equal(1, engine.Reads);
    }

    [Fact]
    public async Task The_upgrade_discards_the_terms_and_structures_of_the_old_decoder()
    {
        const CachedText oldStructure = (CachedText)11;
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(1, alice);
        await AddAsync(alice, (bodies[0], "garbage"));
        await Store.MessageCache.WriteAsync([new(bodies[0], oldStructure, [1])], Token);
        var storage = typeof(TextIndexPurge).Assembly;
        using var migration = new StreamReader(storage.GetManifestResourceStream(
            storage.GetManifestResourceNames().Single(name =>
                name.StartsWith("Sqlite", StringComparison.Ordinal)
                && name.EndsWith("messages_decoded_anew.sql", StringComparison.Ordinal)))!);

        await RunSqlAsync(await migration.ReadToEndAsync(Token));

        Assert.Empty(await Store.MessageCache.ReadAsync(oldStructure, bodies, Token));
        Assert.Equal([IndexVerdict.NotIndexed], await FindAsync(alice, "text", bodies));
        await AddAsync(alice, (bodies[0], "text"));
        Assert.Equal([IndexVerdict.Candidate], await FindAsync(alice, "text", bodies));
        Assert.Equal([IndexVerdict.RuledOut], await FindAsync(alice, "garbage", bodies));
    }

    protected override Task RunSqlAsync(string statements)
    {
        using var database = Open();
        database.Execute(statements);
        return Task.CompletedTask;
    }

    private Database Open() => Database.Open(
        Path.Combine(((SqliteEngine)Engine).DataDirectory, "mailcluster.db"), create: false, 64,
        TimeSpan.FromSeconds(10));

    private long Scalar(string sql)
    {
        using var database = Open();
        return database.Scalar(sql);
    }

    /// <summary>Counts the reads, and refuses to write.</summary>
    private sealed class CountedReads(Database database) : ISqlEngine
    {
        public event Action<ImmutableArray<Notice>> Noticed
        {
            add => throw new NotSupportedException();
            remove => throw new NotSupportedException();
        }

        public int Reads { get; private set; }

        public ValueTask<T> ReadAsync<T>(Func<ISqlSession, ValueTask<T>> read, CancellationToken cancellationToken)
        {
            Reads++;
            return read(new SqliteQueries(database));
        }

        public Task<T> WriteAsync<T>(Func<ISqlSession, ValueTask<T>> write, CancellationToken cancellationToken) =>
            throw new NotSupportedException();

        public Task<T> ChangeAsync<T>(
            DirectoryScope scope, Func<ISqlSession, ValueTask<T>> change, Func<T, ChangeNotice> notice,
            CancellationToken cancellationToken) =>
            throw new NotSupportedException();
    }
}
