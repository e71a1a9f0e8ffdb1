using System.IO.Compression;
using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Feedback;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Tracing;
using MailCluster.Admin.Outbound.Feedback;
using MailCluster.Frontend.Tests.Outbound.Webhooks;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Intake.Inspection;
using MailCluster.Messages.Reports;
using MailCluster.Shared;
using MailCluster.Shared.Diagnosis.MessageTrace;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Tracing;
using MailCluster.Storage.Stores.Outbound.Feedback;
using MailKit.Net.Smtp;
using Microsoft.Extensions.DependencyInjection;
using MimeKit;
using MimeKit.Cryptography;
using Org.BouncyCastle.Crypto.Parameters;
using Xunit;

namespace MailCluster.Frontend.Tests.Outbound.Feedback;

[Collection(nameof(SqliteFeedbackNode))]
public sealed class SqliteReportTests(SqliteFeedbackNode node) : ReportSuite(node);

[Collection(nameof(PostgresFeedbackNode))]
public sealed class PostgresReportTests(PostgresFeedbackNode node) : ReportSuite(node);

public abstract class ReportSuite(FeedbackNode node)
{
    private static readonly Ed25519PrivateKeyParameters s_key = new(new byte[32]);

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_report_is_counted_once_under_its_own_domain_and_its_text_stays_text()
    {
        var (domain, other, far) = (await node.AddTenantAsync(), await node.AddTenantAsync(), node.AddSendingDomain());
        var begins = TimeProvider.System.GetUtcNow().AddDays(-1).ToUnixTimeSeconds();
        var failing = ReportSamples.Row.Replace("<dkim>pass", "<dkim>fail", StringComparison.Ordinal)
            .Replace("<domain>a.test", "<domain>=1+1", StringComparison.Ordinal);
        using var report = ReportSamples.Message(
            ReportSamples.Gzip(ReportSamples.Dmarc(ReportSamples.Row + failing, domain, begins)), $"r@{far}");
        using var foreign = ReportSamples.Message(ReportSamples.Gzip(ReportSamples.Dmarc(domain: far)), $"r@{far}");

        await node.SendAsync($"r@{far}", $"mail-reports@{other}", report);
        await node.SendAsync($"r@{far}", $"Mail-Reports@{domain} ann@{domain}", report);
        await node.SendAsync($"r@{far}", $"mail-reports@{domain}", foreign);

        var view = await node.JsonAsync($"domain reports {domain}");
        Assert.Equal((6, 3), (view.GetProperty("messages").GetInt32(), view.GetProperty("passed").GetInt32()));
        Assert.Equal(far, view.GetProperty("reports")[1].GetProperty("provedSender").GetString());
        Assert.Contains("not hosted here", await node.OkAsync($"domain reports {domain}"), StringComparison.Ordinal);
        Assert.Contains("'=1+1", await node.OkAsync($"domain reports {domain} --csv"), StringComparison.Ordinal);
        Assert.Equal(0, (await node.JsonAsync($"domain reports {other}")).GetProperty("reports").GetArrayLength());
        Assert.Single(await node.ReadAsync($"ann@{domain}", "INBOX"));
        Assert.Contains(
            "read as a report", await node.OkAsync($"trace --address mail-reports@{other}"), StringComparison.Ordinal);
        Assert.Contains(
            $"rua=mailto:mail-reports@{domain}",
            (await node.RunAsync($"domain dns {domain} --json")).Output,
            StringComparison.Ordinal);
        await Assert.ThrowsAsync<SmtpCommandException>(() => node.SendAsync($"r@{far}", $"mail-reports@{far}", report));
    }

    [Fact]
    public async Task Rows_above_a_senders_limit_are_summed_up_without_their_source()
    {
        var (domain, far) = (await node.AddTenantAsync(), node.AddSendingDomain());
        var rows = string.Concat(Enumerable.Range(1, 3000).Select(at =>
            ReportSamples.Row.Replace("192.0.2.1", $"2001:db8::{at}", StringComparison.Ordinal)));
        using var report = ReportSamples.Message(ReportSamples.Gzip(ReportSamples.Dmarc(rows, domain)), $"r@{far}");

        await node.SendAsync($"r@{far}", $"mail-reports@{domain}", report);

        var view = await node.JsonAsync($"domain reports {domain} --days 20000");
        Assert.Equal(9000, view.GetProperty("passed").GetInt32());
        Assert.Equal(6000, view.GetProperty("sources")[0].GetProperty("messages").GetInt32());
    }

