using MailCluster.Actors.Storage;
using MailCluster.Shared;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Accounts;

/// <summary>Tests the out-of-office reply contract that every store must meet.</summary>
public abstract class AutoReplySuite(IStoreEngine engine) : StoreSuite(engine)
{
    private static readonly DateTimeOffset Now = StoreSteps.Received;
    private static readonly TimeSpan Week = TimeSpan.FromDays(7);
    private static readonly AutoReply Reply = new("Away", "Back on Monday.\r\n", Now, Now + Week);

    [Fact]
    public async Task A_reply_is_stored_until_it_is_replaced_or_removed()
    {
        var alice = await Store.AddUserAsync();
        Assert.Null(await Store.AutoReplies.FindAsync(alice, Token));
        Assert.True(await Store.AutoReplies.SetAsync(alice, Reply, Token));
        Assert.Equal(Reply, await Store.AutoReplies.FindAsync(alice, Token));

        var other = new AutoReply("", "Grüße aus ß-Stadt", null, null);
        Assert.True(await Store.AutoReplies.SetAsync(alice, other, Token));
        await CrashAsync();
        Assert.Equal(other, await Store.AutoReplies.FindAsync(alice, Token));

        Assert.True(await Store.AutoReplies.SetAsync(alice, null, Token));
        Assert.Null(await Store.AutoReplies.FindAsync(alice, Token));
        Assert.False(await Store.AutoReplies.SetAsync(new MailboxId(4711), Reply, Token));
        Assert.False(await Store.AutoReplies.SetAsync(new MailboxId(4711), null, Token));
    }

    [Fact]
    public async Task A_sender_is_answered_once_a_week_and_anew_after_a_change()
    {
        var alice = await Store.AddUserAsync();
        var bob = await Store.AddUserAsync("bob");
        await Store.AutoReplies.SetAsync(alice, Reply, Token);
        Assert.True(await TakeAsync(alice, "x@remote.test", Now));
        Assert.False(await TakeAsync(alice, "x@remote.test", Now + TimeSpan.FromHours(1)));
        Assert.False(await TakeAsync(alice, "x@remote.test", Now + Week));
        Assert.True(await TakeAsync(alice, "y@remote.test", Now + Week));
        Assert.True(await TakeAsync(bob, "x@remote.test", Now));
        await CrashAsync();
        Assert.True(await TakeAsync(alice, "x@remote.test", Now + Week + TimeSpan.FromSeconds(1)));
        Assert.False(await TakeAsync(alice, "x@remote.test", Now + Week + Week));

        await Store.AutoReplies.SetAsync(alice, Reply with { Text = "Later." }, Token);
        Assert.True(await TakeAsync(alice, "x@remote.test", Now + Week + Week));
        Assert.False(await TakeAsync(new MailboxId(4711), "x@remote.test", Now));
    }

    [Fact]
    public async Task Only_one_concurrent_reply_to_a_sender_is_allowed()
    {
        var alice = await Store.AddUserAsync();
        for (var week = 0; week < 3; week++)
        {
            // The senders of the previous round have expired by now.
            var now = Now + (2 * week * Week);
            var turns = await Task.WhenAll(Enumerable.Range(0, 40).Select(
                at => Task.Run(() => TakeAsync(alice, $"sender{at % 4}@remote.test", now))));
            Assert.Equal(4, turns.Count(isTaken => isTaken));
        }
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Above_a_thousand_senders_the_oldest_are_evicted()
    {
        var alice = await Store.AddUserAsync();
        for (var sender = 0; sender < 1100; sender++)
        {
            Assert.True(await TakeAsync(alice, Name(sender), Now + TimeSpan.FromSeconds(sender)));
        }

        var later = Now + TimeSpan.FromHours(1);
        Assert.False(await TakeAsync(alice, Name(1099), later));
        Assert.False(await TakeAsync(alice, Name(102), later));
        Assert.True(await TakeAsync(alice, Name(0), later));

        static string Name(int sender) => $"sender{sender}@remote.test";
    }

    [Fact]
    public async Task A_reply_is_deleted_with_its_user()
    {
        var alice = await Store.AddUserAsync();
        await Store.AutoReplies.SetAsync(alice, Reply, Token);
        await TakeAsync(alice, "x@remote.test", Now);
        await Store.Directory.RemoveAccountAsync("alice", "example.test", Token);
        Assert.Null(await Store.AutoReplies.FindAsync(alice, Token));
        Assert.False(await Store.AutoReplies.SetAsync(alice, Reply, Token));
    }

    private Task<bool> TakeAsync(MailboxId mailbox, string sender, DateTimeOffset now) =>
        Store.AutoReplies.TryTakeTurnAsync(mailbox, sender, now - Week, now, Token);
}
