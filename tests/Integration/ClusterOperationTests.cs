using System.Net;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Npgsql;
using Xunit;

namespace MailCluster.Integration;

/// <summary>Follows docs/cluster.md and docs/postgresql.md with real nodes: probes, mutual TLS and pools.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "cluster")]
public sealed class ClusterOperationTests
{
    private const string Message = "Subject: x\r\n\r\nbody\r\n";

    [Fact]
    [Trait("Tier", "drill")]
    public void A_rolling_update_to_mutual_tls_stops_at_its_first_node_and_a_full_stop_turns_it_on()
    {
        using Workplace files = new();
        using NodeCluster cluster = NodeCluster.Start(
            2, 4, settings => settings.Root["Node"]!["DrainTimeout"] = "00:11:00", isLoopback: true,
            lease: Lease.Short);
        MakeLinkCertificate(files);
        Assert.Equal(0, cluster[2].Stop());
        UseMutualTls(cluster.Settings(2), files);
        cluster.StartNode(2);

        Assert.Matches("links to mx1.example.test.* 503$", Get(cluster, 2, "health/ready"));
        Assert.EndsWith(" 200", Get(cluster, 1, "health/ready"), StringComparison.Ordinal);
        cluster[1].Deliver(1, Message);

        // Stop fails after a minute, so the last old node does not wait for its DrainTimeout.
        Assert.Equal(0, cluster[1].Stop());
        Until.True(() => Get(cluster, 2, "health/ready").EndsWith(" 200", StringComparison.Ordinal), "node 2 serves");
        Assert.Equal(0, cluster[2].Stop());

        UseMutualTls(cluster.Settings(1), files);
        Parallel.For(1, 3, cluster.StartNode);
        cluster.WaitUntilBalanced();
        for (int user = 1; user <= 4; user++)
        {
            cluster[1].Deliver(user, Message);
            Assert.Equal(user == 1 ? 2 : 1, cluster[2].Mailbox(user).Count);
        }
    }

    /// <summary>These are the addresses that the chart sets for IPv6 pods and for dual-stack pods.</summary>
    [Theory]
    [InlineData("[::1]")]
    [InlineData("127.0.0.1")]
    [Trait("Tier", "drill")]
    public void Nodes_that_listen_on_both_address_families_form_a_cluster(string advertised)
    {
        using Workplace files = new();
        MakeLinkCertificate(files);
        using NodeCluster cluster = NodeCluster.Start(2, 4, Configure, isLoopback: true);

        for (int user = 1; user <= 4; user++)
        {
            cluster[1].Deliver(user, Message);
            Assert.Single(cluster[2].Mailbox(user));
        }

        void Configure(NodeSettings settings)
        {
            int port = FreePort.Reserve();
            settings.Root["Cluster"]!["Endpoint"] = $"[::]:{port}";
            settings.Root["Node"]!["AdvertisedAddress"] = $"{advertised}:{port}";
            UseMutualTls(settings, files);
        }
    }

    [Fact]
    public void A_node_that_is_cut_off_from_its_peers_is_not_ready_and_accepts_mail_into_the_queue()
    {
        Tool.RequireRoot();
        using NodeCluster cluster = NodeCluster.Start(2, 1, settings =>
        {
            settings.Gateway["MaxInboundConnectionPerSource"] = 2;
            settings.Gateway["MessageRateLimit"] = 100;
        }, lease: Lease.Short);
        cluster.Network.CutFromPeers(2);
        Until.True(() => cluster.StateOf(2, via: 1) == "joining", "node 2 has left and waits to rejoin");
        Until.True(
            () => Get(cluster, 2, "health/ready").Contains("links to mx1", StringComparison.Ordinal), "it says why");
        Assert.EndsWith(" 503", Get(cluster, 2, "health/ready"), StringComparison.Ordinal);
        Assert.EndsWith(" 200", Get(cluster, 1, "health/ready"), StringComparison.Ordinal);

        using (Dialogue first = Dialogue.Smtp(cluster[2].Smtp), second = Dialogue.Smtp(cluster[2].Smtp),
            third = Dialogue.Connect(cluster[2].Smtp))
        {
            third.Expect("421");
            Node.Deliver(first, 1, Message);
        }

        // Until then, a login gets a temporary failure if the mailbox was on node 2.
        Until.True(
            () => cluster.Status(1).GetProperty("nodes").EnumerateArray()
                .Any(node => node.GetProperty("shards").GetInt32() == 1024),
            "node 1 has taken over all shards");
        Until.True(() => cluster[1].Mailbox(1).Count == 1, "node 1 has delivered the message from the queue");
        cluster.Network.Heal(2);
        cluster.WaitUntilBalanced();
        Until.True(() => Get(cluster, 2, "health/ready").EndsWith(" 200", StringComparison.Ordinal), "it is ready");
    }

