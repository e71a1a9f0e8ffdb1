using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Npgsql;
using Xunit;

namespace MailCluster.Integration.Maintenance.Upgrades;

/// <summary>
/// Opens the stores in Stored, which make.py created with released versions. Every message, unique-id, password, alias,
/// folder and flag must be intact, and new numbers must continue above the old ones.
/// </summary>
[Trait("Group", "upgrades")]
public sealed class StoredDataTests
{
    /// <summary>The stores of 0.8.0 that 0.9.0 has opened, without finishing that upgrade.</summary>
    internal const string UnfinishedUpgrade = "0.9.0/unfinished";

    private static readonly string Folder = Path.Combine(AppContext.BaseDirectory, "Stored");

    public static TheoryData<string> Versions =>
        ["0.3.0", "0.4.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0", UnfinishedUpgrade];

    public static TheoryData<string> VersionsWithExports => ["0.6.0", "0.7.0", "0.8.0", "0.9.0"];

    [Theory]
    [MemberData(nameof(Versions))]
    public void An_embedded_store_of_a_released_version_opens_whole(string version)
    {
        using Workplace workplace = new();
        Unpack(version, "sqlite", workplace.DataDirectory);
        AssertWhole(new NodeSettings(workplace), version, "sqlite");
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public async Task A_database_of_a_released_version_opens_whole(string version)
    {
        using Workplace workplace = new();
        AssertWhole(await LoadDatabaseAsync(workplace, version), version, "postgres");
    }

    [Theory]
    [InlineData("0.3.0", 7)]
    [InlineData("0.4.0", 18)]
    public async Task A_database_is_not_migrated_while_an_incompatible_node_holds_a_lease(string version, int schema)
    {
        using Workplace workplace = new();
        NodeSettings settings = await LoadDatabaseAsync(workplace, version);
        string database =
            new NpgsqlConnectionStringBuilder((string)settings.Root["Store"]!["ConnectionString"]!).Database!;
        await PostgresServer.Shared.ExecuteAsync(
            "UPDATE node SET name = 'old.example.test', state = 1, lease_until = now() + interval '1 hour'", database);

        ToolResult refused = Node.Refused(settings);

        Assert.Equal(71, refused.ExitCode);
        Assert.Matches("old.example.test.*Stop all nodes of the old version", refused.Output);
        Assert.Equal(
            schema, await PostgresServer.Shared.ExecuteAsync("SELECT max(version) FROM schema_version", database));
    }

    [Theory]
    [MemberData(nameof(VersionsWithExports))]
    public void The_sealed_bodies_and_objects_of_a_released_version_open_whole(string version)
    {
        using Workplace workplace = new();
        Unpack(version, "sealed", workplace.Folder);
        NodeSettings settings = new(workplace);
        UseObjects(settings);
        AssertWhole(settings, version, "sealed");
    }

    [Fact]
    public void The_packs_of_a_released_version_open_whole()
    {
        using Workplace workplace = new();
        Unpack("0.9.0", "packed", workplace.Folder);
        Assert.NotEmpty(Directory.GetFiles(workplace.File("objects"), "*-pack-*", SearchOption.AllDirectories));
        NodeSettings settings = new(workplace);
        UseObjects(settings);
        AssertWhole(settings, "0.9.0", "packed");
    }

    [Fact]
    [Trait("Tier", "drill")]
    public async Task A_database_from_before_object_storage_moves_to_objects_and_back()
    {
        using Workplace workplace = new();
        NodeSettings settings = await LoadDatabaseAsync(workplace, "0.4.0");
        Tool.Run(Programs.MailCluster, "master-key", "create", workplace.File("master.key"));
        UseObjects(settings);
        ImapNode.Configure(settings);
        foreach (string target in (string[])["objects", "database"])
        {
            settings.Root["Store"]!["Objects"]!["ReadOnly"] = target == "database";
            using Node node = Node.Start(settings);
            Assert.NotEqual(0, (int)JsonNode.Parse(node.Admin("store", "move", "--to", target, "--json"))!["bodies"]!);
            AssertHas(node, Expected("0.4.0", "postgres"));
            Assert.Equal(0, node.Stop());
        }
    }

    [Theory]
    [MemberData(nameof(VersionsWithExports))]
    public void The_exports_of_a_released_version_are_imported_whole(string version)
    {
        using Workplace workplace = new();
        Unpack(version, "export", workplace.Folder);
        NodeSettings settings = new(workplace) { SeedUsers = 0 };
        ImapNode.Configure(settings);
        using Node node = Node.Start(settings);

        foreach (string tenant in Directory.GetDirectories(workplace.File("export")))
        {
            node.Admin("import", "export", tenant, "--trust");
        }

        Assert.Equal(Exported(Expected(version, "sealed")), Exported(Read(node, withFolders: true)));
        Assert.Contains("team@", node.Admin("alias", "list", "example.test"), StringComparison.Ordinal);

        // An import gives new POP3 unique-ids and modification sequences, and does not keep \Recent.
        static string Exported(JsonNode data) =>
            Regex.Replace(data.ToString(), @"uidl.: .*|MODSEQ \(?\d+|RECENT \d+|\\\\Recent ?", "");
    }

    internal static void Unpack(string version, string name, string folder) => Tool.Run(
        "tar", "-xzf", Path.Combine(Folder, version, $"{name}.tar.gz"), "-C",
        Directory.CreateDirectory(folder).FullName);

    private static void UseObjects(NodeSettings settings)
    {
        JsonNode store = settings.Root["Store"] ??= new JsonObject();
        store["MasterKeyFile"] = settings.Workplace.File("master.key");
        store["Objects"] =
            new JsonObject { ["Directory"] = Directory.CreateDirectory(settings.Workplace.File("objects")).FullName };
    }

    internal static async Task<NodeSettings> LoadDatabaseAsync(Workplace workplace, string version)
    {
        Tool.Require("psql");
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
        return settings;
    }

    private static JsonNode Expected(string version, string store) =>
        JsonNode.Parse(File.ReadAllText(Path.Combine(Folder, version, "expected.json")))![store]!;

    private static void AssertHas(Node node, JsonNode expected)
    {
        JsonNode found = Read(node, withFolders: expected["folders"] is not null);
        Assert.True(JsonNode.DeepEquals(expected, found), $"{found}\n is not\n{expected}");
    }

    private static void AssertWhole(NodeSettings settings, string version, string store)
    {
        JsonNode expected = Expected(version, store);
        settings.SeedUsers = 1;
        ImapNode.Configure(settings);
        using Node node = Node.Start(settings);
        AssertHas(node, expected);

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

        // The migrated schema takes every kind of change, and its totals include the old mail.
        UpgradeMail mail = new(users: 1);
        mail.Write(node, node, static () => { });
        mail.Restore(node, user: 1);
        mail.WriteMany(node, user: 1);
        mail.AssertIntact(node);
        Assert.Equal(0, node.Stop());
        AssertLoginsSurviveSealing(settings, now);
    }

    /// <summary>Each step has a new node, so that no cache answers. The second one also raises the counts.</summary>
    private static void AssertLoginsSurviveSealing(NodeSettings settings, JsonNode expected)
    {
        (settings.Root["Store"] ??= new JsonObject())["MasterKeyFile"] ??=
            settings.Workplace.Write("master.key", new string('7', 64));
        settings.SeedUsers = 0;
        foreach ((string command, int iterations) in ((string, int)[])[("seal", 4096), ("unseal", 4097)])
        {
            settings.Root["Accounts"] = new JsonObject { ["ScramIterations"] = iterations };
            using Node node = Node.Start(settings);
            node.Admin("passwords", command);
            AssertHas(node, expected);
            Assert.Equal(0, node.Stop());
        }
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
