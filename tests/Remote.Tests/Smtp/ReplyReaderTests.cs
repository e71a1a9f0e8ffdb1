using System.Text;
using MailCluster.Shared.Smtp.Client;
using Xunit;

namespace MailCluster.Remote.Tests.Smtp;

public sealed class ReplyReaderTests
{
    [Theory]
    [InlineData("250 2.1.5 fine\r\n", 250, "2.1.5", "fine")]
    [InlineData("250\r\n", 250, "2.0.0", "")]
    [InlineData("250 \r\n", 250, "2.0.0", "")]
    [InlineData("450 later\n", 450, "4.0.0", "later")]
    [InlineData("550-5.7.1 Blocked,\r\n550-5.7.1 see https://example.test/why\r\n550 5.7.1 \r\n", 550, "5.7.1",
        "Blocked, see https://example.test/why")]
    [InlineData("550 4.7.1 another class\r\n", 550, "5.0.0", "4.7.1 another class")]
    [InlineData("550 5.7 half a status\r\n", 550, "5.0.0", "5.7 half a status")]
    [InlineData("550 5.1234.1 too long\r\n", 550, "5.0.0", "5.1234.1 too long")]
    [InlineData("554 a\tb\u0007c\r\n", 554, "5.0.0", "a b c")]
    [InlineData("354-go\r\n354 on\r\n", 354, "2.0.0", "go on")]
    public void A_reply_is_read_with_its_status_and_one_line_of_text(
        string wire, int code, string status, string text)
    {
        Assert.True(ReplyReader.TryRead(Encoding.UTF8.GetBytes(wire), out var reply, out var fault));
        Assert.Equal(ReplyFault.None, fault);
        Assert.Equal(new HostReply(code, status, text), reply.Keep());
    }

    [Fact]
    public void Every_prefix_of_a_reply_needs_more_and_what_follows_is_left()
    {
        var wire = "250-mx.example.test\r\n250-SIZE 1000\r\n250 DSN\r\n"u8.ToArray();
        for (var length = 0; length < wire.Length; length++)
        {
            Assert.False(ReplyReader.TryRead(wire.AsSpan(0, length), out _, out _), $"{length} octets");
        }

        byte[] followed = [.. wire, .. "220 x"u8];
        Assert.True(ReplyReader.TryRead(followed, out var reply, out _));
        Assert.Equal(wire.Length, reply.Octets.Length);
    }

    [Theory]
    [InlineData("HTTP/1.1 400 Bad Request\r\n", ReplyFault.NoCode)]
    [InlineData("\r\n", ReplyFault.NoCode)]
    [InlineData("25\r\n", ReplyFault.NoCode)]
    [InlineData("250ok\r\n", ReplyFault.NoCode)]
    [InlineData("150 early\r\n", ReplyFault.NoCode)]
    [InlineData("650 late\r\n", ReplyFault.NoCode)]
    [InlineData("2x0 ok\r\n", ReplyFault.NoCode)]
    [InlineData("250-one\r\n251 two\r\n", ReplyFault.MixedCodes)]
    public void A_malformed_reply_gives_a_specific_error(string wire, ReplyFault expected)
    {
        Assert.True(ReplyReader.TryRead(Encoding.UTF8.GetBytes(wire), out _, out var fault));
        Assert.Equal(expected, fault);
    }

    [Fact]
    public void Lines_and_their_number_are_bounded()
    {
        Assert.Equal(ReplyFault.None, FaultOf("250 " + new string('x', ReplyReader.LineOctetsMax - 6) + "\r\n"));
        Assert.Equal(ReplyFault.LineTooLong, FaultOf("250 " + new string('x', ReplyReader.LineOctetsMax - 4)));

        var lines = string.Concat(Enumerable.Repeat("250-x\r\n", ReplyReader.LinesMax - 1));
        Assert.Equal(ReplyFault.None, FaultOf(lines + "250 x\r\n"));
        Assert.Equal(ReplyFault.TooLong, FaultOf(lines + "250-x\r\n"));

        var longLines = string.Concat(Enumerable.Repeat("250-" + new string('x', 1000) + "\r\n", 17));
        Assert.Equal(ReplyFault.TooLong, FaultOf(longLines[..ReplyReader.OctetsMax]));
    }

    [Fact]
    public void A_long_text_is_cut_and_never_within_a_character()
    {
        var line = "550 " + new string('x', HostReply.TextCharactersMax - 1) + "\U0001F600 and more\r\n";
        Assert.True(ReplyReader.TryRead(Encoding.UTF8.GetBytes(line), out var reply, out _));
        Assert.Equal(new string('x', HostReply.TextCharactersMax - 1), reply.Keep().Text);
    }

    [Fact]
    public void Random_bytes_never_throw_or_consume_beyond_the_input()
    {
        var seed = TestSeed.Get();
        TestContext.Current.TestOutputHelper?.WriteLine($"MAILCLUSTER_SEED={seed}");
        var random = new Random(seed);
        var alphabet = "2450- .\r\n\0\u00ffx"u8.ToArray();
        for (var i = 0; i < 50_000; i++)
        {
            var input = random.GetItems(alphabet, random.Next(60));
            if (ReplyReader.TryRead(input, out var reply, out var fault) && fault == ReplyFault.None)
            {
                Assert.InRange(reply.Octets.Length, 4, input.Length);
                Assert.InRange(reply.Code, 200, 599);
                Assert.True(reply.Keep().Status.Length >= 5);
            }
        }
    }

    [Fact]
    public void Capabilities_are_read_in_any_case_and_with_old_forms_of_auth()
    {
        var wire = "250-MX.example.test at your service\r\n250-size 1000\r\n250-Pipelining\r\n250-AUTH PLAIN login\r\n"
            + "250-AUTH=LOGIN NTLM\r\n250-X-ANYTHING 1 2\r\n250-BINARYMIME\r\n250 CHUNKING\r\n";
        Assert.True(ReplyReader.TryRead(Encoding.UTF8.GetBytes(wire), out var reply, out _));
        var host = HostAbilities.Of(reply, isExtended: true);
        Assert.Equal("MX.example.test", host.Name);
        Assert.Equal(1000, host.OctetsMax);
        Assert.Equal(["PLAIN", "LOGIN", "NTLM"], host.Mechanisms);
        Assert.Equal(
            HostExtensions.Size | HostExtensions.Pipelining | HostExtensions.BinaryMime | HostExtensions.Chunking,
            host.Extensions);
    }

    private static ReplyFault FaultOf(string wire)
    {
        Assert.True(ReplyReader.TryRead(Encoding.UTF8.GetBytes(wire), out _, out var fault));
        return fault;
    }
}
