using MailCluster.Actors.ColdMail;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Text;
using MailCluster.Storage.ColdMail.Caches;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Mailboxes;

/// <summary>Tests the expiry of parsed headers and of the full-text index on every store.</summary>
public abstract class CacheExpirySuite(IStoreEngine engine) : StoreSuite(engine)
{
    protected static readonly TimeSpan Age = TimeSpan.FromDays(40);

    /// <summary>A use is recorded up to a day later than it happened.</summary>
    protected static readonly TimeSpan Idle = Age + TimeSpan.FromDays(2);

    private static readonly FolderId Archive = new(2);

    private MessageNumber _number;
    private uint _uid;

    private FolderUses Uses => field ??= new(new(Age), Time);

    [Fact]
    public async Task Old_mail_keeps_its_entries_until_its_folder_has_been_known_for_long()
    {
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(alice, FolderCacheWalk.MessagesPerWrite + 3);
        Time.Move(Idle);
        await ExpireAsync();
        Time.Move(Age - TimeSpan.FromHours(1));
        await ExpireAsync();
        Assert.Equal((bodies.Length, bodies.Length), await CountAsync(alice, bodies));

        Time.Move(TimeSpan.FromHours(2));
        await ExpireAsync();
        Assert.Equal((0, 0), await CountAsync(alice, bodies));
        Assert.Empty(await Engine.QueryAsync("SELECT 'left' FROM message_cache"));
    }

    [Fact]
    public async Task Recent_mail_keeps_its_entries_until_it_is_old_by_arrival_or_by_date()
    {
        var alice = await Store.AddUserAsync();
        var old = await DeliverAsync(alice, 2);
        await ExpireAsync();
        Time.Move(Idle);
        var imported = await DeliverAsync(alice, 2, Time.GetUtcNow() - Idle);
        var recent = await DeliverAsync(alice, 2, Time.GetUtcNow() + (10 * Idle));
        await ExpireAsync();
        Assert.Equal((0, 0), await CountAsync(alice, [.. old, .. imported]));
        Assert.Equal((2, 2), await CountAsync(alice, recent));
        Assert.Empty(await ListDueAsync());

        Time.Move(Idle);
        await ExpireAsync();
        Assert.Equal((0, 0), await CountAsync(alice, recent));
        Assert.Empty(await ListDueAsync());
    }

    [Theory]
    [InlineData(true, 3, 0)]
    [InlineData(false, 0, 3)]
    public async Task A_use_keeps_only_its_own_cache_and_rebuilt_entries_expire_again(
        bool isListed, int headers, int texts)
    {
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(alice, 3);
        await AgeAsync();
        Assert.Equal((0, 0), await CountAsync(alice, bodies));

        await FillAsync(alice, bodies);
        await UseAsync(alice, FolderId.Inbox, isListed ? CacheKind.Text : CacheKind.Headers);
        Time.Move(Idle);
        await UseAsync(alice, FolderId.Inbox, isListed ? CacheKind.Headers : CacheKind.Text);
        Time.Move(Age);
        await ExpireAsync();
        Assert.Equal((headers, texts), await CountAsync(alice, bodies));

        Time.Move(Idle - Age);
        await ExpireAsync();
        Assert.Equal((0, 0), await CountAsync(alice, bodies));
    }

    [Fact]
    public async Task Listing_only_new_mail_does_not_keep_the_headers_of_old_mail()
    {
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(alice, 3);
        await ExpireAsync();
        Time.Move(Idle);
        var now = Time.GetUtcNow();
        var fresh = default(FolderMessage) with
        {
            Number = MessageNumber.After(default, now),
            InternalDate = now.ToUnixTimeMilliseconds(),
        };
        Uses.NoteListed(alice, FolderId.Inbox, [fresh]);
        await ExpireAsync();
        Assert.Equal((0, 0), await CountAsync(alice, bodies));
    }

