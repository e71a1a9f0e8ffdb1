using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Stores.Terms;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Access;

/// <summary>The audit log, administrators, tokens, domain claims and second factors.</summary>
public abstract class AccessSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private static readonly AuditActor s_actor = new("root", 4, "192.0.2.1");
    private static readonly AuditFilter s_all = new(null, null, null, null, null, null, null);

    private ISqlEngine Sql => Store is SqliteMailStore one ? one.Engine : ((PostgresMailStore)Store).Engine;

    private AuditLog Log => new(Sql, Time);

    [Fact]
    public async Task An_entry_and_its_change_commit_together_or_not_at_all()
    {
        using (new AuditScope(s_actor, "domain.add", null, "a.test", null) { NewTenant = "Acme" }.Set("n", null, "\0"))
        {
            await Store.Directory.RemoveAliasAsync("none", "a.test", Token);
            Assert.Empty(await ListAsync(s_all));
            await Store.Directory.AddDomainAsync("Acme", "a.test", Token);
        }

        var entry = Assert.Single(await ListAsync(s_all with { Action = "domain", Actor = "ROO", Target = "a." }));
        Assert.Equal(
            (s_actor, "Acme", new AuditChange("n", null, "\0")), (entry.Actor, entry.Tenant, entry.Changes[0]));

        await Sql.WriteAsync(session => session.RunAsync("DROP TABLE audit"), Token);
        using (new AuditScope(s_actor, "domain.add", null, "b.test", null))
        {
            await Assert.ThrowsAsync<StoreUnavailableException>(
                () => Store.Directory.AddDomainAsync("Acme", "b.test", Token));
        }

        Assert.Null(await Store.Directory.FindDomainAsync("b.test", Token));
    }

    [Fact]
    public async Task An_entry_in_a_write_batch_is_written_only_if_the_batch_is()
    {
        var entry = new StoreOperation.RecordAudit(new(s_actor, "queue.retry", null, "1", null), Time.GetUtcNow());

        Assert.Equal(CommitOutcome.Refused, await Store.CommitAsync(entry, new StoreOperation.TakeSpooled(new(1))));
        Assert.Equal(
            CommitOutcome.Committed,
            await Store.CommitAsync(entry, new StoreOperation.DeferSpooled(new(1), 0, null, null)));

        Assert.Single(await ListAsync(s_all));
    }

    [Fact]
    public async Task Old_entries_are_deleted_and_a_busy_tenant_displaces_only_its_own()
    {
        await RecordAsync(1, "old");
        Time.Move(TimeSpan.FromDays(2));
        foreach (var (tenant, target) in ((int, string)[])[(1, "quiet"), (2, "a"), (2, "b"), (2, "c")])
        {
            await RecordAsync(tenant, target);
        }

        await Log.TrimAsync(TimeSpan.FromDays(1), 2, Token);

        Assert.Equal(["c", "b", "quiet"], (await ListAsync(s_all)).Select(row => row.Target));
        Assert.Single(await ListAsync(s_all with { Tenant = new(1), Since = Time.GetUtcNow().AddHours(-1) }));
    }

    [Fact]
    public async Task The_entries_of_users_do_not_displace_those_of_administrators()
    {
        await RecordAsync(1, "admin");
        foreach (var target in (string[])["a", "b", "c"])
        {
            await RecordAsync(1, target, role: 1);
        }

        await Log.TrimAsync(TimeSpan.FromDays(1), 2, Token);

        Assert.Equal(["c", "b", "admin"], (await ListAsync(s_all)).Select(row => row.Target));
    }

    [Fact]
    public async Task The_administrators_tokens_and_claims_of_a_tenant_are_removed_with_it()
    {
        await Store.Tenants.AddAsync("Acme", new(), Token);
        var (tenant, now) = ((await Store.Tenants.FindAsync("Acme", Token))!.Id, Time.GetUtcNow());
        var (people, tokens, claims) =
            (new AdministratorStore(Sql), new TokenStore(Sql), new DomainClaimStore(Sql, Time));
        await people.AddAsync(new(7, "Boss", tenant, 3, new ScramKeys([1], 4096, [2], [3]), now), Token);
        await tokens.AddAsync(new("Billing", tenant, 3, true, now, "root", null), [9], Token);
        await tokens.NoteUseAsync([9], now, Token);
        await claims.AddAsync(new(tenant, "Acme", "bücher.test", "proof", now), Token);
        await new SecondFactorStore(Sql, Time).ChangeAsync(-7, _ => [new("id", FactorKind.Passkey, "Key", now)], Token);
        Assert.True(Assert.Single(await people.ListAsync(null, "", 9, Token)).HasSecondFactor);
        Assert.NotNull(Assert.Single(await tokens.ListAsync(tenant, (0, ""), 9, Token)).LastUsed);
        Assert.Equal("Acme", Assert.Single(await claims.ListAsync(null, (0, ""), 9, Token)).TenantName);
        Assert.Single(await claims.FindAsync(tenant, "xn--bcher-kva.test", Token));

        Assert.Equal(DirectoryChange.Done, await Store.Tenants.RemoveAsync("Acme", Token));

        foreach (var table in OwnedTables.OfTenant.Append("second_factor"))
        {
            Assert.Empty(await Engine.QueryAsync($"SELECT 1 FROM {table}"));
        }
    }

    [Fact]
    public async Task The_domain_of_the_host_is_a_claimed_one_only_if_there_is_no_other()
    {
        await Store.Tenants.AddAsync("Acme", new(), Token);
        var claim = new DomainClaim(
            (await Store.Tenants.FindAsync("Acme", Token))!.Id, "Acme", "a.test", "proof", Time.GetUtcNow());
        var claims = new DomainClaimStore(Sql, Time);
        await claims.AddAsync(claim, Token);
        await claims.ActivateAsync(claim, byHost: false, Token);
        Assert.Equal("a.test", (await Store.Directory.FindHostDomainAsync(Token))?.Name);

        await Store.Directory.AddDomainAsync("Host", "b.test", Token);

        Assert.Equal("b.test", (await Store.Directory.FindHostDomainAsync(Token))?.Name);
    }

    [Theory]
    [InlineData(1, DomainClaimStore.ActiveAllowance)]
    [InlineData(6, 6)]
    [InlineData(null, 7)]
    public async Task The_user_limit_bounds_the_domains_that_a_tenant_activates_itself(int? usersMax, int expected)
    {
        await Store.Tenants.AddAsync("Acme", new() { UsersMax = usersMax }, Token);
        await Store.Directory.AddDomainAsync("Acme", "a.test", Token);
        var (tenant, claims) = ((await Store.Tenants.FindAsync("Acme", Token))!.Id, new DomainClaimStore(Sql, Time));

        foreach (var (index, label) in "abcdefg".Index())
        {
            Assert.Equal(
                index < expected ? DirectoryChange.Done : DirectoryChange.Conflict,
                await ActivateAsync($"{label}.a.test", byHost: false));
        }

        Assert.Equal(DirectoryChange.Done, await ActivateAsync("g.b.test", byHost: true));

        async Task<DirectoryChange> ActivateAsync(string name, bool byHost)
        {
            var claim = new DomainClaim(tenant, "Acme", name, "proof", Time.GetUtcNow());
            await claims.AddAsync(claim, Token);
            return await claims.ActivateAsync(claim, byHost, Token);
        }
    }

    [Fact]
    public async Task A_time_step_and_a_challenge_are_taken_once_and_the_account_shows_the_factor()
    {
        var (alice, now, factors) =
            ((await Store.AddUserAsync()).Value, Time.GetUtcNow(), new SecondFactorStore(Sql, Time));
        await factors.ChangeAsync(
            alice,
            _ => [new("totp", FactorKind.AuthenticatorApp, "", now) { Secret = [1] },
                new("k", FactorKind.Passkey, "", now)],
            Token);

        Assert.Single(await Task.WhenAll(Times(() => factors.TryCountAttemptAsync(alice, "totp", 1, Token))), true);
        Assert.Single(await Task.WhenAll(Times(() => factors.TryTakeStepAsync(alice, "totp", 5, Token))), true);
        Assert.True(await factors.TryCountAttemptAsync(alice, "totp", 1, Token));
        Assert.Single(await Task.WhenAll(Times(() => factors.TryUsePasskeyAsync(alice, "k", 0, now, Token))), true);
        var account = (await Store.Directory.FindAccountAsync("alice", "example.test", Token))!;
        Assert.True(account.NeedsAppPassword);
        Assert.Equal(DirectoryChange.Done, await factors.RequireAsync(account.Tenant, true, byHost: true, Token));
        Assert.Equal(DirectoryChange.NotFound, await factors.RequireAsync(account.Tenant, false, byHost: false, Token));

        static IEnumerable<Task<bool>> Times(Func<Task<bool>> attempt) => Enumerable.Range(0, 4).Select(_ => attempt());
    }

    [Fact]
    public async Task Only_the_host_lifts_its_suspension_of_a_user()
    {
        await Store.AddUserAsync();
        var alice = (await Store.Directory.FindAccountAsync("alice", "example.test", Token))!;
        var (store, audit) = (new SuspensionStore(Sql), new AuditEntry(s_actor, "user.suspend", null, "", null));

        Assert.Equal(Party.Host, await ChangeAsync(old => Suspensions.Set(old, Party.Host, isSuspended: true)));
        Assert.Equal(Party.Host, await ChangeAsync(old => Suspensions.Resume(old, Party.Tenant)));
        Assert.Equal(Party.None, await ChangeAsync(old => Suspensions.Resume(old, Party.Host)));

        async Task<Party> ChangeAsync(Func<Party, Party> change)
        {
            await store.ChangeAsync(alice, change, audit, Token);
            return await store.FindAsync(alice, Token);
        }
    }

    private async Task RecordAsync(long tenant, string target, int role = 4)
    {
        using var audit = new AuditScope(s_actor with { Role = role }, "user.add", new TenantId(tenant), target, null);
        await Log.RecordAsync(audit, Token);
    }

    private async Task<IReadOnlyList<AuditRow>> ListAsync(AuditFilter filter) =>
        (await Log.ListAsync(filter, long.MaxValue, 10, Token)).Rows;
}
