using System.Net;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Policy;
using MailCluster.Remote.Routing;
using MailCluster.Testing.Dns;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace MailCluster.Remote.Tests.Dns;

public sealed class StsHttpSourceTests : IAsyncLifetime
{
    private const string Policy = "version: STSv1\nmode: enforce\nmx: a.test\nmax_age: 86400\n";

    private readonly LoopbackDns _dns = new();
    private readonly Measured _measured = new();
    private PolicyHost _host = null!;

    public async ValueTask InitializeAsync()
    {
        _host = await PolicyHost.StartAsync("mta-sts.example.test");
        _host.AnswerText(Policy);
        _dns.Add("mta-sts.example.test", "127.0.0.1");
    }

    public async ValueTask DisposeAsync()
    {
        await _host.DisposeAsync();
        await _dns.DisposeAsync();
        _measured.Dispose();
    }

    [Fact]
    public async Task The_policy_is_fetched_from_the_well_known_URL() =>
        Assert.Equal(Policy, await Source().FetchAsync("example.test"));

    [Theory]
    [InlineData("text/plain; charset=utf-8", 200, true)]
    [InlineData("Text/Plain", 200, true)]
    [InlineData("text/html", 200, false)]
    [InlineData("text/plain", 404, false)]
    [InlineData("text/plain", 206, false)]
    public async Task Only_plain_text_with_200_is_a_policy(string type, int status, bool expected)
    {
        _host.AnswerText(Policy, type, status);

        Assert.Equal(expected ? Policy : null, await Source().FetchAsync("example.test"));
    }

    [Fact]
    public async Task A_redirect_is_not_followed()
    {
        _host.Answer = context =>
        {
            context.Response.Redirect($"https://mta-sts.example.test:{_host.Port}/elsewhere");
            return Task.CompletedTask;
        };

        Assert.Null(await Source().FetchAsync("example.test"));
        Assert.Equal(1, _host.Requests);
    }

    [Theory]
    [InlineData(2048, true)]
    [InlineData(2049, false)]
    public async Task A_text_that_is_too_long_is_no_policy(int octets, bool expected)
    {
        _host.AnswerText(new string('x', octets));

        var text = await Source(Options() with { OctetsMax = 2048 }).FetchAsync("example.test");

        Assert.Equal(expected, text is not null);
    }

    [Fact]
    public async Task An_endless_response_times_out()
    {
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _host.Answer = async context =>
        {
            context.Response.ContentType = "text/plain";
            await context.Response.WriteAsync("version: ");
            asked.SetResult();
            await new TaskCompletionSource().Task.WaitAsync(context.RequestAborted);
        };
        var time = new FiredTime();

        var fetch = Source(time: time).FetchAsync("example.test");
        await asked.Task;
        Assert.False(fetch.IsCompleted);
        time.Fire();

        Assert.Null(await fetch);
    }

    [Fact]
    public async Task The_certificate_must_match_the_name_and_have_a_trusted_CA()
    {
        _dns.Add("mta-sts.other.test", "127.0.0.1");

        Assert.Null(await Source().FetchAsync("other.test"));
        Assert.Null(await Source(Options() with { Authorities = [] }).FetchAsync("example.test"));
        Assert.Equal(0, _host.Requests);
    }

    [Fact]
    public async Task A_policy_host_with_an_address_of_this_machine_is_not_asked()
    {
        Assert.Null(await Source(routes: new RouteOptions()).FetchAsync("example.test"));
        Assert.Equal(0, _host.Requests);
    }

    [Fact]
    public async Task A_policy_host_without_an_address_has_no_policy() =>
        Assert.Null(await Source().FetchAsync("gone.test"));

    /// <summary>A test cannot add a CA to the system, so it checks what the handshake is given.</summary>
    [Fact]
    public void Configured_authorities_are_trusted_in_addition_to_the_systems()
    {
        var tls = Source().TlsOptions();

        Assert.Equal(X509ChainTrustMode.System, tls.CertificateChainPolicy!.TrustMode);
        Assert.True(tls.RemoteCertificateValidationCallback!(this, null, null, SslPolicyErrors.None));
    }

    private StsOptions Options() => new()
    {
        Port = _host.Port, Authorities = [_host.Authority], Timeout = TimeSpan.FromSeconds(60),
    };

    private StsHttpSource Source(
        StsOptions? options = null, RouteOptions? routes = null, TimeProvider? time = null) => new(
        options ?? Options(),
        routes ?? new RouteOptions { AllowedNetworks = [IPNetwork.Parse("127.0.0.0/8")] },
        new DnsLookup(new DnsOptions { Servers = [_dns.EndPoint], Timeout = TimeSpan.FromSeconds(60) }, _measured.Dns,
            TimeProvider.System),
        time ?? TimeProvider.System);
}
