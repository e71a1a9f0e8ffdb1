using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Text;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Mailboxes;

/// <summary>Tests how every store keeps and restores removed data (I2, I4, I5, I9).</summary>
public abstract class RemovedSuite(IStoreEngine engine) : StoreSuite(engine)
{
    public static readonly RemovedKeeping Kept = new(TimeSpan.FromDays(3), TimeSpan.FromDays(10), 10_000);

    [Fact]
    public async Task A_removed_message_is_hidden_and_retained_across_a_crash()
    {
        var alice = await Store.AddUserAsync();
        var body = await Store.DeliverAsync(alice, 1, "first");
        await Store.DeliverAsync(alice, 2, "second");
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(StoreSteps.Removal(alice, 4, 1)));

        await CrashAsync();
        Assert.Equal(2, Assert.Single(await Store.NumbersAsync(alice)));
        Assert.Equal(1, (await Store.Directory.TotalsAsync(alice, Token))!.Messages);
        var removed = Assert.Single(await Store.Removed.ListMessagesAsync(alice, default, 10, Token));
        Assert.Equal((new MessageNumber(1), body.Body, 5u), (removed.Number, removed.Body, removed.Octets));
        Assert.Equal(StoreSteps.Received, removed.Received);
        Assert.Empty(await Store.Removed.ListMessagesAsync(alice, removed.Number, 10, Token));

