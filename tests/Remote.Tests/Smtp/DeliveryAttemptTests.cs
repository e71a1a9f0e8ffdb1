using System.Collections.Concurrent;
using System.Net;
using MailCluster.Actors.Outbound;
using Xunit;

namespace MailCluster.Remote.Tests.Smtp;

/// <summary>Tests which servers and transactions one attempt uses, and which reply it reports.</summary>
public sealed class DeliveryAttemptTests
{
    private static readonly string[] Members = [.. Enumerable.Range(0, 20).Select(i => $"m{i}@example.test")];

    private readonly ConcurrentQueue<string> _delivered = [];

    [Theory]
    [InlineData("MAIL", "452 4.3.1 disk full")]
    [InlineData("RCPT", "451 4.3.0 lookup failed")]
    [InlineData("RCPT", "421 4.7.0 closing")]
    [InlineData("DATA", "451 4.3.0 no queue file")]
    [InlineData(".", "451 4.3.0 scanner down")]
    public async Task The_backup_gets_what_the_preferred_host_defers(string step, string reply)
    {
        await using var best = Host((line, _) => line.StartsWith(step, StringComparison.Ordinal) ? reply : null);
        await using var backup = Host();
        await using var outside = new Outside().To(best.Port).To(backup.Port);

        Assert.Equal([(RecipientFate.Taken, 250, "2.0.0")], (await outside.SendAsync()).Fates());
        Assert.Single(_delivered);
    }

    [Fact]
    public async Task The_backup_gets_only_the_deferred_recipients_and_each_reply_keeps_its_host()
    {
        await using var best = Host((line, _) => line switch
        {
            "RCPT TO:<m1@example.test>" => "450 4.2.0 later",
            "RCPT TO:<m2@example.test>" => "550 5.1.1 unknown",
            _ => null,
        });
        await using var backup = Host(extensions: "DSN");
        await using var outside = new Outside().To(best.Port).To(backup.Port);

        var ends = (await outside.SendAsync(Members[..3])).Answers();

        Assert.Equal([RecipientFate.Taken, RecipientFate.Taken, RecipientFate.Refused], ends.Select(end => end.Fate));
        Assert.Equal([null, true, null], ends.Select(end => end.OtherHost?.PassesReportsOn));
        Assert.Equal(2, _delivered.Count);
    }

    [Fact]
    public async Task A_deferral_stands_when_the_backup_is_unusable()
    {
        await using var best = Host((_, _) => "452 4.3.1 disk full");
        await using var silent = new ScriptedHost(_ => Task.CompletedTask);
        await using var small = Host(extensions: "SIZE_1");
        await using var outside = new Outside().To(best.Port).To(silent.Port).To(small.Port);

        Assert.Equal([(RecipientFate.Deferred, 452, "4.3.1")], (await outside.SendAsync()).Fates());
    }

    [Fact]
    public async Task The_backup_does_not_get_a_message_that_the_first_host_may_have()
    {
        await using var best = Host((line, _) => line == "." ? throw new IOException() : null);
        await using var backup = Host();
        await using var outside = new Outside().To(best.Port).To(backup.Port);

        Assert.Equal([(RecipientFate.Deferred, 0, "4.4.2")], (await outside.SendAsync()).Fates());
        Assert.Equal(0, backup.Connections);
    }

    [Fact]
    public async Task Accepted_recipients_are_reported_when_the_attempt_is_cancelled_at_the_backup()
    {
        using var leaving = new CancellationTokenSource();
        await using var best = Host((line, _) => line == "RCPT TO:<m1@example.test>" ? "450 4.2.0 later" : null);
        await using var backup = new ScriptedHost(_ => leaving.CancelAsync());
        await using var outside = new Outside().To(best.Port).To(backup.Port);

        var end = await outside.SendUntilAsync(outside.Mail(Members[..2]), leaving.Token);

        Assert.Equal([(RecipientFate.Taken, 250, "2.0.0"), (RecipientFate.Deferred, 450, "4.2.0")], end.Fates());
    }

