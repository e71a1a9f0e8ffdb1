using System.Diagnostics;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using MailCluster.Testing.Dns;
using Xunit;
using static MailCluster.Integration.Filters.JunkControl.PolicySite;

namespace MailCluster.Integration.Filters.JunkControl;

public sealed class SingleNodePolicyTests(SingleNodeSite site) : PolicySuite(site), IClassFixture<SingleNodeSite>;

[Collection(nameof(Serial))]
public sealed class ClusterPolicyTests(ClusterSite site) : PolicySuite(site), IClassFixture<ClusterSite>;

/// <summary>Tests DNS lists, greylisting, sender lists, the quarantine and relay domains on both engines.</summary>
[Trait("Group", "policy")]
public abstract class PolicySuite(PolicySite site)
{
    private const string Far = "someone@far.test";

    [Fact]
    public void The_weights_of_dns_lists_decide_and_a_broken_list_blocks_nobody()
    {
        (string ann, _) = site.AddTenant("lists");
        LoopbackDns dns = site.Dns;
        dns.Add("10.2.0.192.block.test", "127.0.0.2");
        dns.AddText("10.2.0.192.block.test", "See https://block.test/\r\n250 ok");
        dns.Add("b.a.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.0.1.0.0.0.8.b.d.0.1.0.0.2.block.test", "127.0.0.2");
        foreach ((int client, string zone, string answer) in (ReadOnlySpan<(int, string, string)>)
        [
            (11, "weak", "127.0.0.5"), (11, "key.bits", "127.0.0.10"), (12, "weak", "127.0.0.5"),
            (12, "key.bits", "127.0.0.4"), (13, "weak", "127.0.0.2"), (13, "key.bits", "127.0.0.8"),
            (14, "block", "127.0.0.2"), (14, "allow", "127.0.5.1"), (15, "block", "127.255.255.254"),
            (16, "block", "198.51.100.7"), (17, "everything", "127.0.0.2"), (19, "block", "127.0.0.2"),
            (29, "block", "127.0.0.2"), (29, "allow", "127.0.0.255"),
        ])
        {
            dns.Add(FormattableString.Invariant($"{client}.2.0.192.{zone}.test"), answer);
        }

        dns.Add("1.0.0.127.everything.test", "127.0.0.2");
        dns.SetFault("18.2.0.192.block.test", DnsFault.ServerFailure);
        dns.SetFault("19.2.0.192.allow.test", DnsFault.ServerFailure);

        Starts("550 5.7.1 Client 192.0.2.10 is listed by block.test: See https://block.test/", Rcpt("192.0.2.10"));
        Starts("550", Rcpt("192.0.2.10"));
        Assert.Equal(1, dns.Questions("10.2.0.192.block.test", DnsRecordType.A));
        Starts("250", site.Rcpt("192.0.2.10", Far, "postmaster@lists.test"));
        Starts("550 5.7.1 Client 2001:db8:1::ab is listed", Rcpt("2001:db8:1::ab"));
        Starts("250", Rcpt("2001:db8:1::ac"));
        Starts("550 5.7.1 Client 192.0.2.11 is listed by weak.test, bits", Rcpt("192.0.2.11"));
        Assert.All(["12", "13", "14", "15", "16", "17", "18"], client => Starts("250", Rcpt("192.0.2." + client)));
        Starts("451 4.7.1", Rcpt("192.0.2.19"));
        Starts("451 4.7.1", Rcpt("192.0.2.29"));

        Starts("250", site.Send(Suspect, Far, "Subject: suspect", [ann]));
        Starts("250", site.Send(Clean, Far, "Subject: clean", [ann]));
        site.AssertMail(ann, "Junk/suspect", "INBOX/clean");
        site.AssertTraced(ann, "is listed by block.test");
        site.AssertTraced(ann, "junk: the client is listed by weak.test");
        site.AssertCounted("mailcluster_dnslist_lookups_total{result=\"broken\"}");
        string status = site.First.Admin("junk", "status");
        Assert.Contains("block.test\t3\tworking", status, StringComparison.Ordinal);
        Assert.Contains("everything.test\t9\tbroken", status, StringComparison.Ordinal);
        Assert.Contains("score -2", site.First.Admin("junk", "check", "192.0.2.14"), StringComparison.Ordinal);

        string Rcpt(string client) => site.Rcpt(client, Far, ann);
    }

