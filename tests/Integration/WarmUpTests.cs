using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration;

[Trait("Group", "cluster")]
[Collection(nameof(Serial))]
public sealed class WarmUpTests
{
    private const string WarmedUp = "The node has warmed up";
    private const string ClientActivity =
        @"\nmailcluster_(command|delivery|smtp|imap|pop3)_\w*(total|count)(\{.*\})? [1-9]";

    [Fact]
    [Trait("Tier", "drill")]
    public void A_node_warms_up_without_a_trace_unless_it_is_alone_or_resumes_after_a_crash()
    {
        using NodeCluster cluster = StartFirstOfTwo();
        cluster[1].WaitForLog("because no other node is known to be serving");

        NodeSettings settings = cluster.Settings(2);
        int port = FreePort.Reserve();
        settings.Root["Http"]!["Endpoint"] = $"127.0.0.1:{port}";
        long beforeRegistration = Stopwatch.GetTimestamp();
        settings.WhileStarting = _ =>
        {
            Until.True(() => Get(port, "health/ready").Contains("warming up", StringComparison.Ordinal), "it warms up");
            Assert.Contains("\"live\"", Get(port, "health/live"), StringComparison.Ordinal);
            Assert.Equal(1L, cluster.Execute("SELECT count(*) FROM node"));
            Until.True(HasRegistered, "it registers", settings.LongestStart);
        };
        cluster.StartNode(2);

        // On a busy machine the node may have stopped waiting, which it does after ten seconds.
        bool hasShare = cluster.Execute("SELECT count(*) FROM shard WHERE owner = 2") is 512L;
        bool mayHaveGivenUp = Stopwatch.GetElapsedTime(beforeRegistration) >= TimeSpan.FromSeconds(10);
        Assert.True(hasShare || mayHaveGivenUp, "The node was ready before it had its share of the shards.");
        cluster[2].WaitForLog(WarmedUp);
        string metrics = Get(port, "metrics");
        Assert.Matches(@"\nmailcluster_smtp_messages_total(\{.*\})? 0\n", metrics);
        Assert.DoesNotMatch(ClientActivity, metrics);
        Assert.Equal(1L, cluster.Execute("SELECT count(*) FROM domain"));
        Assert.Equal(0L, cluster.Execute("SELECT count(*) FROM message"));
        Until.True(() => !Directory.Exists(ScratchOf(settings)), "the scratch store is removed");
        cluster[2].Deliver(1, "Subject: a\r\n\r\nText\r\n");
        Assert.Single(cluster[2].Mailbox(1));
        Assert.Matches(ClientActivity, Get(port, "metrics"));

        // This comes after the metrics, because they count the session of the marker.
        Assert.DoesNotContain("warm-up.test", cluster[2].LogUpToNow(), StringComparison.Ordinal);

        cluster.Kill(2);
        settings.WhileStarting = null;
        cluster.StartNode(2);

        cluster[2].WaitForLog("because its previous run has not left the cluster");

        bool HasRegistered()
        {
            long asked = Stopwatch.GetTimestamp();
            if (cluster.Execute("SELECT count(*) FROM node") is 2L)
            {
                return true;
            }

            beforeRegistration = asked;
            return false;
        }
    }

    [Fact]
    public void The_warm_up_ends_at_SIGTERM_and_when_the_last_other_node_stops()
    {
        using NodeCluster cluster = StartFirstOfTwo();
        NodeSettings settings = cluster.Settings(2);
        using TcpListener collector = new(IPAddress.Loopback, 0);
        collector.Start();
        settings.Environment["OTEL_EXPORTER_OTLP_ENDPOINT"] = $"http://{collector.LocalEndpoint}";
        settings.WhileStarting = node =>
        {
            Until.True(() => Directory.Exists(ScratchOf(settings)), "it warms up");
            node.Terminate();
        };

        ToolResult stopped = Node.Refused(settings);

        Assert.Equal(0, stopped.ExitCode);
        Assert.False(Directory.Exists(ScratchOf(settings)));
        Assert.Equal(1L, cluster.Execute("SELECT count(*) FROM node"));
        Assert.False(collector.Pending(), "The scratch node has exported its metrics.");

        settings.Environment.Remove("OTEL_EXPORTER_OTLP_ENDPOINT");
        settings.WhileStarting = _ =>
        {
            Until.True(() => Directory.Exists(ScratchOf(settings)), "it warms up");
            cluster[1].Terminate();
        };
        cluster.StartNode(2);

        cluster[2].WaitForLog("because no other node is serving");
    }

    private static NodeCluster StartFirstOfTwo() => NodeCluster.Start(
        2, 1,
        settings =>
        {
            settings.HasOwnProcess = true;
            settings.Root["Node"]!["WarmUp"] = "15s";
            settings.Root["Cluster"]!["LeaseDuration"] = "00:01:00";
        },
        isLoopback: true, running: 1);

    private static string ScratchOf(NodeSettings settings) =>
        Path.Combine(settings.Workplace.DataDirectory, "warm-up.tmp");

    private static string Get(int port, string path) =>
        Tool.Try("curl", null, "--silent", $"http://127.0.0.1:{port}/{path}").Output;
}
