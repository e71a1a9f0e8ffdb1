using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using MailCluster.Actors.Cluster;
using MailCluster.Frontend.Cluster;
using MailCluster.Shared.Cluster;
using Microsoft.Extensions.Logging;
using Xunit;

namespace MailCluster.Frontend.Tests.Cluster;

/// <summary>Tests links over real TCP, with all nodes in the test process.</summary>
[Collection(nameof(Alone))]
public sealed class NodeLinksTests
{
    /// <summary>
    /// Akka.Remote closes a connection after 2 s of silence. Akka.Cluster marks a member unreachable sooner.
    /// </summary>
    private const string Impatient =
        """
        akka.remote.transport-failure-detector { heartbeat-interval = 100ms, acceptable-heartbeat-pause = 1900ms }
        akka.cluster.failure-detector { heartbeat-interval = 100ms, acceptable-heartbeat-pause = 200ms, threshold = 1 }
        """;

    private static readonly LinkOptions Eager = new() { HelloInterval = TimeSpan.FromMilliseconds(100) };

    [Fact]
    public async Task Three_nodes_have_one_link_per_pair()
    {
        await using var one = await LinkHost.StartAsync(1);
        await using var two = await LinkHost.StartAsync(2);
        await using var three = await LinkHost.StartAsync(3);

        await LinkHost.LinkAsync(one, two, three);

        Assert.Equal(["up 2.1 v2", "up 3.1 v2"], one.Heard.Events.Order());
        Assert.Equal(["up 1.1 v2", "up 3.1 v2"], two.Heard.Events.Order());
        Assert.Equal(["up 1.1 v2", "up 2.1 v2"], three.Heard.Events.Order());
        Assert.All(new[] { one, two, three }, host => Assert.Equal(2, host.Figure("mailcluster.links.up")));
        Assert.All(one.Links.Status, status =>
        {
            Assert.NotNull(status.UpSince);
            Assert.Equal(2, status.WireVersion);
        });
    }

    [Fact]
    public async Task Frames_of_many_senders_arrive_in_each_ones_order_and_none_is_lost_both_ways()
    {
        const int senders = 8;
        const int each = 5_000;
        await using var one = await LinkHost.StartAsync(1);
        await using var two = await LinkHost.StartAsync(2);
        var faults = 0;
        foreach (var host in new[] { one, two })
        {
            var next = new int[senders];
            host.Heard.OnFrame = (_, frame) =>
            {
                var value = UInt64Value.Parser.ParseFrom(frame.Span).Value;
                var sender = (int)(value % senders);
                if (next[sender]++ != (int)(value / senders))
                {
                    Interlocked.Increment(ref faults);
                }
            };
        }

        await LinkHost.LinkAsync(one, two);
        await Task.WhenAll(new[] { (one, two), (two, one) }.SelectMany(pair => Enumerable.Range(0, senders).Select(
            sender => Task.Run(async () =>
            {
                for (var number = 0; number < each; number++)
                {
                    var frame = new UInt64Value { Value = ((ulong)number * senders) + (ulong)sender };
                    while (!pair.Item1.Links.TrySend(pair.Item2.Peer, frame))
                    {
                        await Task.Yield();
                    }
                }
            }))));

        await LinkHost.UntilAsync(() => one.Heard.Frames == senders * each && two.Heard.Frames == senders * each);
        Assert.Equal(0, faults);
        Assert.Equal(0, one.Heard.Overlaps + two.Heard.Overlaps);
        Assert.Equal(senders * each, one.Figure("mailcluster.links.frames.sent", "asks"));
        Assert.Equal(senders * each, one.Figure("mailcluster.links.frames.received", "asks"));
        Assert.True(one.Figure("mailcluster.links.octets.received", "asks") > senders * each * 2);
    }

    [Fact]
    public async Task Frames_of_every_size_up_to_the_limit_arrive_whole_and_a_larger_one_is_not_taken()
    {
        await using var one = await LinkHost.StartAsync(1);
        await using var two = await LinkHost.StartAsync(2);
        var heard = new List<byte[]>();
        one.Heard.OnFrame = (_, frame) => heard.Add(frame.ToArray());
        await LinkHost.LinkAsync(one, two);

        // From 16 KiB on, a serialized BytesValue is a 4-byte prefix plus its content.
        int[] sizes = [0, 1, 4090, 4091, 4092, 16_379, 16_380, 16_384, 40_000, LinkFrames.OctetsMax - 4];
        var random = new Random(7);
        var sent = sizes.Select(size =>
        {
            var octets = new byte[size];
            random.NextBytes(octets);
            return new BytesValue { Value = ByteString.CopyFrom(octets) };
        }).ToList();
        foreach (var frame in sent)
        {
            Assert.True(two.Links.TrySend(one.Peer, frame));
        }

        Assert.Equal(LinkFrames.OctetsMax, sent[^1].CalculateSize());
        Assert.False(two.Links.TrySend(
            one.Peer, new BytesValue { Value = ByteString.CopyFrom(new byte[LinkFrames.OctetsMax - 3]) }));
        await LinkHost.UntilAsync(() => one.Heard.Frames == sizes.Length);
        Assert.Equal(sent.Select(frame => frame.ToByteArray()), heard);
        Assert.Equal(1, two.Figure("mailcluster.links.frames.refused", "too_long"));
    }

