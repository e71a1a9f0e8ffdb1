using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Integration.Jmap;
using MailCluster.Integration.Mailboxes.ObjectStorage;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ColdMail;

/// <summary>Tests that the parsed headers and the full-text index of old mail expire, unnoticed by clients.</summary>
[Trait("Group", "objects")]
[Collection(nameof(Alone))]
public sealed class CacheExpiryTests : IDisposable
{
    /// <summary>A search of fewer messages would not use the index.</summary>
    private const int Messages = 12;

    private static readonly string[] Folders = ["INBOX", "Team", "Web"];

    private readonly Workplace _workplace = new();
    private readonly string _key = RandomNumberGenerator.GetHexString(64);

    [Fact]
    public async Task Unused_caches_of_a_single_node_expire_and_come_back()
    {
        Tool.Require("sqlite3");
        NodeSettings settings = new(_workplace) { SeedUsers = 2 };
        Configure(settings);
        string file = Path.Combine(_workplace.DataDirectory, "mailcluster.db");
        List<string> before;
        using (Node node = Node.Start(settings))
        {
            before = await ExpireAsync(node, Count);
            Assert.Equal(0, node.Stop());
        }

        using Node restarted = Node.Start(settings);
        await AssertRebuiltAsync(restarted, Count, before);

        long Count(string query) =>
            long.Parse(Tool.Run("sqlite3", "-cmd", ".timeout 20000", file, query), CultureInfo.InvariantCulture);
    }

    [Fact]
    [Trait("Tier", "drill")]
    public async Task Unused_caches_of_a_cluster_expire_and_come_back()
    {
        using NodeCluster cluster = NodeCluster.Start(2, 2, Configure, isLoopback: true);
        List<string> before = await ExpireAsync(cluster[2], Count);

        // This node has nothing in memory.
        await AssertRebuiltAsync(cluster[1], Count, before);

        long Count(string query) => (long)cluster.Execute(query)!;
    }

    public void Dispose() => _workplace.Dispose();

    /// <summary>Uses all folders once, and then only parts of them until the rest has expired.</summary>
    /// <returns>The answers about the old mail of the inbox, from before the expiry.</returns>
    private static async Task<List<string>> ExpireAsync(Node node, Func<string, long> count)
    {
        using ImapDialogue owner = new(node.Endpoint("imaps"), 1);
        using ImapDialogue member = new(node.Endpoint("imaps"), 2);
        using JmapClient web = await MixedChanges.Open(node, 1).ConnectAsync();
        owner.Ask("CREATE Team");
        owner.Ask("CREATE Web");
        owner.Ask($"SETACL Team {Node.User(2)} lr");
        foreach (string folder in Folders)
        {
            for (int number = 1; number <= Messages; number++)
            {
                owner.Append($"{folder} \"01-Jan-2021 10:00:00 +0000\"", Message(number));
            }
        }

        List<string> before = await ListInboxAsync(node);
        Read(owner, "Team");
        Read(owner, "Web");
        member.Ask($"EXAMINE \"Other Users/{Node.User(1)}/Team\"");
        owner.Ask("EXAMINE INBOX");
        var filter = new { inMailbox = await web.FolderAsync("Web"), body = "word7" };
        Until.True(
            () => State(count) == "INBOX 12 12, Team 12 12, Web 12 12", "all is cached", state: () => State(count));

        // A phone lists new mail, a member lists the shared folder, and a JMAP client searches.
        Until.True(
            () =>
            {
                owner.Append("INBOX", Message(0));
                owner.Ask("NOOP");
                owner.Ask("FETCH * ENVELOPE");
                member.Ask("FETCH 1:* ENVELOPE");
                _ = web.CallAsync("Email/query", new { filter }).GetAwaiter().GetResult();
                return State(count) == "INBOX 0 0, Team 12 0, Web 0 12";
            },
            "the unused caches have expired", state: () => State(count));
        Assert.NotEqual(
            0, count($"SELECT count(*) FROM message JOIN message_cache USING (body) WHERE uid > {Messages}"));
        return before;
    }

    private static async Task AssertRebuiltAsync(Node node, Func<string, long> count, List<string> before)
    {
        Assert.StartsWith("INBOX 0 0,", State(count), StringComparison.Ordinal);
        Assert.Equal(before, await ListInboxAsync(node));
        Until.True(
            () => State(count).StartsWith("INBOX 12 12,", StringComparison.Ordinal), "the entries are back",
            state: () => State(count));
        Until.True(
            () => count("SELECT (SELECT count(*) FROM message_cache) + (SELECT count(*) FROM indexed_text)") == 0,
            "all entries have expired", state: () => State(count));
    }

    /// <summary>Counts the old messages of each folder that have parsed headers, and those that are indexed.</summary>
    private static string State(Func<string, long> count)
    {
        return string.Join(", ", Folders.Select(
            folder => $"{folder} {Count(folder, "message_cache")} {Count(folder, "indexed_text")}"));

        long Count(string folder, string table) => count($"""
            SELECT count(*) FROM message m JOIN folder f ON f.mailbox = m.mailbox AND f.id = m.folder
            WHERE f.name = '{folder}' AND m.uid <= {Messages} AND m.body IN (SELECT body FROM {table})
            """);
    }

    private static async Task<List<string>> ListInboxAsync(Node node)
    {
        using ImapDialogue imap = new(node.Endpoint("imaps"), 1);
        using JmapClient web = await MixedChanges.Open(node, 1).ConnectAsync();
        List<string> answers = Read(imap, "INBOX");
        var filter = new { inMailbox = await web.FolderAsync("inbox"), before = "2022-01-01T00:00:00Z" };
        string[] ids = JmapClient.Texts((await web.CallAsync("Email/query", new { filter }))["ids"]);
        Assert.Equal(Messages, ids.Length);
        answers.Add((await web.CallAsync("Email/get", new { ids }))["list"]!.ToJsonString());
        return answers;
    }

    private static List<string> Read(ImapDialogue imap, string folder)
    {
        imap.Ask($"EXAMINE {folder}");
        List<string> found = imap.Ask($"SEARCH 1:{Messages} BODY word7");
        Assert.Equal(["* SEARCH 7"], found);
        return
        [
            .. found,
            .. imap.Ask($"FETCH 1:{Messages} (ENVELOPE BODYSTRUCTURE)"),
            .. imap.Ask($"SEARCH 1:{Messages} SUBJECT \"Topic 1\""),
            .. imap.Ask($"SORT (REVERSE SUBJECT) UTF-8 1:{Messages}"),
            .. imap.Ask($"THREAD REFERENCES UTF-8 1:{Messages}"),
        ];
    }

    private static byte[] Message(int number) => Encoding.ASCII.GetBytes(
        Bucket.Message($"Topic {number}", 30).Replace("attachment.", $"word{number}.", StringComparison.Ordinal));

    private void Configure(NodeSettings settings)
    {
        ImapNode.Configure(settings);
        settings.Root["Web"] = JsonNode.Parse("""{ "Bindings": [ { "Endpoint": "127.0.0.1:0" } ] }""");
        settings.Root["Jmap"] = new JsonObject { ["Enabled"] = true };
        JsonNode store = settings.Root["Store"] ??= new JsonObject();
        store["MasterKeyFile"] = settings.Workplace.Write("master.key", _key);
        store["Objects"] = new JsonObject
        {
            ["Directory"] = Directory.CreateDirectory(_workplace.File("objects")).FullName,
            ["PackAfter"] = "00:00:06",
        };
    }
}
