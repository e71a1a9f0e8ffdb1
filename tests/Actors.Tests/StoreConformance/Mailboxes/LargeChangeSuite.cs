using System.Collections.Immutable;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Mailboxes;

/// <summary>A command on many messages takes many small commits, and a COPY is still all-or-nothing.</summary>
public abstract class LargeChangeSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private const int Messages = 35;
    private const int MessageOctets = 4;
    private static readonly FolderId Archive = new(2);

    private MailboxId _alice;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task A_large_copy_is_invisible_until_its_last_commit_while_other_mail_is_stored(int folder)
    {
        var (inbox, target, bob) = (await FillAsync(), new FolderId(folder), await Store.AddUserAsync("bob"));
        var (before, view) = (await DescribeAsync(), await ViewAsync(target));
        await using var mailboxes = new MailboxesOnStore(Store) { HoldCommit = 6 };
        var copy = mailboxes.ChangeAsync(_alice, Copy(inbox, target));
        await mailboxes.Held;

        Assert.Equal(CommitOutcome.Committed, await mailboxes.DeliverAsync(bob));
        Assert.Equal(before, await DescribeAsync());
        Assert.Empty((await Store.Folders.ReadChangesAsync(_alice, view, Token))!.Messages);
        await mailboxes.ReleaseAsync();

        var copied = await copy;
        Assert.Equal((ChangeOutcome.Done, view.UidNext), (copied.Outcome, copied.FirstUid));
        var after = view.With((await Store.Folders.ReadChangesAsync(_alice, view, Token))!);
        Assert.Equal(inbox.Select(one => one.Body), after.Messages().Skip(view.Count).Select(one => one.Body));
        Assert.Equal(view.UidNext.Value + Messages - 1, after[after.Count - 1].Uid.Value);
        Assert.Equal(copied.ModSeq, after.HighestModSeq);
        Assert.Equal(view.Count + Messages, (await Store.Folders.CountAsync(_alice, target, Token)).Messages);
        Assert.Equal(MailboxesOnStore.PerCommit, mailboxes.CommitSizes.Max());
    }

    [Fact]
    public async Task Mail_for_the_target_of_a_large_copy_comes_after_the_copies_also_for_POP3()
    {
        var inbox = await FillAsync();
        await using var mailboxes = new MailboxesOnStore(Store) { HoldCommit = 3 };
        Assert.Equal(Messages, (await mailboxes.Maildrops.OpenAsync(_alice, Token))!.Messages.Length);
        var copy = mailboxes.ChangeAsync(_alice, Copy(inbox, FolderId.Inbox));
        await mailboxes.Held;
        var delivery = mailboxes.DeliverAsync(_alice, "later");
        Assert.Equal(Messages, (await mailboxes.Maildrops.OpenAsync(_alice, Token))!.Messages.Length);
        await mailboxes.ReleaseAsync();

        Assert.Equal((ChangeOutcome.Done, CommitOutcome.Committed), ((await copy).Outcome, await delivery));
        var maildrop = (await mailboxes.Maildrops.OpenAsync(_alice, Token))!.Messages;
        Assert.Equal<MessageEntry>(await Store.InboxAsync(_alice), maildrop);
        Assert.Equal((2 * Messages) + 1, maildrop.Length);
        Assert.Equal("later", await Store.TextAsync(maildrop[^1].Body));
    }

    [Fact]
    public async Task Mail_for_another_folder_of_the_same_mailbox_does_not_wait_for_a_large_copy()
    {
        var inbox = await FillAsync();
        await using var mailboxes = new MailboxesOnStore(Store) { HoldCommit = 1 };
        var copy = mailboxes.ChangeAsync(_alice, Copy(inbox, Archive));
        await mailboxes.Held;
        Assert.Equal(CommitOutcome.Committed, await mailboxes.DeliverAsync(_alice));
        var maildrop = mailboxes.Maildrops.OpenAsync(_alice, Token).AsTask();
        await mailboxes.ReleaseAsync();

        Assert.Equal(ChangeOutcome.Done, (await copy).Outcome);
        Assert.Equal(Messages + 1, (await maildrop)!.Messages.Length);
        Assert.Equal(Messages, (await ViewAsync(Archive)).Count);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(4)]
    [InlineData(6)]
    public async Task A_large_copy_is_rolled_back_whichever_commit_fails(int commit)
    {
        var inbox = await FillAsync();
        await using var mailboxes = new MailboxesOnStore(Store) { RejectCommit = commit };
        Assert.Equal(ChangeOutcome.Unavailable, (await mailboxes.ChangeAsync(_alice, Copy(inbox, Archive))).Outcome);
        await AssertRolledBackAsync(mailboxes, inbox);
    }

    [Fact]
    public async Task A_large_copy_of_which_one_body_is_gone_copies_nothing()
    {
        var inbox = await FillAsync();
        await using var mailboxes = new MailboxesOnStore(Store);
        var copy = Copy(inbox.SetItem(Messages - 1, inbox[^1] with { Body = Store.Bodies.NextId() }), Archive);
        Assert.Equal(ChangeOutcome.Conflict, (await mailboxes.ChangeAsync(_alice, copy)).Outcome);
        await AssertRolledBackAsync(mailboxes, inbox);
    }

    [Fact]
    public async Task A_large_copy_is_rolled_back_after_a_crash_and_after_a_crash_during_the_rollback()
    {
        var inbox = await FillAsync();
        var before = await DescribeAsync();
        foreach (var commit in (int[])[5, 2])
        {
            await using (var dying = new MailboxesOnStore(Store) { HoldCommit = commit })
            {
                _ = dying.ChangeAsync(_alice, Copy(inbox, Archive));
                await dying.Held;
            }

            await CrashAsync();
            Assert.Equal(before, await DescribeAsync());
        }

        await using var mailboxes = new MailboxesOnStore(Store);
        await AssertRolledBackAsync(mailboxes, inbox);
    }

    [Fact]
    public async Task Mail_that_an_older_version_adds_after_an_unfinished_copy_is_visible_and_stays()
    {
        var inbox = await FillAsync();
        await using (var dying = new MailboxesOnStore(Store) { HoldCommit = 3 })
        {
            _ = dying.ChangeAsync(_alice, Copy(inbox, FolderId.Inbox));
            await dying.Held;
        }

        var image = (await Store.Mailboxes.LoadAsync(_alice, Token))!;
        var added = await Store.DeliverAsync(
            _alice, image.LastNumber.Value + 1, "old", image.Folders[0].UidNext.Value, image.ModSeq.Value + 1);
        Assert.Equal(added.Body, (await ViewAsync(FolderId.Inbox)).Messages().Last().Body);

        await using var mailboxes = new MailboxesOnStore(Store);
        Assert.Equal(CommitOutcome.Committed, await mailboxes.DeliverAsync(_alice));
        Assert.Equal(added.Body, (await Store.InboxAsync(_alice))[^2].Body);
    }

    [Fact]
    public async Task Store_move_and_expunge_of_many_messages_take_small_commits()
    {
        var inbox = await FillAsync();
        await using var mailboxes = new MailboxesOnStore(Store);
        var flagged = await mailboxes.ChangeAsync(_alice, new MailboxChange.SetFlags(
            FolderId.Inbox, Numbers(inbox), new FlagChange(default, MessageAttributes.Deleted, false, [], []), null));
        Assert.Equal([10, 10, 10, 5], flagged.Parts.Select(part => part.Messages));
        Assert.Equal(Messages, (await Store.Folders.CountAsync(_alice, FolderId.Inbox, Token)).Deleted);

        var moved = await mailboxes.ChangeAsync(_alice, Move(inbox));
        Assert.Equal([1u, 11u, 21u, 31u], moved.Parts.Select(part => part.Changed.FirstUid.Value));
        ImmutableArray<FolderMessage> archive = [.. (await ViewAsync(Archive)).Messages()];
        Assert.Equal(inbox.Select(one => one.Body), archive.Select(one => one.Body));
        Assert.Equal(new(0, 0, 0, 0, 0), await Store.Folders.CountAsync(_alice, FolderId.Inbox, Token));

        var removed = await mailboxes.ChangeAsync(_alice, MailboxChange.Remove.Of(Archive, archive));
        Assert.Equal(ChangeOutcome.Done, removed.Outcome);
        Assert.Equal(0, await Store.Quotas.UsedOctetsAsync(_alice, Token));
        Assert.Equal(MailboxesOnStore.PerCommit, mailboxes.CommitSizes.Max());
    }

    [Fact]
    public async Task A_large_move_that_stops_leaves_each_message_in_one_folder_and_says_which_have_moved()
    {
        var inbox = await FillAsync();
        await using var mailboxes = new MailboxesOnStore(Store) { RejectCommit = 3 };
        var moved = await mailboxes.ChangeAsync(_alice, Move(inbox));

        Assert.Equal((ChangeOutcome.Unavailable, 20), (moved.Outcome, moved.Parts.Sum(part => part.Messages)));
        Assert.Equal(
            inbox[..20].Select(one => one.Body), (await ViewAsync(Archive)).Messages().Select(one => one.Body));
        Assert.Equal(inbox[20..], (await ViewAsync(FolderId.Inbox)).Messages());
    }

    [Fact]
    public async Task A_large_folder_is_emptied_in_small_commits_before_it_is_deleted()
    {
        var inbox = await FillAsync();
        await using var mailboxes = new MailboxesOnStore(Store);
        await mailboxes.ChangeAsync(_alice, Move(inbox));
        mailboxes.CommitSizes.Clear();

        var deleted = await mailboxes.ChangeAsync(_alice, new MailboxChange.DeleteFolder(Archive));
        Assert.Equal(ChangeOutcome.Done, deleted.Outcome);
        Assert.Equal([10, 10, 10, 5, 0], mailboxes.CommitSizes);
        Assert.Null(await Store.Folders.LoadAsync(_alice, Archive, Token));
    }

    [Fact]
    public async Task A_folder_that_must_be_empty_keeps_mail_that_arrives_while_its_deleted_messages_are_removed()
    {
        var inbox = await FillAsync();
        await using var mailboxes = new MailboxesOnStore(Store);
        var move = Move(inbox[1..]);
        var moved = await mailboxes.ChangeAsync(_alice, move with
        {
            Messages = [.. move.Messages.Select(one => one with { Flags = MessageAttributes.Deleted })],
        });
        var split = new SplitChanges(Store.Folders, mailboxes.Dependencies.Options, async (_, change, _, _) =>
        {
            await (change is MailboxChange.Remove
                ? mailboxes.ChangeAsync(_alice, Copy(inbox[..1], Archive)) : Task.CompletedTask);
            return await mailboxes.ChangeAsync(_alice, change);
        });
        var delete = new MailboxChange.Batch(
            [new MailboxChange.DeleteFolder(Archive)], new(moved.ModSeq, WriteImpact.Delivery));
        Assert.Equal(ChangeOutcome.Conflict, (await split.ChangeAsync(_alice, delete, [])).Outcome);
        Assert.Equal(4, (await ViewAsync(Archive)).Count);
    }

    [Fact]
    public async Task A_POP3_quit_with_many_deletions_takes_small_commits()
    {
        var inbox = await FillAsync();
        await using var mailboxes = new MailboxesOnStore(Store);
        Assert.True(await mailboxes.Maildrops.DeleteAsync(_alice, Numbers(inbox[1..]), Token));
        Assert.Equal([10, 10, 10, 4], mailboxes.CommitSizes);
        Assert.Equal(1, Assert.Single(await Store.NumbersAsync(_alice)));
    }

    private static ImmutableArray<MessageNumber> Numbers(ImmutableArray<FolderMessage> messages) =>
        [.. messages.Select(message => message.Number)];

    private static MailboxChange.Put Copy(ImmutableArray<FolderMessage> messages, FolderId to) => new(
        to,
        [
            .. messages.Select(one => new PutMessage(
                one.Body, one.Octets, one.WireOctets, one.Traits, one.InternalDate, one.Flags, [])),
        ]);

    private static MailboxChange.Put Move(ImmutableArray<FolderMessage> messages) =>
        Copy(messages, Archive) with { From = FolderId.Inbox, Moved = Numbers(messages) };

    /// <summary>The next change waits for the rollback, which leaves no row, usage or restorable message.</summary>
    private async Task AssertRolledBackAsync(MailboxesOnStore mailboxes, ImmutableArray<FolderMessage> inbox)
    {
        Assert.Equal(0, (await ViewAsync(Archive)).Count);
        Assert.Equal(ChangeOutcome.Done, (await mailboxes.ChangeAsync(_alice, Copy(inbox[..1], Archive))).Outcome);
        Assert.Equal(inbox[0].Body, Assert.Single((await ViewAsync(Archive)).Messages()).Body);
        Assert.Equal(1, (await Store.Folders.CountAsync(_alice, Archive, Token)).Messages);
        Assert.Equal((Messages + 1) * MessageOctets, await Store.Quotas.UsedOctetsAsync(_alice, Token));
        Assert.Empty(await Store.Removed.ListMessagesAsync(_alice, default, 10, Token));
        Assert.Null((await Store.Mailboxes.LoadAsync(_alice, Token))!.UnfinishedCopy);
    }

    private async Task<ImmutableArray<FolderMessage>> FillAsync()
    {
        _alice = await Store.AddUserAsync();
        StoreOperation.InsertBody[] bodies = [.. Enumerable.Range(0, Messages).Select(_ => Store.Body("text"))];
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(
            [.. bodies, .. bodies.Select((body, index) => StoreSteps.Message(_alice, index + 1, body))]));
        await Store.CommitAsync(new StoreOperation.InsertFolder(_alice, Archive, "Old", new UidValidity(9), null));
        return [.. (await ViewAsync(FolderId.Inbox)).Messages()];
    }

    private async Task<FolderView> ViewAsync(FolderId folder) =>
        (await Store.Folders.LoadAsync(_alice, folder, Token))!;

    /// <summary>Everything that clients can read of the two folders.</summary>
    private async Task<object[]> DescribeAsync() =>
    [
        .. (await Store.Folders.ListAsync(_alice, withCounts: true, Token))!.Folders,
        .. (await Store.Folders.ListAsync(_alice, withCounts: false, Token))!.Folders,
        .. (await ViewAsync(FolderId.Inbox)).Messages().Cast<object>(),
        .. (await ViewAsync(Archive)).Messages().Cast<object>(),
        .. (await Store.InboxAsync(_alice)).Cast<object>(),
    ];
}