    [Fact]
    public void Greylisting_defers_until_a_retry_at_any_node_and_spares_known_senders()
    {
        (string ann, string bob) = site.AddTenant("grey");
        site.Dns.Add("7.113.0.203.allow.test", "127.0.0.2");
        site.Dns.AddText("partner.test", "v=spf1 ip4:203.0.113.8 -all");
        site.List($"users/{bob}", bob, "allow", "partner.test");

        long start = Stopwatch.GetTimestamp();
        Starts("450 4.7.1 Greylisted", site.Rcpt("198.51.100.1", Far, ann));
        Until.True(
            () => site.Rcpt("198.51.100.2", Far.ToUpperInvariant(), ann, site.First)[0] == '2', "the retry passes");
        Assert.True(Stopwatch.GetElapsedTime(start) > GreylistDelay * 0.9);

        Starts("250", site.Rcpt("198.51.100.3", Far, ann));
        Starts("250", site.Rcpt("198.51.100.2", "other@far.test", bob));
        Starts("450", site.Rcpt("198.51.100.4", "other@far.test", ann));
        Starts("450", site.Rcpt("198.51.100.4", Far, bob));
        Starts("450", site.Rcpt("203.0.113.1", Far, ann));
        Starts("450", site.Rcpt("2001:db8:2::1", Far, ann));
        Starts("250", site.Rcpt("203.0.113.7", "new@far.test", ann));
        Starts("250", site.Rcpt("203.0.113.8", "x@partner.test", bob));
        Starts("450", site.Rcpt("203.0.113.9", "y@partner.test", bob));
        using Dialogue user = LogIn(ann);
        user.Ask($"RCPT TO:<{bob}>", "250");
        site.AssertTraced(ann, "Greylisted");
        site.AssertCounted("mailcluster_greylist_checks_total{result=\"known\"}");
    }

    [Fact]
    public void Greylisting_recognizes_a_retry_from_another_network_by_SPF_and_one_with_a_new_bounce_address()
    {
        (string ann, _) = site.AddTenant("pools");
        site.Dns.AddText("pool.test", "v=spf1 ip4:198.18.0.0/15 -all");

        Starts("450", site.Rcpt("198.18.1.1", "news@pool.test", ann));
        Starts("450", site.Rcpt("192.0.0.1", "bounce-0@list.test", ann));
        int attempt = 1;
        Until.True(
            () => site.Rcpt($"198.18.{++attempt % 250}.1", "news@pool.test", ann)[0] == '2'
                && site.Rcpt("192.0.0.2", $"bounce-{attempt}@list.test", ann)[0] == '2',
            "both retries pass");

        Assert.StartsWith("450", site.Rcpt("198.20.0.1", "news@pool.test", ann), StringComparison.Ordinal);
        Assert.StartsWith("450", site.Rcpt("198.19.0.1", "other@pool.test", ann), StringComparison.Ordinal);
    }

    [Fact]
    public void Blocked_senders_are_refused_or_are_junk_for_those_who_block_them()
    {
        (string ann, string bob) = site.AddTenant("blocks");
        (string other, _) = site.AddTenant("bystander");
        site.Api("POST", "aliases", new { address = "team@blocks.test", targets = new[] { ann, bob } });
        site.First.Admin("sender", "block", "Pest@Far.test", "--user", ann);
        site.List("tenants/blocks", bob, "block", "*.bulk.test");
        site.List($"users/{ann}", ann, "allow", "x@a.bulk.test");

        Starts("550 5.7.1 Sender is blocked", site.Rcpt(Clean, "pest+1@far.test", ann));
        Starts("550 5.7.1", site.Rcpt(Clean, "x@a.bulk.test", ann));
        Starts("250", site.Rcpt(Clean, "x@a.bulk.test", other));
        Starts("250", site.Rcpt(Clean, "x@a.bulk.test", "postmaster@blocks.test"));
        Starts("550 5.7.1", site.Send(Clean, Far, "From: A <pest@far.test>\r\nSubject: refused", [ann]));
        Starts("250", site.Send(Clean, "pest@far.test", "Subject: team", ["team@blocks.test", bob, other]));
        site.AssertMail(ann, "Junk/team");
        site.AssertMail(bob, "INBOX/team");
        site.AssertMail(other, "INBOX/team");
        site.AssertTraced("team@blocks.test", "list blocks pest@far.test");

        Assert.Contains(
            "pest@far.test\tblock", site.First.Admin("sender", "list", "--user", ann), StringComparison.Ordinal);
        site.First.Admin("sender", "remove", "pest@far.test", "--user", ann);
        Starts("250", site.Rcpt(Clean, "pest@far.test", ann));
        string[] many =
            [.. Enumerable.Range(0, 10_000).Select(number => FormattableString.Invariant($"d{number}.test"))];
        Assert.Equal(409, site.TryApi("POST", $"users/{ann}/senders", new { action = "block", senders = many }).Status);
        site.Api("POST", $"users/{bob}/senders", new { action = "block", senders = many });
        Assert.Single(site.Items($"users/{bob}/senders?q=D9999"));
    }