    [Fact]
    public async Task A_cut_link_is_down_once_on_each_side_and_comes_back_by_itself()
    {
        var port = LinkHost.FreePort();
        await using var cable = new Cable(port);
        await using var one = await LinkHost.StartAsync(1, options: Eager, port: port, address: cable.Address);
        await using var two = await LinkHost.StartAsync(2, options: Eager);
        await LinkHost.LinkAsync(one, two);

        for (var round = 1; round <= 3; round++)
        {
            cable.Cut();
            await LinkHost.UntilAsync(() => one.Heard.Count("down 2.1") >= round && two.Heard.Count("down 1.1") >= round
                && one.Links.IsUp(two.Peer) && two.Links.TrySend(
                    one.Peer, new StringValue { Value = FormattableString.Invariant($"round {round}") }));
            await LinkHost.UntilAsync(() => one.Heard.Count(FormattableString.Invariant($"round {round}")) == 1);
        }

        // Up and down events must alternate, and frames may arrive only while the link is up.
        foreach (var host in new[] { one, two })
        {
            var isUp = false;
            foreach (var heard in host.Heard.Events)
            {
                Assert.Equal(!heard.StartsWith("up", StringComparison.Ordinal), isUp);
                isUp = !heard.StartsWith("down", StringComparison.Ordinal);
            }

            Assert.Equal(1, host.Figure("mailcluster.links.up"));
        }

        Assert.True(two.Figure("mailcluster.links.reconnects") >= 3);
    }

    [Fact]
    public async Task A_peer_that_says_nothing_any_more_is_dropped_and_linked_again_when_it_does()
    {
        var port = LinkHost.FreePort();
        await using var cable = new Cable(port);
        await using var one = await LinkHost.StartAsync(1, settings: Impatient, port: port, address: cable.Address);
        await using var two = await LinkHost.StartAsync(2, settings: Impatient);
        await LinkHost.LinkAsync(one, two);
        await LinkHost.FormClusterAsync(one, two);

        cable.Freeze();
        await LinkHost.UntilAsync(() => one.Heard.Count("down 2.1") >= 1 && two.Heard.Count("down 1.1") >= 1);
        Assert.False(two.Links.TrySend(one.Peer, new StringValue()));
        Assert.True(one.Figure("mailcluster.links.ended", "silent") > 0);
        Assert.Equal([two.Peer], one.Links.Silent);

        cable.Thaw();
        await LinkHost.UntilAsync(
            () => one.Links.IsUp(two.Peer) && two.Links.IsUp(one.Peer) && one.Links.Silent.IsEmpty);
    }

    [Fact]
    public async Task An_idle_link_stays_up_by_pings_and_no_listener_hears_them()
    {
        var port = LinkHost.FreePort();
        await using var cable = new Cable(port);
        await using var one = await LinkHost.StartAsync(1, settings: Impatient, port: port, address: cable.Address);
        await using var two = await LinkHost.StartAsync(2, settings: Impatient);
        await LinkHost.LinkAsync(one, two);

        // Akka pings ten times a second each way. 80 pings take longer than the idle timeout.
        var before = cable.Passed;
        await LinkHost.UntilAsync(() => cable.Passed > before + 80);

        Assert.Equal(0, one.Heard.Frames + two.Heard.Frames);
        Assert.Equal(["up 2.1 v2"], one.Heard.Events);
        Assert.Equal(["up 1.1 v2"], two.Heard.Events);
    }

    [Fact]
    public async Task A_slow_reader_stops_its_sender_at_the_bound_and_costs_no_more_memory()
    {
        var options = new LinkOptions { WaitingOctetsMax = 1024 * 1024 };
        await using var one = await LinkHost.StartAsync(1, options: options);
        await using var two = await LinkHost.StartAsync(2, options: options);
        using var gate = new ManualResetEventSlim();
        one.Heard.OnFrame = (_, _) => gate.Wait(TimeSpan.FromMinutes(1));
        await LinkHost.LinkAsync(one, two);

        var frame = new BytesValue { Value = ByteString.CopyFrom(new byte[8000]) };
        long accepted = 0;
        var before = GC.GetTotalMemory(forceFullCollection: true);
        await LinkHost.UntilAsync(() =>
        {
            while (two.Links.TrySend(one.Peer, frame))
            {
                accepted++;
            }

            return two.Figure("mailcluster.links.frames.refused", "full") > 100;
        });

        Assert.InRange(accepted * 8000, 1024 * 1024 - 16_000, 32 * 1024 * 1024);
        Assert.True(GC.GetTotalMemory(forceFullCollection: true) - before < 16 * 1024 * 1024);
        Assert.True(two.Links.IsUp(one.Peer), "Back-pressure is no failure.");
        gate.Set();
        await LinkHost.UntilAsync(() => one.Heard.Frames == accepted);
        await LinkHost.UntilAsync(() => two.Links.TrySend(one.Peer, frame));
    }

