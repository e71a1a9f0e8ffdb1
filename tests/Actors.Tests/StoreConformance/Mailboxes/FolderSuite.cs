using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Mailboxes;

/// <summary>
/// Tests how every store handles folders: changes since a MODSEQ are found, and nothing is counted twice.
/// </summary>
public abstract class FolderSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private static readonly FolderId Second = new(2);

    [Fact]
    public async Task A_view_reflects_commits_across_a_crash()
    {
        var alice = await Store.AddUserAsync();
        await Store.DeliverAsync(alice, 1, "first");
        await Store.DeliverAsync(alice, 2, "second");
        await Store.DeliverAsync(alice, 3, "third");
        var view = (await Store.Folders.LoadAsync(alice, FolderId.Inbox, Token))!;
        Assert.Equal([1u, 2u, 3u], view.Messages().Select(message => message.Uid.Value));

        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(
            new StoreOperation.InsertKeyword(alice, 0, "$Work"),
            Flags(alice, 5, MessageAttributes.Seen, 1, 1, 2)));
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(StoreSteps.Removal(alice, 6, 3)));
        await Store.DeliverAsync(alice, 7, "fourth");
        await CrashAsync();

        view = view.With((await Store.Folders.ReadChangesAsync(alice, view, Token))!);
        Assert.Equal([1u, 2u, 7u], view.Messages().Select(message => message.Uid.Value));
        Assert.Equal([5L, 5, 8], view.Messages().Select(message => message.ModSeq.Value));
        Assert.Equal((MessageAttributes.Seen, 1L), (view[0].Flags, view[0].Keywords));
        Assert.Equal("$Work", Assert.Single(view.Keywords));
        var again = (await Store.Folders.ReadChangesAsync(alice, view, Token))!;
        Assert.Empty(again.Messages);
        Assert.Empty(again.Removed);
        Assert.Equal(3u, Assert.Single((await Store.Folders.FindRemovedAsync(
            alice, FolderId.Inbox, new ModSeq(5), Token))!.Value).Value);
    }

    [Fact]
    public async Task A_load_finds_unused_keywords_and_their_bits_can_get_new_names()
    {
        var alice = await Store.AddUserAsync();
        await Store.DeliverAsync(alice, 1, "first");
        await Store.DeliverAsync(alice, 2, "second");
        await Store.CommitAsync(
            [.. Enumerable.Range(0, 63).Select(bit => new StoreOperation.InsertKeyword(alice, bit, $"k{bit}"))]);
        await Store.CommitAsync(Flags(alice, 5, default, 1, 1), Flags(alice, 6, default, 4, 2));

        var keyword = new StoreOperation.InsertKeyword(alice, 1, "new");
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(keyword));
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(keyword with { Replaced = "k1" }));
        var image = (await Store.Mailboxes.LoadAsync(alice, Token))!;
        Assert.Equal((~5L, "new"), (image.UnusedKeywords, image.Keywords[1]));
    }

    [Fact]
    public async Task Keywords_beyond_the_first_63_are_added_removed_and_followed_like_other_flags()
    {
        var alice = await AddUserWithAllKeywordsAsync();
        var view = (await Store.Folders.LoadAsync(alice, FolderId.Inbox, Token))!;

        await CommitMoreAsync(alice, 5, [1, 2], added: [63, 70, 1022]);
        await CommitMoreAsync(alice, 6, [2, 3], removed: [1022, 500]);
        await CommitMoreAsync(alice, 7, [1, 2], removed: [63], added: [64], unchangedSince: 5);
        await CrashAsync();

        view = view.With((await Store.Folders.ReadChangesAsync(alice, view, Token))!);
        Assert.Equal(
            ["7: k64 k70 k1022", "6: k63 k70", "4: "],
            view.Messages().Select(
                message => $"{message.ModSeq.Value}: {string.Join(' ', message.AllKeywords.NamesIn(view.Keywords))}"));
        await CommitMoreAsync(alice, 8, [2], removed: [63, 70]);
        Assert.Null((await Store.Folders.LoadAsync(alice, FolderId.Inbox, Token))![1].MoreKeywords);
    }

    [Fact]
    public async Task A_keyword_beyond_the_first_63_is_unused_only_if_no_message_has_it()
    {
        var alice = await AddUserWithAllKeywordsAsync();
        await CommitMoreAsync(alice, 5, [1], added: [63]);
        await CommitMoreAsync(alice, 6, [2], added: [1022]);
        var keyword = new StoreOperation.InsertKeyword(alice, 64, "new");
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(keyword));
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(keyword with { Replaced = "k64" }));

        var image = (await Store.Mailboxes.LoadAsync(alice, Token))!;

        Assert.Equal((KeywordSet.Capacity, "new"), (image.Keywords.Length, image.Keywords[64]));
        Assert.Equal(Enumerable.Range(64, 958), image.UnusedMoreKeywords.Indexes());
    }

    [Fact]
    public async Task A_view_is_current_until_its_folder_changes()
    {
        var alice = await Store.AddUserAsync();
        await Store.DeliverAsync(alice, 1, "first");
        StoreOperation[] changes =
        [
            Flags(alice, 5, MessageAttributes.Seen, 0, 1),
            StoreSteps.Removal(alice, 6, 1),
            new StoreOperation.SetUids(alice, FolderId.Inbox, new UidValidity(77), new Uid(2)),
            new StoreOperation.SetUids(alice, FolderId.Inbox, new UidValidity(77), new Uid(500)),
        ];
        foreach (var change in changes)
        {
            var view = (await Store.Folders.LoadAsync(alice, FolderId.Inbox, Token))!;
            Assert.True(await Store.Folders.IsCurrentAsync(alice, view, Token));
            Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(change));
            Assert.False(await Store.Folders.IsCurrentAsync(alice, view, Token));
        }
    }

    [Fact]
    public async Task The_MODSEQ_with_which_a_folder_is_deleted_outlives_it()
    {
        var alice = await Store.AddUserAsync();
        await Store.CommitAsync(new StoreOperation.InsertFolder(alice, Second, "old", new UidValidity(9), null));
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(
            Flags(alice, 7, default, 0) with { Folder = Second }, new StoreOperation.DeleteFolder(alice, Second)));
        await CrashAsync();
        Assert.Equal(7, (await Store.Mailboxes.LoadAsync(alice, Token))!.ModSeq.Value);
    }

    [Fact]
    public async Task A_flag_change_skips_concurrently_modified_and_unchanged_messages()
    {
        var alice = await Store.AddUserAsync();
        await Store.DeliverAsync(alice, 1, "first");
        await Store.DeliverAsync(alice, 2, "second");
        await Store.CommitAsync(Flags(alice, 5, MessageAttributes.Flagged, 0, 2));

        await Store.CommitAsync(
            Flags(alice, 6, MessageAttributes.Seen, 0, 1, 2) with { UnchangedSince = new ModSeq(3) });
        var view = (await Store.Folders.LoadAsync(alice, FolderId.Inbox, Token))!;
        Assert.Equal([MessageAttributes.Seen, MessageAttributes.Flagged], view.Messages().Select(one => one.Flags));

        // Setting the flags that a message already has does not change its MODSEQ.
        await Store.CommitAsync(Flags(alice, 7, MessageAttributes.Seen, 0, 1));
        Assert.Equal(6, (await Store.Folders.LoadAsync(alice, FolderId.Inbox, Token))![0].ModSeq.Value);
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(Flags(alice, 3, MessageAttributes.Draft, 0, 1)));
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(
            Flags(alice, 9, MessageAttributes.Draft, 0, 1) with { Folder = Second }));
    }

    [Fact]
    public async Task A_moved_message_is_in_one_folder_and_leaves_no_restorable_copy()
    {
        var alice = await Store.AddUserAsync();
        var body = await Store.DeliverAsync(alice, 1, "first");
        await Store.CommitAsync(
            new StoreOperation.InsertFolder(alice, Second, "Archive", new UidValidity(9), "\\Archive"));
        Assert.Equal(
            [null, "\\Archive"],
            (await Store.Mailboxes.LoadAsync(alice, Token))!.Folders.Select(folder => folder.SpecialUse));
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(
            StoreSteps.Message(alice, 2, body, 1, 4) with { Folder = Second },
            StoreSteps.Removal(alice, 4, 1) with { IsMove = true }));

        var folders = (await Store.Folders.ListAsync(alice, withCounts: true, Token))!;
        Assert.Equal(folders.Folders[0].Counts, await Store.Folders.CountAsync(alice, FolderId.Inbox, Token));
        Assert.Equal(folders.Folders[1].Counts, await Store.Folders.CountAsync(alice, Second, Token));
        Assert.Equal([0, 1], folders.Folders.Select(folder => folder.Counts!.Messages));
        Assert.Equal("\\Archive", folders.Find("Archive")!.SpecialUse);
        Assert.Empty(await Store.Removed.ListMessagesAsync(alice, default, 10, Token));
        Assert.Equal("first", await Store.TextAsync(body.Body));

        // Repeating the move is rejected, because the original message is gone.
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(
            StoreSteps.Message(alice, 3, body, 2, 5) with { Folder = Second },
            StoreSteps.Removal(alice, 5, 1) with { IsMove = true }));
    }

    [Fact]
    public async Task A_move_does_not_displace_removed_messages_that_can_be_restored()
    {
        var alice = await Store.AddUserAsync();
        await Store.DeliverAsync(alice, 1, "removed");
        var large = await Store.DeliverAsync(alice, 2, new string('x', (int)RemovedSuite.Kept.OctetsMax));
        await Store.CommitAsync(new StoreOperation.InsertFolder(alice, Second, "a", new UidValidity(9), null));
        await Store.CommitAsync(StoreSteps.Removal(alice, 4, 1));
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(
            StoreSteps.Message(alice, 3, large, 1, 5) with { Folder = Second },
            StoreSteps.Removal(alice, 5, 2) with { IsMove = true }));

        Assert.Equal(1, Assert.Single(await Store.Removed.ListMessagesAsync(alice, default, 10, Token)).Number.Value);
    }

    [Fact]
    public async Task Folders_are_created_renamed_and_deleted_with_their_contents()
    {
        var alice = await Store.AddUserAsync();
        var first = await Store.Folders.ListAsync(alice, withCounts: false, Token);
        Assert.True(first!.IsNew);
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(
            new StoreOperation.InsertFolder(alice, Second, "a", new UidValidity(9), null),
            new StoreOperation.Subscribe(alice, "a", IsSubscribed: true)));
        var body = Store.Body("text");
        await Store.CommitAsync(body, StoreSteps.Message(alice, 1, body, 1, 2) with { Folder = Second });
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(
            new StoreOperation.RenameFolder(alice, Second, "b"),
            new StoreOperation.RaiseRecent(alice, Second, new Uid(2))));
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(
            new StoreOperation.InsertFolder(alice, Second, "c", new UidValidity(10), null)));

        var folders = (await Store.Folders.ListAsync(alice, withCounts: true, Token))!;
        Assert.False(folders.IsNew);
        Assert.Equal((1, 0), (folders.Find("b")!.Counts!.Messages, folders.Find("b")!.Counts!.Recent));
        Assert.Equal("a", Assert.Single(folders.Subscribed));

        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(new StoreOperation.DeleteFolder(alice, Second)));
        Assert.Null(await Store.Folders.LoadAsync(alice, Second, Token));
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(new StoreOperation.DeleteFolder(alice, Second)));

        // Numbers that were already assigned are not reused (I4).
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(StoreSteps.Message(alice, 1, body, 1, 2)));
        var image = (await Store.Mailboxes.LoadAsync(alice, Token))!;
        Assert.True(image.LastNumber.Value >= 1 && image.NextFolder.Value == 3 && image.NextUidValidity.Value >= 10);
    }

    [Fact]
    public async Task No_address_gets_a_UIDVALIDITY_twice()
    {
        var alice = await Store.AddUserAsync();
        var before = (await Store.Folders.ListAsync(alice, false, Token))!.Folders[0].UidValidity;
        await Store.Directory.RemoveAccountAsync("alice", "example.test", Token);
        await Store.Directory.AddAccountsAsync("example.test", [("alice", null)], Token);
        var again = (await Store.Directory.FindAccountAsync("alice", "example.test", Token))!.Id.Mailbox;
        Assert.NotEqual(before, (await Store.Folders.ListAsync(again, false, Token))!.Folders[0].UidValidity);
    }

    /// <summary>A store may answer lists and changes from memory; counts and whole views are always read.</summary>
    [Fact]
    public async Task Lists_and_changes_agree_with_the_rows_after_any_writes()
    {
        var (alice, random) = (await Store.AddUserAsync(), new Random(TestSeed.Get(5)));
        await Store.CommitAsync(new StoreOperation.InsertFolder(alice, Second, "a", new UidValidity(9), null));
        var views = new[] { await Store.Folders.LoadAsync(alice, FolderId.Inbox, Token) }.ToList();
        for (var step = 1; step <= 300; step++)
        {
            // A read that overlaps the commit must not leave a stale result in the cache.
            await Task.WhenAll(
                Store.CommitAsync(AnyWrite(alice, step, random)),
                Store.Folders.ListAsync(alice, withCounts: false, Token).AsTask());

            var rows = (await Store.Folders.ListAsync(alice, withCounts: true, Token))!;
            var listed = (await Store.Folders.ListAsync(alice, withCounts: false, Token))!;
            Assert.Equal(rows.Folders.Select(row => row with { Counts = null }), listed.Folders);
            Assert.Equal<string>(rows.Subscribed, listed.Subscribed);

            var read = (await Store.Folders.LoadAsync(alice, FolderId.Inbox, Token))!;
            var old = views[Math.Max(0, views.Count - random.Next(1, 30))]!;
            var followed = old.With((await Store.Folders.ReadChangesAsync(alice, old, Token))!);
            Assert.Equal(read.Messages(), followed.Messages());
            Assert.Equal<string>(read.Keywords, followed.Keywords);
            Assert.Equal((read.HighestModSeq, read.UidNext), (followed.HighestModSeq, followed.UidNext));
            Assert.Equal(rows.Folders[0].Counts, followed.CountAll(rows.Folders[0].RecentFrom));
            views.Add(followed);
        }

        Assert.InRange(views[^1]!.Count, 30, 150);
    }

    /// <summary>Returns a random write. Some refer to missing messages and are rejected.</summary>
    private StoreOperation[] AnyWrite(MailboxId mailbox, int step, Random random)
    {
        var (body, modSeq, earlier) = (Store.Body("text"), step + 1, step - random.Next(1, 8));
        var added = StoreSteps.Message(mailbox, step, body, (uint)step, modSeq);
        return (step % 100, random.Next(10)) switch
        {
            (1, _) => [new StoreOperation.InsertKeyword(mailbox, step / 100, $"word{step}")],
            (10, _) => [new StoreOperation.Subscribe(mailbox, $"name{step}", IsSubscribed: true)],
            (20, _) => [new StoreOperation.RenameFolder(mailbox, Second, $"name{step}")],
            (_, < 3) => [body, added with { Flags = (MessageAttributes)random.Next(16) }],
            (_, 3) => [body, added with { Folder = Second }],
            (_, 4) => [new StoreOperation.RaiseRecent(mailbox, FolderId.Inbox, new Uid((uint)step / 2))],
            (_, < 7) => [StoreSteps.Removal(mailbox, modSeq, earlier)],
            _ =>
            [
                Flags(mailbox, modSeq, (MessageAttributes)random.Next(4), random.Next(2), earlier - 1, earlier) with
                {
                    Removed = (MessageAttributes)random.Next(16),
                    KeywordsRemoved = random.Next(2),
                    UnchangedSince = random.Next(2) == 0 ? null : new ModSeq(step - 3),
                },
            ],
        };
    }

    private async Task<MailboxId> AddUserWithAllKeywordsAsync()
    {
        var alice = await Store.AddUserAsync();
        await Store.DeliverAsync(alice, 1, "first");
        await Store.DeliverAsync(alice, 2, "second");
        await Store.DeliverAsync(alice, 3, "third");
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(
            [.. KeywordSet.All.Indexes().Select(id => new StoreOperation.InsertKeyword(alice, id, $"k{id}"))]));
        return alice;
    }

    private async Task CommitMoreAsync(
        MailboxId mailbox, long modSeq, long[] numbers, int[]? removed = null, int[]? added = null,
        long? unchangedSince = null)
    {
        var flags = Flags(mailbox, modSeq, default, 0, numbers);
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(flags, new StoreOperation.SetMoreKeywords(
            mailbox, flags.Folder, flags.Numbers, KeywordSet.Of(removed ?? []).More, KeywordSet.Of(added ?? []).More,
            flags.ModSeq, unchangedSince is { } since ? new ModSeq(since) : null)));
    }

    private static StoreOperation.SetFlags Flags(
        MailboxId mailbox, long modSeq, MessageAttributes added, long keywords, params long[] numbers) => new(
        mailbox, FolderId.Inbox, [.. numbers.Select(number => new MessageNumber(number))], MessageAttributes.None,
        added, 0, keywords, new ModSeq(modSeq), null);
}
