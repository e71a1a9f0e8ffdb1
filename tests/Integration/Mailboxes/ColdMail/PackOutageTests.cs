using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Integration.Mailboxes.ObjectStorage;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ColdMail;

/// <summary>While the object store is down, packed mail gives temporary errors, and everything else works.</summary>
[Trait("Group", "objects")]
public sealed class PackOutageTests : IDisposable
{
    private const int UsageError = 64;

    private readonly PackingNode _host = new();

    public PackOutageTests() => _host.Start();

    private Node Node => _host.Node;

    public void Dispose() => _host.Dispose();

    [Fact]
    public void Pop3_serves_the_login_and_new_mail_and_never_shortens_a_packed_message()
    {
        string[] old = [PackedMail.Small("small"), PackedMail.Large("large"), PackedMail.Small("shared")];
        _host.Deliver(old[0], 1);
        _host.Deliver(old[1], 1);
        _host.Deliver(old[2], 1, 2);
        using ImapDialogue imap = _host.OpenInbox(1);
        PackedMail.Append(imap, PackedMail.WithUtf8Header("downgraded"));
        _host.WaitUntilPacked(4);
        _host.Unmount();
        PackedMail.Append(imap, PackedMail.WithUtf8Header("new"));

        using Dialogue pop3 = _host.OpenMaildrop(1);
        for (int number = 1; number <= 4; number++)
        {
            pop3.Ask($"RETR {number}", "-ERR [SYS/TEMP]");
            pop3.Ask($"TOP {number} 0", "-ERR [SYS/TEMP]");
        }

        AssertRetrievesListedSize(pop3, 5);

        // This session has listed message 4 without knowing its downgraded size.
        _host.Mount();
        pop3.Ask("RETR 4", "-ERR [SYS/TEMP]");
        for (int number = 1; number <= 3; number++)
        {
            pop3.Ask($"RETR {number}", "+OK");
            Assert.EndsWith(old[number - 1], Encoding.Latin1.GetString(pop3.ReadMultiline()), StringComparison.Ordinal);
        }

        pop3.Ask("QUIT", "+OK");
        using Dialogue later = _host.OpenMaildrop(1);
        AssertRetrievesListedSize(later, 4);
    }

    [Fact]
    public void Imap_changes_flags_and_folders_and_gives_temporary_errors_for_packed_content()
    {
        string[] old = [PackedMail.Small("small"), PackedMail.Large("large"), PackedMail.Small("shared")];
        _host.Deliver(old[0], 1);
        _host.Deliver(old[1], 1);
        _host.Deliver(old[2], 1, 2);
        _host.WaitUntilPacked(3);
        _host.Unmount();
        _host.Deliver(PackedMail.Small("new"), 1);

        using ImapDialogue imap = _host.OpenInbox(1);
        string[] items =
        [
            "BODY.PEEK[]", "BODY.PEEK[]<0.10>", "BODY.PEEK[HEADER]", "BODY.PEEK[HEADER.FIELDS (Subject)]",
            "BODY.PEEK[HEADER.FIELDS (Received)]", "BODY.PEEK[TEXT]", "BODY.PEEK[1]", "BINARY.PEEK[1]",
            "BINARY.SIZE[1]", "ENVELOPE", "BODYSTRUCTURE", "PREVIEW", "RFC822.HEADER",
        ];
        foreach (string item in items)
        {
            Assert.Empty(ImapOutcome.Unavailable(imap, $"FETCH 1:3 ({item})").Lines);
            Assert.StartsWith("* 4 FETCH", imap.Ask($"FETCH 4 ({item})")[0], StringComparison.Ordinal);
        }

        string[] searches =
        [
            "SEARCH BODY text", "SEARCH SUBJECT small", "SEARCH NOT HEADER Received absent",
            "SORT (SUBJECT) UTF-8 ALL", "THREAD REFERENCES UTF-8 ALL",
        ];
        Assert.All(searches, search => Assert.Empty(ImapOutcome.Unavailable(imap, search).Lines));
        Assert.Equal(["* SEARCH 4"], imap.Ask("SEARCH 4 BODY text"));
        Assert.Equal(["* SORT 1 2 3 4"], imap.Ask("SORT (ARRIVAL) UTF-8 ALL"));
        Assert.Equal(4, imap.Ask("FETCH 1:* (UID FLAGS INTERNALDATE RFC822.SIZE EMAILID)").Count);
        imap.Ask(@"STORE 1:3 +FLAGS (\Seen $Junk)");
        imap.Ask("CREATE copies");
        imap.Ask("CREATE moved");
        imap.Ask("COPY 1:3 copies");
        imap.Ask("MOVE 1:3 moved");

        _host.Mount();
        foreach (string folder in (string[])["copies", "moved"])
        {
            imap.Ask($"EXAMINE {folder}");
            string fetched = string.Join("\r\n", imap.Ask("FETCH 1:* BODY.PEEK[]"));
            Assert.All(old, message => Assert.Contains(message, fetched, StringComparison.Ordinal));
            Assert.Equal(["* SEARCH 1 3"], imap.Ask("SEARCH BODY \"text of\""));
            Assert.Equal(["* SORT 2 3 1"], imap.Ask("SORT (SUBJECT) UTF-8 ALL"));
        }
    }

