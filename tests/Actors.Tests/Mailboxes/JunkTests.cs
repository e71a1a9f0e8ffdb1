using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Actors.Tests.Cluster;
using MailCluster.Actors.Tests.Delivery;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Smtp;
using Xunit;
using static MailCluster.Actors.Tests.Mailboxes.MailboxRun;

namespace MailCluster.Actors.Tests.Mailboxes;

public sealed class JunkTests
{
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData(MessageTraits.Junk, "\\Junk", 7u, 2)]
    [InlineData(MessageTraits.Junk | MessageTraits.Binary, "\\JUNK", 7u, 2)]
    [InlineData(MessageTraits.Junk, "\\Trash", 7u, 1)]
    [InlineData(MessageTraits.Junk, null, 7u, 1)]
    [InlineData(MessageTraits.Binary, "\\Junk", 7u, 1)]
    [InlineData(MessageTraits.Junk, "\\Junk", uint.MaxValue, 1)]
    public void Junk_goes_into_the_junk_folder_if_a_usable_one_exists(
        MessageTraits traits, string? use, uint uidNext, int expected)
    {
        var state = new MailboxState(new MailboxId(1), default, default, new Uid(50), []);
        var folders = new FolderBook(
            [
                new FolderPlace(FolderId.Inbox, new UidValidity(1), new Uid(50), 0),
                new FolderPlace(new FolderId(2), new UidValidity(2), new Uid(uidNext), 0, use),
            ],
            [], new FolderId(3), new UidValidity(3));
        var command = new MailboxCommand.Deliver(new BodyId(1), 100, 103, traits);
        var added = (MailboxEvent.MessageAdded)MailboxDecider.Decide(state, command, Now, folders.Junk).Event!;

        Assert.Equal((expected, expected == 2 ? 7u : 50u), (added.Folder.Value, added.Uid.Value));
        Assert.Equal(traits & ~MessageTraits.Junk, added.Traits);
        state.Apply(added);
        state.Publish(added);
        Assert.Equal(expected == 2 ? (0, 50u) : (1, 51u), (state.Count, state.UidNext.Value));
    }

    [Fact]
    public void The_oldest_junk_folder_is_used_and_after_its_deletion_the_next()
    {
        var folders = new FolderBook([], [], new FolderId(2), new UidValidity(2));
        Assert.Null(folders.Junk);
        foreach (var id in (int[])[2, 3, 4])
        {
            folders.Add(
                new FolderPlace(new FolderId(id), new UidValidity(2), new Uid(1), 0, id == 2 ? null : "\\Junk"));
        }

        Assert.Equal(3, folders.Junk!.Id.Value);
        folders.Remove(new FolderId(3));
        Assert.Equal(4, folders.Junk!.Id.Value);
        folders.Remove(new FolderId(4));
        Assert.Null(folders.Junk);
    }

    [Fact]
    public void Each_recipient_gets_junk_in_its_own_junk_folder()
    {
        using var run = new MailboxRun();
        run.Store.AddJunkFolder(Alice);
        var news = new List<ModSeq>();
        run.Region.Notifications.Add(Alice, news.Add);
        run.Scheduler.Run(async () =>
        {
            Assert.Equal(AcceptVerdict.Committed, await AcceptAsync(run.Acceptor, run.Store.NextId(), Alice, Bob));
            Assert.Equal(AcceptVerdict.Committed, await AcceptAsync(run.Acceptor, run.Store.NextId(), Alice));
            Assert.Equal(AcceptVerdict.Committed, await run.DeliverAsync(Alice));

            Assert.Equal([1u, 2u], run.Store.JunkRows(Alice).Select(row => row.Uid));
            Assert.Equal(1u, Assert.Single(run.Store.Rows(Alice)).Uid);
            Assert.Single((await run.OpenAsync(Alice))!.Messages);
            Assert.Single((await run.OpenAsync(Bob))!.Messages);
            Assert.Equal(3, news.Count(modSeq => modSeq != MailboxNotifications.Committed));
            Assert.Empty(run.Store.Refusals);
        });
    }

    [Fact]
    public void Junk_counts_against_the_quota()
    {
        using var run = new MailboxRun { MessageOctets = 100 };
        run.Store.AddJunkFolder(Alice);
        run.Quotas.Limits = new(1000, 90, null);
        run.Scheduler.Run(async () =>
        {
            for (var i = 0; i < 9; i++)
            {
                Assert.False(run.Store.IsWarned(Alice));
                await AcceptAsync(run.Acceptor, run.Store.NextId(), Alice);
                await run.WaitAsync(TimeSpan.FromSeconds(1));
            }

            Assert.True(run.Store.IsWarned(Alice));
            Assert.Single(run.Store.Rows(Alice));
            Assert.Equal(9, run.Store.JunkRows(Alice).Count);
        });
    }

    [Fact]
    public void Spooled_junk_is_delivered_to_the_junk_folder()
    {
        using var run = new MailboxRun();
        run.Store.AddJunkFolder(Alice);
        run.Store.SlowLoads[Alice] = TimeSpan.FromSeconds(10);
        run.Scheduler.Run(async () =>
        {
            Assert.Equal(AcceptVerdict.Committed, await AcceptAsync(run.Acceptor, run.Store.NextId(), Alice));
            Assert.Contains(run.Store.Ended, IsSpooling);
            Assert.Single(run.Store.JunkRows(Alice));
            Assert.Empty(run.Store.Rows(Alice));
            Assert.Empty(run.Store.Spool.Rows);
        });
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Junk_for_another_node_is_delivered_to_the_junk_folder(bool isForwarding)
    {
        var run = new MailClusterRun(isForwarding: isForwarding);
        run.Database.AddJunkFolder(Alice);
        run.Scheduler.Run(async () =>
        {
            Assert.Equal(
                AcceptVerdict.Committed, await AcceptAsync(run.Two.Acceptor, run.Database.NextId(), Alice));
            Assert.Equal(!isForwarding, run.Database.Ended.Exists(IsSpooling));
            Assert.Single(run.Database.JunkRows(Alice));
            Assert.Empty(run.Database.Rows(Alice));
        });
    }

    [Fact]
    public void Junk_that_comes_while_its_folder_is_being_deleted_is_in_INBOX()
    {
        using var run = new MailboxRun();
        run.Store.AddJunkFolder(Alice);
        run.Scheduler.Run(async () =>
        {
            await run.OpenAsync(Alice);
            run.Store.IsHeld = true;
            var deleted = run.Region.ChangeAsync(
                Alice, new MailboxChange.DeleteFolder(new FolderId(2)), [], TimeSpan.FromSeconds(5));
            await run.WaitAsync(TimeSpan.FromMilliseconds(10));
            var verdict = AcceptAsync(run.Acceptor, run.Store.NextId(), Alice);
            await run.WaitAsync(TimeSpan.FromMilliseconds(10));
            run.Store.Resume();

            Assert.Equal(ChangeOutcome.Done, (await deleted).Outcome);
            Assert.Equal(AcceptVerdict.Committed, await verdict);
            Assert.Equal(["no such folder"], run.Store.Refusals);
            Assert.Single((await run.OpenAsync(Alice))!.Messages);
        });
    }

    private static bool IsSpooling(CommitUnit unit) =>
        unit.Operations.Any(operation => operation is StoreOperation.InsertSpool);

    private static Task<AcceptVerdict> AcceptAsync(
        MessageAcceptor acceptor, BodyId body, params ReadOnlySpan<MailboxId> mailboxes)
    {
        var message = new AcceptedMessage(
            body, new byte[100], 100, 0, 103, Envelopes.To(mailboxes), MessageTraits.Junk);
        return acceptor.AcceptAsync(message, TimeSpan.FromSeconds(30), CancellationToken.None).AsTask();
    }
}