    [Fact]
    public async Task A_copy_in_a_used_folder_keeps_the_entries_that_it_shares()
    {
        var alice = await Store.AddUserAsync();
        var bob = await Store.AddUserAsync("bob");
        await CommitAsync(new StoreOperation.InsertFolder(alice, Archive, "Archive", new(77), null));
        var bodies = await DeliverAsync(alice, 3);
        await CommitAsync(Message(alice, bodies[0]) with { Folder = Archive });
        await CommitAsync(Message(bob, bodies[1]));
        await FillAsync(bob, [bodies[1]]);
        await ExpireAsync();
        Time.Move(Idle);
        await UseAsync(alice, Archive, CacheKind.Headers, CacheKind.Text);
        await UseAsync(bob, FolderId.Inbox, CacheKind.Headers, CacheKind.Text);
        await ExpireAsync();
        Assert.Equal((1, 1), await CountAsync(alice, [bodies[0]]));
        Assert.Equal((1, 0), await CountAsync(alice, [bodies[1]]));
        Assert.Equal((1, 1), await CountAsync(bob, [bodies[1]]));
        Assert.Equal((0, 0), await CountAsync(alice, [bodies[2]]));

        await AgeAsync();
        Assert.Equal((0, 0), await CountAsync(alice, bodies));
        Assert.Equal((0, 0), await CountAsync(bob, bodies));
    }

    [Fact]
    public async Task A_pass_reaches_all_folders_and_deletes_the_records_of_deleted_ones()
    {
        var alice = await Store.AddUserAsync();
        var bob = await Store.AddUserAsync("bob");
        var bodies = await DeliverAsync(bob, 1);
        FolderId[] folders = [.. Enumerable.Range(2, FolderUsePage.FoldersMax + 5).Select(id => new FolderId(id))];
        await CommitAsync(
            [.. folders.Select(id => new StoreOperation.InsertFolder(alice, id, $"f{id.Value}", new(7), null))]);
        StoreOperation.InsertBody[] filed = [.. folders.Select(_ => Store.Body("text"))];
        await CommitAsync(
            [.. filed, .. filed.Zip(folders, (body, id) => Message(alice, body.Body) with { Folder = id })]);
        await FillAsync(alice, [.. filed.Select(body => body.Body)]);
        await Engine.QueryAsync(
            "WITH RECURSIVE n (id) AS (SELECT 1000 UNION ALL SELECT id + 1 FROM n WHERE id < 2500) "
            + $"INSERT INTO folder_use (mailbox, folder, kind, used) SELECT {alice.Value}, id, 1, 0 FROM n");

        await AgeAsync();
        Assert.Equal((0, 0), await CountAsync(bob, bodies));
        Assert.Equal((0, 0), await CountAsync(alice, [.. filed.Select(body => body.Body)]));
        Assert.Equal(2 * (folders.Length + 1), (await Engine.QueryAsync("SELECT 'record' FROM folder_use")).Length);
    }

    [Fact]
    public async Task A_search_during_the_expiry_never_rules_out_a_match()
    {
        var alice = await Store.AddUserAsync();
        var bodies = await DeliverAsync(alice, 1100);
        var expiring = Task.Run(AgeAsync, Token);
        while (!expiring.IsCompleted)
        {
            var verdicts = await Store.TextIndex.FindAsync(alice, TermQuery.Of("hello"), bodies, Token);
            Assert.DoesNotContain(IndexVerdict.RuledOut, verdicts);
        }

        await expiring;
        Assert.Empty(await Engine.QueryAsync(
            "SELECT 'entry' FROM indexed_text UNION ALL SELECT 'segment' FROM text_segment "
            + "UNION ALL SELECT 'part' FROM text_part"));
    }

    [Fact]
    public void Without_the_setting_nothing_is_recorded_and_with_it_memory_is_bounded()
    {
        var off = new FolderUses(new(TimeSpan.Zero), Time);
        for (var mailbox = 1; mailbox <= FolderUses.UnsavedMax + 1; mailbox++)
        {
            off.NoteSearched(new(mailbox), FolderId.Inbox);
            Uses.NoteSearched(new(mailbox), FolderId.Inbox);
        }

        Assert.Empty(off.ListUnsaved(1));
        Assert.Equal(FolderUses.UnsavedMax, Uses.ListUnsaved(int.MaxValue).Length);
    }

