using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ColdMail;

/// <summary>The messages of a pack whose loss is confirmed appear as notices, and return when it is put back.</summary>
[Trait("Group", "objects")]
public sealed class LostPackTests : IDisposable
{
    private const string Notice = "This message is lost";

    private readonly PackingNode _host = new();

    public LostPackTests() => _host.Start();

    private Node Node => _host.Node;

    public void Dispose() => _host.Dispose();

    [Fact]
    public async Task A_missing_pack_gives_notices_and_findings_until_it_is_put_back()
    {
        string[] mail = [PackedMail.Small("small"), PackedMail.Large("large"), PackedMail.Small("third")];
        Array.ForEach(mail, message => _host.Deliver(message, 1));
        _host.WaitUntilPacked(3);
        string pack = _host.FindPackInUse();
        byte[] saved = await File.ReadAllBytesAsync(pack, TestContext.Current.CancellationToken);
        File.Delete(pack);
        Assert.Equal(["missing", "missing", "missing"], Audit(pack, "--confirm-losses"));

        Assert.All(Node.Mailbox(1), message => Assert.Contains(Notice, message.Text, StringComparison.Ordinal));
        using ImapDialogue imap = _host.OpenInbox(1);
        foreach (string item in (string[])["BODY.PEEK[]", "ENVELOPE", "BODY.PEEK[HEADER]"])
        {
            List<string> lines = imap.Ask($"FETCH 1:* {item}");
            Assert.Equal(3, lines.Count(line => line.Contains(Notice, StringComparison.Ordinal)));
        }

        Assert.Equal(["* SEARCH 1 2 3"], imap.Ask("SEARCH BODY administrator"));
        using JmapClient jmap = _host.NewJmapClient(1);
        await jmap.ConnectAsync();
        Assert.Equal([Notice, Notice, Notice], await ListSubjectsAsync(jmap));
        string export = Node.Admin("export", "mailbox", Node.User(1), _host.Workplace.File("export"));
        Assert.Contains("lost", export, StringComparison.OrdinalIgnoreCase);
        Assert.Equal(["missing", "missing", "missing"], Audit(pack));
        Assert.Equal(["missing", "missing", "missing"], Audit(pack, "--quick"));

        await File.WriteAllBytesAsync(pack, saved, TestContext.Current.CancellationToken);
        PackedMail.AssertHas(Node, 1, mail);
        Assert.DoesNotContain(Notice, string.Concat(imap.Ask("FETCH 1:* FULL")), StringComparison.Ordinal);
        Assert.Equal(["* SEARCH 3"], imap.Ask("SEARCH BODY third"));
        Assert.Equal(["large", "small", "third"], await ListSubjectsAsync(jmap));
        Assert.Empty(Audit(pack));
    }

    [Fact]
    public void A_damaged_or_truncated_pack_loses_only_the_messages_in_the_damaged_part()
    {
        string[] mail = [.. Enumerable.Range(1, 6).Select(number => PackedMail.Small($"shared{number}"))];
        Array.ForEach(mail, message => _host.Deliver(message, 1, 2));
        _host.WaitUntilPacked(6);
        _host.Objects["CacheSize"] = 1 << 30;
        _host.Restart();
        string pack = _host.FindPackInUse();
        byte[] saved = File.ReadAllBytes(pack);
        byte[] damaged = saved[..^1];
        damaged[0] ^= 1;
        File.WriteAllBytes(pack, damaged);
        Assert.Equal(["damaged", "damaged"], Audit(pack, "--quick", "--confirm-losses"));

        bool[] areLost = [.. Node.Mailbox(2).Select(found => found.Text.Contains(Notice, StringComparison.Ordinal))];
        Assert.Equal([true, false, false, false, false, true], areLost);
        Assert.Equal(["damaged", "damaged"], Audit(pack));

        File.WriteAllBytes(pack, saved);
        PackedMail.AssertHas(Node, 1, mail);
        PackedMail.AssertHas(Node, 2, mail);
    }

    [Fact]
    public void A_downgraded_message_is_not_shortened_if_its_pack_returns_during_a_pop3_session()
    {
        using ImapDialogue imap = _host.OpenInbox(1);
        PackedMail.Append(imap, PackedMail.WithUtf8Header("downgraded"));
        _host.WaitUntilPacked(1);
        string pack = _host.FindPackInUse();
        File.Move(pack, _host.Workplace.File("pack"));
        Assert.NotEmpty(Audit(pack, "--confirm-losses"));

        using Dialogue pop3 = _host.OpenMaildrop(1);
        pop3.Ask("RETR 1", "+OK");
        Assert.Contains(Notice, Encoding.ASCII.GetString(pop3.ReadMultiline()), StringComparison.Ordinal);
        File.Move(_host.Workplace.File("pack"), pack);
        pop3.Ask("RETR 1", "-ERR [SYS/TEMP]");
        pop3.Ask("QUIT", "+OK");

        PackedMail.AssertHas(Node, 1, "--b--\r\n");
    }

    [Fact]
    public void The_sort_order_of_a_large_folder_returns_with_its_pack()
    {
        const int Count = 300;
        using ImapDialogue imap = _host.OpenInbox(1);
        for (int number = Count; number > 0; number--)
        {
            PackedMail.Append(imap, PackedMail.Small($"subject{number:D3}"));
        }

        _host.WaitUntilPacked(Count);
        string pack = _host.FindPackInUse();
        File.Move(pack, _host.Workplace.File("pack"));
        Assert.NotEmpty(Audit(pack, "--confirm-losses"));
        imap.Ask("NOOP");
        imap.Ask("SORT (SUBJECT) UTF-8 ALL");
        File.Move(_host.Workplace.File("pack"), pack);

        string order = string.Join(' ', Enumerable.Range(1, Count).Reverse());
        Assert.Equal([$"* SORT {order}"], imap.Ask("SORT (SUBJECT) UTF-8 ALL"));
    }

    private static async Task<string[]> ListSubjectsAsync(JmapClient jmap)
    {
        JsonNode found = await jmap.CallAsync("Email/get", """{ "properties": ["subject"] }""");
        return [.. found["list"]!.AsArray().Select(email => (string)email!["subject"]!).Order()];
    }

    /// <summary>Returns the kinds of the findings. Each must name the pack and the first user.</summary>
    private string[] Audit(string pack, params string[] options)
    {
        ToolResult result = AdminCommand.Try(Node, ["store", "audit", "--json", .. options]);
        string json = result.Output.Split('\n').Single(line => line.StartsWith('{'));
        JsonElement[] findings = [.. JsonElement.Parse(json).GetProperty("findings").EnumerateArray()];
        foreach (JsonElement finding in findings)
        {
            Assert.EndsWith(finding.GetProperty("name").GetString()!, pack, StringComparison.Ordinal);
            Assert.Contains(Node.User(1), finding.GetProperty("mailboxes").ToString(), StringComparison.Ordinal);
        }

        Assert.Equal(findings.Length == 0, result.ExitCode == 0);
        return [.. findings.Select(finding => finding.GetProperty("kind").GetString()!)];
    }
}
