using MailCluster.Actors.Sending;
using MailCluster.Frontend.Tests.Access.SingleSignOn;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms.Plans;

[Collection(nameof(SqliteSignOnNode))]
public sealed class SqlitePlanTests(SqliteSignOnNode node) : PlanSuite(node);

[Collection(nameof(PostgresSignOnNode))]
public sealed class PostgresPlanTests(PostgresSignOnNode node) : PlanSuite(node);

/// <summary><see cref="PartySuite"/> checks the quotas and switches of plans.</summary>
public abstract class PlanSuite(SignOnNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_downgrade_names_what_exceeds_it_deletes_nothing_and_refuses_more()
    {
        var (d, file) = (await node.AddTenantAsync(), node.NewPath());
        using var tenant = await PartyClient.OfTenantAsync(node, d);
        await node.OkAsync($"domain add b.{d} --tenant {d}");
        await node.AppendAsync($"ann@{d}", "INBOX", [new string('x', 900)]);
        await node.OkAsync($"plan set {d} --max-users 2 --max-domains 2");
        Assert.DoesNotContain("Over", await node.OkAsync($"tenant set {d} --plan {d}"), StringComparison.Ordinal);

        foreach (var line in (string[])
        [
            $"plan set {d} --max-users 1 --max-domains 1 --total-storage 800 --mailbox-storage 700",
            $"tenant set {d} --plan {d}",
        ])
        {
            Has(
                await node.OkAsync(line), $"user limit: {d} (2 of 1)", $"domain limit: {d} (2 of 1)",
                $"storage limit: {d} (", $"mailbox quota: ann@{d} (", "of 700 bytes).");
        }

        Assert.Single(await node.DescribeAsync($"ann@{d}"));
        await node.RefusedAsync("user limit", $"user add cy@{d}");
        Assert.False(await tenant.SendAsync("POST", $"{node.Web}scim/v2/Users", $"{{'userName':'cy@{d}'}}"));
        await node.RefusedAsync("domain limit", $"domain add c.{d} --tenant {d}");
        Assert.True(await tenant.RunAsync($"domain add c.{d}"));
        await node.RefusedAsync("domain limit", $"domain approve c.{d}");
        await File.WriteAllTextAsync(file, $"address,quota\ncy@c.{d},\n", Cancelled);
        Has((await node.RunAsync($"import users {file} --tenant {d}")).Error, "domain limit", "0 more users");
        Has(
            await node.OkAsync($"tenant set {d} --plan {d} --max-users 3 --max-domains 3"),
            "override the plan: users, domains");
        await node.OkAsync($"import users {file} --tenant {d}");
        Has(await node.OkAsync($"quota show cy@c.{d}"), "700 bytes\tplan");
    }

    [Fact]
    public async Task A_plan_stays_when_omitted_and_only_the_host_assigns_one_that_exists()
    {
        var d = node.NewName();
        using var host = new PartyClient(node, "host", node.Running.TokenFile);
        await node.RefusedAsync($"There is no plan {d}", $"tenant add {d} --plan {d}");
        await node.OkAsync($"plan set {d} --max-users 7 --mailbox-storage none --user-per-day 9 --off dav");
        Assert.True(await host.SendAsync("PUT", $"tenants/{d}", $"{{'plan':'{d.ToUpperInvariant()}'}}"));
        await node.OkAsync($"domain add {d}");
        await node.OkAsync($"user add ann@{d} --plan {d}");
        using var tenant = await PartyClient.OfTenantAsync(node, d);
        var entries = await node.SqlAsync("SELECT action FROM audit WHERE target LIKE $1", $"%{d}");
        var values = (await host.GetAsync($"plans/{d}")).AsObject();
        Assert.True(values.Remove("name") && values.Remove("tenants") && values.Remove("users"));

        Assert.True(await host.SendAsync("PUT", $"plans/{d}", values.ToJsonString()));
        Assert.True(await host.SendAsync("PUT", $"tenants/{d}", "{}"));
        Assert.True(await host.SendAsync("PUT", $"users/ann@{d}", "{}"));
        Assert.True(await tenant.SendAsync("PUT", $"users/ann@{d}", $"{{'plan':'{d}'}}"));
        Assert.False(await tenant.SendAsync("PUT", $"users/ann@{d}", "{'plan':'none'}"));
        Assert.False(await tenant.RunAsync($"user add bob@{d} --plan {d}"));

        Assert.Equal(entries, await node.SqlAsync("SELECT action FROM audit WHERE target LIKE $1", $"%{d}"));
        Assert.Equal(d, (string?)(await tenant.GetAsync($"users/ann@{d}"))["plan"]);
        Has(await node.OkAsync($"tenant show {d}"), "1 of 7", $"Plan\t{d}");
        await node.RefusedAsync("tenants (1) and users (1)", $"plan remove {d}");
        await node.OkAsync($"tenant set {d} --plan none");
        await node.OkAsync($"user remove ann@{d}");
        await node.RefusedAsync("can be restored", $"plan remove {d}");
    }

    [Fact]
    public async Task Sending_limits_and_the_pool_follow_the_plans_unless_a_party_has_set_its_own()
    {
        var d = await node.AddTenantAsync();
        using var tenant = await PartyClient.OfTenantAsync(node, d);
        var ann = (await node.Running.Node.Store.Directory.FindAccountAsync("ann", d, Cancelled))!;
        var policy = node.Service<SendingPolicy>();
        await node.RefusedAsync("Add the pool first", $"plan set {d} --pool {d}");
        await node.OkAsync($"pool set {d} 127.0.0.78=out.example.test");
        await node.OkAsync($"plan set {d} --pool {d} --user-per-day 100 --tenant-per-day 1000");
        await node.OkAsync($"plan set u.{d} --user-per-day 500 --tenant-per-day 9000");

        await ExpectAsync($"tenant set {d} --plan {d}", 100);
        await ExpectAsync($"plan set {d} --user-per-day 200", 200);
        Assert.False(await tenant.RunAsync($"sending set --tenant {d} --user-per-day 201"));
        await ExpectAsync($"sending set --tenant {d} --user-per-day 300", 300);
        await ExpectAsync($"user plan ann@{d} u.{d}", 500);
        Assert.True(await tenant.RunAsync($"sending set --tenant {d} --user-per-day 50"));
        await ExpectAsync($"plan set u.{d} --user-per-day 600", 50);
        await ExpectAsync($"plan set u.{d} --user-per-day 40", 40);
        await ExpectAsync($"sending set --user ann@{d} --user-per-day 700", 700);

        var rules = await policy.GetAsync(ann.Tenant);
        Assert.Equal(d, rules.PoolOf(ann.Tenant, d, isForwarded: false)?.Name);
        Assert.Contains(ann.Tenant, rules.TenantsWithPool);
        await node.RefusedAsync($"plan {d}", $"pool remove {d}");

        async Task ExpectAsync(string line, int limit)
        {
            await node.OkAsync(line);
            var now = await policy.GetAsync(ann.Tenant);
            var own = await policy.OfUserAsync(ann.Id);
            Assert.Equal(limit, now.Of(SendingSetting.UserPerDay, ann.Tenant, own).Number);
            Assert.Equal(1000, now.Of(SendingSetting.TenantPerDay, ann.Tenant, own).Number);
        }
    }

    [Fact]
    public async Task An_import_names_a_plan_that_the_host_lacks_and_a_repeat_assigns_it()
    {
        var (d, path) = (await node.AddTenantAsync(), node.NewPath());
        foreach (var line in (string[])
        [
            $"plan set {d}", $"tenant set {d} --plan {d}", $"export tenant {d} {path}",
            $"domain remove {d} --with-users", $"tenant remove {d}", $"plan remove {d}",
        ])
        {
            await node.OkAsync(line);
        }

        Has(await node.OkAsync($"import export {path} --trust"), $"this server has no plan {d}");
        Has(await node.OkAsync($"tenant show {d}"), "Plan\t-");
        await node.OkAsync($"plan set {d}");
        await node.OkAsync($"import export {path} --trust");
        Has(await node.OkAsync($"tenant show {d}"), $"Plan\t{d}");
    }

    [Fact]
    public async Task A_new_customer_gets_its_plan_or_is_not_added()
    {
        var d = node.NewName();
        await node.RefusedAsync($"There is no plan {d}", $"tenant setup {d} {d} it@{d} --plan {d}");
        await node.OkAsync($"plan set {d} --max-domains 1");

        await node.OkAsync($"tenant setup {d} {d} it@{d} --plan {d}");

        Has(await node.OkAsync($"tenant show {d}"), "Domains\t1 of 1");
    }

    [Fact]
    public async Task None_lifts_the_limits_of_the_plan_also_after_an_import_until_a_put_omits_them()
    {
        var (d, path) = (await node.AddTenantAsync(), node.NewPath());
        using var host = new PartyClient(node, "host", node.Running.TokenFile);
        var lift = $"tenant set {d} --max-users none --max-domains none --total-storage unlimited";
        await node.OkAsync($"plan set {d} --max-users 2 --max-domains 1 --total-storage 1K");
        await node.OkAsync(lift);
        await node.OkAsync($"tenant set {d} --plan {d}");
        Assert.Equal("2,1,1024", await LimitsAsync());

        await node.OkAsync(lift);
        Assert.Equal(",,", await LimitsAsync());
        await node.AppendAsync($"ann@{d}", "INBOX", [new string('x', 900), new string('y', 900)]);
        foreach (var line in (string[])
        [
            $"user add cy@{d}", $"export tenant {d} {path}", $"domain remove {d} --with-users", $"tenant remove {d}",
            $"import export {path} --trust", $"domain add b.{d} --tenant {d}",
        ])
        {
            await node.OkAsync(line);
        }

        Assert.Equal(",,", await LimitsAsync());
        Assert.True(await host.SendAsync("PUT", $"tenants/{d}", "{'maxDomains':'inherit'}"));
        Assert.Equal("2,1,1024", await LimitsAsync());

        async Task<string> LimitsAsync()
        {
            var tenant = await host.GetAsync($"tenants/{d}");
            return $"{tenant["maxUsers"]},{tenant["maxDomains"]},{tenant["totalOctets"]}";
        }
    }

    [Fact]
    public async Task A_new_user_gets_the_plan_in_the_same_commit()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"plan set {d}");

        await node.OkAsync($"user add cy@{d} --plan {d}");

        Assert.Equal(["user.add"], await node.SqlAsync("SELECT action FROM audit WHERE target = $1", $"cy@{d}"));
        Has(await node.OkAsync($"user plan cy@{d}"), d);
    }

    [Theory]
    [InlineData("--mailbox-storage 500")]
    [InlineData("--total-storage 0")]
    public async Task A_size_that_leaves_no_room_for_mail_causes_a_warning(string size) =>
        Has(await node.OkAsync($"plan set {node.NewName()} {size}"), "without a unit");

    [Fact]
    public async Task A_plan_with_jmap_but_without_imap_causes_a_warning() =>
        Has(await node.OkAsync($"plan set {node.NewName()} --off imap --on jmap"), "jmap stays off");

    [Theory]
    [InlineData("plan set none", "The name")]
    [InlineData("plan set a=b", "The name")]
    [InlineData("plan set bad --max-users 0", "number of users")]
    [InlineData("plan set bad --mailbox-storage much", "mailbox storage")]
    [InlineData("plan set bad --off fax", "list of switches")]
    [InlineData("plan set bad --off dav --on dav", "list of switches")]
    [InlineData("plan show bad", "There is no plan bad")]
    [InlineData("tenant usage --from 2026-02-30", "The period")]
    public Task Invalid_values_are_refused(string line, string error) => node.RefusedAsync(error, line);

    private static void Has(string output, params string[] texts) =>
        Assert.All(texts, text => Assert.True(output.Contains(text, StringComparison.Ordinal), output));
}
