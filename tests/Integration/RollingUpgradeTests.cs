using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Storage.Postgres;
using MailCluster.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;
using Xunit;

namespace MailCluster.Integration;

/// <summary>The upgrade from the real program of 0.7.0. It needs the history of the repository.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "upgrades")]
public sealed class RollingUpgradeTests
{
    /// <summary>Enough for each node to own some of the mailboxes.</summary>
    private const int Users = 6;

    private const string LostLease = "lease (had )?expired";

    /// <summary>Another tenant's rows. Triggers would take most of the time, and nothing reads their totals.</summary>
    private const string LargeTables =
        """
        CREATE TEMPORARY VIEW u AS SELECT n, 1000000000000 + n AS id FROM generate_series(1, 50000) n;
        ALTER TABLE account DISABLE TRIGGER USER;
        ALTER TABLE message DISABLE TRIGGER USER;
        INSERT INTO tenant (id, name, folded) VALUES (1e12, 'large', 'large');
        INSERT INTO domain (id, tenant, name, folded) VALUES (1e12, 1e12, 'large.test', 'large.test');
        INSERT INTO account (id, tenant, domain, local_part, folded) SELECT id, 1e12, 1e12, n, n FROM u;
        INSERT INTO alias (domain, folded, local_part) SELECT 1e12, 'a' || n, 'a' || n FROM u;
        INSERT INTO alias_target SELECT 1e12, 'a' || n, 0, n || '@large.test' FROM u;
        INSERT INTO message (mailbox, number, body, modseq, internal_date, uid, octets, wire_octets, folder)
            SELECT id, m, 1e12, m, 0, m, 18, 18, 1 FROM u, generate_series(1, 4) m;
        INSERT INTO spool (id, tenant, shard, local, body, octets, wire_octets, sender, recipient, mailbox, queued,
                next_attempt, traits, marks, body_type)
            SELECT id, 1e12, n % 1024, true, 1e12, 18, 18, '', n || '@large.test', id, 0, 253402300799999, 4, 32, '7BIT'
            FROM u;
        ALTER TABLE account ENABLE TRIGGER USER;
        ALTER TABLE message ENABLE TRIGGER USER;
        ANALYZE account, alias, alias_target, message, spool;
        """;

    private static readonly string Old = Path.Combine(Programs.Root, "artifacts/0.7.0/mailcluster");

    private readonly ITestOutputHelper _output;

    public RollingUpgradeTests(ITestOutputHelper output)
    {
        _output = output;
        Assert.SkipUnless(File.Exists(Old), "tests/Integration/build-old.sh builds version 0.7.0");
    }

    [Fact]
    public async Task A_large_cluster_is_upgraded_under_load_without_a_lost_lease_or_a_failed_session()
    {
        using OtherHosts hosts = new();
        Receiver far = hosts.Add("far.test");
        IPEndPoint closed = hosts.AddHost("late.test");
        using NodeCluster cluster = NodeCluster.Start(
            2, 2 * Users,
            settings =>
            {
                // Version 0.7.0 loses its default lease on a busy machine. The server's log shows shorter blocks.
                settings.Root["Cluster"]!["LeaseDuration"] = "00:00:10";
                settings.Program = Old;
                hosts.Connect(settings);
            },
            isLoopback: true);
        cluster.Settings(1).SeedUsers = 0;
        cluster.Admin(1, "alias", "add", "away@example.test", "ann@far.test", "bob@late.test");
        cluster.Execute(LargeTables);
        cluster.Database.Configure("log_lock_waits = on", "deadlock_timeout = 1s");
        cluster.Database.Reload();
        ClusterLoad load = new(cluster, seed: 6, Users);

        Send(cluster, "old");
        load.Run(20);
        Upgrade(cluster, 2);
        await ApplySampleMigrationsAsync(cluster);
        Send(cluster, "mixed");
        load.Run(20);

        // The old node reads these copies, which both nodes have written.
        AssertCopies(cluster[1], 4);
        cluster.Admin(1, "user", "switches", Node.User(Users + 2), "--imap", "off");
        Assert.Equal("ServiceUnavailable", await ListByJmapAsync(cluster[2], Users + 1));
        Upgrade(cluster, 1);
        Send(cluster, "new");
        load.Run(20);
        Receiver late = hosts.Listen(closed);
        cluster.Execute("DELETE FROM spool WHERE body = 1e12");
        load.End(_output);
        Assert.Equal((0, 0), (load.Senders.Failed, load.Readers.Failed));
        Assert.DoesNotMatch(LostLease, cluster[1].Log + cluster[2].Log);
        Assert.DoesNotMatch(
            "still waiting for (AccessShare|RowShare|RowExclusive)Lock on relation",
            await File.ReadAllTextAsync(cluster.Database.LogFile, TestContext.Current.CancellationToken));

        AssertCopies(cluster[1], 6);
        AssertCopies(cluster[2], 6);
        Assert.Equal("12 Emails", await ListByJmapAsync(cluster[2], Users + 1));
        Assert.Equal("Unauthorized", await ListByJmapAsync(cluster[2], Users + 2));
        foreach (Receiver receiver in (Receiver[])[far, late])
        {
            Until.True(() => receiver.Taken.Length >= 6, "the forwarded and the queued copies have arrived");
            Assert.Equal(6, receiver.Taken.Select(mail => Subject(mail.Text)).Distinct().Count());
            Assert.DoesNotContain(
                receiver.Taken, mail => mail.Text.Contains("X-Original-To", StringComparison.Ordinal));
        }
    }

