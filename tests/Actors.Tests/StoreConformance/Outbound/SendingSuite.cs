using System.Net;
using MailCluster.Actors.Sending;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Postgres;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores.Accounts.Renames;
using MailCluster.Storage.Stores.Outbound;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance.Outbound;

public sealed class SqliteSendingTests() : SendingSuite(new SqliteEngine());

public sealed class PostgresSendingTests() : SendingSuite(new PostgresEngine());

/// <summary>Tests how every store keeps source pools, sending settings and send-as grants.</summary>
public abstract class SendingSuite(IStoreEngine engine) : StoreSuite(engine)
{
    private ISqlEngine Sql => Store is SqliteMailStore one ? one.Engine : ((PostgresMailStore)Store).Engine;

    [Fact]
    public async Task Pools_and_grants_follow_a_renamed_domain_and_a_move_ends_the_assignment()
    {
        var user = new AccountId((await Store.AddUserAsync("alice")).Value);
        var domain = (await Store.Directory.FindDomainAsync("example.test", Token))!;
        var settings = new SendingStore(Sql);
        var pools = new SourcePoolStore(Sql);
        var owner = new SendingOwner(SendingLevel.Domain, domain.Id.Value);
        Dictionary<string, string?> assignment = new() { [SendingSetting.Pool.Name] = "own" };
        Assert.Equal(DirectoryChange.NotFound, await settings.SetAsync(owner, assignment, Token));
        SourcePool pool = new("own", [new(IPAddress.Parse("192.0.2.1"), "out.example.test")]);
        Assert.Equal(DirectoryChange.Done, await pools.SetAsync(pool, Token));
        Assert.Equal(DirectoryChange.Done, await settings.SetAsync(owner, assignment, Token));
        await settings.AddGrantAsync(user, new("*@example.test", false), Token);
        await settings.AddGrantAsync(user, new("me@elsewhere.test", true), Token);
        Assert.Equal(DirectoryChange.Conflict, await pools.RemoveAsync("own", Token));

        await new RenameStore(Sql, Time).RenameDomainAsync(domain, "new.test", false, Token);
        var rules = await settings.WithTenantAsync(await settings.ReadRulesAsync(Token), domain.Tenant, Token);
        Assert.Equal(pool, rules.PoolOf(domain.Tenant, "new.test", isForwarded: true));
        Assert.Null(rules.PoolOf(new(domain.Tenant.Value + 1), "new.test", isForwarded: false));
        Assert.Equal([domain.Tenant], rules.TenantsWithPool);
        Assert.Equal(
            [new("*@new.test", false), new SendAsGrant("me@elsewhere.test", true)],
            await settings.ListGrantsAsync(user, Token));

        await Store.Tenants.AddAsync("Other", new(), Token);
        var other = (await Store.Tenants.FindAsync("Other", Token))!.Id;
        await new DomainMove(Sql, Time).FinishAsync(
            (await Store.Directory.FindDomainAsync("new.test", Token))!, other, Token);
        rules = await settings.WithTenantAsync(await settings.ReadRulesAsync(Token), other, Token);
        Assert.Null(rules.PoolOf(other, "new.test", isForwarded: false));
        Assert.Equal(DirectoryChange.Done, await pools.RemoveAsync("own", Token));
    }

    [Fact]
    public async Task The_count_of_a_tenant_is_exact_when_its_users_send_at_once()
    {
        AccountId[] users =
            [new((await Store.AddUserAsync("alice")).Value), new((await Store.AddUserAsync("bob")).Value)];
        var (tenant, now) = (RecipientLimits.CounterOf(new(users[0].Value)), Time.GetUtcNow());
        var outcomes = await Task.WhenAll(Enumerable.Range(0, 20).Select(number => Task.Run(
            () => Store.CommitAsync(
                new StoreOperation.CountSent(users[number % 2], now, 1, 100, 0),
                new StoreOperation.CountSent(tenant, now, 1, 0, 7)),
            Token)));

        Assert.Equal(7, outcomes.Count(outcome => outcome == CommitOutcome.Committed));
        Assert.Equal((7, 7), await Store.Outbound.CountSentAsync(tenant, now, Token));
        Assert.Equal(
            7,
            (await Store.Outbound.CountSentAsync(users[0], now, Token)).Day
                + (await Store.Outbound.CountSentAsync(users[1], now, Token)).Day);
    }
}
