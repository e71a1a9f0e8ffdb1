using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Text;
using MailCluster.Storage.Postgres.FullText;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores.Mailboxes;
using Xunit;
using static MailCluster.Actors.Storage.IndexVerdict;

namespace MailCluster.Actors.Tests.StoreConformance.Mailboxes;

/// <summary>Tests every store's full-text index.</summary>
public abstract class TextIndexSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private long _number;

    [Fact]
    public async Task The_index_is_per_mailbox_and_survives_a_crash()
    {
        var (alice, bob) = (await Store.AddUserAsync(), await Store.AddUserAsync("bob"));
        var bodies = await DeliverAsync(4, alice, bob);
        await AddAsync(alice, (bodies[0], "a Harpsichord"), (bodies[2], "東京都庁"), (bodies[3], ""));
        await AddAsync(alice, (bodies[0], "what is there stays"), (bodies[0], "also within one write"));
        await AddAsync(bob, (bodies[2], "harpsichords"));
        await CrashAsync();

        Assert.Equal([Candidate, NotIndexed, RuledOut, RuledOut], await FindAsync(alice, "PSICH", bodies));
        Assert.Equal([NotIndexed, NotIndexed, Candidate, NotIndexed], await FindAsync(bob, "PSICH", bodies));
        Assert.Equal(
            [NotIndexed, Candidate, RuledOut, Candidate],
            await FindAsync(alice, "都庁", new(999_999), bodies[2], bodies[0], bodies[2]));
        Assert.Empty(await FindAsync(alice, "nothing"));
    }

    [Fact]
    public async Task The_index_never_excludes_a_match_during_concurrent_additions()
    {
        var seed = TestSeed.Get();
        var random = new Random(seed);
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(200, alice);
        string[] texts = [.. bodies.Select(_ => random.GetString("abcdEFéÉжЖ '\"\\&|\0\n東京都😀", random.Next(300)))];
        foreach (var some in bodies.Zip(texts).Chunk(5))
        {
            var adding = AddAsync(alice, some);
            for (var run = 0; run < 5; run++)
            {
                var (one, other, third) = (Part(), Part(), Part());
                var query = TermQuery.Of(one).Or(TermQuery.Of(other).And(TermQuery.Of(third)));
                var verdicts = query.IsAny ? [] : await Store.TextIndex.FindAsync(alice, query, bodies, Token);
                Assert.False(
                    texts.Zip(verdicts).Any(each => each.Second == RuledOut
                        && (Has(each.First, one) || (Has(each.First, other) && Has(each.First, third)))),
                    $"MAILCLUSTER_SEED={seed}");
            }

            await adding;
        }

        Assert.All(await FindAsync(alice, "xyz", bodies), verdict => Assert.Equal(RuledOut, verdict));

        static bool Has(string text, string part) => text.Contains(part, StringComparison.OrdinalIgnoreCase);

        string Part()
        {
            var text = texts[random.Next(texts.Length)];
            return string.Concat(text.Skip(random.Next(text.Length)).Take(random.Next(2, 7))).ToLowerInvariant();
        }
    }

    [Fact]
    public async Task The_longest_text_and_the_widest_search_fit_and_a_longer_text_is_always_a_candidate()
    {
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(3, alice);
        await AddAsync(alice, (bodies[0], "63 is one of many words"));

        // PostgreSQL folds terms, so the longest text avoids those that fold like a term that every alternative has.
        var shared = TermSet.Fold(TextTerms.Of(["rds"])[0]);
        var longest = Enumerable.Range(1, TextTerms.Most + 1).Where(term => TermSet.Fold(term) != shared);
        Assert.True(await Store.TextIndex.AddAsync(
            alice, [new(bodies[1], [.. longest.Take(TextTerms.Most)]), new(bodies[2], [TextTerms.TooMany])], Token));

        var widest = Enumerable.Range(0, TermQuery.AlternativesMost)
            .Select(at => TermQuery.Of($"{at} is one of many words")).Aggregate((all, word) => all.Or(word));
        Assert.Equal([Candidate, RuledOut, Candidate], await Store.TextIndex.FindAsync(alice, widest, bodies, Token));
    }

    [Fact]
    public async Task A_search_covers_all_of_a_large_mailbox()
    {
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(5000, alice);
        foreach (var some in bodies.Index().Where(each => each.Index % 4000 != 1).Chunk(2000))
        {
            await AddAsync(alice, [.. some.Select(each => (each.Item, each.Index % 3 == 0 ? "yes" : "not"))]);
        }

        Assert.Equal(
            bodies.Select((_, at) => at % 4000 == 1 ? NotIndexed : at % 3 == 0 ? Candidate : RuledOut),
            await FindAsync(alice, "yes", bodies));
    }

    [Fact]
    public async Task A_search_does_no_work_for_the_mail_of_others()
    {
        var (alice, bob) = (await Store.AddUserAsync(), await Store.AddUserAsync("bob"));
        await AddAsync(alice, [.. (await DeliverAsync(5, alice)).Select(body => (body, "the same"))]);
        var before = await CostAsync();
        await AddAsync(bob, [.. (await DeliverAsync(1000, bob)).Select(body => (body, "the same"))]);
        Assert.InRange(await CostAsync(), 1, before * 2);

        Task<long> CostAsync() => Engine is PostgresEngine
            ? Engine.CostAsync(PostgresTextIndex.ListPending, alice.Value, 0L, long.MaxValue)
            : Engine.CostAsync(
                TextIndexReader.Statement, alice.Value, 0L, long.MaxValue,
                TextIndexReader.ExpressionOf(alice, TermQuery.Of("same")));
    }

    [Fact]
    public async Task An_index_row_is_deleted_with_the_last_copy_or_with_the_mailbox()
    {
        var (alice, bob) = (await Store.AddUserAsync(), await Store.AddUserAsync("bob"));
        var carol = await Store.AddUserAsync("carol");
        var body = Assert.Single(await DeliverAsync(1, alice, alice, bob, carol));
        foreach (var mailbox in (MailboxId[])[alice, bob, carol])
        {
            await AddAsync(mailbox, (body, "hello"));
        }

        Assert.Equal([Candidate, Candidate, Candidate], await AfterRemovalAsync(alice, 1));
        Assert.Equal([NotIndexed, Candidate, Candidate], await AfterRemovalAsync(alice, 2));
        await AddAsync(alice, (body, "hello"));
        await Store.Directory.RemoveAccountAsync("carol", "example.test", Token);
        Assert.False(await Store.TextIndex.AddAsync(carol, [], Token));
        Assert.Equal([NotIndexed, Candidate, NotIndexed], await AfterSweepAsync());
        Assert.Equal([NotIndexed, NotIndexed, NotIndexed], await AfterRemovalAsync(bob, 3));

        // Even if the store reuses row ids, the next message must not inherit any terms.
        var next = Assert.Single(await DeliverAsync(1, bob));
        await AddAsync(bob, (body, "hello"), (next, "world"));
        Assert.Equal([NotIndexed, RuledOut], await FindAsync(bob, "hello", body, next));
        Assert.Equal([Candidate], await FindAsync(bob, "world", next));

        async Task<IndexVerdict[]> AfterRemovalAsync(MailboxId mailbox, long number)
        {
            Assert.Equal(
                CommitOutcome.Committed, await Store.CommitAsync(StoreSteps.Removal(mailbox, ++_number + 1, number)));
            return await AfterSweepAsync();
        }

        async Task<IndexVerdict[]> AfterSweepAsync()
        {
            Time.Move(TimeSpan.FromDays(2));
            await Engine.SweepAsync(Store);
            return [.. await FindAsync(alice, "hello", body), .. await FindAsync(bob, "hello", body),
                .. await FindAsync(carol, "hello", body)];
        }
    }

    [Fact]
    public async Task Disabling_the_index_for_one_tenant_does_not_affect_others()
    {
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(600, alice);
        Assert.True(await Store.Tenants.HasSearchIndexAsync(alice, Token));
        await AddAsync(alice, [.. bodies.Select(body => (body, "hello"))]);
        await Store.MessageCache.WriteAsync([new(bodies[0], CachedText.Envelope, [2])], Token);
        await Store.Tenants.AddAsync("another", new(HasSearchIndex: false), Token);
        await Store.Tenants.ForgetWordsAsync((await Store.Tenants.FindAsync("another", Token))!.Id, Token);
        Assert.Equal([Candidate], (await FindAsync(alice, "hello", bodies)).Distinct());

        await Store.Tenants.ChangeAsync("demo", terms => terms with { HasSearchIndex = false }, Token);
        await Store.Tenants.ForgetWordsAsync((await Store.Tenants.FindAsync("demo", Token))!.Id, Token);
        Assert.False(await Store.TextIndex.AddAsync(alice, [new(bodies[0], [1])], Token));
        await CrashAsync();
        Assert.False(await Store.Tenants.HasSearchIndexAsync(alice, Token));
        Assert.False((await Store.Tenants.FindAsync("demo", Token))!.Terms.HasSearchIndex);
        Assert.Equal([NotIndexed], (await FindAsync(alice, "hello", bodies)).Distinct());
        Assert.Single(await Store.MessageCache.ReadAsync(CachedText.Envelope, [bodies[0]], Token));
    }

    [Fact]
    public async Task The_sweeper_finishes_an_interrupted_purge_and_leaves_other_tenants_alone()
    {
        const CachedText signature = (CachedText)12;
        var (alice, bob) = (await Store.AddUserAsync(), await Store.AddUserAsync("bob"));
        var bodies = await DeliverAsync(TextIndexPurge.PageRows + 10, alice);
        var ofBob = await DeliverAsync(1, bob);
        await AddAsync(alice, [.. bodies.Select(body => (body, "hello"))]);
        BodyId[] signed = [bodies[0], bodies[^1], ofBob[0]];
        await Store.MessageCache.WriteAsync([.. signed.Select(body => new CachedOctets(body, signature, [1]))], Token);
        await Store.Tenants.AddAsync("another", new(HasSearchIndex: false), Token);
        await Engine.SweepAsync(Store);
        Assert.Equal([Candidate], (await FindAsync(alice, "hello", bodies)).Distinct());
        Assert.Equal(3, (await Store.MessageCache.ReadAsync(signature, signed, Token)).Length);

        await SetIndexAsync(isOn: false);
        await CrashAsync();
        await Engine.SweepAsync(Store);
        Assert.Equal([NotIndexed], (await FindAsync(alice, "hello", bodies)).Distinct());
        Assert.Empty(await Store.MessageCache.ReadAsync(signature, signed, Token));

        // Turn the index on and off again between two sweeps.
        await SetIndexAsync(isOn: true);
        await AddAsync(bob, (ofBob[0], "hello"));
        await SetIndexAsync(isOn: false);
        await Engine.SweepAsync(Store);
        Assert.Equal([NotIndexed], await FindAsync(bob, "hello", ofBob));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_store_from_before_the_index_loses_its_signatures_and_no_mail()
    {
        const CachedText signature = (CachedText)12;
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(1, alice);
        await Store.MessageCache.WriteAsync([new(bodies[0], signature, [1])], Token);
        await MigrateFromAsync("text_index");

        Assert.Empty(await Store.MessageCache.ReadAsync(signature, bodies, Token));
        Assert.Equal("text", await Store.TextAsync(bodies[0]));
        await AddAsync(alice, (bodies[0], "text"));
        Assert.Equal([Candidate], await FindAsync(alice, "text", bodies));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task An_upgrade_counts_the_messages_that_are_already_stored()
    {
        var alice = await Store.AddUserAsync();
        await DeliverAsync(5, alice);
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(
            new StoreOperation.SetFlags(
                alice, FolderId.Inbox, [new(1), new(2)], default, MessageAttributes.Seen | MessageAttributes.Deleted,
                0, 0, new ModSeq(10), null),
            new StoreOperation.RaiseRecent(alice, FolderId.Inbox, new Uid(5))));
        await MigrateFromAsync("text_index");

        Assert.Equal(new(5, 3, 2, 1, 25), await Store.Folders.CountAsync(alice, FolderId.Inbox, Token));
    }

    protected abstract Task RunSqlAsync(string statements);

    /// <summary>Creates bodies and delivers each once per listed mailbox. Message numbers start at 1.</summary>
    protected async Task<BodyId[]> DeliverAsync(int count, params MailboxId[] mailboxes)
    {
        StoreOperation.InsertBody[] bodies = [.. Enumerable.Range(0, count).Select(_ => Store.Body("text"))];
        foreach (var some in bodies.Chunk(500))
        {
            Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync([
                .. some,
                .. mailboxes.SelectMany(_ => some, (mailbox, body) => StoreSteps.Message(mailbox, ++_number, body))]));
        }

        return [.. bodies.Select(body => body.Body)];
    }

    protected Task SetIndexAsync(bool isOn) =>
        Store.Tenants.ChangeAsync("demo", terms => terms with { HasSearchIndex = isOn }, Token);

    protected async Task AddAsync(MailboxId mailbox, params (BodyId Body, string Text)[] texts) => Assert.True(
        await Store.TextIndex.AddAsync(
            mailbox, [.. texts.Select(each => new IndexedText(each.Body, TextTerms.Of([each.Text])))], Token));

    protected async Task<IndexVerdict[]> FindAsync(MailboxId mailbox, string word, params BodyId[] bodies) =>
        await Store.TextIndex.FindAsync(mailbox, TermQuery.Of(word), bodies, Token);
}
