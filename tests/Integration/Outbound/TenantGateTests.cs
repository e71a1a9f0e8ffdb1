using System.Text;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Outbound;

/// <summary>Tests under which names mail leaves a tenant (I12), and whose limit it uses (I13).</summary>
[Trait("Group", "operations")]
public sealed class TenantGateTests(OutgoingNode fixture) : IClassFixture<OutgoingNode>
{
    private const string Outsider = "someone@first.test";

    private NodeApi Api => fixture.Api;

    private Node Node => fixture.Running;

    [Fact]
    public void Forwarding_and_another_tenants_alias_neither_give_nor_take_a_sender_address()
    {
        Api.AddDomain("own.test");
        Api.AddDomain("own-other.test");
        Node.Admin("user", "forward", "ann@own.test", "ann@elsewhere.test");
        Node.Admin("user", "forward", "bob@own.test", "ann@own.test");
        Node.Admin("alias", "add", "info@own.test", "ann+info@own.test");
        Node.Admin("alias", "add", "boss@own.test", "bob@own.test");
        Node.Admin("alias", "add", "ann2@own-other.test", "ann@own.test");
        using Dialogue ann = Api.LogIn("ann@own.test");

        string[] senders =
            ["ann@own.test", "Ann+x@own.test", "info@own.test", "bob@own.test", "boss@own.test", "ann2@own-other.test"];
        Assert.Equal(["250", "250", "250", "550", "550", "550"], senders.Select(one => Rcpt(ann, one, "to@away.test")));
    }

    [Fact]
    public void A_user_reaches_another_tenant_only_under_own_names_and_past_its_lists()
    {
        Api.AddDomain("here.test");
        Api.AddDomain("there.test");
        Node.Admin("alias", "add", "door@here.test", "ann@there.test");
        Api.ActivateScript("ann@here.test", "redirect \"ann@there.test\";");
        using Dialogue ann = Api.LogIn("ann@here.test");

        Assert.Equal("550", Rcpt(ann, "boss@bank.test", "ann@there.test"));
        Assert.Equal("550", Rcpt(ann, "boss@bank.test", "door@here.test"));
        Assert.Equal("550", Send(ann, "ann@here.test", "ann@there.test", from: "boss@bank.test"));
        Assert.Equal("250", Send(ann, "scanner@office.test", "bob@here.test"));
        Assert.Equal("250", Send(ann, "boss@bank.test", "ann@here.test"));
        Api.AwaitTrace("ann@here.test", "not redirected to <ann@there.test>: the user who submitted it");
        Assert.Equal("250", Send(ann, "ann@here.test", "ann@there.test"));

        Node.Admin("sender", "block", "ann@here.test", "--tenant", "there.test");
        Assert.Equal("550", Rcpt(ann, "ann@here.test", "ann@there.test"));
        Assert.Equal("550", Rcpt(ann, "ann@here.test", "door@here.test"));
        Assert.Equal("550", Send(ann, "", "ann@there.test", from: "ann@here.test"));
        Assert.Equal("250", Send(ann, "ann@here.test", "ann@here.test"));
        Api.AwaitTrace("ann@here.test", "not redirected to <ann@there.test>: that address accepts no mail");
        Assert.Single(Api.Mailbox("ann@there.test"));
    }

