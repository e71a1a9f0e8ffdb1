using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Outbound;

/// <summary>Tests stored sending limits, send-as grants and the hiding of client addresses on a running node.</summary>
[Trait("Group", "sending")]
public sealed class SenderControlTests(OutgoingNode fixture) : IClassFixture<OutgoingNode>
{
    private NodeApi Api => fixture.Api;

    private Node Node => fixture.Running;

    [Fact]
    public void The_limits_of_a_user_and_of_a_tenant_hold_mail_and_can_be_raised_at_once()
    {
        Receiver far = fixture.Hosts.Add("far.test");
        Api.AddDomain("limit.test");
        Node.Admin("sending", "set", "--tenant", "limit.test", "--user-per-day", "2", "--tenant-per-day", "5");
        Api.Submit("ann@limit.test", "1@far.test", "2@far.test");
        Api.Submit("ann@limit.test", "held-for-user@far.test");
        Api.Call("PATCH", "sending/users/ann@limit.test", new { userRecipientsPerDay = "unlimited" });
        Api.Submit("ann@limit.test", "3@far.test", "4@far.test", "5@far.test");
        Api.Submit("bob@limit.test", "held-for-tenant@far.test");

        Until.True(() => far.Taken.Length == 2 && Api.Queue("far.test").Count == 2, "only the held mail is queued");
        Assert.Equal(5, far.Taken.Sum(mail => mail.Recipients.Length));
        Api.AwaitTrace("ann@limit.test", "held: the sender has exceeded");
        Api.AwaitTrace("bob@limit.test", "held: the sender's tenant has exceeded");
        Assert.Contains(
            "the tenant of bob@limit.test", Node.Admin("queue", "why", (string)Api.Queue("far.test")[1]!["id"]!),
            StringComparison.Ordinal);
        Assert.Contains(
            "5 in 24 hours", Node.Admin("sending", "show", "--tenant", "limit.test"), StringComparison.Ordinal);
        Assert.Equal(1, Api.Metric("limited_total{limit=\"user_recipients\"}"));
        Assert.Equal(1, Api.Metric("limited_total{limit=\"tenant_recipients\"}"));
    }

    [Fact]
    public void A_tenant_can_lower_a_limit_but_cannot_raise_or_remove_the_hosts()
    {
        const string Ann = "sending/users/ann@lower.test";
        Api.AddDomain("lower.test");
        NodeApi tenant = Api.AsTenant("lower.test");
        Api.Call("PATCH", Ann, new { userRecipientsPerHour = "50" });
        foreach (string value in (string[])["51", "none"])
        {
            (int status, string body) = tenant.Try("PATCH", Ann, new { userRecipientsPerHour = value });
            Assert.Equal(403, status);
            Assert.Contains("The host allows 50", body, StringComparison.Ordinal);
        }

        Assert.Equal("50", Value(tenant.Call("PATCH", Ann, new { userRecipientsPerHour = "inherit" })));
        Assert.Equal("20", Value(tenant.Call("PATCH", Ann, new { userRecipientsPerHour = "20" })));

        // The tenant's value for a user does not outlast a lower one that the host sets later for the whole tenant.
        tenant.Call("PATCH", "sending/users/bob@lower.test", new { userRecipientsPerHour = "400" });
        Api.Call("PATCH", "sending/tenants/lower.test", new { userRecipientsPerHour = "30" });
        Assert.Equal("30", Value(tenant.Call("GET", "sending/users/bob@lower.test")));
        Assert.Equal("900", Value(Api.Call("PATCH", Ann, new { userRecipientsPerHour = "900" })));
        Assert.Equal(400, Api.Try("PATCH", Ann, new { userRecipientsPerHour = "0" }).Status);
        Assert.Equal(400, Api.Try("PATCH", Ann, new { tenantRecipientsPerHour = "5" }).Status);

        static string? Value(JsonNode? view) => (string?)view!["settings"]![0]!["value"];
    }

