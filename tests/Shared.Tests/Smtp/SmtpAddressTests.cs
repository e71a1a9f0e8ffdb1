using System.Buffers;
using System.Text;
using MailCluster.Shared.Smtp;
using MailCluster.Shared.Smtp.Client;
using MailCluster.Shared.Smtp.Grammar;
using MailCluster.Shared.Wire;
using Xunit;

namespace MailCluster.Shared.Tests.Smtp;

/// <summary>Tests that an address leaves as the same address that was accepted (RFC 5321 §4.1.2).</summary>
public sealed class SmtpAddressTests
{
    private static readonly HostAbilities Host = new("mx.far.test", HostExtensions.None, null, []);

    private static readonly string[] Pieces =
    [
        "a", "Zoe", ".", "..", " ", "\"", "\\\"", "\\\\", "\\", "@", "<", ">", "> ORCPT=rfc822;x", ",", ":", ";", "(",
        ")", "[", "]", "%", "!", "+", "=", "*", "ü", "例", "third.test",
    ];

    [Fact]
    public void Whatever_local_part_is_accepted_the_clients_commands_parse_back_to_the_same_address()
    {
        var seed = TestSeed.Get();
        var (random, accepted) = (new Random(seed), 0);
        var rewriting = new SenderRewriting([new byte[] { 1 }]);
        for (var round = 0; round < 20_000; round++)
        {
            var local = string.Concat(random.GetItems(Pieces, random.Next(1, 6)));
            if (Parse(random.Next(3) == 0 ? $"<{local}@b.test>" : $"<\"{local}\"@b.test>") is not { } path)
            {
                continue;
            }

            accepted++;
            var address = SmtpAddress.Write(path);
            var rewritten = rewriting.Rewrite(address, isOurs: false, "a.test", DateTimeOffset.UnixEpoch);
            var (sender, recipient) = Commands(rewritten, address);
            _ = rewriting.Restore(SmtpAddress.Write(sender!), DateTimeOffset.UnixEpoch, out var restored);

            Assert.True(
                recipient == path && SmtpAddress.Read(address) == path && SmtpAddress.IsWritable(address)
                && Commands(address, address).Sender == path && restored == address,
                $"MAILCLUSTER_SEED={seed}: {address}");
        }

        Assert.InRange(accepted, 10_000, 20_000);
    }

    [Theory]
    [InlineData("zoe@third.test> ORCPT=rfc822;x@far.test", "zoe@third.test> ORCPT=rfc822;x")]
    [InlineData("\"a\"@third.test> X=\"b\"@far.test", "a\"@third.test> X=\"b")]
    [InlineData("two words@far.test", "two words")]
    public void An_address_that_was_queued_without_its_quotes_stays_in_its_domain(string queued, string local) =>
        Assert.Equal(new SmtpPath(local, "far.test"), Commands("", queued).Recipient);

    [Theory]
    [InlineData("", true)]
    [InlineData("printer", true)]
    [InlineData("\"a@b\"", true)]
    [InlineData("a@[192.0.2.1]", true)]
    [InlineData("a@far.test> NOTIFY=NEVER", false)]
    [InlineData("a@far test", false)]
    [InlineData("a\r\nRSET@far.test", false)]
    public void Text_that_no_quoting_can_make_an_address_is_not_writable(string text, bool isWritable) =>
        Assert.Equal(isWritable, SmtpAddress.IsWritable(text));

    private static SmtpPath? Parse(string text)
    {
        var cursor = new AsciiCursor(Encoding.UTF8.GetBytes(text));
        return MailPath.TryParseReverse(ref cursor, out var path) && cursor.IsAtEnd ? path : null;
    }

    private static (SmtpPath? Sender, SmtpPath? Recipient) Commands(string sender, string recipient)
    {
        var output = new ArrayBufferWriter<byte>();
        var to = new ClientRecipient(recipient, NotifyOn.None, null);
        ClientCommands.WriteMail(
            output, new(sender, [to], 0, SmtpBodyKind.SevenBit, false, false, ReturnedPart.Unsaid, null), Host);
        ClientCommands.WriteRecipient(output, to, Host, isSmtpUtf8: false);
        var lines = Encoding.UTF8.GetString(output.WrittenSpan).Split("\r\n");
        Assert.Equal(3, lines.Length);
        return (Parse(lines[0]["MAIL FROM:".Length..]), Parse(lines[1]["RCPT TO:".Length..]));
    }
}
