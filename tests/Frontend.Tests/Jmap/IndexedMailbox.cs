using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MailCluster.Frontend.Tests.RoundTrips;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Frontend.Tests.Jmap;

[CollectionDefinition(nameof(SqliteIndexNode))]
public sealed class SqliteIndexNode() : IndexNode(isCluster: false), ICollectionFixture<SqliteIndexNode>;

public sealed class PostgresIndexNode() : IndexNode(isCluster: true);

public abstract class IndexNode(bool isCluster) : ManagedNode(isCluster)
{
    protected override void Configure(Dictionary<string, string> settings)
    {
        (settings["Jmap:Enabled"], settings["Jmap:AllowPlainHttp"]) = ("true", "true");
        (settings["Imap:LoginType"], settings["Accounts:ScramIterations"]) = ("PlainTextLogin", "4096");
    }
}

/// <summary>Ann's mailbox, which a test changes by IMAP and reads by JMAP. Bob is in her tenant.</summary>
internal sealed partial class IndexedMailbox(string domain, JmapClient ann, JmapClient bob, LineClient imap)
    : IDisposable
{
    public string Domain => domain;

    public JmapClient Ann => ann;

    public JmapClient Bob => bob;

    public string Account => ann.AccountId;

    public long Number => MailCluster.Jmap.Core.Ids.Account(Account)!.Value.Value;

    public static async Task<IndexedMailbox> AddAsync(ManagedNode node)
    {
        var (domain, imap) = (await node.AddTenantAsync(), new LineClient(node.Running, "imap"));
        await imap.ImapAsync($"LOGIN ann@{domain} \"{ManagedNode.Password}\"");
        await imap.ImapAsync("SELECT INBOX");
        return new(
            domain, await ConnectAsync(node.Running, $"ann@{domain}"),
            await ConnectAsync(node.Running, $"bob@{domain}"),
            imap);
    }

    public static Task<JmapClient> ConnectAsync(
        RunningNode node, string user, string password = ManagedNode.Password) =>
        new JmapClient(new($"http://{node.Node.Listeners.First(one => one.Binding == "web").Endpoint}"), user, password)
            .ConnectAsync();

    public static string Literal(string text) => $"{{{Encoding.UTF8.GetByteCount(text)}+}}\r\n{text}";

    public static string Reply(int topic) =>
        $"Subject: Re: topic {topic}\r\nReferences: <{topic}@far.test>\r\n\r\nText\r\n";

    public static string CountsOf(JsonNode folder) =>
        $"{folder["totalEmails"]} {folder["unreadEmails"]} {folder["totalThreads"]} {folder["unreadThreads"]}";

    public async Task ImapAsync(params string[] commands)
    {
        foreach (var command in commands)
        {
            await imap.ImapAsync(command);
        }
    }

    /// <summary>Selects the folder, and returns the new Email's id.</summary>
    public async Task<string> AppendAsync(string text, string folder = "INBOX", string flags = "", int day = 1)
    {
        await ImapAsync($"APPEND {folder} ({flags}) \"{day:00}-Mar-2024 12:00:00 +0000\" {Literal(text)}");
        return (await ListAsync(folder))[^1].Id;
    }

    /// <summary>Selects the folder, and returns each message with its line of FETCH.</summary>
    public async Task<(string Id, string Line)[]> ListAsync(string folder)
    {
        await ImapAsync($"SELECT {folder}");
        return [.. Fetched().Matches(await imap.ImapAsync("UID FETCH 1:* (EMAILID FLAGS)"))
            .Select(match => (match.Groups[1].Value, match.Value))];
    }

    public async Task<string> CountAsync(string folder) =>
        CountsOf((await ann.CallAsync(
            "Mailbox/get", new { ids = new[] { await ann.FolderAsync(folder) } }))["list"]![0]!);

    public async Task<string[]> QueryAsync(object arguments) =>
        JmapClient.Texts((await ann.CallAsync("Email/query", arguments))["ids"]);

    public void Dispose()
    {
        ann.Dispose();
        bob.Dispose();
        imap.Dispose();
    }

    [GeneratedRegex(@"\* .*EMAILID \((M\d+)\).*")]
    private static partial Regex Fetched();
}
