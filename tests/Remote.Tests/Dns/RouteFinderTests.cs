using System.Collections.Immutable;
using System.Net;
using MailCluster.Actors.Outbound;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Routing;
using MailCluster.Shared;
using MailCluster.Testing.Dns;
using Xunit;

namespace MailCluster.Remote.Tests.Dns;

public sealed class RouteFinderTests : IAsyncDisposable
{
    private readonly LoopbackDns _dns = new();
    private readonly Measured _measured = new();

    public async ValueTask DisposeAsync()
    {
        await _dns.DisposeAsync();
        _measured.Dispose();
    }

    [Fact]
    public async Task Exchangers_come_by_preference_with_their_addresses_and_port_25()
    {
        _dns.AddExchanger("example.test", 20, "b.test");
        _dns.AddExchanger("example.test", 10, "a.test");
        _dns.Add("a.test", "192.0.2.1");
        _dns.Add("b.test", "192.0.2.2");

        var hosts = await HostsAsync("example.test");

        Assert.Equal(["a.test", "b.test"], hosts.Select(static host => host.Name));
        Assert.Equal([25, 25], hosts.Select(static host => host.Port));
        Assert.Equal("192.0.2.1", Assert.Single(hosts[0].Addresses).ToString());
        Assert.All(hosts, static host => Assert.IsType<TlsDemand.Opportunistic>(host.Tls));
    }

    [Fact]
    public async Task MX_hosts_of_equal_preference_are_shuffled()
    {
        string[] equal = ["a.test", "b.test", "c.test"];
        _dns.AddExchanger("example.test", 5, "first.test");
        _dns.Add("first.test", "192.0.2.1");
        foreach (var name in equal)
        {
            _dns.AddExchanger("example.test", 10, name);
            _dns.Add(name, "192.0.2.1");
        }

        var finder = Finder(new RouteOptions(), new Random(TestSeed.Get(4711)));
        var same = Finder(new RouteOptions(), new Random(TestSeed.Get(4711)));
        HashSet<string> firsts = [];
        for (var i = 0; i < 40; i++)
        {
            var names = NamesOf(await FindAsync(finder, "example.test"));
            Assert.Equal(names, NamesOf(await FindAsync(same, "example.test")));
            Assert.Equal("first.test", names[0]);
            firsts.Add(names[1]);
        }

        Assert.Equal(equal, firsts.Order());
    }

    [Fact]
    public async Task A_null_MX_means_that_the_domain_accepts_no_mail()
    {
        _dns.AddExchanger("example.test", 0, "");

        await RefusedAsync("example.test", "5.1.10", "does not accept mail");
    }

    [Fact]
    public async Task A_null_MX_among_other_records_is_ignored()
    {
        _dns.AddExchanger("example.test", 0, "");
        _dns.AddExchanger("example.test", 10, "a.test");
        _dns.Add("a.test", "192.0.2.1");

        Assert.Equal(["a.test"], (await HostsAsync("example.test")).Select(static host => host.Name));
    }

    [Fact]
    public async Task Without_exchangers_the_domain_itself_is_the_host()
    {
        _dns.Add("example.test", "192.0.2.1");

        Assert.Equal("example.test", Assert.Single(await HostsAsync("example.test")).Name);
    }

    [Fact]
    public async Task A_domain_without_exchangers_and_addresses_takes_no_mail()
    {
        _dns.AddText("example.test", "nothing else");

        await RefusedAsync("example.test", "5.1.2", "no MX, A or AAAA");
    }

    [Fact]
    public async Task A_nonexistent_domain_is_a_permanent_failure() =>
        await RefusedAsync("other.test", "5.1.2", "does not exist");

