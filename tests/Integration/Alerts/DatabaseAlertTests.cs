using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using MailCluster.Testing.Alerts;
using Npgsql;
using Xunit;

namespace MailCluster.Integration.Alerts;

/// <summary>Plays the metrics of a node whose PostgreSQL is in trouble to the shipped alert rules.</summary>
[Trait("Group", "cluster")]
[Collection(nameof(Serial))]
public sealed class DatabaseAlertTests : IDisposable
{
    private const string ClusterSection = "Cluster";
    private const int Users = 8;

    /// <summary>A node measures its database once a minute.</summary>
    private static readonly TimeSpan NextMeasurement = TimeSpan.FromMinutes(3);

    private readonly PostgresProxy _proxy;
    private NodeCluster? _cluster;

    public DatabaseAlertTests()
    {
        Tool.Require("promtool");
        _proxy = new(targetPort: 0);
    }

    private NodeCluster Cluster => _cluster ?? throw new InvalidOperationException("The cluster does not run.");

    private Node Node => Cluster[1];

    public void Dispose()
    {
        _proxy.Delay = TimeSpan.Zero;
        _proxy.CommitDelay = TimeSpan.Zero;
        _cluster?.Dispose();
        _proxy.Dispose();
    }

    [Fact]
    public void A_working_database_fires_nothing_and_a_stopped_one_fires_without_traffic()
    {
        AlertForecast healthy = Start();
        Node.Deliver(1, AlertSite.Message);
        Assert.Single(Node.Mailbox(1));

        // After 15 minutes, a round trip that a busy test machine has delayed would fire.
        AlertSite.AssertNoAlert(Node, healthy.FiringWithin(14));

        AlertForecast alerts = new(Node.Http);
        Cluster.Database.Stop();
        AlertSite.WaitForMetric(Node, "mailcluster_store_unwritable");
        AlertSite.WaitForMetric(Node, "mailcluster_cluster_lease_renewals_total{outcome=\"failed\"}");
        string[] firing = alerts.FiringAfter(10);
        Cluster.Database.Start();

        Assert.Contains("MailClusterDatabaseUnwritable", firing);
        Assert.Contains("MailClusterLeaseRenewalsFail", firing);
    }

    [Fact]
    public void A_changed_password_fires_without_traffic()
    {
        AlertForecast alerts = Start();

        Cluster.Execute($"ALTER ROLE {PostgresServer.User} PASSWORD 'changed'");
        Cluster.Execute("""
            SELECT count(pg_terminate_backend(pid)) FROM pg_stat_activity WHERE application_name LIKE 'mailcluster/%'
            """);
        AlertSite.WaitForMetric(Node, "mailcluster_store_login_refused");

        Assert.Contains("MailClusterDatabaseLoginRefused", alerts.FiringAfter(10));
    }

    [Fact]
    [Trait("Tier", "drill")]
    public void Slow_commits_fire_also_under_thin_traffic()
    {
        Start();
        Node.Deliver(1, AlertSite.Message);
        _proxy.CommitDelay = TimeSpan.FromSeconds(3);
        AlertForecast alerts = new(Node.Http);

        Dialogue[] senders = [.. Enumerable.Range(0, Users).Select(_ => Dialogue.Smtp(Node.Smtp))];
        for (int user = 1; user <= Users; user++)
        {
            SendWithoutWaiting(senders[user - 1], user, AlertSite.Message);
        }

        foreach (Dialogue sender in senders)
        {
            sender.Expect("250");
            sender.Ask("QUIT", "221");
            sender.Dispose();
        }

        _proxy.CommitDelay = TimeSpan.Zero;
        string[] firing = alerts.FiringAfter(20);
        Assert.Contains("MailClusterCommitsSlow", firing);
        Assert.Contains("MailClusterCommandsSlow", firing);
        Assert.Contains("MailClusterCommitsSlow", alerts.FiringAfter(90, period: 20));
    }

    [Fact]
    public void Clients_that_are_turned_away_because_of_slow_commits_fire()
    {
        AlertForecast alerts = Start(settings => settings.BackPressure["MaxCommitDelay"] = "00:00:00.1");
        using Dialogue sender = Dialogue.Smtp(Node.Smtp);
        _proxy.CommitDelay = TimeSpan.FromMilliseconds(200);

        Until.True(() => DeliverAndCountShed() >= 10, "ten new clients are turned away");

        Assert.Contains("MailClusterTurnsAway", alerts.FiringAfter(10));

        double DeliverAndCountShed()
        {
            Node.Deliver(sender, 1, AlertSite.Message);
            for (int client = 0; client < 5; client++)
            {
                using Dialogue newcomer = Dialogue.Connect(Node.Smtp);
                newcomer.ReadReply();
            }

            return MetricScrape.Read(Node.Http).Sum("mailcluster_edge_connections_shed_total");
        }
    }

