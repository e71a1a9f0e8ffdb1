using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores.Accounts.Ldap;
using MailCluster.Storage.Stores.Filters.Sieve;
using MailCluster.Storage.Stores.Outbound;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Accounts;

/// <summary>Tests the stores behind the sync of LDAP directories.</summary>
public abstract class DirectorySyncSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(15);

    private DomainRecord _domain = null!;

    private ISqlEngine Sql => (Store as SqliteMailStore)?.Engine ?? ((PostgresMailStore)Store).Engine;

    private TenantDirectoryStore Directories => new(Sql, Time);

    private DirectorySyncStore Syncs => new(Sql, Time);

    private TenantId Tenant => _domain.Tenant;

    [Fact]
    public async Task One_node_holds_the_claim_and_loses_it_when_it_expires_or_the_settings_change()
    {
        var first = await StartAsync();
        Assert.Null(await Directories.ClaimAsync(Tenant, onlyIfDue: false, Token));
        Time.Move(TenantDirectoryStore.ClaimDuration);
        Assert.Null(await Directories.ClaimAsync(Tenant, onlyIfDue: true, Token));
        Time.Move(Interval);
        var second = await Directories.ClaimAsync(Tenant, onlyIfDue: true, Token);

        Assert.False(await Directories.RenewAsync(first, Token));
        Assert.Null(await WriteAsync(first, Add("ann")));
        Assert.True(await Directories.RenewAsync(second!, Token));
        await Directories.FinishAsync(second!, "{}", "broken", Interval, Token);
        Assert.Equal(1, await Directories.CountFailingAsync(Token));
        Assert.True(Assert.Single(await Directories.ListScheduleAsync(5, Token)).Due > Time.GetUtcNow());

        var third = await Directories.ClaimAsync(Tenant, onlyIfDue: false, Token);
        await Directories.SetAsync(Tenant, "{}", [1], null, Token);
        Assert.Null(await WriteAsync(third!, Add("ann")));
        Assert.Empty(await Directories.ListScheduleAsync(5, Token));
    }

    [Fact]
    public async Task Steps_that_no_longer_fit_are_skipped()
    {
        var claim = await StartAsync();
        await Store.Tenants.ChangeAsync("demo", static terms => terms with { UsersMax = 2 }, Token);
        await Store.Directory.AddAliasAsync("info", "example.test", ["alice@example.test"], Token);

        Assert.Equal(1, await WriteAsync(claim, Add("alice"), Add("info"), Add("ann"), Add("bob")));
        Assert.Equal(0, await WriteAsync(claim, SetAlias("info", "ann"), SetAlias("alice", "ann")));
        Assert.Equal(0, await WriteAsync(claim, new SyncStep(SyncAction.RemoveAlias, At("info"))));
        Assert.Null((await FindAsync("alice"))!.DirectoryKey);
        Assert.Equal("key of ann", (await FindAsync("ann"))!.DirectoryKey);
        Assert.Equal(["alice@example.test"], await TargetsAsync("info"));
    }

    [Fact]
    public async Task A_rename_keeps_the_mailbox_and_takes_the_references_along()
    {
        var claim = await StartAsync();
        await WriteAsync(claim, Add("ann"));
        await WriteAsync(claim, SetAlias("lee", "ann"));
        await Store.Directory.AddAliasAsync("info", "example.test", ["Ann@example.test"], Token);
        var ann = await StoredAsync("ann");

        await WriteAsync(claim, new SyncStep(SyncAction.Rename, At("lee"))
        {
            User = ann, Targets = ["lee@example.test"], References = [new(At("info"), 0, "Ann@example.test")],
        });

        Assert.Equal(ann.Id, (await FindAsync("lee"))!.Id.Value);
        Assert.Equal(["lee@example.test"], await TargetsAsync("info"));
        Assert.Equal(
            [("ann", true), ("info", false)],
            (await Syncs.ReadAsync(Tenant, Token)).Aliases
                .Select(static one => (one.Address.Name, one.IsFromDirectory)));
    }

    [Fact]
    public async Task A_sync_does_not_resume_a_user_whom_an_administrator_has_suspended()
    {
        var claim = await StartAsync();
        await WriteAsync(claim, Add("ann"));
        var ann = new SyncStep(SyncAction.Suspend, At("ann")) { User = await StoredAsync("ann") };
        Assert.Equal(1, await WriteAsync(claim, ann));
        Assert.Equal(1, await WriteAsync(claim, ann with { Action = SyncAction.Resume }));
        Assert.Equal(1, await WriteAsync(claim, ann));

        await Store.Directory.SetSuspendedAsync("ann", "example.test", true, Token);

        Assert.Equal(0, await WriteAsync(claim, ann with { Action = SyncAction.Resume }));
        Assert.True((await FindAsync("ann"))!.Suspended);
    }

    [Fact]
    public async Task A_linked_user_loses_the_local_password_and_is_local_again_without_the_directory()
    {
        var claim = await StartAsync();
        await Store.Passwords.SetForeignHashAsync((await FindAsync("alice"))!, "{SHA}x", Token);
        await WriteAsync(
            claim, new SyncStep(SyncAction.Link, At("alice")) { User = await StoredAsync("alice"), Key = "k" });
        await WriteAsync(claim, SetAlias("info", "alice"));
        Assert.Empty(await Store.Passwords.ListWithoutKeysAsync(10, Token));
        Assert.Equal(1, await Directories.CountUsersAsync(Tenant, Token));

        Assert.Equal(DirectoryChange.Done, await Directories.RemoveAsync(Tenant, Token));

        Assert.False((await FindAsync("alice"))!.HasPassword);
        Assert.Null((await StoredAsync("alice")).Key);
        Assert.False(Assert.Single((await Syncs.ReadAsync(Tenant, Token)).Aliases).IsFromDirectory);
    }

    [Fact]
    public async Task Forwarding_closed_logins_and_groups_are_stored()
    {
        var claim = await StartAsync();
        var alice = await StoredAsync("alice");
        var forward = new SyncStep(SyncAction.Forward, At("alice")) { User = alice, Targets = ["first@far.test"] };

        await WriteAsync(claim, Add("room") with { HasNoLogin = true, Targets = ["room@far.test"] });
        await WriteAsync(claim, forward);
        await WriteAsync(claim, forward with { Targets = ["second@far.test"] });
        await WriteAsync(claim, SetAlias("all", "alice") with { IsGroup = true });

        Assert.Equal(["room@far.test"], await TargetsAsync("room"));
        Assert.Equal(["second@far.test"], await TargetsAsync("alice"));
        Assert.Equal("all", (await Syncs.ReadAsync(Tenant, Token)).Aliases.Single(one => one.IsGroup).Address.Name);
        Assert.False((await FindAsync("room"))!.HasPassword);
        await WriteAsync(claim, new SyncStep(SyncAction.SetLogin, At("room")) { User = await StoredAsync("room") });
        Assert.True((await FindAsync("room"))!.HasPassword);
    }

    [Fact]
    public async Task The_settings_are_deleted_with_their_tenant()
    {
        await Store.Tenants.AddAsync("empty", new(), Token);
        await Directories.SetAsync((await Store.Tenants.FindAsync("empty", Token))!.Id, "{}", [1], Interval, Token);
        Assert.Single(await Directories.ListAsync(default, 5, Token));
        await Store.Tenants.RemoveAsync("empty", Token);
        Assert.Empty(await Engine.QueryAsync("SELECT settings FROM tenant_directory"));
    }

    [Fact]
    public async Task Grants_and_tagged_targets_follow_a_chain_of_renames_and_a_script_is_named()
    {
        var claim = await StartAsync();
        await WriteAsync(claim, Add("ann"), Add("bob"));
        await Store.Directory.AddAliasAsync("info", "example.test", ["ann+shop@example.test"], Token);
        var alice = (await FindAsync("alice"))!.Id;
        var sending = new SendingStore(Sql);
        await sending.AddGrantAsync(alice, new("ann@example.test", false), Token);
        await sending.AddGrantAsync(alice, new("bob@example.test", false), Token);
        await new SieveScriptStore(Sql, Time).PutAsync(
            Actors.Sieve.SieveOwner.Of(alice.Mailbox), "own", "redirect \"bob@example.test\";"u8.ToArray(), Token);
        SyncStep[] steps =
        [
            new(SyncAction.Rename, At("cat")) { User = await StoredAsync("bob") },
            new(SyncAction.Rename, At("bob"))
            {
                User = await StoredAsync("ann"), References = [new(At("info"), 0, "ann+shop@example.test")],
            },
        ];

        var report = await Syncs.FindReferencesAsync(await Syncs.ReadAsync(Tenant, Token), steps, Token);
        await WriteAsync(claim, steps);

        Assert.Equal(["\"own\" of alice@example.test"], report.Groups.Single(one => !one.Kind.Follows).Names);
        Assert.Equal(["bob+shop@example.test"], await TargetsAsync("info"));
        Assert.Equal(
            ["bob@example.test", "cat@example.test"],
            (await sending.ListGrantsAsync(alice, Token)).Select(grant => grant.Address));
    }

    [Fact]
    public async Task Each_batch_of_a_mass_rename_reads_only_the_users_who_name_its_addresses()
    {
        var claim = await StartAsync();
        await WriteAsync(claim, [.. Enumerable.Range(10, 30).Select(n => Add($"old{n}")), Add("old12+own")]);
        var (alice, last) = ((await FindAsync("alice"))!.Id, (await FindAsync("old39"))!.Id);
        var sending = new SendingStore(Sql);
        await sending.AddGrantAsync(last, new("old10@example.test", false), Token);
        await sending.AddGrantAsync(alice, new("old11+shop@example.test", false), Token);
        await sending.AddGrantAsync(alice, new("old12+own@example.test", false), Token);
        var tenant = await Syncs.ReadAsync(Tenant, Token);
        SyncStep[] plan = [.. Enumerable.Range(10, 30).Select(n => new SyncStep(SyncAction.Rename, At($"new{n}"))
        {
            User = tenant.Users.Single(user => user.Address.Name == $"old{n}"),
        })];

        var steps = DirectorySyncStore.WithHolders(plan, await Syncs.FindReferencesAsync(tenant, plan, Token)).ToList();
        foreach (var batch in steps.Chunk(10).Reverse())
        {
            await WriteAsync(claim, batch);
        }

        Assert.Equal([last.Value, alice.Value], steps.SelectMany(step => step.Holders!));
        Assert.Equal("new10@example.test", (await sending.ListGrantsAsync(last, Token)).Single().Address);
        Assert.Equal(
            ["new11+shop@example.test", "old12+own@example.test"],
            (await sending.ListGrantsAsync(alice, Token)).Select(grant => grant.Address));
    }

    private async Task<SyncClaim> StartAsync()
    {
        _ = await Store.AddUserAsync();
        _domain = (await Store.Directory.FindDomainAsync("example.test", Token))!;
        await Directories.SetAsync(Tenant, "{}", null, Interval, Token);
        return (await Directories.ClaimAsync(Tenant, onlyIfDue: false, Token))!;
    }

    private HostedAddress At(string name) => new(_domain, name);

    private SyncStep Add(string name) => new(SyncAction.Add, At(name)) { Key = $"key of {name}" };

    private SyncStep SetAlias(string name, string user) =>
        new(SyncAction.SetAlias, At(name)) { Targets = [$"{user}@example.test"] };

    private async Task<int?> WriteAsync(SyncClaim claim, params SyncStep[] steps) =>
        (await Syncs.WriteAsync(claim, [.. steps], static _ => { }, Token))?.Count;

    private ValueTask<AccountRecord?> FindAsync(string name) =>
        Store.Directory.FindAccountAsync(name, "example.test", Token);

    private async Task<string[]> TargetsAsync(string name) =>
        [.. (await Store.Directory.FindAliasAsync(name, "example.test", Token))!.Targets];

    private async Task<StoredUser> StoredAsync(string name) =>
        (await Syncs.ReadAsync(Tenant, Token)).Users.Single(user => user.Address.Name == name);
}