    [Fact]
    public async Task Exchangers_without_addresses_are_passed_over_and_refused_when_there_are_no_others()
    {
        _dns.AddExchanger("half.test", 10, "gone.test");
        _dns.AddExchanger("half.test", 20, "a.test");
        _dns.AddExchanger("none.test", 10, "gone.test");
        _dns.Add("a.test", "192.0.2.1");

        Assert.Equal("a.test", Assert.Single(await HostsAsync("half.test")).Name);
        await RefusedAsync("none.test", "5.4.4", "no IP addresses");
    }

    [Theory]
    [InlineData("example.test")]
    [InlineData("a.test")]
    public async Task A_dns_failure_defers_the_mail(string failing)
    {
        _dns.AddExchanger("example.test", 10, "a.test");
        _dns.SetFault(failing, DnsFault.ServerFailure);

        var answer = await FindAsync(Finder(new RouteOptions()), "example.test");

        Assert.Equal("4.4.3", Assert.IsType<RouteAnswer.NotNow>(answer).Why.Status);
    }

    [Theory]
    [Trait("Requirement", "EX07-RFC-3974")]
    [InlineData(FamilyOrder.V6First, "2001:db8::1 192.0.2.1 2001:db8::2 192.0.2.2")]
    [InlineData(FamilyOrder.V4First, "192.0.2.1 2001:db8::1 192.0.2.2 2001:db8::2")]
    [InlineData(FamilyOrder.V4Only, "192.0.2.1 192.0.2.2 192.0.2.3")]
    [InlineData(FamilyOrder.V6Only, "2001:db8::1 2001:db8::2 2001:db8::3")]
    public async Task Both_ipv4_and_ipv6_addresses_are_tried(FamilyOrder families, string expected)
    {
        _dns.Add("example.test", "192.0.2.1", "192.0.2.2", "192.0.2.3", "2001:db8::1", "2001:db8::2", "2001:db8::3");

        var host = Assert.Single(await HostsAsync("example.test", new RouteOptions { Families = families }));

        Assert.Equal(expected, string.Join(' ', host.Addresses));
    }

    [Fact]
    public async Task No_more_hosts_are_looked_up_than_the_options_say()
    {
        for (var i = 0; i < 20; i++)
        {
            _dns.AddExchanger("example.test", i, $"h{i}.test");
            _dns.Add($"h{i}.test", "192.0.2.1");
        }

        var hosts = await HostsAsync("example.test", new RouteOptions { HostsMax = 3 });

        Assert.Equal(["h0.test", "h1.test", "h2.test"], hosts.Select(static host => host.Name));
        Assert.Equal(0, _dns.Questions("h3.test", DnsRecordType.A));
    }

    [Fact]
    public async Task Only_MX_hosts_preferred_over_this_server_get_mail()
    {
        _dns.AddExchanger("example.test", 10, "a.test");
        _dns.AddExchanger("example.test", 20, "mx.ours.test");
        _dns.AddExchanger("example.test", 20, "equal.test");
        _dns.AddExchanger("example.test", 30, "worse.test");
        _dns.AddExchanger("first.test", 10, "mx.ours.test");
        _dns.AddExchanger("first.test", 20, "a.test");
        foreach (var name in (string[])["a.test", "equal.test", "worse.test", "mx.ours.test"])
        {
            _dns.Add(name, "192.0.2.1");
        }

        var options = new RouteOptions { OwnNames = ["MX.ours.test"] };

        Assert.Equal(["a.test"], (await HostsAsync("example.test", options)).Select(static host => host.Name));
        await RefusedAsync("first.test", "5.4.6", "loops back", options);
    }

    [Fact]
    public async Task Our_own_address_is_recognized_under_another_name()
    {
        _dns.AddExchanger("example.test", 10, "a.test");
        _dns.AddExchanger("example.test", 20, "mail.customer.test");
        _dns.AddExchanger("example.test", 30, "worse.test");
        _dns.Add("a.test", "192.0.2.1");
        _dns.Add("mail.customer.test", "192.0.2.9");
        _dns.Add("worse.test", "192.0.2.2");
        var options = new RouteOptions { OwnAddresses = [IPAddress.Parse("192.0.2.9")] };

        Assert.Equal(["a.test"], (await HostsAsync("example.test", options)).Select(static host => host.Name));
        await RefusedAsync("mail.customer.test", "5.4.6", "loops back", options);
        await RefusedAsync("[192.0.2.9]", "5.4.6", "loops back", options);
    }

