using System.Net;
using System.Text;
using MailCluster.Actors.JunkControl;
using MailCluster.Admin.Domains.DnsRecords;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Terms.Lifecycle;
using MailCluster.Remote.Signing;
using MailKit.Net.Smtp;
using Xunit;
using static System.FormattableString;

namespace MailCluster.Frontend.Tests.Domains.HostedRouting;

public abstract partial class RoutingSuite
{
    /// <summary>mox#403: the gateway's address fails SPF, and its changes break DKIM.</summary>
    [Fact]
    public async Task A_gateways_mail_is_junk_until_the_host_names_its_networks()
    {
        var d = await node.AddTenantAsync();
        var bank = AddStrictSender();
        using var gateway = node.MoveMx(d);
        Has("choose the routing gateway", await node.OkAsync($"domain routing {d} auto"));
        Has("choose the routing gateway", await node.OkAsync($"domain dns {d}"));
        Has("has not named the gateway's networks", await node.OkAsync($"domain routing {d} gateway"));

        await node.ReceiveAsync($"ann@{d}", from: $"billing@{bank}");
        await node.OkAsync($"domain gateway {d} {TestClient.EndPoint.Address}");
        await node.ReceiveAsync($"bob@{d}", from: $"billing@{bank}");

        Assert.Equal(["Junk"], await FoldersAsync($"ann@{d}", 1));
        await WaitForTraceAsync($"ann@{d}", $"junk: it fails the DMARC policy of {bank}");
        Assert.Equal(["INBOX"], await FoldersAsync($"bob@{d}", 1));
        Assert.Empty((await ViewAsync(d)).Warnings);
    }

    [Fact]
    public async Task Other_tenants_bypass_a_gateway_unless_its_tenant_is_locked()
    {
        var d = await node.AddTenantAsync();
        var other = await node.AddTenantAsync();
        using var gateway = node.MoveMx(d);
        await node.OkAsync($"domain routing {d} gateway");

        await node.SubmitAsync($"ann@{other}", $"ann@{d}");
        await RelayAsync($"ann@{d}");
        await node.WaitForMessagesAsync($"ann@{d}", 2);
        await node.OkAsync($"tenant lock {d}");
        await node.SubmitAsync($"ann@{other}", $"bob@{d}");

        await ArrivesAsync(gateway, $"bob@{d}");
        Has("acts as auto", await node.OkAsync($"domain routing {d}"));
    }

    [Fact]
    public async Task A_domain_behind_a_gateway_is_asked_for_no_other_mx_and_no_mta_sts()
    {
        var d = await node.AddTenantAsync();
        using var gateway = node.MoveMx(d);
        var records = node.Service<DomainRecordOperations>();
        var before = (await records.CheckAsync(Caller.Host, d, Cancelled)).Value!;
        var policy = before.Records.Single(static record => record.Purpose == "MTA-STS");
        Has(d, await node.OkAsync("domain unreachable"));

        await node.OkAsync($"domain routing {d} gateway");

        Assert.DoesNotContain($"{d}\t", await node.OkAsync("domain unreachable"), StringComparison.Ordinal);
        var found = (await records.CheckAsync(Caller.Host, d, Cancelled)).Value!;
        var mx = Assert.Single(found.Records, static record => record.Type == "MX");
        Assert.Equal(("right", mx.Found), (mx.State, mx.Wanted));
        Has("pass the mail on to out.host.test", mx.Why);
        Assert.DoesNotContain("mta-sts", found.Zone, StringComparison.Ordinal);
        node.Dns.AddText($"_mta-sts.{d}", policy.Wanted);
        Has("policy does not allow the domain's MX", await node.OkAsync($"domain dns {d}"));
    }

    /// <summary>The gateway sends from another address than its MX has.</summary>
    [Theory]
    [InlineData("auto")]
    [InlineData("gateway")]
    [InlineData("remote")]
    public async Task A_declared_gateway_in_relay_from_gets_no_signature_for_a_forged_from(string routing)
    {
        var d = await node.AddTenantAsync();
        var victim = await AddSigningTenantAsync();
        var home = node.NewName();
        using var gateway = node.MoveMx(d);
        using var far = node.MoveMx(home);
        await node.OkAsync($"alias add out@{d} kim@{home}");
        await node.OkAsync($"domain routing {d} {routing}");
        await node.OkAsync($"domain gateway {d} {TestClient.EndPoint.Address}");

        await RelayAsync($"ann@{d}", from: $"ann@{victim}");
        await RelayAsync($"out@{d}", from: $"ann@{victim}");
        await RelayAsync($"lee@{home}", from: $"ann@{victim}");
        await ArrivesAsync(far, $"kim@{home}", $"lee@{home}");
        await RelayAsync($"max@{home}", from: $"ann@{victim}", source: IPAddress.Loopback);
        await ArrivesAsync(far, $"kim@{home}", $"lee@{home}", $"max@{home}");

        await node.WaitForMessagesAsync($"ann@{d}", 1);
        Assert.Empty(gateway.Taken);
        var signed = far.Taken.Where(mail => mail.Text.Contains($"d={victim}", StringComparison.Ordinal));
        Assert.Equal([$"max@{home}"], signed.SelectMany(static mail => mail.Recipients));
        Assert.StartsWith("550 5.1.1", Assert.Single(await AskAsync("relay", $"nobody@{d}")), StringComparison.Ordinal);
    }

