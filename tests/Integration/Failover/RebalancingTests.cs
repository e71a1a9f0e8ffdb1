using System.Globalization;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Failover;

/// <summary>Adds a node to a cluster whose IMAP clients are all idle. The test acts as the load balancer.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "failover")]
[Trait("Tier", "drill")]
public sealed partial class RebalancingTests : IDisposable
{
    private const int Users = 10;

    /// <summary>The load balancer sends this many clients to the new node, and all later ones back.</summary>
    private const int Moved = 20;

    private readonly List<ImapDialogue> _first = [];
    private readonly List<ImapDialogue> _second = [];

    [Fact]
    public void Idle_sessions_move_to_a_new_node_until_that_stops_helping_and_a_drain_closes_the_rest_gradually()
    {
        using NodeCluster cluster = NodeCluster.Start(2, Users, Configure, isLoopback: true, running: 1);
        using Dialogue uploading = Dialogue.Connect(cluster[1].Endpoint("imaps"), tls: true);
        uploading.Expect("* OK");
        uploading.Ask($"a LOGIN {Node.User(1)} {Node.Password(1)}", "a OK");
        uploading.Ask("b APPEND INBOX {14}", "+");
        Connect(cluster[1], _first, 200);

        cluster.StartNode(2);
        Until.True(
            () =>
            {
                bool hasStopped = cluster[1].LogUpToNow().Contains("\"event\":1031,", StringComparison.Ordinal);
                Reconnect(cluster);
                return hasStopped;
            },
            "the node stops closing sessions");
        cluster[1].WaitForLog("\"event\":1030,");
        Assert.Equal(Moved, _second.Count);
        uploading.Ask("Subject: x\r\n\r\n", "b OK");
        Assert.DoesNotContain("Rebalanced", cluster[2].LogUpToNow(), StringComparison.Ordinal);

        // Without pacing, the drain would end after the three seconds that an idle session gets.
        Connect(cluster[1], _first, 300 - _first.Count);
        Assert.Equal(0, cluster[1].Stop());
        Match drained = Drained().Match(cluster[1].LogUpToNow());
        Assert.InRange(double.Parse(drained.Groups[1].Value, CultureInfo.InvariantCulture), 5.5, double.MaxValue);
    }

    public void Dispose()
    {
        _first.ForEach(session => session.Dispose());
        _second.ForEach(session => session.Dispose());
    }

    private static void Configure(NodeSettings settings)
    {
        ImapNode.Configure(settings);
        settings.Root["Imap"]!["MaxConnectionsPerUser"] = 1000;
        settings.Root["Cluster"]!["RebalanceInterval"] = "00:00:00.5";
    }

    private static void Connect(Node node, List<ImapDialogue> sessions, int count)
    {
        for (; count > 0; count--)
        {
            sessions.Add(new(node.Endpoint("imaps"), 1 + (count % Users)));
            sessions[^1].Idle();
        }
    }

    /// <summary>Reconnects the clients that the first node has dismissed.</summary>
    private void Reconnect(NodeCluster cluster)
    {
        foreach (ImapDialogue session in _first.FindAll(session => session.HasInput))
        {
            string line = session.ReadLine();
            if (!line.StartsWith("* OK", StringComparison.Ordinal))
            {
                Assert.StartsWith("* BYE Moving idle sessions", line, StringComparison.Ordinal);
                _first.Remove(session);
                session.Dispose();
                bool moves = _second.Count < Moved;
                Connect(cluster[moves ? 2 : 1], moves ? _second : _first, 1);
            }
        }
    }

    [GeneratedRegex(@"Drained after ([\d.]+) s; 0 connections")]
    private static partial Regex Drained();
}
