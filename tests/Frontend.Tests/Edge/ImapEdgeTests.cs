using System.Collections.Immutable;
using System.Net;
using System.Security.Cryptography;
using MailCluster.Frontend.Edge;
using MailCluster.Frontend.Edge.Accept;
using MailCluster.Frontend.Edge.Timers;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Sasl;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Testing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

/// <summary>Tests IMAP's timers, login delays and metrics, in virtual time.</summary>
public sealed class ImapEdgeTests(RunningNode node) : IClassFixture<RunningNode>
{
    private const string StillHere = "* OK Still here\r\n";

    private static readonly TimeSpan Instant = TimeSpan.FromMilliseconds(1);
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(2);

    private static int _sources;

    private readonly SeededScheduler _scheduler = new(1) { TakesForeignWork = true };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Requirement", "EX07-RFC-2177")]
    public async Task An_idling_client_gets_keepalives_every_two_minutes_and_still_times_out()
    {
        var client = await LogInAsync("idler", TimeSpan.FromMinutes(5));
        await client.AskAsync("b SELECT INBOX", "SELECT completed\r\n");
        await client.AskAsync("c IDLE");
        for (var time = 0; time < 2; time++)
        {
            _scheduler.Advance(Interval - TimeSpan.FromSeconds(1));
            Assert.Empty(client.TakeText());
            _scheduler.Advance(TimeSpan.FromSeconds(1) + IdleClock.Resolution);
            Assert.Equal(StillHere, await ComeAsync(client.ReadAsync()));
        }

        _scheduler.Advance(TimeSpan.FromMinutes(1));
        Assert.Equal("* BYE Logged out for inactivity\r\n", await ComeAsync(client.ReadAsync()));
        Assert.Equal(ConnectionEndReason.Inactivity, await client.Ended);
    }

    [Fact]
    public async Task No_unsolicited_response_follows_DONE()
    {
        var client = await LogInAsync("done", TimeSpan.FromMinutes(5));
        await client.AskAsync("b IDLE");
        Assert.Equal("b OK IDLE completed\r\n", await client.AskAsync("DONE"));
        _scheduler.Advance(Interval * 2);
        Assert.Equal("c OK NOOP completed\r\n", await client.AskAsync("c NOOP"));
    }

    [Fact]
    public async Task Failed_logins_slow_the_next_one_of_a_name_on_any_connection()
    {
        const string Login = "a LOGIN nobody@slow.test wrong";
        const string Refusal = "a NO [AUTHENTICATIONFAILED] Authentication failed\r\n";
        for (var failures = 0; failures < 6; failures++)
        {
            Assert.Equal(Refusal, await (await ConnectAsync()).AskAsync(Login));
        }

        var held = await ConnectAsync();
        await held.SendAsync(Login + "\r\n");
        await held.BeHeldAsync();
        _scheduler.Advance(TimeSpan.FromMilliseconds(250) - Instant);
        Assert.Empty(held.TakeText());
        _scheduler.Advance(IdleClock.Resolution);
        Assert.Equal(Refusal, await ComeAsync(held.ReadAsync()));
    }

