using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Akka.Configuration;
using Google.Protobuf.WellKnownTypes;
using MailCluster.Actors;
using MailCluster.Actors.Runtime;
using MailCluster.Frontend.Cluster;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Frontend.Tests.Cluster;

/// <summary>Tests the transport under the links, as seen by a peer node and by unrelated clients.</summary>
public sealed class LinkTransportTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(20);

    /// <summary>
    /// Nodes of the previous version use Akka's transport, and share the cluster during a rolling upgrade.
    /// </summary>
    [Fact]
    public async Task It_speaks_with_Akkas_own_transport_both_ways()
    {
        await using var one = await LinkHost.StartAsync(1);
        var port = LinkHost.FreePort();
        var settings = ConfigurationFactory.ParseString(
            $$"""
            akka.remote {
              enabled-transports = ["akka.remote.dot-netty.tcp"]
              dot-netty.tcp { hostname = "127.0.0.1", port = {{port}}, maximum-frame-size = 256000b }
            }
            """).WithFallback(ClusterSettings.Of(new(new(2), new(1)), TimeSpan.FromSeconds(2.5)));
        var node = new NodeSetup(TimeProvider.System, NullLoggerFactory.Instance, new ActorsMetrics(null));
        var other = await Task.Run(() => NodeActors.Create(ClusterAddress.System, node, settings));
        try
        {
            // The request and the reply each travel on a connection that their sender opened.
            var hub = await other.ActorSelection($"akka.tcp://mailcluster@127.0.0.1:{one.Port}/user/{LinkHub.Name}")
                .ResolveOne(Patience, TestContext.Current.CancellationToken);
            Assert.Equal(one.Port, hub.Path.Address.Port);
        }
        finally
        {
            await other.Terminate();
        }
    }

    [Fact]
    public async Task Large_and_small_frames_arrive_whole_and_in_order()
    {
        await using var one = await LinkHost.StartAsync(1);
        await using var two = await LinkHost.StartAsync(2);
        await LinkHost.LinkAsync(one, two);
        string[] sent = [.. Enumerable.Range(0, 300).Select(
            number => FormattableString.Invariant($"{number}{new string('x', number % 7 == 0 ? 60_000 : number)}"))];
        foreach (var text in sent)
        {
            await LinkHost.UntilAsync(() => one.Links.TrySend(two.Peer, new StringValue { Value = text }));
        }

        await LinkHost.UntilAsync(() => two.Heard.Count(sent[^1]) == 1);
        Assert.Equal(sent, two.Heard.Events.Skip(1));
    }

    [Theory]
    [InlineData(256_001)]
    [InlineData(int.MaxValue)]
    [InlineData(-1)]
    public async Task A_frame_that_is_too_long_is_not_waited_for(int length)
    {
        await using var one = await LinkHost.StartAsync(1);
        using var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, one.Port, TestContext.Current.CancellationToken);
        var octets = new byte[4];
        BinaryPrimitives.WriteInt32LittleEndian(octets, length);
        await client.GetStream().WriteAsync(octets, TestContext.Current.CancellationToken);
        Assert.Equal(0, await client.GetStream().ReadAsync(octets, TestContext.Current.CancellationToken));
        await LinkHost.UntilAsync(() => one.Figure("mailcluster.links.handshakes.refused", "not_a_node") == 1);
    }

    [Fact]
    public async Task Connections_that_say_nothing_are_bounded_in_number_and_time()
    {
        await using var patient = await LinkHost.StartAsync(
            1, options: new() { InboundMax = 2 }, settings: "akka.remote.handshake-timeout = 10m");
        using var first = await ConnectAsync(patient);
        using var second = await ConnectAsync(patient);
        using var third = await ConnectAsync(patient);
        await UntilClosedAsync(third);
        Assert.All([first, second], client => Assert.False(client.Client.Poll(0, SelectMode.SelectRead)));

        await using var hasty = await LinkHost.StartAsync(2, settings: "akka.remote.handshake-timeout = 200ms");
        using var silent = await ConnectAsync(hasty);
        await UntilClosedAsync(silent);
    }

    private static async Task<TcpClient> ConnectAsync(LinkHost host)
    {
        var client = new TcpClient();
        await client.ConnectAsync(IPAddress.Loopback, host.Port, TestContext.Current.CancellationToken);
        return client;
    }

    private static Task UntilClosedAsync(TcpClient client) => client.GetStream()
        .CopyToAsync(Stream.Null, TestContext.Current.CancellationToken)
        .WaitAsync(Patience, TestContext.Current.CancellationToken);
}
