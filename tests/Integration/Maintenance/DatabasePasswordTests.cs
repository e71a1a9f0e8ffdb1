using MailCluster.Integration.Support;
using Npgsql;
using Xunit;

namespace MailCluster.Integration.Maintenance;

[Trait("Group", "cluster")]
public sealed class DatabasePasswordTests
{
    [Fact]
    [Trait("Tier", "drill")]
    public async Task A_node_that_is_locked_out_names_the_refused_login_and_takes_a_new_password_by_reload()
    {
        using OtherHosts hosts = new();
        using NodeCluster cluster = NodeCluster.Start(
            1, 1,
            settings =>
            {
                hosts.Connect(settings);
                (settings.HasOwnProcess, settings.Root["Cluster"]!["LeaseDuration"]) = (true, "00:01:00");
            },
            isLoopback: true);
        (Node node, NodeSettings settings) = (cluster[1], cluster.Settings(1));
        NpgsqlConnectionStringBuilder old = new((string)settings.Root["Store"]!["ConnectionString"]!);
        await using NpgsqlConnection other = new($"{old};Pooling=false;Application Name=forgotten");
        await other.OpenAsync(TestContext.Current.CancellationToken);
        await using NpgsqlCommand rotate = new(
            "BEGIN; ALTER ROLE CURRENT_USER PASSWORD 'hush/2'; COMMIT; BEGIN; "
            + "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name LIKE 'mailcluster/%'",
            other);

        await rotate.ExecuteNonQueryAsync(TestContext.Current.CancellationToken);

        Until.True(() => Get("health/ready").Contains("s login: ", StringComparison.Ordinal), "the login is named");
        Assert.Contains("\nmailcluster_store_login_refused 1", Get("metrics"), StringComparison.Ordinal);

        settings.Root["Store"]!["ConnectionString"] =
            $"postgresql://{old.Username}:hush%2F2@{old.Host}:{old.Port}/{old.Database}";
        settings.WriteConfiguration();
        Assert.Contains("Store:ConnectionString", node.Admin("reload"), StringComparison.Ordinal);

        node.Deliver(1, "Subject: a\r\n\r\nText\r\n");
        Assert.Single(node.Mailbox(1));
        Assert.Contains("\nmailcluster_store_login_refused 0", Get("metrics"), StringComparison.Ordinal);
        Assert.Matches(@"\nmailcluster_store_round_trip_seconds [0.]*[1-9]", Get("metrics"));
        string doctor = Tool.Try(Programs.MailCluster, null, "doctor", "--json", "--config", node.Configuration).Output;
        Assert.Matches(@"(?s)round-trip time is \d.*commit time is \d.*has been open for.*\(forgotten\)", doctor);
        Assert.DoesNotContain("hush", node.LogUpToNow() + doctor, StringComparison.Ordinal);

        string Get(string path) => Tool.Try("curl", null, "--silent", new Uri(node.Http, path).ToString()).Output;
    }
}
