using System.Net;
using System.Net.Sockets;
using MailCluster.LoadTest.Clients;
using MailCluster.LoadTest.Scenarios;
using Xunit;

namespace MailCluster.LoadTest.Tests;

public sealed class HostNameTests
{
    private static readonly Scenario Named = ScenarioFile.Parse("""
        {
          "duration": "1s", "clients": [{ "kind": "idle" }],
          "targets": [{ "smtp": "mail.test.:25", "imaps": "mail.test.:993", "pop3": "127.0.0.9:110" }]
        }
        """, "test");

    [Fact]
    public async Task Each_IPv4_address_of_a_name_becomes_a_target_that_sends_the_name_in_TLS()
    {
        var lookups = 0;
        Task<IPAddress[]> Lookup(string host, CancellationToken cancellationToken)
        {
            lookups++;
            IPAddress[] addresses = [IPAddress.IPv6Loopback, IPAddress.Parse("127.0.0.2"), IPAddress.Loopback];
            return Task.FromResult(addresses);
        }

        var targets = await HostNames.ResolveAsync(Named.Targets, Lookup, TestContext.Current.CancellationToken);

        Assert.Equal(
            ["127.0.0.1:25 127.0.0.1:993 127.0.0.9:110", "127.0.0.2:25 127.0.0.2:993 127.0.0.9:110"],
            targets.Select(target => $"{target.Smtp} {target.Imaps} {target.Pop3}"));
        Assert.Equal(1, lookups);
        var addresses = new TargetAddresses(targets[1]);
        Assert.Equal("mail.test", addresses.TlsFor("imaps", RunContext.TlsOptions()).TargetHost);
        Assert.Equal("load.invalid", addresses.TlsFor("pop3", RunContext.TlsOptions()).TargetHost);
    }

    [Fact]
    public async Task An_unknown_name_is_named_before_the_run()
    {
        var fault = await Assert.ThrowsAsync<LoadFaultException>(() => HostNames.ResolveAsync(
            Named.Targets, (_, _) => throw new SocketException((int)SocketError.HostNotFound),
            TestContext.Current.CancellationToken));
        Assert.Contains("the name mail.test. cannot be resolved", fault.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("mail.test")]
    [InlineData("mail.test:0")]
    [InlineData("mail.test:65536")]
    [InlineData("smtp://mail.test:25")]
    [InlineData("mail test:25")]
    [InlineData("127.0.0.256:25")]
    [InlineData(":25")]
    public void Text_that_is_not_a_name_and_a_port_is_refused(string text) => Assert.Null(HostNames.Parse(text));
}
