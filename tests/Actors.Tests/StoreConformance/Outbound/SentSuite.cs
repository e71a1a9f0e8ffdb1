using MailCluster.Actors.Storage;
using MailCluster.Shared;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Outbound;

/// <summary>Tests how every store enforces the outbound sending limits of users.</summary>
public abstract class SentSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private static readonly DateTimeOffset Hour = new(2026, 2, 3, 4, 0, 0, TimeSpan.Zero);

    [Fact]
    public async Task The_hourly_sending_limit_resets_with_each_clock_hour()
    {
        var alice = await UserAsync("alice");
        var last = Hour + TimeSpan.FromMinutes(59);
        Assert.Equal(CommitOutcome.Committed, await CountAsync(alice, Hour, 7, perHour: 10));
        Assert.Equal(CommitOutcome.Refused, await CountAsync(alice, last, 4, perHour: 10));
        Assert.Equal(CommitOutcome.Committed, await CountAsync(alice, last, 3, perHour: 10));
        Assert.Equal(CommitOutcome.Refused, await CountAsync(alice, last, 1, perHour: 10));
        Assert.Equal((10, 10), await Store.Outbound.CountSentAsync(alice, Hour, Token));

        var next = Hour + TimeSpan.FromHours(1);
        Assert.Equal((0, 10), await Store.Outbound.CountSentAsync(alice, next, Token));
        Assert.Equal(CommitOutcome.Refused, await CountAsync(alice, next, 11, perHour: 10));
        Assert.Equal(CommitOutcome.Committed, await CountAsync(alice, next, 10, perHour: 10));
        await CrashAsync();
        Assert.Equal((10, 20), await Store.Outbound.CountSentAsync(alice, next, Token));
    }

    [Fact]
    public async Task The_daily_limit_covers_the_current_and_previous_23_hours()
    {
        var alice = await UserAsync("alice");
        Assert.Equal(CommitOutcome.Committed, await CountAsync(alice, Hour, 5, perDay: 8));
        Assert.Equal(CommitOutcome.Committed, await CountAsync(alice, Hour + TimeSpan.FromHours(1), 3, perDay: 8));

        var lastHour = Hour + TimeSpan.FromHours(23.9);
        Assert.Equal(CommitOutcome.Refused, await CountAsync(alice, lastHour, 1, perDay: 8));
        Assert.Equal((0, 8), await Store.Outbound.CountSentAsync(alice, lastHour, Token));

        var nextDay = Hour + TimeSpan.FromHours(24);
        Assert.Equal(CommitOutcome.Refused, await CountAsync(alice, nextDay, 6, perDay: 8));
        Assert.Equal(CommitOutcome.Committed, await CountAsync(alice, nextDay, 5, perDay: 8));
    }

    [Fact]
    public async Task A_write_batch_above_the_limit_fails_whole_and_the_others_commit()
    {
        var (alice, bob) = (await UserAsync("alice"), await UserAsync("bob"));
        var body = Store.Body("text");
        await Store.CommitAsync(body, Insert(body));
        var holder = new CommitUnit(2);
        Assert.True(holder.Contribute(Store.Committer, null));

        // These units queue behind the incomplete one and are then committed as one batch.
        Task<CommitOutcome>[] units =
        [
            SendAsync(alice, 6), SendAsync(alice, 5), SendAsync(bob, 10), Store.CommitAsync(Insert(body)),
            SendAsync(alice, 4), SendAsync(bob, 1), SendAsync(alice, 1, perHour: 11), SendAsync(alice, 1),
            Store.CommitAsync(Insert(body)),
        ];
        Assert.True(holder.Contribute(Store.Committer, null));
        await holder.Completion;

        CommitOutcome[] expected =
        [
            CommitOutcome.Committed, CommitOutcome.Refused, CommitOutcome.Committed, CommitOutcome.Committed,
            CommitOutcome.Committed, CommitOutcome.Refused, CommitOutcome.Committed, CommitOutcome.Refused,
            CommitOutcome.Committed,
        ];
        Assert.Equal(expected, await Task.WhenAll(units));
        Assert.Equal((11, 11), await Store.Outbound.CountSentAsync(alice, Hour, Token));
        Assert.Equal((10, 10), await Store.Outbound.CountSentAsync(bob, Hour, Token));
        Assert.Equal(7, Store.Spool.Count);
        Assert.Equal(7, (await Store.Spool.ListAsync(new SpoolFilter(), default, 100, Token)).Length);

        Task<CommitOutcome> SendAsync(AccountId user, int recipients, int perHour = 10) =>
            Store.CommitAsync(Insert(body), Count(user, Hour, recipients, perHour));
    }

    [Fact]
    public async Task The_sending_limit_is_exact_under_concurrency()
    {
        var (alice, bob) = (await UserAsync("alice"), await UserAsync("bob"));
        var body = Store.Body("text");
        await Store.CommitAsync(body, Insert(body));
        var outcomes = await Task.WhenAll(Enumerable.Range(0, 200).Select(at => Task.Run(async () =>
        {
            // Send to many domains, so that PostgreSQL uses all of its commit queues.
            var user = at % 2 == 0 ? alice : bob;
            var outcome = await Store.CommitAsync(
                Insert(body, $"d{at}.test"), Count(user, Hour, 3, perHour: user == alice ? 100 : 0, perDay: 50));
            return (User: user, IsSent: outcome == CommitOutcome.Committed);
        })));

        Assert.Equal(16, outcomes.Count(outcome => outcome.User == alice && outcome.IsSent));
        Assert.Equal(16, outcomes.Count(outcome => outcome.User == bob && outcome.IsSent));
        Assert.Equal((48, 48), await Store.Outbound.CountSentAsync(alice, Hour, Token));
        Assert.Equal(33, Store.Spool.Count);
    }

    [Fact]
    public async Task Expired_hourly_counts_and_stale_domain_failures_are_swept()
    {
        var alice = await UserAsync("alice");
        var now = Time.GetUtcNow();
        var failure = new DomainTrouble("remote.test", 1, now, now + TimeSpan.FromHours(1), "", "no answer");
        await Store.CommitAsync(Count(alice, now, 5), new StoreOperation.NoteTrouble(failure));

        Time.Move(TimeSpan.FromHours(23));
        await Engine.SweepAsync(Store);
        Assert.Equal(5, (await Store.Outbound.CountSentAsync(alice, now, Token)).Hour);
        Time.Move(TimeSpan.FromHours(27));
        await Engine.SweepAsync(Store);
        Assert.Equal((0, 0), await Store.Outbound.CountSentAsync(alice, now, Token));
        Assert.NotNull(await Store.Outbound.FindTroubleAsync("remote.test", Token));

        Time.Move(TimeSpan.FromDays(6));
        await Engine.SweepAsync(Store);
        Assert.Null(await Store.Outbound.FindTroubleAsync("remote.test", Token));
    }

    [Fact]
    public async Task Sent_counts_are_deleted_with_their_user()
    {
        var alice = await UserAsync("alice");
        await CountAsync(alice, Hour, 5);
        Assert.Equal(
            DirectoryChange.Done, await Store.Directory.RemoveAccountAsync("alice", "example.test", Token));
        Assert.Equal((0, 0), await Store.Outbound.CountSentAsync(alice, Hour, Token));
    }

    private static StoreOperation.CountSent Count(
        AccountId user, DateTimeOffset now, int recipients, int perHour = 0, int perDay = 0) =>
        new(user, now, recipients, perHour, perDay);

    private StoreOperation.InsertSpool Insert(StoreOperation.InsertBody body, string domain = "remote.test") =>
        new(Store.Remote(new QueueKey(domain, new TenantId(1)), body));

    private Task<CommitOutcome> CountAsync(
        AccountId user, DateTimeOffset now, int recipients, int perHour = 0, int perDay = 0) =>
        Store.CommitAsync(Count(user, now, recipients, perHour, perDay));

    private async Task<AccountId> UserAsync(string name) => new((await Store.AddUserAsync(name)).Value);
}
