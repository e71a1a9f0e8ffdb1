using System.Diagnostics.Metrics;
using System.Globalization;
using MailCluster.Remote.Dns;
using MailCluster.Remote.Routing;
using MailCluster.Testing.Dns;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Domains;

public sealed class MxLocatorTests
{
    /// <summary>
    /// The rows include the loops of stalwart#1377 and OpenSMTPD#1190 (MX localhost), forwardemail#369 (our address
    /// under another name), mailcow#614 (backup MX) and dma#20 (the A record is ours, but the MX is not).
    /// </summary>
    [Theory]
    [InlineData("10 far.test", "Elsewhere")]
    [InlineData("10 far.test,20 mx.host.test", "Elsewhere")]
    [InlineData("10 broken.test,20 far.test", "Elsewhere")]
    [InlineData("10 MX.host.test,20 far.test", "Here")]
    [InlineData("10 far.test,10 mx.host.test", "Here")]
    [InlineData("10 vanity.test", "Here")]
    [InlineData("10 cname.test", "Here")]
    [InlineData("10 dangling.test,20 vanity.test", "Here")]
    [InlineData("", "Here")]
    [InlineData("0 ", "Nowhere")]
    [InlineData("10 loopback.test", "Nowhere")]
    [InlineData("10 dangling.test", "Nowhere")]
    [InlineData("10 broken.test", "Unknown")]
    [InlineData("10 broken.test,20 mx.host.test", "Unknown")]
    public async Task The_most_preferred_usable_hosts_decide(string records, string expected)
    {
        const string Domain = "xn--bcher-kva.test";
        await using var server = new LoopbackDns();
        await using var services = new ServiceCollection().AddMetrics().BuildServiceProvider();
        server.Add("mx.host.test", "192.0.2.1");
        server.Add("vanity.test", "192.0.2.1");
        server.Add(Domain, "192.0.2.1");
        server.AddAlias("cname.test", "mx.host.test");
        server.Add("far.test", "192.0.2.2");
        server.Add("loopback.test", "127.0.0.1");
        server.SetFault("broken.test", DnsFault.ServerFailure);
        foreach (var record in records.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            var fields = record.Split(' ');
            server.AddExchanger(Domain, int.Parse(fields[0], CultureInfo.InvariantCulture), fields[1]);
        }

        var dns = new DnsLookup(
            new() { Servers = [server.EndPoint] }, new(services.GetRequiredService<IMeterFactory>()),
            TimeProvider.System);

        var found = await new MxLocator(dns, new(), ["mx.host.test"], TimeProvider.System).FindAsync("bücher.test");

        Assert.Equal(expected, found.Location.ToString());
    }
}
