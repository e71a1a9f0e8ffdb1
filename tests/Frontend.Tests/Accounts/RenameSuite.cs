using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.AppPasswords;
using MailCluster.Admin.Accounts.Forwarding;
using MailCluster.Admin.Accounts.Renames;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Diagnosis.MessageTrace;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Quotas;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Smtp;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Accounts.Renames;
using MailCluster.Storage.Stores.Domains;
using MailKit;
using MailKit.Security;
using Xunit;

namespace MailCluster.Frontend.Tests.Accounts;

[Collection(nameof(SqliteNode))]
public sealed class SqliteRenameTests(SqliteNode node) : RenameSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresRenameTests(PostgresNode node) : RenameSuite(node);

public abstract class RenameSuite(ManagedNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private Actors.Storage.IMailStore Store => node.Running.Node.Store;

    [Fact]
    public async Task A_renamed_user_keeps_mail_uids_and_passwords_and_aliases_follow()
    {
        var (d, other, second) = (await node.AddTenantAsync(), await node.AddTenantAsync(), node.NewName());
        await node.OkAsync($"domain add {second} --tenant {d}");
        await node.AppendAsync($"ann@{d}", "Work/Old", ["first", "other"], MessageFlags.Seen, ["Paid"]);
        await node.OkAsync($"alias add info@{d} ANN@{d} ann+shop@{d} anna@{d}");
        await node.OkAsync($"alias add info@{other} ann@{d}");
        await node.OkAsync($"alias set info@{other} ann@{d} bob@{other}");
        await node.Service<ForwardingOperations>()
            .SetAsync(Caller.Host, $"ann@{d}", new([$"bob@{d}"], true), Cancelled);
        var phone =
            await node.Service<AppPasswordOperations>().AddAsync(Caller.Host, $"ann@{d}", new("phone"), Cancelled);
        var before = await node.DescribeAsync($"ann@{d}", withUids: true);
        using var open = await node.LogInAsync($"ann@{d}");

        await node.OkAsync($"user rename ann@{d} lee@{second}");

        Assert.Equal(before, await node.DescribeAsync($"lee@{second}", withUids: true));
        (await node.LogInAsync($"lee@{second}", phone.Value!.Password)).Dispose();
        await Assert.ThrowsAsync<AuthenticationException>(() => node.LogInAsync($"ann@{d}"));
        await Assert.ThrowsAnyAsync<Exception>(() => open.NoOpAsync(Cancelled));
        Assert.Equal([$"lee@{second}", $"lee+shop@{second}", $"anna@{d}"], await TargetsAsync("info", d));
        Assert.Equal([$"lee@{second}", $"bob@{d}"], await TargetsAsync("lee", second));
        Assert.Equal([$"ann@{d}", $"bob@{other}"], await TargetsAsync("info", other));
        await TestMail.SendAsync(node.Running, $"ann@{d}", "Subject: to the old address");
        Assert.Equal([$"{d} 1 1", $"{second} 1 3"], await DomainUsageAsync(d, d, second));

        await node.OkAsync($"user rename lee@{second} ann@{d} --no-alias");
        Assert.IsType<RecipientVerdict.Unknown>(await ResolveAsync("lee", second));
        Assert.Equal([$"ann@{d}", $"bob@{d}"], await TargetsAsync("ann", d));
    }

    [Fact]
    public async Task A_rename_that_would_lose_or_capture_mail_is_refused()
    {
        var (d, other) = (await node.AddTenantAsync(), await node.AddTenantAsync());
        await node.OkAsync($"alias add info@{d} ann@{d} bob@{d}");

        await node.RefusedAsync("already a user or an alias", $"user rename ann@{d} BOB@{d}");
        await node.RefusedAsync("already a user or an alias", $"user rename ann@{d} info@{d}");
        await node.RefusedAsync("another tenant", $"user rename ann@{d} cy@{other}");
        await node.RefusedAsync("postmaster", $"user rename postmaster@{d} pm@{d}");
        var bob = (await Store.Directory.FindAccountAsync("bob", d, Cancelled))!;
        await node.SqlAsync("INSERT INTO tenant_directory (tenant, settings) VALUES ($1, '{}')", bob.Tenant.Value);
        await node.SqlAsync("UPDATE account SET directory_key = 'key' WHERE id = $1", bob.Id.Value);
        await node.RefusedAsync("comes from the directory", $"user rename bob@{d} robert@{d}");
        await node.SqlAsync("DELETE FROM tenant_directory WHERE tenant = $1", bob.Tenant.Value);
        await node.RefusedAsync("not valid", $"user rename ann@{d} *@{d}");
        await node.RefusedAsync("already exists", $"domain rename {d} {other.ToUpperInvariant()}");
        await node.RefusedAsync("already exists", $"tenant rename {d} {other}");
        await node.OkAsync($"tenant set {other} --max-users 3");
        await node.RefusedAsync("user limit", $"domain move {d} {other}");

        await node.OkAsync($"user rename ann@{d} Ann@{d}");
        Assert.Equal($"Ann@{d}", (await Store.Directory.FindAccountAsync("ann", d, Cancelled))!.Address);
        Assert.Null(await Store.Directory.FindAliasAsync("ann", d, Cancelled));
    }

    [Fact]
    public async Task A_tenant_cannot_raise_a_quota_by_moving_a_user_to_another_domain()
    {
        var (d, roomy) = (await node.AddTenantAsync(), node.NewName());
        await node.OkAsync($"domain add {roomy} --tenant {d}");
        await node.Service<QuotaOperations>().ChangeAsync(Caller.Host, QuotaLevel.Domain, d, new("1M"), Cancelled);

        var outcome = await node.Service<RenameOperations>()
            .RenameUserAsync(await AdministratorAsync(d), $"ann@{d}", new($"ann@{roomy}"), Cancelled);

        Assert.Equal(RefusalKind.Forbidden, outcome.Refusal?.Kind);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_renamed_domain_takes_its_users_aliases_removed_users_and_queue_along(bool keepsAlias)
    {
        var (d, renamed) = (await node.AddTenantAsync(), "bücher." + node.NewName());
        await node.AppendAsync($"ann@{d}", "INBOX", ["first"]);
        await node.OkAsync($"alias add info@{d} ann@{d} x@far.test");
        await node.Service<ForwardingOperations>().SetAsync(Caller.Host, $"bob@{d}", new([$"ann@{d}"]), Cancelled);
        await node.OkAsync($"user remove bob@{d}");
        await Store.SigningKeys.AddAsync(
            new(d, "s", "rsa-sha256", new byte[] { 1 }, default, IsActive: true), Cancelled);
        var (before, queued) = (await node.DescribeAsync($"ann@{d}", withUids: true), await QueueAsync(d));

        await node.OkAsync($"domain rename {d} {renamed}{(keepsAlias ? "" : " --no-alias")}");

        Assert.Equal(before, await node.DescribeAsync($"ann@{renamed}", withUids: true));
        Assert.Equal([$"ann@{renamed}", "x@far.test"], await TargetsAsync("info", renamed));
        await node.OkAsync($"user restore bob@{renamed}");
        Assert.Equal([$"ann@{renamed}"], await TargetsAsync("bob", renamed));
        Assert.Equal(
            [$"ann@{(keepsAlias ? d : Shared.Text.DomainName.ToAscii(renamed))} ann@{renamed} info@{renamed}"],
            await node.SqlAsync(
                "SELECT sender || ' ' || authenticated_user || ' ' || forwarded_by FROM spool WHERE id = $1", queued));
        Assert.Equal(keepsAlias ? 1 : 0, (await Store.SigningKeys.ListAsync(d, Cancelled)).Length);
        if (!keepsAlias)
        {
            Assert.IsType<RecipientVerdict.NotLocal>(await ResolveAsync("ann", d));
            return;
        }

        Assert.Equal(await MailboxesAsync("ann", renamed), await MailboxesAsync("ann", d));
        Assert.Equal(await MailboxesAsync("postmaster", renamed), await MailboxesAsync("postmaster", d));
        Assert.IsType<RecipientVerdict.Unknown>(await ResolveAsync("nobody", d));
    }

    [Fact]
    public async Task A_moved_domain_takes_usage_queue_and_removed_users_along_but_not_its_earlier_trace()
    {
        var (d, owner) = (await node.AddTenantAsync(), await node.AddTenantAsync());
        await TestMail.SendAsync(node.Running, $"ann@{d}", "Subject: before");
        await node.OkAsync($"user remove bob@{d}");
        var (queued, old, @new) = (await QueueAsync(d), await AdministratorAsync(d), await AdministratorAsync(owner));
        using var open = await node.LogInAsync($"ann@{d}");
        Assert.Equal(1, await DeliveriesAsync(old));

        await node.OkAsync($"domain move {d} {owner}");

        await Assert.ThrowsAnyAsync<Exception>(() => open.NoOpAsync(Cancelled));
        await TestMail.SendAsync(node.Running, $"ann@{d}", "Subject: after");
        Assert.Equal((0, 1), (await DeliveriesAsync(old), await DeliveriesAsync(@new)));
        await node.OkAsync($"user restore bob@{d}");
        Assert.Equal([$"{d} 0 0", $"{owner} 4 2"], await TenantUsageAsync(d, owner));
        Assert.Equal([owner], await node.SqlAsync(
            "SELECT t.name FROM spool s JOIN tenant t ON t.id = s.tenant WHERE s.id = $1", queued));
        Assert.True((await node.Service<UserOperations>().FindAsync(old, $"ann@{d}", Cancelled)).IsRefused);
        await node.OkAsync($"tenant remove {d}");
        await node.OkAsync($"tenant rename {owner} {d}");
        Assert.Equal(2, (await node.DescribeAsync($"ann@{d}")).Count);
    }

    [Fact]
    public async Task The_old_name_of_a_domain_keeps_its_mta_sts_mode()
    {
        var (d, renamed) = (await node.AddTenantAsync(), node.NewName());
        var settings = new DomainSettingStore(node.Service<ISqlEngine>());
        await settings.SetMtaStsAsync((await Store.Directory.FindDomainAsync(d, Cancelled))!.Id, "enforce", Cancelled);

        await node.OkAsync($"domain rename {d} {renamed}");

        Assert.Equal("enforce", (await settings.FindAsync(d, Cancelled)).MtaStsMode);
        Assert.Equal("enforce", (await settings.FindAsync(renamed, Cancelled)).MtaStsMode);
    }

    [Fact]
    public async Task The_new_tenant_s_directory_has_no_say_over_the_users_and_aliases_of_a_moved_domain()
    {
        var (d, owner) = (await node.AddTenantAsync(), await node.AddTenantAsync());
        await node.OkAsync($"alias add info@{d} ann@{d}");
        var domain = (await Store.Directory.FindDomainAsync(d, Cancelled))!.Id.Value;
        await node.SqlAsync("UPDATE alias SET from_directory = 1 WHERE domain = $1", domain);
        await node.SqlAsync(
            "UPDATE account SET directory_key = 'key', suspended = TRUE, directory_suspended = 1 "
            + "WHERE domain = $1 AND folded = 'bob'", domain);
        const string synced = "SELECT folded FROM alias WHERE domain = $1 AND from_directory = 1 UNION ALL "
            + "SELECT folded FROM account WHERE domain = $1 AND (directory_suspended = 1 OR directory_key = 'key')";

        await node.OkAsync($"domain move {d} {d}");
        Assert.Equal(["bob", "info"], (await node.SqlAsync(synced, domain)).Order());
        await node.OkAsync($"domain move {d} {owner}");
        Assert.Empty(await node.SqlAsync(synced, domain));
    }

    [Fact]
    public async Task An_interrupted_move_of_a_large_domain_is_finished_by_repeating_it()
    {
        var (d, owner) = (await node.AddTenantAsync(), node.NewName());
        await node.OkAsync($"tenant add {owner}");
        const int users = (2 * DomainMove.BatchAccounts) + 50;
        await Store.Directory.AddAccountsAsync(
            d, [.. Enumerable.Range(0, users).Select(number => ($"u{number}", (ScramKeys?)null))], Cancelled);
        await node.Service<DomainMove>().MoveAccountsAsync(
            (await Store.Directory.FindDomainAsync(d, Cancelled))!, (await AdministratorAsync(owner)).Tenant!.Value,
            Cancelled);
        Assert.Equal([$"{d} 53 0", $"{owner} {users - 51} 0"], await TenantUsageAsync(d, owner));
        await node.RefusedAsync("not empty", $"tenant remove {owner}");

        await node.OkAsync($"domain move {d} {owner}");

        Assert.Equal([$"{d} 0 0", $"{owner} {users + 2} 0"], await TenantUsageAsync(d, owner));
    }

    [Fact]
    public async Task The_trace_under_a_former_name_belongs_to_the_tenant_that_had_the_name_then()
    {
        var (d, next, renamed) = (await node.AddTenantAsync(), node.NewName(), node.NewName());
        await TestMail.SendAsync(node.Running, $"ann@{d}", "Subject: first owner");
        await node.OkAsync($"domain rename {d} {renamed} --no-alias");
        await node.OkAsync($"domain add {d} --tenant {next}");
        await node.OkAsync($"user add ann@{d}");
        await TestMail.SendAsync(node.Running, $"ann@{d}", "Subject: second owner");
        await TestMail.SendAsync(node.Running, $"ann@{d}", "Subject: second owner again");
        var (first, second) = (await AdministratorAsync(d), await AdministratorAsync(next));
        Assert.Equal((1, 2), (await DeliveriesAsync(first), await DeliveriesAsync(second)));

        await node.OkAsync($"domain move {renamed} {next}");

        Assert.Equal((0, 2), (await DeliveriesAsync(first), await DeliveriesAsync(second)));
    }

    [Fact]
    public async Task The_origin_and_route_of_queued_mail_follow_a_move_and_a_shared_forward_keeps_its_users()
    {
        var (d, owner) = (await node.AddTenantAsync(), await node.AddTenantAsync());
        var (queued, ann) = (await QueueAsync(d), (await Store.Directory.FindAccountAsync("ann", d, Cancelled))!);
        var (old, @new) = (ann.Tenant.Value, (await AdministratorAsync(owner)).Tenant!.Value.Value);
        await node.SqlAsync(
            "UPDATE spool SET origin = $2, route = $3 WHERE id = $1", queued, $"1 {old} {ann.Id.Value} 4 4",
            $"1 {old} 0 0 7,8");

        await node.OkAsync($"domain move {d} {owner}");

        Assert.Equal(
            [$"1 {@new} {ann.Id.Value} 4 4 / 1 {@new} 0 0 7,8"],
            await node.SqlAsync("SELECT origin || ' / ' || route FROM spool WHERE id = $1", queued));
    }

    private async Task<Caller> AdministratorAsync(string tenant) =>
        new(Role.TenantAdministrator, (await Store.Tenants.FindAsync(tenant, Cancelled))!.Id, "test");

    private async Task<int> DeliveriesAsync(Caller caller) =>
        (await node.Service<TraceOperations>().ListAsync(caller, default, default, Cancelled)).Value!.Items
        .Count(item => item.Event == "delivered");

    private async Task<string[]> TargetsAsync(string name, string domain) =>
        [.. (await Store.Directory.FindAliasAsync(name, domain, Cancelled))!.Targets];

    private ValueTask<RecipientVerdict> ResolveAsync(string name, string domain) =>
        node.Service<AccountDirectory>().ResolveAsync(name, domain, Cancelled);

    private async Task<Shared.MailboxId[]> MailboxesAsync(string name, string domain) =>
        [.. Assert.IsType<RecipientVerdict.Local>(await ResolveAsync(name, domain)).Mailboxes];

    private async Task<string[]> DomainUsageAsync(string tenant, params string[] names) =>
        Describe(await Store.Tenants.ListUsageAsync(new UsageScope.DomainsOf(tenant), null, 0, 10, Cancelled), names);

    private async Task<string[]> TenantUsageAsync(params string[] names) =>
        Describe(await Store.Tenants.ListUsageAsync(new UsageScope.Tenants(), null, 0, 1000, Cancelled), names);

    private static string[] Describe(IReadOnlyList<UsageRow> rows, string[] names) =>
        [
            .. names.Select(name => rows.Single(row => row.Name == name))
                .Select(row => $"{row.Name} {row.Users} {row.Messages}"),
        ];

    /// <summary>Adds a held message that ann has sent and that the alias info has forwarded.</summary>
    private async Task<long> QueueAsync(string domain)
    {
        var id = Store.Spool.NextId().Value;
        await node.SqlAsync(
            "INSERT INTO spool (id, tenant, shard, local, body, octets, wire_octets, sender, recipient, mailbox, "
            + "authenticated_user, queued, next_attempt, destination, marks, forwarded_by) "
            + "SELECT $1, tenant, 0, FALSE, "
            + "0, 1, 1, $2, 'x@far.test', 0, $2, 0, 0, 'far.test', 4, $3 FROM domain WHERE name = $4",
            id, $"ann@{domain}", $"info@{domain}", domain);
        return id;
    }
}
