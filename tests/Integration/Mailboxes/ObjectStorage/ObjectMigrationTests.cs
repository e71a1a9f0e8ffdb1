using System.Diagnostics;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ObjectStorage;

/// <summary>Moves the mail that the previous release has stored to an S3 server and back, under load.</summary>
[Collection(nameof(Serial))]
[Trait("Group", "upgrades")]
[Trait("Tier", "drill")]
public sealed class ObjectMigrationTests
{
    /// <summary>The load goes to the users before this one.</summary>
    private const int Owner = 4;

    [Fact]
    public void A_store_of_the_old_program_moves_to_objects_and_back_and_reads_identical()
    {
        Assert.SkipUnless(File.Exists(Programs.Previous), "tests/Integration/build-old.sh builds the previous release");
        using Bucket bucket = new();
        using NodeCluster cluster = NodeCluster.Start(
            1, Owner,
            settings =>
            {
                settings.Program = Programs.Previous;
                ImapNode.Configure(settings);
            },
            isLoopback: true);
        for (int number = 0; number < 24; number++)
        {
            cluster[1].Deliver(Owner, Bucket.Message($"old {number}", number * number * 2000));
        }

        cluster.WaitUntilDelivered();
        string[] before = Read(cluster[1]);
        NodeSettings settings = cluster.Settings(1);
        (settings.Program, settings.SeedUsers) = (Programs.MailCluster, 0);
        bucket.Configure(settings);
        Restart(cluster);

        Ledger ledger = new();
        UnderLoad(cluster, ledger, seed: 1, node =>
        {
            ProcessStartInfo throttled = AdminCommand.Start(node, "store", "move", "--to", "objects", "--rate", "64K");
            using (Process slow = Process.Start(throttled)!)
            {
                Until.True(() => Bucket.Metric(node, "moved_total") is not (null or "0"), "the move has begun");
                Assert.False(slow.HasExited, "The move is not throttled.");
                slow.Kill();
            }

            Assert.Contains("Moving: 100 %", node.Admin("store", "move", "--to", "objects"), StringComparison.Ordinal);
        });
        Assert.Equal(0, Bucket.Json(cluster[1], "store", "move", "--to", "objects").GetProperty("bodies").GetInt64());
        Assert.Equal(before, Read(cluster[1]));

        settings.Root["Store"]!["Objects"]!["ReadOnly"] = true;
        Restart(cluster);
        UnderLoad(cluster, ledger, seed: 2, node => node.Admin("store", "move", "--to", "database"));
        bucket.Server.Kill();
        ((JsonObject)settings.Root["Store"]!).Remove("Objects");
        Restart(cluster);
        Assert.Equal(before, Read(cluster[1]));
        ledger.AssertKept(cluster[1], Owner - 1);
    }

    private static void Restart(NodeCluster cluster)
    {
        Assert.Equal(0, cluster[1].Stop());
        cluster.StartNode(1);
        cluster.WaitUntilBalanced();
    }

    /// <summary>Runs the work while mail arrives, and while a client reads the old mail again and again.</summary>
    private static void UnderLoad(NodeCluster cluster, Ledger ledger, int seed, Action<Node> work)
    {
        (Node node, int acknowledged) = (cluster[1], ledger.Acknowledged);
        string[] expected = Read(node);
        using ManualResetEventSlim never = new();
        Senders senders = new(node, ledger, Owner - 1, seed) { Pause = () => never.Wait(200) };
        senders.Start();
        Task working = Task.Run(() => work(node), TestContext.Current.CancellationToken);
        do
        {
            Assert.Equal(expected, Read(node));
        }
        while (!working.IsCompleted);

        senders.Stop();
        working.GetAwaiter().GetResult();
        Assert.True(ledger.Acknowledged > acknowledged);
        cluster.WaitUntilDelivered();
    }

    /// <summary>Returns the ids and hashes of the owner's messages.</summary>
    private static string[] Read(Node node)
    {
        using ImapDialogue imap = new(node.Endpoint("imaps"), Owner);
        List<string> status = imap.Ask("STATUS INBOX (UIDVALIDITY UIDNEXT MESSAGES)");
        imap.Ask("EXAMINE INBOX");
        return
        [
            .. status, .. imap.Ask("FETCH 1:* (UID)"),
            Hash(Encoding.Latin1.GetBytes(string.Concat(imap.Ask("FETCH 1:12 BODY.PEEK[]")))),
            .. node.Mailbox(Owner).Select(message => $"{message.Uidl} {Hash(message.Octets)}"),
        ];

        static string Hash(byte[] octets) => Convert.ToHexString(SHA256.HashData(octets));
    }
}
