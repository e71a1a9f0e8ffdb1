using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Integration.Mailboxes.ColdMail;
using MailCluster.Integration.Mailboxes.ObjectStorage;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Mailboxes.Repair;

/// <summary>Until the loss of a pack is confirmed, every protocol gives temporary errors (invariant I19).</summary>
[Trait("Group", "objects")]
public sealed class SuspectedLossTests : IDisposable
{
    private const int Damaged = 6;

    private readonly PackingNode _host = new();
    private readonly string[] _mail = [.. Enumerable.Range(1, 8).Select(number => PackedMail.Small($"old{number}"))];
    private readonly string _pack;
    private readonly byte[] _saved;

    /// <summary>The first six messages of the inbox are damaged, and the last two are intact.</summary>
    public SuspectedLossTests()
    {
        _host.Start();
        Array.ForEach(_mail, message => _host.Deliver(message, 1));
        _host.WaitUntilPacked(_mail.Length);
        _pack = _host.FindPackInUse();
        _saved = File.ReadAllBytes(_pack);
        int intactFrom = int.Parse(
            _host.Query($"SELECT start FROM packed_body ORDER BY start LIMIT 1 OFFSET {Damaged}"),
            System.Globalization.CultureInfo.InvariantCulture);
        File.WriteAllBytes(_pack, [.. new byte[intactFrom], .. _saved[intactFrom..]]);

        // The earlier packs would let the node repair the damage by itself.
        Array.ForEach([.. _host.PackFiles.Except([_pack])], File.Delete);
    }

    private Node Node => _host.Node;

    public void Dispose() => _host.Dispose();

    [Fact]
    public void Pop3_and_imap_refuse_the_unreadable_messages_and_serve_the_others()
    {
        using (Dialogue pop3 = _host.OpenMaildrop(1))
        {
            pop3.Ask("RETR 1", "-ERR [SYS/TEMP]");
            pop3.Ask("TOP 2 0", "-ERR [SYS/TEMP]");
            pop3.Ask("RETR 7", "+OK");
            pop3.ReadMultiline();
            pop3.Ask("QUIT", "+OK");
        }

        using ImapDialogue imap = _host.OpenInbox(1);
        foreach (string item in (string[])["BODY.PEEK[]", "BODY.PEEK[TEXT]", "BODY.PEEK[HEADER]"])
        {
            string text = ImapOutcome.Unavailable(imap, $"FETCH 1:* {item}").Text;
            Assert.Contains("old7", text, StringComparison.Ordinal);
            Assert.Contains("old8", text, StringComparison.Ordinal);
            Assert.DoesNotContain("lost", text, StringComparison.Ordinal);
        }

        ImapOutcome.Unavailable(imap, "SEARCH BODY text");
        ToolResult export = AdminCommand.Try(Node, "export", "mailbox", Node.User(1), _host.Workplace.File("export"));
        Assert.NotEqual(0, export.ExitCode);

        File.WriteAllBytes(_pack, _saved);
        PackedMail.AssertHas(Node, 1, _mail);
    }

    [Fact]
    public void A_failed_read_shows_in_the_status_and_the_metrics_until_the_node_finds_the_pack_intact()
    {
        using ImapDialogue imap = _host.OpenInbox(1);
        ImapOutcome.Unavailable(imap, "FETCH 1 BODY.PEEK[]");

        Node.WaitForLog("Clients get a temporary error while it is checked.");
        Assert.Contains("1 bodies cannot be read", Node.Admin("store", "status"), StringComparison.Ordinal);
        Until.True(() => Bucket.Metric(Node, "suspected") == "1", "the gauge shows the fault");

        File.WriteAllBytes(_pack, _saved);
        Until.True(() => Bucket.Json(Node, "store", "status").GetProperty("suspected").GetInt64() == 0, "it has ended");
    }

    [Fact]
    public void Only_the_explicit_option_confirms_a_loss_and_it_is_audited()
    {
        Assert.Equal(Enumerable.Repeat("suspected", Damaged), Audit());
        Assert.Equal(Enumerable.Repeat("suspected", Damaged), Audit("--repair"));
        Assert.Equal(Enumerable.Repeat("lost", Damaged), Audit("--confirm-losses"));

        Until.True(() => Bucket.Metric(Node, "lost") == $"{Damaged}", "the gauge shows the losses");
        Assert.Contains("store.confirm-losses", Node.Admin("audit"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Jmap_serves_the_other_messages_once_the_fault_has_lasted_a_minute()
    {
        using JmapClient jmap = _host.NewJmapClient(1);
        await jmap.ConnectAsync();
        Assert.Equal("serverUnavailable", await jmap.ErrorAsync("Email/query", "{}"));

        Audit();
        _host.Stop();
        string database = Path.Combine(_host.Workplace.DataDirectory, "mailcluster.db");
        Tool.Run("sqlite3", database, "UPDATE body_fault SET failed_for = 60000");
        _host.Start();

        using JmapClient later = _host.NewJmapClient(1);
        await later.ConnectAsync();
        JsonNode found = await later.CallAsync("Email/query", """{ "sort": [{ "property": "receivedAt" }] }""");
        string[] ids = [.. found["ids"]!.AsArray().Select(id => (string)id!)];
        Assert.Equal(_mail.Length, ids.Length);
        JsonNode intact = await later.CallAsync("Email/get", Get(ids[^1]));
        Assert.Equal("old8", (string?)intact["list"]![0]!["subject"]);
        Assert.Equal("serverUnavailable", await later.ErrorAsync("Email/get", Get(ids[0])));

        static string Get(string id) => $$"""{ "ids": ["{{id}}"], "properties": ["subject"] }""";
    }

    /// <summary>Returns the status of each finding.</summary>
    private string[] Audit(params string[] options)
    {
        ToolResult result = AdminCommand.Try(Node, ["store", "audit", "--json", .. options]);
        Assert.Equal(1, result.ExitCode);

        // The advice on standard error can come before the report.
        string json = result.Output.Split('\n').Single(line => line.StartsWith('{'));
        JsonElement findings = JsonElement.Parse(json).GetProperty("findings");
        return [.. findings.EnumerateArray().Select(finding => finding.GetProperty("status").GetString()!)];
    }
}