    [Fact]
    public void A_Sieve_rejection_reaches_the_client_if_a_blocked_and_a_wanted_copy_share_a_mailbox()
    {
        (string ann, _) = site.AddTenant("rejects");
        using Workplace workplace = new();
        string[] to = ["abuse-desk@rejects.test", "postmaster@rejects.test"];
        string script = workplace.Write("script", """require "ereject"; ereject "Not here";""");
        site.Api("POST", "aliases", new { address = to[0], targets = to[1..] });
        site.First.Admin("sieve", "put", to[1], script, "--activate");
        site.List("tenants/rejects", ann, "block", "pest@far.test");

        string reply = "";
        Until.True(
            () => (reply = site.Send(Clean, Far, "From: pest@far.test", to))[0] != '2',
            "the script is in force");
        Assert.StartsWith("550 5.7.1 Not here", reply, StringComparison.Ordinal);
    }

    [Fact]
    public void A_relay_domain_passes_on_no_source_routes_and_ignores_the_tenants_sending_controls()
    {
        (string ann, _) = site.AddTenant("gateway");
        site.AddTenant("stopped");
        IPEndPoint at = site.Hosts.AddHost("trusting.test");
        Receiver host = site.Hosts.Listen(at);
        site.Api("PATCH", "tenants/stopped", new { suspended = true });
        site.Api("PATCH", "sending/tenants/gateway", new { tenantMessagesPerMinute = "1" });
        string[] targets = [ann, "x%far.test@gateway.test"];
        site.Api("POST", "aliases", new { address = "via@gateway.test", targets });
        site.Api("PUT", "domains/gateway.test/relay", new { hosts = new[] { at.ToString() } });
        Until.True(() => site.Rcpt(Clean, Far, "old@gateway.test")[0] == '2', "the relay is in force");

        Assert.All(
            ["x%far.test", "far.test!x", "\"x@far.test\""],
            local => Starts("550 5.1.1", site.Rcpt(Clean, Far, $"{local}@gateway.test")));
        Starts("250", site.Send(Clean, Far, "Subject: alias", ["via@gateway.test"]));

        Assert.All(
            [Far, Far, Far, Far, Far, "x@stopped.test"],
            sender => Starts("250", site.Send(Clean, sender, "Subject: in", ["old@gateway.test"])));
        Until.True(() => host.Taken.Length >= 6, "the relay host has all messages");
        Assert.All(host.Taken, mail => Assert.Equal("old@gateway.test", Assert.Single(mail.Recipients)));
    }

    [Fact]
    public void An_allow_entry_counts_only_with_spf_or_dkim_of_the_senders_own_domain()
    {
        (string ann, string bob) = site.AddTenant("allows");
        site.Dns.AddText("friend.test", $"v=spf1 ip4:{Suspect} -all");
        site.Dns.AddText("forger.test", $"v=spf1 ip4:{Suspect} -all");
        site.List($"users/{ann}", ann, "allow", "friend.test", "signer.test");

        Starts("250", site.Send(Suspect, "a@friend.test", "Subject: spf", [ann, bob]));
        Starts("250", site.Send(Suspect, "a@forger.test", "From: a@friend.test\r\nSubject: forged", [ann]));
        Starts("250", site.Send(Suspect, "a@signer.test", "From: a@signer.test\r\nSubject: unsigned", [ann]));
        Starts("250", site.Send(Suspect, Far, Signed("From: a@signer.test\r\nSubject: dkim", "signer.test"), [ann]));
        Starts("250", site.Send(Suspect, Far, Signed("From: a@signer.test\r\nSubject: third", "forger.test"), [ann]));
        Starts("250", site.Send(Suspect, "a@friend.test", "Subject: virus", [ann], "scanned"));

        site.AssertMail(ann, "INBOX/spf", "Junk/forged", "Junk/unsigned", "INBOX/dkim", "Junk/third", "Junk/virus");
        site.AssertMail(bob, "Junk/spf");
        site.AssertTraced(ann, "list allows signer.test");
        site.AssertCounted("mailcluster_sender_list_matches_total{action=\"allowed\"}");
    }

