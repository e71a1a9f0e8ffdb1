using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Jmap;

/// <summary>MAILCLUSTER_JMAP_SEEDS sets the number of seeds.</summary>
[Trait("Group", "quick")]
[Trait("Tier", "full")]
public sealed class JmapChangesTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData(1, 1)]
    [InlineData(2, 4, Traits = ["Tier", "drill"])]
    public async Task Client_that_follows_changes_equals_a_fresh_listing(int firstSeed, int count)
    {
        int seeds = int.TryParse(Environment.GetEnvironmentVariable("MAILCLUSTER_JMAP_SEEDS"), out int n) ? n : count;
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 2 * seeds };
        ImapNode.Configure(settings);
        settings.Root["Web"] = JsonNode.Parse("""{ "Bindings": [ { "Endpoint": "127.0.0.1:0" } ] }""");
        settings.Root["Jmap"] = new JsonObject { ["Enabled"] = true };
        using Node node = Node.Start(settings);
        int first = TestSeed.Get(firstSeed);
        for (int run = 0; run < seeds; run++)
        {
            output.WriteLine($"MAILCLUSTER_SEED={first + run}");
            using MixedChanges changes = new([node], (2 * run) + 1, (2 * run) + 2, first + run);
            await changes.PlayAsync(150);
        }
    }
}