        // A message cannot be removed twice.
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(StoreSteps.Removal(alice, 5, 1)));
        Time.Move(TimeSpan.FromDays(2));
        Assert.Equal(0, await Engine.SweepAsync(Store));
        Assert.Equal("first", await Store.TextAsync(body.Body));
        Time.Move(TimeSpan.FromDays(2));
        Assert.Equal(1, await Engine.SweepAsync(Store));
        Assert.Empty(await Store.Removed.ListMessagesAsync(alice, default, 10, Token));
        await Assert.ThrowsAsync<StoreUnavailableException>(() => Store.TextAsync(body.Body));
        Assert.Equal(2, Assert.Single(await Store.NumbersAsync(alice)));
    }

    [Fact]
    public async Task A_repeated_restore_restores_a_message_once()
    {
        var alice = await Store.AddUserAsync();
        var body = await Store.DeliverAsync(alice, 1, "text");
        await Store.CommitAsync(StoreSteps.Removal(alice, 3, 1));
        StoreOperation[] back = [new StoreOperation.RecordImport(alice, "removed 1"), Spooled(alice, body)];

        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(back));
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(back));
        await Store.Removed.ForgetMessagesAsync(alice, [new(1), new(4711)], Token);

        Assert.Empty(await Store.Removed.ListMessagesAsync(alice, default, 10, Token));
        Time.Move(TimeSpan.FromDays(5));
        Assert.Equal(0, await Engine.SweepAsync(Store));
        Assert.Equal("text", await Store.TextAsync(body.Body));
    }

    [Fact]
    public async Task Restorable_messages_stay_in_the_full_text_index_unless_it_is_disabled()
    {
        var (alice, bob) = (await Store.AddUserAsync(), await Store.AddUserAsync("bob"));
        var body = await Store.DeliverAsync(alice, 1, "text");
        await Store.CommitAsync(StoreSteps.Message(bob, 1, body));
        await Store.TextIndex.AddAsync(alice, [new(body.Body, TextTerms.Of(["text"]))], Token);
        await Store.CommitAsync(StoreSteps.Removal(bob, 3, 1));
        Time.Move(TimeSpan.FromDays(2));
        await Store.CommitAsync(StoreSteps.Removal(alice, 3, 1));
        await Store.Directory.RemoveAccountAsync("alice", "example.test", Token);

        // Bob's message is due, so the sweeper looks at the body.
        Time.Move(TimeSpan.FromDays(2));
        await Engine.SweepAsync(Store);
        Assert.Equal([IndexVerdict.Candidate], await FindAsync());
        await Store.Tenants.ForgetWordsAsync((await Store.Tenants.FindAsync("demo", Token))!.Id, Token);
        Assert.Equal([IndexVerdict.NotIndexed], await FindAsync());

        ValueTask<IndexVerdict[]> FindAsync() =>
            Store.TextIndex.FindAsync(alice, TermQuery.Of("text"), [body.Body], Token);
    }

    [Fact]
    public async Task Above_the_limit_the_most_recently_removed_messages_are_kept()
    {
        var alice = await Store.AddUserAsync();
        for (var number = 1; number <= 20; number++)
        {
            await Store.DeliverAsync(alice, number, new string('x', 1000));
        }

        for (var number = 1; number <= 20; number++)
        {
            Assert.Equal(
                CommitOutcome.Committed, await Store.CommitAsync(StoreSteps.Removal(alice, 30 + number, number)));
        }

        var left = await Store.Removed.ListMessagesAsync(alice, default, 100, Token);
        Assert.InRange(left.Sum(message => message.Octets), 5000, Kept.OctetsMax);
        Assert.Equal(
            Enumerable.Range(21 - left.Length, left.Length).Select(number => (long)number),
            left.Select(message => message.Number.Value));
    }

    [Fact]
    public async Task A_removed_user_is_restored_unchanged_unless_the_name_is_in_use()
    {
        var alice = await Store.AddUserAsync();
        await Store.DeliverAsync(alice, 1, "text");
        var changed = new List<string>();
        Store.Directory.Changed += changed.Add;
        Assert.Equal(DirectoryChange.Done, await Store.Directory.RemoveAccountAsync("alice", "example.test", Token));
        Assert.Null(await Store.Directory.FindAccountAsync("alice", "example.test", Token));
        Assert.DoesNotContain(
            await Store.Directory.ListAccountsAsync("example.test", null, 10, Token), row => row.LocalPart == "alice");
        var removed = Assert.Single(await Store.Removed.ListAccountsAsync("example.test", 10, Token));
        Assert.Equal(("alice@example.test", alice), (removed.Address, removed.Id.Mailbox));

        var other = await Store.AddUserAsync();
        Assert.NotEqual(alice, other);
        Assert.Equal(DirectoryChange.AlreadyExists, await RestoreAsync());
        await Store.Directory.RemoveAccountAsync("alice", "example.test", Token);
        await Store.Directory.AddAliasAsync("alice", "example.test", ["postmaster@example.test"], Token);
        Assert.Equal(DirectoryChange.AlreadyExists, await RestoreAsync());
        await Store.Directory.RemoveAliasAsync("alice", "example.test", Token);

        // The most recently removed user of that name is restored first.
        Time.Move(TimeSpan.FromSeconds(1));
        Assert.Equal(DirectoryChange.Done, await RestoreAsync());
        Assert.Equal(other, (await Store.Directory.FindAccountAsync("ALICE", "example.test", Token))!.Id.Mailbox);
        Assert.Equal(1, await EraseAfterRemovalAsync(other));
        await CrashAsync();
        Assert.Empty(await Store.Removed.ListAccountsAsync("example.test", 10, Token));
        Assert.Null(await Store.Mailboxes.LoadAsync(other, Token));
        Assert.Contains("example.test", changed);
    }

    [Fact]
    public async Task Users_of_a_removed_domain_can_be_restored_only_to_the_same_tenant()
    {
        var alice = await Store.AddUserAsync();
        await Store.DeliverAsync(alice, 1, "text");
        await Store.Directory.RemoveDomainAsync("example.test", withUsers: true, Token);
        Assert.Equal(DirectoryChange.NotFound, await RestoreAsync());
        await Store.Directory.AddDomainAsync("another", "example.test", Token);
        Assert.Equal(DirectoryChange.NotFound, await RestoreAsync());
        await Store.Directory.RemoveDomainAsync("example.test", withUsers: true, Token);

        await Store.Directory.AddDomainAsync("demo", "example.test", Token);
        Assert.Equal(DirectoryChange.Done, await RestoreAsync());
        var back = (await Store.Directory.FindAccountAsync("alice", "example.test", Token))!;
        Assert.Equal(alice, back.Id.Mailbox);
        Assert.Equal(1, Assert.Single(await Store.NumbersAsync(alice)));

        // Message numbers continue where they left off.
        var again = Store.Body("x");
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(again, StoreSteps.Message(alice, 1, again)));
        await Store.DeliverAsync(alice, 2, "next");
    }

    [Fact]
    public async Task A_removed_user_and_all_mail_are_erased_after_the_retention_period()
    {
        var alice = await Store.AddUserAsync();
        var body = await Store.DeliverAsync(alice, 1, "text");
        await Store.DeliverAsync(alice, 2, "removed before");
        await Store.CommitAsync(StoreSteps.Removal(alice, 4, 2));
        await Store.Directory.RemoveAccountAsync("alice", "example.test", Token);
        Time.Move(TimeSpan.FromDays(9));
        await Engine.SweepAsync(Store);
        Assert.Equal("text", await Store.TextAsync(body.Body));

        Time.Move(TimeSpan.FromDays(2));
        var deleted = await Engine.SweepAsync(Store);
        Assert.Equal(DirectoryChange.NotFound, await RestoreAsync());
        Assert.Null(await Store.Mailboxes.LoadAsync(alice, Token));
        Time.Move(TimeSpan.FromMinutes(10));
        Assert.Equal(1, deleted + await Engine.SweepAsync(Store));
        await Assert.ThrowsAsync<StoreUnavailableException>(() => Store.TextAsync(body.Body));
    }

    private async Task<int> EraseAfterRemovalAsync(MailboxId mailbox)
    {
        await Store.Directory.RemoveAccountAsync("alice", "example.test", Token);
        var before = await Store.Removed.ListAccountsAsync("example.test", 10, Token);
        Assert.Contains(before, row => row.Id.Mailbox == mailbox);
        return await Store.Removed.EraseAccountsAsync("alice", "example.test", Token) - before.Length + 1;
    }

    private Task<DirectoryChange> RestoreAsync() =>
        Store.Removed.RestoreAccountAsync("Alice", "Example.test", Token);

    private StoreOperation.InsertSpool Spooled(MailboxId mailbox, StoreOperation.InsertBody body) => new(new(
        Store.Spool.NextId(), mailbox, body.Body, (uint)body.Octets, (uint)body.Octets,
        new SpoolEnvelope("", "alice@example.test", SmtpBodyKind.EightBitMime, false, null),
        Time.GetUtcNow(), 0, DateTimeOffset.UnixEpoch, null));
}
