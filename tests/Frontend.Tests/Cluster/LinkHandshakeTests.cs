using System.Net.Sockets;
using System.Text;
using MailCluster.Cluster;
using MailCluster.Shared.Cluster;
using MailCluster.Testing;
using Microsoft.Extensions.Logging;
using Xunit;

namespace MailCluster.Frontend.Tests.Cluster;

/// <summary>
/// Tests how links reject a wrong party, whether it connects to the cluster port or answers at a peer's address.
/// </summary>
public sealed class LinkHandshakeTests
{
    private static readonly LinkOptions Eager = new()
    {
        HelloInterval = TimeSpan.FromMilliseconds(50),
        Settling = TimeSpan.Zero,
    };

    [Fact]
    public async Task Nodes_of_two_clusters_do_not_link_and_both_say_why()
    {
        await using var one = await LinkHost.StartAsync(1, options: Eager);
        await using var two = await LinkHost.StartAsync(2, options: Eager, cluster: "another");
        await FailsAsync(one, two, "cluster", "another cluster");
    }

    [Fact]
    public async Task Nodes_without_a_common_version_do_not_link_and_both_say_why()
    {
        await using var one = await LinkHost.StartAsync(1, options: Eager);
        await using var two = await LinkHost.StartAsync(2, options: Eager, oldest: 1, newest: 1);
        await FailsAsync(one, two, "version", "no protocol version in common");
    }

    [Fact]
    public async Task Adjacent_versions_negotiate_the_older_protocol()
    {
        await using var one = await LinkHost.StartAsync(1, options: Eager);
        await using var two = await LinkHost.StartAsync(2, options: Eager, newest: 4);
        await LinkHost.LinkAsync(one, two);
        Assert.Equal(["up 1.1 v3"], two.Heard.Events);
    }

    [Fact]
    public async Task A_stale_incarnation_is_refused_and_linked_once_the_table_is_read_again()
    {
        await using var one = await LinkHost.StartAsync(1, options: Eager);
        await using var two = await LinkHost.StartAsync(2, incarnation: 5, options: Eager);
        one.Links.Expect([two.Row with { Incarnation = new(4) }]);
        two.Links.Expect([one.Row]);
        await Until.TrueAsync(() => two.Figure("mailcluster.links.dial.failures", "incarnation") > 0);
        Assert.Empty(one.Heard.Events.Concat(two.Heard.Events));

        one.Links.Expect([two.Row]);
        await Until.TrueAsync(() => one.Links.IsUp(two.Peer) && two.Links.IsUp(one.Peer));
    }

    [Fact]
    public async Task A_node_that_is_not_in_the_table_yet_links_once_it_is()
    {
        await using var one = await LinkHost.StartAsync(1, options: Eager);
        await using var two = await LinkHost.StartAsync(2, options: Eager);
        two.Links.Expect([one.Row]);
        await Until.TrueAsync(() => one.Figure("mailcluster.links.handshakes.refused", "unknown_node") > 0);
        Assert.False(two.Links.IsUp(one.Peer));

        one.Links.Expect([two.Row]);
        await Until.TrueAsync(() => one.Links.IsUp(two.Peer) && two.Links.IsUp(one.Peer));
    }

    [Fact]
    public async Task An_unexpected_node_at_an_address_is_refused()
    {
        await using var three = await LinkHost.StartAsync(3, options: Eager);
        await using var two = await LinkHost.StartAsync(2, options: Eager);
        three.Links.Expect([two.Row]);
        two.Links.Expect([three.Row with { Id = new NodeId(1), Name = "node1" }]);
        await Until.TrueAsync(() => two.Figure("mailcluster.links.dial.failures", "incarnation") > 0);
        Assert.Empty(two.Heard.Events);
    }

    [Fact]
    public async Task An_unreachable_address_is_logged_with_advice_and_leaves_no_half_open_link()
    {
        // Node one can reach node two, but node two cannot connect back.
        await using var one = await LinkHost.StartAsync(
            1, options: Eager, address: FormattableString.Invariant($"127.0.0.1:{FreePort.Reserve()}"));
        await using var two = await LinkHost.StartAsync(2, options: Eager);
        one.Links.Expect([two.Row]);
        two.Links.Expect([one.Row]);
        await Until.TrueAsync(() => two.Figure("mailcluster.links.dial.failures", "unreachable") > 1
            && two.Figure("mailcluster.links.address.failures") > 0);
        Assert.Contains("Node.AdvertisedAddress", two.StatusOf(one).LastError, StringComparison.Ordinal);
        await two.WaitForLogAsync(LogLevel.Warning, "Node.AdvertisedAddress");
        Assert.Empty(one.Heard.Events.Concat(two.Heard.Events));
    }

    [Fact]
    public async Task Unknown_clients_on_the_port_neither_flood_the_log_nor_break_the_link()
    {
        await using var one = await LinkHost.StartAsync(1, options: Eager);
        await using var two = await LinkHost.StartAsync(2, options: Eager);
        await LinkHost.LinkAsync(one, two);
        var before = (await one.WarningsUpToNowAsync()).Length;
        for (var outsider = 0; outsider < 200; outsider++)
        {
            using var client = new TcpClient();
            await client.ConnectAsync("127.0.0.1", one.Port, TestContext.Current.CancellationToken);
            var text = outsider % 2 == 0 ? "GET / HTTP/1.1\r\nHost: x\r\n\r\n" : "\u007f\u007f\u007f\u007f\u007f";
            await client.GetStream().WriteAsync(Encoding.Latin1.GetBytes(text), TestContext.Current.CancellationToken);
        }

        Assert.True(two.TrySend(one.Peer, "still"));
        await Until.TrueAsync(() => one.Heard.Count("still") == 1);
        Assert.InRange((await one.WarningsUpToNowAsync()).Length - before, 0, 10);
    }

    private static async Task FailsAsync(LinkHost one, LinkHost two, string reason, string text)
    {
        one.Links.Expect([two.Row]);
        two.Links.Expect([one.Row]);
        await Until.TrueAsync(() => new[] { one, two }.All(host =>
            host.Figure("mailcluster.links.handshakes.refused", reason) > 0
                && host.Figure("mailcluster.links.dial.failures", reason) > 0));
        Assert.Empty(one.Heard.Events.Concat(two.Heard.Events));
        await one.WaitForLogAsync(LogLevel.Warning, text);
        await two.WaitForLogAsync(LogLevel.Warning, text);
    }
}