    [Theory]
    [InlineData("127.0.0.1", "loopback")]
    [InlineData("0.0.0.0", "unspecified")]
    [InlineData("169.254.169.254", "link-local")]
    [InlineData("224.0.0.1", "multicast")]
    [InlineData("255.255.255.255", "reserved")]
    [InlineData("10.1.2.3", "private")]
    [InlineData("172.31.0.1", "private")]
    [InlineData("192.168.1.1", "private")]
    [InlineData("100.64.0.1", "private")]
    [InlineData("::1", "loopback")]
    [InlineData("::", "unspecified")]
    [InlineData("fe80::1", "link-local")]
    [InlineData("ff02::1", "multicast")]
    [InlineData("fd00::1", "private")]
    [InlineData("::ffff:127.0.0.1", "127.0.0.1 (loopback)")]
    [InlineData("::127.0.0.1", "loopback")]
    [InlineData("64:ff9b::10.0.0.1", "private")]
    [InlineData("2002:7f00:1::", "loopback")]
    public async Task Special_purpose_addresses_are_excluded(string address, string kind)
    {
        _dns.Add("bad.test", address);
        _dns.Add("mixed.test", address, "192.0.2.1");

        await RefusedAsync("bad.test", "5.4.6", kind);
        await RefusedAsync(address.Contains(':') ? $"[IPv6:{address}]" : $"[{address}]", "5.4.6", kind);
        Assert.Equal("192.0.2.1", Assert.Single(Assert.Single(await HostsAsync("mixed.test")).Addresses).ToString());
    }

    [Fact]
    public async Task Special_networks_get_mail_when_the_options_allow_them()
    {
        _dns.Add("local.test", "127.0.0.2", "127.1.0.1", "::ffff:127.0.0.3");
        _dns.Add("private.test", "10.0.0.1");
        var some = new RouteOptions { AllowedNetworks = [IPNetwork.Parse("127.0.0.0/24")], ExchangerPort = 2525 };
        var inside = new RouteOptions { AllowsPrivateNetworks = true };

        var local = Assert.Single(await HostsAsync("local.test", some));

        Assert.Equal("127.0.0.3 127.0.0.2", string.Join(' ', local.Addresses));
        Assert.Equal(2525, local.Port);
        await RefusedAsync("private.test", "5.4.6", "private", some);
        Assert.Equal("10.0.0.1", string.Join(' ', Assert.Single(await HostsAsync("private.test", inside)).Addresses));
        await RefusedAsync("local.test", "5.4.6", "loopback", inside);
    }

    [Theory]
    [InlineData("[192.0.2.1]", "192.0.2.1")]
    [InlineData("[IPv6:2001:db8::1]", "2001:db8::1")]
    public async Task An_address_literal_is_its_own_host(string domain, string address)
    {
        var host = Assert.Single(await HostsAsync(domain));

        Assert.Equal((domain, address), (host.Name, Assert.Single(host.Addresses).ToString()));
        Assert.Equal(0, _measured["mailcluster.dns.lookups mx found"]);
    }