    [Fact]
    public async Task Quarantined_junk_is_searched_and_released_exactly_once()
    {
        (string ann, string bob) = site.AddTenant("kept");
        (string other, _) = site.AddTenant("unkept");
        site.First.Admin("quarantine", "set", "kept", "--keep-for", "7d");
        site.List("tenants/kept", ann, "block", "unused.test");

        Starts("250", site.Send(Suspect, Far, "Subject: =?utf-8?q?Gr=C3=BC=C3=9Fe_100%?=", [ann, bob, other]));
        Starts("250", site.Send(Suspect, Far, "Subject: second", [ann]));
        site.AssertMail(other, "Junk/Grüße 100%");
        Assert.Equal(2, site.Items("quarantine?tenant=kept&q=GRÜßE").Count);
        Assert.Equal(2, site.Items("quarantine?tenant=kept&q=%25").Count);
        Assert.Empty(site.Items("quarantine?tenant=unkept"));
        string next = site.Api("GET", "quarantine?tenant=kept&limit=2").GetProperty("next").GetString()!;
        Assert.Single(site.Items($"quarantine?tenant=kept&after={next}"));
        string id = site.First.Admin("quarantine", "list", ann, "second").Split('\t')[0];
        Assert.Contains("Subject: second", site.First.Admin("quarantine", "show", id), StringComparison.Ordinal);

        // The queue's commands do not reach the quarantine.
        Assert.Empty(site.Items("queue?domain=kept.test"));
        Assert.Equal(404, site.TryApi("POST", $"queue/{id}/retry").Status);

        site.Api("POST", $"users/{ann}/rename", new { name = "anna@kept.test", keepAlias = false });
        int[] releases = await Task.WhenAll(new[] { site.First, site.Second, site.First }.Select(node =>
            Task.Run(() => site.TryApi("POST", $"quarantine/{id}/release", node: node).Status)));
        Assert.Equal([204, 404, 404], releases.Order());
        site.AssertMail("anna@kept.test", "INBOX/second");
        site.First.Admin("quarantine", "remove", Id(Assert.Single(site.Items("quarantine?q=anna@kept.test"))));
        site.AssertMail(bob);
        site.Api("DELETE", $"users/{bob}");
        Assert.Empty(site.Items("quarantine?tenant=kept"));
        site.Api("POST", $"users/{bob}/restore");
        site.First.Admin("quarantine", "release", Id(Assert.Single(site.Items("quarantine?tenant=kept"))));
        site.AssertMail(bob, "INBOX/Grüße 100%");
        site.AssertTraced(bob, "quarantined: the client is listed by weak.test");
        site.AssertTraced(bob, "released from the quarantine");
    }

    [Fact]
    public void A_full_quarantine_leaves_junk_to_the_junk_folder_and_old_junk_expires()
    {
        (string ann, _) = site.AddTenant("full");
        (string brief, _) = site.AddTenant("brief");
        site.AddTenant("held");
        Receiver away = site.Hosts.Add("away.test");
        site.Api("POST", "aliases", new { address = "out@held.test", targets = (string[])["x@away.test"] });
        site.Api("PUT", "tenants/full/quarantine", new { enabled = true });
        site.Api("PUT", "tenants/brief/quarantine", new { enabled = true, keepFor = "2s" });
        site.List("tenants/brief", brief, "block", "unused.test");

        Starts("250", site.Send(Suspect, Far, "Subject: old", [brief, "out@held.test"]));
        site.AssertTraced(brief, "expired in the quarantine");
        site.AssertTraced("out@held.test", "held junk expired in the queue");
        Assert.Empty(site.Items("queue?domain=away.test"));
        Assert.Empty(away.Taken);
        site.AssertMail(brief);

        Until.True(
            () => site.Send(Suspect, Far, "Subject: more", [ann])[0] == '2' && ImapMailbox
                .Read(site.First.Endpoint("imaps"), ann, Password)["Junk"].Messages.Count > 0,
            "junk goes to the Junk folder");
        Assert.InRange(site.Items("quarantine?tenant=full").Count, 5, 7);

        site.Api("DELETE", $"users/{ann}?forGood=true");
        Until.True(
            () => site.Items($"trace?address={ann}&reason=expired").Count >= 5,
            "an erased user's quarantined mail is deleted");
    }