    [Fact]
    public async Task Asks_overtake_bulk_that_waits()
    {
        var options = new LinkOptions { WaitingOctetsMax = 16 * 1024 * 1024 };
        await using var one = await LinkHost.StartAsync(1, options: options);
        await using var two = await LinkHost.StartAsync(2, options: options);
        using var gate = new SemaphoreSlim(0);
        var (bulk, before) = (0, -1);
        one.Heard.OnFrame = (_, frame) =>
        {
            if (frame.Length > 100)
            {
                // Block the reader until the sender has queued everything.
                Assert.True(bulk > 0 || gate.Wait(TimeSpan.FromMinutes(1)));
                bulk++;
            }
            else
            {
                before = bulk;
            }
        };
        await LinkHost.LinkAsync(one, two);

        var part = new BytesValue { Value = ByteString.CopyFrom(new byte[32_000]) };
        const int parts = 500;
        for (var sent = 0; sent < parts; sent++)
        {
            Assert.True(two.Links.TrySend(one.Peer, part, LinkLane.Bulk));
        }

        Assert.True(two.Links.TrySend(one.Peer, new StringValue { Value = "ask" }));
        gate.Release();
        await LinkHost.UntilAsync(() => one.Heard.Frames == parts + 1);
        Assert.Equal(parts, bulk);
        // The request overtakes queued frames, but not those already in pipes and sockets.
        Assert.InRange(before, 0, parts - 100);
    }

    [Fact]
    public async Task A_peer_under_a_new_incarnation_is_down_before_it_is_up_again()
    {
        await using var one = await LinkHost.StartAsync(1);
        await using var two = await LinkHost.StartAsync(2, incarnation: 5);
        await LinkHost.LinkAsync(one, two);

        var renewed = two.Row with { Incarnation = new Incarnation(6) };
        await two.JoinAsync(6);
        one.Links.Expect([renewed]);

        await LinkHost.UntilAsync(() => one.Links.IsUp(renewed.Peer) && two.Heard.Count("up 1.1 v2") == 2);
        Assert.Equal("up 2.5 v2", one.Heard.Events[0]);
        Assert.Equal(["down 2.5", "up 2.6 v2"], one.Heard.Events.TakeLast(2));
        Assert.Equal(["up 1.1 v2", "down 1.1", "up 1.1 v2"], two.Heard.Events);
        Assert.False(one.Links.TrySend(new(two.Peer.Id, new(5)), new StringValue()));
    }

    [Fact]
    public async Task A_peer_that_is_not_expected_any_more_gets_what_waits_and_a_goodbye()
    {
        await using var one = await LinkHost.StartAsync(1);
        await using var two = await LinkHost.StartAsync(2);
        await LinkHost.LinkAsync(one, two);

        Assert.True(two.Links.TrySend(one.Peer, new StringValue { Value = "last" }));
        two.Links.Expect([]);

        await LinkHost.UntilAsync(() => one.Heard.Count("down 2.1") == 1 && two.Heard.Count("down 1.1") == 1);
        Assert.Equal(["up 2.1 v2", "last", "down 2.1"], one.Heard.Events);
        Assert.Equal(1, one.Figure("mailcluster.links.ended", "peer_left"));
        Assert.Equal(1, two.Figure("mailcluster.links.ended", "not_expected"));
        Assert.DoesNotContain(one.Log.Concat(two.Log), line => line.Level > LogLevel.Information);
    }

    [Fact]
    public async Task A_fault_in_the_listener_ends_the_link_and_the_next_one_works()
    {
        await using var one = await LinkHost.StartAsync(1, options: Eager);
        await using var two = await LinkHost.StartAsync(2, options: Eager);
        one.Heard.OnFrame = (_, _) => throw new InvalidOperationException("planted");
        await LinkHost.LinkAsync(one, two);

        Assert.True(two.Links.TrySend(one.Peer, new StringValue { Value = "x" }));
        await LinkHost.UntilAsync(() => one.Heard.Count("up 2.1 v2") == 2 && two.Heard.Count("up 1.1 v2") == 2);

        Assert.True(one.Figure("mailcluster.links.ended", "listener_fault") >= 1);
        Assert.Contains(one.Log, line => line.Text.Contains("planted", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_node_that_ends_says_goodbye_on_its_links()
    {
        await using var two = await LinkHost.StartAsync(2);
        var one = await LinkHost.StartAsync(1);
        await LinkHost.LinkAsync(one, two);

        await one.Links.LeaveAsync();
        await LinkHost.UntilAsync(() => two.Heard.Count("down 1.1") == 1);
        await one.DisposeAsync();

        Assert.Equal(1, two.Figure("mailcluster.links.ended", "peer_left"));
        Assert.Equal(["up 2.1 v2", "down 2.1"], one.Heard.Events);
    }
}
