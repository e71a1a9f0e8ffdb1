using System.Text.RegularExpressions;
using MailCluster.Admin.Operations;
using Xunit;

namespace MailCluster.Frontend.Tests.Domains.HostedRouting;

public abstract partial class RoutingSuite
{
    [Fact]
    public async Task A_tenant_may_choose_remote_and_go_back_until_the_host_has_chosen()
    {
        var d = await node.AddTenantAsync();
        var boss = await AdministratorOfAsync(d);

        Assert.Equal(Refusal.HostOnly, await Routing.SetAsync(boss, d, "local", Cancelled));
        Assert.Equal(Refusal.HostOnly, await Routing.SetAsync(boss, d, "auto", Cancelled));
        Assert.Null(await Routing.SetAsync(boss, d, "remote", Cancelled));
        Assert.Equal(("remote", "tenant"), await ChoiceAsync(d));
        Assert.Null(await Routing.SetAsync(boss, d, "auto", Cancelled));
        foreach (var routing in (string[])["auto", "local", "gateway"])
        {
            await node.OkAsync($"domain routing {d} {routing}");
            Has("The host has chosen", (await Routing.SetAsync(boss, d, "remote", Cancelled))!.Detail);
            Assert.Equal((routing, "host"), await ChoiceAsync(d));
        }

        await node.OkAsync($"domain routing {d} --reset");
        Assert.Equal(("auto", null), await ChoiceAsync(d));
        Assert.Null(await Routing.SetAsync(boss, d, "remote", Cancelled));
    }

    [Fact]
    public async Task A_tenant_needs_a_proof_of_its_own_for_the_routing_gateway()
    {
        var proved = await OrderAsync();
        await ProveAsync(proved);
        var d = await node.AddTenantAsync();
        var boss = await AdministratorOfAsync(d);

        Assert.Null(await Routing.SetAsync(await AdministratorOfAsync(proved), proved, "gateway", Cancelled));
        var refusal = await Routing.SetAsync(boss, d, "gateway", Cancelled);
        node.Dns.AddText($"_mailcluster-challenge.{d}", ProofText().Match(refusal!.Detail).Value);
        Assert.Null(await Routing.SetAsync(boss, d, "gateway", Cancelled));

        await node.OkAsync($"domain move {d} {proved}");
        Assert.Equal(("auto", null), await ChoiceAsync(d));
        Assert.NotNull(await Routing.SetAsync(await AdministratorOfAsync(d), d, "gateway", Cancelled));
    }

    [Fact]
    public async Task A_tenants_gateway_stays_with_the_name_that_it_has_proved()
    {
        var d = await OrderAsync();
        await ProveAsync(d);
        var renamed = node.NewName();
        Assert.Null(await Routing.SetAsync(await AdministratorOfAsync(d), d, "gateway", Cancelled));

        await node.OkAsync($"domain rename {d} {renamed}");

        Assert.Equal(("auto", null), await ChoiceAsync(renamed));
        Assert.Equal(("gateway", "tenant"), await ChoiceAsync(d));
    }

    [Fact]
    public async Task The_default_routing_applies_only_to_new_domains_and_binds_no_tenant()
    {
        var old = await node.AddTenantAsync();
        var ordered = await OrderAsync();
        var exported = await node.AddTenantAsync();
        var export = await ExportAndRemoveAsync(exported);
        string added;

        Has("New domains get the routing gateway", await node.OkAsync("domain default-routing gateway"));
        try
        {
            added = await node.AddTenantAsync();
            await ProveAsync(ordered);
            await node.OkAsync($"import export {export}");
            await node.OkAsync($"domain rename {old} {node.NewName()}");
        }
        finally
        {
            await node.OkAsync("domain default-routing auto");
        }

        Assert.Equal(("auto", null), await ChoiceAsync(old));
        Assert.Equal(("auto", null), await ChoiceAsync(exported));
        Assert.Equal(("gateway", null), await ChoiceAsync(added));
        Assert.Equal(("gateway", null), await ChoiceAsync(ordered));
        Assert.Equal(("auto", null), await ChoiceAsync(await node.AddTenantAsync()));
        Assert.Null(await Routing.SetAsync(await AdministratorOfAsync(added), added, "auto", Cancelled));
        Assert.Equal(("auto", "tenant"), await ChoiceAsync(added));
    }

    [Theory]
    [InlineData("local", "--trust", "local")]
    [InlineData("gateway", "--trust", "gateway")]
    [InlineData("remote", "", "remote")]
    [InlineData("local", "", "auto")]
    [InlineData("gateway", "", "auto")]
    public async Task An_export_carries_the_routing_but_takes_other_tenants_mail_only_with_trust(
        string routing, string option, string imported)
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"domain routing {d} {routing}");
        await node.OkAsync($"domain gateway {d} 192.0.2.0/24");
        var export = await ExportAndRemoveAsync(d);

        await node.RunAsync($"import export {export} {option}".TrimEnd());

        var view = await ViewAsync(d);
        Assert.Equal(imported, view.Routing);
        Assert.Equal(option.Length > 0 ? ["192.0.2.0/24"] : [], view.GatewayNetworks);
    }

    [Theory]
    [InlineData("gateway", null, "gateway")]
    [InlineData("local", "remote", "remote")]
    [InlineData("remote", "local", "local")]
    public async Task A_restored_domain_gets_its_routing_back_unless_a_newer_one_was_chosen(
        string before, string? newer, string restored)
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"domain routing {d} {before}");
        await node.OkAsync($"domain remove {d} --with-users");
        await node.OkAsync($"domain add {d}");
        await node.OkAsync($"domain routing {d} {newer}".TrimEnd());

        await node.OkAsync($"user restore ann@{d}");

        Assert.Equal((restored, "host"), await ChoiceAsync(d));
    }

    [GeneratedRegex("mailcluster-verification=[0-9a-f]+")]
    private static partial Regex ProofText();

    private async Task<string> ExportAndRemoveAsync(string domain)
    {
        var export = node.NewPath();
        await node.OkAsync($"export tenant {domain} {export}");
        await node.OkAsync($"domain remove {domain} --with-users");
        await node.OkAsync($"tenant remove {domain}");
        return export;
    }

    private async Task<(string Routing, string? ChosenBy)> ChoiceAsync(string domain)
    {
        var view = await ViewAsync(domain);
        return (view.Routing, view.ChosenBy);
    }
}
