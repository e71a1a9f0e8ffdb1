using System.Text.Json.Nodes;
using MailCluster.Frontend.Tests.Access.SingleSignOn;
using MailCluster.Shared.Mailboxes;
using MailCluster.Storage.Stores.Terms;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms;

[Collection(nameof(SqliteSignOnNode))]
public sealed class SqliteKeptRetentionTests(SqliteSignOnNode node) : KeptRetentionSuite(node);

[Collection(nameof(PostgresSignOnNode))]
public sealed class PostgresKeptRetentionTests(PostgresSignOnNode node) : KeptRetentionSuite(node);

/// <summary>A default never shortens a tenant's own retention time. "$" stands for the domain and its tenant.</summary>
public abstract class KeptRetentionSuite(SignOnNode node) : IAsyncLifetime
{
    private string _domain = "";
    private PartyClient _tenant = null!;

    public async ValueTask InitializeAsync()
    {
        _domain = await node.AddTenantAsync();
        _tenant = await PartyClient.OfTenantAsync(node, _domain);
    }

    public ValueTask DisposeAsync()
    {
        _tenant.Dispose();
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    [Theory]
    [InlineData("ann@$", 3650L, "--tenant $")]
    [InlineData("ann@$", null, "$")]
    [InlineData("$", null, "--tenant $")]
    [InlineData("$", 3650L, "$")]
    public async Task A_longer_time_stays_until_the_host_confirms_a_preview(string own, long? days, string place)
    {
        await TenantAsync($"quota set {own} --retention {(object?)days ?? "none"}");

        Assert.Matches("longer retention times stay", await HostAsync($"quota set {place} --retention 400"));
        var stale = await PreviewAsync(place);
        await HostAsync($"quota set {place} --retention 365; quota set ann@$ --retention inherit");
        await node.RefusedAsync("does not match", Expand($"quota enforce {place} --confirm {stale}"));
        Assert.Equal(days, await DaysAsync("ann@$"));
        Assert.Equal(own == "$" ? days : 365, await DaysAsync("bob@$"));

        await HostAsync($"quota enforce {place} --confirm {await PreviewAsync(place)}");
        Assert.Equal(365, await DaysAsync("ann@$"));
    }

    [Theory]
    [InlineData("user remove ann@$; quota set $ --retention 365; user restore ann@$", "ann@$")]
    [InlineData("domain add b.$ --tenant $; quota set b.$ --retention 365; user rename ann@$ ann@b.$", "ann@b.$")]
    [InlineData("domain add b.$; quota set --tenant b.$ --retention 365; domain move $ b.$", "ann@$")]
    [InlineData(
        "domain remove $ --with-users; domain add $; quota set $ --retention 365; user restore ann@$", "ann@$")]
    public async Task A_longer_time_outlasts_a_restore_a_rename_and_a_move(string commands, string user)
    {
        await TenantAsync("quota set ann@$ --retention 3650");
        await HostAsync(commands);
        Assert.Equal(3650, await DaysAsync(user));
    }

    [Fact]
    public async Task A_shorter_configured_default_stores_an_exception_that_outlasts_a_node_with_the_old_default()
    {
        await TenantAsync("quota set ann@$ --retention 36500");
        foreach (var days in (long[])[36_000, MailboxLimits.None])
        {
            await node.Service<PartyLimitStore>().SetConfiguredRetentionAsync(days, CancellationToken.None);
            var stored = await node.SqlAsync(
                "SELECT CAST(retention_days AS text) FROM account WHERE own_retention_days = 36500");
            Assert.Equal([days > 0 ? "36500" : "-1"], stored);
        }
    }

    [Fact]
    public async Task The_tenant_can_lower_or_remove_its_values_above_a_new_default_but_not_raise_them()
    {
        await TenantAsync("quota set ann@$ --retention 3650 --storage 10G");
        await HostAsync("quota set --tenant $ --retention 365 --storage 2G");

        await TenantAsync("quota set ann@$ --retention 1000 --storage 5G");
        Assert.Matches(@"host's storage quota \(2.*stays in force", _tenant.Output);
        Assert.False(await _tenant.RunAsync(Expand("quota set ann@$ --retention 1001")));
        Assert.False(await _tenant.RunAsync(Expand("quota set ann@$ --storage 6G")));
        Assert.Equal(1000, await DaysAsync("ann@$"));

        await TenantAsync("quota set ann@$ --retention inherit");
        Assert.Equal(365, await DaysAsync("ann@$"));
    }

    [Fact]
    public async Task A_domains_kept_time_counts_as_the_tenants_in_a_rename_and_in_the_answer()
    {
        await HostAsync("domain add b.$ --tenant $");
        await TenantAsync("quota set b.$ --retention none");
        await HostAsync("quota set --tenant $ --retention 30");

        await TenantAsync("user rename ann@$ ann@b.$");
        Assert.Matches("Retention\tforever.*\n  set by the host\t30 days", await HostAsync("quota show ann@b.$"));
    }

    [Fact]
    public async Task A_repeated_default_names_the_tenants_shorter_times()
    {
        await TenantAsync("quota set ann@$ --retention 10");
        Assert.Matches(@"ann@.* \(10 days\), because", await HostAsync("quota set --tenant $ --retention none"));
    }

    private string Expand(string text) => text.Replace("$", _domain, StringComparison.Ordinal);

    private async Task TenantAsync(string line) => Assert.True(await _tenant.RunAsync(Expand(line)), _tenant.Output);

    private async Task<string> HostAsync(string lines)
    {
        var output = "";
        foreach (var line in lines.Split("; "))
        {
            output += await node.OkAsync(Expand(line));
        }

        return output;
    }

    private async Task<string> PreviewAsync(string place) =>
        (await HostAsync($"quota enforce {place}")).Split("--confirm ")[1].Trim();

    private async Task<long?> DaysAsync(string user) =>
        (long?)JsonNode.Parse(await HostAsync($"quota show {user} --json"))!["retention"]!["value"];
}
