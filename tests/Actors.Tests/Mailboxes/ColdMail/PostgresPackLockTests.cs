using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Storage.ColdMail;
using MailCluster.Storage.ObjectStorage;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes.ColdMail;

/// <summary>Tests packs beside other transactions. Packing waits for no row of a tenant (I16).</summary>
public sealed class PostgresPackLockTests : PackedStoreSuite
{
    private readonly PostgresEngine _postgres;

    public PostgresPackLockTests()
        : this(new())
    {
    }

    private PostgresPackLockTests(PostgresEngine postgres)
        : base(new(postgres, null)) => _postgres = postgres;

    [Fact]
    public async Task A_locked_body_is_skipped_and_packed_in_the_next_pass()
    {
        await RestartAsync();
        Mail[] mail = [.. await DeliverAsync(3), .. await DeliverAsync(2, user: "bob")];

        await using (await HeldLock.TakeAsync(_postgres, $"SELECT FROM body WHERE id = {mail[1].Id.Value} FOR UPDATE"))
        {
            await AgeAndPackAsync();
            Assert.Equal(4, (await TotalsAsync()).Bodies);
        }

        await PackAsync();
        Assert.Equal(5, (await TotalsAsync()).Bodies);
        await AssertReadsAsync(mail);
    }

    [Fact]
    public async Task A_locked_body_behind_recent_mail_is_packed_in_the_next_pass()
    {
        await RestartAsync();
        await DeliverAsync(1);
        var old = await DeliverAsync(3, date: Time.GetUtcNow().AddYears(-3));

        await using (await HeldLock.TakeAsync(_postgres, $"SELECT FROM body WHERE id = {old[1].Id.Value} FOR UPDATE"))
        {
            await PackAsync();
            Assert.Equal(2, (await TotalsAsync()).Bodies);
        }

        await PackAsync();
        Assert.Equal(3, (await TotalsAsync()).Bodies);
    }

    [Fact]
    public async Task Packing_conflicts_with_no_lock_that_a_commit_takes()
    {
        await RestartAsync();
        await DeliverAsync(3);
        await using var commit = await HeldLock.TakeAsync(
            _postgres,
            "SELECT FROM body FOR KEY SHARE; SELECT FROM mailbox FOR UPDATE; SELECT FROM folder FOR UPDATE; "
            + "SELECT FROM message FOR UPDATE");

        await AgeAndPackAsync();

        Assert.Equal(3, (await TotalsAsync()).Bodies);
    }

    [Fact]
    public async Task Two_transactions_that_remove_the_last_two_bodies_release_the_pack()
    {
        await RestartAsync();
        var mail = await DeliverAsync(2);
        await AgeAndPackAsync();
        var engine = Store.SqlEngine();

        Task both;
        await using (await HeldLock.TakeAsync(_postgres, "SELECT FROM pack FOR UPDATE"))
        {
            both = Task.WhenAll(mail.Select(each => engine.WriteAsync(
                session => PackChanges.RemoveAsync(session, [each.Id.Value], Time.GetUtcNow()), Token)));
            while (await Engine.QueryAsync(
                "SELECT count(*) FROM pg_sleep(0.01), pg_stat_activity "
                + "WHERE datname = current_database() AND wait_event_type = 'Lock'") is not ["2"])
            {
                Assert.False(both.IsCompleted);
            }
        }

        await both;
        Assert.Equal(new(0, 0, 0, 0), await TotalsAsync());
        Assert.Equal(1, await engine.ReadAsync(LooseObjects.CountReleasedAsync, Token));
    }
}
