using System.Collections.Concurrent;
using System.Text;
using MailCluster.Actors.Feedback;
using MailCluster.Integration.Support;
using MailCluster.Remote.Feedback;
using MailCluster.Shared.Sending;
using Xunit;

namespace MailCluster.Integration.Outbound;

/// <summary>
/// Follows "Getting started", and then sends every kind of mail to a receiver that judges it with other people's
/// libraries. It refuses a message unless reverse DNS and SPF pass, and DKIM and DMARC do not fail.
/// </summary>
[Trait("Group", "sending")]
public sealed class StrictReceiverTests : IAsyncLifetime
{
    private const string Python = "/usr/bin/python3";

    /// <summary>The results for mail whose author is the host or one of its domains.</summary>
    private const string Authenticated = "iprev=pass spf=pass dkim=pass dmarc=pass";

    /// <summary>The author of mail that is passed on has no DMARC record.</summary>
    private const string PassedOn = "iprev=pass spf=pass dkim=pass dmarc=none";

    private const string PassedOnUnsigned = "iprev=pass spf=pass dkim=none dmarc=none";

    private readonly Workplace _workplace = new();
    private readonly ConcurrentQueue<(ReceivedMail Mail, string Results)> _judged = [];
    private readonly HashSet<string> _kinds = [];
    private GettingStartedReader _reader = null!;

    public async ValueTask InitializeAsync()
    {
        Tool.Require(Python, "sqlite3");
        Assert.SkipUnless(Tool.Try(Python, null, "-c", "import authheaders, spf").ExitCode == 0, "needs authheaders");
        _reader = await GettingStartedReader.WithBuiltProgramAsync(_workplace);
        _reader.Receiver.Inspect = Judge;
        _reader.Dns.AddText("example.net", "v=spf1 ip4:127.0.0.0/8 -all");
    }