    [Fact]
    public void A_fetch_of_the_whole_folder_returns_the_new_mail_after_many_packed_messages()
    {
        for (int number = 1; number <= 12; number++)
        {
            _host.Deliver(PackedMail.Small($"old{number}"), 1, 2);
        }

        _host.WaitUntilPacked(12);
        _host.Unmount();
        _host.Deliver(PackedMail.Small("new"), 1);

        using ImapDialogue imap = _host.OpenInbox(1);
        foreach (string items in (string[])["(FLAGS BODY.PEEK[HEADER])", "BODY.PEEK[]", "(ENVELOPE BODYSTRUCTURE)"])
        {
            ImapOutcome outcome = ImapOutcome.Unavailable(imap, $"FETCH 1:* {items}");
            string response = Assert.Single(outcome.Lines, line => line.StartsWith('*'));
            Assert.StartsWith("* 13 FETCH", response, StringComparison.Ordinal);
            Assert.Contains("<new@elsewhere.test>", outcome.Text, StringComparison.Ordinal);
        }

        // The failed search must not index the messages as empty.
        ImapOutcome.Unavailable(imap, "SEARCH BODY old7");
        _host.Mount();
        Assert.Equal(["* SEARCH 7"], imap.Ask("SEARCH BODY old7"));
    }

    [Fact]
    public async Task Jmap_changes_keywords_and_shows_new_mail_and_gives_temporary_errors_for_packed_content()
    {
        _host.Deliver(PackedMail.Small("old"), 1, 2);
        string id;
        using (JmapClient before = _host.NewJmapClient(1))
        {
            await before.ConnectAsync();
            id = Assert.Single(await QueryAsync(before));
        }

        _host.WaitUntilPacked(1);
        _host.Restart();
        _host.Unmount();
        _host.Deliver(ReplyTo("old"), 1);

        using JmapClient jmap = _host.NewJmapClient(1);
        await jmap.ConnectAsync();
        string update = $$"""{ "update": { "{{id}}": { "keywords/$seen": true } } }""";
        JsonNode changed = await jmap.CallAsync("Email/set", update);
        Assert.True(changed["updated"]!.AsObject().ContainsKey(id), changed.ToJsonString());
        string reply = Assert.Single(await QueryAsync(jmap), other => other != id);
        JsonNode read = await jmap.CallAsync("Email/get", new { ids = new[] { reply }, fetchTextBodyValues = true });
        Assert.Contains("The answer.", read.ToJsonString(), StringComparison.Ordinal);
        Assert.Single(await ListThreadsAsync(jmap));

        Assert.Equal(
            "serverUnavailable",
            await jmap.ErrorAsync("Email/get", new { ids = new[] { id }, fetchTextBodyValues = true }));
        Assert.Equal("serverUnavailable", await jmap.ErrorAsync("Email/query", new { filter = new { body = "text" } }));
        JsonNode blobs = await jmap.CallAsync("Email/get", $$"""{ "ids": ["{{id}}"], "properties": ["blobId"] }""");
        using HttpResponseMessage download = await jmap.DownloadAsync((string)blobs["list"]![0]!["blobId"]!);
        Assert.Equal(HttpStatusCode.ServiceUnavailable, download.StatusCode);
    }

