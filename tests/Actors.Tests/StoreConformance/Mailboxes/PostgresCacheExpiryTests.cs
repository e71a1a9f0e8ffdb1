using MailCluster.Storage.Postgres.FullText;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Mailboxes;

public sealed class PostgresCacheExpiryTests() : CacheExpirySuite(new PostgresEngine())
{
    [Fact]
    public async Task A_mostly_expired_segment_is_rebuilt_by_the_next_sweep()
    {
        var alice = await Store.AddUserAsync();
        await DeliverAsync(alice, Segment.SlotsMax - 10);
        await ExpireAsync();
        Time.Move(Idle);
        var recent = await DeliverAsync(alice, 10);
        Assert.Single(await Engine.QueryAsync("SELECT 'segment' FROM text_segment"));

        await ExpireAsync();
        await Engine.SweepAsync(Store);
        Assert.Empty(await Engine.QueryAsync("SELECT 'part' FROM text_part"));
        Assert.Equal(10, (await Engine.QueryAsync("SELECT 'entry' FROM indexed_text")).Length);
        Assert.Equal((10, 10), await CountAsync(alice, recent));
    }

    [Theory]
    [InlineData("SELECT FROM folder_use WHERE mailbox = @ FOR UPDATE", 1, 1)]
    [InlineData("SELECT pg_advisory_xact_lock(1296651650, @)", 0, 1)]
    [InlineData("SELECT FROM message_cache c JOIN message USING (body) WHERE mailbox = @ FOR UPDATE OF c", 1, 0)]
    public async Task A_lock_in_one_mailbox_does_not_delay_the_others(string statement, int headers, int texts)
    {
        var alice = await Store.AddUserAsync();
        var bob = await Store.AddUserAsync("bob");
        var ofAlice = await DeliverAsync(alice, 1);
        var ofBob = await DeliverAsync(bob, 1);
        await ExpireAsync();
        Time.Move(Idle);
        await using var held = await HeldLock.TakeAsync(
            (PostgresEngine)Engine, statement.Replace("@", $"{alice.Value}", StringComparison.Ordinal));

        await ExpireAsync();
        Assert.Equal((headers, texts), await CountAsync(alice, ofAlice));
        Assert.Equal((0, 0), await CountAsync(bob, ofBob));
    }
}
