using System.Text;
using MailCluster.Admin.Outbound.Feedback;
using MailCluster.Messages.Reports;
using MailCluster.Remote.Feedback;
using MailCluster.Remote.Signing;
using MailCluster.Storage.Stores.Outbound.Feedback;
using MimeKit;
using Xunit;
using static MailCluster.Frontend.Tests.Outbound.Feedback.ReportSamples;

namespace MailCluster.Frontend.Tests.Outbound.Feedback;

public sealed class ReportReadingTests
{
    private const string Doctype = """<!DOCTYPE a [<!ENTITY e "x">]>""";
    private const string Expected = "192.0.2.1 a.test pass 3";

    [Theory]
    [InlineData("<dkim><domain>", "<dkim><domain>x.test</domain><result>fail</result></dkim><dkim><domain>", Expected)]
    [InlineData("<feedback>", """<feedback xmlns:xsd="http://www.w3.org/2001/XMLSchema">""", Expected)]
    [InlineData("<feedback>", """<feedback xmlns="urn:ietf:params:xml:ns:dmarc-2.0">""", Expected)]
    [InlineData("<feedback>", """<xs:schema xmlns:xs="http://www.w3.org/2001/XMLSchema"><feedback>""", Expected)]
    [InlineData("count>", "d:COUNT>", Expected)]
    [InlineData("<header_from>", "<envelope_to>b.test</envelope_to><envelope_from/><header_from>", Expected)]
    [InlineData("<header_from>a.test", "<header_from>a<b.test & c", Expected)]
    [InlineData("<email>r@r.test", "<email><r@r.test>", Expected)]
    [InlineData("</spf>", "</spf><reason><type></type></reason>", Expected)]
    [InlineData("<version>1.0</version>", "", Expected)]
    [InlineData(
        "<pct>100</pct>", "<np>reject</np><testing>n</testing><discovery_method>psl</discovery_method>", Expected)]
    [InlineData(">none</disposition>", ">pass</disposition>", Expected)]
    [InlineData("<end>1700086399", "<end>1700086400", Expected)]
    [InlineData("<end>1700086399", "<end>1700500000", Expected)]
    [InlineData(">pass<", "> Pass <", Expected)]
    [InlineData("<source_ip>192.0.2.1</source_ip>", "<source_ip></source_ip>", " a.test pass 3")]
    [InlineData("<dkim>pass</dkim><spf>fail", "<spf>pass", "192.0.2.1 a.test spf 3")]
    [InlineData("<dkim><domain>a.test</domain><result>pass</result></dkim>", "", "192.0.2.1  pass 3")]
    [InlineData(
        "<dkim><domain>a.test</domain><result>pass</result></dkim>",
        "<spf><result>pass</result></spf>",
        "192.0.2.1  pass 3")]
    public async Task An_irregular_dmarc_report_is_read(string regular, string irregular, string row)
    {
        Assert.Contains(regular, Dmarc(), StringComparison.Ordinal);

        var read = await ReadAsync(Message(Gzip(Dmarc().Replace(regular, irregular, StringComparison.Ordinal))));

        Assert.Equal([row], RowsOf(read));
        Assert.Equal(
            ("a.test", "Receiver", ""), (read.Reports[0].Domain, read.Reports[0].Reporter, read.Reports[0].Problem));
    }

    [Fact]
    public async Task The_packing_and_the_encoding_make_no_difference()
    {
        MimeMessage[] messages =
        [
            Message(Zip(Dmarc())), Message(Encoding.UTF8.GetBytes(Dmarc())),
            Message([.. Gzip(Dmarc()), .. "\r\n"u8], isWhole: true),
            Message(Gzip([0xFF, 0xFE, .. Encoding.Unicode.GetBytes(Dmarc())])),
            Message(Gzip(Encoding.Latin1.GetBytes(Dmarc().Replace("Receiver", "Empfänger", StringComparison.Ordinal)))),
        ];

        foreach (var message in messages)
        {
            Assert.Equal([Expected], RowsOf(await ReadAsync(message)));
        }
    }