    [Fact]
    public async Task Jmap_threads_packed_mail_by_its_cached_header_or_else_after_the_outage()
    {
        _host.Deliver(PackedMail.Small("old"), 1, 2);
        _host.Deliver(ReplyTo("old"), 1, 2);
        _host.WaitUntilPacked(2);

        // With this setting, the cached headers would expire after a second too.
        _host.Objects.Remove("PackAfter");
        _host.Restart();
        using (ImapDialogue imap = _host.OpenInbox(1))
        {
            imap.Ask("FETCH 1:* ENVELOPE");
        }

        _host.Restart();
        _host.Unmount();

        using JmapClient listed = _host.NewJmapClient(1);
        await listed.ConnectAsync();
        Assert.Single(await ListThreadsAsync(listed));

        // An Email keeps its thread for ever, so the thread cannot be guessed.
        using JmapClient unlisted = _host.NewJmapClient(2);
        await unlisted.ConnectAsync();
        Assert.Equal("serverUnavailable", await unlisted.ErrorAsync("Email/query"));
        _host.Mount();
        Assert.Single(await ListThreadsAsync(unlisted));
    }

    /// <param name="command">"move verify" repeats its requests for a minute before it gives up.</param>
    [Theory]
    [InlineData("export")]
    [InlineData("store")]
    [InlineData("move", Traits = ["Tier", "drill"])]
    public void Exports_audits_and_verifications_fail_instead_of_leaving_out_packed_mail(string command)
    {
        string maildir = _host.Workplace.File(Node.User(1));
        Directory.CreateDirectory(Path.Combine(maildir, "cur"));
        Directory.CreateDirectory(Path.Combine(maildir, "new"));
        File.WriteAllText(Path.Combine(maildir, "cur", "1700000000.1.host:2,S"), PackedMail.Small("imported"));
        string[] import = ["import", "maildir", maildir, "--mailbox", Node.User(1)];
        string[] verify = ["move", "verify", Node.User(1), "--maildir", _host.Workplace.File("%u")];
        Node.Admin(import);
        _host.WaitUntilPacked(1);
        _host.Unmount();

        string[][] commands =
        [
            ["export", "mailbox", Node.User(1), _host.Workplace.File("export")],
            ["export", "mailbox", Node.User(1), _host.Workplace.File("mbox"), "--format", "mbox"],
            verify, ["store", "audit"], ["store", "audit", "--quick"],
        ];
        foreach (string[] words in commands.Where(words => words[0] == command))
        {
            ToolResult result = AdminCommand.Try(Node, words);
            Assert.True(result.ExitCode is not (0 or UsageError), $"{result.ExitCode}: {result.Output}");
            Assert.DoesNotContain("lost", result.Output, StringComparison.OrdinalIgnoreCase);
        }

        Node.Admin(import);
        _host.Mount();
        Node.Admin(verify);
        PackedMail.AssertHas(Node, 1, PackedMail.Small("imported"));
    }

    private static string ReplyTo(string name) =>
        $"From: bob@elsewhere.test\r\nSubject: Re: {name}\r\nIn-Reply-To: <{name}@elsewhere.test>\r\n"
        + "\r\nThe answer.\r\n";

    private static async Task<string[]> QueryAsync(JmapClient jmap)
    {
        JsonNode found = await jmap.CallAsync("Email/query");
        return JmapClient.Texts(found["ids"]);
    }

    /// <summary>Returns the threads of a mailbox that has two Emails.</summary>
    private static async Task<string[]> ListThreadsAsync(JmapClient jmap)
    {
        JsonNode found = await jmap.CallAsync("Email/get", """{ "properties": ["threadId"] }""");
        JsonArray emails = found["list"]!.AsArray();
        Assert.Equal(2, emails.Count);
        return [.. emails.Select(email => (string)email!["threadId"]!).Distinct()];
    }

    private static void AssertRetrievesListedSize(Dialogue pop3, int number)
    {
        int size = int.Parse(pop3.Ask($"LIST {number}", "+OK").Split(' ')[2], CultureInfo.InvariantCulture);
        pop3.Ask($"RETR {number}", "+OK");
        byte[] message = pop3.ReadMultiline();
        Assert.Equal(size, message.Length);
        Assert.True(Ascii.IsValid(message));
        Assert.EndsWith("--b--\r\n", Encoding.ASCII.GetString(message), StringComparison.Ordinal);
    }
}