    [Fact]
    public void Unknown_recipients_are_verified_at_postfix_and_passed_on_unchanged()
    {
        (string ann, _) = site.AddTenant("moving");
        foreach (JsonElement key in site.Api("POST", "domains/moving.test/keys").GetProperty("keys").EnumerateArray())
        {
            site.Dns.AddText(
                key.GetProperty("recordName").GetString()!,
                [.. key.GetProperty("recordText").GetString()!.Chunk(255).Select(part => new string(part))]);
        }

        site.Api("POST", "domains/moving.test/dns");
        site.Api("POST", "aliases", new { address = "all@moving.test", targets = new[] { ann, "old@moving.test" } });
        IPEndPoint at = site.Hosts.AddHost("legacy.test");
        using (PostfixHost postfix = new(at, "moving.test", "inline:{old@moving.test=box/, older@moving.test=box/}"))
        {
            site.First.Admin("relay", "set", "moving.test", $"mx10.legacy.test:{at.Port}");
            Until.True(() => site.Rcpt(Clean, Far, "old@moving.test")[0] == '2', "the relay is in force");
            Starts("550 5.1.1", site.Rcpt(Clean, Far, "nobody@moving.test"));
            Starts("550 5.7.1", site.Rcpt(Clean, Far, "old@legacy.test"));
            Assert.Contains("exists", site.First.Admin("relay", "test", "old@moving.test"), StringComparison.Ordinal);

            Starts(
                "250", site.Send(Clean, "x@moving.test", $"From: {Far}\r\nSubject: split", [ann, "old@moving.test"]));
            Starts("250", site.Send(Clean, Far, "Subject: alias", ["all@moving.test"]));
            using Dialogue user = LogIn(ann);
            user.Ask("RCPT TO:<nobody@moving.test>", "550 5.1.1");
            user.Ask("RCPT TO:<old@moving.test>", "250");
            user.Ask("DATA", "354");
            user.Ask($"From: {ann}\r\nSubject: own\r\n\r\nText\r\n.", "250");
            Until.True(() => postfix.Messages().Count == 3, "Postfix has the mail", state: postfix.LogForFailure);
            string split = postfix.Messages().Single(text => text.Contains("Subject: split", StringComparison.Ordinal));
            Starts("Return-Path: <x@moving.test>", split);
            Assert.DoesNotContain("DKIM-Signature", split, StringComparison.Ordinal);
            Assert.Contains(postfix.Messages(), text => text.Contains("Subject: own", StringComparison.Ordinal)
                && text.Contains("DKIM-Signature", StringComparison.Ordinal));
            site.AssertMail(ann, "INBOX/split", "INBOX/alias");
            site.AssertTraced("nobody@moving.test", "User unknown at the relay host");
        }

        // While the host is down, only recipients that are known to exist are accepted.
        Starts("451 4.4.1", site.Rcpt(Clean, Far, "older@moving.test"));
        Starts("250", site.Send(Clean, Far, "Subject: waits", ["old@moving.test"]));
        Assert.Equal(409, site.TryApi("DELETE", "domains/moving.test/relay").Status);
        IPEndPoint spare = site.Hosts.AddHost("spare.test");
        Receiver receiver = site.Hosts.Listen(spare);
        site.Api("PUT", "domains/moving.test/relay", new { hosts = new[] { at.ToString(), spare.ToString() } });
        Assert.Contains("Subject: waits", receiver.Single().Text, StringComparison.Ordinal);
        Until.True(() => site.TryApi("DELETE", "domains/moving.test/relay").Status == 204, "the queue is empty");
        Until.True(() => site.Rcpt(Clean, Far, "old@moving.test")[0] == '5', "the relay has ended");
        site.AssertCounted("mailcluster_relay_recipients_total{result=\"unknown\"}");
    }