    [Fact]
    public async Task A_tls_report_counts_only_with_a_signature_which_may_be_by_a_key_for_reports()
    {
        var (domain, far) = (await node.AddTenantAsync(), node.AddSendingDomain());
        var json = ReportSamples.Tls().Replace("\"a.test\"", $"\"{domain}\"", StringComparison.Ordinal);
        using var report = ReportSamples.Message(ReportSamples.Gzip(json), $"r@{far}");

        await node.SendAsync($"r@{far}", $"mail-reports@{domain}", report);
        var unsigned = await node.OkAsync($"domain reports {domain} --days 20000");
        await node.SendAsync($"r@{far}", $"mail-reports@{domain}", Signed(report, far, "s=tlsrpt; "));

        Assert.Contains("lacks its sender's DKIM signature", unsigned, StringComparison.Ordinal);
        Assert.DoesNotContain("certificate-expired", unsigned, StringComparison.Ordinal);
        Assert.Contains(
            "certificate-expired",
            await node.OkAsync($"domain reports {domain} --days 20000"),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Signed_complaints_about_sent_messages_hold_the_users_mail_until_the_host_releases_it()
    {
        var (domain, far) = (await node.AddTenantAsync(), node.AddSendingDomain());
        var ann = $"ann@{domain}";
        await using var remote = await StartRemoteAsync(far);
        foreach (var id in "12")
        {
            await node.SendAsync(ann, $"x@{far}", $"From: {ann}\nMessage-ID: <{id}@{domain}>\n\ntext", login: ann);
        }

        await Until.TrueAsync(async () => (await ReadRemoteAsync(remote, far)).Count == 2
            && await node.SqlAsync("SELECT '' FROM spool WHERE sender = $1", ann) is []);
        await using var receiver = await EventReceiver.StartAsync("127.0.0.2");
        await node.OkAsync($"webhook add {receiver.Url} --tenant {domain} --events mail.complaint");
        await ComplainAsync("1", isSigned: false);
        await ComplainAsync("never-sent", isSigned: true);
        Assert.Equal(0, (await node.JsonAsync($"complaint list --tenant {domain}")).GetArrayLength());
        await ComplainAsync("1", isSigned: true);
        await ComplainAsync("1", isSigned: true);
        await node.RefusedAsync("not held", $"complaint release {ann}");
        await ComplainAsync("2", isSigned: true);
        await node.SendAsync(ann, $"x@{far}", $"From: {ann}\n\ntext", login: ann);

        ReceivedEvent[] events = [await receiver.NextAsync(), await receiver.NextAsync()];
        Assert.Equal([$"{ann} hold", $"{ann} none"], events.Select(one => $"{one["user"]} {one["action"]}").Order());
        var counted = (await node.JsonAsync($"complaint list --tenant {domain}")).EnumerateArray().Single();
        Assert.Equal(ann, counted.GetProperty("user").GetString());
        Assert.Equal(2, counted.GetProperty("total").GetInt32());
        Assert.True(counted.GetProperty("held").GetBoolean());
        Assert.Equal(
            [ElsewhereRows.HeldForComplaints],
            await node.SqlAsync("SELECT last_error FROM spool WHERE sender = $1", ann));
        await Until.TrueAsync(async () => await node.ReadAsync(ann, "INBOX") is [_]);
        Assert.Contains("complaints", (await node.ReadAsync(ann, "INBOX"))[0].TextBody, StringComparison.Ordinal);
        var export = node.NewPath();
        await node.OkAsync($"export tenant {domain}", export);
        await node.OkAsync($"complaint release {ann}");
        Assert.Contains(
            "has released", await node.OkAsync($"import export --tenant {domain}", export), StringComparison.Ordinal);
        await node.SendAsync(ann, $"x@{far}", $"From: {ann}\n\ntext", login: ann);
        await Until.TrueAsync(async () => (await ReadRemoteAsync(remote, far)).Count == 3);

        async Task ComplainAsync(string id, bool isSigned)
        {
            var text = ReportSamples.Complaint(
                $"f@{far}",
                $"From: bob@{domain}\nMessage-ID: <{id}@{domain}>",
                "\nFeedback-Type: abuse",
                "text/rfc822-headers");
            using var stream = new MemoryStream(Encoding.ASCII.GetBytes(text));
            using var message = await MimeMessage.LoadAsync(stream, Cancelled);
            await node.SendAsync($"f@{far}", $"mail-reports@{domain}", isSigned ? Signed(message, far) : message);
        }
    }

    [Fact]
    public async Task Reports_go_once_to_the_addresses_that_agree_and_not_to_a_domain_of_junk_or_after_a_refusal()
    {
        var (ann, far, junk) =
            ($"ann@{await node.AddTenantAsync()}", node.AddSendingDomain(), $"junk-{node.NewName()}");
        await using var remote = await StartRemoteAsync(far);
        await node.OkAsync("domain add host.test");
        node.Dns.AddText($"_dmarc.{far}", $"v=DMARC1; p=reject; rua=mailto:x@{far}!10m,mailto:victim@{junk}");
        node.Dns.AddText($"_dmarc.{junk}", $"v=DMARC1; p=quarantine; rua=mailto:x@{junk}");
        node.Dns.AddText($"_smtp._tls.{far}", $"v=TLSRPTv1; rua=mailto:x@{far},mailto:nobody@{far}");
        await node.SendAsync($"x@{far}", ann, $"From: x@{far}\n\ntext");
        await node.SendAsync($"x@{far}", ann, $"From: x@{far}\nSubject: Report domain: a.test\n\nnot counted");
        await node.SendAsync("x@forger.test", ann, $"From: x@{far}\n\ntext");
        await node.SendAsync("x@forger.test", ann, $"From: x@{junk}\n\ntext");
        await node.SendAsync(ann, $"x@{far}", $"From: {ann}\n\ntext", login: ann);
        await Until.TrueAsync(async () => await ReadRemoteAsync(remote, far) is [_]);

        await node.Service<ReportCounts>().CreateJob().Batch("", Cancelled);
        await node.SqlAsync("UPDATE report_count SET day = day - 2 RETURNING ''");
        var job = node.Service<OutgoingReports>().CreateJob();
        for (var step = JobStep.More(); step.IsMore; step = await job.Batch(step.Position, Cancelled))
        {
        }

        await Until.TrueAsync(
            async () => await node.SqlAsync("SELECT '' FROM spool WHERE (marks & 256) <> 0") is []);
        var files = (await ReadRemoteAsync(remote, far)).Skip(1).Select(Unpack).Order(StringComparer.Ordinal).ToList();
        Assert.Equal(2, files.Count);
        Assert.Equal([$"nobody@{far}"], await node.SqlAsync("SELECT address FROM report_refusal"));
        Assert.Equal(
            [$"x@{far}"],
            (await node.Service<ReportAddresses>().FindAsync(new(0, ReportKind.Tls, far), Cancelled))!.Addresses);
        Assert.Empty(await node.SqlAsync("SELECT '' FROM report_count WHERE domain = $1", junk));
        await node.Service<ReportCounts>().CreateJob().Batch("", Cancelled);
        Assert.Empty(await node.SqlAsync("SELECT facts FROM report_count WHERE domain = $1", far));
        Assert.Equal(
            ["fail 1", "spf 1"], DmarcXml.Read(files[0]).Rows.Select(row => $"{row.Outcome} {row.Total}").Order());
        Assert.Matches(@"quarantine</disposition>[^!]*<type>local_policy", files[0]);
        Assert.DoesNotContain(ann.Split('@')[1] + "<", files[0], StringComparison.Ordinal);
        Assert.Equal(new("", "no-policy-found", ReportRow.Pass, 1), Assert.Single(TlsJson.Read(files[1], "")[0].Rows));
        await AssertValidAsync(files[0]);
    }

    [Fact]
    public async Task The_advice_covers_subdomains_and_stays_with_its_name_in_dns()
    {
        var (domain, far) = (await node.AddTenantAsync(), node.AddSendingDomain());
        var passing = ReportSamples.Row.Replace("<count>3", "<count>600", StringComparison.Ordinal);
        var failing = ReportSamples.Row.Replace("<dkim>pass", "<dkim>fail", StringComparison.Ordinal);
        await ReportAsync(passing, domain, 7);
        Assert.Contains("is safe", await AdviceAsync(domain), StringComparison.Ordinal);

        await ReportAsync(failing, $"shop.{domain}", 3);
        await node.OkAsync($"domain rename {domain} new-{domain}");

        Assert.Matches($"not safe.* a.test at 192.0.2.1, sending as shop.{domain} ", await AdviceAsync(domain));
        Assert.Contains("too early", await AdviceAsync($"new-{domain}"), StringComparison.Ordinal);
        await node.SqlAsync("UPDATE received_report SET hosted_name = '' WHERE hosted_name = $1 RETURNING ''", domain);
        Assert.Contains("too early", await AdviceAsync($"new-{domain}"), StringComparison.Ordinal);

        async Task ReportAsync(string row, string about, int days)
        {
            var today = ReportCounts.DayOf(TimeProvider.System.GetUtcNow());
            for (var day = today - days; day < today; day++)
            {
                await SendReportAsync(far, $"mail-reports@{domain}", ReportSamples.Dmarc(row, about, day * 86_400));
            }
        }
    }

    [Theory]
    [InlineData("mail-reports", "</feedback>")]
    [InlineData("mail-reports", "</row>")]
    [InlineData("mail-reports", "<feedback>")]
    [InlineData("postmaster", "<begin>")]
    public async Task A_damaged_report_withholds_the_advice_if_its_sender_is_proved(string to, string missing)
    {
        var (domain, far) = (await node.AddTenantAsync(), node.AddSendingDomain());
        var text = ReportSamples.Dmarc(domain: domain).Replace(missing, "", StringComparison.Ordinal);

        await SendReportAsync("unproved.test", $"{to}@{domain}", text);
        Assert.Contains("too early", await AdviceAsync(domain), StringComparison.Ordinal);
        await SendReportAsync(far, $"{to}@{domain}", text);

        Assert.Contains($"{far} were dropped", await AdviceAsync(domain), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_damaged_report_to_a_shared_address_counts_for_the_domain_in_its_subject()
    {
        var (domain, other, far) = (await node.AddTenantAsync(), await node.AddTenantAsync(), node.AddSendingDomain());
        using var report = ReportSamples.Message(ReportSamples.Gzip(ReportSamples.Dmarc(domain: "")), $"r@{far}");
        report.Subject = $"Report domain: {domain} Submitter: {far} Report-ID: 1";

        await node.SendAsync($"r@{far}", $"mail-reports@{other}", report);

        Assert.Contains($"{far} were dropped", await AdviceAsync(domain), StringComparison.Ordinal);
        Assert.Contains("too early", await AdviceAsync(other), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_report_above_the_daily_limit_withholds_the_advice_unless_it_is_a_repeat()
    {
        var (domain, far) = (await node.AddTenantAsync(), node.AddSendingDomain());
        await SendReportAsync(far, $"mail-reports@{domain}", ReportSamples.Dmarc(domain: domain));
        await node.SqlAsync(
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 199) INSERT INTO received_report "
            + "SELECT domain, i, 1, received, 0, '', signer, 0, '', '', '', 0 FROM n, received_report "
            + "WHERE signer = $1", far);

        await SendReportAsync(far, $"mail-reports@{domain}", ReportSamples.Dmarc(domain: domain));
        Assert.Contains("too early", await AdviceAsync(domain), StringComparison.Ordinal);
        await SendReportAsync(far, $"mail-reports@{domain}", ReportSamples.Dmarc(domain: domain, begins: 1));

        Assert.Contains("were dropped", await AdviceAsync(domain), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_postmaster_gets_the_mail_for_abuse_and_what_is_no_report()
    {
        var (domain, far) = (await node.AddTenantAsync(), node.AddSendingDomain());
        await node.OkAsync($"user passwd postmaster@{domain} --password", ManagedNode.Password);

        await SendReportAsync(far, $"mail-reports@{domain}", ReportSamples.Dmarc(domain: domain));
        await node.SendAsync($"x@{far}", $"Abuse@{domain}", $"From: x@{far}\nSubject: 1\n\ncode");
        await node.SendAsync($"x@{far}", $"mail-reports@{domain}", $"From: x@{far}\nSubject: 2\n\ncode");
        await node.SendAsync($"ann@{domain}", $"mail-reports@{domain}", "Subject: 3\n\ntest", $"ann@{domain}");

        Assert.Equal(["1", "2", "3"], (await node.ReadAsync($"postmaster@{domain}", "INBOX")).Select(m => m.Subject));
        Assert.Contains("too early", await AdviceAsync(domain), StringComparison.Ordinal);
        var steps = await node.Service<TraceSearch>().ListAsync(new() { Address = $"r@{far}" }, 9, Cancelled);
        Assert.Equal(DeliveryOutcome.Delivered, Assert.Single(DeliveryOutcomes.Of(steps)).Outcome);
    }

    /// <summary>Each word is one report. Its letters are the recipients that it names, of whom a to c exist.</summary>
    [Theory]
    [InlineData(false, "a A b", 2)]
    [InlineData(false, "1 2 x ab", 1)]
    [InlineData(true, "1 1 2", 2)]
    [InlineData(true, "a 1 x y z b", 3)]
    public async Task Complaints_count_once_per_recipient_against_the_renamed_sender(
        bool isTrusted, string reports, int expected)
    {
        var domain = await node.AddTenantAsync();
        var ann = (await node.Running.Node.Store.Directory.FindAccountAsync("ann", domain, Cancelled))!;
        var (body, trace) = (node.Running.Node.Store.Bodies.NextId(), node.Service<MailTrace>());
        var intake = ActivatorUtilities.CreateInstance<ComplaintIntake>(
            node.Running.Node.Services, new ReportOptions { ComplaintSigners = isTrusted ? ["r.test"] : [] });
        await node.OkAsync($"user rename ann@{domain} lee@{domain} --no-alias");
        await node.OkAsync($"user add ann@{domain}");
        trace.Add(MessageIdEntry.Of(body, domain, MailOrigin.Generated(OriginKind.User, ann.Tenant, ann.Id)));
        foreach (var to in "abc")
        {
            trace.Add(new(default, TraceKind.Sent, body, Recipient: $"{to}@r.test", User: ann.Address));
        }

        foreach (var word in reports.Split(' '))
        {
            var fields = string.Concat(word.Where(char.IsLetter).Select(to => $"\nOriginal-Rcpt-To: <{to}@r.test>"));
            var text = $"Message-ID: <{word}@r.test>\n"
                + ReportSamples.Complaint("f@r.test", $"Message-ID: <{domain}>", $"\nFeedback-Type: abuse{fields}");
            var read = await ReportMessage.ReadAsync(null!, Encoding.ASCII.GetBytes(text.ReplaceLineEndings("\r\n")));
            Assert.Null(await intake.FileAsync(read.Complaint!, "r.test", Cancelled));
        }

        var counted = (await node.JsonAsync($"complaint list --tenant {domain}")).EnumerateArray().Single();
        Assert.Equal($"lee@{domain} {expected}", $"{counted.GetProperty("user")} {counted.GetProperty("total")}");
        await node.Service<ComplaintStore>().ExpireAsync(DateTimeOffset.MaxValue, Cancelled);
        Assert.Equal(0, (await node.JsonAsync($"complaint list --tenant {domain}")).GetArrayLength());
    }

    [Fact]
    public async Task A_sender_without_an_id_in_the_trace_is_followed_through_renames_and_removals()
    {
        var (sent, domain) = (TimeProvider.System.GetUtcNow(), await node.AddTenantAsync());
        var (renamed, store) = ($"new-{domain}", node.Service<ComplaintStore>());
        await node.OkAsync($"domain rename {domain} {renamed}");
        await node.OkAsync($"user rename ann@{renamed} lee@{renamed} --no-alias");
        await node.OkAsync($"user remove bob@{renamed}");
        await node.OkAsync($"user add ann@{renamed}");
        await node.OkAsync($"user add bob@{renamed}");

        Assert.Equal($"lee@{renamed}", await FindAsync("ann"));
        Assert.Equal($"postmaster@{renamed}", await FindAsync("postmaster"));
        Assert.Null(await FindAsync("bob"));
        await node.SqlAsync(
            "UPDATE audit SET action = 'directory.rename', target = '', changes = $2 "
            + "WHERE action = 'user.rename' AND target = $1 RETURNING ''",
            $"ann@{renamed}", $$"""[{"field":"detail","old":null,"new":"was ann@{{renamed}}"}]""");
        Assert.Equal($"lee@{renamed}", await FindAsync("ann"));

        async Task<string?> FindAsync(string name) =>
            (await store.FindSenderAsync(null, $"{name}@{domain}", sent, Cancelled))?.Address;
    }

    private static string Unpack(MimeMessage message)
    {
        using var file =
            new GZipStream(((MimePart)message.Attachments.Single()).Content!.Open(), CompressionMode.Decompress);
        using var text = new StreamReader(file);
        return text.ReadToEnd();
    }

    private static async Task<List<MimeMessage>> ReadRemoteAsync(RunningNode remote, string domain)
    {
        var store = remote.Node.Store;
        var mailbox = (await store.Directory.FindAccountAsync("x", domain, Cancelled))!.Id.Mailbox;
        List<MimeMessage> messages = [];
        foreach (var message in (await store.Folders.LoadAsync(mailbox, FolderId.Inbox, Cancelled))!.Messages())
        {
            var octets = new byte[message.Octets];
            await store.Bodies.ReadAsync(message.Body, 0, octets, Cancelled);
            messages.Add(await MimeMessage.LoadAsync(new MemoryStream(octets), Cancelled));
        }

        return messages;
    }

    private async Task SendReportAsync(string from, string to, string text)
    {
        using var report = ReportSamples.Message(ReportSamples.Gzip(text), $"r@{from}");
        await node.SendAsync($"r@{from}", to, report);
    }

    private async Task<string> AdviceAsync(string domain) =>
        (await node.JsonAsync($"domain reports {domain} --days 20000")).GetProperty("advice").GetString()!;

    private async Task AssertValidAsync(string report)
    {
        Assert.SkipUnless(
            File.Exists("/usr/bin/xmllint"), "xmllint is not installed: sudo apt-get install libxml2-utils");
        var file = node.NewPath();
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        await File.WriteAllTextAsync(file, report, Cancelled);
        var schema = Path.Combine(AppContext.BaseDirectory, "Outbound", "Feedback", "dmarc-2.0.xsd");
        using var check =
            System.Diagnostics.Process.Start("xmllint", ["--nonet", "--noout", "--quiet", "--schema", schema, file]);
        await check.WaitForExitAsync(Cancelled);
        Assert.Equal(0, check.ExitCode);
    }

    /// <summary>Starts the mail server of a remote domain, which has the user x.</summary>
    private async Task<RunningNode> StartRemoteAsync(string domain)
    {
        var remote = new RunningNode
        {
            Resolver = node.Dns.EndPoint,
            Settings =
            {
                ["Node:Name"] = $"mx.{domain}",
                ["Smtp:Bindings:0:Endpoint"] = FormattableString.Invariant($"127.0.0.1:{node.RemotePort}"),
                ["Smtp:Bindings:0:TarpitInterval"] = "00:00:00",
            },
        };
        await remote.InitializeAsync();
        await remote.Node.Store.Directory.AddDomainAsync("far", domain, Cancelled);
        await remote.Node.Store.Directory.AddAccountsAsync(domain, [("x", null)], Cancelled);
        node.Dns.AddExchanger(domain, 10, $"mx.{domain}");
        node.Dns.Add($"mx.{domain}", "127.0.0.1");
        return remote;
    }

    private MimeMessage Signed(MimeMessage message, string domain, string service = "")
    {
        var name = $"k._domainkey.{domain}";
        node.Dns.Remove(name);
        node.Dns.AddText(
            name, $"v=DKIM1; k=ed25519; {service}p={Convert.ToBase64String(s_key.GeneratePublicKey().GetEncoded())}");
        message.Prepare(EncodingConstraint.SevenBit);
        new DkimSigner(s_key, domain, "k", DkimSignatureAlgorithm.Ed25519Sha256).Sign(
            message, [HeaderId.From, HeaderId.Subject]);
        return message;
    }
}