    [Fact]
    public void A_forward_keeps_only_a_sender_that_a_user_of_its_tenant_has_proved()
    {
        Receiver far = fixture.Hosts.Add("far-keep.test");
        Api.AddDomain("keep.test");
        Api.AddDomain("keep-other.test");
        Node.Admin("alias", "add", "out@keep.test", "to@far-keep.test");
        using Dialogue ann = Api.LogIn("ann@keep.test");

        Send(ann, "ann@keep.test", "out@keep.test");
        Send(ann, "bob@keep.test", "out@keep.test");
        Api.Submit("ann@keep-other.test", "out@keep.test");

        Until.True(() => far.Taken.Length == 3, "three copies are forwarded");
        Assert.Equal(
            ["ann@keep.test", "keep-other.test=ann@keep.test", "keep.test=bob@keep.test"],
            far.Taken.Select(mail => mail.Sender.Split('=', 4)[^1]).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void A_script_sees_the_tag_of_the_target_of_an_alias()
    {
        Api.AddDomain("tag.test");
        Node.Admin("alias", "add", "sales@tag.test", "ann+orders@tag.test");
        Api.ActivateScript("ann@tag.test", """
            require ["envelope", "subaddress", "fileinto", "mailbox"];
            if allof (envelope :detail "to" "orders", envelope "to" "sales@tag.test") { fileinto :create "Orders"; }
            """);

        Api.Receive("sales@tag.test", NodeApi.Letter(Outsider));

        Api.AwaitTrace("sales@tag.test", "filed into \"Orders\"");
        Assert.Empty(Api.Mailbox("ann@tag.test"));
    }

    [Fact]
    public void A_wildcard_alias_passes_a_local_part_on_as_it_was_written()
    {
        Receiver far = fixture.Hosts.Add("far-wild.test");
        Api.AddDomain("wild.test");
        Node.Admin("alias", "add", "*@wild.test", "*@far-wild.test");
        using Dialogue outsider = Dialogue.Smtp(Node.Smtp);

        Assert.Equal("250", Send(outsider, Outsider, "\"Zoe Z\"@wild.test"));
        Assert.Equal("550", Rcpt(outsider, Outsider, "\"zoe@third.test> ORCPT=rfc822;x\"@wild.test"));
        Assert.Equal(["\"Zoe Z\"@far-wild.test"], far.Single().Recipients);
    }

    [Fact]
    public void An_SRS_address_comes_before_a_catch_all_and_relays_only_reports()
    {
        (Receiver far, Receiver back) = (fixture.Hosts.Add("far-srs.test"), fixture.Hosts.Add("back-srs.test"));
        Api.AddDomain("srs.test");
        Node.Admin("alias", "add", "*@srs.test", "to@far-srs.test");
        using Dialogue outsider = Dialogue.Smtp(Node.Smtp);
        Send(outsider, "zoe@back-srs.test", "any@srs.test");
        string address = far.Single().Sender;

        Api.AddDomain("srs-other.test");
        Assert.Equal("550", Rcpt(outsider, "", $"{address.Split('@')[0]}@srs-other.test"));
        Assert.Equal("550", Send(outsider, Outsider, address));
        Assert.Equal("250", Send(outsider, "", address, from: Outsider));
        const string Report = "Content-Type: multipart/report; report-type=delivery-status\r\n";
        Assert.Equal("250", Send(outsider, Outsider, address, header: Report));
        Until.True(() => back.Taken.Length == 2, "both reports are passed on");
        Assert.All(back.Taken, report => Assert.Equal("", report.Sender));
        Node.Admin("tenant", "suspend", "srs.test");
        Assert.Equal("550", Rcpt(outsider, "", address));
    }

    [Fact]
    public void Outsiders_use_up_a_budget_that_is_not_the_users_own_limit()
    {
        (Receiver far, Receiver back) = (fixture.Hosts.Add("far-budget.test"), fixture.Hosts.Add("back-budget.test"));
        Api.AddDomain("budget.test");
        Node.Admin("sending", "set", "--tenant", "budget.test", "--user-per-day", "2", "--alias-per-day", "1");
        Node.Admin("user", "forward", "ann@budget.test", "1@far-budget.test", "2@far-budget.test", "3@far-budget.test");
        Node.Admin("alias", "add", "list@budget.test", "4@far-budget.test", "5@far-budget.test");
        Api.ActivateScript("bob@budget.test", "require \"vacation\"; vacation \"Away\";");
        using Dialogue outsider = Dialogue.Smtp(Node.Smtp);

        Send(outsider, Outsider, "ann@budget.test");
        Send(outsider, Outsider, "list@budget.test");
        Assert.All("abc", name => Send(outsider, $"{name}@back-budget.test", "bob@budget.test"));
        Api.AwaitTrace("ann@budget.test", "delayed: the forwarding limit is reached");
        Api.AwaitTrace("list@budget.test", "delayed: the forwarding limit is reached");
        Until.True(() => back.Taken.Length == 2 && Api.Queue("back-budget.test").Count == 0, "one reply is dropped");
        Api.Submit("ann@budget.test", "own@far-budget.test");
        Api.Submit("ann@budget.test", "held@far-budget.test", "too@far-budget.test");

        Until.True(() => far.Taken.Length == 3, "the forwards within the budgets and the user's own mail are sent");
        Assert.Equal(2 + 1 + 1, far.Taken.Sum(mail => mail.Recipients.Length));
        Until.True(() => Api.Mailbox("ann@budget.test").Count == 2, "the user is told of both limits");
        Assert.Equal(
            ["Subject: Your forwarded mail is delayed", "Subject: Your mail is being held"],
            Api.Mailbox("ann@budget.test").SelectMany(mail => mail.Text.Split("\r\n"))
                .Where(line => line.StartsWith("Subject:", StringComparison.Ordinal)).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Mail_from_a_sender_that_fails_SPF_is_not_answered_and_is_kept_if_its_forward_fails()
    {
        Receiver forged = fixture.Hosts.Add("forged.test");
        fixture.Hosts.Dns.AddText("forged.test", "v=spf1 -all");
        fixture.Hosts.Add("far-kept.test", command => ValueTask.FromResult(
            command.StartsWith("RCPT", StringComparison.Ordinal) ? "550 5.1.1 unknown" : null));
        Api.AddDomain("kept.test");
        Node.Admin("user", "forward", "ann@kept.test", "gone@far-kept.test");
        Node.Admin("alias", "add", "out@kept.test", "gone@far-kept.test");
        Api.ActivateScript("bob@kept.test", "require \"vacation\"; vacation \"Away\";");
        using Dialogue outsider = Dialogue.Smtp(Node.Endpoint("checking"));

        Assert.All(["ann", "bob", "out"], name => Send(outsider, "sam@forged.test", $"{name}@kept.test"));

        Api.AwaitTrace("bob@kept.test", "no vacation reply: the sender failed SPF");
        Api.AwaitTrace("ann@kept.test", "kept in the mailbox: it could be neither delivered nor bounced");
        Api.AwaitTrace("out@kept.test", "held: it could be neither delivered nor bounced");
        Until.True(() => Api.CountJunk("ann@kept.test") == 1, "the failed forward is in the Junk folder");
        Node.Admin("queue", "remove", (string)Assert.Single(Api.Queue("far-kept.test"))!["id"]!);
        Api.AwaitTrace("out@kept.test", "removed from the queue by an operator");
        Node.Admin("quarantine", "set", "kept.test", "--keep-for", "1d");
        Send(outsider, "sam@forged.test", "out@kept.test");
        Api.AwaitTrace("out@kept.test", "quarantined: it could be neither delivered nor bounced");
        Assert.Contains("sam@forged.test", Node.Admin("quarantine", "list", "--json"), StringComparison.Ordinal);
        Assert.Empty(forged.Taken);
        Assert.Empty(Api.Queue("forged.test"));
    }

    [Fact]
    public void A_reply_to_mail_for_another_tenants_alias_comes_from_the_login_address()
    {
        Receiver back = fixture.Hosts.Add("back-reply.test");
        Api.AddDomain("reply.test");
        Api.AddDomain("reply-other.test");
        Node.Admin("alias", "add", "help@reply-other.test", "ann@reply.test");
        Api.ActivateScript("ann@reply.test", "require \"vacation\"; vacation \"Away\";");
        using Dialogue outsider = Dialogue.Smtp(Node.Smtp);

        Send(outsider, "sam@back-reply.test", "help@reply-other.test");

        Assert.Contains("From: ann@reply.test\r\n", back.Single().Text, StringComparison.Ordinal);
    }

    [Fact]
    public void A_user_who_forwards_keeps_the_copy_on_the_relay_host()
    {
        Receiver far = fixture.Hosts.Add("far-moving.test");
        System.Net.IPEndPoint at = fixture.Hosts.AddHost("old-moving.test");
        Receiver old = fixture.Hosts.Listen(at);
        Api.AddDomain("moving.test");
        Node.Admin("relay", "set", "moving.test", at.ToString());
        using Workplace files = new();
        Node.Admin(
            "import", "aliases", files.Write("virtual", "dan@moving.test dan@moving.test, dan@far-moving.test\n"));

        Api.Receive("dan@moving.test", NodeApi.Letter(Outsider));

        ReceivedMail copy = old.Single();
        Assert.Equal((Outsider, "dan@moving.test"), (copy.Sender, Assert.Single(copy.Recipients)));
        Assert.DoesNotContain("Delivered-To", copy.Text, StringComparison.Ordinal);
        Assert.StartsWith("SRS0=", far.Single().Sender, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("by-alias", "team")]
    [InlineData("by-script", "postmaster")]
    [InlineData("by-rcpt", "ann", "bob")]
    public void A_failed_forward_that_cannot_be_bounced_is_kept_by_each_user_who_forwarded_it(
        string name, params string[] recipients)
    {
        fixture.Hosts.Add($"far-{name}.test", command => ValueTask.FromResult(
            command.StartsWith("RCPT", StringComparison.Ordinal) ? "550 5.1.1 unknown" : null));
        Api.AddDomain($"{name}.test");
        string[] users = [$"ann@{name}.test", $"bob@{name}.test"];
        Array.ForEach(users, user => Node.Admin("user", "forward", user, $"gone@far-{name}.test"));
        Node.Admin(["alias", "add", $"team@{name}.test", .. users]);
        using Workplace files = new();
        Node.Admin(
            "sieve", "put", $"postmaster@{name}.test", "--activate",
            files.Write("main.sieve", $"redirect \"{users[0]}\"; redirect \"{users[1]}\";"));

        SendFromNullSender([.. recipients.Select(local => $"{local}@{name}.test")]);

        Until.True(() => users.All(user => Api.CountJunk(user) > 0), "both users have the message");
        Assert.All(users, user => Assert.Equal((1, 0), (Api.CountJunk(user), Api.Mailbox(user).Count)));
    }

    [Fact]
    public void A_users_redirect_for_one_recipient_does_not_replace_the_tenants_for_another()
    {
        Receiver archive = fixture.Hosts.Add("far-archive.test");
        Api.AddDomain("archive.test");
        Node.Admin("alias", "add", "sales@archive.test", "ann@archive.test");
        using Workplace files = new();
        Node.Admin("sieve", "put", "--tenant", "archive.test", "--activate", files.Write("main.sieve", """
            require ["envelope", "copy"];
            if envelope :localpart "to" "sales" { redirect :copy "all@far-archive.test"; }
            """));
        Api.ActivateScript("ann@archive.test", """
            require "editheader"; addheader "X-Edited" "by the user"; redirect "all@far-archive.test";
            """);

        SendFromNullSender("ann@archive.test", "sales@archive.test");

        Assert.DoesNotContain("X-Edited", archive.Single().Text, StringComparison.Ordinal);
    }

    [Fact]
    public void One_users_blocked_sender_does_not_stop_the_forward_of_another_to_the_same_address()
    {
        Receiver far = fixture.Hosts.Add("far-team.test");
        Api.AddDomain("team.test");
        Node.Admin("user", "forward", "ann@team.test", "desk@far-team.test");
        Node.Admin("user", "forward", "bob@team.test", "desk@far-team.test");
        Node.Admin("alias", "add", "all@team.test", "ann@team.test", "bob@team.test");
        Node.Admin("sender", "block", "sam@first.test", "--user", "ann@team.test");
        using Dialogue client = Dialogue.Smtp(Node.Smtp);

        Assert.Equal("250", Send(client, "sam@first.test", "all@team.test"));

        Assert.Equal(["desk@far-team.test"], far.Single().Recipients);
    }

    private void SendFromNullSender(params string[] recipients)
    {
        using Dialogue client = Dialogue.Smtp(Node.Smtp);
        Sending.Envelope(client, "", "", recipients);
        client.Ask("DATA", "354");
        client.Ask($"{NodeApi.Letter("someone@first.test")}.", "250");
    }

    /// <summary>Returns the code of the reply to RCPT, and ends the transaction.</summary>
    private static string Rcpt(Dialogue dialogue, string sender, string recipient)
    {
        dialogue.Ask($"MAIL FROM:<{sender}>", "250");
        string reply = dialogue.Ask($"RCPT TO:<{recipient}>");
        dialogue.Ask("RSET", "250");
        return reply[..3];
    }

    /// <summary>Returns the code of the reply to the message. The recipient must be accepted.</summary>
    private static string Send(
        Dialogue dialogue, string sender, string recipient, string? from = null, string header = "")
    {
        Sending.Envelope(dialogue, sender, "", recipient);
        dialogue.Ask("DATA", "354");
        dialogue.Send(Encoding.ASCII.GetBytes($"{header}To: {recipient}\r\n{NodeApi.Letter(from ?? sender)}.\r\n"));
        return dialogue.ReadReply()[..3];
    }
}
