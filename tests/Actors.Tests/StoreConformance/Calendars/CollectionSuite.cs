using System.Collections.Immutable;
using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores.Calendars;
using MailCluster.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Calendars;

/// <summary>Calendars and address books, changed through real mailbox actors.</summary>
public abstract class CollectionSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private const long Calendar = Collection.DefaultCalendarId;

    private static readonly DateTimeOffset March = new(2026, 3, 1, 0, 0, 0, TimeSpan.Zero);

    private CollectionStore Reads => new((Store as SqliteMailStore)?.Engine ?? ((PostgresMailStore)Store).Engine);

    [Fact]
    public async Task Writes_keep_their_bytes_and_obey_their_conditions()
    {
        await using var node = new Node(this);
        var alice = await Store.AddUserAsync();
        Assert.Equal(["", "default", "default", "inbox"], (await Reads.ListAsync(alice, Token)).Select(c => c.Name));
        byte[] bytes = [0, 0xFF, 13, 10, 0xC3];
        var first = Put("a.ics", "a") with { Data = bytes, ScheduleTag = ScheduleTagChange.Renew };
        var added = Assert.Single((await node.ApplyAsync(alice, first)).Written);
        var calendar = await CalendarAsync(alice);
        var item = (await Reads.FindItemAsync(calendar, "a.ics", Token))!;
        Assert.Equal(bytes, item.Data);
        Assert.Equal(new Written(item.Version, IsNew: true, item.ScheduleTag), added);

        await RefusedAsync(CollectionOutcome.ConditionFailed, first with { Condition = ItemCondition.Absent });
        await RefusedAsync(CollectionOutcome.ConditionFailed, first with { Condition = new(Version: 7) });
        await RefusedAsync(CollectionOutcome.ConditionFailed, first with { Condition = new(ScheduleTag: 7) });
        await RefusedAsync(CollectionOutcome.UidConflict, Put("a.ics", "other"));
        await RefusedAsync(CollectionOutcome.UidConflict, Put("b.ics", "b"), Put("c.ics", "b"));
        await RefusedAsync(CollectionOutcome.NoItem, Put("b.ics", "b"), new CollectionWrite.Delete(Calendar, "x"));
        await RefusedAsync(CollectionOutcome.InvalidName, Put("a\0", "b"));
        await RefusedAsync(CollectionOutcome.TooLarge, first with { Data = new byte[(10 << 20) + 1] });
        await RefusedAsync(CollectionOutcome.Protected, new CollectionWrite.Drop(Calendar));
        await RefusedAsync(CollectionOutcome.NameTaken, Create("outbox"));
        Assert.Equal("a.ics", (await node.ApplyAsync(alice, Put("b.ics", "a"))).ConflictingName);
        Assert.Equal(CollectionOutcome.NoCollection, (await node.ApplyAsync(new MailboxId(999), first)).Outcome);

        // If several writers have the same ETag, exactly one wins.
        var update = first with { Condition = ItemCondition.Unchanged(item), ScheduleTag = ScheduleTagChange.Keep };
        var results = await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => node.ApplyAsync(alice, update)));
        Assert.Equal(item.ScheduleTag, Assert.Single(results, result => result.IsDone).Written[0].ScheduleTag);

        var id = (await node.ApplyAsync(alice, Create("work"))).Written[0].Version;
        await node.ApplyAsync(
            alice, new CollectionWrite.Rename(id, "job"),
            new CollectionWrite.SetProperties(id, ImmutableDictionary<string, string?>.Empty.Add("{x}k", "ü\0")));
        var job = (await Reads.FindAsync(alice, CollectionKind.Calendar, "job", Token))!;
        Assert.Equal(("Work", "ü\0"), (job.DisplayName, job.Properties["{x}k"]));
        item = (await Reads.FindItemAsync(calendar, "a.ics", Token))!;
        Assert.True((await node.Changes.MoveAsync(item, job, "moved.ics")).IsDone);
        var moved = Assert.Single(await Reads.FindByUidAsync(alice, ["a"], Token));
        Assert.Equal((id, "moved.ics"), (moved.Collection, moved.Name));
        await node.ApplyAsync(alice, new CollectionWrite.Drop(id));
        Assert.Empty(await Reads.FindByUidAsync(alice, ["a"], Token));
        Assert.Equal(0, await Store.Quotas.UsedOctetsAsync(alice, Token));

        async Task RefusedAsync(CollectionOutcome outcome, params CollectionWrite[] writes)
        {
            var result = await node.ApplyAsync(alice, writes);
            Assert.Equal((outcome, writes.Length - 1), (result.Outcome, result.FailedAt));
            Assert.Equal(calendar.Version, (await CalendarAsync(alice)).Version);
        }
    }

    [Fact]
    public async Task A_sync_token_survives_a_crash_and_expires_with_its_tombstones()
    {
        var alice = await Store.AddUserAsync();
        var empty = (await CalendarAsync(alice)).SyncToken;
        await using (var before = new Node(this))
        {
            await before.ApplyAsync(alice, Put("a", "a"), Put("b", "b"), Put("c", "c"), Put("d", "d"));
            await before.ApplyAsync(alice, new CollectionWrite.Delete(Calendar, "d"));
        }

        var part = (await ChangesAsync(alice, empty, limit: 2))!;
        Assert.Equal(("a b", "", true), Summary(part));
        await CrashAsync();
        await using var node = new Node(this);
        await node.ApplyAsync(alice, new CollectionWrite.Delete(Calendar, "a"));
        var rest = (await ChangesAsync(alice, part.SyncToken))!;
        Assert.Equal(("c", "a", false), Summary(rest));
        Assert.Equal(("", "", false), Summary((await ChangesAsync(alice, rest.SyncToken))!));
        await node.ApplyAsync(alice, new CollectionWrite.Delete(Calendar, "b"), Put("a", "a"));
        Assert.Equal(("a", "b", false), Summary((await ChangesAsync(alice, rest.SyncToken))!));
        foreach (var invalid in (string[])["x", "2-0", "1-9000000000000000000", "1-5", rest.SyncToken + "-1"])
        {
            Assert.Null(await ChangesAsync(alice, invalid));
        }

        var recent = (await CalendarAsync(alice)).SyncToken;
        var count = 2 * CollectionLimits.TombstonesKept;
        await Engine.QueryAsync(
            $"WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count}) "
            + "INSERT INTO collection_tombstone SELECT mailbox, id, 'gone' || i, version + i FROM n, collection "
            + "WHERE id = 1");
        await Engine.QueryAsync($"UPDATE collection SET version = version + {count + 9}, tombstones = {count}");
        var latest = (await CalendarAsync(alice)).SyncToken;
        await node.ApplyAsync(alice, new CollectionWrite.Delete(Calendar, "c"));
        Assert.Equal(["2500"], await Engine.QueryAsync("SELECT count(*) FROM collection_tombstone"));
        Assert.Null(await ChangesAsync(alice, recent));
        Assert.Equal(("", "c", false), Summary((await ChangesAsync(alice, latest))!));
        Assert.Equal(("a", "", false), Summary((await ChangesAsync(alice, null))!));
    }

    [Fact]
    public async Task A_time_range_finds_every_item_that_may_overlap_and_the_inbox_stays_bounded()
    {
        await using var node = new Node(this);
        var alice = await Store.AddUserAsync();
        await node.ApplyAsync(
            alice, Timed("before", -9, -1), Timed("into", -8, 0), Timed("long", -400, 1), Timed("within", 3, 4),
            Timed("edge", 31, 32), Timed("after", 32, 400), Timed("endless", -5000, null), Put("undated", "undated"));
        var calendar = await CalendarAsync(alice);
        var found = await Reads.ListItemsAsync(calendar, new("vevent", March, March.AddDays(31)), Token);
        var read = await Reads.ReadAsync(calendar, found, Token).ToListAsync(Token);
        Assert.Equal(
            ["edge", "endless", "into", "long", "undated", "within"],
            read.Select(item => Encoding.UTF8.GetString(item.Data!)).Order());
        Assert.Empty(await Reads.ListItemsAsync(calendar, new("VTODO"), Token));

        await node.ApplyAsync(alice, Invitation("oldest"), Invitation("older"));
        await Engine.QueryAsync($"UPDATE collection SET items = {CollectionLimits.InboxItemsMax} WHERE id = 3");
        await node.ApplyAsync(alice, Invitation("new"));
        var inbox = (await Reads.FindAsync(alice, CollectionKind.Inbox, "inbox", Token))!;
        Assert.Equal(["new", "older"], (await Reads.ListItemsAsync(inbox, default, Token)).Select(i => i.Name).Order());

        static CollectionWrite.Put Invitation(string name) =>
            Put(name, "same") with { Collection = Collection.InboxId };

        static CollectionWrite.Put Timed(string name, int first, int? last) => Put(name, name) with
        {
            Index = new(name, "VEVENT", March.AddDays(first), last is null ? null : March.AddDays(last.Value)),
        };
    }

    [Fact]
    public async Task Items_count_against_the_quota_and_follow_their_user()
    {
        await using var node = new Node(this);
        var alice = await Store.AddUserAsync();
        var tenant = (await Store.Directory.FindAccountAsync("alice", "example.test", Token))!.Tenant;
        await Store.Quotas.ChangeAsync(
            new LimitTarget.Mailbox(alice), limits => limits with { StorageOctets = 10_000 }, Token);
        await Store.DeliverAsync(alice, 1, new string('m', 1000));
        await node.ApplyAsync(alice, Sized("a", 5000));
        Assert.Equal((6000, 6000), await UsageAsync());
        Assert.Equal(CollectionOutcome.OverQuota, (await node.ApplyAsync(alice, Sized("b", 5000))).Outcome);
        await node.ApplyAsync(alice, Sized("a", 4000));

        await Store.Directory.RemoveAccountAsync("alice", "example.test", Token);
        Assert.Equal(0, await Store.Quotas.UsedByTenantAsync(tenant, Token));
        await Store.Removed.RestoreAccountAsync("alice", "example.test", Token);
        Assert.Equal((5000, 5000), await UsageAsync());

        // The quota warning counts the items too.
        await node.ApplyAsync(alice, Sized("b", 4500));
        await node.ApplyAsync(alice, new CollectionWrite.Delete(Calendar, "b"));
        Assert.Equal(2, (await Store.InboxAsync(alice)).Length);

        await Store.Directory.RemoveAccountAsync("alice", "example.test", Token);
        await Store.Removed.EraseAccountsAsync("alice", "example.test", Token);
        Assert.Empty(await Engine.QueryAsync(
            "SELECT name FROM collection UNION ALL SELECT name FROM collection_item "
            + "UNION ALL SELECT name FROM collection_tombstone"));
        Assert.Equal((0, 0), await UsageAsync());

        static CollectionWrite.Put Sized(string name, int octets) => Put(name, name) with { Data = new byte[octets] };

        async Task<(long, long)> UsageAsync() => (
            await Store.Quotas.UsedOctetsAsync(alice, Token), await Store.Quotas.UsedByTenantAsync(tenant, Token));
    }

    [Fact]
    public async Task Mail_is_queued_only_with_its_change_and_a_stale_decision_is_refused()
    {
        await using var node = new Node(this);
        var alice = await Store.AddUserAsync();
        var stale = new CollectionPlan(await Reads.ReadForAsync(alice, [], Token), March);
        stale.Apply([Put("stale", "stale")]);
        var change = new CollectionChange([Put("a", "a") with { Condition = ItemCondition.Absent }])
        {
            Mail = [new("alice@example.test", ["bob@far.test"], [1])],
        };

        Assert.True((await node.Changes.ApplyAsync(alice, change)).IsDone);
        Assert.False((await node.Changes.ApplyAsync(alice, change)).IsDone);
        Assert.True((await node.Changes.ApplyAsync(alice, change with { Writes = [Put("b", "b")] })).IsDone);

        // The second message exceeds the sending limit, so it is held.
        Assert.Equal(["0", "4"], await Engine.QueryAsync("SELECT marks FROM spool ORDER BY id"));
        Assert.Equal(2, node.Sent);
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(stale.ToOperation()));
    }

    private static CollectionWrite.Put Put(string name, string uid) =>
        new(Calendar, name, Encoding.UTF8.GetBytes(name), new ItemIndex(uid, "VEVENT"));

    private static CollectionWrite.Create Create(string name) =>
        new(CollectionKind.Calendar, name, Collection.Named("Work"));

    private static (string, string, bool) Summary(ItemChanges changes) => (
        string.Join(' ', changes.Changed.Select(item => item.Name)), string.Join(' ', changes.Removed),
        changes.IsTruncated);

    private async Task<Collection> CalendarAsync(MailboxId mailbox) =>
        (await Reads.FindAsync(mailbox, CollectionKind.Calendar, Collection.DefaultName, Token))!;

    private async Task<ItemChanges?> ChangesAsync(MailboxId mailbox, string? token, int limit = 100) =>
        await Reads.ListChangesAsync(await CalendarAsync(mailbox), token, limit, Token);

    private sealed class Node : ICollectionMailer, IAsyncDisposable
    {
        private readonly QuietMeters _meters = new();
        private readonly Akka.Actor.ActorSystem _system;
        private readonly IMailStore _store;
        private readonly MailboxQuotas _quotas;

        public Node(CollectionSuite suite)
        {
            (_store, _system) = (suite.Store, PoolActors.Start(_meters));
            var metrics = new QuotaMetrics(_meters);
            _quotas = new MailboxQuotas(_store.Quotas, new QuotaPolicy(), TimeProvider.System, metrics);
            var region = new MailboxRegion(
                new ShardActors(_system), _store.Mailboxes, _store.Committer, new MailboxOptions(),
                new MailboxMetrics(_meters), NullLoggerFactory.Instance, new(_quotas, _store.Bodies, metrics));
            region.Dependencies.Collections = new(() => suite.Reads, () => this);
            Changes = new CollectionChanges(region);
        }

        public CollectionChanges Changes { get; }

        public int Sent { get; private set; }

        public Task<CollectionResult> ApplyAsync(MailboxId mailbox, params CollectionWrite[] writes) =>
            Changes.ApplyAsync(mailbox, writes).AsTask();

        public ValueTask<PreparedMail> PrepareAsync(
            MailboxId mailbox, ImmutableArray<CollectionMail> mail, bool isOverLimit)
        {
            var body = _store.Body("invitation");
            var row = _store.Remote(
                new QueueKey("far.test", new TenantId(1)), body, isOverLimit ? SpoolMarks.HeldByLimit : default);
            ImmutableArray<StoreOperation> queued = [body, new StoreOperation.InsertSpool(row)];
            return ValueTask.FromResult(new PreparedMail(
                isOverLimit ? queued : queued.Add(new StoreOperation.CountSent(new(mailbox.Value), March, 1, 1, 0)),
                () => Sent++));
        }

        public async ValueTask DisposeAsync()
        {
            await _system.Terminate();
            _quotas.Dispose();
            _meters.Dispose();
        }
    }
}
