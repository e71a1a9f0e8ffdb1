using System.Net;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.Recovery;
using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Admin.Domains.HostedRouting;
using MailCluster.Remote.Routing;
using MailCluster.Shared.Sending;
using MailCluster.Testing;
using MailCluster.Testing.Dns;
using MailKit.Net.Smtp;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms.Lifecycle;

public abstract partial class LifecycleSuite
{
    [Fact]
    public async Task A_new_customers_domain_can_wait_for_its_proof()
    {
        var d = node.NewName();

        Has($"_mailcluster-challenge.{d}", await node.OkAsync($"tenant setup {d} {d} it@{d} --require-proof"));

        Assert.Null(await node.Service<IDirectoryStore>().FindDomainAsync(d, Cancelled));
        await ProveAsync(d);
        Assert.NotNull(await node.Service<IDirectoryStore>().FindDomainAsync(d, Cancelled));
        await node.RefusedAsync("exists", $"tenant setup second.{d} {d} second@{d} --require-proof");
    }

    [Fact]
    public async Task Mail_follows_an_implicit_mx_and_stays_here_if_that_has_no_mail_server()
    {
        var d = node.NewName();
        var other = await node.AddTenantAsync();
        var isDown = false;
        using var far = node.MoveMx(d, _ => new(Volatile.Read(ref isDown) ? "" : null));
        var mx = await node.Service<MxLocator>().FindAsync(d);
        node.Dns.Remove(d);
        node.Dns.Add(d, mx.Addresses[0].ToString());
        await node.AddTenantAsync(d);

        await node.SubmitAsync($"ann@{other}", $"ann@{d}");
        await RelayAsync($"form@{d}", source: mx.Addresses[0]);
        await ArrivesAsync(far, $"ann@{d}", $"form@{d}");
        Volatile.Write(ref isDown, true);
        await node.SubmitAsync($"ann@{other}", $"bob@{d}");

        await node.WaitForMessagesAsync($"bob@{d}", 1);
        await node.WaitForMessagesAsync($"ann@{d}", 0);
    }

    [Fact]
    public async Task A_slow_lookup_after_an_outage_of_the_resolver_defers_the_mail()
    {
        var host = node.Service<PublicEndpoints>().Exchangers[0];
        var router = ActivatorUtilities.CreateInstance<DomainRouter>(node.Running.Node.Services, new SlowTimers());
        var first = new DomainRecord(new(-1), new(-1), "first.outage") { Routing = DomainRouting.Auto };
        node.Dns.SetFault(host, DnsFault.Refused);
        node.Dns.SetFault("outage", DnsFault.Refused);
        node.Dns.SetFault(first.Name, DnsFault.Refused);
        var duringOutage = await router.DecideAsync(first, null);
        node.Dns.Remove(host);
        node.Dns.SetFault("outage", DnsFault.Silent);
        node.Dns.SetFault("slow.outage", DnsFault.Silent);

        var afterOutage = await router.DecideAsync(first with { Name = "slow.outage" }, null);

        Assert.Equal(RoutingReason.NoResolver, duringOutage);
        Assert.Equal(RoutingReason.LookupFailed, afterOutage);
    }

    [Fact]
    public async Task The_buyer_of_a_domain_does_not_see_the_refused_mail_of_other_tenants()
    {
        var d = node.NewName();
        var other = await node.AddTenantAsync();
        using var far = node.MoveMx(d);
        await node.AddTenantAsync(d);
        await node.OkAsync($"user switches ann@{other} --sending off");

        await Assert.ThrowsAsync<SmtpCommandException>(() => node.SubmitAsync($"ann@{other}", $"ann@{d}"));

        await Until.TrueAsync(async () => await TraceOfAsync(other) is [{ Event: "refused" }]);
        Assert.Empty(await TraceOfAsync(d));
    }

    [Fact]
    public async Task A_master_users_link_reaches_no_mailbox_here_through_an_mx_that_is_this_host()
    {
        var d = node.NewName();
        var other = await node.AddTenantAsync();
        using var far = node.MoveMx(d, AsThisHost);
        await node.AddTenantAsync(d);
        await node.OkAsync($"master-login grant ann@{other}");
        var master = await FindAsync($"ann@{other}");
        await node.SqlAsync("INSERT INTO recovery_address VALUES ($1, $2, 0, 0)", master.Id.Value, $"ann@{d}");
        var token = await TokenOfAsync(other);

        await node.Service<PasswordResets>().SendAsync(master.Address, new(IPAddress.Loopback, []), Cancelled);

        await Until.TrueAsync(async () => (await CallAsync("GET", "audit", token: token))
            .Contains("account-mail.bounced", StringComparison.Ordinal));
        await node.WaitForMessagesAsync($"ann@{d}", 0);
    }

    [Fact]
    public async Task The_new_name_of_a_domain_is_looked_up_at_once()
    {
        var d = await node.AddTenantAsync();
        var renamed = node.NewName();
        using var far = node.MoveMx(renamed);

        await node.OkAsync($"domain rename {d} {renamed}");

        await Until.TrueAsync(async () => await node.Service<IDirectoryStore>()
            .FindDomainAsync(renamed, Cancelled) is { LastMx: MxLocation.Elsewhere });
    }

    [Fact]
    public async Task A_buyers_dead_relay_host_delays_no_other_tenant_of_its_source_pool()
    {
        var d = node.NewName();
        var other = await node.AddTenantAsync();
        using var far = node.MoveMx(d);
        await node.AddTenantAsync(d);
        await node.OkAsync("pool set shared 127.0.1.77=pool.host.test");
        await node.OkAsync($"sending set --tenant {d} --pool shared");
        await node.OkAsync($"sending set --tenant {other} --pool shared");
        await node.OkAsync($"relay set {d} {FreePort.OnLoopback()}");
        await node.SubmitAsync($"ann@{d}", $"relayed@{d}");
        await Until.TrueAsync(async () => await QueuedAsync(d) is [{ Attempts: > 0 }]);

        await node.SubmitAsync($"ann@{other}", $"ann@{d}");

        await ArrivesAsync(far, $"ann@{d}");
    }

    [Fact]
    public async Task An_archive_address_is_refused_in_another_tenants_domain_whose_mx_is_unknown()
    {
        var d = node.NewName();
        var other = await node.AddTenantAsync();
        node.Dns.SetFault(d, DnsFault.ServerFailure);
        await node.AddTenantAsync(d);

        await node.RefusedAsync("at another server", $"tenant archive {other} ann@{d}");
    }

    /// <summary>Lengthens the router's shortest wait, so that a busy machine answers a query within it.</summary>
    private sealed class SlowTimers : TimeProvider
    {
        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            base.CreateTimer(callback, state, dueTime * 20, period);
    }
}
