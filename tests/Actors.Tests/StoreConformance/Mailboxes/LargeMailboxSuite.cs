using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Mailboxes;
using MailCluster.Storage.Stores.Sharing;
using MailCluster.Storage.Stores.Terms;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Mailboxes;

/// <summary>Delivery, STATUS and SELECT do not read the messages and folders that they do not need.</summary>
public abstract class LargeMailboxSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private const int Messages = 2000;
    private static readonly FolderId Second = new(2);

    [Fact]
    public async Task A_large_INBOX_is_listed_only_when_POP3_opens_it()
    {
        var alice = await FillAsync("alice", Messages);
        await using var mailboxes = new MailboxesOnStore(Store);
        Assert.Equal(CommitOutcome.Committed, await mailboxes.DeliverAsync(alice));
        var removal = new MailboxChange.Remove(FolderId.Inbox, [new MessageNumber(1)], 4);
        Assert.Equal(ChangeOutcome.Done, (await mailboxes.ChangeAsync(alice, removal)).Outcome);
        Assert.Equal(ChangeOutcome.Conflict, (await mailboxes.ChangeAsync(alice, removal)).Outcome);
        Assert.Equal([0], mailboxes.LoadSizes);

        // The load waits for the deliveries before it, and those after it wait for the load.
        Task<CommitOutcome>[] before = [.. Enumerable.Range(0, 20).Select(_ => mailboxes.DeliverAsync(alice))];
        var opening = mailboxes.Maildrops.OpenAsync(alice, Token).AsTask();
        Task<CommitOutcome>[] after = [.. Enumerable.Range(0, 20).Select(_ => mailboxes.DeliverAsync(alice))];
        Assert.All(await Task.WhenAll([.. before, .. after]), one => Assert.Equal(CommitOutcome.Committed, one));
        Assert.Equal(Messages + 20, (await opening)!.Messages.Length);
        Assert.Equal<MessageEntry>(
            await Store.InboxAsync(alice), (await mailboxes.Maildrops.OpenAsync(alice, Token))!.Messages);
        Assert.Equal(2, mailboxes.LoadSizes.Count);
    }

    [Fact]
    public async Task A_small_maildrop_is_opened_with_one_load()
    {
        var alice = await FillAsync("alice", MailboxesOnStore.InboxListedMax);
        await using var mailboxes = new MailboxesOnStore(Store);
        Assert.Equal(3, (await mailboxes.Maildrops.OpenAsync(alice, Token))!.Messages.Length);
        Assert.Single(mailboxes.LoadSizes);
    }

    [Fact]
    public async Task A_brief_load_has_the_imported_unique_ids_that_a_new_message_could_collide_with()
    {
        var (alice, body) = (await FillAsync("alice", 10), Store.Body("text"));
        var (past, future) = (MessageNumber.First + 1, MessageNumber.First + 9);
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(
            body,
            StoreSteps.Message(alice, 11, body) with { ForeignUniqueId = FormattableString.Invariant($"{past}") },
            StoreSteps.Message(alice, past + 1, body, 12, 13) with
            {
                ForeignUniqueId = FormattableString.Invariant($"{future}"),
            }));
        var image = (await Store.Mailboxes.LoadBriefAsync(alice, 0, Token))!;
        Assert.Equal(future, Assert.Single(image.TakenNumbers).Value);
    }

    [Fact]
    public async Task One_folder_is_found_among_many_with_its_counts_its_subscription_and_one_child()
    {
        var alice = await FillAsync("alice", 7, folders: 200);
        await Store.CommitAsync(
            Folder(alice, 300, "f2-x"), Folder(alice, 301, "f2/é/b"), Folder(alice, 302, "f2/é/c"),
            new StoreOperation.Subscribe(alice, "f2", IsSubscribed: true));
        await Store.Folders.ListAsync(alice, withCounts: false, Token);
        await Store.DeliverAsync(alice, 8, "text");

        var found = (await Store.Folders.FindAsync(alice, "f2", Token))!;
        Assert.Equal(["f2", "f2/é/b"], found.Folders.Select(folder => folder.Name).Order(StringComparer.Ordinal));
        Assert.Equal("f2", Assert.Single(found.Subscribed));
        var inbox = Assert.Single((await Store.Folders.FindAsync(alice, "INBOX", Token))!.Folders);
        Assert.Equal(new FolderCounts(8, 8, 0, 8, 40), inbox.Counts);
        foreach (var name in (string[])["F2", "f", "", "f2\0", "\ud800"])
        {
            Assert.Null((await Store.Folders.FindAsync(alice, name, Token))!.Find(name));
        }

        Assert.Null(await Store.Folders.FindAsync(new MailboxId(alice.Value + 1), "INBOX", Token));
    }

    [Fact]
    public async Task The_statements_of_delivery_STATUS_and_SELECT_do_not_grow_with_the_mailbox()
    {
        // The planner's statistics say that every mailbox has one folder, as at a host with mostly POP3 users.
        await Store.AddUserAsync("first");
        await Store.Directory.AddAccountsAsync(
            "example.test",
            [.. Enumerable.Range(0, 2000).Select(n => (FormattableString.Invariant($"user{n}"), (ScramKeys?)null))],
            Token);
        if (Engine is PostgresEngine postgres)
        {
            await postgres.ExecuteAsync("ANALYZE folder");
        }

        var large = await FillAsync("alice", Messages, folders: 1000);
        var small = await FillAsync("bob", 4, folders: 1);

        // A seek at the end of an index skips the rest of the statement, so both mailboxes need a row to find.
        var body = Store.Body("text");
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(
            body, StoreSteps.Message(large, Messages + 1, body) with { Folder = Second },
            StoreSteps.Message(small, Messages + 1, body) with { Folder = Second }));
        (string Sql, object[] Values)[] statements =
        [
            (MailboxSql.CountInbox, []), (MailboxSql.ListInbox.Sql, [3L]), (UnfinishedCopySql.Find.Sql, []),
            (FolderStore.FindFolder.Sql, ["INBOX"]), (FolderStore.ListMessages.Sql, [(long)Second.Value, 0L]),
            (FolderStore.ListChanges.Sql, [(long)FolderId.Inbox.Value, 1L << 31, 1L << 40]),
        ];
        foreach (var (sql, values) in statements)
        {
            var limit = 2 * await Engine.CostAsync(sql, [small.Value, .. values]);
            Assert.True(await Engine.CostAsync(sql, [large.Value, .. values]) <= limit, sql);
        }
    }

    [Fact]
    public async Task Listing_shares_and_groups_does_not_read_the_other_users_of_the_tenant()
    {
        var alice = await Store.AddUserAsync();
        await Store.Directory.AddAccountsAsync(
            "example.test",
            [.. Enumerable.Range(0, 2000).Select(n => (FormattableString.Invariant($"user{n}"), (ScramKeys?)null))],
            Token);
        var tenant = (await Store.Directory.FindDomainAsync("example.test", Token))!.Tenant;
        await new GroupStore(Store.SqlEngine()).AddAsync(tenant, new GroupEdit { Name = "Team" }, Token);
        if (Engine is PostgresEngine postgres)
        {
            await postgres.ExecuteAsync("ANALYZE account, user_group, group_member");
        }

        Assert.InRange(await Engine.CostAsync(GroupStore.Groups, tenant.Value), 1, 200);
        Assert.InRange(await Engine.CostAsync(ShareStore.Received.Sql, alice.Value), 1, 200);
        Assert.InRange(await Engine.CostAsync(CollectionShareStore.Grants.Sql, alice.Value, 1L, 3L, 1L), 1, 200);
    }

    [Fact]
    public async Task A_batch_of_retention_does_not_read_the_mail_of_other_folders()
    {
        var (alice, body) = (await FillAsync("alice", 0, folders: 1), Store.Body("text"));
        await Store.CommitAsync(
        [
            body,
            .. Enumerable.Range(1, Messages)
                .Select(number => StoreSteps.Message(alice, number, body) with { Folder = Second }),
            StoreSteps.Message(alice, Messages + 1, body),
        ]);
        Assert.InRange(await Engine.CostAsync(RetentionReads.ListExpired, alice.Value, long.MaxValue, 10L), 1, 100);
    }

    [Fact]
    public async Task Many_folders_are_renamed_together_or_not_at_all()
    {
        var alice = await FillAsync("alice", 0, folders: 300);
        StoreOperation[] renames =
        [
            .. Enumerable.Range(2, 300).Select(
                id => new StoreOperation.RenameFolder(alice, new(id), FormattableString.Invariant($"new/{id}"))),
        ];
        var missing = new StoreOperation.RenameFolder(alice, new(999), "none");
        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync([.. renames, missing]));
        Assert.NotNull((await Store.Folders.ListAsync(alice, withCounts: false, Token))!.Find("f2"));

        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(renames));
        Assert.All(
            (await Store.Folders.ListAsync(alice, withCounts: false, Token))!.Folders.Skip(1),
            folder => Assert.Equal(FormattableString.Invariant($"new/{folder.Id.Value}"), folder.Name));
    }

    private static StoreOperation.InsertFolder Folder(MailboxId mailbox, int id, string name) =>
        new(mailbox, new FolderId(id), name, new UidValidity((uint)id), null);

    private async Task<MailboxId> FillAsync(string user, int messages, int folders = 0)
    {
        var (mailbox, body) = (await Store.AddUserAsync(user), Store.Body("text"));
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(
        [
            body,
            .. Enumerable.Range(1, messages).Select(number => StoreSteps.Message(mailbox, number, body)),
            .. Enumerable.Range(2, folders).Select(id => Folder(mailbox, id, FormattableString.Invariant($"f{id}"))),
        ]));
        return mailbox;
    }
}