    [Fact]
    public void A_tenant_cannot_relay_to_an_internal_address_even_if_its_name_changes_later()
    {
        site.AddTenant("inside");
        string token = site.Api("POST", "tokens", new { name = "own", tenant = "inside" })
            .GetProperty("token").GetString()!;
        int port = FreePort.Reserve();
        using Receiver inside = new(new IPEndPoint(IPAddress.Loopback, port));
        site.Dns.Add("now.inside.test", "127.0.0.1");

        Assert.All(["127.0.0.1", "now.inside.test", "[::ffff:127.0.0.1]"], host =>
            Assert.Contains("Outbound.AllowedNetworks", Set(host).Text, StringComparison.Ordinal));
        site.Dns.SetFault("later.inside.test", DnsFault.ServerFailure);
        Assert.Equal(200, Set("later.inside.test").Status);
        site.Dns.Remove("later.inside.test");
        site.Dns.Add("later.inside.test", "127.0.0.1");
        Until.True(
            () => site.TryApi("POST", "domains/inside.test/relay/test", new { }, node: site.Second).Text
                .Contains("Outbound.AllowedNetworks", StringComparison.Ordinal),
            "the new address is refused");
        Until.True(() => site.Rcpt(Clean, Far, "x@inside.test")[0] == '4', "the recipient is deferred");
        Assert.Equal(0, inside.Connections);

        (int Status, string Text) Set(string host) =>
            site.TryApi("PUT", "domains/inside.test/relay", new { hosts = new[] { $"{host}:{port}" } }, token);
    }

    [Fact]
    public void Mail_for_a_moving_user_is_relayed_then_waits_and_is_delivered_when_the_move_is_finished()
    {
        (string ann, string bob) = site.AddTenant("staged");
        IPEndPoint at = site.Hosts.AddHost("staged-old.test");
        Receiver old = site.Hosts.Listen(at);
        site.Api("POST", "aliases", new { address = "team@staged.test", targets = new[] { ann, bob } });
        site.Api("PUT", "domains/staged.test/relay", new { hosts = new[] { at.ToString() } });
        site.First.Admin("user", "forward", ann, bob);
        using Dialogue pop3 = Dialogue.Pop3(site.Second.Pop3s, ann, Password, tls: true);

        // The forwarding is left to the old server, so Bob gets only his copy from the alias.
        SetMove("moving", ann);
        Starts("-ERR", pop3.ReadLine());
        using Dialogue again = Dialogue.Connect(site.Second.Endpoint("imaps"), tls: true);
        again.Expect("* OK");
        again.Ask($"a LOGIN {ann} \"{Password}\"", "a NO [UNAVAILABLE]");
        LogIn(ann).Dispose();
        Starts("250", site.Send(Clean, Far, "Subject: direct", ["ann+tag@staged.test"]));
        Starts("250", site.Send(Clean, Far, "Subject: alias", ["team@staged.test"]));
        Until.True(() => old.Taken.Length == 2, "the old server has both messages");
        Assert.Equal(
            ["ann+tag@staged.test", ann], old.Taken.SelectMany(mail => mail.Recipients).Order(StringComparer.Ordinal));
        Assert.Equal(409, site.TryApi("DELETE", "domains/staged.test/relay").Status);

        site.First.Admin("user", "forward", ann, "--off");
        SetMove("held", ann);
        Starts("250", site.Send(Clean, Far, "Subject: held", ["team@staged.test"]));
        site.AssertMail(bob, "INBOX/alias", "INBOX/held");
        site.AssertTraced(ann, "the mailbox is being moved");
        Assert.Contains(
            $"{ann}\theld\t0\t1", site.First.Admin("move", "status", "staged.test"), StringComparison.Ordinal);

        Assert.Contains(
            $"Skipped {bob}", site.First.Admin("move", "finish", "--tenant", "staged"), StringComparison.Ordinal);
        site.AssertMail(ann, "INBOX/held");
        Assert.Equal(2, old.Taken.Length);
        Assert.Empty(site.Api("POST", "moves", new { state = "moving", users = new[] { ann } })
            .GetProperty("users").EnumerateArray());
        Assert.Equal("finished", site.Api("GET", $"users/{ann}").GetProperty("move").GetString());
    }

