using System.Threading.Channels;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Accounts.Renames;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Stores.Mailboxes;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>A change of the directory locks and notifies only what it concerns (invariant I16).</summary>
public sealed class PostgresTenantLockTests() : StoreSuite(new PostgresEngine())
{
    private const DirectoryChange Done = DirectoryChange.Done;

    private PostgresEngine Postgres => (PostgresEngine)Engine;

    [Fact]
    public async Task A_stalled_import_delays_only_the_changes_of_its_own_tenant()
    {
        await Store.AddUserAsync();
        await using var other = await Postgres.OpenPostgresAsync(Time, "b");
        await using var stall = await HeldLock.TakeAsync(
            Postgres, "INSERT INTO alias (domain, folded, local_part) SELECT id, 'info', 'info' FROM domain");
        var import = Store.Passwords.ImportAsync(
            new("demo", [new(1, "bob", "new.test", null, null)], [new(2, "info", "example.test", ["bob@new.test"])]),
            Token);
        await stall.WaitUntilBlockingAsync(import);
        var own = other.Directory.SetSuspendedAsync("alice", "example.test", true, Token);
        var sameName = other.Directory.AddDomainAsync("rival", "NEW.test", Token);
        var whole = other.Engine.ChangeAsync(DirectoryScope.All, default(ChangeNotice), _ => new(Done), Token);

        Assert.Equal(Done, await Store.Directory.AddDomainAsync("shop", "shop.test", Token));
        Assert.Equal(1, await other.Directory.AddAccountsAsync("shop.test", [("clerk", null)], Token));
        Assert.Equal(Done, await Store.Directory.SetSuspendedAsync("clerk", "shop.test", true, Token));
        Assert.False(own.IsCompleted || sameName.IsCompleted || whole.IsCompleted);
        await stall.DisposeAsync();

        Assert.Empty((await import).Faults);
        Assert.Equal((Done, DirectoryChange.AlreadyExists, Done), (await own, await sameName, await whole));
    }

    [Fact]
    public async Task A_change_locks_the_present_tenant_of_its_user_and_excludes_old_nodes()
    {
        await Store.AddUserAsync();
        await Store.Directory.AddDomainAsync("shop", "shop.test", Token);
        var stale = (await Store.Directory.FindAccountAsync("alice", "example.test", Token))!;
        var shop = (await Store.Tenants.FindAsync("shop", Token))!.Id;
        await new DomainMove(Store.SqlEngine(), Time).FinishAsync(await DomainAsync("example.test"), shop, Token);

        var free = await Store.SqlEngine().ChangeAsync(
            DirectoryScope.Of(stale),
            async _ => await Postgres.ExecuteAsync(
                "SELECT pg_try_advisory_xact_lock(1296651592, 2) "
                + $"OR pg_try_advisory_xact_lock(1296651596, {shop.Value})"),
            _ => default, Token);

        Assert.False((bool)free!);
    }

    [Fact]
    public async Task Round_trips_of_a_rename_a_move_and_a_removal_do_not_grow_with_the_users()
    {
        using var proxy = new PostgresProxy(Postgres.Server.Port);
        Postgres.Route = proxy.Through;
        await using var distant = await Postgres.OpenPostgresAsync(Time, "b");
        await Store.Directory.AddDomainAsync("shop", "shop.test", Token);
        var (names, shop) = (Enumerable.Range(0, 200).Select(at => $"u{at}").ToArray(), await DomainAsync("shop.test"));
        await Store.AddUserAsync();
        await Store.Directory.AddAccountsAsync(
            "example.test", [.. names.Select(name => (name, (Shared.Accounts.ScramKeys?)null))], Token);
        await Postgres.ExecuteAsync(
            "INSERT INTO alias (domain, folded, local_part) SELECT domain, folded, folded FROM account; "
            + "INSERT INTO alias_target SELECT domain, folded, 0, 'alice@example.test' FROM account; "
            + "INSERT INTO send_as (account, address, is_external) SELECT id, 'alice@example.test', 0 FROM account");

        await AssertFewAsync(async () => await new RenameStore(distant.Engine, Time)
            .RenameDomainAsync(await DomainAsync("example.test"), "new.test", keepsAlias: false, Token));
        await AssertFewAsync(async () =>
            await new DomainMove(distant.Engine, Time).FinishAsync(await DomainAsync("new.test"), shop.Tenant, Token));
        await AssertFewAsync(() => new RemovedStore(distant.Engine, new() { AccountsFor = TimeSpan.FromDays(1) }, Time)
            .RemoveDomainAsync("new.test", withUsers: true, Token));

        async Task AssertFewAsync(Func<Task<DirectoryChange>> change) =>
            Assert.InRange((await proxy.RecordAsync(async () => Assert.Equal(Done, await change()))).Count, 1, 100);
    }

    [Fact]
    public async Task Notices_name_what_changed()
    {
        await Store.AddUserAsync();
        await Store.Directory.AddDomainAsync("demo", "lists.test", Token);
        await Store.Directory.AddAliasAsync("all", "lists.test", ["alice@example.test"], Token);
        var alice = (await Store.Directory.FindAccountAsync("alice", "example.test", Token))!;
        await using var other = await Postgres.OpenPostgresAsync(Time, "b");
        var notices = Channel.CreateUnbounded<string>();
        other.Directory.Noticed += name => notices.Writer.TryWrite(name);

        await Store.Tenants.AddAsync("newcomer", (await Store.Tenants.FindAsync("demo", Token))!.Terms, Token);
        await Store.Tenants.ChangeAsync("demo", terms => terms with { IsSuspended = true }, Token);
        await new DomainSettingStore(Store.SqlEngine()).SetMtaStsAsync(alice.Domain, "enforce", Token);
        await new RenameStore(Store.SqlEngine(), Time)
            .RenameUserAsync(alice, "alicia", await DomainAsync("example.test"), keepsAlias: false, Party.Host, Token);

        Assert.Equal(
            [$"#tenant:{alice.Tenant.Value}", "#settings", "lists.test", "example.test"],
            await notices.Reader.ReadAllAsync(Token).Take(4).ToListAsync(Token));
    }

    private async Task<DomainRecord> DomainAsync(string name) => (await Store.Directory.FindDomainAsync(name, Token))!;
}
