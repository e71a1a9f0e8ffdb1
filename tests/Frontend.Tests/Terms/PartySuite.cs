using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Quotas;
using MailCluster.Frontend.Tests.Access.SingleSignOn;
using MailCluster.Frontend.Tests.Support;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms;

[Collection(nameof(SqliteSignOnNode))]
public sealed class SqlitePartyTests(SqliteSignOnNode node) : PartySuite(node, seed: 1);

[Collection(nameof(PostgresSignOnNode))]
public sealed class PostgresPartyTests(PostgresSignOnNode node) : PartySuite(node, seed: 2);

/// <summary>The host, the tenant, its directory and its provider each keep their own values.</summary>
public abstract class PartySuite(SignOnNode node, int seed)
{
    private const string OfAnn = "WHERE folded = 'ann' AND tenant = (SELECT id FROM tenant WHERE name = $1)";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Tier", "full")]
    public async Task Generated_changes_over_every_route_agree_with_the_oracle_also_after_a_removal_and_an_export()
    {
        var (d, path) = (await node.AddTenantAsync(), node.NewPath());
        using var host = new PartyClient(node, "host", node.Running.TokenFile);
        using var tenant = await PartyClient.OfTenantAsync(node, d);
        await node.OkAsync($"admin add root-{d} --password", ManagedNode.Password);
        await node.OkAsync($"admin add it@{d} --tenant {d} --password", ManagedNode.Password);
        await host.LogInAsync($"root-{d}");
        await tenant.LogInAsync($"it@{d}");
        var run = new PartyRun(node, d, host, tenant, TestSeed.Get(seed));

        await run.PlayAsync(steps: 375);

        await RunAsync(
            $"admin remove root-{d}", $"export tenant {d} {path}", $"domain remove {d} --with-users",
            $"domain add {d}", $"user restore ann@{d}", $"user restore bob@{d}");
        await run.CheckAsync();
        await RunAsync($"domain remove {d} --with-users", $"tenant remove {d}", $"import export {path} --trust");
        await run.CheckAsync();
    }

    [Fact]
    public async Task Commands_show_who_has_set_a_value_and_warn_of_a_change_without_effect()
    {
        var d = await node.AddTenantAsync();
        using var tenant = await PartyClient.OfTenantAsync(node, d);
        await RunAsync($"tenant switches {d} --sending off", $"quota set ann@{d} --retention none");

        await SaysAsync($"tenant switches {d} --sending on", "stays off, because the host");
        await SaysAsync($"user switches ann@{d}", "sending: off (default), by the host");
        await SaysAsync($"quota set {d} --retention 30", "keep a longer retention time");
        await SaysAsync($"quota show ann@{d}", "Retention\tforever");
        await SaysAsync($"quota show bob@{d}", "set by the tenant\t30 days\tdomain");
        Has("(30 days) stays in force", await node.OkAsync($"quota set bob@{d} --retention inherit"));
        Has($"stay in force for {d} (30 days)", await node.OkAsync($"quota set --tenant {d} --retention 20"));
        await SaysAsync($"user suspend ann@{d}", "is suspended");
        await SaysAsync($"mailbox show ann@{d}", "Suspended by\ttenant");
        Has("stays suspended by the tenant", await node.OkAsync($"user suspend ann@{d} --undo --party host"));
        Assert.False(await tenant.RunAsync($"user suspend ann@{d} --undo --party host"));
        Has("has lifted the suspension", await node.OkAsync($"user suspend ann@{d} --undo"));

        async Task SaysAsync(string line, string text)
        {
            Assert.True(await tenant.RunAsync(line), tenant.Output);
            Has(text, tenant.Output);
        }
    }

