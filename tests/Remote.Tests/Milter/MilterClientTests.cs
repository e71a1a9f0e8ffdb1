using System.Text;
using MailCluster.Remote.Milter;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Remote.Tests.Milter;

/// <summary>Checks the exact bytes sent to a milter, and how its replies are handled.</summary>
public sealed class MilterClientTests
{
    [Fact]
    public async Task A_filter_is_shown_connection_envelope_header_and_body()
    {
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering());
        using var client = Letters.Client(filter.Address);
        var message = Letters.Of(Letters.Plain, "alice@example.test", "carol@example.test") with
        {
            User = "bob@example.org", Mechanism = "PLAIN",
        };

        Assert.Equivalent(MilterVerdict.Pass.Unchanged, await AskAsync(client, message), strict: true);

        string[] expected =
        [
            @"O\x00\x00\x00\x06\x00\x00\x00\xFF\x00\x1F\xF7\xFF",
            @"DCj\x00mx.example.test\x00{daemon_name}\x00gateway\x00_\x00unknown [192.0.2.7]\x00"
                + @"{client_name}\x00unknown\x00{client_addr}\x00192.0.2.7\x00{client_port}\x004711\x00"
                + @"{client_ptr}\x00unknown\x00{client_resolve}\x00FAIL\x00",
            @"C[192.0.2.7]\x004\x12g192.0.2.7\x00",
            @"DH{tls_version}\x00TLSv1.3\x00{cipher}\x00TLS_AES_256_GCM_SHA384\x00",
            @"Hclient.example.org\x00",
            @"DMi\x001F\x00{auth_type}\x00PLAIN\x00{auth_authen}\x00bob@example.org\x00"
                + @"{mail_addr}\x00bob@example.org\x00",
            @"M<bob@example.org>\x00",
            @"DR{rcpt_addr}\x00alice@example.test\x00",
            @"R<alice@example.test>\x00",
            @"DR{rcpt_addr}\x00carol@example.test\x00",
            @"R<carol@example.test>\x00",
            @"DTi\x001F\x00",
            "T",
            @"LFrom\x00Bob <bob@example.org>\x00",
            @"LSubject\x00 two\n\tlines\x00",
            @"LTo\x00alice@example.test\x00",
            "N",
            @"BHello\r\n",
            @"DEi\x001F\x00",
            "E",
        ];
        Assert.Equal(expected, filter.Heard.Take(expected.Length));
    }

    /// <summary>Covers the flags SMFIP_NO*, SMFIP_NR_* and SMFIP_HDR_LEADSPC.</summary>
    [Fact]
    public async Task Negotiated_steps_are_skipped_and_no_reply_steps_are_not_awaited()
    {
        const uint steps = 0x02 | 0x200 | 0x10 | 0x80 | 0x8000 | 0x10_0000;
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering(steps: steps));
        using var client = Letters.Client(filter.Address);

        Assert.IsType<MilterVerdict.Pass>(await AskAsync(client, Letters.Of(Letters.Plain)));

        var heard = filter.Heard.Where(packet => packet[0] != 'D').Take(9);
        Assert.Equal("OCMRLLLNE", string.Concat(heard.Select(packet => packet[0])));
        Assert.Contains(@"LSubject\x00  two\n\tlines\x00", filter.Heard);
    }

    [Theory]
    [InlineData('C', @"r", "550 5.7.1 Message refused by a filter")]
    [InlineData('H', @"t", "451 4.7.1 Message deferred by a filter, try again later")]
    [InlineData('M', @"y550 5.7.1 We %%do%% not want this\x00", "550 5.7.1 We %do% not want this")]
    [InlineData('R', @"y554 no\x00", "554 no")]
    [InlineData('L', @"y421 4.3.2 later\x00", "451 4.3.2 later")]
    [InlineData('B', @"y550-5.7.1 first\r\n550 5.7.1 second\x00", "550-5.7.1 first|550 5.7.1 second")]
    [InlineData('E', @"4", "451 4.7.1 Message deferred by a filter, try again later")]
    public async Task A_refusal_at_any_step_is_the_verdict(char command, string answer, string reply)
    {
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering(new Dictionary<char, string[]>
        {
            [command] = [answer],
        }));
        using var client = Letters.Client(filter.Address);

        var refuse = Assert.IsType<MilterVerdict.Refuse>(await AskAsync(client, Letters.Of(Letters.Plain)));

        Assert.Equal(reply.Replace("|", "\r\n", StringComparison.Ordinal) + "\r\n", refuse.Reply.ToString());
    }

    [Theory]
    [InlineData('M', "d", typeof(MilterVerdict.Discard))]
    [InlineData('E', "d", typeof(MilterVerdict.Discard))]
    [InlineData('C', "a", typeof(MilterVerdict.Pass))]
    [InlineData('N', "a", typeof(MilterVerdict.Pass))]
    public async Task An_early_accept_ends_the_conversation(char command, string answer, Type verdict)
    {
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering(new Dictionary<char, string[]>
        {
            [command] = [answer],
        }));
        using var client = Letters.Client(filter.Address);

        Assert.IsType(verdict, await AskAsync(client, Letters.Of(Letters.Plain)));

        Assert.Equal(command, filter.Heard.Last(packet => !"DKQ".Contains(packet[0], StringComparison.Ordinal))[0]);
    }

    [Fact]
    public async Task Modifications_precede_the_final_verdict()
    {
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering(new Dictionary<char, string[]>
        {
            ['E'] =
            [
                @"hX-Spam\x00no\x00",
                @"i\x00\x00\x00\x01X-First\x001\x00",
                @"p",
                @"i\x00\x00\x00\x00X-Top\x00a\n\tb\x00",
                @"m\x00\x00\x00\x02Subject\x00other\x00",
                @"m\x00\x00\x00\x01X-Old\x00\x00",
                @"+<dave@example.test>\x00",
                @"+<carol@example.test>\x00",
                @"-<Carol@example.test>\x00",
                @"2<eve@example.test>\x00NOTIFY=NEVER\x00",
                @"e<>\x00",
                @"e<list@example.org>\x00SIZE=1\x00",
                @"qsuspicious\x00",
                @"c",
            ],
        }));
        using var client = Letters.Client(filter.Address);

        var pass = Assert.IsType<MilterVerdict.Pass>(await AskAsync(client, Letters.Of(Letters.Plain)));

        Assert.Equal([new("X-Top", "a\n\tb"), new("X-First", "1"), new("X-Spam", "no")], pass.Fields);
        Assert.Equal([new("Subject", 2, "other"), new("X-Old", 1, null)], pass.Changes);
        Assert.Equal(["Carol@example.test"], pass.RemovedRecipients);
        Assert.Equal([new("dave@example.test", ""), new("eve@example.test", "NOTIFY=NEVER")], pass.AddedRecipients);
        Assert.Equal("list@example.org", pass.Sender);
        Assert.True(pass.IsQuarantined);
    }

    [Fact]
    public async Task A_replacement_body_arrives_in_chunks_between_other_changes()
    {
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering(new Dictionary<char, string[]>
        {
            ['E'] = [@"bone\r", @"hX-Spam\x00no\x00", @"b\ntwo\r\n", "b", "c"],
        }));
        using var client = Letters.Client(filter.Address);
        var message = Letters.Of(Letters.Plain);

        Assert.Single(Assert.IsType<MilterVerdict.Pass>(await AskAsync(client, message)).Fields);

        var body = Assert.IsType<Letters.WrittenBody>(message.NewBody);
        Assert.Equal("one\r\ntwo\r\n", body.Text.ToString());
        Assert.Equal("Hello\r\n", Letters.Plain[(int)body.HeaderOctets..]);
    }

    [Fact]
    public async Task A_filter_that_writes_without_end_is_stopped()
    {
        var piece = "b" + new string('x', 60_000);
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering(new Dictionary<char, string[]>
        {
            ['E'] = [piece, piece, piece, piece],
        }));
        using var client = Letters.Client(filter.Address);

        var refuse = Assert.IsType<MilterVerdict.Refuse>(await AskAsync(client, Letters.Of(Letters.Plain)));

        Assert.Equal(552, refuse.Reply.Code);
    }

    [Theory]
    [InlineData(@"y550 5.7.1 No\x00", null)]
    [InlineData(@"y450 4.7.1 Later\x00", "450 4.7.1 Later")]
    public async Task A_rejected_recipient_is_dropped_and_a_deferred_one_defers_the_message(
        string answer, string? reply)
    {
        await using var filter = new ScriptedFilter(async side =>
        {
            while (await side.ReadAsync() is { } packet)
            {
                if (packet[0] == 'O')
                {
                    await side.SayAsync(ScriptedFilter.Options(6, 0));
                }
                else if (!"DKQ".Contains(packet[0], StringComparison.Ordinal))
                {
                    await side.SayAsync(packet.StartsWith("R<carol@", StringComparison.Ordinal) ? answer
                        : packet[0] == 'N' ? "a" : "c");
                }
            }
        });
        using var client = Letters.Client(filter.Address);
        var message = Letters.Of(Letters.Plain, "alice@example.test", "carol@example.test", "dave@example.test");

        var verdict = await AskAsync(client, message);

        if (reply is null)
        {
            var refusal = Assert.Single(Assert.IsType<MilterVerdict.Pass>(verdict).RefusedRecipients);
            Assert.Equal((1, "550 5.7.1 No"), (refusal.Place, refusal.Reply.FirstLine));
        }
        else
        {
            Assert.Equal(reply, Assert.IsType<MilterVerdict.Refuse>(verdict).Reply.FirstLine);
        }
    }

    [Fact]
    public async Task The_body_is_sent_in_chunks_until_the_milter_skips()
    {
        var octets = Encoding.ASCII.GetBytes("A: b\r\n\r\n" + new string('x', 200_000));
        await using var patient = new ScriptedFilter(ScriptedFilter.Answering());
        await using var hasty = new ScriptedFilter(ScriptedFilter.Answering(new Dictionary<char, string[]>
        {
            ['B'] = ["s"],
        }));

        Assert.Equal("65535 65535 65535 3395", await PiecesAsync(patient));
        Assert.Equal("65535", await PiecesAsync(hasty));

        async Task<string> PiecesAsync(ScriptedFilter filter)
        {
            using var client = Letters.Client(filter.Address);
            Assert.IsType<MilterVerdict.Pass>(await AskAsync(client, Letters.Of(octets)));
            return string.Join(' ', filter.Heard.Where(packet => packet[0] == 'B').Select(packet => packet.Length - 1));
        }
    }

    [Fact]
    public async Task A_header_of_any_length_is_shown_in_packets_that_a_filter_takes()
    {
        var text = $"A: {new string('a', 100_000)}\r\nB: b\r\n C\r\n\r\nbody";
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering());
        using var client = Letters.Client(filter.Address);

        Assert.IsType<MilterVerdict.Pass>(await AskAsync(client, Letters.Of(text)));

        var fields = filter.Heard.Where(packet => packet[0] == 'L').ToArray();
        Assert.Equal(2, fields.Length);
        Assert.InRange(fields[0].Replace(@"\x00", "0", StringComparison.Ordinal).Length, 65_000, 65_536);
        Assert.Equal(@"LB\x00b\n C\x00", fields[1]);
        Assert.Contains("Bbody", filter.Heard);
    }

    [Theory]
    [InlineData(6u, "c", 1)]
    [InlineData(6u, "a", 3)]
    [InlineData(2u, "c", 3)]
    public async Task A_connection_serves_the_next_message_when_the_filter_allows_it(
        uint version, string last, int connections)
    {
        await using var filter = new ScriptedFilter(ScriptedFilter.Answering(
            new Dictionary<char, string[]> { ['E'] = [last] }, version));
        using var client = Letters.Client(filter.Address);

        for (var i = 0; i < 3; i++)
        {
            Assert.IsType<MilterVerdict.Pass>(await AskAsync(client, Letters.Of(Letters.Plain)));
        }

        Assert.Equal(connections, filter.Connections);
        Assert.Equal(version == 6 ? 3 : 0, filter.Heard.Count(packet => packet == "T"));
    }

    [Fact]
    public async Task A_pooled_connection_closed_by_the_milter_is_reopened()
    {
        await using var filter = new ScriptedFilter(async side =>
        {
            await side.ReadAsync();
            await side.SayAsync(ScriptedFilter.Options(6, 0xF_F0FF));
            while (await side.ReadAsync() is { } packet && packet[0] != 'K')
            {
                if (packet[0] == 'E')
                {
                    await side.SayAsync("c");
                }
            }
        });
        using var client = Letters.Client(filter.Address);

        for (var i = 0; i < 5; i++)
        {
            Assert.IsType<MilterVerdict.Pass>(await AskAsync(client, Letters.Of(Letters.Plain)));
        }

        Assert.Equal(5, filter.Connections);
    }

    [Fact]
    public async Task A_filter_is_reached_over_a_Unix_socket()
    {
        var directory = Directory.CreateTempSubdirectory("milter-");
        try
        {
            await using var filter =
                new ScriptedFilter(ScriptedFilter.Answering(), Path.Combine(directory.FullName, "socket"));
            using var client = Letters.Client(filter.Address);

            Assert.IsType<MilterVerdict.Pass>(await AskAsync(client, Letters.Of(Letters.Plain)));
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }

    [Theory]
    [InlineData("inet:8891@127.0.0.1", "127.0.0.1:8891")]
    [InlineData("inet:127.0.0.1:8891", "127.0.0.1:8891")]
    [InlineData("inet6:8891@[::1]", "[::1]:8891")]
    [InlineData("[::1]:8891", "[::1]:8891")]
    [InlineData("filter.example.test:8891", "Unspecified/filter.example.test:8891")]
    [InlineData("unix:/run/filter/socket", "/run/filter/socket")]
    [InlineData("local:/run/filter/socket", "/run/filter/socket")]
    [InlineData("unix:socket", null)]
    [InlineData("8891", null)]
    [InlineData("inet:8891", null)]
    [InlineData("inet:0@127.0.0.1", null)]
    [InlineData("inet:65536@127.0.0.1", null)]
    [InlineData("inet:8891@no host", null)]
    [InlineData("", null)]
    public void An_address_is_written_as_mail_servers_write_it(string text, string? place) =>
        Assert.Equal(place, MilterAddress.TryParse(text, out var address) ? address.Endpoint.ToString() : null);

    private static async Task<MilterVerdict> AskAsync(MilterClient client, MilterMessage message) =>
        await client.AskAsync(message, TestContext.Current.CancellationToken);
}
