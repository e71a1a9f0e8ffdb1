using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Actors.Runtime;
using MailCluster.Frontend.Edge.Diagnosis;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Tests.RoundTrips;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Shared.Sasl;
using MailCluster.Testing;
using Microsoft.Extensions.Logging;
using Xunit;

namespace MailCluster.Frontend.Tests.Diagnosis;

/// <summary>Each test uses commands of its own, because the counts are those of the whole node.</summary>
public sealed class CommandTimingTests(SqliteDiagnosisNode node) : IClassFixture<SqliteDiagnosisNode>
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Imap_commands_count_once_each_however_many_lines_they_have()
    {
        var d = await node.AddTenantAsync();
        using var imap = new LineClient(node.Running, "imap");
        await imap.AskAsync("a AUTHENTICATE PLAIN", "+");
        await imap.AskAsync(DiagnosisNode.Base64($"\0ann@{d}\0{ManagedNode.Password}"), "a OK");
        await imap.ImapAsync("APPEND INBOX {3+}\r\n1\r\n {3+}\r\n2\r\n\r\n");
        await imap.ImapAsync("EXAMINE INBOX");
        await imap.AskAsync("b UID FETCH 1 (BODY.PEEK[])\r\nc UID FETCH 2 (BODY.PEEK[])", "c OK");
        await imap.AskAsync("a IDLE", "+");
        await imap.AskAsync("DONE", "a OK");
        await imap.AskAsync("a DELETE missing", "a NO");
        await imap.AskAsync("a NONSENSE", "a BAD");
        await imap.AskAsync("a APPEND INBOX {100}", "+");
        imap.Dispose();

        await node.AssertTimedAsync(1, "imap", "APPEND", "aborted");
        foreach (var command in (string[])["AUTHENTICATE", "APPEND", "EXAMINE", "IDLE", "DONE"])
        {
            await node.AssertTimedAsync(1, "imap", command, "ok");
        }

        await node.AssertTimedAsync(2, "imap", "FETCH", "ok");
        await node.AssertTimedAsync(1, "imap", "DELETE", "refused");
        await node.AssertTimedAsync(1, "imap", "unknown", "refused");
    }

    [Fact]
    public async Task Smtp_pop3_and_managesieve_commands_count_by_their_result()
    {
        var d = await node.AddTenantAsync();
        using var smtp = new LineClient(node.Running, "gateway");
        await smtp.AskAsync("EHLO client.example", "250 ");
        await smtp.AskAsync($"MAIL FROM:<>\r\nRCPT TO:<ann@{d}>\r\nRCPT TO:<nobody@{d}>", "550");
        await smtp.AskAsync("DATA", "354");
        await smtp.AskAsync("Subject: a\r\n\r\nb\r\n.\r\nQUIT", "221");
        using var filtered = new LineClient(node.Running, "filtered");
        await filtered.AskAsync("EHLO client.example", "250 ");
        await filtered.AskAsync($"MAIL FROM:<>\r\nRCPT TO:<ann@{d}>\r\nBDAT 3 LAST\r\nb", "451 4.7.1");
        using var pop3 = new LineClient(node.Running, "pop3");
        await pop3.AskAsync($"USER ann@{d}\r\nPASS {ManagedNode.Password}\r\nRETR 1", ".");
        await pop3.AskAsync("UIDL\r\nRETR 2", "-ERR");
        using var sieve = new LineClient(node.Running, "sieve");
        var login = DiagnosisNode.Base64($"\0ann@{d}\0{ManagedNode.Password}");
        await sieve.AskAsync($"AUTHENTICATE \"PLAIN\" \"{login}\"\r\nPUTSCRIPT \"a\" {{5+}}\r\nkeep;", "OK");
        await sieve.AskAsync("GETSCRIPT \"b\"", "NO");

        await node.AssertTimedAsync(2, "smtp", "RCPT", "ok");
        string[] expected =
        [
            "smtp RCPT refused", "smtp DATA ok", "smtp QUIT ok", "smtp BDAT failed",
            "pop3 PASS ok", "pop3 RETR ok", "pop3 UIDL ok", "pop3 RETR refused", "sieve AUTHENTICATE ok",
            "sieve PUTSCRIPT ok", "sieve GETSCRIPT refused",
        ];
        foreach (var labels in expected.Select(row => row.Split(' ')))
        {
            await node.AssertTimedAsync(1, labels[0], labels[1], labels[2]);
        }
    }

    [Fact]
    public async Task Jmap_requests_count_under_their_method_and_dav_requests_under_theirs()
    {
        var d = await node.AddTenantAsync();
        using var http = new HttpClient { BaseAddress = node.Web };
        http.DefaultRequestHeaders.Authorization =
            new AuthenticationHeaderValue("Basic", DiagnosisNode.Base64($"ann@{d}:{ManagedNode.Password}"));
        foreach (var call in (string[])["Core/echo", "Mailbox/get", "Made/up"])
        {
            using var body = new StringContent(
                $$"""{"using":["urn:ietf:params:jmap:core"],"methodCalls":[["{{call}}",{},"0"]]}""", Encoding.UTF8,
                "application/json");
            using var answer = await http.PostAsync("/jmap/api", body, Cancelled);
            Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        }

        foreach (var method in (string[])["OPTIONS", "MADEUP"])
        {
            using var request = new HttpRequestMessage(new(method), "/dav/");
            using var answer = await http.SendAsync(request, Cancelled);
        }

        await node.AssertTimedAsync(1, "jmap", "Core/echo", "ok");
        await node.AssertTimedAsync(1, "jmap", "Mailbox/get", "refused");
        await node.AssertTimedAsync(1, "jmap", "unknown", "refused");
        await node.AssertTimedAsync(1, "dav", "OPTIONS", "ok");
        await node.AssertTimedAsync(1, "dav", "unknown", "refused");
        Assert.Contains($"ann@{d}\t{d}\t5\t0\t", await node.OkAsync("top --limit 100"), StringComparison.Ordinal);
    }

    /// <summary>The commands' time must fit into the part of the test in which the client did not hesitate.</summary>
    [Fact]
    public async Task The_time_in_which_the_server_waits_for_the_client_does_not_count()
    {
        var d = await node.AddTenantAsync();
        using var imap = await node.ImapAsync($"ann@{d}");
        using var http = new TcpClient(TestClient.EndPoint);
        await http.ConnectAsync(node.Web.Host, node.Web.Port, TestContext.Current.CancellationToken);
        var login = DiagnosisNode.Base64($"ann@{d}:{ManagedNode.Password}");
        var time = TimeProvider.System;
        var start = time.GetTimestamp();
        await imap.AskAsync("a CREATE {3}", "+");
        await http.GetStream().WriteAsync(
            Encoding.ASCII.GetBytes(
                $"PROPFIND /dav/ HTTP/1.1\r\nHost: a\r\nAuthorization: Basic {login}\r\nDepth: 0\r\n"
                + "Expect: 100-continue\r\nContent-Length: 1\r\n\r\n"),
            Cancelled);
        using var response = new StreamReader(http.GetStream());
        Assert.Equal("HTTP/1.1 100 Continue", await response.ReadLineAsync(Cancelled));

        var hesitation = TimeSpan.FromSeconds(1);
        await Task.Delay(hesitation, TimeProvider.System, Cancelled);
        await imap.AskAsync("New", "a OK");
        await http.GetStream().WriteAsync("?"u8.ToArray(), Cancelled);
        await node.AssertTimedAsync(1, "imap", "CREATE", "ok");
        await node.AssertTimedAsync(1, "dav", "PROPFIND", "refused");

        var rest = (time.GetElapsedTime(start) - (hesitation / 2)).TotalSeconds;
        Assert.InRange((await node.TimedAsync("imap", "CREATE", "ok")).Seconds, 0, rest);
        Assert.InRange((await node.TimedAsync("dav", "PROPFIND", "refused")).Seconds, 0, rest);
    }

    [Fact]
    public async Task A_slow_command_and_the_end_of_its_session_name_the_user_and_the_renamed_tenant()
    {
        var d = await node.AddTenantAsync();
        (await node.ImapAsync($"ann@{d}")).Dispose();
        await node.OkAsync($"tenant rename {d} renamed-{d}");
        var log = node.Service<Reloadable<LogOptions>>();
        var before = log.Value;
        using var imap = await node.ImapAsync($"bob@{d}");
        using var ann = await node.ImapAsync($"ann@{d}");
        log.Value = before with { SlowCommands = TimeSpan.FromTicks(1) };
        await ann.ImapAsync("RENAME Archive Old");
        var slow = await node.LoggedAsync(1040, "RENAME", $"ann@{d}");
        log.Value = before;
        await ann.ImapAsync("LOGOUT");

        var session = slow.GetProperty("session").GetString();
        var end = await node.LoggedAsync(1000, $"session={session},");
        Assert.EndsWith(
            $"result=ok, trace=, session={session}, client={TestClient.Address}, "
            + $"tenant=renamed-{d}, user=ann@{d}",
            slow.GetProperty("message").GetString(), StringComparison.Ordinal);
        Assert.Matches(
            $@"^imap connection on imap from {Regex.Escape($"{TestClient.Address}")} ended: Quit, [\d.]+ s, "
                + @"3 commands, 0 messages, \d+ bytes in, "
                + $@"\d+ out, plain, session={session}, tenant=renamed-{d}, user=ann@{d}$",
            end.GetProperty("message").GetString());
    }

    [Fact]
    public void The_slow_log_has_a_bounded_rate_of_which_one_user_gets_a_share()
    {
        var scheduler = new SeededScheduler(1);
        var lines = new ListedLines();
        var log = new SlowLog(node.Service<SessionIds>(), scheduler.Time, lines);
        void Write(int user) => log.Write(new(
            "imap", "SEARCH", CommandResult.Ok, TimeSpan.FromSeconds(3),
            new SaslIdentity(new(user), new(1), $"u{user}@a.test"), IPAddress.Loopback, 1));

        for (var command = 0; command < 500; command++)
        {
            Write(0);
        }

        Assert.Equal(SlowLog.LinesPerUserAndMinute, lines.Count);
        for (var user = 1; user <= 500; user++)
        {
            Write(user);
        }

        Assert.Equal(SlowLog.LinesPerMinute, lines.Count);
        log.EndMinuteIfOver();
        Assert.Equal(SlowLog.LinesPerMinute, lines.Count);
        scheduler.Advance(TimeSpan.FromMinutes(1));
        log.EndMinuteIfOver();
        Write(0);
        Assert.StartsWith("880 slow commands of the last minute", lines[^2], StringComparison.Ordinal);
        Assert.EndsWith("user=u0@a.test", lines[^1], StringComparison.Ordinal);
    }

    private sealed class ListedLines : List<string>, ILogger<SlowLog>
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception,
            Func<TState, Exception?, string> formatter) => Add(formatter(state, exception));
    }
}
