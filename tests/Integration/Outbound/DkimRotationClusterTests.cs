using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing.Dns;
using Xunit;

namespace MailCluster.Integration.Outbound;

[Trait("Group", "cluster")]
[Collection(nameof(Alone))]
[Trait("Tier", "drill")]
public sealed class DkimRotationClusterTests
{
    private const string Domain = "example.test";

    [Fact]
    public async Task One_of_two_nodes_creates_the_scheduled_key_which_outlives_that_node()
    {
        await using LoopbackDns dns = new();
        using NodeCluster cluster = NodeCluster.Start(
            2, users: 1, isLoopback: true,
            configure: settings => settings.Root["Outbound"] =
                new JsonObject { ["Resolvers"] = new JsonArray(dns.EndPoint.ToString()) }, lease: Lease.Short);
        JsonArray Keys(int via) =>
            JsonNode.Parse(cluster.Admin(via, "domain", "key", "list", Domain, "--json"))!["keys"]!.AsArray();
        int[] Creators() => [.. Enumerable.Range(1, 2).Where(
            node => cluster[node].LogUpToNow().Contains("Created a DKIM key", StringComparison.Ordinal))];

        cluster.Admin(1, "domain", "key", "settings", Domain, "--algorithms", "ed25519", "--rotate-days", "30");
        Until.True(() => Creators().Length > 0, "a node has created the key");
        JsonNode key = Assert.Single(Keys(1))!;
        int creator = Assert.Single(Creators());
        int survivor = 3 - creator;
        Assert.Equal("pending", (string?)key["state"]);

        cluster.Kill(creator);
        dns.AddText((string)key["recordName"]!, (string)key["recordText"]!);
        cluster.Admin(survivor, "domain", "key", "settings", Domain, "--rotate-days", "31");
        Assert.Equal("signing", (string?)Assert.Single(Keys(survivor))!["state"]);
    }
}
