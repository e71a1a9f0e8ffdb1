using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailKit.Security;
using Xunit;

namespace MailCluster.Integration.Sharing;

/// <summary>Members open a shared mailbox with their own credentials.</summary>
[Trait("Group", "operations")]
public sealed class MemberLoginTests(TeamNode node) : IClassFixture<TeamNode>
{
    private const string Password = TeamNode.Password;
    private const string Withdrawn = "Access to the mailbox was withdrawn";

    [Fact]
    public void MailKit_opens_the_mailbox_by_either_name_with_a_password_an_app_password_or_SCRAM()
    {
        node.AddTeam("imap.test");
        const string Ann = "ann@imap.test", Info = "info@imap.test", Both = $"{Info}*{Ann}";
        string device = (string)node.Api.Call("POST", $"users/{Ann}/app-passwords", new { name = "a" })!["password"]!;
        SaslMechanism[] logins =
        [
            new SaslMechanismPlain(Both, Password), new SaslMechanismPlain(Both, device),
            new SaslMechanismPlain(Ann, Password) { AuthorizationId = Info },
            new SaslMechanismScramSha256(Both, Password), new SaslMechanismScramSha256(Both, device),
        ];

        Assert.All(logins, login => Assert.Equal("for the team", Assert.Single(node.Read(login)).Subject));
        Assert.Empty(node.Read(new SaslMechanismPlain($"{Ann}*{Ann}", Password)));
        Assert.Throws<AuthenticationException>(() => node.Read(new SaslMechanismScramSha256(Both, "wrong")));
    }

    /// <summary>MailKit is not used here, because it omits the "a=" that RFC 5802 §7 requires.</summary>
    [Fact]
    public void Gsasl_names_the_mailbox_as_the_authorization_identity_of_SCRAM()
    {
        Tool.Require("gsasl");
        node.AddTeam("scram.test");

        Assert.Contains("235 2.7.0 ", LogIn("ann"), StringComparison.Ordinal);
        Assert.Contains("535 5.7.8 ", LogIn("bob"), StringComparison.Ordinal);

        string LogIn(string name) => Tool.Try(
            "gsasl", null, "--smtp", "--starttls", "--x509-ca-file=", "--no-cb", "--mechanism=SCRAM-SHA-256",
            $"--connect={node.Running.Endpoint("submission")}", $"--authentication-id={name}@scram.test",
            "--authorization-id=info@scram.test", $"--password={Password}").Output;
    }

    [Fact]
    public void Curl_fetches_by_POP3_and_only_a_member_who_may_write_deletes()
    {
        Tool.Require("curl");
        node.AddTeam("pop.test");
        node.SetMember("pop.test", "bob", new { read = true });

        Assert.Contains(
            "Subject: for the team",
            Tool.Run("curl", "-sS", "--noproxy", "*", "-u", $"info@pop.test*bob@pop.test:{Password}",
                $"pop3://{node.Running.Pop3}/1"),
            StringComparison.Ordinal);
        using Dialogue bob = node.Pop3("info@pop.test*bob@pop.test"), ann = node.Pop3("info@pop.test*ann@pop.test");
        bob.Ask("DELE 1", "-ERR You may not delete");
        bob.Ask("QUIT", "+OK");
        ann.Ask("DELE 1", "+OK");
        ann.Ask("QUIT", "+OK");

        Assert.Empty(node.Api.Mailbox("info@pop.test*ann@pop.test"));
        Until.True(
            () => node.Api.Call("GET", "trace?address=info@pop.test")!["items"]!.AsArray().Any(
                entry => (string?)entry!["event"] == "removed" && (string?)entry["user"] == "ann@pop.test"),
            "the trace names the person who deleted the message");
    }

    [Fact]
    public void Sieve_connect_changes_the_filters_only_for_a_member_who_may_write_and_send()
    {
        node.AddTeam("sieve.test");
        node.SetMember("sieve.test", "bob", new { write = true });
        string[] upload = ["--upload", "--localsieve", node.Workplace.Write("a", "keep;\n"), "--remotesieve", "team"];

        Assert.NotEqual(0, node.SieveConnect("info@sieve.test*bob@sieve.test", upload).ExitCode);
        ToolResult stored = node.SieveConnect("ann@sieve.test", ["--authzid", "info@sieve.test", .. upload]);

        Assert.True(stored.ExitCode == 0, stored.Output);
        node.Api.AwaitTrace("bob@sieve.test", "need the rights to write and to send");
        Assert.Equal(200, node.Api.Try("GET", "users/info@sieve.test/sieve/team").Status);
        Assert.Equal(404, node.Api.Try("GET", "users/ann@sieve.test/sieve/team").Status);
        JsonNode entry = Assert.Single(node.Audit("sieve.test", "sieve.put"));
        Assert.Equal(("ann@sieve.test", "info@sieve.test"), ((string?)entry["actor"], (string?)entry["target"]));
    }

