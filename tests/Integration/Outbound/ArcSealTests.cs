using System.Net;
using System.Security.Cryptography;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Outbound;

/// <summary>Has dkimpy, an independent implementation, verify the ARC seals of forwarded mail (RFC 8617).</summary>
[Trait("Group", "sending")]
public sealed class ArcSealTests(OutgoingNode fixture) : IClassFixture<OutgoingNode>
{
    private const string Python = "/usr/bin/python3";
    private const string Forged = "Authentication-Results: mx1.example.test; dmarc=pass header.from=bank.test\r\n";

    private const string Message =
        "From: Someone <someone@first.test>\r\nTo: list@first.test\r\nSubject:  two\r\n\tlines \r\n"
        + "Date: Mon, 5 Jan 2026 10:00:00 +0000\r\nMessage-ID: <1@first.test>\r\n\r\nbody  text \r\n\r\n";

    private static readonly RSA Key = RSA.Create(2048);
    private static readonly string Record =
        $"v=DKIM1; k=rsa; p={Convert.ToBase64String(Key.ExportSubjectPublicKeyInfo())}";

    private NodeApi Api => fixture.Api;

    [Theory]
    [InlineData("checking", "spf=none")]
    [InlineData("gateway", "i=1; mx1.example.test;\r\n\tarc=none\r\n")]
    public void An_alias_starts_a_chain_with_our_own_results_only(string listener, string results)
    {
        Receiver far = Forwarder($"start-{listener}");
        Api.Receive($"away@start-{listener}.test", Forged + Message, listener);

        string text = far.Single().Text;
        Assert.StartsWith(
            "arc=pass sets=1 dkim=pass", Verify(text, $"start-{listener}.test"), StringComparison.Ordinal);
        string recorded = text[text.IndexOf("ARC-Authentication-Results:", StringComparison.Ordinal)..
            text.IndexOf("DKIM-Signature:", StringComparison.Ordinal)];
        Assert.Contains(results, recorded, StringComparison.Ordinal);
        Assert.DoesNotContain("bank.test", recorded, StringComparison.Ordinal);
        Assert.StartsWith("arc=fail", Verify(text + "more\r\n", $"start-{listener}.test"), StringComparison.Ordinal);
        Api.AwaitTrace($"away@start-{listener}.test", $"ARC seal 1 by start-{listener}.test, cv=none");
    }

    [Theory]
    [InlineData("checking")]
    [InlineData("gateway")]
    public void A_valid_chain_is_continued_and_a_broken_one_is_ended(string listener)
    {
        string domain = $"chain-{listener}.test";
        Receiver far = Forwarder($"chain-{listener}");
        string sealedOnce = SealAsList(Message, $"list.{domain}");
        Api.Receive($"away@{domain}", sealedOnce, listener);
        string text = far.Single().Text;
        Assert.Contains("ARC-Seal: i=2; a=rsa-sha256; cv=pass;", text, StringComparison.Ordinal);
        Assert.StartsWith("arc=pass sets=2", Verify(text, domain, $"list.{domain}"), StringComparison.Ordinal);

        Api.Receive($"away@{domain}", sealedOnce + "changed\r\n", listener);
        Until.True(() => far.Taken.Length == 2, "the changed message has arrived");
        text = far.Taken[1].Text;
        Assert.Contains("ARC-Seal: i=2; a=rsa-sha256; cv=fail;", text, StringComparison.Ordinal);

        // No set is added after cv=fail (§5.1).
        Api.Receive($"away@{domain}", text[text.IndexOf("ARC-Seal", StringComparison.Ordinal)..], listener);
        Until.True(() => far.Taken.Length == 3, "the message with the failed chain has arrived");
        Assert.DoesNotContain("i=3", far.Taken[2].Text, StringComparison.Ordinal);
        Api.AwaitTrace($"away@{domain}", "no ARC seal: its chain had already failed");
    }

