using System.Text.Json;
using MailCluster.Integration.Mailboxes.ObjectStorage;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Mailboxes.Repair;

/// <summary>
/// Invariant I19 with real clients: a proxy in front of Garage spoils answers at random, while POP3 clients delete
/// whatever they receive.
/// </summary>
[Collection(nameof(Alone))]
[Trait("Group", "objects")]
public sealed class SpoiledAnswerTests(ITestOutputHelper output)
{
    private const int Users = 6;

    [Theory]
    [InlineData(1, 300)]
    [InlineData(3, 3000, Traits = ["Tier", "drill"])]
    public void Pop3_clients_that_delete_lose_no_message(int nodes, int messages)
    {
        int seed = TestSeed.Get();
        output.WriteLine($"MAILCLUSTER_SEED={seed}");
        using Bucket bucket = new();
        using SpoilingS3Proxy proxy = new(bucket.Server.Endpoint, seed);
        using NodeCluster cluster = NodeCluster.Start(nodes, Users, Configure, isLoopback: true);
        Ledger ledger = new();
        Senders senders = new((client, attempt) => cluster.Any(client + attempt), ledger, Users, seed);
        senders.Start();
        Until.True(() => ledger.Acknowledged >= messages, "the mail is acknowledged", state: () => senders.Refusals);
        senders.Stop();
        cluster.WaitUntilDelivered();
        Until.True(() => Count("packed_body") == Count("body WHERE chunks < 0"), "all mail is packed");

        // Until the first refusal, no read succeeds, because a node keeps the parts of packs that it has read.
        proxy.Percent = 100;
        Readers readers = new((user, attempt) => cluster.Any(user + attempt), ledger, Users, seed) { Downloads = true };
        readers.Start();
        Until.True(() => readers.Refused >= 20, "clients get temporary errors", state: () => readers.Failures);
        proxy.Percent = 60;
        Until.True(
            () => ledger.Removed >= ledger.Acknowledged / 2, "half of the mail is downloaded and deleted",
            TimeSpan.FromMinutes(3), () => readers.Failures);
        readers.Stop();
        proxy.Percent = 0;

        output.WriteLine(
            $"{ledger.Acknowledged} messages, {proxy.Spoiled} spoiled answers, {readers.Refused} temporary errors, "
            + $"{ledger.Removed} copies deleted");
        Assert.Equal(0, Count("body_fault WHERE lost IS NOT NULL"));
        ledger.AssertKept(cluster[1], Users);
        JsonElement audit = Bucket.Json(cluster[1], "store", "audit");
        Assert.DoesNotContain(
            audit.GetProperty("findings").EnumerateArray(), one => one.GetProperty("kind").GetString() != "orphaned");

        void Configure(NodeSettings settings)
        {
            bucket.Configure(settings);
            settings.Root["Store"]!["Objects"]!["Endpoint"] = proxy.Endpoint;
            settings.Root["Store"]!["Objects"]!["PackAfter"] = "00:00:01";
        }

        long Count(string rows) => (long)cluster.Execute($"SELECT count(*) FROM {rows}")!;
    }
}