    [Theory]
    [InlineData("example.test", 0, "exact")]
    [InlineData("example.test", 7, "tenant")]
    [InlineData("a.example.test", 7, "below")]
    [InlineData("b.a.example.test", 0, "deeper")]
    [InlineData("other.test", 0, "all")]
    [InlineData("other.test", 7, "all-of-tenant")]
    [InlineData("[192.0.2.1]", 0, "all")]
    public async Task The_most_specific_route_wins_and_the_tenants_route_wins_a_tie(
        string domain, long tenant, string expected)
    {
        Route Of(string fits, long? of, string host) =>
            new(fits, of is { } id ? new TenantId(id) : null, [new SmartHost(host)]);
        var options = new RouteOptions
        {
            Routes =
            [
                Of("*", null, "all"), Of("*", 7, "all-of-tenant"), Of("*.example.test", null, "below"),
                Of("*.a.example.test", null, "deeper"), Of("Example.test", null, "exact"),
                Of("example.test", 7, "tenant"),
            ],
        };
        _dns.Add(expected, "192.0.2.1");

        var answer = await Finder(options).FindAsync(
            new QueueKey(domain, new TenantId(tenant)), TestContext.Current.CancellationToken);

        Assert.Equal([expected], NamesOf(answer));
    }

    [Fact]
    public async Task Relays_keep_their_order_and_configured_options()
    {
        var login = new RemoteLogin("user", "secret");
        var options = new RouteOptions
        {
            Routes =
            [
                new Route("*", null,
                [
                    new SmartHost("relay.test", 465, IsTlsFromStart: true, Login: login),
                    new SmartHost("127.0.0.1", 10_025, TlsDemand.Never.Instance),
                    new SmartHost("gone.test"),
                ]),
                new Route("direct.test", null, []),
            ],
        };
        _dns.Add("relay.test", "10.0.0.1");
        _dns.Add("direct.test", "192.0.2.1");

        var hosts = await HostsAsync("example.test", options);

        Assert.Equal([("relay.test", 465), ("127.0.0.1", 10_025)],
            hosts.Select(static host => (host.Name, host.Port)));
        Assert.Equal((login, true), (hosts[0].Login, hosts[0].IsTlsFromStart));
        Assert.Equal(["relay.test"], Assert.IsType<TlsDemand.Verified>(hosts[0].Tls).Names);
        Assert.IsType<TlsDemand.Never>(hosts[1].Tls);
        Assert.Equal("direct.test", Assert.Single(await HostsAsync("direct.test", options)).Name);
    }

    [Fact]
    public async Task Mail_waits_for_a_relay_that_dns_does_not_know()
    {
        var options = new RouteOptions { Routes = [new Route("*", null, [new SmartHost("gone.test")])] };

        var answer = await FindAsync(Finder(options), "example.test");

        Assert.Equal("4.4.3", Assert.IsType<RouteAnswer.NotNow>(answer).Why.Status);
    }

    private static ImmutableArray<string> NamesOf(RouteAnswer answer) =>
        [.. Assert.IsType<RouteAnswer.Hosts>(answer).InOrder.Select(static host => host.Name)];

    private static async Task<RouteAnswer> FindAsync(RouteFinder finder, string domain) =>
        await finder.FindAsync(new QueueKey(domain, new TenantId(0)), TestContext.Current.CancellationToken);

    private async Task<ImmutableArray<RemoteHost>> HostsAsync(string domain, RouteOptions? options = null) =>
        Assert.IsType<RouteAnswer.Hosts>(await FindAsync(Finder(options ?? new RouteOptions()), domain)).InOrder;

    private async Task RefusedAsync(string domain, string status, string reason, RouteOptions? options = null)
    {
        RemoteReply why = Assert.IsType<RouteAnswer.Never>(
            await FindAsync(Finder(options ?? new RouteOptions()), domain)).Why;
        Assert.Equal((0, status), (why.Code, why.Status));
        Assert.Contains(reason, why.Text, StringComparison.Ordinal);
    }

    private RouteFinder Finder(RouteOptions options, Random? random = null) => new(
        options,
        new DnsLookup(new DnsOptions { Servers = [_dns.EndPoint], Timeout = TimeSpan.FromSeconds(60) }, _measured.Dns,
            TimeProvider.System),
        policies: null, _measured.Dns, random ?? new Random(TestSeed.Get()));
}
