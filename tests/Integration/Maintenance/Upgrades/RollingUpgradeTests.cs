using System.Net;
using System.Text;
using MailCluster.Integration.Support;
using MailCluster.Storage.Postgres;
using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;
using Xunit;

namespace MailCluster.Integration.Maintenance.Upgrades;

/// <summary>Invariant I17, with the real program of 0.9.0. It needs the history of the repository.</summary>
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

    private readonly ITestOutputHelper _output;

    public RollingUpgradeTests(ITestOutputHelper output)
    {
        _output = output;
        Assert.SkipUnless(File.Exists(Programs.Previous), "tests/Integration/build-old.sh builds the previous release");
    }

    [Fact]
    public async Task A_large_cluster_goes_forward_back_and_forward_without_a_lost_lease_or_a_failed_session()
    {
        using OtherHosts hosts = new();
        Receiver far = hosts.Add("far.test");
        IPEndPoint closed = hosts.AddHost("late.test");
        using UpgradeWitness witness = new(user: (2 * Users) + 1);
        using NodeCluster cluster = NodeCluster.Start(
            2, (2 * Users) + 1, settings => ConfigureOld(settings, hosts), isLoopback: true, lease: Lease.Default);
        cluster.Settings(1).SeedUsers = 0;
        UpgradeWitness.AddTenants(cluster[1], cluster.Settings(1), sql => cluster.Execute(sql));
        cluster.Admin(1, "alias", "add", "away@example.test", "ann@far.test", "bob@late.test");
        cluster.Execute(LargeTables);
        cluster.Database.Configure("log_lock_waits = on", "deadlock_timeout = 1s");
        cluster.Database.Reload();
        ClusterLoad load = new(cluster, seed: 6, Users);

        Send(cluster, "old");
        await witness.WriteAndCheckAsync(cluster[1]);
        await ReplaceAsync(2, Programs.MailCluster);
        await ApplySampleMigrationsAsync(cluster);
        Send(cluster, "mixed");

        // The old node reads these copies, which both nodes have written.
        AssertCopies(cluster[1], 4);
        Assert.Matches("still run 0.9.0: mx1", AdminCommand.Try(cluster[2], "upgrade", "finish").Output);
        Assert.Matches("runs an earlier version", AdminCommand.Try(cluster[1], "upgrade", "finish").Output);
        await ReplaceAsync(1, Programs.MailCluster);
        UpgradeWitness.SetShorterDefault(cluster[1]);

        await ReplaceAsync(2, Programs.Previous);
        await ReplaceAsync(1, Programs.Previous);
        witness.AssertLongerRetentionHolds(cluster[1]);

        await ReplaceAsync(2, Programs.MailCluster);
        await ReplaceAsync(1, Programs.MailCluster);
        Assert.False(UpgradeWitness.IsFinished(cluster[2]));
        string[][] ignoredByPrevious =
        [
            ["throttle", "set", "--user", "postmaster@example.test"], ["plan", "set", "p", "--daily-download", "1G"],
            ["login-name", "add", "web1", "postmaster@example.test"], ["login-name", "default-domain", "example.test"],
            ["plan", "set", "p", "--off", "import"], ["user", "switches", "postmaster@example.test", "--import", "off"],
        ];
        Assert.All(
            ignoredByPrevious, call => Assert.Matches("upgrade finish", AdminCommand.Try(cluster[1], call).Output));
        cluster.Admin(1, "upgrade", "finish");
        Assert.All(ignoredByPrevious, call => cluster.Admin(1, call));
        Assert.True(UpgradeWitness.IsFinished(cluster[2]));
        await witness.WriteAndCheckAsync(cluster[2]);
        Send(cluster, "new");
        Receiver late = hosts.Listen(closed);
        cluster.Execute("DELETE FROM spool WHERE body = 1e12");
        load.End(_output);
        Assert.Equal((0, 0), (load.Senders.Failed, load.Readers.Failed));
        Assert.DoesNotMatch(LostLease, cluster[1].LogUpToNow() + cluster[2].LogUpToNow());
        Assert.DoesNotMatch(
            "still waiting for (AccessShare|RowShare|RowExclusive)Lock on relation",
            await File.ReadAllTextAsync(cluster.Database.LogFile, TestContext.Current.CancellationToken));

        AssertCopies(cluster[1], 6);
        AssertCopies(cluster[2], 6);
        AssertForwarded(far);
        AssertForwarded(late);
        AssertOldIsRefused(cluster[2], cluster.Settings(2));

        async Task ReplaceAsync(int node, string program)
        {
            Restart(cluster, node, program);
            load.Run(20);
            await witness.WriteAndCheckAsync(cluster[node]);
        }
    }

    [Fact]
    public async Task A_single_node_goes_forward_back_and_forward_under_load()
    {
        using Workplace workplace = new();
        using OtherHosts hosts = new();
        using UpgradeWitness witness = new(user: Users + 1);
        Ledger ledger = new();
        NodeSettings settings = new(workplace) { SeedUsers = Users + 1 };
        ConfigureOld(settings, hosts);
        int phases = 0;

        await RunAsync(Programs.Previous, node => UpgradeWitness.AddTenants(node, settings, RunSql));
        await RunAsync(Programs.MailCluster, UpgradeWitness.SetShorterDefault);
        await RunAsync(Programs.Previous, witness.AssertLongerRetentionHolds);
        await RunAsync(Programs.MailCluster, node => node.Admin("upgrade", "finish"));

        using Node last = Node.Start(settings);
        ledger.AssertKept(last, Users);
        AssertOldIsRefused(last, settings);

        void RunSql(string sql) => Tool.Run(
            "sqlite3", "-cmd", ".timeout 30000", Path.Combine(workplace.DataDirectory, "mailcluster.db"), $"\n{sql}");

        // The node is stopped while the clients are still at work.
        async Task RunAsync(string program, Action<Node> step)
        {
            settings.Program = program;
            using Node node = Node.Start(settings);
            ledger.AssertKept(node, Users);
            step(node);
            await witness.WriteAndCheckAsync(node);
            Senders senders = new(node, ledger, Users, ++phases);
            Readers readers = new((_, _) => node.HasExited ? null : node, ledger, Users / 2, phases);
            int acknowledged = ledger.Acknowledged;
            int removed = ledger.Removed;
            senders.Start();
            readers.Start();
            Until.True(() => ledger.Acknowledged > acknowledged + 100 && ledger.Removed > removed, "mail flows");
            Assert.Equal(0, node.Stop());
            senders.Stop();
            readers.Stop();
        }
    }

    [Fact]
    public void A_single_node_opens_the_store_of_the_old_program_whole()
    {
        using Workplace workplace = new();
        using OtherHosts hosts = new();
        IPEndPoint closed = hosts.AddHost("late.test");
        NodeSettings settings = new(workplace) { SeedUsers = 1, Program = Programs.Previous };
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
        cluster.Execute("DELETE FROM schema_pending WHERE name = 'sample'");
    }

    private static void ConfigureOld(NodeSettings settings, OtherHosts hosts)
    {
        settings.Program = Programs.Previous;
        UpgradeWitness.Configure(settings, hosts);
    }

    private static void AssertOldIsRefused(Node running, NodeSettings settings)
    {
        Assert.Equal(0, running.Stop());
        settings.Program = Programs.Previous;
        ToolResult refused = Node.Refused(settings);
        Assert.Equal(71, refused.ExitCode);
        Assert.Contains("Use a newer version", refused.Output, StringComparison.Ordinal);
    }

    private static void AssertForwarded(Receiver receiver)
    {
        Until.True(() => receiver.Taken.Length >= 6, "the forwarded and the queued copies have arrived");
        Assert.Equal(6, receiver.Taken.Select(mail => Subject(mail.Text)).Distinct().Count());
        Assert.DoesNotContain(receiver.Taken, mail => mail.Text.Contains("X-Original-To", StringComparison.Ordinal));
    }

    private static void Restart(NodeCluster cluster, int node, string program)
    {
        Assert.Equal(0, cluster[node].Stop());
        Assert.DoesNotMatch(LostLease, cluster[node].LogUpToNow());
        cluster.Settings(node).Program = program;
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

    private static string Subject(string message) => message.Split("\nSubject: ")[1].Split('\r')[0];
}
