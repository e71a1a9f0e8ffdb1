using System.Net;
using System.Text;
using MailCluster.Integration.Support;
using MailKit;
using MailKit.Net.Smtp;
using MailKit.Security;
using MimeKit;
using Xunit;

namespace MailCluster.Integration.Sharing;

/// <summary>Members send as a shared mailbox.</summary>
[Trait("Group", "sending")]
public sealed class MemberSendingTests(TeamNode node) : IClassFixture<TeamNode>
{
    [Fact]
    public void A_member_sends_as_the_mailbox_and_its_aliases_until_the_right_is_removed()
    {
        Receiver far = node.Hosts.Add("far.test");
        node.AddTeam("send.test");
        node.SetMember("send.test", "bob", new { write = true });
        node.Api.Call("POST", "aliases", new { address = "sales@send.test", targets = (string[])["info@send.test"] });

        Send("ann@send.test", "info@send.test", "a@far.test", "own login");
        Send("info@send.test*ann@send.test", "sales@send.test", "a@far.test", "shared login");
        Assert.Throws<SmtpCommandException>(() => Send("bob@send.test", "info@send.test", "a@far.test", "no right"));

        Until.True(() => far.Taken.Length == 2, "the allowed messages have arrived");
        Assert.Equal(["info@send.test", "sales@send.test"], far.Taken.Select(mail => mail.Sender).Order());
        node.Api.AwaitTrace("ann@send.test", "sent as sales@send.test by a member");
        Assert.Empty(SentFolder("send.test"));

        using Dialogue ann = node.Api.LogIn("ann@send.test");
        Sending.Envelope(ann, "info@send.test", "", "a@far.test");
        ann.Ask("DATA", "354");
        node.SetMember("send.test", "ann", new { write = true });
        ann.Send("From: info@send.test\r\n\r\nbody\r\n");
        ann.Ask(".", "550 5.7.1");
    }

    [Fact]
    public void The_Sent_folder_gets_one_seen_copy_that_no_filter_sees_and_a_full_mailbox_stops_no_mail()
    {
        Receiver far = node.Hosts.Add("away.test");
        node.AddTeam("copy.test");
        node.Api.Call("PATCH", "shared-mailboxes/info@copy.test", new { copySent = true });
        node.Api.Call("PUT", "users/info@copy.test/sieve/main", new { content = "discard;", activate = true });

        Send("ann@copy.test", "info@copy.test", "a@away.test", "outside");
        Send("info@copy.test*ann@copy.test", "info@copy.test", "bob@copy.test", "inside");
        Send("info@copy.test*ann@copy.test", "ann@copy.test", "bob@copy.test", "her own");
        Send("bob@copy.test", "info@copy.test", "ann@copy.test", "not a member");

        node.Api.AwaitTrace("info@copy.test", "copy for the Sent folder");
        Until.True(() => SentFolder("copy.test").Length >= 2, "the copies have arrived");
        node.Running.Admin("quota", "set", "info@copy.test", "--storage", "1K");
        Send("ann@copy.test", "info@copy.test", "a@away.test", "too large", bytes: 5000);
        Until.True(() => far.Taken.Length == 2, "the mail has left");
        node.Api.AwaitTrace("info@copy.test", "far above its quota");
        Assert.Equal([("inside", MessageFlags.Seen), ("outside", MessageFlags.Seen)], SentFolder("copy.test").Order());
    }

    [Fact]
    public void The_sending_limit_counts_the_person_and_a_suspended_mailbox_stops_its_queued_mail()
    {
        Receiver far = node.Hosts.Add("held.test");
        node.AddTeam("count.test");
        node.Api.Call("PATCH", "sending/users/ann@count.test", new { userRecipientsPerDay = "1" });
        Send("ann@count.test", "ann@count.test", "first@held.test", "her own");
        Send("info@count.test*ann@count.test", "info@count.test", "second@held.test", "above her limit");
        Assert.Equal(["first@held.test"], far.Single().Recipients);
        Until.True(() => node.Api.Queue("held.test").Count == 1, "only the held message is queued");

        node.Api.Call("PUT", "users/info@count.test/suspension", new { suspended = true });
        node.Api.Call("POST", $"queue/{node.Api.Queue("held.test")[0]!["id"]}/release");

        node.Api.AwaitTrace("second@held.test", "is suspended");
        Assert.Single(far.Taken);
    }

    [Fact]
    public void A_script_that_a_member_stores_by_ManageSieve_has_the_members_switches()
    {
        node.AddTeam("filter.test");
        node.Api.Call("PATCH", "users/ann@filter.test/switches", new { off = (string[])["outside-forwarding"] });
        node.Api.ActivateScript("info@filter.test*ann@filter.test", "redirect \"ann@private.test\";");

        node.Api.Receive("info@filter.test", "From: someone@first.test\r\n\r\nbody\r\n");

        node.Api.AwaitTrace("info@filter.test", "forwarding to outside addresses is turned off");
    }

    private (string Subject, MessageFlags Flags)[] SentFolder(string domain) =>
        node.Read(new SaslMechanismPlain($"info@{domain}*ann@{domain}", TeamNode.Password), isSent: true);

    private void Send(string login, string from, string to, string subject, int bytes = 10)
    {
        CancellationToken cancelled = TestContext.Current.CancellationToken;
        IPEndPoint server = node.Running.Endpoint("submissions");
        using SmtpClient client = new() { ServerCertificateValidationCallback = (_, found, _, _) => found is not null };
        client.Connect(server.Address.ToString(), server.Port, SecureSocketOptions.SslOnConnect, cancelled);
        client.Authenticate(Encoding.UTF8, login, TeamNode.Password, cancelled);
        using MimeMessage message = new() { Subject = subject, Body = new TextPart { Text = new('x', bytes) } };
        message.From.Add(new MailboxAddress("The team", from));
        message.To.Add(MailboxAddress.Parse(to));
        client.Send(message, cancelled);
    }
}