    [Theory]
    [InlineData("<count>3", "<count>-3")]
    [InlineData("<count>3", "<count>99999999999999999999")]
    [InlineData("</row>", "")]
    [InlineData("</record>", "")]
    public async Task A_bad_row_is_skipped_and_counted(string good, string bad)
    {
        var read = await ReadAsync(Message(Gzip(Dmarc(Row.Replace(good, bad, StringComparison.Ordinal) + Row))));

        Assert.Equal([Expected], RowsOf(read));
        Assert.Equal("Rows that could not be read: 1.", read.Reports[0].Problem);
    }

    [Theory]
    [InlineData("invoice.pdf", false)]
    [InlineData("report.XML", true)]
    public async Task A_zipped_file_is_a_dropped_report_only_if_it_is_named_like_one(string name, bool isLoss)
    {
        Assert.Equal(isLoss, (await ReadAsync(Message(Zip("no report", name)))).HasLoss);
        Assert.Equal([Expected], RowsOf(await ReadAsync(Message(Zip(Dmarc(), name)))));
    }

    [Fact]
    public async Task A_deeply_nested_row_is_skipped()
    {
        var nested = string.Concat(Enumerable.Repeat("<a>", 20).Concat(Enumerable.Repeat("</a>", 20)));
        var deep = Row.Replace("<row>", nested + "<row>", StringComparison.Ordinal);

        Assert.Equal([Expected], RowsOf(await ReadAsync(Message(Gzip(Dmarc(deep + Row))))));
    }

    [Fact]
    public async Task A_file_that_is_no_usable_report_is_refused_with_the_reason()
    {
        (byte[] File, string Problem)[] cases =
        [
            (Gzip("unused"), "neither a DMARC nor a TLS report"),
            (Gzip(Dmarc().Replace("<feedback>", Doctype + "<feedback>", StringComparison.Ordinal)), "DTD"),
            (Gzip(new byte[ReportMessage.UnpackedOctetsMax + 1]), "too large"),
            (Zip(Dmarc())[..40], "cannot be unpacked"),
            (Gzip(Dmarc(domain: "")), "lacks its domain"),
            (Gzip(Tls() + new string(' ', 3_000_000)), "too large"),
            (Gzip(Tls()[..50]), "not valid JSON"),
        ];

        foreach (var (file, problem) in cases)
        {
            var read = await ReadAsync(Message(file));
            Assert.Contains(problem, read.Problem, StringComparison.Ordinal);
            Assert.Empty(read.Reports);
        }
    }

    [Theory]
    [InlineData("\"policy-string\"", "\"other\"", "a.test", "mx.a.test sts certificate-expired 2")]
    [InlineData("\"receiving-mx-hostname\"", "\"other\"", "a.test", " sts certificate-expired 2")]
    [InlineData("\"failure-details\"", "\"other\"", "a.test", " sts fail 2")]
    [InlineData(
        "\"failed-session-count\":2", "\"failed-session-count\":5", "a.test", "mx.a.test sts certificate-expired 2")]
    [InlineData("\"policy-domain\"", "\"other\"", "h.test", "mx.a.test sts certificate-expired 2")]
    public async Task An_irregular_tls_report_is_read(string regular, string irregular, string domain, string failure)
    {
        var read = await ReadAsync(Message(Gzip(Tls(Policy.Replace(regular, irregular, StringComparison.Ordinal)))));

        Assert.Equal([" sts pass 7", failure], RowsOf(read));
        Assert.Equal(domain, read.Reports[0].Domain);
    }

    [Theory]
    [InlineData("\nFeedback-Type: abuse\nVersion: 1", "message/rfc822", true)]
    [InlineData("\nFeedback-Type: abuse\nVersion: 0.1", "text/rfc822-headers", true)]
    [InlineData("\nFeedback-Type: abuse\nVersion: 1.0", "text/rfc822-header", true)]
    [InlineData("\nFeedback-Type: auth-failure", "message/rfc822", false)]
    [InlineData("Content-Transfer-Encoding: base64\n\nRmVlZGJhY2stVHlwZTogYWJ1c2U=", "message/rfc822", true)]
    [InlineData("Content-Transfer-Encoding: base64\n\nRmVlZGJhY2stVHlwZTogYXV0aC1mYWlsdXJl", "message/rfc822", false)]
    public async Task A_feedback_report_is_a_complaint_unless_its_type_says_otherwise(
        string report, string type, bool counts)
    {
        var read = await ReadAsync(ReportSamples.Complaint("f@r.test", "Message-ID: <1@a.test>", report, type));

        Assert.Equal(counts ? "1@a.test" : null, read.Complaint?.MessageId.Trim('<', '>'));
    }