    public ValueTask DisposeAsync()
    {
        _reader?.Dispose();
        _workplace.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    [Trait("Tier", "drill")]
    public async Task Every_kind_of_mail_is_accepted_once_doctor_is_content()
    {
        await _reader.SetUpAndSendAsync();
        Expect("submitted mail and invitations", "you", Authenticated);
        await RestartWithReportsAsync();
        await InviteAsync();
        await ForwardAndBounceAsync();
        await RunScriptsAsync();
        await SendForTheHostAsync();
        Expect("DMARC and TLS reports", "reported", Authenticated);
        await ArchiveAsync();

        Assert.Equal(MailKind.All.Select(kind => kind.Name).Distinct().Order(), _kinds.Order());
        Assert.Equal(_judged.Count, _reader.Receiver.Taken.Length);

        // The receiver is strict enough to notice the record that is easiest to forget.
        _reader.Dns.Remove("mx.example.org");
        _reader.Dns.Add("mx.example.org", "127.0.0.1");
        ReceivedMail bounce = _judged.First(one => one.Mail.Recipients[0] == "bounced@example.net").Mail;
        Assert.Contains("spf=none", Judge(bounce), StringComparison.Ordinal);
    }

    /// <summary>A report covers a past day, and the job that sends it first runs a minute after the start.</summary>
    private async Task RestartWithReportsAsync()
    {
        _reader.Dns.AddText("_smtp._tls.example.net", "v=TLSRPTv1; rua=mailto:reported@example.net");
        string facts = new TlsSession("no-policy-found", "", "", "", "").Write();
        _workplace.Write("count.sql", $"""
            INSERT INTO report_count (id, total, day, kind, domain, facts)
            VALUES (1, 1, unixepoch() / 86400 - 2, {(int)ReportKind.Tls}, 'example.net', '{facts}');
            """);
        await _reader.RunAsync("""
            kill $!
            wait $!
            rm -f "$ready"
            sqlite3 data/mailcluster.db <count.sql
            export MailCluster__Reports__SendTls=true MailCluster__Reports__From=reports@example.org
            export MailCluster__Node__JobDelay=00:00:00 MailCluster__Smtp__Bindings__0__RelayFrom__0=127.0.0.99
            systemctl enable --now mailcluster
            """);
    }

    private async Task InviteAsync()
    {
        _workplace.Write("event.ics", """
            BEGIN:VCALENDAR
            VERSION:2.0
            PRODID:test
            BEGIN:VEVENT
            UID:review@example.org
            DTSTAMP:20260101T000000Z
            DTSTART:20600105T100000Z
            SUMMARY:Review
            ORGANIZER:mailto:alice@example.org
            ATTENDEE;RSVP=TRUE:mailto:guest@example.net
            END:VEVENT
            END:VCALENDAR

            """.ReplaceLineEndings("\r\n"));
        await _reader.RunAsync($"""
            command curl --silent --show-error --fail --insecure --noproxy '*' --user "alice@example.org:$password" \
              --header 'Content-Type: text/calendar' --upload-file event.ics \
              https://{_reader.Endpoint(443)}/dav/calendars/alice@example.org/default/review.ics
            """);
        Expect("submitted mail and invitations", "guest", Authenticated);
    }

    private async Task ForwardAndBounceAsync()
    {
        await _reader.RunAsync("""
            mailcluster alias add sales@example.org forwarded@example.net
            mailcluster alias add old@example.org gone@example.net
            """);
        Receive("author@example.net", "sales@example.org");
        ReceivedMail forwarded = Expect("forwarded and redirected mail", "forwarded", PassedOn);
        Receive("", forwarded.Sender);
        Expect("bounces that are passed on", "author", PassedOnUnsigned);
        Receive("bounced@example.net", "old@example.org");
        Expect("bounces", "bounced", Authenticated);
    }

    private async Task RunScriptsAsync()
    {
        _workplace.Write("user.sieve", """
            require ["vacation", "reject", "envelope"];
            if envelope :localpart "from" "answered" { vacation "Away"; }
            if envelope :localpart "from" "refused" { reject "Unwanted"; }
            if envelope :localpart "from" "kim" { redirect "redirected@example.net"; }
            """);
        _workplace.Write("tenant.sieve", """
            require "envelope";
            if envelope :localpart "from" "watched" { redirect "legal@example.net"; }
            """);
        await _reader.RunAsync("""
            mailcluster sieve put alice@example.org user.sieve --activate
            mailcluster sieve put --tenant example.org tenant.sieve --activate
            """);
        foreach (string sender in (string[])["answered", "kim", "watched"])
        {
            Receive($"{sender}@example.net", "alice@example.org");
        }

        // With a second recipient, the message cannot be refused in the session.
        Receive("refused@example.net", "alice@example.org", "postmaster@example.org");
        Expect("automatic replies and refusals", "answered", Authenticated);
        Expect("automatic replies and refusals", "refused", Authenticated);
        Expect("forwarded and redirected mail", "redirected", PassedOn);
        Expect("mail that a tenant's script redirects", "legal", PassedOn);
    }

    private async Task SendForTheHostAsync()
    {
        await _reader.RunAsync($"""
            mailcluster recovery set alice@example.org private@example.net
            command curl --silent --show-error --noproxy '*' --interface 127.0.0.99 --crlf --upload-file test.eml \
              --mail-from alice@example.org --mail-rcpt relayed@example.net smtp://{_reader.Endpoint(25)}
            """);
        Expect("password links", "private", Authenticated);
        Expect("mail from hosts in RelayFrom", "relayed", Authenticated);
    }

    private async Task ArchiveAsync()
    {
        await _reader.RunAsync("mailcluster tenant archive example.org archive@example.net");
        Receive("archived@example.net", "alice@example.org");
        Expect("archive copies", "archive", PassedOnUnsigned);
    }

    private void Receive(string sender, params string[] recipients)
    {
        string author = sender.Length == 0 ? "postmaster@example.net" : sender;
        using Dialogue dialogue = Dialogue.Smtp(_reader.Endpoint(25));
        Sending.Envelope(dialogue, sender, "", recipients);
        Sending.ByDots(dialogue, Encoding.ASCII.GetBytes($"From: {author}\r\nTo: {recipients[0]}\r\n\r\nHello\r\n"));
    }

    private ReceivedMail Expect(string kind, string user, string results)
    {
        bool IsForUser(ReceivedMail mail) => mail.Recipients[0].StartsWith($"{user}@", StringComparison.Ordinal);
        Until.True(
            () => _judged.Any(one => IsForUser(one.Mail)), $"{user} has a message", TimeSpan.FromMinutes(3),
            () => File.ReadAllText(_workplace.File("node.log")));
        (ReceivedMail mail, string found) = _judged.Single(one => IsForUser(one.Mail));
        Assert.Equal((user, results), (user, found));
        Assert.Contains(MailKind.All, one => one.Name == kind && one.HasNullSender == (mail.Sender.Length == 0));
        Until.True(() => _reader.Receiver.Taken.Any(IsForUser), $"the message for {user} is accepted");
        _kinds.Add(kind);
        return mail;
    }

    private string? Judge(ReceivedMail mail)
    {
        string script = Path.Combine(Programs.Root, "tests", "Integration", "Outbound", "strict_receiver.py");
        string file = _workplace.File($"{Guid.NewGuid()}.eml");
        File.WriteAllBytes(file, mail.Octets);
        string results = Tool.Try(
            "sh", null, "-c", "exec \"$@\" <\"$0\"", file, Python, script, $"{_reader.Dns.Port}", mail.Client,
            mail.Helo, mail.Sender).Output.Trim();
        _judged.Enqueue((mail, results));
        bool isAccepted = results is Authenticated or PassedOn or PassedOnUnsigned;
        return isAccepted ? null : $"550 5.7.26 {results.ReplaceLineEndings(" ")}";
    }
}
