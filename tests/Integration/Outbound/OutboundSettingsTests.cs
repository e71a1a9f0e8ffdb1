using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Integration.Outbound;

/// <summary>A node with routes and relay listeners, and a second node as its peer for logins and REQUIRETLS.</summary>
public sealed class OutboundSettingsHosts : IDisposable
{
    private const string Password = "the friend's";

    private readonly Workplace _workplace = new();
    private readonly Workplace _peerPlace = new();
    private readonly Node _peer;

    public OutboundSettingsHosts()
    {
        // The preferred host of secure.test has no TLS, so only mail with REQUIRETLS gets to the peer by DNS.
        Hosts.Add("secure.test");
        Hosts.Dns.SetAuthentic("secure.test");
        NodeSettings peer = new(_peerPlace) { SeedUsers = 0 };
        peer.Root["Node"]!["Name"] = "mx20.secure.test";
        peer.Gateway["Endpoint"] = Hosts.AddHost("secure.test", 20).ToString();
        Hosts.Connect(peer);
        _peer = Node.Start(peer);
        _peer.Admin("domain", "add", "secure.test");
        _peer.Admin("domain", "add", "routed.test", "--tenant", "secure.test");
        _peer.Admin("user", "add", "friend@secure.test", "--password", Password);
        _peer.Admin("alias", "add", "friend@routed.test", "friend@secure.test");

        NodeSettings settings = new(_workplace);
        settings.Gateway["Endpoint"] = Hosts.AddHost("by-address.test").ToString();
        AddRelay(settings, "printers", "127.0.0.0/8");
        AddRelay(settings, "others", "::1");
        Hosts.Connect(settings);

        // A route must name an existing tenant. A first start creates it, with the seeded users.
        Node.Start(settings).Dispose();
        settings.SeedUsers = 0;
        JsonNode outbound = settings.Root["Outbound"]!;
        outbound["Exchangers"] = new JsonArray("mx10.by-name.test", "receiver.example.test");
        outbound["AuthorityFile"] = Path.Combine(_peerPlace.DataDirectory, "tls", "cert.pem");
        Hosts.Dns.Add("localhost", "127.0.0.1");
        outbound["Routes"] = new JsonArray(new JsonObject
        {
            ["Domain"] = "routed.test",
            ["Tenant"] = "demo",
            [nameof(Hosts)] = new JsonArray($"localhost:{_peer.Endpoint("submission").Port}"),
            ["User"] = "friend@secure.test",
            ["PasswordFile"] = _workplace.Write("relay-password", Password + "\n"),
        });

        // This smart host greets with its name, which is also one of our exchangers.
        IPEndPoint gateway = Hosts.AddHost("gateway.test");
        Gateway = Hosts.Listen(gateway);
        Hosts.Dns.Add("receiver.example.test", gateway.Address.ToString());
        outbound["Routes"]!.AsArray().Add(new JsonObject
        {
            ["Domain"] = "gated.test",
            [nameof(Hosts)] = new JsonArray($"receiver.example.test:{gateway.Port}"),
        });
        Hosts.Add("authors.test");
        Running = Node.Start(settings);
        Running.Admin("alias", "add", "sales@example.test", Node.User(1));
    }

    internal OtherHosts Hosts { get; } = new();

    internal Receiver Gateway { get; }

    internal Node Running { get; }

    /// <summary>Waits for the message with this subject, or a DSN about it, in the mailbox at the peer.</summary>
    internal string AtPeer(string subject)
    {
        string? found = null;
        Until.True(
            () => (found = Maildrop.Read(_peer.Pop3, "friend@secure.test", Password).Select(message => message.Text)
                .SingleOrDefault(text => text.Contains($"Subject: {subject}", StringComparison.Ordinal))) is not null,
            $"the peer has \"{subject}\"");
        return found!;
    }

    public void Dispose()
    {
        Running.Dispose();
        _peer.Dispose();
        Hosts.Dispose();
        _workplace.Dispose();
        _peerPlace.Dispose();
    }

    private static void AddRelay(NodeSettings settings, string name, string from) =>
        settings.Root["Smtp"]!["Bindings"]!.AsArray().Add(new JsonObject
        {
            ["Name"] = name,
            ["Role"] = "Relay",
            ["Endpoint"] = "127.0.0.1:0",
            ["Tls"] = "Implicit",
            ["TarpitInterval"] = "00:00:00",
            ["MaxRecipientsPerMessage"] = 10_000,
            ["RelayFrom"] = new JsonArray(from),
        });
}

