using System.Net;
using MailCluster.Shared.Doors;
using Xunit;

namespace MailCluster.Shared.Tests.Doors;

/// <summary>Plays the replies of other servers than Dovecot, whose own are in the integration tests.</summary>
public sealed class DoorDialogueTests
{
    private const string Mark = "(0123456789abcdef)";
    private const string Greeting = "* OK [CAPABILITY IMAP4rev1 SASL-IR AUTH=PLAIN] ready";

    private static readonly DoorLogin Login = new(
        "ann", "a \"b\" \\c", IPEndPoint.Parse("192.0.2.7:50000"), IPEndPoint.Parse("198.51.100.1:993"));

    [Theory]
    [InlineData("mc NO [AUTHENTICATIONFAILED] Authentication failed.", "Refused")]
    [InlineData("mc NO Login failed.", "Refused")]
    [InlineData("mc NO", "Refused")]
    [InlineData("mc NO [UNAVAILABLE] Temporary authentication failure.", "Deferred")]
    [InlineData("mc NO [SERVERBUG] Internal error", "Deferred")]
    [InlineData("mc NO [ALERT] Too many connections", "Deferred")]
    [InlineData("mc BAD Error in IMAP command", "Deferred")]
    [InlineData("* BYE Temporary problem, please try again later", "Deferred")]
    public void Only_an_imap_reply_that_blames_the_credentials_is_a_wrong_password(string reply, string verdict) =>
        Assert.Equal(verdict, Play("imaps://old.test", Greeting, reply).Conclusion.Verdict.ToString());

    [Theory]
    [InlineData("AUTH-RESP-CODE", "-ERR [AUTH] Authentication failed.", "Refused")]
    [InlineData("AUTH-RESP-CODE", "-ERR Internal error", "Deferred")]
    [InlineData("UIDL", "-ERR Login failed.", "Refused")]
    [InlineData("UIDL", "-ERR [IN-USE] Mailbox is locked", "Deferred")]
    [InlineData("UIDL", "-ERR [SYS/TEMP] Try later", "Deferred")]
    public void Only_a_pop3_reply_that_blames_the_credentials_is_a_wrong_password(
        string capability, string reply, string verdict) => Assert.Equal(
        verdict, Play("pop3s://old.test", "+OK", "+OK", capability, ".", "+OK", reply).Conclusion.Verdict.ToString());

    [Theory]
    [InlineData("Refused", "NO \"Authentication failed.\"")]
    [InlineData("Refused", "NO {6}", "failed")]
    [InlineData("Deferred", "NO (TRYLATER) \"Temporary failure\"")]
    [InlineData("Deferred", "BYE (REFERRAL \"sieve://other.test\") \"Try there\"")]
    [InlineData("Accepted", "\"SIEVE\" \"fileinto\"", "OK")]
    public void Only_a_sieve_reply_without_a_code_is_a_wrong_password(string verdict, params string[] reply) =>
        Assert.Equal(verdict, Play("sieve://old.test", ["OK", "OK", "OK", .. reply]).Conclusion.Verdict.ToString());

    [Fact]
    public void A_server_without_sasl_gets_a_quoted_login_and_is_asked_for_its_capabilities()
    {
        var (result, sent) = Play(
            "imaps://old.test", "* OK Courier", "* CAPABILITY IMAP4rev1", "mc OK", "* OK [ALERT] Quota \u001b low",
            "mc OK LOGIN Ok.", "* CAPABILITY IMAP4rev1 SORT AUTH=PLAIN UNAUTHENTICATE X[Y", "mc OK");

        Assert.Equal("mc CAPABILITY\r\nmc LOGIN \"ann\" \"a \\\"b\\\" \\\\c\"\r\nmc CAPABILITY\r\n", sent);
        Assert.Equal(["IMAP4rev1", "SORT", "X[Y"], result.Capabilities.AsEnumerable());
        Assert.Equal("Quota ? low", Assert.Single(result.Alerts));
    }

    [Fact]
    public void A_server_without_sasl_gets_a_password_with_umlauts_as_a_literal() => Assert.Equal(
        "mc LOGIN \"ann\" {7}\r\nGrüße\r\n",
        Play(
            Login with { Password = "Grüße" }, "imaps://old.test", "* OK [CAPABILITY IMAP4rev1]", "+ go on",
            "mc OK [CAPABILITY IMAP4rev1]").Sent);

    [Fact]
    public void A_server_without_initial_responses_gets_the_password_after_its_prompt()
    {
        var (result, sent) = Play(
            "imaps://old.test", "* OK [CAPABILITY IMAP4rev1 AUTH=PLAIN ID]", "* ID NIL", "id OK", "+ ",
            "mc OK [CAPABILITY IMAP4rev1 IDLE] Success");

        Assert.Equal(
            "id ID (\"x-originating-ip\" \"192.0.2.7\" \"x-originating-port\" \"50000\")\r\n"
            + "mc AUTHENTICATE PLAIN\r\nAGFubgBhICJiIiBcYw==\r\n",
            sent);
        Assert.Equal(["IMAP4rev1", "IDLE"], result.Capabilities.AsEnumerable());
    }

