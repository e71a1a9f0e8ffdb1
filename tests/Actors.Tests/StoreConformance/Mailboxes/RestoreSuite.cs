using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Stores.Accounts;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Mailboxes;

/// <summary>A store keeps everything that a removal takes, and a restore brings it back.</summary>
public abstract class RestoreSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private const string Domain = "example.test";

    private static readonly LimitTarget DomainLimits = new LimitTarget.Domain(Domain);

    private IDirectoryStore Directory => Store.Directory;

    [Fact]
    public async Task A_removed_message_keeps_its_deleted_folder_and_a_keyword_whose_bit_was_reused()
    {
        var alice = await Store.AddUserAsync();
        var (body, sent) = (Store.Body("text"), new FolderId(2));
        await CommitEachAsync(
            [new StoreOperation.InsertFolder(alice, sent, "Old/Sent", new(9), "\\Sent")],
            [new StoreOperation.InsertKeyword(alice, 0, "Work"), new StoreOperation.InsertKeyword(alice, 62, "Paid")],
            [body, StoreSteps.Message(alice, 1, body) with
            {
                Folder = sent, Flags = MessageAttributes.Seen, Keywords = 1 | (1L << 62),
            }],
            [
                new StoreOperation.InsertKeyword(alice, 63, "Late"),
                new StoreOperation.SetMoreKeywords(alice, sent, [new(1)], null, KeywordSet.Of([63]).More, new(2)),
            ],
            [new StoreOperation.DeleteFolder(alice, sent)],
            [new StoreOperation.InsertKeyword(alice, 62, "Other", "Paid")]);
        Time.Move(TimeSpan.FromDays(2));
        await Engine.SweepAsync(Store);

        var removed = Assert.Single(await Store.Removed.ListMessagesAsync(alice, default, 10, Token));
        Assert.Equal(
            (sent, new NewFolder("Old/Sent", "\\Sent"), MessageAttributes.Seen, false),
            (removed.FolderId, removed.Folder, removed.Flags, removed.IsRestored));
        Assert.Equal(["Work", "Late", "Paid"], removed.Keywords);

        await CommitEachAsync([new StoreOperation.RecordImport(alice, "removed 1")]);
        Assert.True(Assert.Single(await Store.Removed.ListMessagesAsync(alice, default, 10, Token)).IsRestored);
        Time.Move(TimeSpan.FromDays(2));
        await Engine.SweepAsync(Store);
        Assert.Empty(await Engine.QueryAsync("SELECT name FROM removed_folder"));
    }

    [Fact]
    public async Task A_user_comes_back_with_forwarding_limits_reply_and_passwords()
    {
        var alice = await Store.AddUserAsync();
        var keys = new ScramKeys([1], 4096, [2], [3]);
        var (limits, reply) = (new MailboxLimits(1000, 80, 30), new AutoReply("Away", "Back soon", null, null));
        await Directory.SetKeysAsync("alice", Domain, keys, Token);
        await Store.Passwords.AddAppPasswordAsync(
            (await FindAsync("alice"))!, new(0, "phone", keys, Time.GetUtcNow(), null), Token);
        await Store.Passwords.ImportAsync(
            new(null, [], [new(1, "alice", Domain, ["z@far.test", "alice@example.test"])]), Token);
        await Store.Quotas.ChangeAsync(new LimitTarget.Mailbox(alice), _ => limits, Token);
        await Store.AutoReplies.SetAsync(alice, reply, Token);
        await Directory.SetSuspendedAsync("alice", Domain, true, Token);

        await Directory.RemoveAccountAsync("alice", Domain, Token);
        Assert.Empty(await Directory.ListAliasesAsync(Domain, null, 10, Token));
        var limitsChanged = false;
        Store.Quotas.Changed += () => limitsChanged = true;
        Assert.Equal(DirectoryChange.Done, await RestoreAsync("alice"));

        // A node may have cached that this mailbox does not exist and has no quota.
        Assert.True(limitsChanged);
        var back = (await FindAsync("alice"))!;
        Assert.Equal((true, "phone"), (back.Suspended, Assert.Single(back.AppPasswords).Name));
        Assert.Equal(keys.StoredKey.ToArray(), back.Keys!.StoredKey.ToArray());
        Assert.Equal(
            ["z@far.test", "alice@example.test"], (await Directory.FindAliasAsync("alice", Domain, Token))!.Targets);
        Assert.Equal(limits, (await Store.Quotas.FindAsync(new LimitTarget.Mailbox(alice), Token))!.Mailbox);
        Assert.Equal(reply, await Store.AutoReplies.FindAsync(alice, Token));
    }

    [Fact]
    public async Task A_removed_domain_returns_with_its_first_restored_user()
    {
        var postmaster = await RemoveFullDomainAsync();
        await Directory.AddDomainAsync("demo", Domain, Token);
        Assert.Empty(await AliasesAsync());
        Assert.Empty(await KeysAsync());
        await Store.Tenants.ChangeAsync("demo", terms => terms with { UsersMax = 0 }, Token);

        Assert.Equal(DirectoryChange.Done, await RestoreAsync("postmaster"));

        Assert.Equal(postmaster, (await FindAsync("postmaster"))!.Id.Mailbox);
        Assert.Equal(["info>a@far.test", "sales>a@far.test,b@far.test", "team>a@far.test"], await AliasesAsync());
        Assert.Equal(["old True"], await KeysAsync());
        Assert.Equal(new MailboxLimits(1000, 80, 30), (await Store.Quotas.FindAsync(DomainLimits, Token))!.Domain);
        Assert.Equal(DirectoryChange.AlreadyExists, await RestoreAsync("postmaster"));
        await Store.Tenants.ChangeAsync("demo", terms => terms with { UsersMax = null }, Token);
        Assert.Equal(DirectoryChange.Done, await RestoreAsync("alice"));
        Assert.Contains("alice>home@far.test", await AliasesAsync());
    }

    [Fact]
    public async Task Settings_made_after_a_domain_is_added_again_take_precedence()
    {
        await RemoveFullDomainAsync();
        await Store.AddUserAsync("team");
        await Store.DeliverAsync((await FindAsync("postmaster"))!.Id.Mailbox, 1);
        await Directory.AddAliasAsync("sales", Domain, ["new@far.test"], Token);
        await Store.SigningKeys.AddAsync(Key("new"), Token);
        await Store.Quotas.ChangeAsync(DomainLimits, _ => new(5, null, null), Token);

        Assert.Equal(DirectoryChange.AlreadyExists, await RestoreAsync("postmaster"));
        Assert.Equal(DirectoryChange.Done, await RestoreAsync("alice"));

        Assert.Equal(["alice>home@far.test", "info>a@far.test", "sales>new@far.test"], await AliasesAsync());
        Assert.Equal(["new True", "old False"], await KeysAsync());
        Assert.Equal(new MailboxLimits(5, 80, 30), (await Store.Quotas.FindAsync(DomainLimits, Token))!.Domain);
    }

    [Fact]
    public async Task Another_tenant_gets_nothing_of_a_removed_domain_and_it_is_erased_in_time()
    {
        await RemoveFullDomainAsync();
        await Directory.AddDomainAsync("another", Domain, Token);
        Assert.Equal(DirectoryChange.NotFound, await RestoreAsync("postmaster"));
        Assert.Empty(await Store.Removed.ListAccountsAsync(Domain, 10, Token));
        Assert.Empty(await AliasesAsync());
        Assert.Empty(await KeysAsync());

        Time.Move(RemovedSuite.Kept.AccountsFor + TimeSpan.FromMinutes(1));
        await Engine.SweepAsync(Store);
        foreach (var table in OwnedTables.OfDomain.Select(table => table.Name).Append("removed_domain"))
        {
            Assert.Empty(await Engine.QueryAsync($"SELECT 1 FROM {table}"));
        }
    }

    private static SigningKey Key(string selector) =>
        new(Domain, selector, "ed25519-sha256", new byte[] { 1 }, StoreSteps.Received, true);

    /// <returns>The postmaster's mailbox.</returns>
    private async Task<MailboxId> RemoveFullDomainAsync()
    {
        await Store.AddUserAsync();
        await Store.Passwords.ImportAsync(
            new(null, [], [
                new(1, "alice", Domain, ["home@far.test"]), new(2, "sales", Domain, ["a@far.test", "b@far.test"]),
                new(3, "info", Domain, ["a@far.test"]), new(4, "team", Domain, ["a@far.test"]),
            ]),
            Token);
        await Store.SigningKeys.AddAsync(Key("old"), Token);
        await Store.Quotas.ChangeAsync(DomainLimits, _ => new(1000, 80, 30), Token);
        var postmaster = (await FindAsync("postmaster"))!.Id.Mailbox;
        Assert.Equal(DirectoryChange.Done, await Directory.RemoveDomainAsync(Domain, withUsers: true, Token));
        return postmaster;
    }

    private async Task CommitEachAsync(params StoreOperation[][] units)
    {
        foreach (var unit in units)
        {
            Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(unit));
        }
    }

    private ValueTask<AccountRecord?> FindAsync(string name) => Directory.FindAccountAsync(name, Domain, Token);

    private Task<DirectoryChange> RestoreAsync(string name) => Store.Removed.RestoreAccountAsync(name, Domain, Token);

    private async Task<IEnumerable<string>> AliasesAsync() =>
        (await Directory.ListAliasesAsync(Domain, null, 10, Token))
            .Select(alias => $"{alias.LocalPart}>{string.Join(',', alias.Targets)}");

    private async Task<IEnumerable<string>> KeysAsync() =>
        (await Store.SigningKeys.ListAsync(Domain, Token)).Select(key => $"{key.Selector} {key.IsActive}");
}
