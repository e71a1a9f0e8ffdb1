using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Maintenance.Upgrades;

/// <summary>The first start on a store whose upgrade from 0.8.0 to 0.9.0 was never finished.</summary>
[Collection(nameof(Serial))]
[Trait("Group", "upgrades")]
public sealed class EarlierUpgradeTests : IDisposable
{
    private const string RequiredSchema = "SELECT max(version) FROM schema_version";

    private const string State = $"""
        SELECT ({RequiredSchema}) || ' ' || (SELECT count(*) FROM schema_pending) || ' ' || (SELECT count(*) FROM audit)
        """;

    private readonly ReleasedStore _store = new();

    public void Dispose() => _store.Dispose();

    [Theory]
    [InlineData("sqlite", "83")]
    [InlineData("postgres", "100")]
    public async Task The_check_announces_the_finish_and_the_start_keeps_the_way_back(string store, string schema)
    {
        await _store.LoadAsync(StoredDataTests.UnfinishedUpgrade, store);
        _store.Sql($"UPDATE upgrade_clock SET running = {TimeSpan.FromDays(6).TotalMilliseconds}");
        string before = _store.Sql(State);

        JsonNode report = _store.Check(exitCode: 0);

        Assert.Equal("0.9.0", (string?)report["finishesUpgradeTo"]);
        Assert.Equal("0.9.0", (string?)report["canGoBackTo"]);
        Assert.Matches("cannot go back to 0.8.0", report["warnings"]!.ToJsonString());
        Assert.Equal(before, _store.Sql(State));

        using Node node = Node.Start(_store.Settings);

        Assert.Equal(schema, _store.Sql(RequiredSchema));
        JsonNode status = JsonNode.Parse(node.Admin("upgrade", "status", "--json"))!;
        Assert.Equal("0.9.0", (string?)status["canGoBackTo"]);
        Assert.InRange(TimeSpan.FromSeconds((long)status["finishesInSeconds"]!).TotalDays, 6.9, 7);
        Assert.Matches("upgrade.finish.*0.8.0.*0.9.0", node.Admin("audit"));
        Assert.Null(_store.Check(exitCode: 0)["finishesUpgradeTo"]);
    }

    [Fact]
    public async Task A_start_beside_a_live_node_of_0_8_changes_nothing()
    {
        await _store.LoadAsync(StoredDataTests.UnfinishedUpgrade, "postgres");
        _store.Sql("""
            UPDATE node SET name = 'old.example.test', version = '0.8.0', wire_version = 5, state = 1,
                lease_until = now() + interval '1 hour'
            """);
        string before = _store.Sql(State);

        ToolResult refused = Node.Refused(_store.Settings);

        Assert.Equal(71, refused.ExitCode);
        Assert.Matches(@"old.example.test \(0.8.0\).*needs 0.9.0", refused.Output);
        Assert.Equal(before, _store.Sql(State));
        Assert.Matches("old.example.test", _store.Check(exitCode: 1)["problems"]!.ToJsonString());
    }

    [Theory]
    [InlineData("sqlite")]
    [InlineData("postgres")]
    public async Task A_start_that_fails_at_its_configuration_finishes_nothing(string store)
    {
        await _store.LoadAsync(StoredDataTests.UnfinishedUpgrade, store);
        _store.Settings.Root["Outbound"] =
            JsonNode.Parse("""{ "Routes": [{ "Domain": "*", "Tenant": "unknown", "Hosts": ["127.0.0.1:1"] }] }""");
        string before = _store.Sql(State);

        Assert.Equal(71, Node.Refused(_store.Settings).ExitCode);

        Assert.Equal(before, _store.Sql(State));
    }

    [Fact]
    public async Task A_running_node_of_0_9_learns_of_the_finish_and_keeps_serving()
    {
        Assert.SkipUnless(File.Exists(Programs.Previous), "tests/Integration/build-old.sh builds the previous release");
        await _store.LoadAsync(StoredDataTests.UnfinishedUpgrade, "postgres");
        _store.Settings.Program = Programs.Previous;
        _store.Settings.SeedUsers = 1;
        using Node old = Node.Start(_store.Settings);
        Assert.False(UpgradeWitness.IsFinished(old));
        using Workplace second = new();
        NodeSettings settings = new(second) { SeedUsers = 0 };
        settings.Root["Node"]!["Name"] = "mx2.example.test";
        settings.Root["Store"] = _store.Settings.Root["Store"]!.DeepClone();
        settings.Root["Cluster"] = new JsonObject { ["Endpoint"] = $"127.0.0.1:{FreePort.Reserve()}" };

        using Node upgraded = Node.Start(settings);

        // Without a notice, the old node would look again only after a minute.
        Until.True(
            () => Tool.Run("curl", "-s", $"{old.Http}metrics")
                .Contains("\nmailcluster_upgrade_unfinished 0", StringComparison.Ordinal),
            "the old node has seen the finish", TimeSpan.FromSeconds(30));
        upgraded.Deliver(1, "Subject: through the new node\r\n\r\nText\r\n");
        Until.True(() => old.Mailbox(1).Count == 1, "the old node shows the message");
        Assert.Matches("still run 0.9.0", AdminCommand.Try(upgraded, "upgrade", "finish").Output);
    }
}