    [Fact]
    public void A_Sieve_redirect_is_sealed_after_its_edits_and_leaves_from_the_pool_for_forwards()
    {
        Receiver far = Forwarder("sieve");
        Api.ActivateScript("ann@sieve.test", """
            require ["editheader"];
            deleteheader "Subject";
            addheader "Subject" "edited";
            addheader "Authentication-Results" "mx1.example.test; dmarc=pass header.from=bank.test";
            redirect "friend@far-sieve.test";
            """);
        fixture.Running.Admin("pool", "set", "forwards", "127.0.0.21=forwards.sieve.test");
        Api.Call("PATCH", "sending/domains/sieve.test", new { forwardPool = "forwards" });
        Api.Receive("ann@sieve.test", SealAsList(Message, "list.sieve.test"), "checking");

        ReceivedMail mail = far.Single();
        Assert.Contains("Subject: edited", mail.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("bank.test", mail.Text, StringComparison.Ordinal);
        Assert.StartsWith(
            "arc=pass sets=2", Verify(mail.Text, "sieve.test", "list.sieve.test"), StringComparison.Ordinal);
        Assert.Equal("127.0.0.21", mail.Client);
    }

    [Fact]
    public void Settings_choose_the_sealer_and_a_users_own_mail_is_not_sealed()
    {
        Receiver far = Forwarder("provider");
        Api.AddDomain("keyless.test");
        Api.Call(
            "POST", "aliases", new { address = "away@keyless.test", targets = (string[])["to@far-provider.test"] });
        Assert.DoesNotContain("ARC-Seal", Forward(1), StringComparison.Ordinal);
        Api.AwaitTrace("away@keyless.test", "no ARC seal: keyless.test has no active RSA key");
        Assert.Equal(1, Api.Metric("arc_seals_total{result=\"no_key\"}"));

        Api.Call("PATCH", "sending", new { arcDomain = "provider.test" });
        string text;
        try
        {
            text = Forward(2);
            Api.Call("PATCH", "sending/tenants/keyless.test", new { arcSealing = "off" });
            Assert.DoesNotContain("ARC-Seal", Forward(3), StringComparison.Ordinal);
        }
        finally
        {
            Api.Call("PATCH", "sending", new { arcDomain = "inherit" });
        }

        Assert.StartsWith("arc=pass sets=1 dkim=none", Verify(text, "provider.test"), StringComparison.Ordinal);

        Api.Submit("ann@provider.test", "to@far-provider.test");
        Until.True(() => far.Taken.Length == 4, "the user's message has arrived");
        Assert.DoesNotContain("ARC-Seal", far.Taken[3].Text, StringComparison.Ordinal);

        string Forward(int number)
        {
            Api.Receive("away@keyless.test", Message);
            Until.True(() => far.Taken.Length == number, "the message has arrived");
            return far.Taken[^1].Text;
        }
    }

    [Fact]
    public void A_node_does_not_seal_forged_results_that_a_node_with_another_name_has_accepted()
    {
        using Workplace workplace = new();
        using OtherHosts hosts = new();
        IPEndPoint at = hosts.AddHost("far.test");
        hosts.Dns.AddText("arc._domainkey.two.test", Record[..200], Record[200..]);
        NodeSettings settings = new(workplace) { SeedUsers = 0 };
        hosts.Connect(settings);
        (settings.Root["Node"]!["Name"], settings.Gateway["SenderChecks"]) = ("mx2.example.test", "Report");
        using (Node receiving = Node.Start(settings))
        {
            NodeApi api = new(receiving, File.ReadAllText(Path.Combine(workplace.DataDirectory, "admin.token")));
            api.AddDomain("two.test");
            api.Call("PUT", "domains/two.test/keys/arc", new { privateKey = Key.ExportPkcs8PrivateKeyPem() });
            api.Call("POST", "aliases", new { address = "away@two.test", targets = (string[])["to@far.test"] });
            api.Receive("away@two.test", Forged + Message);
        }

        Receiver far = hosts.Listen(at);
        settings.Root["Node"]!["Name"] = "mx1.example.test";
        using Node sending = Node.Start(settings);

        Assert.Contains(
            "ARC-Authentication-Results: i=1; mx1.example.test;\r\n\tarc=none\r\n", far.Single().Text,
            StringComparison.Ordinal);
    }

    private static string Verify(string message, params string[] domains) =>
        Dkimpy(message, ["verify", .. domains.Select(domain => $"arc._domainkey.{domain}={Record}")]);

    /// <summary>The shell reads and writes the files, so that the line ends stay as they are.</summary>
    private static string Dkimpy(string message, params string[] words)
    {
        Tool.Require("dkimverify");
        using Workplace workplace = new();
        File.WriteAllText(workplace.File("in"), message);
        File.WriteAllText(workplace.File("key"), Key.ExportRSAPrivateKeyPem() + "\n");
        Tool.Run(
            "sh",
            [
                "-c", "cd \"$0\" && exec \"$@\" <in >out", Path.GetDirectoryName(workplace.File("in"))!, Python,
                Path.Combine(Programs.Root, "tests", "Integration", "Outbound", "arc.py"), .. words,
            ]);
        return File.ReadAllText(workplace.File("out"));
    }

    private void Publish(string domain) =>
        fixture.Hosts.Dns.AddText($"arc._domainkey.{domain}", Record[..200], Record[200..]);

    private string SealAsList(string message, string domain)
    {
        Publish(domain);
        return Dkimpy(message, "seal", domain, "key");
    }

    /// <summary>Adds NAME.test with an active RSA key, and an alias "away" for a user at far-NAME.test.</summary>
    private Receiver Forwarder(string name)
    {
        Api.AddDomain($"{name}.test");
        Publish($"{name}.test");
        Api.Call("PUT", $"domains/{name}.test/keys/arc", new { privateKey = Key.ExportPkcs8PrivateKeyPem() });
        Api.Call("POST", "aliases", new { address = $"away@{name}.test", targets = (string[])[$"to@far-{name}.test"] });
        return fixture.Hosts.Add($"far-{name}.test");
    }
}