    [Theory]
    [InlineData("imap://old.test", "Failed", Greeting, "mc NO TLS is not available")]
    [InlineData("pop3://old.test", "Failed", "+OK", "-ERR Unknown command")]
    [InlineData("sieve://old.test", "Failed", "OK", "NO")]
    [InlineData("imap://old.test", "Failed", "* PREAUTH logged in")]
    [InlineData("imaps://old.test", "Loop", $"{Greeting} {Mark}")]
    [InlineData("pop3s://old.test", "Loop", $"+OK ready {Mark}")]
    [InlineData("sieve://old.test", "Loop", $"OK \"ready {Mark}\"")]
    public void No_credentials_are_sent_without_tls_or_to_the_own_cluster(
        string url, string verdict, params string[] replies)
    {
        var (result, sent) = Play(url, replies);

        Assert.Equal(verdict, result.Verdict.ToString());
        Assert.Matches(@"^((mc )?STARTTLS\r\n|STLS\r\n)?\z", sent);
    }

    [Fact]
    public void The_proxy_header_has_the_layout_of_its_specification() => Assert.Equal(
        "0D0A0D0A000D0A515549540A" + "2111000C" + "C0000207" + "C6336401" + "C350" + "03E1",
        Convert.ToHexString(OutgoingProxyHeader.For(Login)));

    [Theory]
    [InlineData("imap", "old.test", "imaps://old.test:993")]
    [InlineData("imap", " Old.Test.:143 ", "imap://old.test:143")]
    [InlineData("imap", "IMAP://[2001:db8::1]/", "imap://[2001:db8::1]:143")]
    [InlineData("pop3", "pop3s://bücher.test", "pop3s://xn--bcher-kva.test:995")]
    [InlineData("sieve", "192.0.2.1", "sieve://192.0.2.1:4190")]
    [InlineData("imap", "pop3s://old.test", null)]
    [InlineData("imap", "imaps://ann:secret@old.test", null)]
    [InlineData("imap", "imaps://old.test/INBOX", null)]
    [InlineData("imap", "old test", null)]
    [InlineData("imap", "old.test:0", null)]
    [InlineData("imap", "old.test:65536", null)]
    [InlineData("imap", "", null)]
    [InlineData("sieve", "sieves://old.test", null)]
    public void A_server_is_read_as_people_type_it(string protocol, string text, string? url) =>
        Assert.Equal(url, DoorServer.TryParse(protocol, text, out var server) ? server.ToString() : null);

    [Fact]
    public void The_offer_has_what_all_doors_with_a_server_for_the_protocol_have()
    {
        DoorOffer offer = new(
            Mark,
            [
                new(["IMAP4rev2", "ID", "ENABLE"], ["UIDL", "UTF8", "EXPIRE 30"], ["\"SIEVE\" \"fileinto body\""]),
                new(["id"], Pop3: null, ["\"SIEVE\" \"fileinto\"", "\"VERSION\" \"1.0\""]),
            ]);

        Assert.Equal("IMAP4rev1 SASL-IR ID", offer.RestrictImap("IMAP4rev1 IMAP4rev2 SASL-IR ID ENABLE"));
        Assert.Equal(
            ["UIDL", "UTF8 USER", "SASL PLAIN"],
            ((string[])["UIDL", "TOP", "UTF8 USER", "EXPIRE NEVER", "SASL PLAIN"]).Where(offer.AllowsPop3));
        Assert.Equal(["fileinto"], ((string[])["fileinto", "body", "VERSION"]).Where(offer.AllowsSieve));
    }

    private static (DoorResult Conclusion, string Sent) Play(string url, params string[] lines) =>
        Play(Login, url, lines);

    /// <summary>Runs a login against a server that sends these lines, and requires that all are read.</summary>
    private static (DoorResult Conclusion, string Sent) Play(DoorLogin login, string url, params string[] lines)
    {
        Assert.True(DoorServer.TryParse(url.Split(':')[0].TrimEnd('s'), url, out var server));
        var dialogue = DoorDialogue.For(new(server, null, null), server, login, Mark);
        Queue<string> replies = new(lines);
        string sent = "";
        foreach (var ask in dialogue.Run().OfType<DoorStep.Ask>())
        {
            sent += ask.Commands;
            dialogue.Reply.Clear();
            do
            {
                dialogue.Reply.Add(replies.Dequeue());
            }
            while (!ask.IsComplete(dialogue.Reply));
        }

        Assert.Empty(replies);
        return (dialogue.Conclusion, sent);
    }
}