    [Fact]
    public void A_single_node_opens_the_store_of_the_old_program_whole()
    {
        using Workplace workplace = new();
        using OtherHosts hosts = new();
        IPEndPoint closed = hosts.AddHost("late.test");
        NodeSettings settings = new(workplace) { SeedUsers = 1, Program = Old };
        ImapNode.Configure(settings);
        hosts.Connect(settings);
        UpgradeMail mail = new(users: 1);
        using (Node old = Node.Start(settings))
        {
            mail.Write(old, old, static () => { });
            mail.AssertIntact(old);
            old.Admin("alias", "add", "away@example.test", "bob@late.test");
            Send(old, "queued", "away@example.test");
            Assert.Equal(0, old.Stop());
        }

        (settings.Program, settings.SeedUsers) = (Programs.MailCluster, 0);
        Receiver late = hosts.Listen(closed);
        using Node upgraded = Node.Start(settings);
        mail.Write(upgraded, upgraded, static () => { });
        mail.Restore(upgraded, user: 1);
        mail.AssertIntact(upgraded);
        Assert.Equal("queued", Subject(late.Single().Text));
    }

    /// <summary>Applies both kinds of script to the busiest tables, whichever kinds this version has itself.</summary>
    private static async Task ApplySampleMigrationsAsync(NodeCluster cluster)
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        await using NpgsqlConnection connection =
            new($"{cluster.Settings(1).Root["Store"]!["ConnectionString"]};Pooling=false");
        await connection.OpenAsync(token);
        IEnumerable<MigrationScript> scripts = ((string[])["node", "account", "message", "spool"])
            .SelectMany(table => (string[])
            [
                $"ALTER TABLE {table} ADD COLUMN sample bigint NOT NULL DEFAULT 0",
                $"CREATE INDEX CONCURRENTLY {table}_sample ON {table} (sample)",
            ])
            .Select((text, at) => new MigrationScript(9000 + at, "sample", text));
        await new PostgresMigrator(connection, "test", default, NullLogger.Instance).RunAsync([.. scripts], token);
        cluster.Execute("DELETE FROM schema_version WHERE name = 'sample'");
    }

    private static void Upgrade(NodeCluster cluster, int node)
    {
        Assert.Equal(0, cluster[node].Stop());
        Assert.DoesNotMatch(LostLease, cluster[node].Log);
        cluster.Settings(node).Program = Programs.MailCluster;
        cluster.Settings(node).Root["Cluster"]!.AsObject().Remove("LeaseDuration");
        cluster.Settings(node).Root["Jmap"] = JsonNode.Parse("""{ "Enabled": true, "AllowPlainHttp": true }""");
        cluster.Settings(node).Root["Web"] =
            JsonNode.Parse("""{ "Bindings": [{ "Endpoint": "127.0.0.1:0", "Tls": "None" }] }""");
        cluster.StartNode(node);
        cluster.WaitUntilBalanced();
    }

    /// <summary>Each node accepts a message for the users outside the load, and one that is forwarded.</summary>
    private static void Send(NodeCluster cluster, string phase)
    {
        for (int node = 1; node <= cluster.Count; node++)
        {
            string subject = $"{phase} through {NodeCluster.NameOf(node)}";
            int[] users = [.. Enumerable.Range(Users + 1, Users)];
            foreach (IGrouping<int, int> ofOneNode in users.GroupBy(cluster.HomeOf))
            {
                Send(cluster[node], subject, [.. ofOneNode.Select(Node.User)]);
            }

            Send(cluster[node], subject, ["away@example.test", .. users.Select(Node.User)]);
        }
    }

    private static void Send(Node node, string subject, params string[] recipients)
    {
        using Dialogue smtp = Dialogue.Smtp(node.Smtp);
        smtp.Ask("MAIL FROM:<sender@elsewhere.test>", "250");
        Array.ForEach(recipients, recipient => smtp.Ask($"RCPT TO:<{recipient}>", "250"));
        smtp.Ask("DATA", "354");
        smtp.Ask($"Subject: {subject}\r\n\r\nText\r\n.", "250");
    }

    /// <summary>Each user gets two copies from each node in each phase.</summary>
    private static void AssertCopies(Node node, int subjects)
    {
        for (int user = Users + 1; user <= 2 * Users; user++)
        {
            Until.True(() => node.Mailbox(user).Count == 2 * subjects, "all copies are delivered");
            List<StoredMessage> copies = node.Mailbox(user);
            string fields = $"Delivered-To: {Node.User(user)}\r\nX-Original-To: {Node.User(user)}\r\n";
            Assert.Equal(2 * subjects, copies.Count(copy => copy.Text.Contains(fields, StringComparison.Ordinal)));
            Assert.All(copies, copy =>
            {
                string subject = Subject(copy.Text);
                copy.AssertIs(Encoding.ASCII.GetBytes($"Subject: {subject}\r\n\r\nText\r\n"));
            });
        }
    }

    private static async Task<string> ListByJmapAsync(Node node, int user)
    {
        using JmapClient client = new(new($"http://{node.Endpoint("web")}"), Node.User(user), Node.Password(user));
        try
        {
            await client.ConnectAsync();
            return $"{(await client.CallAsync("Email/get"))["list"]!.AsArray().Count} Emails";
        }
        catch (HttpRequestException refusal)
        {
            return $"{refusal.StatusCode}";
        }
    }

    private static string Subject(string message) => message.Split("\nSubject: ")[1].Split('\r')[0];
}
