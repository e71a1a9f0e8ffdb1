using System.Globalization;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Npgsql;
using Xunit;

namespace MailCluster.Integration;

/// <summary>
/// Opens the stores in Stored, which make.py created with released versions. Every message, unique-id, password, alias,
/// folder and flag must be intact, and new numbers must continue above the old ones.
/// </summary>
[Trait("Group", "upgrades")]
public sealed class StoredDataTests
{
    private static readonly string Folder = Path.Combine(AppContext.BaseDirectory, "Stored");

    [Theory]
    [InlineData("0.3.0")]
    [InlineData("0.4.0")]
    public void An_embedded_store_of_a_released_version_opens_whole(string version)
    {
        using Workplace workplace = new();
        Directory.CreateDirectory(workplace.DataDirectory);
        Tool.Run("tar", "-xzf", Path.Combine(Folder, version, "sqlite.tar.gz"), "-C", workplace.DataDirectory);
        AssertWhole(new NodeSettings(workplace) { SeedUsers = 0 }, version, "sqlite");
    }

    [Theory]
    [InlineData("0.3.0")]
    [InlineData("0.4.0")]
    public async Task A_database_of_a_released_version_opens_whole(string version)
    {
        Tool.Require("psql");
        using Workplace workplace = new();
        string connection = await PostgresServer.Shared.NewDatabaseAsync();
        NpgsqlConnectionStringBuilder to = new(connection);
        string dump = workplace.File("dump.sql");
        Tool.Run("sh", "-c", "gunzip -c \"$1\" >\"$2\"", "sh", Path.Combine(Folder, version, "postgres.sql.gz"), dump);
        Tool.Run(
            "psql", "-q", "-v", "ON_ERROR_STOP=1", "-f", dump,
            $"postgresql://{to.Username}:{to.Password}@127.0.0.1:{to.Port}/{to.Database}");
        NodeSettings settings = new(workplace) { SeedUsers = 0 };
        string link = string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{FreePort.Reserve()}");
        settings.Root["Store"] = new JsonObject { ["Kind"] = "PostgreSql", ["ConnectionString"] = connection };
        settings.Root["Cluster"] = new JsonObject { ["Endpoint"] = link };
        AssertWhole(settings, version, "postgres");
    }

    private static void AssertWhole(NodeSettings settings, string version, string store)
    {
        JsonNode expected =
            JsonNode.Parse(File.ReadAllText(Path.Combine(Folder, version, "expected.json")))![store]!;
        ImapNode.Configure(settings);
        using Node node = Node.Start(settings);
        JsonNode found = Read(node, withFolders: expected["folders"] is not null);
        Assert.True(JsonNode.DeepEquals(expected, found), $"{found}\n is not\n{expected}");

        using (Dialogue dialogue = Dialogue.Smtp(node.Smtp))
        {
            dialogue.Ask("MAIL FROM:<sender@elsewhere.test>", "250");
            dialogue.Ask("RCPT TO:<team@example.test>", "250");
            dialogue.Ask("DATA", "354");
            dialogue.Send("Subject: of the new version\r\n\r\nbody\r\n");
            dialogue.Ask(".", "250");
            dialogue.Ask("QUIT", "221");
        }

        JsonNode now = Read(node, withFolders: false);
        foreach (string user in (string[])["alice@example.test", "bob@example.test"])
        {
            JsonArray before = expected[user]!["messages"]!.AsArray();
            JsonArray after = now[user]!["messages"]!.AsArray();
            Assert.Equal(before.Count + 1, after.Count);
            Assert.True(
                Uidl(after[^1]!) > Uidl(before[^1]!), $"{Uidl(after[^1]!)} is not after those that were given.");
        }

        Assert.Equal(0, node.Stop());
    }

    /// <summary>Reads the data with Python's poplib and imaplib, as was done when the data set was created.</summary>
    private static JsonNode Read(Node node, bool withFolders)
    {
        string[] imaps = withFolders ? [node.Endpoint("imaps").ToString()] : [];
        return JsonNode.Parse(
            Tool.Run("python3", [Path.Combine(Folder, "make.py"), "--read", node.Pop3.ToString(), .. imaps]))!;
    }

    private static long Uidl(JsonNode message) =>
        long.Parse(message["uidl"]!.GetValue<string>(), CultureInfo.InvariantCulture);
}
