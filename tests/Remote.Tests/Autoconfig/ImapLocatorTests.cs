using System.Net;
using MailCluster.Remote.Autoconfig;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Policy;
using MailCluster.Remote.Routing;
using MailCluster.Remote.Tests.Dns;
using MailCluster.Testing.Dns;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace MailCluster.Remote.Tests.Autoconfig;

/// <summary>Finds servers with a DNS server and a web server on loopback.</summary>
public sealed class ImapLocatorTests : IAsyncLifetime
{
    private const string Address = "ann+old@old.test";
    private const string OwnName = "mail.host.test";
    private const string WellKnown = "/.well-known/autoconfig/mail/config-v1.1.xml";

    private readonly LoopbackDns _dns = new();
    private readonly Measured _measured = new();
    private PolicyHost _web = null!;

    public async ValueTask InitializeAsync()
    {
        _web = await PolicyHost.StartAsync("autoconfig.old.test", "old.test");
        _dns.Add("autoconfig.old.test", "127.0.0.1");
        _dns.Add("old.test", "127.0.0.1");
    }

    public async ValueTask DisposeAsync()
    {
        await _web.DisposeAsync();
        await _dns.DisposeAsync();
        _measured.Dispose();
    }

    [Theory]
    [InlineData("/mail/config-v1.1.xml")]
    [InlineData(WellKnown)]
    public async Task Autoconfig_gives_the_server_and_the_login_name(string path)
    {
        Serve(path, "\n" + Document(
            Server("pop3", "pop.old.test", 995, "SSL"), Server("imap", "second.old.test", 143, "STARTTLS"),
            Server("imap", "IMAP.%EMAILDOMAIN%.", 993, "SSL")));

        var found = await FindAsync();

        Assert.Equal(("imap.old.test", 993, false), (found!.Host, found.Port, found.NeedsConfirmation));
        Assert.Equal("ann+old", found.LoginOf(Address));
    }

    [Theory]
    [InlineData("imap.old.test", 143, "plain")]
    [InlineData("imap.old.test", 143, "SSL")]
    [InlineData("imap.old.test", 0, "SSL")]
    [InlineData("not a name", 993, "SSL")]
    [InlineData("", 993, "SSL")]
    public async Task A_server_without_TLS_or_a_valid_name_is_ignored(string host, int port, string security)
    {
        Serve(WellKnown, Document(Server("imap", host, port, security)));

        Assert.Null(await FindAsync());
    }

    [Theory]
    [InlineData("<html><body>Parked domain", 0)]
    [InlineData("<!DOCTYPE a [<!ENTITY b 'c'>]><clientConfig/>", 0)]
    [InlineData(null, 64 * 1024)]
    public async Task An_invalid_or_oversized_document_leaves_the_SRV_record(string? text, int padding)
    {
        Serve(WellKnown, (text ?? Document(Server("imap", "web.old.test", 993, "SSL"))) + new string(' ', padding));
        _dns.AddService("_imap._tcp.old.test", 0, 1, 143, "imap.old.test");
        _dns.Add("imap.old.test", "127.0.0.1");

        Assert.Equal(new LocatedServer("imap.old.test", 143), await FindAsync());
    }

    [Theory]
    [InlineData("imap.old.test", false)]
    [InlineData("old.test", false)]
    [InlineData("imap.provider.test", true)]
    [InlineData("bold.test", true)]
    public async Task An_SRV_target_outside_the_domain_needs_confirmation(string target, bool expected)
    {
        _dns.AddService("_imaps._tcp.old.test", 20, 1, 993, "spare.old.test");
        _dns.AddService("_imaps._tcp.old.test", 10, 1, 993, target);
        _dns.AddService("_imap._tcp.old.test", 0, 1, 143, "plain.old.test");
        foreach (var host in (string[])[target, "spare.old.test", "plain.old.test"])
        {
            _dns.Add(host, "127.0.0.1");
        }

        Assert.Equal(new LocatedServer(target, 993) { NeedsConfirmation = expected }, await FindAsync());
    }

    /// <summary>Kubernetes publishes such a record for each service with a port "imaps".</summary>
    [Theory]
    [InlineData("node-0.old.test")]
    [InlineData("unknown.old.test")]
    public async Task An_SRV_target_without_an_allowed_address_is_not_revealed(string target)
    {
        _dns.Add("node-0.old.test", "127.0.0.1");
        _dns.AddService("_imaps._tcp.old.test", 0, 1, 993, target);

        Assert.Null(await FindAsync(allowsLoopback: false));
    }

