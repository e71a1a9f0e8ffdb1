using System.Collections.Immutable;
using System.Net;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Policy;
using MailCluster.Remote.Routing;
using MailCluster.Remote.Smtp;
using MailCluster.Shared;
using MailCluster.Testing.Dns;
using Xunit;

namespace MailCluster.Remote.Tests.Dns;

/// <summary>Tests which TLS requirements the route finder derives for MX hosts from a domain's DNS records.</summary>
public sealed class HostDemandsTests : IAsyncLifetime
{
    private static readonly byte[] Digest = [.. Enumerable.Range(0, 32).Select(static i => (byte)i)];

    private readonly LoopbackDns _dns = new();
    private readonly Measured _measured = new();
    private PolicyHost _host = null!;

    public async ValueTask InitializeAsync()
    {
        _host = await PolicyHost.StartAsync("mta-sts.example.test");
        _dns.Add("mta-sts.example.test", "127.0.0.1");
        _dns.AddExchanger("example.test", 10, "a.test");
        _dns.AddExchanger("example.test", 20, "b.test");
        _dns.Add("a.test", "192.0.2.1");
        _dns.Add("b.test", "192.0.2.2");
    }

    public async ValueTask DisposeAsync()
    {
        await _host.DisposeAsync();
        await _dns.DisposeAsync();
        _measured.Dispose();
    }

    [Fact]
    public async Task An_enforced_policy_excludes_unlisted_hosts_and_verifies_the_others()
    {
        SetPolicy("enforce", "b.test");

        var host = Assert.Single(await HostsAsync());

        Assert.Equal("b.test", host.Name);
        Assert.Equal(["b.test"], Assert.IsType<TlsDemand.Verified>(host.Tls).Names);
        Assert.Equal(1, _measured["mailcluster.dns.mta_sts enforced"]);
        Assert.Equal(1, _measured["mailcluster.dns.mta_sts left_out"]);
    }

    [Fact]
    public async Task Mail_waits_when_an_enforced_policy_names_no_exchanger()
    {
        SetPolicy("enforce", "c.test");

        Assert.Equal("4.7.5", Assert.IsType<RouteAnswer.NotNow>(await FindAsync()).Why.Status);
    }

    [Theory]
    [InlineData("testing", 1)]
    [InlineData("none", 0)]
    public async Task Unenforced_policies_change_nothing_and_testing_mode_is_counted(string mode, int counted)
    {
        SetPolicy(mode, "b.test");

        var hosts = await HostsAsync();

        Assert.Equal(["a.test", "b.test"], hosts.Select(static host => host.Name));
        Assert.All(hosts, static host => Assert.IsType<TlsDemand.Opportunistic>(host.Tls));
        Assert.Equal((counted, counted),
            (_measured["mailcluster.dns.mta_sts test_passed"], _measured["mailcluster.dns.mta_sts test_failed"]));
    }

    [Fact]
    public async Task Policies_can_be_switched_off()
    {
        SetPolicy("enforce", "b.test");

        Assert.Equal(2, (await HostsAsync(new RouteOptions { UsesMtaSts = false })).Length);
        Assert.Equal(0, _host.Requests);
    }

    [Fact]
    public async Task With_authentic_records_the_usable_tlsa_records_bind_the_certificate()
    {
        Sign("example.test", "a.test", "_25._tcp.a.test");
        _dns.AddTlsa("_25._tcp.a.test", 3, 1, 1, Digest);
        _dns.AddTlsa("_25._tcp.a.test", 1, 1, 1, Digest);
        _dns.AddTlsa("_25._tcp.a.test", 3, 1, 2, Digest);

        var hosts = await HostsAsync();

        var dane = Assert.IsType<TlsDemand.Dane>(hosts[0].Tls);
        var record = Assert.Single(dane.Records);
        Assert.Equal((3, 1, 1), (record.Usage, record.Selector, record.MatchingType));
        Assert.Equal(["a.test", "example.test"], dane.Names);
        Assert.IsType<TlsDemand.Opportunistic>(hosts[1].Tls);
        Assert.Equal(1, _measured["mailcluster.dns.dane usable"]);
    }

    /// <summary>See RFC 7672 §2.2.2, and §3.2.2 for the names.</summary>
    [Theory]
    [InlineData("host.test", "host.test")]
    [InlineData("alias.test", "alias.test")]
    [InlineData("none.test", null)]
    public async Task Tlsa_records_at_the_end_of_an_alias_go_before_those_at_its_name(string first, string? found)
    {
        _dns.AddExchanger("target.test", 5, "alias.test");
        _dns.AddAlias("example.test", "target.test");
        _dns.AddAlias("alias.test", "middle.test");
        _dns.AddAlias("middle.test", "host.test");
        _dns.Add("host.test", "192.0.2.3");
        Sign("example.test", "alias.test", "_25._tcp.alias.test", "_25._tcp.host.test");
        _dns.AddTlsa($"_25._tcp.{first}", 3, 1, 1, Digest);
        if (first == "host.test")
        {
            _dns.AddTlsa("_25._tcp.alias.test", 3, 1, 1, [.. Digest.Reverse()]);
        }

        var host = Assert.Single(await HostsAsync());

        Assert.Equal("alias.test", host.Name);
        if (found is null)
        {
            Assert.IsType<TlsDemand.Opportunistic>(host.Tls);
            return;
        }

        var dane = Assert.IsType<TlsDemand.Dane>(host.Tls);
        Assert.Equal([found, "example.test", "target.test"], dane.Names);
        Assert.Equal(Digest, Assert.Single(dane.Records).Association.ToArray());
        Assert.Equal(found, new CertificateCheck(dane, null, TimeProvider.System).OptionsFor(host.Name).TargetHost);
    }

