using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>A lock delays only the writes that need it (invariant I16).</summary>
public sealed class PostgresBlockedWriteTests() : StoreSuite(new PostgresEngine())
{
    private static readonly AccountId Counter = new(-7);

    private PostgresEngine Postgres => (PostgresEngine)Engine;

    [Theory]
    [InlineData("SELECT FROM folder WHERE mailbox = @ FOR UPDATE")]
    [InlineData("INSERT INTO import_mark (mailbox, source, since) VALUES (@, 'key', 0)")]
    public async Task Other_mailboxes_commit_and_the_locked_one_keeps_its_order(string statement)
    {
        var (alice, bob) = (await Store.AddUserAsync(), await Store.AddUserAsync("bob"));
        await using var holder = await HeldLock.TakeAsync(Postgres, statement.Replace("@", $"{alice.Value}"));

        // All of these queue behind the incomplete batch, and then share one transaction.
        var gate = new CommitUnit(2);
        gate.Contribute(Store.Committer, null);
        Task<CommitOutcome>[] free = [DeliverAsync(bob, 1)];
        Task<CommitOutcome>[] blocked =
            [DeliverAsync(alice, 1, new StoreOperation.RecordImport(alice, "key")), DeliverAsync(alice, 2)];
        free = [.. free, DeliverAsync(bob, 2)];
        gate.Contribute(Store.Committer, null);
        await AssertCommittedAsync(free);

        blocked = [.. blocked, DeliverAsync(alice, 3), FenceAsync(alice)];
        await AssertCommittedAsync(DeliverAsync(bob, 3), FenceAsync(bob));
        Assert.DoesNotContain(blocked, write => write.IsCompleted);
        await holder.DisposeAsync();

        await blocked[^1];
        Assert.Equal(3, (await Store.NumbersAsync(alice)).Length);
        await AssertCommittedAsync(blocked);
    }

