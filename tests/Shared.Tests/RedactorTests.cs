using System.Text;
using MailCluster.Shared.Diagnosis.ProtocolLogging;
using Xunit;

namespace MailCluster.Shared.Tests;

public sealed class RedactorTests
{
    [Theory]
    [InlineData("EHLO client.example", "EHLO client.example")]
    [InlineData("mail from:<a@b.test> SIZE=1", "mail from:<a@b.test> SIZE=1")]
    [InlineData("BDAT 12 LAST", "BDAT 12 LAST")]
    [InlineData("auth plain AGFubgBzZWNyZXQ=", "AUTH PLAIN <hidden>")]
    [InlineData("AUTH AGFubgBzZWNyZXQ=", "AUTH <hidden>")]
    [InlineData("AUTH  PLAIN AGFubgBzZWNyZXQ=", "AUTH <hidden>")]
    [InlineData("AUTH\tPLAIN AGFubgBzZWNyZXQ=", "<unknown command>")]
    [InlineData("c2VjcmV0", "<unknown command>")]
    [InlineData("Mail me the contract", "MAIL <hidden>")]
    [InlineData("Helo there my friend", "HELO <hidden>")]
    public void An_smtp_command_shows_only_what_is_harmless(string line, string shown) =>
        Assert.Equal(shown, new SmtpRedactor().Command(Bytes(line)));

    [Theory]
    [InlineData("USER secret", "USER <hidden>")]
    [InlineData("pass 12345", "PASS <hidden>")]
    [InlineData("APOP ann c4c9334bac560ecc979e58001b3e22fb", "APOP <hidden>")]
    [InlineData("AUTH XOAUTH2 dXNlcj1h", "AUTH XOAUTH2 <hidden>")]
    [InlineData("TOP 1 10", "TOP 1 10")]
    [InlineData("Top secret", "TOP <hidden>")]
    [InlineData("secret", "<unknown command>")]
    public void A_pop3_command_shows_only_what_is_harmless(string line, string shown) =>
        Assert.Equal(shown, new Pop3Redactor().Command(Bytes(line)));

    [Theory]
    [InlineData("a UID MOVE 1:* Archive", "a UID MOVE 1:* Archive")]
    [InlineData("a login ann \"se cret\"", "a login <hidden>")]
    [InlineData("a UID LOGIN ann secret", "a UID LOGIN <hidden>")]
    [InlineData("a LOGIN\tann secret", "a LOGIN <hidden>")]
    [InlineData("a LOGIN ann {6}", "a LOGIN <hidden>")]
    [InlineData("LOGIN ann secret", "<unknown command>")]
    [InlineData("a AUTHENTICATE OAUTHBEARER bixhPQ==", "a AUTHENTICATE OAUTHBEARER <hidden>")]
    [InlineData("a SETMETADATA \"\" (/private/devicetoken \"t\")", "a SETMETADATA <hidden>")]
    [InlineData("a SEARCH (UNSEEN) SINCE 1-Feb-2026 1:*", "a SEARCH (UNSEEN) SINCE 1-Feb-2026 1:*")]
    [InlineData("a SEARCH UNSEEN subject all 12345 of it", "a SEARCH UNSEEN subject <hidden>")]
    [InlineData("a SEARCH OR(SUBJECT secret)(FROM x)", "a SEARCH OR(SUBJECT <hidden>")]
    [InlineData("a SEARCH X-GM-RAW secret", "a SEARCH <hidden>")]
    [InlineData("a UID SORT (DATE) UTF-8 \"secret\"", "a UID SORT (DATE) UTF-8 <hidden>")]
    [InlineData("a ID (\"x-token\" \"secret\" \"name\" \"K-9\")", "a ID name=\"K-9\" <hidden>")]
    [InlineData("done", "done")]
    public void An_imap_command_shows_no_credential_and_no_search_term(string line, string shown) =>
        Assert.Equal(shown, new ImapRedactor().Command(Bytes(line)));

    [Fact]
    public void Message_text_after_a_failed_append_is_hidden_until_a_command_succeeds()
    {
        var imap = new ImapRedactor();
        imap.Command("a APPEND INBOX {5}"u8);
        Assert.Equal(["a BAD Invalid arguments"], imap.Reply("a BAD Invalid arguments\r\n"u8));
        Assert.Equal("<hidden> DELETE <hidden>", imap.Command("Please delete this"u8));
        Assert.Equal(["<hidden> NO No such folder"], imap.Reply("Please NO No such folder\r\n"u8));
        Assert.Equal("<hidden> NOOP", imap.Command("b NOOP"u8));
        imap.Reply("b OK Done\r\n"u8);
        Assert.Equal("c SELECT INBOX", imap.Command("c SELECT INBOX"u8));
    }

