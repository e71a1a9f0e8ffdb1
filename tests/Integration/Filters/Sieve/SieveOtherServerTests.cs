using System.Globalization;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Filters.Sieve;

/// <summary>Scripts that send mail to remote servers, and scripts that come from Dovecot.</summary>
[Trait("Group", "sieve")]
public sealed class SieveOtherServerTests
{
    [Fact]
    public void Redirects_and_replies_leave_like_forwarded_mail_and_are_delayed_at_the_forwarding_limit()
    {
        using Workplace workplace = new();
        using OtherHosts hosts = new();
        (Receiver far, Receiver origin) = (hosts.Add("far.test"), hosts.Add("elsewhere.test"));
        NodeSettings settings = new(workplace);
        hosts.Connect(settings);
        using Node node = Node.Start(settings);
        node.Admin("sending", "set", "--user", Node.User(1), "--forward-per-day", "2");
        node.Admin("sieve", "put", Node.User(1), "--activate", workplace.Write("a.sieve", """
            require ["editheader", "vacation"];
            vacation "Away";
            addheader "X-Note" "seen";
            redirect "ann@far.test";
            """));
        string header = $"From: sender@elsewhere.test\r\nTo: {Node.User(1)}\r\n";

        node.Deliver(1, $"{header}Subject: first\r\n\r\ntext\r\n");
        (ReceivedMail copy, ReceivedMail reply) = (far.Single(), origin.Single());
        node.Deliver(1, $"{header}Subject: over the limit\r\n\r\ntext\r\n");
        node.Deliver(1, $"Delivered-To: {Node.User(1)}\r\n{header}Subject: came back\r\n\r\ntext\r\n");

        Assert.Matches("^SRS0=.*@example.test$", copy.Sender);
        Assert.Contains($"Delivered-To: {Node.User(1)}\r\n", copy.Text, StringComparison.Ordinal);
        Assert.Contains("X-Note: seen\r\n", copy.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("Return-Path", copy.Text, StringComparison.Ordinal);
        Assert.Equal("", reply.Sender);
        Assert.Contains("Subject: Auto: first\r\n", reply.Text, StringComparison.Ordinal);
        Until.True(() => node.Mailbox(1).Count == 2, "the message that came back is kept, and the user is told");
        Assert.Contains(node.Mailbox(1), mail => mail.Text.Contains("came back", StringComparison.Ordinal));
        Assert.Contains(node.Mailbox(1), mail => mail.Text.Contains("mail is delayed", StringComparison.Ordinal));
        Until.True(
            () => node.Admin("queue", "list", "--json")
                .Contains("forwarding limit is reached", StringComparison.Ordinal),
            "the queue gives the reason for the delay");
        Assert.Single(far.Taken);
        node.Admin("sending", "set", "--user", Node.User(1), "--forward-per-day", "inherit");
        node.Admin("queue", "retry", "--all");
        Until.True(() => far.Taken.Length == 2, "the delayed copy is sent");
    }

    [Fact]
    public void The_import_by_imap_fetches_the_scripts_from_dovecots_managesieve()
    {
        const string Script = "require \"fileinto\";\n# \"Grüße\" {3}\nfileinto \"Archive\";\n";
        Tool.Require("/usr/lib/dovecot/managesieve");
        using Workplace old = new();
        using Workplace workplace = new();
        string port = FreePort.Reserve().ToString(CultureInfo.InvariantCulture);
        using Dovecot dovecot = new(old, hasImap: true, settings: $$"""
            protocols = pop3 imap sieve
            plugin {
              sieve = file:~/sieve;active=~/active.sieve
            }
            service managesieve-login {
              inet_listener sieve {
                port = {{port}}
              }
            }
            """);
        string home = dovecot.Maildir("ann");
        File.WriteAllText(
            Path.Combine(Directory.CreateDirectory($"{home}/sieve").FullName, "Büro \"1\".sieve"), Script);
        File.WriteAllText($"{home}/sieve/spare.sieve", "keep;");
        File.CreateSymbolicLink($"{home}/active.sieve", "sieve/Büro \"1\".sieve");
        dovecot.Deliver("ann", "new/1.a.b", "Subject: old\n\ntext\n");
        using Node node = Node.Start(new(workplace));

        string report = node.Admin(
            "import", "imap", "--from", dovecot.Imap.ToString(), "--sieve-from", $"127.0.0.1:{port}", "--insecure",
            "--user", "ann", "--mailbox", Node.User(1), "--password-file",
                workplace.Write("password", Dovecot.Password));

        Assert.Contains("Sieve scripts: spare, Büro \"1\" (active).", report, StringComparison.Ordinal);
        Assert.Equal(Script, node.Admin("sieve", "get", Node.User(1)));
    }
}