    [Fact]
    public async Task Two_changes_to_each_of_many_mailboxes_take_two_commits_and_keep_their_order()
    {
        List<MailboxId> mailboxes = [];
        for (var user = 0; user < 6; user++)
        {
            mailboxes.Add(await Store.AddUserAsync($"user{user}"));
        }

        var gate = new CommitUnit(2);
        gate.Contribute(Store.Committer, null);
        Task<CommitOutcome>[] writes =
        [
            .. mailboxes.SelectMany(mailbox => Enumerable.Range(1, 2).Select(
                number => DeliverAsync(mailbox, number, new StoreOperation.Subscribe(mailbox, $"f{number}", true)))),
        ];
        gate.Contribute(Store.Committer, null);
        await AssertCommittedAsync(writes);

        await using var source = PostgresServer.SourceOf(await Postgres.ConnectionAsync());
        await using var commits = source.CreateCommand("SELECT count(DISTINCT xmin::text) FROM message");
        Assert.Equal(2L, await commits.ExecuteScalarAsync(TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task A_write_that_waits_too_long_fails_alone_and_the_store_stays_healthy()
    {
        var alice = await Store.AddUserAsync();
        Postgres.Configure = options => options with { LockWaitMax = TimeSpan.FromMilliseconds(1) };
        await CrashAsync();
        await using (await HeldLock.TakeAsync(Postgres, "SELECT FROM folder FOR UPDATE"))
        {
            Assert.Equal(CommitOutcome.StoreFailed, await DeliverAsync(alice, 1));
            Assert.Null(Store.Fault);
        }

        await AssertCommittedAsync(DeliverAsync(alice, 1));
    }

    [Theory]
    [InlineData(true, CommitOutcome.Refused, 10)]
    [InlineData(false, CommitOutcome.Committed, 5)]
    public async Task Only_recipients_that_depend_on_a_running_commit_wait_for_it(
        bool commits, CommitOutcome outcome, int total)
    {
        var now = Time.GetUtcNow();
        await using var other = await Postgres.OpenPostgresAsync(Time, "b");
        await using var holder = await StallAsync(commits);
        var running = other.CommitAsync(Count(now, 6));
        await holder.WaitUntilBlockingAsync(running);

        await AssertCommittedAsync(Store.CommitAsync(Count(now, 4)));
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(Count(now, 7)));
        var undecided = Store.CommitAsync(Count(now, 1));
        await AssertCommittedAsync(Store.CommitAsync(Count(now, 1) with { User = new(-8) }));
        Assert.False(undecided.IsCompleted);
        await holder.DisposeAsync();

        Assert.Equal(commits, await running == CommitOutcome.Committed);
        Assert.Equal(outcome, await undecided);
        Assert.Equal((total, total), await Store.Outbound.CountSentAsync(Counter, now, Token));
        Assert.Equal((0, total), await Store.Outbound.CountSentAsync(Counter, now.AddHours(23), Token));
        Assert.Equal((0, 0), await Store.Outbound.CountSentAsync(Counter, now.AddHours(24), Token));
        await Engine.SweepAsync(Store);
        Assert.Equal((total, total), await Store.Outbound.CountSentAsync(Counter, now, Token));
        Time.Move(TimeSpan.FromDays(3));
        await Engine.SweepAsync(Store);
        Assert.Empty(await Engine.QueryAsync("SELECT hour FROM sent_recipients"));
    }

    [Fact]
    public async Task Three_nodes_together_accept_exactly_the_limit()
    {
        var now = Time.GetUtcNow();
        await using var second = await Postgres.OpenPostgresAsync(Time, "b");
        await using var third = await Postgres.OpenPostgresAsync(Time, "c");

        await Task.WhenAll(new[] { Store, second, third }.Select(async node =>
        {
            for (var index = 0; index < 100; index++)
            {
                await node.CommitAsync(Count(now, 1) with { User = new(-1 - (index / 10)) });
            }
        }));

        Assert.Equal(
            Enumerable.Repeat("10", 10),
            await Engine.QueryAsync("SELECT sum(recipients) FROM sent_recipients GROUP BY account"));
    }

    private static StoreOperation.CountSent Count(DateTimeOffset now, int recipients) =>
        new(Counter, now, recipients, PerHour: 0, PerDay: 10);

    private static async Task AssertCommittedAsync(params Task<CommitOutcome>[] writes) =>
        Assert.All(await Task.WhenAll(writes), outcome => Assert.Equal(CommitOutcome.Committed, outcome));

    /// <summary>Stops the commits of the newest node at their last statement, as a slow standby would.</summary>
    private async Task<HeldLock> StallAsync(bool commits)
    {
        await Postgres.ExecuteAsync(
            "CREATE FUNCTION stall() RETURNS trigger LANGUAGE plpgsql SET lock_timeout = 0 AS $$ BEGIN "
            + $"PERFORM pg_advisory_xact_lock(1, 1); PERFORM 1 / {(commits ? 1 : 0)}; RETURN NULL; END $$; "
            + "CREATE TRIGGER stall AFTER UPDATE OF token ON commit_token FOR EACH ROW "
            + $"WHEN (NEW.node = {Postgres.Node.Id.Value}) EXECUTE FUNCTION stall()");
        return await HeldLock.TakeAsync(Postgres, "SELECT pg_advisory_xact_lock(1, 1)");
    }

    private Task<CommitOutcome> DeliverAsync(MailboxId mailbox, long number, params StoreOperation[] more)
    {
        var body = Store.Body("text");
        return Store.CommitAsync([body, StoreSteps.Message(mailbox, number, body), .. more]);
    }

    private Task<CommitOutcome> FenceAsync(MailboxId mailbox)
    {
        var fence = new CommitUnit(1) { FenceOf = mailbox };
        fence.Contribute(Store.Committer, null);
        return fence.Completion;
    }
}