    [Theory]
    [InlineData("452 4.5.3 too many", "PIPELINING", 100)]
    [InlineData("452 too many", "", 100)]
    [InlineData("552 too many", "", 100)]
    [InlineData("550 5.5.3 too many", "", 100)]
    [InlineData("452 4.5.3 too many", "", 1)]
    public async Task Recipients_beyond_the_servers_limit_follow_at_once(
        string reply, string extensions, int messagesPerConnection)
    {
        await using var host = Host(
            (line, accepted) => accepted == 3 && line.StartsWith("RCPT", StringComparison.Ordinal) ? reply : null,
            extensions, messagesPerConnection);
        await using var outside = new Outside().To(host.Port);

        Assert.All((await outside.SendAsync(Members)).Answers(), end => Assert.Equal(RecipientFate.Taken, end.Fate));
        Assert.Equal(Members.Select(member => $"RCPT TO:<{member}>").Order(), _delivered.Order());
        Assert.Equal(7, host.Lines.Count(line => line == "DATA"));
    }

    [Fact]
    public async Task A_server_that_accepts_no_recipient_is_not_asked_again()
    {
        await using var host = Host((line, _) => line[0] == 'R' ? "452 4.5.3 too many" : null);
        await using var outside = new Outside().To(host.Port);

        Assert.All((await outside.SendAsync(Members)).Answers(), end => Assert.Equal(RecipientFate.Deferred, end.Fate));
        Assert.Single(host.Lines, line => line.StartsWith("MAIL", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("554 5.7.1 listed\r\n", "554 5.7.1 listed")]
    [InlineData("220-mx.example.test\r\n521 5.7.1 listed\r\n", "521 5.7.1 listed")]
    [InlineData("554 listed", "554 listed")]
    [InlineData("554-listed\r\n554-see the list\r\n", "554-listed 554-see the list")]
    [InlineData("220 mx\r\n550 your name is listed\r\n", "550 your name is listed")]
    [InlineData("220 mx\r\n550 your name is listed\r\n503 no\r\n", "550 your name is listed")]
    [InlineData("you are listed\r\n", "The host answered without a reply code: you are listed")]
    public async Task The_servers_reason_is_reported_rather_than_a_later_connection_failure(string sent, string reason)
    {
        await using var best = new ScriptedHost(async peer =>
        {
            await peer.SayAsync(sent);
            if (sent.StartsWith("220 ", StringComparison.Ordinal))
            {
                await peer.HearAsync();
                await peer.HearAsync();
            }
        });
        await using var backup = new ScriptedHost(_ => Task.CompletedTask);
        await using var outside = new Outside()
            .To(best.Port, addresses: [IPAddress.Loopback, IPAddress.Parse("127.0.0.2")]).To(backup.Port);

        Assert.Equal(reason, Assert.IsType<TransferEnd.Unreachable>(await outside.SendAsync()).Reply.ToString());
    }

    [Theory]
    [InlineData("550 nobody", "550 nobody")]
    [InlineData("550 4.2.2  odd", "550 4.2.2  odd")]
    [InlineData("550-5.1.1 one\r\n550 5.1.1 two", "550-5.1.1 one 550 5.1.1 two")]
    public async Task A_reply_is_quoted_as_the_server_sent_it(string reply, string quoted)
    {
        await using var host = Host((_, _) => reply);
        await using var outside = new Outside().To(host.Port);

        Assert.Equal(quoted, Assert.Single((await outside.SendAsync()).Answers()).Reply.ToString());
    }

    /// <param name="reject">Gets a command, or "." for the end of the data, and the recipients accepted so far.</param>
    private ScriptedHost Host(
        Func<string, int, string?>? reject = null, string extensions = "", int messagesPerConnection = 100) =>
        new(async peer =>
        {
            await peer.GreetAsync(extensions);
            List<string> accepted = [];
            for (var messages = 0; messages < messagesPerConnection;)
            {
                var line = await peer.HearAsync();
                var reply = reject?.Invoke(line, accepted.Count);
                if (reply is null && line == "DATA")
                {
                    await peer.SayAsync("354 go\r\n");
                    await peer.HearMessageAsync();
                    reply = reject?.Invoke(".", accepted.Count);
                    (reply is null ? accepted : []).ForEach(_delivered.Enqueue);
                    accepted.Clear();
                    messages++;
                }
                else if (reply is null && line.StartsWith("RCPT", StringComparison.Ordinal))
                {
                    accepted.Add(line);
                }

                await peer.SayAsync((reply ?? "250 2.0.0 ok") + "\r\n");
            }
        });
}
