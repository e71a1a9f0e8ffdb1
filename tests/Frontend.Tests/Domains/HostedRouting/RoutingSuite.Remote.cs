using MailCluster.Frontend.Tests.Support;
using Xunit;

namespace MailCluster.Frontend.Tests.Domains.HostedRouting;

public abstract partial class RoutingSuite
{
    /// <summary>Mailu#2340 and purelymail-issues#353: a tenant's own mail ends in a dead mailbox.</summary>
    [Fact]
    public async Task A_tenants_own_mail_aliases_and_redirects_follow_the_mx_of_its_remote_domain()
    {
        var (d, shop) = await AddTwoDomainsAsync();
        using var far = node.MoveMx(d);
        await node.OkAsync($"alias add orders@{shop} orders@{d}");
        await SetScriptAsync($"sam@{shop}", $"redirect \"script@{d}\";");
        Has("choose the routing remote", await node.OkAsync($"domain routing {d} auto"));

        Has("all tenants and from the host goes to the MX", await node.OkAsync($"domain routing {d} remote"));
        await node.SubmitAsync($"sam@{shop}", $"ann@{d}");
        await node.SubmitAsync($"bob@{d}", $"new@{d}");
        await node.ReceiveAsync($"orders@{shop}, sam@{shop}");

        await ArrivesAsync(far, $"ann@{d}", $"new@{d}", $"orders@{d}", $"script@{d}");
        await node.WaitForMessagesAsync($"ann@{d}", 0);
    }

    [Fact]
    public async Task Mail_from_other_servers_and_for_an_mx_here_stays_in_a_remote_domain()
    {
        var (d, shop) = await AddTwoDomainsAsync();
        using var far = node.MoveMx(d);
        await node.OkAsync($"alias add info@{d} ann@{d}");
        Has("other servers send to this host is still delivered", await node.OkAsync($"domain routing {d} remote"));

        await node.ReceiveAsync($"ann@{d}");
        await node.ReceiveAsync($"info@{d}");
        PointHere(d);
        Has("but the MX leads to this host", await node.OkAsync($"domain dns {d}"));
        await node.SubmitAsync($"sam@{shop}", $"ann@{d}");

        await node.WaitForMessagesAsync($"ann@{d}", 3);
        Assert.Empty(far.Taken);
    }

    /// <summary>mox#183: behind NAT, only the greeting shows that the MX is this host.</summary>
    [Fact]
    public async Task A_remote_domain_whose_mx_greets_with_our_name_causes_no_loop()
    {
        var (d, shop) = await AddTwoDomainsAsync();
        using var far = node.MoveMx(
            d, static line => new(line.StartsWith("EHLO", StringComparison.Ordinal) ? "250 out.host.test" : null));
        await node.OkAsync($"domain routing {d} remote");

        await node.SubmitAsync($"sam@{shop}", $"ann@{d}");

        await node.WaitForMessagesAsync($"ann@{d}", 1);
        await node.WaitForMessagesAsync($"sam@{shop}", 0);
    }

    [Fact]
    public async Task Mail_for_a_remote_domain_bounces_without_an_mx_and_waits_while_that_is_down()
    {
        var (d, shop) = await AddTwoDomainsAsync();
        await node.OkAsync($"domain routing {d} remote");
        await node.SubmitAsync($"sam@{shop}", $"ann@{d}");
        await node.WaitForMessagesAsync($"sam@{shop}", 1);

        var (second, office) = await AddTwoDomainsAsync();
        using var far = node.MoveMx(second, static _ => new(""));
        node.Dns.AddExchanger(second, 20, "out.host.test");
        await node.OkAsync($"domain routing {second} remote");
        await node.SubmitAsync($"sam@{office}", $"ann@{second}");

        await Until.TrueAsync(async () => await QueuedAsync(second) is [{ Attempts: > 0, Remote: not null }]);
        await node.WaitForMessagesAsync($"ann@{d}", 0);
        await node.WaitForMessagesAsync($"ann@{second}", 0);
    }

    [Fact]
    public async Task A_user_who_may_not_forward_outside_keeps_the_mail_for_a_remote_domain()
    {
        var (d, shop) = await AddTwoDomainsAsync();
        using var far = node.MoveMx(d);
        await node.OkAsync($"user forward sam@{shop} ann@{d}");
        await node.OkAsync($"user switches sam@{shop} --outside-forwarding off");
        await node.OkAsync($"domain routing {d} remote");

        await node.ReceiveAsync($"sam@{shop}");

        await node.WaitForMessagesAsync($"sam@{shop}", 1);
        Assert.Empty(await QueuedAsync(d));
        Assert.Empty(far.Taken);
    }

    [Fact]
    public async Task An_archive_in_a_domain_that_becomes_remote_follows_it()
    {
        var (d, shop) = await AddTwoDomainsAsync();
        using var far = node.MoveMx(d);
        await node.OkAsync($"tenant archive {d} bob@{d}");
        await node.OkAsync($"domain routing {d} remote");

        await node.ReceiveAsync($"sam@{shop}");

        await ArrivesAsync(far, $"bob@{d}");
        await node.WaitForMessagesAsync($"bob@{d}", 0);
    }

    /// <summary>The second domain of the tenant has the user sam.</summary>
    private async Task<(string First, string Second)> AddTwoDomainsAsync()
    {
        var first = await node.AddTenantAsync();
        var second = node.NewName();
        await node.OkAsync($"domain add {second} --tenant {first}");
        await node.OkAsync($"user add sam@{second} --password", ManagedNode.Password);
        return (first, second);
    }
}
