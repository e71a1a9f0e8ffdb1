using Google.Protobuf;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Stores.Calendars;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

public sealed class PostgresReceiptTests() : StoreSuite(new PostgresEngine())
{
    private static readonly WriteKey Key = new(new(5), 0, 100);

    [Fact]
    public async Task A_key_commits_once_and_keeps_the_first_reply()
    {
        var outcomes = await Task.WhenAll(RecordAsync(Key, 1), RecordAsync(Key, 2), RecordAsync(Key, 3));

        Assert.Equal([CommitOutcome.Committed, CommitOutcome.Refused, CommitOutcome.Refused], outcomes);
        Assert.Equal([1], await Store.Mailboxes.SettleAsync(Key));
    }

    [Fact]
    public async Task A_settled_or_older_key_is_refused_and_a_slot_has_one_row()
    {
        Assert.Null(await Store.Mailboxes.SettleAsync(Key));
        Assert.Equal(CommitOutcome.Refused, await RecordAsync(Key, 1));
        Assert.Equal(CommitOutcome.Committed, await RecordAsync(Key with { Sequence = 102 }, 2));
        Assert.Equal(CommitOutcome.Refused, await RecordAsync(Key with { Sequence = 101 }, 3));
        Assert.Equal(CommitOutcome.Committed, await RecordAsync(Key with { Slot = 1 }, 4));
        Assert.Null(await Store.Mailboxes.SettleAsync(Key with { Sequence = 103 }));

        Assert.Equal(["2"], await Engine.QueryAsync("SELECT count(*)::text FROM write_receipt"));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3 * MailboxesOnStore.PerCommit)]
    public async Task A_copy_that_arrives_twice_adds_its_messages_once(int count)
    {
        await using var node = new MailboxesOnStore(Store);
        var alice = await Store.AddUserAsync();
        await node.DeliverAsync(alice);
        var body = (await node.Maildrops.OpenAsync(alice, Token))!.Messages[0].Body;
        var message = new Shared.Mailboxes.Folders.PutMessage(body, 3, 3, default, 0, default, ["$Work"]);
        var copy = new MailboxProtocol.Change(
            new MailboxChange.Put(FolderId.Inbox, [.. Enumerable.Repeat(message, count)]), []);

        var replies = await Task.WhenAll(
            Enumerable.Range(0, 2).Select(_ => node.AskAsync<MailboxProtocol.Changed>(alice, copy, Key)));

        Assert.Equal([ChangeOutcome.Done, ChangeOutcome.Conflict], replies.Select(reply => reply.Value.Outcome));
        Assert.Equal(ChangeWire.Write(replies[0].Value).ToByteArray(), await Store.Mailboxes.SettleAsync(Key));
        Assert.Equal(CommitOutcome.Committed, await node.DeliverAsync(alice));
        Assert.Equal(count + 2, (await Store.Folders.CountAsync(alice, FolderId.Inbox, Token)).Messages);
    }

    [Fact]
    public async Task A_calendar_change_that_arrives_twice_is_committed_once()
    {
        await using var node = new MailboxesOnStore(Store);
        var collections = new CollectionStore(((PostgresMailStore)Store).Engine);
        node.Dependencies.Collections = new(() => collections, () => throw new NotSupportedException());
        var alice = await Store.AddUserAsync();
        var change = new CollectionChange(
            [new CollectionWrite.Put(Collection.DefaultCalendarId, "a.ics", [1], new("a", "VEVENT", null, null))]);

        var first = await node.AskAsync<CollectionResult>(alice, change, Key);
        var second = await node.AskAsync<CollectionResult>(alice, change, Key);

        Assert.Equal((true, false), (first.IsDone, second.IsDone));
        Assert.Equal(CollectionWire.Write(first).ToByteArray(), await Store.Mailboxes.SettleAsync(Key));
        var stored = Assert.Single(await collections.FindByUidAsync(alice, ["a"], Token));
        Assert.Equal(first.Written[0].Version, stored.Version);
    }

    private async Task<CommitOutcome> RecordAsync(WriteKey key, byte reply) =>
        await Store.CommitAsync(new StoreOperation.RecordReceipt(key, [reply]));
}
