using MailCluster.Actors.Jobs;
using MailCluster.Admin.Domains.Certificates;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Certificates;
using MailCluster.Storage.Stores.Domains.Certificates;
using MailCluster.Testing.Dns;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Frontend.Tests.Domains.Certificates;

/// <summary>Tests which names are ordered, and when.</summary>
public sealed class OrderingTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Only_names_whose_addresses_all_point_here_are_ordered()
    {
        await using var rig = await AcmeRig.StartAsync();
        await rig.AddDomainAsync("a.test", "mail");
        rig.Dns.Add("autoconfig.a.test", "198.51.100.7");
        rig.Dns.Add("autodiscover.a.test", AcmeRig.Here, "2001:db8::7");

        await rig.RunAsync();

        Assert.Equal(["mail.a.test"], Assert.Single(rig.OrdersFor("mail.a.test")).Names);
        await rig.AssertStateAsync("mail.a.test", "valid");
        await rig.AssertStateAsync("autoconfig.a.test", "elsewhere", "198.51.100.7, but this host has 192.0.2.1");
        await rig.AssertStateAsync("autodiscover.a.test", "elsewhere", "2001:db8::7");
        await rig.AssertStateAsync("mta-sts.a.test", "no_address", "Point it to 192.0.2.1");

        rig.Dns.AddAlias("mta-sts.a.test", AcmeRig.Host);
        await rig.RunAsync(TimeSpan.FromMinutes(2));

        Assert.True((await rig.ServedAsync("MTA-STS.a.test")).MatchesHostname("mail.a.test"));
        Assert.Equal(3, rig.Ca.Orders.Count);
    }

    [Fact]
    public async Task The_configured_addresses_also_apply_to_the_names_of_the_host()
    {
        await using var rig = await AcmeRig.StartAsync("Acme:Addresses:0=203.0.113.5");

        await rig.RunAsync();

        await rig.AssertStateAsync(AcmeRig.Host, "elsewhere", "this host has 203.0.113.5");
        Assert.Empty(rig.Ca.Requests);
    }

    [Theory]
    [InlineData(6, 66)]
    [InlineData(90, 66)]
    [InlineData(90, 50)]
    [Trait("Tier", "full")]
    public async Task A_certificate_is_renewed_after_its_share_of_the_lifetime(int days, int percent)
    {
        await using var rig = await AcmeRig.StartAsync($"Acme:RenewAtPercent={percent}");
        rig.Ca.Lifetime = TimeSpan.FromDays(days);
        await rig.RunAsync();
        var first = await rig.ServedAsync(AcmeRig.Host);

        await rig.RunAsync(rig.Ca.Lifetime * 0.8);

        Assert.Equal(2, rig.Ca.Orders.Count);
        Assert.Equal(percent, (rig.Ca.Orders[1].At - rig.Ca.Orders[0].At) / rig.Ca.Lifetime * 100, precision: 1);
        Assert.NotEqual(first.GetPublicKey(), (await rig.ServedAsync(AcmeRig.Host)).GetPublicKey());
    }

    [Fact]
    public async Task A_name_that_fails_validation_is_left_out_and_tried_with_a_backoff()
    {
        await using var rig = await AcmeRig.StartAsync();
        await rig.AddDomainAsync("a.test", "mail", "autoconfig");
        rig.Ca.Validates = (name, _) => name != "autoconfig.a.test";

        await rig.RunAsync();

        await rig.AssertStateAsync("mail.a.test", "valid");
        await rig.AssertStateAsync("autoconfig.a.test", "failed", "port 80 (connection: Timeout [2J during connect)");
        Assert.Equal("a.test", Assert.Single((await rig.ListAsync(onlyStuck: true)).Items).Subject);

        await rig.RunAsync(TimeSpan.FromHours(1));
        Assert.Equal(4, rig.OrdersFor("autoconfig.a.test").Count);
        Assert.Single(rig.OrdersFor("mail.a.test"), order => order.Certificate is not null);
    }

    [Fact]
    public async Task The_other_challenge_type_is_tried_when_one_port_is_blocked()
    {
        await using var rig = await AcmeRig.StartAsync();
        rig.Ca.Validates = (_, type) => type == "tls-alpn-01";

        await rig.RunAsync(TimeSpan.FromMinutes(2));

        Assert.Equal(["http-01", "tls-alpn-01"], rig.Ca.Orders.Select(order => order.Results[AcmeRig.Host].Type));
        await rig.AssertStateAsync(AcmeRig.Host, "valid", "renewed automatically");
    }

    [Fact]
    public async Task A_failing_lookup_drops_a_name_from_the_certificate_only_at_the_last_chance()
    {
        await using var rig = await AcmeRig.StartAsync();
        rig.Ca.Lifetime = TimeSpan.FromHours(100);
        await rig.AddDomainAsync("a.test", "mail", "autoconfig");
        await rig.RunAsync();
        rig.Dns.SetFault("autoconfig.a.test", DnsFault.ServerFailure);

        await rig.RunAsync(TimeSpan.FromHours(89));
        Assert.Single(rig.OrdersFor("mail.a.test"));
        await rig.AssertStateAsync("autoconfig.a.test", "expiring", "DNS lookup of the name failed");

        await rig.RunAsync(TimeSpan.FromHours(2));
        Assert.Equal(["mail.a.test"], rig.OrdersFor("mail.a.test")[1].Names);
    }

    [Fact]
    public async Task A_domain_whose_name_servers_are_silent_holds_up_no_other()
    {
        await using var rig = await AcmeRig.StartAsync();
        var answered = new TaskCompletionSource();
        await rig.AddDomainAsync("a.test", "mail");
        rig.Dns.HoldUntil("mail.a.test", answered.Task);
        await rig.AddDomainAsync("b.test", "mail");
        var ordered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        rig.Ca.Fault = (resource, payload) =>
        {
            _ = payload.Contains("mail.b.test", StringComparison.Ordinal) && ordered.TrySetResult();
            return null;
        };

        await using var jobs = new JobRunner(rig.Clock, NullLogger.Instance).Start(rig.Get<AcmeService>().CreateJobs());
        await ordered.Task.WaitAsync(TimeSpan.FromSeconds(50), Token);

        await rig.AssertStateAsync("mail.a.test", "pending");
        answered.SetResult();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "full")]
    public async Task Orders_are_paced_and_renewals_go_before_new_domains(bool isPostgres)
    {
        await using var rig = await AcmeRig.StartAsync(isPostgres, "Acme:MaxOrders=2", "Acme:OrderWindow=01:00:00");
        for (var number = 0; number < 6; number++)
        {
            await rig.AddDomainAsync($"d{number}.test", "mail");
        }

        await rig.RunAsync();
        Assert.Equal(2, rig.Ca.Orders.Count(order => order.Certificate is not null));
        Assert.Contains("paced", (await rig.ListAsync()).Paused, StringComparison.Ordinal);
        Assert.True(await rig.Get<CertificateStore>().RequestAsync(
            new(0, AcmeRig.Host), isPaced: true, rig.Clock.Now, Token));

        await rig.RunAsync(TimeSpan.FromHours(4));
        Assert.Equal([AcmeRig.Host], rig.Ca.Orders[2].Names);
        Assert.Equal(8, rig.Ca.Orders.Count);
        Assert.All(
            rig.Ca.Orders.Zip(rig.Ca.Orders.Skip(2)),
            pair => Assert.True(pair.Second.At - pair.First.At >= TimeSpan.FromHours(1)));
        Assert.Empty((await rig.ListAsync(onlyStuck: true)).Items);
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(false, 2)]
    [InlineData(true, 2)]
    [Trait("Tier", "full")]
    public async Task Another_node_finishes_the_order_of_one_that_died_during_a_step(bool isPostgres, int stepsDone)
    {
        await using var rig = await AcmeRig.StartAsync(isPostgres);
        var worker = rig.Get<CertificateWorker>();
        for (var step = 0; step < stepsDone; step++)
        {
            await worker.WorkAsync((await worker.ClaimAsync(Token)).Row!, Token);
            rig.Clock.Now += TimeSpan.FromSeconds(2);
        }

        var row = (await worker.ClaimAsync(Token)).Row!;
        var unsaved = await rig.Get<CertificateSteps>().TakeAsync(row, Token);
        await rig.RestartAsync();
        await rig.RunAsync(CertificateWorker.ClaimDuration / 2);
        await rig.AssertStateAsync(AcmeRig.Host, "pending", "An order is open");

        await rig.RunAsync(CertificateWorker.ClaimDuration);
        Assert.True((await rig.ServedAsync(AcmeRig.Host)).MatchesHostname(AcmeRig.Host));
        Assert.Single(rig.Ca.Orders);
        Assert.False(await rig.Get<CertificateClaims>().FinishAsync(row, unsaved, rig.Clock.Now, Token));
    }

    [Fact]
    public async Task Another_directory_url_replaces_the_certificates_of_the_old_one()
    {
        await using var rig = await AcmeRig.StartAsync();
        await rig.RunAsync();
        await rig.RestartAsync();
        await rig.RunAsync();
        Assert.Single(rig.Ca.Orders);

        await rig.RestartAsync($"Acme:DirectoryUrl={MockCa.Url}?production", "Acme:KeyType=Rsa");
        await rig.RunAsync();

        Assert.Equal(2, rig.Ca.Requests.Count(request => request.Resource == "account"));
        Assert.Equal("RSA", (await rig.ServedAsync(AcmeRig.Host)).PublicKey.Oid.FriendlyName);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "full")]
    public async Task A_tenant_sees_only_its_domains_and_cannot_use_up_the_orders(bool isPostgres)
    {
        await using var rig = await AcmeRig.StartAsync(isPostgres);
        await rig.AddDomainAsync("bücher.test", "mail");
        await rig.AddDomainAsync("b.test", "mail");
        await rig.RunAsync();
        var tenant = new Caller(
            Role.TenantAdministrator, (await rig.Store.Tenants.FindAsync("bücher.test", Token))!.Id, "ann");
        var operations = rig.Get<CertificateOperations>();

        Assert.Equal("xn--bcher-kva.test", Assert.Single((await rig.ListAsync(tenant)).Items).Subject);
        Assert.Empty((await rig.ListAsync(tenant, onlyStuck: true)).Items);
        Assert.Equal(RefusalKind.NotFound, (await operations.RenewAsync(tenant, "mail.b.test", Token))?.Kind);
        Assert.Equal(RefusalKind.NotFound, (await operations.RenewAsync(tenant, AcmeRig.Host, Token))?.Kind);
        Assert.Equal(RefusalKind.Conflict, (await operations.RenewAsync(tenant, "Bücher.test", Token))?.Kind);

        await rig.RunAsync(CertificateOperations.TenantRenewalInterval);
        Assert.Null(await operations.RenewAsync(tenant, "mail.xn--bcher-kva.test.", Token));
        await rig.RunAsync();
        Assert.Equal(2, rig.OrdersFor("mail.xn--bcher-kva.test").Count);
        Assert.True((await rig.ServedAsync("mail.bücher.test")).MatchesHostname("mail.xn--bcher-kva.test"));

        var first = (await operations.ListAsync(Caller.Host, null, false, new(null, 2), Token)).Value!;
        var second = (await operations.ListAsync(Caller.Host, null, false, new(first.Next, 2), Token)).Value!;
        Assert.Equal(
            ["b.test", AcmeRig.Host, "xn--bcher-kva.test"],
            first.Items.Concat(second.Items).Select(one => one.Subject));
    }
}