    [Fact]
    public void A_trusted_old_server_passes_on_mail_only_for_its_own_domain()
    {
        const string Old = "198.51.100.9";
        const string Bank = "x@strict.test";
        (string ann, _) = site.AddTenant("trusts");
        (string other, _) = site.AddTenant("neighbour");
        site.Dns.AddText("strict.test", "v=spf1 -all");
        site.Dns.AddText("_dmarc.strict.test", "v=DMARC1; p=reject");
        site.Api("PATCH", "tenants/trusts", new { dmarc = "refuse" });
        site.Api("PATCH", "tenants/neighbour", new { dmarc = "refuse" });
        site.Api("POST", "aliases", new { address = "out@trusts.test", targets = new[] { other } });
        Assert.All(
            ["0.0.0.0/0", "10.1", "192.0.2.1/24", "old.test", "::/0"],
            text => Assert.Equal(
                400, site.TryApi("PUT", "domains/trusts.test/relay/trust", new { networks = new[] { text } }).Status));
        Starts("550 5.7.1", Send(Clean, ann));

        site.First.Admin("relay", "trust", "trusts.test", Clean, "198.51.100.8/30");
        Until.True(() => site.Rcpt(Old, $"{Guid.NewGuid():N}@far.test", ann)[0] == '2', "it is not greylisted");
        Starts("450", site.Rcpt(Old, Far, other));
        Starts("550", site.Rcpt(Old, Far, Far));

        // The scanner of this listener files all that it accepts as junk.
        Starts("250", Send(Clean, ann));
        site.AssertMail(ann, "Junk/passed on");
        Starts("550 5.7.1", Send("192.0.2.2", ann));
        Starts("550 5.7.1", Send(Clean, other));
        Starts("550 5.7.1", Send(Clean, ann, other));
        Starts("550 5.7.1", Send(Clean, "out@trusts.test"));

        site.First.Admin("relay", "remove", "trusts.test");
        Until.True(() => Send(Clean, ann)[0] == '5', "the trust has ended");

        string Send(string client, params string[] to) =>
            site.Send(client, Bank, $"From: {Bank}\r\nSubject: passed on", to, "scanned");
    }

    /// <summary>Sets the state, and waits until the node that takes the mail has dropped its caches.</summary>
    private void SetMove(string state, string user)
    {
        site.Api("POST", "moves", new { state, users = new[] { user }, force = true });
        site.List("users/bob@staged.test", "bob@staged.test", "block", "nobody.test");
    }

    private static void Starts(string expected, string reply) =>
        Assert.StartsWith(expected, reply, StringComparison.Ordinal);

    private static string Id(JsonElement entry) => entry.GetProperty("id").GetString()!;

    /// <summary>Logs in and starts a transaction.</summary>
    private Dialogue LogIn(string user)
    {
        Dialogue smtp = Dialogue.Smtp(site.Second.Endpoint("submissions"), tls: true);
        smtp.Ask($"AUTH PLAIN {Convert.ToBase64String(Encoding.UTF8.GetBytes($"\0{user}\0{Password}"))}", "235");
        smtp.Ask($"MAIL FROM:<{user}>", "250");
        return smtp;
    }

    /// <summary>Publishes a new key, and signs From and the body "Text" with simple canonicalization.</summary>
    private string Signed(string header, string domain)
    {
        using RSA key = RSA.Create(1024);
        site.Dns.AddText($"s._domainkey.{domain}", $"p={Convert.ToBase64String(key.ExportSubjectPublicKeyInfo())}");
        string hash = Convert.ToBase64String(SHA256.HashData("Text\r\n"u8));
        string field = $"DKIM-Signature: v=1; a=rsa-sha256; d={domain}; s=s; h=From; bh={hash}; b=";
        byte[] signature = key.SignData(
            Encoding.ASCII.GetBytes($"{header.Split("\r\n")[0]}\r\n{field}"), HashAlgorithmName.SHA256,
            RSASignaturePadding.Pkcs1);
        return $"{field}{Convert.ToBase64String(signature)}\r\n{header}";
    }
}