    [Fact]
    public async Task A_start_that_waits_for_a_lock_is_live_and_not_ready()
    {
        using NodeCluster cluster = NodeCluster.Start(1, 1, isLoopback: true);
        IPEndPoint http = cluster[1].Endpoint("http");
        Assert.Equal(0, cluster[1].Stop());
        cluster.Settings(1).Root["Http"]!["Endpoint"] = http.ToString();
        Task starting;
        await using (NpgsqlConnection holder = await ConnectAsync(cluster))
        {
            await using NpgsqlCommand hold = new("BEGIN; LOCK schema_version", holder);
            await hold.ExecuteNonQueryAsync(TestContext.Current.CancellationToken);
            starting = Task.Run(() => cluster.StartNode(1), TestContext.Current.CancellationToken);

            Until.True(() => Ask("health/live").EndsWith(" 200", StringComparison.Ordinal), "the node is live");
            Assert.Matches("the node is starting.* 503$", Ask("health/ready"));
            Assert.Matches("The node is starting.* 503$", Ask("admin/v1/cluster"));
            Assert.False(starting.IsCompleted);
        }

        await starting;
        Assert.EndsWith(" 200", Ask("health/ready"), StringComparison.Ordinal);
        cluster[1].Deliver(1, Message);

        string Ask(string path) =>
            Tool.Try("curl", null, "-s", "-w", " %{http_code}", $"http://{http}/{path}").Output.Trim();
    }

    [Fact]
    [Trait("Tier", "drill")]
    public async Task The_pools_follow_their_settings_and_a_node_warns_if_the_server_cannot_carry_them()
    {
        using NodeCluster cluster = NodeCluster.Start(
            2, 1, settings => settings.Root["Store"]!["ReadConnections"] = 256, isLoopback: true);
        cluster[2].WaitForLog("2 nodes can open up to 534 connections");
        Assert.Matches("max_connections.* 200$", Get(cluster, 1, "health/ready"));
        cluster[1].Deliver(1, Message);
        Assert.Equal(0, cluster[2].Stop());
        Assert.Equal(0, cluster[1].Stop());

        cluster.Settings(1).Root["Store"]!["ReadConnections"] = 2;
        cluster.Settings(1).Root["Store"]!["CommitConnections"] = 1;
        cluster.StartNode(1);
        Parallel.For(0, 16, _ => cluster[1].Deliver(1, Message));

        Assert.Equal(17, cluster[1].Mailbox(1).Count);
        Assert.DoesNotContain("max_connections", cluster[1].LogUpToNow(), StringComparison.Ordinal);
        await using NpgsqlConnection connection = await ConnectAsync(cluster);
        await using NpgsqlCommand count = new(
            "SELECT count(*) FROM pg_stat_activity WHERE application_name ~ '^mailcluster/[0-9]'", connection);
        // The change feed has the same application name as the two pools.
        Assert.InRange((long)(await count.ExecuteScalarAsync(TestContext.Current.CancellationToken))!, 3, 4);
    }

    /// <summary>Runs the openssl commands of the manual.</summary>
    private static void MakeLinkCertificate(Workplace files)
    {
        string manual = File.ReadAllText(Path.Combine(Programs.Root, "docs", "cluster.md"));
        string commands = manual[manual.IndexOf("openssl req", StringComparison.Ordinal)..];
        commands = commands[..commands.IndexOf("```", StringComparison.Ordinal)];
        Tool.Run("bash", "-ec", $"cd \"$0\"; {commands}", files.Folder);
    }

    private static void UseMutualTls(NodeSettings settings, Workplace files)
    {
        JsonNode cluster = settings.Root["Cluster"]!;
        cluster["MutualTls"] = true;
        cluster["CertificateFile"] = files.File("link.crt");
        cluster["KeyFile"] = files.File("link.key");
        cluster["CaFile"] = files.File("link-ca.crt");
    }

    private static async Task<NpgsqlConnection> ConnectAsync(NodeCluster cluster)
    {
        NpgsqlConnection connection = new($"{cluster.Settings(1).Root["Store"]!["ConnectionString"]};Pooling=false");
        await connection.OpenAsync(TestContext.Current.CancellationToken);
        return connection;
    }

    /// <summary>Returns the body, a space and the status code.</summary>
    private static string Get(NodeCluster cluster, int node, string path) =>
        Tool.Run("curl", "-sS", "-w", " %{http_code}", $"{cluster[node].Http}{path}").Trim();
}
