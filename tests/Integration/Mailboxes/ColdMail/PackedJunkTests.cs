using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Mailboxes.ColdMail;

/// <summary>The classifier reads the messages that users have just moved to Junk, and those may be packed.</summary>
[Trait("Group", "objects")]
public sealed class PackedJunkTests : IDisposable
{
    private const int Lessons = 12;
    private const string Offer = "CHEAP pills casino bonus winner claim your prize now at http://pills.test/ !";
    private const string Minutes = "Here are the minutes of the meeting about the budget and the schedule.";

    private readonly OtherHosts _hosts = new();
    private readonly PackingNode _host = new();

    public void Dispose()
    {
        _host.Dispose();
        _hosts.Dispose();
    }

    [Fact]
    public void Moving_packed_mail_to_junk_during_an_outage_refuses_no_new_mail_and_is_learned_afterwards()
    {
        _hosts.Connect(_host.Settings);
        _hosts.Dns.AddText("office.test", "v=spf1 ip4:127.0.0.1 -all");
        _hosts.Dns.AddText("shop.test", "v=spf1 ip4:127.0.0.1 -all");
        _host.Settings.Gateway["SenderChecks"] = "Report";
        _host.Settings.Root["Junk"] = JsonNode.Parse(
            """{ "Classifier": { "Enabled": true, "MinLessons": 10 }, "LessonDelay": "00:00:00" }""");
        _host.Start();
        using ImapDialogue imap = _host.OpenInbox(1);
        Teach(imap, "office.test", Minutes, "Archive");
        Teach(imap, "shop.test", Offer, "Junk");
        Until.True(
            () => _host.Node.Admin("junk", "lessons").Contains("active for", StringComparison.Ordinal),
            "the classifier is active", state: () => _host.Node.Admin("junk", "lessons"));
        Send("news@office.test", Minutes);
        _host.WaitUntilPacked((2 * Lessons) + 1);

        _host.Unmount();
        imap.Ask("NOOP");
        imap.Ask("MOVE 1 Junk");
        Send("boss@office.test", Minutes);
        Assert.Single(_host.Node.Mailbox(1));

        _host.Mount();
        Until.True(
            () => _host.Query("SELECT count(*) FROM sender_verdict WHERE is_junk = 1") == $"{Lessons + 1}",
            "the lesson is learned");
    }

    private void Teach(ImapDialogue imap, string domain, string text, string folder)
    {
        for (int number = 10; number < 10 + Lessons; number++)
        {
            Send($"taught{number}@{domain}", $"{text} {number}");
        }

        imap.Ask("NOOP");
        imap.Ask($"MOVE 1:* {folder}");
    }

    private void Send(string sender, string text)
    {
        using Dialogue smtp = Dialogue.Smtp(_host.Node.Smtp);
        smtp.Ask($"MAIL FROM:<{sender}>", "250");
        smtp.Ask($"RCPT TO:<{Node.User(1)}>", "250");
        smtp.Ask("DATA", "354");
        smtp.Send($"From: {sender}\r\nSubject: {text[..4]}\r\n\r\n{text}\r\n");
        smtp.Ask(".", "250");
    }
}