    [Fact]
    public async Task Logins_replies_and_fetched_messages_are_counted()
    {
        var client = await LogInAsync("counted");
        await client.AskAsync("b APPEND INBOX {17+}\r\nSubject: x\r\n\r\ny\r\n");
        await client.AskAsync("c SELECT INBOX", "SELECT completed\r\n");
        await client.AskAsync("d FETCH 1 BODY.PEEK[]", "FETCH completed\r\n");
        Assert.Equal("* SEARCH 1\r\ne OK SEARCH completed\r\n", await client.AskAsync("e SEARCH BODY y", "ted\r\n"));
        await client.AskAsync("f NONSENSE");

        using var http = new HttpClient { BaseAddress = node.Url };
        var lines = (await http.GetStringAsync("/metrics", Token)).Split('\n');
        Assert.Contains("mailcluster_imap_messages_total 1", lines);
        Assert.Contains("mailcluster_imap_messages_octets_bytes_total 17", lines);
        Assert.Contains(lines, line => Counts(line, "mailcluster_edge_replies_total", "class=\"bad\""));
        Assert.Contains(lines, line => Counts(line, "mailcluster_edge_logins_total", "verdict=\"accepted\""));

        static bool Counts(string line, string name, string label) => line.StartsWith(name, StringComparison.Ordinal)
            && line.Contains("protocol=\"imap\"", StringComparison.Ordinal)
            && line.Contains(label, StringComparison.Ordinal) && !line.EndsWith(" 0", StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_line_of_a_megabyte_is_taken_after_login_and_a_longer_one_than_the_limit_is_skipped()
    {
        var client = await LogInAsync("webmail");
        await client.AskAsync("b APPEND INBOX {8+}\r\nA: 1\r\n\r\n");
        await client.AskAsync("c SELECT INBOX", "SELECT completed\r\n");
        var uids = string.Join(',', Enumerable.Range(0, 100_000).Select(static each => 2_000_000_000 + (2 * each)));

        Assert.Equal(
            "* SEARCH 1\r\nd OK SEARCH completed\r\n", await client.AskAsync($"d SEARCH UID {uids},1", "ted\r\n"));
        Assert.Equal("e BAD Line too long\r\n", await client.AskAsync($"e SEARCH UID {uids},{uids}"));
        Assert.Equal("f OK NOOP completed\r\n", await client.AskAsync("f NOOP"));
    }

    /// <summary>
    /// These tests use their own node, because another test counts the messages that the shared node sends.
    /// </summary>
    public sealed class Pipelined(RunningNode own) : IClassFixture<RunningNode>
    {
        [Fact]
        public async Task Downloads_are_answered_together_and_the_next_command_after_them()
        {
            var client = await new ImapEdgeTests(own).LogInAsync("piper");
            await client.AskAsync("b APPEND INBOX {8+}\r\nA: 1\r\n\r\n {8+}\r\nB: 2\r\n\r\n");
            await client.AskAsync("c SELECT INBOX", "SELECT completed\r\n");

            Assert.Equal(
                "* 1 FETCH (UID 1 BODY[] {8}\r\nA: 1\r\n\r\n)\r\n* 2 FETCH (UID 2 BODY[] {8}\r\nB: 2\r\n\r\n)\r\n"
                    + "d OK FETCH completed\r\ne OK FETCH completed\r\nf OK NOOP completed\r\n",
                await client.AskAsync(
                    "d UID FETCH 1 (BODY.PEEK[])\r\ne UID FETCH 2 (BODY.PEEK[])\r\nf NOOP", "NOOP completed\r\n"));
        }
    }

    /// <summary>Runs the scheduler until the replies arrive, because work resumes on it after a delay.</summary>
    private async Task<string> ComeAsync(Task<string> replies)
    {
        while (!replies.IsCompleted)
        {
            Token.ThrowIfCancellationRequested();
            _scheduler.RunUntilIdle();
            await Task.Yield();
        }

        return await replies;
    }

    /// <summary>Connects from a new IP address each time.</summary>
    private async Task<PipeClient> ConnectAsync(TimeSpan? timeout = null)
    {
        var imap = node.Node.Options.Imap;
        var binding = EdgeEndpoints.Imap(
            ImapOptions.DemoBindings[0],
            imap with
            {
                LoginType = LoginType.PlainTextLogin,
                AuthenticatedConnectionTimeout = timeout ?? imap.AuthenticatedConnectionTimeout,
            },
            node.Node.Services.GetRequiredService<SaslOffer>(), canTls: false, new ConnectionSlots(null));
        var source = new IPAddress([192, 0, 2, (byte)Interlocked.Increment(ref _sources)]);
        var client = new PipeClient(node, binding, new IdleClock(_scheduler.Time), source);
        Assert.StartsWith("* OK", await client.ReadAsync(), StringComparison.Ordinal);
        return client;
    }

    internal async Task<PipeClient> LogInAsync(string name, TimeSpan? timeout = null)
    {
        var directory = node.Node.Store.Directory;
        await directory.AddDomainAsync(name, $"{name}.test", Token);
        ImmutableArray<(string, ScramKeys?)> users =
            [(name, ScramSha256.Derive("secret", RandomNumberGenerator.GetBytes(16), 4096))];
        await directory.AddAccountsAsync($"{name}.test", users, Token);
        var client = await ConnectAsync(timeout);
        Assert.StartsWith(
            "a OK", await client.AskAsync($"a LOGIN {name}@{name}.test secret"), StringComparison.Ordinal);
        return client;
    }
}