    [Fact]
    public void Message_text_after_an_append_with_a_short_literal_is_hidden_even_if_a_line_of_it_succeeds()
    {
        var imap = new ImapRedactor();
        imap.Command("a1 APPEND INBOX {5}"u8);
        imap.Reply("a1 OK Done\r\n"u8);
        Assert.Equal("<hidden> CHECK", imap.Command("Please check"u8));
        Assert.Equal(["<hidden> OK Done"], imap.Reply("Please OK Done\r\n"u8));
        Assert.Equal("<hidden> SELECT <hidden>", imap.Command("2 select items"u8));
    }

    [Fact]
    public void Message_text_after_a_refused_data_is_hidden_until_its_dot()
    {
        var smtp = new SmtpRedactor();
        smtp.Command("Subject: secret"u8);
        Assert.Equal("MAIL <hidden>", smtp.Command("Mail from: my lawyer"u8));
        smtp.Command("."u8);
        Assert.Equal("MAIL FROM:<>", smtp.Command("MAIL FROM:<>"u8));
    }

    [Fact]
    public void A_password_that_imap_takes_for_a_tag_is_hidden_in_the_reply()
    {
        var imap = new ImapRedactor();
        imap.Command("c2VjcmV0"u8);
        Assert.Equal(["<hidden> BAD Unknown command"], imap.Reply("c2VjcmV0 BAD Unknown command\r\n"u8));
    }

    [Fact]
    public void Challenges_annotations_and_literals_are_hidden_in_replies()
    {
        Assert.Equal(["334 <hidden>"], new SmtpRedactor().Reply("334 cj1zYWx0\r\n"u8));
        Assert.Equal(["+ <hidden>"], new Pop3Redactor().Reply("+ cj1zYWx0\r\n"u8));
        Assert.Equal(
            ["+ <hidden>", "* METADATA <hidden>", "* LIST () \"/\" {1}", "a OK Done"],
            new ImapRedactor().Reply(
                "+ cj1z\r\n* METADATA x (/a {6}\r\n1\r\n* 2 /b {1}\r\n3)\r\n"u8
                + "* LIST () \"/\" {1}\r\nx\r\na OK Done\r\n"u8));
    }

    [Fact]
    public void A_long_reply_keeps_its_first_lines_and_its_last()
    {
        var reply = string.Concat(Enumerable.Repeat("* 1 EXPUNGE\r\n", 1000)) + "a OK Done\r\n";
        var lines = new ImapRedactor().Reply(Bytes(reply));
        Assert.Equal(["* 1 EXPUNGE", "<970 more lines>", "a OK Done"], lines[29..]);
    }

    [Fact]
    public void Control_characters_and_invalid_bytes_are_escaped_and_a_long_line_is_cut()
    {
        Assert.Equal(
            @"é\x1b[2J\x00\x0a\xc2\x9b\xe2\x80\xae\xff", TranscriptText.Escape([.. "é\e[2J\0\n\u009b\u202e"u8, 0xFF]));
        Assert.Equal(new string('a', 500) + "<100 more bytes>", TranscriptText.Escape(Bytes(new string('a', 600))));
    }

    [Fact]
    public void Random_lines_never_throw_and_never_give_a_control_character()
    {
        string[] pieces =
            ["a ", "* ", "LOGIN", "SEARCH ", "UID ", "AUTH ", "TOP ", " ", "\"", "\\", "{3}", "{99999999999999999999}",
                "\r\n", "\0", "\e", "é", "BODY ", "(", "+ ", "a ID ", "a APPEND ", "name ", "a SEARCH "];
        var random = new Random(1);
        LineRedactor[] redactors = [new SmtpRedactor(), new Pop3Redactor(), new ImapRedactor()];
        for (var round = 0; round < 5000; round++)
        {
            var line = Bytes(string.Concat(random.GetItems(pieces, random.Next(8))));
            foreach (var redactor in redactors)
            {
                Assert.DoesNotContain(redactor.Command(line) + string.Concat(redactor.Reply(line)), char.IsControl);
            }
        }
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);
}
