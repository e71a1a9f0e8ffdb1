using MailCluster.Actors.Diagnosis;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Frontend.Tests.RoundTrips;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Testing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Diagnosis;

public sealed class ProtocolLogTests(SqliteDiagnosisNode node) : IClassFixture<SqliteDiagnosisNode>
{
    private const string Password = ManagedNode.Password;

    [Fact]
    public async Task A_users_log_has_the_commands_of_all_three_protocols_and_no_secret_or_other_user()
    {
        var d = await node.AddTenantAsync();
        var plain = DiagnosisNode.Base64($"\0ann@{d}\0{Password}");
        using var earlier = await node.ImapAsync($"ann@{d}");
        var id = await StartAsync(node, $"--user ANN@{d}");
        await earlier.ImapAsync("NAMESPACE");

        using var smtp = new LineClient(node.Running, "submission");
        await smtp.AskAsync("EHLO laptop.example", "250 ");
        await smtp.AskAsync("AUTH PLAIN", "334");
        await smtp.AskAsync(plain, "235");
        await smtp.AskAsync($"MAIL FROM:<ann@{d}>\r\nRCPT TO:<ann@{d}>\r\nDATA", "354");
        await smtp.AskAsync("Subject: salary\r\n\r\nsalary\r\n.", "250");
        using var pop3 = new LineClient(node.Running, "pop3");
        await pop3.AskAsync($"USER ann@{d}\r\nPASS wrong-horse", "-ERR");
        await pop3.AskAsync($"USER ann@{d}\r\nPASS {Password}\r\nRETR 1", ".");
        using var imap = new LineClient(node.Running, "imap");
        await imap.ImapAsync($"LOGIN ann@{d} {{{Password.Length}+}}\r\n{Password}");
        await imap.ImapAsync("APPEND INBOX {8+}\r\nsalary\r\n");
        await imap.ImapAsync("SELECT INBOX");
        await imap.ImapAsync("FETCH 1:* (ENVELOPE PREVIEW BODY[])");
        await imap.AskAsync("b UID FETCH 1 (BODY.PEEK[])\r\nc UID FETCH 2 (BODY.PEEK[])", "c OK");
        await imap.ImapAsync("SEARCH BODY salary");
        await imap.AskAsync("a STATUS \"\e[2J\" (MESSAGES)", "a ");
        using var bob = await node.ImapAsync($"bob@{d}");
        await bob.ImapAsync("CREATE Bobs");
        await node.OkAsync($"protocol-log stop {id}");
        await imap.ImapAsync("CREATE Later");

        var log = await node.OkAsync($"protocol-log show {id}");
        string[] shown =
        [
            "C: a NAMESPACE", $"-- smtp connection on submission from {TestClient.Address}",
            "C: EHLO laptop.example",
            "C: AUTH PLAIN", $"-- logged in as ann@{d}", $"C: RCPT TO:<ann@{d}>", "C: <30 bytes of data>",
            "-- login failed: wrong password", "C: RETR 1", "C: a LOGIN <hidden>", "S: * 2 EXISTS",
            "C: c UID FETCH 2 (BODY.PEEK[])", "C: a SEARCH BODY <hidden>", "C: a STATUS \"\\x1b[2J\"",
        ];
        Assert.All(shown, text => Assert.Contains(text, log, StringComparison.Ordinal));
        Assert.All(
            (string[])["horse", plain, "salary", "\e", "Bobs", "bob@", "Later", $"<{Password.Length} bytes"],
            text => Assert.DoesNotContain(text, log, StringComparison.Ordinal));

        var audit = await node.OkAsync($"audit --tenant {d}");
        Assert.All(
            (string[])["start", "stop", "read"],
            action => Assert.Contains($"protocol-log.{action}", audit, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_clients_log_is_followed_until_its_time_is_over()
    {
        var id = await StartAsync(node, $"--client ::ffff:{TestClient.Address} --for 1h");
        var other = await StartAsync(node, "--client 192.0.2.7");
        var following = CommandRun.ToAsync(node.Running, "protocol-log", "show", id, "--follow");
        using (var smtp = new LineClient(node.Running, "gateway"))
        {
            await smtp.AskAsync("HELO printer.example\r\nQUIT", "221");
        }

        await Until.TrueAsync(
            async () => (await node.OkAsync($"protocol-log show {id}")).Contains("Quit", StringComparison.Ordinal));
        Assert.Contains(
            $"{id}\t{TestClient.Address}\trunning", await node.OkAsync("protocol-log list"), StringComparison.Ordinal);
        await node.OkAsync($"protocol-log stop {id}");
        await node.OkAsync($"protocol-log stop {other}");

        var lines = (await following).Output.TrimEnd('\n').Split('\n');
        Assert.Equal(
            ["-- smtp", "S: 220", "C: HELO", "S: 250", "C: QUIT", "S: 221", "-- ended:"],
            lines.Where(line => line.Contains(lines[^1].Split(' ')[1] + " ", StringComparison.Ordinal))
                .Select(line => string.Join(' ', line.Split(' ')[2..4])));
        Assert.Empty(await node.OkAsync($"protocol-log show {other}"));
    }

    [Theory]
    [InlineData("Give either --user or --client", "start")]
    [InlineData("Use one IP address", "start --client 10.1")]
    [InlineData("Use one IP address", "start --client 192.0.2.0/24")]
    [InlineData("up to 24 hours", "start --client 192.0.2.1 --for 2d")]
    [InlineData("There is no user", "start --user nobody@nowhere.test")]
    [InlineData("There is no protocol log", "show 0123abcd")]
    [InlineData("Use an id from the list", "stop last")]
    public Task A_wrong_request_is_refused_with_its_reason(string reason, string command) =>
        node.RefusedAsync(reason, $"protocol-log {command}");

    [Fact]
    public void A_log_ends_by_itself_and_is_dropped_an_hour_later()
    {
        var scheduler = new SeededScheduler(1);
        using var logs = new ProtocolLogs(scheduler.Time);
        var now = scheduler.Time.GetUtcNow();
        var order = new ProtocolLogOrder("a", "192.0.2.1", null, null, now, now.AddMinutes(15));
        logs.Apply(order);
        logs.Apply(order with { Ends = now.AddHours(9) });
        Assert.Single(logs.Running);

        scheduler.Advance(TimeSpan.FromMinutes(15));
        Assert.Empty(logs.Running);
        Assert.Single(logs.List());
        scheduler.Advance(ProtocolLogs.KeptFor);
        Assert.Empty(logs.List());
    }

    [Fact]
    public async Task A_full_log_keeps_its_newest_lines_and_says_how_many_it_has_dropped()
    {
        const int Lines = 30_000;
        var id = await StartAsync(node, "--client 192.0.2.9");
        await node.OkAsync($"protocol-log stop {id}");
        var log = node.Service<ProtocolLogs>().List().Single(one => one.Order.Id == id);
        for (var line = 1; line <= Lines; line++)
        {
            log.Add(new(DateTimeOffset.UnixEpoch.AddSeconds(line), "a-1", "client", $"{line}"));
        }

        var run = await node.RunAsync($"protocol-log show {id}");
        var kept = run.Output.Count(character => character == '\n');
        Assert.InRange(kept, 10_000, ProtocolLog.BytesMax / 100);
        Assert.EndsWith($"C: {Lines}\n", run.Output, StringComparison.Ordinal);
        var dropped = FormattableString.Invariant($"dropped {Lines - kept:N0} ");
        Assert.Contains(dropped, run.Error, StringComparison.Ordinal);
    }

    internal static async Task<string> StartAsync(ManagedNode node, string options) =>
        (await node.OkAsync($"protocol-log start {options}")).Split('\n')[0];
}

public sealed class PostgresDiagnosisTests(PostgresDiagnosisNode node) : IClassFixture<PostgresDiagnosisNode>
{
    [Fact]
    [Trait("Tier", "full")]
    public async Task A_log_and_the_busiest_users_cover_a_node_that_starts_later_and_a_silent_node_is_named()
    {
        var d = await node.AddTenantAsync();
        var id = await ProtocolLogTests.StartAsync(node, $"--user ann@{d}");
        using var here = await node.ImapAsync($"ann@{d}");
        await using var b = await node.StartAsync("b");
        using var there = await node.ImapAsync($"ann@{d}", b);
        using var bob = await node.ImapAsync($"bob@{d}", b);

        // The first question shows that node b lacks the log.
        await CommandRun.ToAsync(b, "protocol-log", "list");
        await here.ImapAsync("CREATE Here");
        await there.ImapAsync("CREATE There");
        await there.ImapAsync("NOOP");

        Assert.Matches(
            @"(?s) a-\d+ C: a CREATE Here\n.* b-\d+ C: a CREATE There\n",
            (await CommandRun.ToAsync(b, "protocol-log", "show", id)).Output);
        Assert.Matches(
            $@"^ann@{d}\t{d}\t5\t0\t[\d.]+\nbob@{d}\t{d}\t1\t0\t[\d.]+\n\n{d}\t6\t0\t[\d.]+\n$",
            await node.OkAsync("top --by commands"));

        b.Node.Services.GetRequiredService<NodeQuestions>().Dispose();
        var warnings = await Task.WhenAll(node.OkAsync("top"), node.OkAsync($"protocol-log show {id}"));
        Assert.Contains("did not answer, or run an older version: b.", warnings[0], StringComparison.Ordinal);
        Assert.Contains("Node b did not answer", warnings[1], StringComparison.Ordinal);
    }
}
