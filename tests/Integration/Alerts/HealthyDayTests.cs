using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing.Alerts;
using Xunit;

namespace MailCluster.Integration.Alerts;

[Trait("Group", "operations")]
public sealed class HealthyDayTests : IDisposable
{
    private readonly AlertSite _site = new();

    private Node Node => _site.Node;

    public void Dispose() => _site.Dispose();

    [Fact]
    [Trait("Tier", "drill")]
    public void A_day_with_wrong_passwords_bounces_greylisting_and_a_dead_domain_fires_no_alert()
    {
        int attempts = 0;
        Receiver far = _site.Hosts.Add(
            "far.test", command => Refuse(command == "RCPT TO:<gone@far.test>", "550 5.1.1 Unknown"));
        Receiver grey = _site.Hosts.Add(
            "grey.test", command => Refuse(command == "DATA" && ++attempts == 1, "450 4.7.1 Greylisted"));
        _site.Hosts.AddHost("dead.test");
        ImapNode.Configure(_site.Settings);
        _site.Settings.Root["Accounts"] = new JsonObject { ["MaxLogonDelay"] = "00:00:00" };
        _site.Settings.Root["Smtp"]!["Greylisting"] = JsonNode.Parse("""{ "Enabled": true, "Delay": "00:00:01" }""");
        _site.Start();

        // These wait all day.
        _site.Submit("ann@dead.test", "bob@dead.test", "eve@dead.test");
        _site.WaitForMetric("mailcluster_outbound_recipients_total{verdict=\"unreachable\"}");
        _site.WaitForMetric("mailcluster_outbound_queue_length{destination=\"dead.test\"}", 3);
        AlertForecast alerts = new(Node.Http);

        _site.Submit("ann@far.test", "gone@far.test", "bob@grey.test");
        far.Single();
        grey.Single();
        Assert.Equal("failed", Assert.Single(Reports.Await(Node, 1)).Action);
        ReceiveWithGreylisting();
        ReadMail();
        Until.True(() => Sum("mailcluster_spool_length") == 3, "only three copies wait");
        Until.True(() => Sum("mailcluster_outbound_queue_length") == 3, "the gauge shows only those");

        AlertSite.AssertNoAlert(Node, alerts.FiringWithin(24 * 60));
        AlertSite.AssertNoAlert(Node, alerts.FiringWithin(4 * 60, period: 20));
    }

    private static ValueTask<string?> Refuse(bool isRefused, string reply) =>
        ValueTask.FromResult(isRefused ? reply : null);

    private double Sum(string selector) => MetricScrape.Read(Node.Http).Sum(selector);

    /// <summary>Most clients never retry, so greylisting gives more than a fifth of all replies.</summary>
    private void ReceiveWithGreylisting()
    {
        for (int sender = 0; sender < 20; sender++)
        {
            using Dialogue spammer = Dialogue.Smtp(Node.Smtp);
            spammer.Ask($"MAIL FROM:<spam@sender{sender}.test>", "250");
            spammer.Ask($"RCPT TO:<{Node.User(1)}>", "450 4.7.1");
            spammer.Ask($"RCPT TO:<{Node.User(2)}>", "450 4.7.1");
        }

        Until.True(() => AlertSite.TryDeliver(Node, user: 2)[0] == '2', "a retry passes");
        Assert.StartsWith("550", AlertSite.TryDeliver(Node, user: 99), StringComparison.Ordinal);
    }

    private void ReadMail()
    {
        Assert.Single(Node.Mailbox(2));
        using ImapDialogue imap = new(Node.Endpoint("imaps"), 2);
        imap.Ask("SELECT INBOX");
        imap.Ask("FETCH 1 BODY[]");

        using Dialogue pop3 = Dialogue.Connect(Node.Pop3);
        pop3.Expect("+OK");
        pop3.Ask($"USER {Node.User(1)}", "+OK");
        pop3.Ask("PASS wrong", "-ERR");
        using Dialogue smtp = Dialogue.Smtp(Node.Endpoint("submissions"), tls: true);
        smtp.Ask($"AUTH PLAIN {Submission.Words(99)}", "535");
    }
}
