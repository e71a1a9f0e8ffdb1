using System.IO.Compression;
using System.Text;
using MimeKit;

namespace MailCluster.Frontend.Tests.Outbound.Feedback;

/// <summary>Builds reports in the forms that real senders use.</summary>
internal static class ReportSamples
{
    public const string Row =
        """
        <record><row><source_ip>192.0.2.1</source_ip><count>3</count>
        <policy_evaluated><disposition>none</disposition><dkim>pass</dkim><spf>fail</spf></policy_evaluated></row>
        <identifiers><header_from>a.test</header_from></identifiers>
        <auth_results><dkim><domain>a.test</domain><result>pass</result></dkim></auth_results></record>
        """;

    public const string Policy =
        """
        {"policy":{"policy-type":"sts","policy-string":["version: STSv1"],"policy-domain":"a.test"},
         "summary":{"total-successful-session-count":7,"total-failure-session-count":2},
         "failure-details":[{"result-type":"certificate-expired","receiving-mx-hostname":"mx.a.test",
           "failed-session-count":2}]}
        """;

    public static string Dmarc(string rows = Row, string domain = "a.test", long begins = 1_700_000_000) =>
        FormattableString.Invariant($"""
            <?xml version="1.0" encoding="UTF-8"?>
            <feedback><version>1.0</version><report_metadata><org_name>Receiver</org_name><email>r@r.test</email>
            <report_id>{begins}</report_id><date_range><begin>{begins}</begin><end>{begins + 86_399}</end></date_range>
            </report_metadata><policy_published><domain>{domain}</domain><p>none</p><pct>100</pct></policy_published>
            {rows}</feedback>
            """);

    public static string Tls(string policy = Policy) =>
        $$"""
        {"organization-name":"Sender","report-id":"1","policies":[{{policy}}],
         "date-range":{"start-datetime":"2023-11-14T00:00:00Z","end-datetime":"2023-11-14T23:59:59Z"} }
        """;

    public static byte[] Gzip(string text) => Gzip(Encoding.UTF8.GetBytes(text));

    public static byte[] Gzip(byte[] content)
    {
        using var packed = new MemoryStream();
        using (var packing = new GZipStream(packed, CompressionLevel.Fastest))
        {
            packing.Write(content);
        }

        return packed.ToArray();
    }

    public static byte[] Zip(string text, string name = "report.xml")
    {
        using var packed = new MemoryStream();
        using (var archive = new ZipArchive(packed, ZipArchiveMode.Create))
        {
            using var writer = new StreamWriter(archive.CreateEntry(name).Open());
            writer.Write(text);
        }

        return packed.ToArray();
    }

    /// <param name="isWhole">The file is the message's only part.</param>
    public static MimeMessage Message(byte[] file, string from = "r@r.test", bool isWhole = false)
    {
        var part = new MimePart("application", "octet-stream")
        {
            Content = new MimeContent(new MemoryStream(file)), ContentTransferEncoding = ContentEncoding.Base64,
        };
        var body = isWhole ? (MimeEntity)part : new Multipart { new TextPart { Text = "A report." }, part };
        return new([MailboxAddress.Parse(from)], [], "Report", body)
        {
            Headers = { { "TLS-Report-Domain", "h.test" } },
        };
    }

    public static string Complaint(string from, string original, string feedback, string type = "message/rfc822") =>
        $"""
        From: {from}
        Subject: abuse
        MIME-Version: 1.0
        Content-Type: multipart/report; report-type=feedback-report; boundary=b

        --b

        A complaint.
        --b
        Content-Type: message/feedback-report
        {feedback}

        --b
        Content-Type: {type}

        {original}
        --b--

        """;
}