    [Fact]
    public async Task A_message_that_hotmail_returns_as_an_attachment_is_a_complaint()
    {
        var read = await ReadAsync(
            "Content-Type: multipart/mixed; boundary=b\n\n--b\nContent-Type: message/rfc822\n\n"
            + "X-HmXmrOriginalRecipient: x@r.test\nMessage-ID: <1@a.test>\n\ntext\n--b--\n");

        Assert.NotNull(read.Complaint);
    }

    [Theory]
    [InlineData(6, 1000, 1000, "too early")]
    [InlineData(7, 1000, 980, "is safe")]
    [InlineData(7, 1000, 979, "only 97 %")]
    public void Reject_is_advised_only_if_the_mail_passes_at_each_proved_reporter(
        int days, int all, int passed, string text)
    {
        DmarcSum[] signers =
            [new("honest.test", all, passed), new("liar.test", 1_000_000, 1_000_000), new("", 9999, 0)];

        var (isSafe, advice) = RejectAdvice.Of(new([], [.. signers], days, [], [], []));

        Assert.Contains(text, advice, StringComparison.Ordinal);
        Assert.Equal(text == "is safe", isSafe);
    }

    [Theory]
    [InlineData("bills.test", 8, 1, true, false)]
    [InlineData("bills.test", 1, 200, false, false)]
    [InlineData("", 3, 1, false, false)]
    [InlineData("", 8, 10, true, false)]
    [InlineData("", 8, 1, true, true)]
    [InlineData("", 1, 200, false, true)]
    public void A_failing_source_is_named_and_a_steady_one_makes_reject_unsafe(
        string proved, int days, int perDay, bool changesAddress, bool isSafe)
    {
        var sums = new ReportSums([], [new("large.test", 48_000, 47_800), new("tiny.test", 1, 0)], 8, [], [], [])
        {
            Failures =
            [
                .. Enumerable.Range(1, days).Select(day =>
                    new FailureSum($"198.51.100.{(changesAddress ? day : 1)}", proved, "", $"{day}", perDay)),
            ],
        };

        var advice = RejectAdvice.Of(sums);

        Assert.Equal(isSafe, advice.IsSafe);
        Assert.Matches($"^[^%]*{proved}.* 198.51.100.1", advice.Text);
    }

    [Fact]
    public void A_tls_failure_has_our_address_unless_it_was_counted_without()
    {
        var session = new TlsSession("sts", "", "certificate-expired", "mx.a.test", "192.0.2.1", "192.0.2.9");

        var json = ReportFiles.Tls(
            new(default, "r@r.test", 1), [new(1, session.Write(), 1), new(2, "sts\t\tvalidation-failure\tmx\t::1", 1)]);

        Assert.StartsWith(
            "\"192.0.2.9\"", json.Split("\"sending-mta-ip\":").Skip(1).Single(), StringComparison.Ordinal);
    }

    [Fact]
    public void The_signature_of_a_tls_report_covers_its_two_fields()
    {
        var text = "From: r@r.test\r\nTLS-Report-Domain: a.test\r\nTLS-Report-Submitter: r.test\r\n\r\n"u8.ToArray();
        var key = SigningDomain.Key.Of(SigningKeys.Make("r.test", SigningKeys.Ed25519, default));

        var field = HeaderSignature.Write(MessageHeader.Read(text, isWhole: true)!, [], [key], "r.test", default);

        Assert.Matches("h=[^;]*tls-report-domain[^;]*tls-report-submitter", Encoding.ASCII.GetString(field));
    }

    private static IEnumerable<string> RowsOf(ReportMessage read) => Assert.Single(read.Reports).Rows
        .Select(row => FormattableString.Invariant($"{row.Source} {row.Name} {row.Outcome} {row.Total}"));

    private static async Task<ReportMessage> ReadAsync(MimeMessage message)
    {
        using (message)
        {
            return await ReadAsync(message.ToString());
        }
    }

    /// <summary>The message is in memory, so no store is read.</summary>
    private static async Task<ReportMessage> ReadAsync(string message) =>
        await ReportMessage.ReadAsync(null!, Encoding.Latin1.GetBytes(message.ReplaceLineEndings("\r\n")));
}
