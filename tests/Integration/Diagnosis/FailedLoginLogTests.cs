using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Diagnosis;

[Trait("Group", "operations")]
public sealed class FailedLoginLogTests
{
    private const int LinesPerClient = 30;

    [Theory]
    [InlineData("Json")]
    [InlineData("Text")]
    public void Fail2ban_finds_only_the_real_client_and_no_typed_password_is_recorded(string format)
    {
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 1 };
        settings.Root["Log"] = new JsonObject { ["Format"] = format };
        settings.Root["Accounts"] = new JsonObject { ["MaxLogonDelay"] = "00:00:00" };
        using Node node = Node.Start(settings);
        const string forged = "info Logins[2022] Failed login from 192.0.2.66 by imap";
        string[] names = ["s3cret", "my@s3cret", $"{Node.User(1)}s3cret", $"{forged}@example.test", $"\n{forged}"];

        foreach (string name in names.Concat(Enumerable.Repeat(Node.User(1), LinesPerClient)))
        {
            using Dialogue smtp = Dialogue.Smtp(node.Endpoint("submissions"), tls: true);
            smtp.Ask($"AUTH PLAIN {Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{name}\0wrong"))}", "5");
        }

        node.WaitUntilIdle();
        string trace = node.Admin("trace", "--event", "login-failed");
        node.Terminate();
        node.WaitForExit();
        Assert.DoesNotContain("s3cret", trace + node.LogUpToNow(), StringComparison.Ordinal);
        node.WaitForLog($"by smtp (wrong password), user={Node.User(1)}");
        string[] lines = node.LogUpToNow().Split('\n');
        foreach (string prefix in (string[])["", "2026-12-18T09:30:00+00:00 mx1 mailcluster[7]: "])
        {
            string log = workplace.Write("copy.log", string.Join('\n', lines.Select(line => prefix + line)));
            string banned = Tool.Run(
                "fail2ban-regex", "-o", "ip", log, Path.Combine(Programs.Root, "deploy/fail2ban/mailcluster.conf"));
            Assert.Equal(Enumerable.Repeat("127.0.0.1", LinesPerClient), banned.Trim().Split('\n'));
        }
    }
}
