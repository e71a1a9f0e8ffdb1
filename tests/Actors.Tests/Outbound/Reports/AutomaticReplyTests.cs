using System.Text;
using MailCluster.Actors.Outbound.Reports;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Smtp;
using MimeKit;
using Xunit;

namespace MailCluster.Actors.Tests.Outbound.Reports;

[Trait("Requirement", "EX07-RFC-3834")]
public sealed class AutomaticReplyTests
{
    private const string Letter = "From: Bob <bob@elsewhere.test>\r\nTo: Alice <alice@example.test>\r\n";
    private static readonly DateTimeOffset Now = new(2026, 11, 21, 12, 0, 0, TimeSpan.Zero);
    private static readonly string[] Addresses = ["alice@example.test", "al@exämple.test"];

    [Theory]
    [InlineData(Letter, ReplyHindrance.None)]
    [InlineData("To: x@y.test\r\nCC: \"A, B\" <Alice+news@EXAMPLE.test>\r\n", ReplyHindrance.None)]
    [InlineData("Resent-To: friends: al@xn--exmple-cua.test;\r\n", ReplyHindrance.None)]
    [InlineData(Letter + "Auto-Submitted: no\r\nPrecedence: first-class\r\n", ReplyHindrance.None)]
    [InlineData(Letter + "X-Auto-Response-Suppress: DR, RN\r\n", ReplyHindrance.None)]
    [InlineData(Letter + "Auto-Submitted: auto-generated\r\n", ReplyHindrance.Automatic)]
    [InlineData(Letter + "auto-submitted: AUTO-REPLIED; owner-email=x\r\n", ReplyHindrance.Automatic)]
    [InlineData(Letter + "X-Auto-Response-Suppress: DR, oof\r\n", ReplyHindrance.Automatic)]
    [InlineData(Letter + "Content-Type: multipart/report; boundary=b\r\n", ReplyHindrance.Automatic)]
    [InlineData(Letter + "List-Id: <news.example.test>\r\n", ReplyHindrance.List)]
    [InlineData(Letter + "List-Unsubscribe: <https://example.test>\r\n", ReplyHindrance.List)]
    [InlineData(Letter + "Precedence: Bulk\r\n", ReplyHindrance.List)]
    [InlineData(Letter + "Precedence: junk\r\n", ReplyHindrance.List)]
    [InlineData("From: <no-reply@shop.test>\r\nTo: alice@example.test\r\n", ReplyHindrance.NobodyReads)]
    [InlineData("To: everybody@example.test\r\n", ReplyHindrance.NotToUser)]
    [InlineData("To: undisclosed-recipients:;\r\n", ReplyHindrance.NotToUser)]
    [InlineData("", ReplyHindrance.NotToUser)]
    public void Only_personal_messages_to_the_user_are_answered(string header, ReplyHindrance why) => Assert.Equal(
        why, AutomaticReply.HindranceOf(
            Encoding.UTF8.GetBytes($"{header}\r\nTo: alice@example.test"), "bob@elsewhere.test", Addresses));

    [Theory]
    [InlineData("", ReplyHindrance.NullSender)]
    [InlineData("owner-news@lists.test", ReplyHindrance.NobodyReads)]
    [InlineData("news-request@lists.test", ReplyHindrance.NobodyReads)]
    [InlineData("news-bounces+alice=example.test@lists.test", ReplyHindrance.NobodyReads)]
    [InlineData("MAILER-DAEMON@elsewhere.test", ReplyHindrance.NobodyReads)]
    [InlineData("No_Reply@shop.test", ReplyHindrance.NobodyReads)]
    [InlineData("do-not-reply@shop.test", ReplyHindrance.NobodyReads)]
    [InlineData("Alice+me@example.test", ReplyHindrance.OwnMessage)]
    [InlineData("owner@shop.test", ReplyHindrance.None)]
    [InlineData("norep@shop.test", ReplyHindrance.None)]
    public void Automated_senders_get_no_reply(string sender, ReplyHindrance why) =>
        Assert.Equal(why, AutomaticReply.HindranceOf(Encoding.UTF8.GetBytes(Letter + "\r\n"), sender, Addresses));

    [Fact]
    public void A_reply_is_active_from_its_start_until_its_end()
    {
        Assert.True(AutomaticReply.IsInForce(new("", "", null, null), Now));
        Assert.True(AutomaticReply.IsInForce(new("", "", Now, Now.AddDays(1)), Now));
        Assert.False(AutomaticReply.IsInForce(new("", "", Now.AddTicks(1), null), Now));
        Assert.False(AutomaticReply.IsInForce(new("", "", null, Now), Now));
    }