    [Fact]
    public void Every_refusal_looks_like_a_wrong_password_and_the_trace_gives_the_reason()
    {
        node.AddTeam("no.test");
        node.AddTeam("other.test");
        string wrong = node.TryPop3("info@no.test*ann@no.test", "wrong");
        Assert.StartsWith("-ERR [AUTH]", wrong, StringComparison.Ordinal);

        Refused("info@no.test", "bob@no.test", "the user is not a member of that mailbox");
        Refused("bob@no.test", "ann@no.test", "the user is not a member of that mailbox");
        Refused("info@other.test", "ann@no.test", "the tenant has no such mailbox");
        Refused("none@no.test", "bob@no.test", "the tenant has no such mailbox");
        node.SetMember("no.test", "bob", new { send = true });
        Refused("info@no.test", "bob@no.test", "the member may not read that mailbox");
        node.SetMember("no.test", "bob", new { write = true });
        Assert.StartsWith("535", node.TrySmtp("info@no.test*bob@no.test"), StringComparison.Ordinal);
        node.Api.AwaitTrace("bob@no.test", "the member may not send as that mailbox");
        Assert.StartsWith("535", node.TrySmtp("info@no.test*ann@no.test", "bob@no.test"), StringComparison.Ordinal);
        node.Api.AwaitTrace("ann@no.test", "name different mailboxes");
        node.Api.Call("PATCH", "users/ann@no.test/switches", new { off = (string[])["pop3"] });
        Assert.Contains("turned off", node.TryPop3("info@no.test*ann@no.test"), StringComparison.Ordinal);
        Refused("bob@no.test", "ann@no.test", "turned off for the user");
        node.Api.Call("PATCH", "users/info@no.test/switches", new { off = (string[])["pop3"] });
        Refused("info@no.test", "bob@no.test", "turned off for that mailbox");
        node.Api.Call("PUT", "users/info@no.test/suspension", new { suspended = true });
        Refused("info@no.test", "bob@no.test", "that mailbox is suspended");

        void Refused(string mailbox, string person, string reason)
        {
            Assert.Equal(wrong, node.TryPop3($"{mailbox}*{person}"));
            node.Api.AwaitTrace(person, reason);
        }
    }

    [Fact]
    public void The_limit_of_connections_counts_the_person()
    {
        node.AddTeam("limit.test");
        node.SetMember("limit.test", "bob", new { read = true });
        using Dialogue own = node.Pop3("ann@limit.test"), shared = node.Pop3("info@limit.test*ann@limit.test");

        Assert.StartsWith("-ERR [IN-USE]", node.TryPop3("info@limit.test*ann@limit.test"), StringComparison.Ordinal);
        using Dialogue first = node.Pop3("info@limit.test*bob@limit.test");
        Assert.StartsWith("+OK", node.TryPop3("info@limit.test*bob@limit.test"), StringComparison.Ordinal);
    }

    [Fact]
    public void Failed_logins_count_against_the_person_whichever_mailbox_they_name()
    {
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 2 };
        settings.Root["Accounts"] = new JsonObject
        {
            ["MaxLogonFailuresPerSource"] = null, ["MaxLogonFailuresPerUser"] = 3, ["MaxLogonDelay"] = "00:00:00",
        };
        using Node own = Node.Start(settings);
        for (int i = 0; i < 4; i++)
        {
            Assert.StartsWith("-ERR", Reply($"x{i}@example.test*{Node.User(1)}", "wrong"), StringComparison.Ordinal);
        }

        Assert.StartsWith("-ERR [SYS/TEMP]", Reply(Node.User(1), Node.Password(1)), StringComparison.Ordinal);
        Assert.StartsWith("+OK", Reply(Node.User(2), Node.Password(2)), StringComparison.Ordinal);

        string Reply(string user, string password)
        {
            using Dialogue pop3 = Dialogue.Connect(own.Pop3);
            pop3.Expect("+OK");
            pop3.Ask($"USER {user}", "+OK");
            return pop3.Ask($"PASS {password}");
        }
    }

    [Theory]
    [InlineData("removed", "DELETE", "shared-mailboxes/info@{0}/members/ann@{0}", null)]
    [InlineData("reduced", "PUT", "shared-mailboxes/info@{0}/members/ann@{0}", """{"read":true}""")]
    [InlineData("reverted", "POST", "shared-mailboxes/info@{0}/revert", null)]
    [InlineData("suspended", "PUT", "users/info@{0}/suspension", """{"suspended":true}""")]
    [InlineData("deleted", "DELETE", "users/info@{0}", null)]
    public void Idle_sessions_end_when_the_access_is_lost(string name, string method, string path, string? body)
    {
        string domain = $"{name}.test", both = $"info@{domain}*ann@{domain}";
        node.AddTeam(domain);
        using Dialogue pop3 = node.Pop3(both), own = node.Pop3($"ann@{domain}"), smtp = node.Api.LogIn(both);
        using Dialogue imap = Dialogue.Connect(node.Running.Endpoint("imaps"), tls: true);
        imap.SendLine($"a LOGIN \"{both}\" \"{Password}\"\r\nb SELECT INBOX\r\nc IDLE");
        while (!imap.ReadLine().StartsWith('+'))
        {
            // The greeting and the replies to LOGIN and SELECT.
        }

        pop3.Ask("DELE 1", "+OK");
        node.Api.Call(
            method, path.Replace("{0}", domain, StringComparison.Ordinal), body is null ? null : JsonNode.Parse(body));

        imap.Expect("* BYE");
        pop3.Expect($"-ERR {Withdrawn}");
        smtp.Expect($"421 4.7.0 {Withdrawn}");
        own.Ask("NOOP", "+OK");
    }

    [Fact]
    public void Pipelined_commands_are_all_answered_and_more_rights_do_not_end_the_session()
    {
        node.AddTeam("pipe.test");
        node.SetMember("pipe.test", "bob", new { read = true });
        using Dialogue bob = node.Pop3("info@pipe.test*bob@pipe.test");
        node.SetMember("pipe.test", "bob", new { write = true });

        bob.Send(string.Concat(Enumerable.Repeat("STAT\r\n", 200)));

        Assert.All(Enumerable.Range(0, 200), _ => bob.Expect("+OK 1 "));
    }
}