    [Fact]
    [Trait("Tier", "drill")]
    public void A_full_commit_queue_fires()
    {
        AlertForecast alerts = Start(settings => settings.Root[ClusterSection]!["LeaseDuration"] = "00:05:00");
        string large = AlertSite.Message + string.Concat(Enumerable.Repeat(new string('x', 70) + "\r\n", 850));
        Dialogue[] senders = [.. Enumerable.Range(0, 1800).Select(_ => Dialogue.Smtp(Node.Smtp))];
        for (int user = 1; user <= Users; user++)
        {
            Node.Deliver(user, AlertSite.Message);
        }

        _proxy.CommitDelay = TimeSpan.FromSeconds(20);
        for (int sender = 0; sender < senders.Length; sender++)
        {
            SendWithoutWaiting(senders[sender], (sender % Users) + 1, large);
        }

        AlertSite.WaitForMetric(Node, "mailcluster_store_lane_full_total");
        Assert.Contains("MailClusterLaneFull", alerts.FiringAfter(10));
        Array.ForEach(senders, sender => sender.Dispose());
    }

    [Fact]
    [Trait("Tier", "drill")]
    public async Task A_distant_database_and_a_forgotten_transaction_fire()
    {
        AlertForecast alerts = Start();
        await using NpgsqlConnection other = new((string)Cluster.Settings(1).Root["Store"]!["ConnectionString"]!);
        await other.OpenAsync(TestContext.Current.CancellationToken);
        await using NpgsqlCommand begin = new("BEGIN; SELECT pg_current_xact_id()", other);
        await begin.ExecuteNonQueryAsync(TestContext.Current.CancellationToken);
        _proxy.Delay = TimeSpan.FromMilliseconds(80);

        AlertSite.WaitForMetric(Node, "mailcluster_store_round_trip_seconds", 0.06, NextMeasurement);
        AlertSite.WaitForMetric(Node, "mailcluster_store_oldest_transaction_seconds", 1, NextMeasurement);

        string[] firing = alerts.FiringAfter(20);
        Assert.Contains("MailClusterDatabaseDistant", firing);
        Assert.Contains("MailClusterDatabaseTransactionOpen", firing);
    }

    [Fact]
    [Trait("Tier", "drill")]
    public void A_failover_to_a_standby_that_lacks_a_message_fires_without_traffic()
    {
        AlertForecast alerts = Start();
        using PostgresServer standby = Cluster.Database.NewStandby(isSynchronous: false);
        standby.Stop();
        Node.Deliver(1, AlertSite.Message);
        Cluster.Database.Stop();
        standby.Start();
        standby.Promote();

        _proxy.TargetPort = standby.Port;
        AlertSite.WaitForMetric(Node, "mailcluster_store_commits_lost");

        Assert.Contains("MailClusterCommitsLost", alerts.FiringAfter(30));
    }

    [Fact]
    [Trait("Tier", "drill")]
    public void Shards_of_a_dead_node_that_nobody_can_claim_fire()
    {
        _cluster = NodeCluster.Start(
            2, Users, settings => settings.Root[ClusterSection]!["LeaseDuration"] = "00:00:10", isLoopback: true);
        AlertForecast alerts = new(Node.Http);
        Cluster.Execute("""
            CREATE FUNCTION refuse() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NULL; END';
            CREATE TRIGGER refuse BEFORE UPDATE ON shard FOR EACH ROW EXECUTE FUNCTION refuse()
            """);

        Cluster.Kill(2);
        AlertSite.WaitForMetric(Node, "mailcluster_cluster_shards_moving");

        Assert.Contains("MailClusterShardsWithoutHome", alerts.FiringAfter(5));
    }

    private static void SendWithoutWaiting(Dialogue sender, int user, string message)
    {
        Sending.Envelope(sender, "a@elsewhere.test", "", Node.User(user));
        sender.Ask("DATA", "354");
        sender.Send(message + ".\r\n");
    }

    /// <summary>Starts one node that reaches its database through the proxy.</summary>
    private AlertForecast Start(Action<NodeSettings>? configure = null)
    {
        _cluster = NodeCluster.Start(1, Users, Configure, isLoopback: true);
        return new(Node.Http);

        void Configure(NodeSettings settings)
        {
            JsonNode store = settings.Root["Store"]!;
            string connection = (string)store["ConnectionString"]!;
            _proxy.TargetPort = new NpgsqlConnectionStringBuilder(connection).Port;
            store["ConnectionString"] = _proxy.Through(connection);
            configure?.Invoke(settings);
        }
    }
}
