using MailCluster.LoadTest.Ledgers;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Scenarios;
using Xunit;

namespace MailCluster.LoadTest.Tests;

/// <summary>Runs the push, sync and poll clients against scripted servers, each until a condition holds.</summary>
public sealed class MailClientTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("mailcluster-clients-");

    private string LedgerPath => Path.Combine(_folder.FullName, "ledger");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData("")]
    [InlineData("* BYE Shutting down\r\n")]
    public async Task Push_sessions_of_a_stopped_server_come_back_evenly_at_the_others(string farewell)
    {
        using ScriptedServer first = new("* OK", Imap), second = new("* OK", Imap), third = new("* OK", Imap);
        long done = 0;

        var result = await RunAsync(""" "kind": "push", "count": 54 """, [first, second, third], row =>
        {
            done += row.Done;
            if (done == 54)
            {
                first.Stop(farewell);
            }

            return done == 72;
        });

        Assert.Equal((27, 27), (second.CountOf("IDLE"), third.CountOf("IDLE")));
        Assert.All(result.Reasons, reason => Assert.Equal("IDLE", reason.Stage));
        Assert.StartsWith("push: all 54 sessions are in IDLE", result.Happenings[0].Text, StringComparison.Ordinal);
        Assert.Contains("ended, and all were back after", result.Happenings[^1].Text, StringComparison.Ordinal);
        Assert.Equal(0, result.Operations[0].LeftOver);
    }

    [Fact]
    public async Task Refused_push_client_retries_and_is_reported_as_missing()
    {
        using ScriptedServer server = new("* OK", _ => "a NO [UNAVAILABLE]");

        var result = await RunAsync(""" "kind": "push" """, [server], _ => server.CountOf("LOGIN") > 1);

        Assert.Equal(1, result.Operations[0].LeftOver);
        Assert.Equal("LOGIN", Assert.Single(result.Reasons).Stage);
        Assert.Equal("push: 1 of 1 sessions were not in IDLE at the end", Assert.Single(result.Happenings).Text);
    }

    [Fact]
    public async Task Push_client_renews_its_idle_in_the_same_session()
    {
        using ScriptedServer server = new("* OK", Imap);

        await RunAsync(""" "kind": "push", "idle": "50ms" """, [server], _ => server.CountOf("IDLE") > 2);

        Assert.Equal(["a3 IDLE", "DONE", "a4 IDLE", "DONE", "a5 IDLE"], server.Lines.Skip(2).Take(5));
    }

    [Fact]
    public async Task Sync_downloads_a_message_once_and_marks_only_mail_of_the_run()
    {
        using ScriptedServer server = new("* OK", line => line.Split(' ')[^1] switch
        {
            "(FLAGS)" => "* 1 FETCH (UID 7 FLAGS ())\r\n* 2 FETCH (UID 9 FLAGS ())\r\na OK",
            "(BODY.PEEK[])" => $"{Body(1, 7, "other")}{Body(2, 9, LedgerContents.Read(LedgerPath).Head.Run)}a OK",
            _ => Imap(line),
        });

        var result = await RunAsync(
            """ "kind": "sync", "idle": "1h", "arrivals": { "rate": 20 } """, [server],
            _ => server.CountOf("IDLE") > 2);

        Assert.Empty(result.Reasons);
        Assert.Equal((1, 1), (server.CountOf("UID FETCH 7,9 (BODY.PEEK[])"), server.CountOf("UID STORE 9 ")));
        Assert.Equal(result.Operations[0].Arrived, server.CountOf("LOGOUT"));
    }

    [Fact]
    public async Task Polls_with_a_concurrency_of_one_take_turns_and_retrieve_only_new_messages()
    {
        var listings = 0;
        using ScriptedServer server = new("+OK", line => line[..4] switch
        {
            "UIDL" => listings++ == 0 ? "+OK\r\n1 a\r\n2 b\r\n." : "+OK\r\n1 b\r\n2 c\r\n.",
            "RETR" => "+OK\r\ntext\r\n.",
            _ => "+OK",
        });

        await RunAsync(
            """ "kind": "poll", "arrivals": { "process": "bursts", "rate": 100 } """, [server],
            _ => server.CountOf("QUIT") > 2);

        Assert.Equal(
            ["UIDL", "RETR 1", "RETR 2", "QUIT", "UIDL", "RETR 2", "QUIT", "UIDL", "QUIT"],
            server.Lines.Where(line => line[..4] is not ("USER" or "PASS")).Take(9));
    }

    [Fact]
    public async Task Target_that_is_not_ready_gets_no_more_clients()
    {
        using ScriptedServer ready = new("* OK", Imap), draining = new("* OK", Imap);
        using ScriptedServer health = new(
            null, line => line.Length == 0 ? "HTTP/1.0 503 Draining\r\nContent-Length: 0\r\n" : null);
        bool IsAvoided() => ready.CountOf("LOGIN") > draining.CountOf("LOGIN") + 3;

        await RunAsync(
            """ "kind": "sync", "arrivals": { "rate": 20 } """, [draining, ready], _ => IsAvoided(),
            new Uri($"http://{health.Endpoint}/ready"));

        Assert.True(IsAvoided());
    }

    [Fact]
    public async Task Operation_that_ends_after_the_last_full_second_is_in_the_samples()
    {
        var hasEnded = false;
        using ScriptedServer server = new("+OK", _ => null);

        var result = await RunAsync(""" "kind": "poll", "arrivals": { "rate": 100 } """, [server], _ =>
        {
            if (!hasEnded && server.CountOf("USER") > 0)
            {
                hasEnded = true;
                server.Stop("");
            }

            return hasEnded;
        });

        Assert.NotEqual(0, result.Operations[0].Failed);
        Assert.Equal(result.Operations[0].Failed, result.Seconds.Sum(second => second.Operations[0].Failed));
    }

    private static string Imap(string line) =>
        line.EndsWith("IDLE", StringComparison.Ordinal) ? "+ idling\r\n* 2 EXISTS" : "a OK";

    private static string Body(int number, int uid, string run)
    {
        var text = $"X-MailCluster-Load: {run} 1 4\r\n\r\nab\r\n";
        return $"* {number} FETCH (UID {uid} BODY[] {{{text.Length}}}\r\n{text})\r\n";
    }

    private async Task<LoadResult> RunAsync(
        string client, ScriptedServer[] servers, Func<OperationSecond, bool> isOver, Uri? healthOfFirst = null)
    {
        var scenario = ScenarioFile.Parse($$"""
            {
              "duration": "60s", "check": false, "failover": true, "concurrency": 1,
              "users": { "count": 1, "make": false, "password": "secret" },
              "clients": [{ "tls": 0, {{client}} }]
            }
            """, "test");
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        return await LoadRun.RunAsync(new LoadWishes
        {
            Scenario = scenario with
            {
                Targets = [.. servers.Select((server, index) => new Target
                {
                    Imap = server.Endpoint, Pop3 = server.Endpoint, Health = index == 0 ? healthOfFirst : null,
                })],
            },
            LedgerPath = LedgerPath,
            Second = second =>
            {
                if (isOver(second.Operations[0]))
                {
                    stop.Cancel();
                }
            },
        }, stop.Token);
    }
}