    [Theory]
    [InlineData("destinations/*.rate.test", "destinationMessagesPerMinute", "to this domain is reached")]
    [InlineData("tenants/tenant.test", "tenantMessagesPerMinute", "the tenant has reached")]
    public void Mail_above_a_rate_waits_until_the_rate_is_raised(string owner, string setting, string reason)
    {
        string name = owner[..6];
        string destination = name == "tenant" ? "fast.test" : "slow.rate.test";
        Receiver far = fixture.Hosts.Add(destination);
        Api.AddDomain($"{name}.test");
        Api.Call("PATCH", $"sending/{owner}", new Dictionary<string, string> { [setting] = "2" });
        for (int number = 0; number < 3; number++)
        {
            Api.Submit($"ann@{name}.test", $"to@{destination}");
        }

        Api.AwaitTrace($"ann@{name}.test", reason);
        Until.True(() => far.Taken.Length >= 2, "two messages are sent");
        Assert.Equal(2, far.Taken.Length);
        Api.Call("PATCH", $"sending/{owner}", new Dictionary<string, string> { [setting] = "inherit" });
        Until.True(() => far.Taken.Length == 3, "the third is sent before the minute ends", TimeSpan.FromSeconds(40));
    }

    [Fact]
    public void A_grant_allows_an_address_in_the_envelope_and_in_From_until_it_is_removed()
    {
        Receiver far = fixture.Hosts.Add("grants.test");
        Api.AddDomain("office.test");
        Api.AddDomain("brand.test", "office.test");
        Api.AddDomain("rival.test");
        NodeApi tenant = Api.AsTenant("office.test");
        using Dialogue ann = Api.LogIn("ann@office.test");
        Refused("bob@office.test");

        Node.Admin("send-as", "add", "ann@office.test", "Bob@Office.test");
        tenant.Call("PUT", "users/ann@office.test/send-as/*@brand.test");
        Api.Call("PUT", "users/ann@office.test/send-as/ann@private.test");
        Assert.Equal(400, Api.Try("PUT", "users/ann@office.test/send-as/bob@rival.test").Status);
        Assert.Equal(400, tenant.Try("PUT", "users/ann@office.test/send-as/ceo@bank.test").Status);
        Send("BOB@office.test", "bob@office.test", "250");
        Send("ann@office.test", "anything@brand.test", "250");
        Send("ann@private.test", "ann@private.test", "250");
        Send("bob@office.test", "postmaster@office.test", "550 5.7.1");
        Until.True(() => far.Taken.Length == 3, "the allowed messages have arrived");
        Api.AwaitTrace("ann@office.test", "sent as anything@brand.test by a grant");
        Assert.Equal(3, Api.Metric("sent_as_total"));

        Node.Admin("send-as", "remove", "ann@office.test", "bob@office.test");
        Refused("bob@office.test");
        Api.AddDomain("private.test", "rival.test");
        Refused("ann@private.test");
        Assert.Equal(
            "*@brand.test\tin effect\nann@private.test\tnot in effect\n",
            Node.Admin("send-as", "list", "ann@office.test"));

        void Refused(string sender)
        {
            ann.Ask($"MAIL FROM:<{sender}>", "250");
            ann.Ask("RCPT TO:<to@grants.test>", "550 5.7.1");
            ann.Ask("RSET", "250");
        }

        void Send(string sender, string author, string reply)
        {
            Sending.Envelope(ann, sender, "", "to@grants.test");
            ann.Ask("DATA", "354");
            ann.Send(Encoding.ASCII.GetBytes(NodeApi.Letter(author)));
            ann.Ask(".", reply);
        }
    }

    [Fact]
    public void A_tenant_can_hide_the_addresses_of_its_logged_in_clients_only()
    {
        Receiver far = fixture.Hosts.Add("hidden.test");
        Api.AddDomain("shy.test");
        Api.AddDomain("open.test");
        Api.Call("POST", "aliases", new { address = "away@shy.test", targets = (string[])["forward@hidden.test"] });
        Api.AsTenant("shy.test").Call("PATCH", "sending/tenants/shy.test", new { hideClientAddress = "on" });
        Api.Submit("ann@shy.test", "shy@hidden.test");
        Api.Submit("ann@open.test", "open@hidden.test");
        Api.Receive("away@shy.test", NodeApi.Letter("someone@first.test"));

        Until.True(() => far.Taken.Length == 3, "all messages have arrived");
        Assert.All(far.Taken, mail => Assert.Equal(
            mail.Recipients[0] != "shy@hidden.test", mail.Text.Contains("127.0.0.1", StringComparison.Ordinal)));
        Assert.Single(
            far.Taken, mail => mail.Text.Contains("Received: from hidden.invalid (", StringComparison.Ordinal));
        Api.AwaitTrace("ann@shy.test", "client address hidden");
        Assert.Contains("127.0.0.1", Api.Try("GET", "trace?address=ann@shy.test").Body, StringComparison.Ordinal);
        Assert.Equal(1, Api.Metric("hidden_clients_total"));
    }
}