    /// <summary>Delivers messages to the inbox, and gives them entries in both caches.</summary>
    protected async Task<BodyId[]> DeliverAsync(MailboxId mailbox, int count, DateTimeOffset? date = null)
    {
        StoreOperation.InsertBody[] inserts = [.. Enumerable.Range(0, count).Select(_ => Store.Body("text"))];
        foreach (var some in inserts.Chunk(500))
        {
            await CommitAsync([.. some, .. some.Select(body => Message(mailbox, body.Body, date))]);
        }

        BodyId[] bodies = [.. inserts.Select(body => body.Body)];
        await FillAsync(mailbox, bodies);
        return bodies;
    }

    /// <summary>Runs a pass that starts the clocks of new folders, and another one long after it.</summary>
    protected async Task AgeAsync()
    {
        await ExpireAsync();
        Time.Move(Idle);
        await ExpireAsync();
    }

    protected async Task ExpireAsync()
    {
        await SaveUsesAsync();
        using var meters = new QuietMeters();
        ICacheEviction text = Engine is PostgresEngine ? new PostgresTextEviction(Time) : new SqliteTextEviction();
        var expiry = new CacheExpiry(Store.SqlEngine(), text, new(Age), new(meters), Time);
        for (var step = JobStep.More(); step.IsMore;)
        {
            step = await expiry.ExpireBatchAsync(step.Position, Token);
        }
    }

    protected async Task<(int Headers, int Texts)> CountAsync(MailboxId mailbox, BodyId[] bodies)
    {
        var headers = 0;
        foreach (var some in bodies.Chunk(IMessageCache.ReadMost))
        {
            headers += (await Store.MessageCache.ReadAsync(CachedText.Envelope, some, Token)).Length;
        }

        var verdicts = await Store.TextIndex.FindAsync(mailbox, TermQuery.Of("hello"), bodies, Token);
        return (headers, verdicts.Count(verdict => verdict == IndexVerdict.Candidate));
    }

    protected async Task FillAsync(MailboxId mailbox, BodyId[] bodies)
    {
        CachedText[] kinds = [CachedText.Envelope, CachedText.BodyStructure, CachedText.Outline];
        await Store.MessageCache.WriteAsync(
            [.. bodies.SelectMany(_ => kinds, (body, kind) => new CachedOctets(body, kind, [1]))], Token);
        Assert.True(await Store.TextIndex.AddAsync(
            mailbox, [.. bodies.Select(body => new IndexedText(body, TextTerms.Of(["hello"])))], Token));
    }

    private Task<JobStep> SaveUsesAsync() =>
        new FolderUseWriter(Store.SqlEngine(), Uses, new(Age)).SaveBatchAsync(Token);

    /// <summary>Each use comes from another node, because the test's clock does not move a node's timestamps.</summary>
    private async Task UseAsync(MailboxId mailbox, FolderId folder, params CacheKind[] kinds)
    {
        var uses = new FolderUses(new(Age), Time);
        foreach (var kind in kinds)
        {
            uses.Note(kind, mailbox, [new(folder, default, [])]);
        }

        await new FolderUseWriter(Store.SqlEngine(), uses, new(Age)).SaveBatchAsync(Token);
    }

    private async Task<FolderCacheKey[]> ListDueAsync()
    {
        var cutoff = new ExpiryAge(Age).CutoffAt(Time.GetUtcNow());
        var page = await Store.SqlEngine().ReadAsync(
            session => FolderUsePage.ReadAsync(session, default, cutoff), Token);
        return page.Due;
    }

    private StoreOperation.InsertMessage Message(MailboxId mailbox, BodyId body, DateTimeOffset? date = null)
    {
        _number = MessageNumber.After(_number, Time.GetUtcNow());
        _uid++;
        return new(mailbox, FolderId.Inbox, _number, new(_uid), new(_uid + 1), body, 4, 5, date ?? Time.GetUtcNow());
    }

    private async Task CommitAsync(params StoreOperation[] operations) =>
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(operations));
}
