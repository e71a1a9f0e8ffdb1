using System.Text.Json;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ObjectStorage;

/// <summary>Invariants I1 and I2 hold in a cluster whose S3 server and one of whose nodes are killed.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "objects")]
[Trait("Tier", "drill")]
public sealed class ObjectLedgerTests(ITestOutputHelper output)
{
    private const int Users = 8;

    [Fact]
    public void Every_acknowledged_message_is_there_once_and_whole()
    {
        int seed = TestSeed.Get();
        output.WriteLine($"MAILCLUSTER_SEED={seed}");
        using Bucket bucket = new();
        using NodeCluster cluster = NodeCluster.Start(2, Users, bucket.Configure, isLoopback: true, lease: Lease.Short);
        Ledger ledger = new();
        Senders senders = new((client, attempt) => cluster.Any(client + attempt), ledger, Users, seed);
        senders.Start();
        Acknowledge(300);

        // While the server is frozen, the node dies with PUTs on their way, which arrive after its death.
        bucket.Server.Pause();
        Until.True(() => Count("loose_object WHERE state = 0") >= 10, "bodies wait between their row and their commit");
        cluster.Kill(2);
        bucket.Server.Resume();
        Acknowledge(300);
        bucket.Server.Kill();
        Acknowledge(300);
        senders.Stop();
        Assert.NotEqual(0, Count("unmoved_body"));

        bucket.Server.Start();
        cluster.StartNode(2);
        cluster.WaitUntilBalanced();
        cluster.WaitUntilDelivered();
        Until.True(
            () => Count(
                "body WHERE octets > 65536 AND (object IS NULL OR object LIKE 'db/%') "
                + "AND id NOT IN (SELECT body FROM body_tail)") == 0,
            "every large body is an object", TimeSpan.FromMinutes(3));

        // The body of a local copy holds only its first fields, and continues in the shared one.
        Assert.Equal(
            0, Count("body JOIN body_tail ON body_tail.body = body.id WHERE chunks <> 0 OR length(head) > 1024"));
        ledger.AssertKept(cluster[2], Users);
        JsonElement audit = Bucket.Json(cluster[2], "store", "audit");
        Assert.Equal(0, audit.GetProperty("findings").GetArrayLength());
        Assert.Equal(Count("body WHERE chunks < 0"), audit.GetProperty("bodies").GetInt64());

        void Acknowledge(int more)
        {
            int enough = ledger.Acknowledged + more;
            Until.True(() => ledger.Acknowledged >= enough, "more mail is acknowledged", state: () => senders.Refusals);
        }

        long Count(string rows) => (long)cluster.Database.ExecuteAsync(
            $"SELECT count(*) FROM {rows}",
            new Npgsql.NpgsqlConnectionStringBuilder((string)cluster.Settings(1).Root["Store"]!["ConnectionString"]!)
                .Database!).GetAwaiter().GetResult()!;
    }
}
