using System.Text.Json;
using MailCluster.Integration.Mailboxes.ObjectStorage;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ColdMail;

/// <summary>Invariants I1 and I2 hold in a cluster that packs mail while one of its nodes is killed.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "objects")]
[Trait("Tier", "drill")]
public sealed class PackLedgerTests(ITestOutputHelper output)
{
    private const int Users = 12;

    /// <summary>Holds up the commit of a pack for as long as its mailbox is listed in "held_mailbox".</summary>
    private const string HoldCommits = """
        CREATE TABLE held_mailbox (id bigint PRIMARY KEY);
        CREATE FUNCTION hold_pack() RETURNS trigger LANGUAGE plpgsql SECURITY DEFINER AS $$
        BEGIN
            WHILE EXISTS (
                SELECT 1 FROM pack p JOIN held_mailbox h ON h.id = p.packed_for
                WHERE p.id = (SELECT pack FROM packed_body WHERE body = NEW.id))
            LOOP
                PERFORM pg_sleep(0.05);
            END LOOP;
            RETURN NEW;
        END $$;
        CREATE TRIGGER hold_pack AFTER UPDATE OF head ON body FOR EACH ROW EXECUTE FUNCTION hold_pack();
        """;

    private const string HeldCommits =
        "pg_stat_activity WHERE datname = current_database() AND wait_event = 'PgSleep'";

    private const string UnpackedMessages = """
        message m LEFT JOIN body_tail t ON t.body = m.body
        WHERE NOT EXISTS (SELECT 1 FROM packed_body p WHERE p.body = coalesce(t.source, m.body))
        """;

    [Fact]
    public void Every_acknowledged_message_is_packed_once_and_whole()
    {
        int seed = TestSeed.Get();
        output.WriteLine($"MAILCLUSTER_SEED={seed}");
        using Bucket bucket = new();
        using NodeCluster cluster = NodeCluster.Start(3, Users, Configure, isLoopback: true, lease: Lease.Short);
        cluster.Execute(HoldCommits);
        Ledger ledger = new();
        Senders senders = new((client, attempt) => cluster.Any(client + attempt), ledger, Users, seed);
        senders.Start();
        Acknowledge(300);
        Until.True(() => Count("pack") >= Users, "the nodes are packing", state: DescribePacking);

        // The node dies after it has stored a pack, in the transaction in which the rows give up their bytes.
        int user = Enumerable.Range(1, Users).First(one => cluster.HomeOf(one) != 1);
        int victim = cluster.HomeOf(user);
        cluster.Execute($"INSERT INTO held_mailbox SELECT id FROM account WHERE folded = 'user{user:D4}'");
        Until.True(() => Count(HeldCommits) > 0, "a commit of a pack is held up");
        Assert.Equal(victim, cluster.HomeOf(user));
        cluster.Kill(victim);
        cluster.Execute("DELETE FROM held_mailbox");
        Acknowledge(300);
        senders.Stop();

        cluster.WaitUntilDelivered();
        Until.True(
            () => Count(UnpackedMessages) == 0, "the other nodes have packed all mail", TimeSpan.FromMinutes(3),
            DescribePacking);
        Assert.NotEqual(0, Count("loose_object WHERE state = 0 AND name LIKE '%-pack-%'"));
        ledger.AssertKept(cluster[1], Users);
        JsonElement audit = Bucket.Json(cluster[1], "store", "audit");
        Assert.Equal(0, audit.GetProperty("findings").GetArrayLength());
        Assert.Equal(Count("body WHERE chunks < 0"), audit.GetProperty("bodies").GetInt64());
        JsonElement packing = Bucket.Json(cluster[1], "store", "status").GetProperty("packing");
        Assert.Equal(Count("packed_body"), packing.GetProperty("bodies").GetInt64());

        // A node that does not pack refuses to move the mail back while the others do.
        cluster.Settings(victim).Root["Store"]!["Objects"]!["ReadOnly"] = true;
        cluster.StartNode(victim);
        ToolResult refused = AdminCommand.Try(cluster[victim], "store", "move", "--to", "database");
        Assert.Contains("The moved mail would be packed again", refused.Output, StringComparison.Ordinal);

        void Configure(NodeSettings settings)
        {
            bucket.Configure(settings);
            settings.Root["Store"]!["Objects"]!["PackAfter"] = "00:00:01";
        }

        void Acknowledge(int more)
        {
            int enough = ledger.Acknowledged + more;
            Until.True(() => ledger.Acknowledged >= enough, "more mail is acknowledged", state: () => senders.Refusals);
        }

        string DescribePacking() =>
            cluster[1].Admin("store", "status") + cluster[1].Admin("jobs") + cluster[1].LogForFailure();

        long Count(string rows) => (long)cluster.Execute($"SELECT count(*) FROM {rows}")!;
    }
}