    [Fact]
    public async Task Unusable_tlsa_records_ask_for_encryption_only()
    {
        Sign("example.test", "a.test", "_25._tcp.a.test");
        _dns.AddTlsa("_25._tcp.a.test", 0, 0, 1, Digest);

        Assert.IsType<TlsDemand.Encrypted>((await HostsAsync())[0].Tls);
    }

    [Theory]
    [InlineData("example.test")]
    [InlineData("a.test")]
    [InlineData("_25._tcp.a.test")]
    public async Task One_answer_that_is_not_authentic_makes_tlsa_records_worthless(string without)
    {
        Sign("example.test", "a.test", "_25._tcp.a.test");
        _dns.SetAuthentic(without, isAuthentic: false);
        _dns.AddTlsa("_25._tcp.a.test", 3, 1, 1, Digest);

        Assert.IsType<TlsDemand.Opportunistic>((await HostsAsync())[0].Tls);
    }

    [Fact]
    public async Task A_failed_tlsa_lookup_defers_mail_for_that_host()
    {
        Sign("example.test", "a.test", "b.test");
        _dns.SetFault("_25._tcp.a.test", DnsFault.ServerFailure);

        Assert.Equal("b.test", Assert.Single(await HostsAsync()).Name);
        _dns.SetFault("_25._tcp.b.test", DnsFault.ServerFailure);
        Assert.Equal("4.7.5", Assert.IsType<RouteAnswer.NotNow>(await FindAsync()).Why.Status);
    }

    [Fact]
    public async Task Dane_takes_precedence_over_MTA_STS_and_can_be_disabled()
    {
        Sign("example.test", "a.test", "_25._tcp.a.test");
        _dns.AddTlsa("_25._tcp.a.test", 2, 0, 1, Digest);
        SetPolicy("enforce", "b.test");

        var both = await HostsAsync();
        var policyOnly = await HostsAsync(new RouteOptions { UsesDane = false });

        Assert.IsType<TlsDemand.Dane>(both[0].Tls);
        Assert.IsType<TlsDemand.Verified>(both[1].Tls);
        Assert.Equal("b.test", Assert.Single(policyOnly).Name);
    }

    [Fact]
    public async Task The_name_of_an_exchanger_is_trusted_when_its_record_is_signed()
    {
        Assert.False((await HostsAsync())[0].IsNameTrusted);
        Sign("example.test");
        Assert.True((await HostsAsync())[0].IsNameTrusted);
    }

    [Theory]
    [InlineData("b.test")]
    [InlineData("c.test")]
    public async Task All_exchangers_stay_known_for_mail_that_may_ignore_the_policy(string named)
    {
        Assert.Null((await FindAsync()).WithoutPolicies);
        SetPolicy("enforce", named);

        var hosts = (await FindAsync()).WithoutPolicies!.InOrder;

        Assert.Equal(["a.test", "b.test"], hosts.Select(static host => host.Name));
        Assert.All(hosts, static host => Assert.IsType<TlsDemand.Opportunistic>(host.Tls));
    }

    private void Sign(params string[] names) => Array.ForEach(names, name => _dns.SetAuthentic(name));

    private void SetPolicy(string mode, string exchanger)
    {
        _dns.AddText("_mta-sts.example.test", "v=STSv1; id=1;");
        _host.AnswerText($"version: STSv1\nmode: {mode}\nmx: {exchanger}\nmax_age: 86400\n");
    }

    private async Task<ImmutableArray<RemoteHost>> HostsAsync(RouteOptions? options = null) =>
        Assert.IsType<RouteAnswer.Hosts>(await FindAsync(options)).InOrder;

    private async Task<RouteAnswer> FindAsync(RouteOptions? options = null)
    {
        options = (options ?? new RouteOptions()) with { AllowedNetworks = [IPNetwork.Parse("127.0.0.0/8")] };
        var time = TimeProvider.System;
        var dns = new DnsLookup(
            new DnsOptions { Servers = [_dns.EndPoint], Timeout = TimeSpan.FromSeconds(60) }, _measured.Dns, time);
        var sts = new StsOptions
        {
            Port = _host.Port, Authorities = [_host.Authority], Timeout = TimeSpan.FromSeconds(60),
        };
        var policies = new StsPolicies(
            sts, dns, new StsHttpSource(sts, options, dns, time), new SavedPolicies(), _measured.Dns, time);
        return await new RouteFinder(options, dns, policies, _measured.Dns, new Random(TestSeed.Get())).FindAsync(
            new QueueKey("example.test", new TenantId(0)), TestContext.Current.CancellationToken);
    }
}