/// <summary>Tests routes, relaying, limits and REQUIRETLS, from the configuration file to the remote server.</summary>
[Trait("Group", "operations")]
public sealed class OutboundSettingsTests(OutboundSettingsHosts fixture) : IClassFixture<OutboundSettingsHosts>
{
    private OtherHosts Hosts => fixture.Hosts;

    private Node Node => fixture.Running;

    [Fact]
    public void The_route_of_a_tenant_logs_in_at_its_host_and_other_mail_follows_DNS()
    {
        Receiver byDns = Hosts.Add("routed.test");
        Submission.Send(Node, 1, "Subject: routed\r\n\r\nbody\r\n", "friend@routed.test");
        Relay("printer@example.test", "", "friend@routed.test", "not routed");

        Assert.Matches(@"by mx20\.secure\.test\s+\(MailCluster\)\s+with ESMTPSA", fixture.AtPeer("routed"));
        Assert.Equal("printer@example.test", byDns.Single().Sender);
    }

    [Fact]
    public void Only_hosts_in_RelayFrom_relay_without_a_login()
    {
        Receiver receiver = Hosts.Add("far.test");
        Relay("anybody@anywhere.test", "", "bob@far.test", "scan");
        Assert.Equal("anybody@anywhere.test", receiver.Single().Sender);

        using Dialogue dialogue = Dialogue.Smtp(Node.Endpoint("others"), tls: true);
        dialogue.Ask("MAIL FROM:<anybody@anywhere.test>", "250");
        dialogue.Ask("RCPT TO:<bob@far.test>", "550 5.7.1");
    }

    [Theory]
    [InlineData("From: Me\r\n <USER0001+tag@example.test>", "250")]
    [InlineData("From: \"Müller, J.\" <sales@example.test>", "250")]
    [InlineData("Subject: quoted\r\n\r\nFrom: user0002@example.test", "250")]
    [InlineData("From: user0002@example.test", "550 5.7.1")]
    [InlineData("from : somebody@elsewhere.test", "550 5.7.1")]
    [InlineData("From: user0001@example.test,\r\n user0002@example.test", "550 5.7.1")]
    [InlineData("From: <user0001@example.test> <user0002@example.test>", "550 5.7.1")]
    [InlineData("From: user0001@example.test\r\nFrom: user0002@example.test", "550 5.7.1")]
    [InlineData("no field\r\nFrom: user0002@example.test", "550 5.7.1", 1000)]
    [InlineData("From: \"Boss <user0002@example.test>", "550 5.7.1")]
    [InlineData("From: Boss:;", "550 5.7.1")]
    [InlineData("From: user0001@example.test", "250", 1000)]
    [InlineData("From: user0002@example.test", "550 5.7.1", 1000)]
    public void From_must_be_the_users_own_in_mail_for_other_hosts_only(string header, string reply, int fields = 0)
    {
        string before = string.Concat(Enumerable.Repeat($"X-Filler: {new string('x', 70)}\r\n", fields));
        byte[] letter = Encoding.UTF8.GetBytes($"{before}{header}\r\n\r\nbody\r\n");
        using Dialogue dialogue = Submission.LogIn(Node, 1);
        Sending.Envelope(dialogue, Node.User(1), "", [Node.User(2), "bob@authors.test"]);
        dialogue.Ask("DATA", "354");
        dialogue.Send(letter);
        Assert.StartsWith(reply, dialogue.Ask("."), StringComparison.Ordinal);

        Sending.Envelope(dialogue, Node.User(1), "", [Node.User(2)]);
        Sending.ByDots(dialogue, letter);
    }

    [Fact]
    public void A_submission_accepts_200_of_10000_recipients_and_defers_the_rest()
    {
        Receiver receiver = Hosts.Add("many.test");
        using Dialogue dialogue = Submission.LogIn(Node, 2);
        SendTo10000(dialogue, 2, "many.test", accepted: 200);

        Until.True(() => receiver.Taken.Sum(mail => mail.Recipients.Length) >= 200, "the accepted ones have it");
        Assert.Equal(200, receiver.Taken.SelectMany(mail => mail.Recipients).Distinct().Count());
    }

    [Fact]
    public void A_message_accepted_with_10000_recipients_is_held()
    {
        Receiver receiver = Hosts.Add("flood.test");
        using Dialogue dialogue = Dialogue.Smtp(Node.Endpoint("others"), tls: true);
        dialogue.Ask($"AUTH PLAIN {Submission.Words(3)}", "235");
        SendTo10000(dialogue, 3, "flood.test", accepted: 10_000);

        Assert.Contains("@flood.test", Node.Admin("queue", "list", "--held"), StringComparison.Ordinal);
        Assert.Equal(0, receiver.Connections);
    }

