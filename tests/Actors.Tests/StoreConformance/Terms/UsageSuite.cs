using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Terms;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Terms;

/// <summary>Totals of tenants and domains are exact, and neither they nor retention visit every account.</summary>
public abstract class UsageSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private const int Month = 202612;

    private static readonly string[] Domains = ["example.test", "second.test"];

    [Fact]
    public async Task Totals_equal_the_sums_over_the_users_after_every_kind_of_change()
    {
        var (alice, bob) = (await Store.AddUserAsync(), await Store.AddUserAsync("bob", "second.test"));
        var body = await Store.DeliverAsync(alice, 1, new string('a', 100));
        var lists = new FolderId(2);
        await CheckAsync(2, 3, 300, CommitAsync(StoreSteps.Message(alice, 2, body), StoreSteps.Message(bob, 1, body)));
        await CheckAsync(2, 2, 200, CommitAsync(StoreSteps.Removal(alice, 4, 1)));
        await CheckAsync(2, 2, 200, CommitAsync(new StoreOperation.InsertFolder(alice, lists, "Lists", new(9), null)));
        await CheckAsync(2, 2, 200, CommitAsync(
            StoreSteps.Message(alice, 3, body, 1, 5) with { Folder = lists },
            StoreSteps.Removal(alice, 5, 2) with { IsMove = true }));
        await CheckAsync(1, 1, 100, Store.Directory.RemoveAccountAsync("alice", "example.test", Token));

        // Mail that was queued before the removal still arrives.
        await CheckAsync(1, 1, 100, CommitAsync(StoreSteps.Message(alice, 4, body, modSeq: 6)));
        await CheckAsync(2, 3, 300, Store.Removed.RestoreAccountAsync("alice", "example.test", Token));
        await CheckAsync(2, 2, 200, CommitAsync(new StoreOperation.DeleteFolder(alice, lists)));
        await CheckAsync(2, 2, 200, Engine.SweepAsync(Store));
        await CheckAsync(1, 1, 100, Store.Directory.RemoveDomainAsync("second.test", withUsers: true, Token));
        await CheckAsync(1, 1, 100, Store.Directory.AddDomainAsync("demo", "second.test", Token));
        await CheckAsync(2, 2, 200, Store.Removed.RestoreAccountAsync("bob", "second.test", Token));
        await CheckAsync(1, 1, 100, Store.Directory.RemoveAccountAsync("alice", "example.test", Token));
        await CheckAsync(1, 1, 100, Store.Removed.EraseAccountsAsync("alice", "example.test", Token));
        await CheckAsync(1, 1, 100, Engine.SweepAsync(Store));
    }

    [Fact]
    public async Task Totals_stay_exact_when_deliveries_removals_and_sweeps_overlap()
    {
        var users = new List<MailboxId>();
        for (var index = 0; index < 8; index++)
        {
            users.Add(await Store.AddUserAsync($"user{index}", Domains[index % 2]));
        }

        var deliveries = Task.WhenAll(users.Select(async user =>
        {
            for (var number = 1; number <= 25; number++)
            {
                await Store.DeliverAsync(user, number, "0123456789");
            }
        }));
        for (var round = 0; round < 10; round++)
        {
            await Store.Directory.RemoveAccountAsync("user0", "example.test", Token);
            await Engine.SweepAsync(Store);
            await Store.Removed.RestoreAccountAsync("user0", "example.test", Token);
        }

        await CheckAsync(8, 200, 2000, deliveries);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task An_upgrade_counts_what_the_store_holds()
    {
        var (alice, bob) = (await Store.AddUserAsync(), await Store.AddUserAsync("bob", "second.test"));
        await Store.DeliverAsync(await Store.AddUserAsync("carol"), 1);
        await Store.Directory.RemoveAccountAsync("carol", "example.test", Token);
        await Store.DeliverAsync(alice, 1, new string('a', 100));
        await Store.DeliverAsync(bob, 1, new string('b', 50));
        await AddTrafficAsync([alice, bob]);

        await CheckAsync(2, 2, 150, MigrateFromAsync("outbound"));
        await AddTrafficAsync([alice]);
        await CheckAsync(2, 3, 151, Store.DeliverAsync(alice, 2, "x"));
        Assert.Equal(new MailTraffic(3, 30, 6, 60), Assert.Single(await ListAsync(new UsageScope.Tenants())).Traffic);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task An_upgrade_turns_the_address_book_on_only_for_later_tenants()
    {
        await Store.AddUserAsync();
        await MigrateFromAsync("outbound");

        await Store.AddUserAsync("bob");
        await Store.Directory.AddDomainAsync("later", "later.test", Token);

        Assert.Equal(
            ["later"],
            await Engine.QueryAsync("SELECT name FROM tenant WHERE id IN (SELECT tenant FROM tenant_book_change)"));
    }

    [Fact]
    public async Task Totals_and_retention_cost_no_more_for_a_large_tenant()
    {
        var alice = await Store.AddUserAsync();
        await Store.DeliverAsync(alice, 1);
        await SetRetentionAsync(new LimitTarget.Mailbox(alice), 1);
        await Store.Directory.AddDomainAsync("large", "large.test", Token);
        await Store.Directory.AddAccountsAsync(
            "large.test", [.. Enumerable.Range(0, 3000).Select(index => ($"user{index}", (ScramKeys?)null))], Token);
        var accounts = await Store.Directory.ListAccountsAsync("large.test", null, 3000, Token);
        await AddTrafficAsync([.. accounts.Select(account => account.Id.Mailbox)]);
        await Engine.SweepAsync(Store);
        await Engine.QueryAsync("VACUUM");
        await Engine.QueryAsync("ANALYZE");

        // Visiting each account would cost 3000 at least.
        Assert.InRange(await Engine.CostAsync(TenantSql.UsedOctets, accounts[0].Tenant.Value), 1, 100);
        Assert.InRange(await Engine.CostAsync(TenantSql.UsageOfTenants, (long)Month, 100L, ""), 1, 1000);
        Assert.InRange(await Engine.CostAsync(TenantSql.UsageOfDomains, (long)Month, 100L, "", "large"), 1, 1000);
        Assert.InRange(await Engine.CostAsync(RetentionSearch.Accounts, 0L, 256L), 1, 100);
        var pages = await FindRetentionAsync(null, StoreSteps.Received.AddDays(2), 10);
        Assert.Equal(alice, Assert.Single(Assert.Single(pages)).Mailbox);
    }

    [Fact]
    [Trait("Requirement", "STANXPOP3-E0005")]
    public async Task Retention_by_level_finds_the_same_mailboxes_as_a_full_scan()
    {
        int?[] settings = [null, (int)MailboxLimits.None, 3, 20];
        foreach (var (tenantDays, tenant) in new (int?, string)[] { (null, "plain"), (5, "strict") })
        {
            foreach (var (index, domainDays) in settings.Index())
            {
                var domain = $"d{index}.{tenant}.test";
                await Store.Directory.AddDomainAsync(tenant, domain, Token);
                await SetRetentionAsync(new LimitTarget.Domain(domain), domainDays + (domainDays > 0 ? 1 : 0));
                foreach (var (user, days) in settings.Index())
                {
                    var mailbox = await Store.AddUserAsync($"user{user}", domain);
                    await Store.DeliverAsync(mailbox, 1);
                    await SetRetentionAsync(new LimitTarget.Mailbox(mailbox), days);
                }
            }

            await SetRetentionAsync(new LimitTarget.Tenant(tenant), tenantDays);
        }

        await Store.Directory.RemoveAccountAsync("user2", "d0.plain.test", Token);
        var now = StoreSteps.Received.AddDays(10);
        var scanned = (await Store.Quotas.ListRetentionAsync(default, null, now, 1000, Token)).Candidates;
        var pages = await FindRetentionAsync(null, now, 2);

        // Seven users have 3 days of their own, two have their domain's 4, and one has its tenant's 5.
        Assert.Equal(10, scanned.Length);
        Assert.Equal(scanned, pages.SelectMany(page => page).OrderBy(candidate => candidate.Mailbox.Value));

        // A preset adds the one user who has no setting at any level.
        scanned = (await Store.Quotas.ListRetentionAsync(default, 1, now, 1000, Token)).Candidates;
        Assert.Equal(11, scanned.Length);
        foreach (var limit in (int[])[1, 3, 7, 1000])
        {
            pages = await FindRetentionAsync(1, now, limit);
            Assert.Equal(scanned, pages.SelectMany(page => page).OrderBy(candidate => candidate.Mailbox.Value));
        }
    }

    private async Task<List<RetentionCandidate[]>> FindRetentionAsync(int? presetDays, DateTimeOffset now, int limit)
    {
        List<RetentionCandidate[]> pages = [];
        for (var position = ""; position is not null;)
        {
            var batch = await new RetentionSearch(Store.SqlEngine()).FindAsync(position, presetDays, now, limit, Token);
            pages.Add([.. batch.Candidates]);
            position = batch.Next;
        }

        return pages;
    }

    private async Task CommitAsync(params StoreOperation[] operations) =>
        Assert.Equal(CommitOutcome.Committed, await Store.CommitAsync(operations));

    private async Task CheckAsync(long users, long messages, long octets, Task change)
    {
        await change;
        var tenant = Assert.Single(await ListAsync(new UsageScope.Tenants()));
        Assert.Equal((users, messages, octets), (tenant.Users, tenant.Messages, tenant.Octets));
        var id = (await Store.Tenants.FindAsync("demo", Token))!.Id;
        Assert.Equal(octets, await Store.Quotas.UsedByTenantAsync(id, Token));
        foreach (var domain in await ListAsync(new UsageScope.DomainsOf("demo")))
        {
            var rows = await ListAsync(new UsageScope.UsersOf(domain.Name));
            Assert.Equal(
                (rows.Sum(row => row.Users), rows.Sum(row => row.Messages), rows.Sum(row => row.Octets),
                    rows.Sum(row => row.Traffic.Received)),
                (domain.Users, domain.Messages, domain.Octets, domain.Traffic.Received));
        }
    }

    private async Task<UsageRow[]> ListAsync(UsageScope scope) =>
        [.. await Store.Tenants.ListUsageAsync(scope, null, Month, 100, Token)];

    private Task AddTrafficAsync(MailboxId[] mailboxes) => Store.Trace.WriteAsync(
        [], Month, [.. mailboxes.Select(mailbox => KeyValuePair.Create(mailbox.Value, new MailTraffic(1, 10, 2, 20)))],
        Token);

    private Task<DirectoryChange> SetRetentionAsync(LimitTarget target, int? days) =>
        Store.Quotas.ChangeAsync(target, limits => limits with { RetentionDays = days }, Token);
}