    [Fact]
    public async Task One_transaction_does_not_mix_a_gateways_mail_with_relayed_mail()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"domain gateway {d} {TestClient.EndPoint.Address}");

        var gatewayFirst = await AskAsync("relay", $"ann@{d}", "kim@sink.test", $"bob@{d}");
        var relayedFirst = await AskAsync("relay", $"nobody@{d}", "kim@sink.test", $"ann@{d}");

        Assert.Equal(["250", "452", "250"], gatewayFirst.Select(static reply => reply[..3]));
        Assert.Equal(["550", "250", "452"], relayedFirst.Select(static reply => reply[..3]));
    }

    [Fact]
    public async Task A_user_at_the_gateways_address_can_write_to_colleagues_and_others_at_once()
    {
        var d = await node.AddTenantAsync();
        var home = node.NewName();
        using var far = node.MoveMx(home);
        await node.OkAsync($"domain gateway {d} {TestClient.EndPoint.Address}");

        using var client = await node.ConnectAsync<SmtpClient>("relay", $"ann@{d}");
        await LifecycleNode.SendAsync(client, $"ann@{d}", $"bob@{d}, kim@{home}");

        await ArrivesAsync(far, $"kim@{home}");
        await node.WaitForMessagesAsync($"bob@{d}", 1);
    }

    /// <summary>The rewritten sender of a forward would let a forged From of the same domain pass DMARC.</summary>
    [Fact]
    public async Task A_gateways_mail_that_fails_dmarc_is_delivered_but_not_forwarded()
    {
        var d = await node.AddTenantAsync();
        var bank = AddStrictSender();
        var home = node.NewName();
        using var far = node.MoveMx(home);
        await node.OkAsync($"domain gateway {d} {TestClient.EndPoint.Address}");
        await node.OkAsync($"user forward ann@{d} ann@{home} --keep");
        await node.OkAsync($"alias add out@{d} out@{home}");
        await SetScriptAsync($"bob@{d}", $"redirect \"bob@{home}\";");

        await node.ReceiveAsync($"ann@{d}, bob@{d}, out@{d}", "Forged", $"billing@{bank}");
        Assert.Equal(["INBOX"], await FoldersAsync($"ann@{d}", 1));
        Assert.Equal(["INBOX"], await FoldersAsync($"bob@{d}", 1));
        await node.ReceiveAsync($"ann@{d}, bob@{d}, out@{d}", "Without a policy");

        await ArrivesAsync(far, $"ann@{home}", $"bob@{home}", $"out@{home}");
        Assert.All(far.Taken, static mail => Has("Subject: Without a policy", mail.Text));
        await WaitForTraceAsync($"out@{d}", "mail from a gateway is not forwarded");
    }

    /// <summary>postal#902: the SPF record of a filter's customer allows all its other customers too.</summary>
    [Fact]
    public async Task An_alias_into_another_tenant_lets_a_gateway_pass_no_spf_and_costs_nobody_else_the_inbox()
    {
        var d = await node.AddTenantAsync();
        var other = await node.AddTenantAsync();
        node.Dns.AddText(d, $"v=spf1 ip4:{TestClient.EndPoint.Address} -all");
        node.Dns.AddText($"_dmarc.{d}", "v=DMARC1; p=reject");
        await node.OkAsync($"domain gateway {d} {TestClient.EndPoint.Address}");
        await node.OkAsync($"alias add cross@{d} ann@{other}");

        await node.ReceiveAsync($"ann@{d}, cross@{d}", from: $"boss@{d}");

        Assert.Equal(["INBOX"], await FoldersAsync($"ann@{d}", 1));
        Assert.Equal(["Junk"], await FoldersAsync($"ann@{other}", 1));
    }

    [Fact]
    public async Task The_list_of_networks_fits_a_cloud_filter_and_is_read_as_people_save_it()
    {
        var d = await node.AddTenantAsync();
        var many = Enumerable.Range(0, GatewayNetworks.NetworksMax - 3)
            .Select(static n => Invariant($"2001:db8:{n + 1:x}::/48")).ToArray();
        var text = "# Ranges\r\n52.100.0.0/14, IP4:192.0.2.7;\"2A01:111:F400::/48\" # mail\r\n\r\n192.0.2.7/32\r\n"
            + string.Join("\r\n", many);

        await node.OkAsync($"domain gateway {d} --file", await WriteAsync("networks.txt", text, Encoding.Unicode));

        string[] expected = ["52.100.0.0/14", "192.0.2.7/32", "2a01:111:f400::/48", .. many];
        Assert.Equal(expected, (await ViewAsync(d)).GatewayNetworks);
        await node.RefusedAsync("at most 1000", $"domain gateway {d} 10.0.0.1 --file", await WriteAsync("n", text));
        await node.RefusedAsync("only comments", $"domain gateway {d} --file", await WriteAsync("n", "# none"));
        foreach (var wrong in (string[])["0.0.0.0/0", "192.0.2.7/24", "10.1", "filter.test", "::/16"])
        {
            await node.RefusedAsync($"\"{wrong}\" is not an IP address", $"domain gateway {d} 192.0.2.1 {wrong}");
        }

        Assert.Equal(expected, (await ViewAsync(d)).GatewayNetworks);
        Has("No gateway is trusted", await node.OkAsync($"domain gateway {d} --off"));
    }

    /// <summary>Returns a domain that allows no server, and asks receivers to reject what fails.</summary>
    private string AddStrictSender()
    {
        var name = node.NewName();
        node.Dns.AddText(name, "v=spf1 -all");
        node.Dns.AddText($"_dmarc.{name}", "v=DMARC1; p=reject");
        return name;
    }

    private async Task<string> AddSigningTenantAsync()
    {
        var d = await node.AddTenantAsync();
        var records = node.Service<DomainRecordOperations>();
        foreach (var key in (await records.AddKeysAsync(Caller.Host, d, Cancelled)).Value!.Keys)
        {
            node.Dns.AddText(key.RecordName, [.. ZoneRecords.StringsOf(key.RecordText)]);
        }

        await node.OkAsync($"domain dns {d}");
        return d;
    }
}