    [Fact]
    public void A_message_with_REQUIRETLS_passes_over_a_host_without_TLS()
    {
        Relay(Node.User(1), " REQUIRETLS", "friend@secure.test", "protected");

        Assert.Matches(@"by mx20\.secure\.test\s+\(MailCluster\)\s+with ESMTPS\s", fixture.AtPeer("protected"));
    }

    [Fact]
    public void The_report_of_a_REQUIRETLS_message_prefers_a_host_that_offers_it_and_is_not_lost_without_one()
    {
        Receiver plain = Hosts.Add("plain.test");
        Relay("friend@secure.test", " REQUIRETLS", "bob@plain.test", "returned");
        Relay("ann@plain.test", " REQUIRETLS", "bob@plain.test", "returned");

        Assert.Contains("Status: 5.7.10", fixture.AtPeer("returned"), StringComparison.Ordinal);
        Assert.Equal([new ReportedFate("bob@plain.test", "failed", "5.7.10")], Reports.Read(plain.Single().Octets));
        Assert.DoesNotContain("secret", plain.Single().Text, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("by-name.test", 4)]
    [InlineData("by-address.test", 5)]
    public void Mail_for_a_remote_domain_that_points_to_this_node_bounces_immediately(string domain, int user)
    {
        Hosts.Dns.AddExchanger(domain, 10, $"mx10.{domain}");
        Submission.Send(Node, user, "Subject: round\r\n\r\nbody\r\n", $"bob@{domain}");

        Assert.Equal([new ReportedFate($"bob@{domain}", "failed", "5.4.6")], Reports.Await(Node, user));
        Assert.Matches(@"loops\s+back", Assert.Single(Node.Mailbox(user)).Text);
    }

    [Fact]
    public void A_node_on_a_wildcard_binding_knows_the_addresses_of_its_machine()
    {
        using Workplace workplace = new();
        NodeSettings settings = new(workplace) { SeedUsers = 1 };
        Hosts.Connect(settings);
        int port = FreePort.Reserve();
        settings.Gateway["Endpoint"] = $"0.0.0.0:{port}";
        settings.Root["Outbound"]!["Port"] = port;
        Hosts.Dns.Add("mx.wildcard.test", "127.0.0.1");
        Hosts.Dns.AddExchanger("wildcard.test", 10, "mx.wildcard.test");
        using Node node = Node.Start(settings);
        Submission.Send(node, 1, "Subject: round\r\n\r\nbody\r\n", "bob@wildcard.test");

        Assert.Equal([new ReportedFate("bob@wildcard.test", "failed", "5.4.6")], Reports.Await(node, 1));
        Assert.Matches(@"loops\s+back", Assert.Single(node.Mailbox(1)).Text);
    }

    [Fact]
    public void A_smart_host_that_is_also_one_of_our_exchangers_gets_the_mail()
    {
        Submission.Send(Node, 1, "Subject: gated\r\n\r\nbody\r\n", "bob@gated.test");

        Assert.Equal(["bob@gated.test"], fixture.Gateway.Single().Recipients);
    }

    private static void SendTo10000(Dialogue dialogue, int user, string domain, int accepted)
    {
        dialogue.Ask($"MAIL FROM:<{Node.User(user)}>", "250");
        foreach (int[] numbers in Enumerable.Range(0, 10_000).Chunk(100))
        {
            dialogue.Send(string.Concat(numbers.Select(number => $"RCPT TO:<r{number}@{domain}>\r\n")));
            Array.ForEach(numbers, number => dialogue.Expect(number < accepted ? "250" : "452 4.5.3"));
        }

        Sending.ByDots(dialogue, "Subject: to all\r\n\r\nbody\r\n"u8);
    }

    private void Relay(string sender, string parameters, string recipient, string subject)
    {
        using Dialogue dialogue = Dialogue.Smtp(Node.Endpoint("printers"), tls: true);
        dialogue.Ask($"MAIL FROM:<{sender}>{parameters}", "250");
        dialogue.Ask($"RCPT TO:<{recipient}>", "250");
        Sending.ByDots(dialogue, Encoding.ASCII.GetBytes($"Subject: {subject}\r\n\r\nsecret\r\n"));
    }
}