    [Fact]
    public void A_reply_references_the_message_and_suppresses_further_replies()
    {
        var written = Write(
            new("", "I am away.\nBack on Monday.\n", null, null),
            Letter + "Message-ID: <1@elsewhere.test>\r\nSubject: =?utf-8?q?Gr=C3=BC=C3=9Fe?=\r\n\r\n",
            "bob@elsewhere.test");
        using var reply = Parse(written);

        Assert.Equal("<>", reply.Headers[HeaderId.ReturnPath]);
        Assert.Equal("auto-replied", reply.Headers[HeaderId.AutoSubmitted]);
        Assert.Equal("alice@example.test", reply.From.ToString());
        Assert.Equal("bob@elsewhere.test", reply.To.ToString());
        Assert.Equal("Automatic reply: Grüße", reply.Subject);
        Assert.Equal("1@elsewhere.test", reply.InReplyTo);
        Assert.Equal(["1@elsewhere.test"], reply.References);
        Assert.Equal("I am away.\nBack on Monday.\n", reply.TextBody!.ReplaceLineEndings("\n"));
        Assert.Equal(SmtpBodyKind.SevenBit, written.Body);
        Assert.Equal(ReplyHindrance.Automatic, AutomaticReply.HindranceOf(written.Octets, "x@y.test", Addresses));
    }

    [Theory]
    [InlineData("bob@elsewhere.test", SmtpBodyKind.SevenBit)]
    [InlineData("jörg@elsewhere.test", SmtpBodyKind.EightBitMime)]
    public void A_reply_preserves_the_users_text_in_any_language(string sender, SmtpBodyKind kind)
    {
        var text = "Ich bin im Urlaub. 休暇中です。\n" + new string('x', 3000) + "\n";
        var written = Write(new("Bin\r\nBcc: weg@example.test", text, null, null), "", sender);
        using var reply = Parse(written);

        Assert.Equal("Bin  Bcc: weg@example.test", reply.Subject);
        Assert.Empty(reply.Bcc);
        Assert.Null(reply.InReplyTo);
        Assert.Equal(text, reply.TextBody!.ReplaceLineEndings("\n"));
        Assert.Equal(kind, written.Body);
        Assert.Equal(sender, Assert.IsType<MailboxAddress>(Assert.Single(reply.To)).Address);
        Assert.All(Encoding.Latin1.GetString(written.Octets).Split("\r\n"), x => Assert.InRange(x.Length, 0, 998));
    }

    [Theory]
    [InlineData("jörg@example.test", "jörg@example.test", true)]
    [InlineData("alice@exämple.test", "alice@xn--exmple-cua.test", false)]
    public void The_users_address_is_in_UTF8_only_if_it_has_no_ASCII_form(
        string address, string told, bool isSmtpUtf8)
    {
        var written = AutomaticReply.Write(
            new("", "Away", null, null), "Subject: x\r\n\r\n"u8, "bob@elsewhere.test", address, new(1), Now);
        using var reply = Parse(written);

        Assert.Equal(isSmtpUtf8, written.IsSmtpUtf8);
        Assert.Contains($"From: {told}\r\n", Encoding.UTF8.GetString(written.Octets), StringComparison.Ordinal);
        Assert.True(System.Text.Ascii.IsValid(reply.MessageId!));
    }

    [Fact]
    public void References_of_a_long_thread_stay_bounded()
    {
        var ids = string.Join(' ', Enumerable.Range(0, 100).Select(x => $"<{x}@a.test>"));

        using var reply = Parse(Write(
            new("", "Away", null, null), $"References: {ids}\r\nMessage-ID: <last@a.test>\r\n\r\n",
            "bob@elsewhere.test"));

        Assert.Equal(20, reply.References.Count);
        Assert.Equal("last@a.test", reply.References[^1]);
        Assert.Equal("99@a.test", reply.References[^2]);
    }

    private static WrittenMessage Write(AutoReply reply, string header, string sender) => AutomaticReply.Write(
        reply, Encoding.UTF8.GetBytes(header), sender, "alice@example.test", new(1), Now);

    private static MimeMessage Parse(WrittenMessage written)
    {
        using var stream = new MemoryStream(written.Octets);
        return MimeMessage.Load(stream, TestContext.Current.CancellationToken);
    }
}