    [Fact]
    public async Task Records_that_already_lead_to_this_host_are_skipped()
    {
        Serve(WellKnown, Document(Server("imap", OwnName, 993, "SSL")));
        _dns.Add(OwnName, "127.0.0.1");
        _dns.AddAlias("imap.old.test", OwnName);
        _dns.AddService("_imaps._tcp.old.test", 0, 1, 993, "imap.old.test");
        Assert.Null(await FindAsync());

        _dns.AddService("_imap._tcp.old.test", 0, 1, 143, "former.old.test");
        _dns.Add("former.old.test", "127.0.0.1");
        Assert.Equal("former.old.test", (await FindAsync())?.Host);
    }

    [Theory]
    [InlineData("aspmx.l.google.com", "imap.gmail.com")]
    [InlineData("mx01.mail.icloud.com", "imap.mail.me.com")]
    [InlineData("old-test.mail.protection.outlook.com", "outlook.office365.com")]
    [InlineData("mx.notgoogle.com", "web.old.test")]
    public async Task The_MX_record_of_a_known_provider_comes_before_autoconfig(string exchanger, string expected)
    {
        Serve(WellKnown, Document(Server("imap", "web.old.test", 993, "SSL")));
        _dns.AddExchanger("old.test", 10, exchanger);

        Assert.Equal(expected, (await FindAsync())?.Host);
    }

    [Theory]
    [InlineData("https", "imap.old.test")]
    [InlineData("http", null)]
    public async Task Only_a_redirect_to_HTTPS_is_followed(string scheme, string? expected)
    {
        _web.Answer = context =>
        {
            if (context.Request.Path == "/moved")
            {
                return context.Response.WriteAsync(Document(Server("imap", "imap.old.test", 993, "SSL")));
            }

            context.Response.Redirect($"{scheme}://old.test:{_web.Port}/moved");
            return Task.CompletedTask;
        };

        Assert.Equal(expected, (await FindAsync())?.Host);
        Assert.True(expected is not null || _web.Requests == 2);
    }

    [Fact]
    public async Task A_web_server_with_an_internal_address_or_an_unknown_CA_gets_no_request()
    {
        Serve(WellKnown, Document(Server("imap", "imap.old.test", 993, "SSL")));

        Assert.Null(await FindAsync(allowsLoopback: false));
        Assert.Null(await FindAsync(isTrusted: false));
        Assert.Equal(0, _web.Requests);
    }

    [Fact]
    public async Task A_stalling_web_server_ends_the_search_at_the_timeout()
    {
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _web.Answer = async context =>
        {
            await context.Response.WriteAsync("<clientConfig>");
            asked.TrySetResult();
            await new TaskCompletionSource().Task.WaitAsync(context.RequestAborted);
        };
        var time = new FiredTime();

        var search = FindAsync(time: time);
        await asked.Task;
        Assert.False(search.IsCompleted);
        time.Fire();

        Assert.Null(await search);
    }

    private static string Server(string type, string host, int port, string security) => $"""
        <incomingServer type="{type}"><hostname>{host}</hostname><port>{port}</port>
        <socketType>{security}</socketType><username>%EMAILLOCALPART%</username></incomingServer>
        """;

    private static string Document(params string[] servers) =>
        $"""<?xml version="1.0"?><clientConfig><emailProvider>{string.Concat(servers)}</emailProvider></clientConfig>""";

    /// <summary>Like real servers, it refuses a request whose address is missing or not escaped.</summary>
    private void Serve(string path, string document) => _web.Answer = context =>
    {
        var isRight = context.Request.Path == path && context.Request.Query["emailaddress"] == Address;
        context.Response.StatusCode = isRight ? 200 : 404;
        return context.Response.WriteAsync(document);
    };

    private Task<LocatedServer?> FindAsync(bool allowsLoopback = true, bool isTrusted = true, TimeProvider? time = null)
    {
        var lookup = new DnsLookup(
            new DnsOptions { Servers = [_dns.EndPoint], Timeout = TimeSpan.FromMinutes(1) }, _measured.Dns,
            TimeProvider.System);
        var routes = new RouteOptions();
        var options = new Guarded
        {
            AllowedNetworks = allowsLoopback ? [IPNetwork.Parse("127.0.0.0/8")] : [], Timeout = TimeSpan.FromMinutes(1),
        };
        var trust = new StsHttpSource(
            new() { Authorities = isTrusted ? [_web.Authority] : [] }, routes, lookup, TimeProvider.System);
        var guard = new GuardedHttp(options, routes, lookup, trust, time ?? TimeProvider.System);
        return new ImapLocator(guard, lookup, [OwnName]) { HttpsPort = _web.Port }
            .FindAsync(Address, TestContext.Current.CancellationToken);
    }

    private sealed record Guarded : GuardOptions;
}
