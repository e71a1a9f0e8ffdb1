using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.NodeHost;
using MailCluster.Testing.Dns;
using Xunit;

namespace MailCluster.Integration.Filters.JunkControl;

/// <summary>Tests relay loops, TLS to relay hosts, silent DNS lists, a full greylist and wrong settings.</summary>
[Trait("Group", "policy")]
public sealed class PolicyLimitTests
{
    [Fact]
    public void Servers_that_relay_to_each_other_refuse_a_recipient_that_neither_has()
    {
        using Workplace here = new(), there = new();
        using OtherHosts hosts = new();
        using Node first = Start(here, "new.example.test", 1), second = Start(there, "old.example.test", 2);
        first.Admin("relay", "set", "example.test", second.Smtp.ToString());
        second.Admin("relay", "set", "example.test", first.Smtp.ToString());

        using Dialogue smtp = Dialogue.Smtp(first.Smtp);
        smtp.Ask("MAIL FROM:<someone@far.test>", "250");
        smtp.Ask("RCPT TO:<nobody@example.test>", "550 5.1.1");
        smtp.Ask($"RCPT TO:<{Node.User(2)}>", "250");
        smtp.Ask("DATA", "354");
        smtp.Ask("Subject: moved\r\n\r\nText\r\n.", "250");
        Until.True(() => second.Mailbox(2).Count == 1, "the old server has the message");

        string pass = "Received: from old.example.test ([127.0.0.1]) by new.example.test with ESMTP; 1 Jan 2026\r\n";
        smtp.Ask("MAIL FROM:<someone@far.test>", "250");
        smtp.Ask($"RCPT TO:<{Node.User(2)}>", "250");
        smtp.Ask("DATA", "354");
        smtp.Ask($"{pass}{pass}{pass}Subject: again\r\n\r\nText\r\n.", "554 5.4.6 Mail loop");

        first.Admin("relay", "set", "example.test", first.Smtp.ToString());
        smtp.Ask("MAIL FROM:<someone@far.test>", "250");
        smtp.Ask("RCPT TO:<anybody@example.test>", "451 4.4.1");
        first.WaitForLog("is this server");

        Node Start(Workplace workplace, string name, int users)
        {
            NodeSettings settings = new(workplace) { SeedUsers = users };
            settings.Root["Node"]!["Name"] = name;
            hosts.Connect(settings);
            return Node.Start(settings);
        }
    }

    [Fact]
    public void A_relay_host_is_used_only_with_the_tls_that_is_demanded()
    {
        using Workplace here = new(), there = new();
        using OtherHosts hosts = new();
        using RSA key = ReadyRsaKeys.Create();
        CertificateRequest request = new("CN=right.old.test", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        SubjectAlternativeNameBuilder names = new();
        names.AddDnsName("right.old.test");
        request.CertificateExtensions.Add(names.Build());
        request.CertificateExtensions.Add(X509BasicConstraintsExtension.CreateForCertificateAuthority());
        using X509Certificate2 certificate =
            request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(30));
        string file = there.Write("cert.pem", certificate.ExportCertificatePem());
        NodeSettings old = new(there) { SeedUsers = 2 }, gateway = new(here) { SeedUsers = 1 };
        old.Root["Node"]!["Name"] = "right.old.test";
        old.Root["Tls"] = new JsonObject
        {
            ["Certificates"] = new JsonArray(new JsonObject
            {
                ["CertificateFile"] = file,
                ["KeyFile"] = there.Write("key.pem", key.ExportPkcs8PrivateKeyPem()),
            }),
        };
        hosts.Connect(gateway);
        gateway.Root["Outbound"]!["AuthorityFile"] = file;
        hosts.Dns.Add("right.old.test", "127.0.0.1");
        hosts.Dns.Add("wrong.old.test", "127.0.0.1");
        IPEndPoint withoutTls = hosts.AddHost("plain.test");
        hosts.Listen(withoutTls);
        using Node first = Node.Start(gateway), second = Node.Start(old);
        using Dialogue smtp = Dialogue.Smtp(first.Smtp);

        Relay(withoutTls.ToString(), "opportunistic", "250");
        Relay(withoutTls.ToString(), "required", "451 4.4.1");
        Relay($"wrong.old.test:{second.Smtp.Port}", "required", "250");
        Relay($"wrong.old.test:{second.Smtp.Port}", "verified", "451 4.4.1");
        Relay($"right.old.test:{second.Smtp.Port}", "verified", "250");
        smtp.Ask("DATA", "354");
        smtp.Ask("Subject: encrypted\r\n\r\nText\r\n.", "250");
        Until.True(() => second.Mailbox(2).Count == 1, "the old server has the message");

        void Relay(string host, string tls, string reply)
        {
            first.Admin("relay", "set", "example.test", host, "--tls", tls);
            smtp.Ask("RSET", "250");
            smtp.Ask("MAIL FROM:<someone@far.test>", "250");
            smtp.Ask($"RCPT TO:<{Node.User(2)}>", reply);
        }
    }

    [Fact]
    public void A_silent_list_is_paused_and_a_full_greylist_lets_mail_through()
    {
        using Workplace workplace = new();
        using OtherHosts hosts = new();
        hosts.Dns.SetFault("1.0.0.127.silent.test", DnsFault.Silent);
        NodeSettings settings = new(workplace) { SeedUsers = 1 };
        hosts.Connect(settings);
        settings.Root["Smtp"]!["DnsLists"] =
            JsonNode.Parse("""{ "Timeout": "00:00:01", "Lists": [{ "Zone": "silent.test" }] }""");
        settings.Root["Smtp"]!["Greylisting"] = JsonNode.Parse("""{ "Enabled": true, "MaxEntries": 10 }""");
        using Node node = Node.Start(settings);

        for (int sender = 1; sender <= 12; sender++)
        {
            using Dialogue smtp = Dialogue.Smtp(node.Smtp);
            smtp.Ask(string.Create(CultureInfo.InvariantCulture, $"MAIL FROM:<s{sender}@far.test>"), "250");
            smtp.Ask($"RCPT TO:<{Node.User(1)}>", sender <= 10 ? "450" : "250");
        }

        node.WaitForLog("silent.test is ignored");
        Assert.Contains("10 of at most 10 entries", node.Admin("junk", "status"), StringComparison.Ordinal);
    }

    [Fact]
    public void Wrong_settings_are_named_at_the_start()
    {
        using Workplace workplace = new();
        NodeSettings settings = new(workplace);
        settings.Root["Smtp"]!["DnsLists"] = JsonNode.Parse(
            """{ "JunkScore": 1, "Lists": [{ "Zone": "bl.test=127.0.0.2*3", "Answers": ["192.0.2.1"] }] }""");
        settings.Root["Smtp"]!["Greylisting"] =
            JsonNode.Parse("""{ "Delay": "00:10:00", "RetryWindow": "00:05:00" }""");

        string output = Node.Refused(settings).Output;

        Assert.All(
            ["JunkScore", "Zone", "Answers", "RetryWindow"],
            key => Assert.Contains(key, output, StringComparison.Ordinal));
    }
}
