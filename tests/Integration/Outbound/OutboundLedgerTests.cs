using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using MailCluster.Integration.Support;
using Npgsql;
using Xunit;

namespace MailCluster.Integration.Outbound;

/// <summary>Outbound mail that a cluster has accepted eventually arrives, whatever happens to the nodes.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "failover")]
public sealed class OutboundLedgerTests(ITestOutputHelper output)
{
    private const int Nodes = 3;
    private const int Users = 8;
    private const int Domains = 30;

    /// <summary>A copy is sent again if its node died between the remote server's 250 and the commit.</summary>
    private static readonly TimeSpan AroundKill = TimeSpan.FromSeconds(5);

    private int Seed { get; } = TestSeed.Get();

    [Fact]
    public void Despite_crashes_each_recipient_is_delivered_or_listed_in_a_bounce()
    {
        output.WriteLine($"MAILCLUSTER_SEED={Seed}");
        using OtherHosts hosts = new();
        string[] domains = [.. Enumerable.Range(1, Domains).Select(
            number => string.Create(CultureInfo.InvariantCulture, $"d{number}.test"))];
        Receiver[] receivers =
            [.. domains.Select((domain, index) => hosts.Add(domain, new Moods(Seed + index).ObjectAsync))];
        using NodeCluster cluster = NodeCluster.Start(
            Nodes, Users, settings => Connect(hosts, settings), isLoopback: true, lease: Lease.Short);
        AssertHoldReachesAnotherNode(cluster, hosts);
        OutboundSenders senders = new(cluster, domains, Seed);
        senders.Start();

        List<long> kills = [];
        Await(senders, 60);
        Kill(cluster, 1, kills);
        Await(senders, 60);
        cluster.StartNode(1);
        Assert.Equal(0, cluster[2].Stop());
        Await(senders, 60);
        cluster.StartNode(2);
        Kill(cluster, 3, kills);
        Await(senders, 60);
        senders.Stop();
        cluster.WaitUntilDelivered();

        Dictionary<string, ImmutableArray<long>> taken = receivers.SelectMany(receiver => receiver.Taken)
            .SelectMany(mail => mail.Recipients, (mail, recipient) => (recipient, mail.At))
            .GroupBy(copy => copy.recipient).ToDictionary(
                copies => copies.Key, copies => copies.Select(copy => copy.At).Order().ToImmutableArray());
        HashSet<(string Recipient, int User)> reported =
        [
            .. Enumerable.Range(1, Users).SelectMany(user => cluster.Any(0)!.Mailbox(user)
                .SelectMany(message => Reports.Read(message.Octets)).Where(fate => fate.Action == "failed")
                .Select(fate => (fate.Recipient, user))),
        ];
        HashSet<string> named = [.. reported.Select(fate => fate.Recipient)];
        // This includes copies that were accepted once and refused on the retry, which causes a bounce.
        string[] twice = [.. taken.Where(copies => copies.Value.Length > 1 || named.Contains(copies.Key))
            .Select(copies => copies.Key)];
        output.WriteLine(string.Create(CultureInfo.InvariantCulture,
            $"{senders.Messages} messages for {senders.Accepted.Count} recipients: {taken.Count} have theirs, "
                + $"{twice.Length} of them twice, {reported.Count} are named in reports"));
        Assert.DoesNotContain(
            senders.Accepted, sent => !taken.ContainsKey(sent.Key) && !reported.Contains((sent.Key, sent.Value)));
        Assert.All(twice, recipient => Assert.Contains(
            kills, kill => Stopwatch.GetElapsedTime(taken[recipient][0], kill).Duration() < AroundKill));
        Assert.InRange(twice.Length, 0, 20 * kills.Count);
        // The run proves nothing unless some remote server failed.
        Assert.NotEmpty(reported);
    }

    /// <summary>
    /// A domain starts with two transfers of 50 recipients. While the remote server stalls those, the last two
    /// recipients wait in the owning node's memory and would be sent together.
    /// </summary>
    private static void AssertHoldReachesAnotherNode(NodeCluster cluster, OtherHosts hosts)
    {
        TaskCompletionSource<string?> goOn = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Receiver receiver = hosts.Add("stalled.test", command => command == "." ? new(goOn.Task) : default);
        string[] others = [.. Enumerable.Range(0, 101).Select(number => $"r{number}@stalled.test")];
        Submission.Send(cluster[1], 1, "Subject: hold\r\n\r\nbody\r\n", [.. others, "held@stalled.test"]);
        Until.True(() => receiver.Connections > 0, "the home has read the rows");

        using NpgsqlDataSource database =
            NpgsqlDataSource.Create((string)cluster.Settings(1).Root["Store"]!["ConnectionString"]!);
        using NpgsqlCommand find = database.CreateCommand(
            "SELECT spool.id::text, node.name FROM spool JOIN shard ON shard.number = spool.shard "
            + "JOIN node ON node.id = shard.owner WHERE recipient = 'held@stalled.test'");
        using NpgsqlDataReader row = find.ExecuteReader();
        Assert.True(row.Read());
        int notHome = row.GetString(1) == NodeCluster.NameOf(1) ? 2 : 1;
        cluster.Admin(notHome, "queue", "hold", row.GetString(0));
        goOn.SetResult(null);

        Until.True(() => receiver.Taken.Length == 3, "the others have it");
        Assert.Equal(others.Order(), receiver.Taken.SelectMany(mail => mail.Recipients).Order());
        cluster.Admin(notHome, "queue", "release", row.GetString(0));
        Until.True(() => receiver.Taken is [_, _, _, { Recipients: ["held@stalled.test"] }], "it is released");
    }

    private static void Connect(OtherHosts hosts, NodeSettings settings)
    {
        hosts.Connect(settings);
        // A fast machine exceeds a user's hourly limit within a minute, and the mail would be held.
        settings.Root["Outbound"]!["MaxRecipientsPerUserAndHour"] = "unlimited";
        settings.Root["Outbound"]!["MaxRecipientsPerUserAndDay"] = "unlimited";
    }

    /// <summary>Waits until this many more messages have been accepted.</summary>
    private static void Await(OutboundSenders senders, int messages)
    {
        int enough = senders.Messages + messages;
        Until.True(
            () => senders.Messages >= enough || senders.Faults.Count > 0, $"{messages} more messages are accepted");
        Assert.Empty(senders.Faults);
    }

    private static void Kill(NodeCluster cluster, int node, List<long> kills)
    {
        cluster.Kill(node);
        kills.Add(Stopwatch.GetTimestamp());
    }
}