    [Fact]
    public async Task The_hosts_sending_limit_for_a_user_beats_the_tenants_default_and_the_tenant_is_warned()
    {
        var d = await node.AddTenantAsync();
        using var tenant = await PartyClient.OfTenantAsync(node, d);
        var lowerDefault = $"sending set --tenant {d} --user-per-hour 100";
        await RunAsync(
            $"sending set --user ann@{d} --user-per-hour 5000", $"sending set --user bob@{d} --user-per-hour 50");

        Assert.True(await tenant.RunAsync(lowerDefault), tenant.Output);

        Has($"the host's higher limit stays in force for ann@{d} (5000). Lower it", tenant.Output);
        var settings = (await tenant.GetAsync($"sending/users/ann@{d}"))["settings"]!.AsArray();
        Assert.Equal("5000", $"{settings.Single(one => $"{one!["name"]}" == "userRecipientsPerHour")!["value"]}");

        await RunAsync(tenant, $"sending set --user ann@{d} --user-per-hour 200", lowerDefault);

        Assert.DoesNotContain("stays in force", tenant.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_tenants_import_does_not_resume_a_postmaster_whom_the_host_has_suspended()
    {
        var d = await node.AddTenantAsync();
        using var tenant = await PartyClient.OfTenantAsync(node, d);
        await node.OkAsync($"user suspend postmaster@{d}");

        await tenant.SendAsync(
            "POST", "imports",
            $$"""{'users':[{'address':'postmaster@{{d}}','password':'{PLAIN}correct horse'}],'aliases':[]}""");

        var user = await tenant.GetAsync($"users/postmaster@{d}");
        Assert.Equal((true, true), ((bool)user["canLogIn"]!, (bool)user["suspended"]!));
    }

    [Fact]
    public async Task A_tenants_import_of_its_export_keeps_the_lower_quota_and_its_exemption_from_retention()
    {
        var (d, path) = (await node.AddTenantAsync(), node.NewPath());
        using var tenant = await PartyClient.OfTenantAsync(node, d);
        await RunAsync($"quota set ann@{d} --storage 5G", $"quota set bob@{d} --storage 5G");

        await RunAsync(
            tenant, $"quota set {d} --retention 30", $"quota set ann@{d} --storage 1G --retention none",
            $"export tenant {d} {path}", $"user remove ann@{d}", $"user remove bob@{d}");

        // Only the host can upload mail.
        Directory.GetDirectories(path).Where(one => Path.GetFileName(one) != "settings").ToList()
            .ForEach(one => Directory.Delete(one, recursive: true));
        await RunAsync(tenant, $"import export {path} --tenant {d}");

        Assert.Equal(1L << 30, await LimitAsync(tenant, $"ann@{d}", "storage"));
        Assert.Equal(5L << 30, await LimitAsync(tenant, $"bob@{d}", "storage"));
        Assert.Null(await LimitAsync(tenant, $"ann@{d}", "retention"));
        await RunAsync(tenant, $"quota set ann@{d} --storage 5G", $"import export {path} --tenant {d}");
        Assert.Equal(5L << 30, await LimitAsync(tenant, $"ann@{d}", "storage"));
    }

    [Fact]
    public async Task A_tenants_exemption_outlasts_a_longer_time_of_the_host_and_a_form_asks_before_shortening_it()
    {
        var d = await node.AddTenantAsync();
        using var tenant = await PartyClient.OfTenantAsync(node, d);
        await RunAsync(tenant, $"quota set {d} --retention 30", $"quota set ann@{d} --retention 100");

        await RunAsync($"quota set ann@{d} --retention 365", $"quota set ann@{d} --retention inherit");
        var question = await node.Service<QuotaOperations>()
            .ReplaceAsync(Caller.Host, QuotaLevel.Mailbox, $"ann@{d}", new(null, null, "60"), false, Cancelled);

        Assert.Equal(QuotaOperations.ShorterRetention, question?.Title);
        Assert.Equal(365, await LimitAsync(tenant, $"ann@{d}", "retention"));
    }

    [Fact]
    public async Task Rows_as_the_previous_version_writes_them_keep_their_values_in_force()
    {
        var d = await node.AddTenantAsync();
        using var tenant = await PartyClient.OfTenantAsync(node, d);
        await node.SqlAsync(
            "UPDATE tenant SET storage_octets = 10, retention_days = 7, switches_off = 3 WHERE name = $1", d);
        await node.SqlAsync($"UPDATE account SET storage_octets = 99, retention_days = -1, switches_on = 1 {OfAnn}", d);

        // An old node resumes and suspends without knowing the provider's deactivation.
        await node.SqlAsync($"UPDATE account SET suspended = TRUE, suspended_by = 8 {OfAnn}", d);
        await node.SqlAsync($"UPDATE account SET suspended = FALSE {OfAnn}", d);
        await node.SqlAsync($"UPDATE account SET suspended = TRUE {OfAnn}", d);

        Assert.Matches("(?s)Storage\t99 bytes.*Retention\tforever", await node.OkAsync($"quota show ann@{d}"));
        Has("imap: on\npop3: off (default), by the tenant", await node.OkAsync($"user switches ann@{d}"));
        await RunAsync($"user suspend ann@{d}", $"user suspend ann@{d} --undo --party host");
        Has("Suspended by\tunrecorded", await node.OkAsync($"mailbox show ann@{d}"));
        Assert.True(await tenant.RunAsync($"user suspend ann@{d} --undo"));
        Has("can log in again", tenant.Output);
    }

    private static void Has(string text, string output) => Assert.Contains(text, output, StringComparison.Ordinal);

    private static async Task<long?> LimitAsync(PartyClient by, string user, string what) =>
        (long?)(await by.GetAsync($"quotas/mailboxes/{user}"))[what]!["value"];

    private static async Task RunAsync(PartyClient by, params string[] lines)
    {
        foreach (var line in lines)
        {
            Assert.True(await by.RunAsync(line), by.Output);
        }
    }

    private async Task RunAsync(params string[] lines)
    {
        foreach (var line in lines)
        {
            await node.OkAsync(line);
        }
    }
}
