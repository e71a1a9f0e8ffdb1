using System.Text;
using MailCluster.Actors.Mailboxes;
using MailCluster.Shared;
using MimeKit;
using Xunit;

namespace MailCluster.Actors.Tests.Mailboxes;

public sealed class QuotaNoticeTests
{
    private static readonly DateTimeOffset Now = new(2026, 2, 3, 4, 5, 6, TimeSpan.Zero);

    [Theory]
    [Trait("Requirement", "EX07-RFC-3834")]
    [Trait("Requirement", "STANXPOP3-E0004")]
    [InlineData("alice@example.test")]
    [InlineData("jörg@example.test")]
    [InlineData("o'neil+news{1}@münchen.example")]
    [InlineData("用户@例え.テスト")]
    [InlineData("مستخدم@مثال.إختبار")]
    [InlineData("İ.ẞ😀@straße.example")]
    public void A_notice_is_marked_as_automatic_and_states_the_usage_for_any_address(string address)
    {
        var octets = Write(address);
        using var message = Parse(octets);

        Assert.Equal("Return-Path: <>", Encoding.UTF8.GetString(octets).Split("\r\n")[0]);
        Assert.Equal(address, Assert.IsType<MailboxAddress>(Assert.Single(message.To)).Address);
        var domain = address.Split('@')[1];
        Assert.Equal($"postmaster@{domain}", Assert.IsType<MailboxAddress>(Assert.Single(message.From)).Address);
        Assert.Equal($"quota.FF.19C21ACE950@{domain}", message.MessageId);
        Assert.Equal("Your mailbox is 90 % full", message.Subject);
        Assert.Equal(Now, message.Date);
        Assert.Equal("auto-generated", message.Headers[HeaderId.AutoSubmitted]);
        Assert.Equal("utf-8", message.Body!.ContentType.Charset);
        Assert.StartsWith(
            $"The mailbox {address}\r\nis using 9 MiB of its 10 MiB quota (90 %).\r\n\r\n",
            message.TextBody!.ReplaceLineEndings("\r\n"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_notice_has_valid_message_lines()
    {
        var text = Encoding.UTF8.GetString(Write("jörg@example.test"));

        Assert.EndsWith("\r\n", text, StringComparison.Ordinal);
        Assert.DoesNotContain('\n', text.Replace("\r\n", "", StringComparison.Ordinal));
        Assert.All(text.Split("\r\n"), line => Assert.InRange(line.Length, 0, 78));
    }

    private static byte[] Write(string address) =>
        QuotaNotice.Write(address, new BodyId(255), 9 * 1024 * 1024, 10 * 1024 * 1024, Now);

    private static MimeMessage Parse(byte[] octets)
    {
        using var stream = new MemoryStream(octets);
        return MimeMessage.Load(stream, TestContext.Current.CancellationToken);
    }
}
