using System.Net;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;
using MailCluster.Remote.Smtp;
using MailCluster.Shared.Smtp;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Remote.Tests.Smtp;

/// <summary>
/// Tests remote servers that each misbehave in one way. Every transfer must end with the correct result.
/// </summary>
public sealed class BadHostTests
{
    [Theory]
    [InlineData("", "4.4.1")]
    [InlineData("220 half a li", "4.4.1")]
    [InlineData("HTTP/1.1 400 Bad Request\r\n", "4.5.0")]
    [InlineData("554 5.7.1 not you\r\n", "5.7.1")]
    [InlineData("421 4.3.2 later\r\n", "4.3.2")]
    public async Task A_host_that_does_not_greet_is_unreachable(string greeting, string status)
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.SayAsync(greeting);
            await peer.StayAsync();
        });
        await using var outside = new Outside().To(host.Port);
        outside.Options = outside.Options with { Times = Outside.Short() };
        var end = Assert.IsType<TransferEnd.Unreachable>(await outside.SendAsync());
        Assert.Equal(("mx.example.test", status), (end.Host, end.Reply.Status));
        Assert.Equal(1, outside.Count("connections_failed"));
    }

    [Fact]
    public async Task The_next_host_is_tried_after_one_that_refuses_or_greets_with_554()
    {
        await using var refusing = new ScriptedHost(peer => peer.SayAsync("554 5.7.1 no\r\n"));
        await using var taking = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync();
            await peer.TakeAllAsync();
        });
        var gone = new ScriptedHost(static _ => Task.CompletedTask);
        var closedPort = gone.Port;
        await gone.DisposeAsync();
        await using var outside = new Outside().To(closedPort).To(refusing.Port).To(taking.Port);
        Assert.Equal([(RecipientFate.Taken, 250, "2.0.0")], (await outside.SendAsync()).Fates());
        Assert.Equal(1, outside.Count("connections_failed:refused"));
        Assert.Equal(1, outside.Count("connections_failed:greeting"));
    }

    [Fact]
    [Trait("Requirement", "EX07-RFC-3974")]
    public async Task The_next_address_is_tried_where_the_first_one_refuses()
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync();
            await peer.TakeAllAsync();
        });
        await using var outside = new Outside().To(host.Port, addresses: [IPAddress.IPv6Loopback, IPAddress.Loopback]);
        Assert.Equal([(RecipientFate.Taken, 250, "2.0.0")], (await outside.SendAsync()).Fates());
        Assert.Equal(1, outside.Count("connections_failed:refused"));
    }

    /// <summary>Only the step at which the server stops responding has a short timeout.</summary>
    [Theory]
    [Trait("Requirement", "OXSMTP-TMR-03")]
    [InlineData(0, 0)]
    [InlineData(1, 0)]
    [InlineData(2, 0)]
    [InlineData(3, 0)]
    [InlineData(4, 0)]
    [InlineData(5, 1)]
    public async Task Each_step_has_its_own_timeout(int answered, int unknown)
    {
        string[] replies = ["220 hi\r\n", "250 mx\r\n", "250 ok\r\n", "250 ok\r\n", "354 go\r\n"];
        await using var host = new ScriptedHost(async peer =>
        {
            for (var i = 0; i < answered; i++)
            {
                await peer.SayAsync(replies[i]);
                await peer.HearAsync();
            }

            await peer.StayAsync();
        });
        var time = TimeSpan.FromMilliseconds(200);
        var times = new SmtpClientTimes();
        await using var outside = new Outside().To(host.Port);
        outside.Options = outside.Options with
        {
            Times = answered switch
            {
                0 => times with { Greeting = time },
                1 => times with { Hello = time },
                2 => times with { Mail = time },
                3 => times with { Recipient = time },
                4 => times with { DataStart = time },
                _ => times with { DataEnd = time },
            },
        };
        var end = await outside.SendAsync();
        Assert.Equal(answered < 3, end is TransferEnd.Unreachable);
        Assert.Equal(1, outside.Count("connections_failed:timeout"));
        Assert.Equal(unknown, outside.Count("unknown_ends"));
    }

    [Fact]
    public async Task A_host_that_never_greets_costs_only_its_timeout()
    {
        using var silent = new SilentPort(connects: true);
        await using var outside = new Outside().To(silent.Port);
        outside.Options = outside.Options with { Times = Outside.Short() };
        Assert.Equal("4.4.1", Assert.IsType<TransferEnd.Unreachable>(await outside.SendAsync()).Reply.Status);
        Assert.Equal(1, outside.Count("connections_failed:timeout"));
    }

    [Fact]
    public async Task A_host_that_answers_everything_with_4yz_defers_the_message()
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync("PIPELINING");
            while (true)
            {
                await peer.AnswerAsync("450 4.7.1 come again\r\n");
            }
        });
        await using var outside = new Outside().To(host.Port);
        Assert.Equal([(RecipientFate.Deferred, 450, "4.7.1")], (await outside.SendAsync()).Fates());
    }

    [Theory]
    [InlineData("554 5.7.1 spam\r\n", RecipientFate.Refused, 554, 0)]
    [InlineData("451 4.3.0 later\r\n", RecipientFate.Deferred, 451, 0)]
    [InlineData("", RecipientFate.Deferred, 0, 1)]
    [InlineData("250", RecipientFate.Deferred, 0, 1)]
    public async Task The_reply_after_the_final_dot_decides_and_without_it_the_outcome_is_unknown(
        string answer, RecipientFate fate, int code, int unknown)
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync();
            await peer.AnswerAsync("250 ok\r\n");
            await peer.AnswerAsync("250 ok\r\n");
            await peer.AnswerAsync("354 go\r\n");
            await peer.HearMessageAsync();
            await peer.SayAsync(answer);
        });
        await using var outside = new Outside().To(host.Port);
        var end = Assert.Single((await outside.SendAsync()).Fates());
        Assert.Equal((fate, code), (end.Fate, end.Code));
        Assert.Equal(unknown, outside.Count("unknown_ends"));
    }

    [Fact]
    public async Task A_rejection_during_data_is_read_even_if_the_host_disconnects()
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync();
            await peer.AnswerAsync("250 ok\r\n");
            await peer.AnswerAsync("250 ok\r\n");
            await peer.AnswerAsync("354 go\r\n");
            await peer.HearAsync();
            await peer.SayAsync("552 5.3.4 too big\r\n");
        });
        await using var outside = new Outside().To(host.Port).Body("Subject: x\r\n" + new string('x', 20_000_000));
        Assert.Equal([(RecipientFate.Refused, 552, "5.3.4")], (await outside.SendAsync()).Fates());
        Assert.Equal(0, outside.Count("unknown_ends"));
    }

    [Fact]
    public async Task A_reply_without_an_end_breaks_the_connection()
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync();
            await peer.HearAsync();
            while (true)
            {
                await peer.SayAsync("250-and another line\r\n");
            }
        });
        await using var outside = new Outside().To(host.Port);
        Assert.Equal("4.5.0", Assert.IsType<TransferEnd.Unreachable>(await outside.SendAsync()).Reply.Status);
        Assert.Equal(1, outside.Count("connections_failed:protocol"));
    }

    [Fact]
    public async Task A_host_without_EHLO_is_greeted_with_HELO_and_gets_no_parameters()
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.SayAsync("220 old\r\n");
            await peer.AnswerAsync("500 what?\r\n");
            await peer.AnswerAsync("250 old.example.test\r\n");
            await peer.TakeAllAsync();
        });
        await using var outside = new Outside().To(host.Port);
        Assert.Equal([(RecipientFate.Taken, 250, "2.0.0")], (await outside.SendAsync()).Fates());
        Assert.Equal(
            ["EHLO out.example.test", "HELO out.example.test", "MAIL FROM:<alice@example.com>"],
            host.Lines.Take(3));
    }

    [Fact]
    public async Task A_route_to_this_server_is_a_permanent_failure()
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync();
            await peer.StayAsync();
        });
        await using var outside = new Outside().To(host.Port);
        outside.Options = outside.Options with { OwnNames = ["MX.example.test"] };
        Assert.Equal("5.4.6", Assert.IsType<TransferEnd.Impossible>(await outside.SendAsync()).Reply.Status);
    }

    [Fact]
    public async Task A_message_is_sent_dot_stuffed_with_CRLF_and_without_Return_Path()
    {
        List<string> message = [];
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync();
            await peer.AnswerAsync("250 ok\r\n");
            await peer.AnswerAsync("250 ok\r\n");
            await peer.AnswerAsync("354 go\r\n");
            message = await peer.HearMessageAsync();
            await peer.SayAsync("250 ok\r\n");
            await peer.StayAsync();
        });
        await using var outside = new Outside().To(host.Port).Body("Subject: x\n\n.\n..\r\nlast");
        Assert.Equal([(RecipientFate.Taken, 250, "2.0.0")], (await outside.SendAsync()).Fates());
        Assert.Equal(["Subject: x", "", "..", "...", "last"], message);
    }

    [Fact]
    public async Task A_large_message_goes_in_pieces_and_arrives_whole()
    {
        var lines = Enumerable.Range(0, 20_000).Select(static i => $".line {i}").ToList();
        List<string> message = [];
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync();
            await peer.AnswerAsync("250 ok\r\n");
            await peer.AnswerAsync("250 ok\r\n");
            await peer.AnswerAsync("354 go\r\n");
            message = await peer.HearMessageAsync();
            await peer.SayAsync("250 ok\r\n");
            await peer.StayAsync();
        });
        await using var outside = new Outside().To(host.Port).Body(string.Join('\n', lines));
        Assert.Equal([(RecipientFate.Taken, 250, "2.0.0")], (await outside.SendAsync()).Fates());
        Assert.Equal(lines.Select(static line => "." + line), message);
    }

    [Fact]
    public async Task Binary_octets_go_by_BDAT_as_they_are()
    {
        byte[] octets = [];
        const string Text = "Subject: x\r\n\r\n\n.\n\0";
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync("PIPELINING CHUNKING BINARYMIME");
            await peer.AnswerAsync("250 ok\r\n");
            await peer.AnswerAsync("250 ok\r\n");
            await peer.HearAsync();
            octets = await peer.HearAsync(Text.Length);
            await peer.SayAsync("250 ok\r\n");
            await peer.StayAsync();
        });
        await using var outside = new Outside().To(host.Port).Body(Text);
        var end = await outside.SendAsync(outside.Mail() with { Kind = SmtpBodyKind.BinaryMime });
        Assert.Equal([(RecipientFate.Taken, 250, "2.0.0")], end.Fates());
        Assert.Equal(Text, System.Text.Encoding.UTF8.GetString(octets));
        Assert.Contains($"BDAT {Text.Length} LAST", host.Lines);
        Assert.Contains("MAIL FROM:<alice@example.com> BODY=BINARYMIME", host.Lines);
    }

    [Theory]
    [InlineData(SmtpBodyKind.BinaryMime, "a@example.test", "8BITMIME SIZE_9000", "5.6.3")]
    [InlineData(SmtpBodyKind.EightBitMime, "a@example.test", "", "5.6.3")]
    [InlineData(SmtpBodyKind.SevenBit, "jürgen@example.test", "8BITMIME", "5.6.7")]
    [InlineData(SmtpBodyKind.SevenBit, "a@example.test", "SIZE_10", "5.3.4")]
    [InlineData(SmtpBodyKind.SevenBit, "a@example.test>\r\nRSET", "", "5.1.3")]
    public async Task An_unsupported_message_is_refused_locally_and_the_connection_is_reused(
        SmtpBodyKind kind, string recipient, string extensions, string status)
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync(extensions);
            await peer.TakeAllAsync();
        });
        await using var outside = new Outside().To(host.Port);
        var end = await outside.SendAsync(outside.Mail(recipient) with { Kind = kind });
        Assert.Equal([(RecipientFate.Refused, 0, status)], end.Fates());
        await outside.SendAsync(outside.Mail(recipient) with { Kind = kind });
        Assert.Equal((1, "EHLO out.example.test"), (host.Connections, string.Join('|', host.Lines)));
    }

    [Fact]
    public async Task A_store_failure_does_not_close_the_connection()
    {
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync();
            await peer.TakeAllAsync();
        });
        await using var outside = new Outside { StoreFault = new StoreUnavailableException("away") }.To(host.Port);
        await Assert.ThrowsAsync<StoreUnavailableException>(() => outside.SendAsync());
        outside.StoreFault = null;
        Assert.Equal([(RecipientFate.Taken, 250, "2.0.0")], (await outside.SendAsync()).Fates());
        Assert.Equal(1, host.Connections);
    }

    [Fact]
    public async Task Cancellation_aborts_before_the_end_of_data_and_awaits_the_reply_after_it()
    {
        using var early = new CancellationTokenSource();
        using var late = new CancellationTokenSource();
        await using var host = new ScriptedHost(async peer =>
        {
            await peer.GreetAsync();
            await peer.AnswerAsync("250 ok\r\n");
            await peer.HearAsync();
            if (peer.Number == 1)
            {
                await early.CancelAsync();
                await peer.StayAsync();
            }

            await peer.SayAsync("250 ok\r\n");
            await peer.AnswerAsync("354 go\r\n");
            await peer.HearMessageAsync();
            await late.CancelAsync();
            await peer.SayAsync("250 ok\r\n");
            await peer.StayAsync();
        });
        await using var outside = new Outside().To(host.Port);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(
            () => outside.SendUntilAsync(outside.Mail(), early.Token));
        var end = await outside.SendUntilAsync(outside.Mail(), late.Token);
        Assert.Equal([(RecipientFate.Taken, 250, "2.0.0")], end.Fates());
    }
}
