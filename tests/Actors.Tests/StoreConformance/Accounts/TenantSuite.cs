using MailCluster.Actors.Mailboxes;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Smtp;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Accounts;

/// <summary>Tests how every store handles tenants.</summary>
public abstract class TenantSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private readonly QuietMeters _meters = new();

    [Fact]
    public async Task A_tenant_name_keeps_its_case_and_is_found_case_insensitively()
    {
        const string name = "=HYPERLINK(\"x\") <b>Müller & Söhne</b>";
        Assert.Equal(DirectoryChange.Done, await Store.Tenants.AddAsync(name, new(false, 1L << 40, 3), Token));
        Assert.Equal(
            DirectoryChange.AlreadyExists, await Store.Tenants.AddAsync(name.ToUpperInvariant(), new(), Token));
        Assert.Equal(DirectoryChange.Done, await Store.Tenants.AddAsync("b", new(), Token));
        await Store.AddUserAsync();
        await CrashAsync();

        var found = await Store.Tenants.FindAsync(name.ToUpperInvariant(), Token);
        Assert.Equal((name, new TenantTerms(false, 1L << 40, 3), 0), (found!.Name, found.Terms, found.Domains));
        Assert.Equal([name, "b", "demo"], (await Store.Tenants.ListAsync(null, 9, Token)).Select(row => row.Name));
        Assert.Equal(["b"], (await Store.Tenants.ListAsync(name, 1, Token)).Select(row => row.Name));
        Assert.Null(await Store.Tenants.FindAsync("c", Token));
        Assert.Equal(DirectoryChange.NotFound, await Store.Tenants.ChangeAsync("c", terms => terms, Token));
    }

    [Fact]
    public async Task A_tenants_action_for_mail_that_fails_checks_is_stored()
    {
        await Store.AddUserAsync();
        var demo = (await Store.Tenants.FindAsync("demo", Token))!;
        Assert.Equal(DmarcAction.Junk, demo.Terms.Dmarc);
        Assert.Equal(DmarcAction.Junk, await Store.Tenants.DmarcActionOfAsync(demo.Id, Token));
        foreach (var action in Enum.GetValues<DmarcAction>())
        {
            await Store.Tenants.ChangeAsync("demo", terms => terms with { Dmarc = action }, Token);
            Assert.Equal(action, await Store.Tenants.DmarcActionOfAsync(demo.Id, Token));
        }

        await Store.Tenants.AddAsync("mild", new(Dmarc: DmarcAction.None), Token);
        await CrashAsync();
        Assert.Equal(
            [DmarcAction.Refuse, DmarcAction.None],
            (await Store.Tenants.ListAsync(null, 9, Token)).Select(row => row.Terms.Dmarc));
        Assert.Equal(DmarcAction.Junk, await Store.Tenants.DmarcActionOfAsync(new(long.MaxValue), Token));
    }

    [Fact]
    public async Task A_tenant_with_domains_is_not_removed()
    {
        await Store.AddUserAsync();
        Assert.Equal(DirectoryChange.Conflict, await Store.Tenants.RemoveAsync("demo", Token));
        await Store.Directory.RemoveDomainAsync("example.test", true, Token);
        Assert.Equal(DirectoryChange.Done, await Store.Tenants.RemoveAsync("DEMO", Token));
        Assert.Equal(DirectoryChange.NotFound, await Store.Tenants.RemoveAsync("demo", Token));
        await Store.AddUserAsync();
        Assert.Equal(1, (await Store.Tenants.FindAsync("demo", Token))?.Domains);
    }

    [Fact]
    public async Task Users_of_a_suspended_tenant_are_suspended_until_it_resumes()
    {
        await Store.AddUserAsync();
        await Store.Directory.AddDomainAsync("another", "other.test", Token);
        await Store.Directory.AddAccountsAsync("other.test", [("alice", null)], Token);
        var told = new List<string>();
        Store.Directory.Changed += told.Add;
        await SuspendAsync(true);
        Assert.Equal([""], told);
        Assert.Equal((true, false), (await IsSuspendedAsync("example.test"), await IsSuspendedAsync("other.test")));
        Assert.True((await Store.Directory.FindDomainAsync("example.test", Token))!.IsTenantSuspended);
        Assert.False((await Store.Directory.FindDomainAsync("other.test", Token))!.IsTenantSuspended);

        await Store.Directory.SetSuspendedAsync("alice", "example.test", true, Token);
        await SuspendAsync(false);
        Assert.True(await IsSuspendedAsync("example.test"));
        await Store.Directory.SetSuspendedAsync("alice", "example.test", false, Token);
        Assert.False(await IsSuspendedAsync("example.test"));
    }

    [Fact]
    public async Task The_user_limit_of_a_tenant_is_enforced()
    {
        await Store.AddUserAsync();
        await Store.Tenants.ChangeAsync("demo", terms => terms with { UsersMax = 3 }, Token);
        Assert.Equal(2, await AddAsync("example.test", "alice", "b", "c", "d"));
        Assert.Equal(DirectoryChange.Done, await Store.Directory.AddDomainAsync("demo", "more.test", Token));
        Assert.Equal(0, await AddAsync("more.test", "e"));
        await Store.Tenants.ChangeAsync("demo", terms => terms with { UsersMax = 1 }, Token);
        Assert.Equal(0, await AddAsync("more.test", "e"));
        await Store.Tenants.ChangeAsync("demo", terms => terms with { UsersMax = null }, Token);
        Assert.Equal(1, await AddAsync("more.test", "e"));
    }

    [Fact]
    public async Task Mailboxes_of_a_tenant_share_its_total_quota()
    {
        var alice = await Store.AddUserAsync();
        var bob = await Store.AddUserAsync("bob");
        await Store.DeliverAsync(alice, 1, new string('a', 700));
        using var quotas = new MailboxQuotas(Store.Quotas, new QuotaPolicy(), Time, new QuotaMetrics(_meters));
        Assert.True(await HasRoomAsync(1L << 50));
        await Store.Tenants.ChangeAsync("demo", terms => terms with { TotalOctets = 1000 }, Token);
        Assert.True(await HasRoomAsync(300));
        Assert.False(await HasRoomAsync(301));

        await Store.DeliverAsync(bob, 1, new string('b', 300));
        Assert.False(await HasRoomAsync(0));
        await Store.CommitAsync(StoreSteps.Removal(alice, 3, 1));
        Time.Move(TimeSpan.FromSeconds(2));
        var demo = await Store.Tenants.FindAsync("demo", Token);
        Assert.Equal(300, await Store.Quotas.UsedByTenantAsync(demo!.Id, Token));

        async Task<bool> HasRoomAsync(long octets) =>
            await quotas.CheckAsync(new RecipientVerdict.Local([bob]), octets, Token) is RecipientVerdict.Local;
    }

    [Fact]
    public async Task Usage_is_listed_by_tenant_by_domain_and_by_user()
    {
        var alice = await Store.AddUserAsync();
        await Store.AddUserAsync("bob");
        await Store.AddUserAsync("carol", "second.test");
        await Store.DeliverAsync(alice, 1, new string('a', 100));
        await Store.DeliverAsync(alice, 2, new string('a', 50));
        Assert.Equal(
            new UsageRow("demo", 3, 2, 150, default), Assert.Single(await ListAsync(new UsageScope.Tenants())));
        Assert.Equal(
            [new("example.test", 2, 2, 150, default), new("second.test", 1, 0, 0, default)],
            await ListAsync(new UsageScope.DomainsOf("DEMO")));
        Assert.Equal(
            [new("bob", 1, 0, 0, default), new("postmaster", 0, 0, 0, default)],
            await ListAsync(new UsageScope.UsersOf("Example.test"), "alice"));
        Assert.Empty(await ListAsync(new UsageScope.UsersOf("nowhere.test")));

        async Task<IEnumerable<UsageRow>> ListAsync(UsageScope scope, string? after = null) =>
            await Store.Tenants.ListUsageAsync(scope, after, 202612, 100, Token);
    }

    private async Task SuspendAsync(bool isSuspended) => Assert.Equal(
        DirectoryChange.Done,
        await Store.Tenants.ChangeAsync("Demo", terms => terms with { IsSuspended = isSuspended }, Token));

    private async Task<bool> IsSuspendedAsync(string domain) =>
        (await Store.Directory.FindAccountAsync("alice", domain, Token))!.Suspended;

    private Task<int> AddAsync(string domain, params string[] names) =>
        Store.Directory.AddAccountsAsync(domain, [.. names.Select(name => (name, (ScramKeys?)null))], Token);
}
