using System.Text.Json.Nodes;
using System.Xml.Linq;
using MailCluster.Actors.Feedback;
using MailCluster.Remote.Feedback;
using MailCluster.Remote.SenderChecks;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Outbound.Feedback;

namespace MailCluster.Admin.Outbound.Feedback;

/// <summary>Names one report that this host sends.</summary>
/// <param name="From">The report's author, whose domain is the submitter.</param>
/// <param name="Part">Tells apart the reports of one day. A retry has the same value.</param>
internal sealed record ReportLabel(OwedReport Owed, string From, long Part)
{
    public string Submitter => DomainName.ToAscii(From[(From.LastIndexOf('@') + 1)..]);

    public string Id => FormattableString.Invariant($"{Begins:yyyy-MM-dd}.{Part:x}@{Submitter}");

    public DateTimeOffset Begins => DateTimeOffset.UnixEpoch.AddDays(Owed.Day);

    public DateTimeOffset Ends => Begins.AddDays(1).AddSeconds(-1);

    /// <summary>As in RFC 9990 §3.5.2 and RFC 8460 §5.1.</summary>
    public string FileName => FormattableString.Invariant(
        $"{Submitter}!{Owed.Domain}!{Begins.ToUnixTimeSeconds()}!{Ends.ToUnixTimeSeconds()}!{Part:x}.")
        + (Owed.Kind == ReportKind.Tls ? "json.gz" : "xml.gz");
}

/// <summary>Writes the files of DMARC aggregate reports and TLS reports. Neither names a recipient.</summary>
internal static class ReportFiles
{
    private static readonly XNamespace s_dmarc = "urn:ietf:params:xml:ns:dmarc-2.0";

    /// <summary>Writes the form of RFC 9990.</summary>
    public static string Dmarc(ReportLabel label, DmarcRecord record, IEnumerable<ReportCount> counts) =>
        "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n" + Element(
            "feedback", Element("version", "1.0"),
            Element(
                "report_metadata", Element("org_name", label.Submitter), Element("email", label.From),
                Element("report_id", label.Id),
                Element(
                    "date_range", Element("begin", label.Begins.ToUnixTimeSeconds()),
                    Element("end", label.Ends.ToUnixTimeSeconds())),
                Element("generator", "MailCluster")),
            Element(
                "policy_published", Element("domain", label.Owed.Domain),
                Element("p", DmarcFacts.WordOf(record.Policy)),
                Element("sp", DmarcFacts.WordOf(record.Existing ?? record.Policy)),
                record.Missing is { } missing ? Element("np", DmarcFacts.WordOf(missing)) : null,
                Element("adkim", record.IsDkimStrict ? "s" : "r"), Element("aspf", record.IsSpfStrict ? "s" : "r"),
                Element("discovery_method", "treewalk"), Element("testing", record.IsTest ? "y" : "n")),
            counts.Select(static count => Record(DmarcFacts.Read(count.Facts), count.Total)));

    /// <summary>Writes the form of RFC 8460 §4.4.</summary>
    public static string Tls(ReportLabel label, IEnumerable<ReportCount> counts) => new JsonObject
    {
        ["organization-name"] = label.Submitter,
        ["date-range"] = new JsonObject
        {
            ["start-datetime"] = label.Begins.UtcDateTime, ["end-datetime"] = label.Ends.UtcDateTime,
        },
        ["contact-info"] = label.From,
        ["report-id"] = label.Id,
        ["policies"] = ArrayOf(counts.Select(static count => (Session: TlsSession.Read(count.Facts), count.Total))
            .GroupBy(static row => (row.Session.Type, row.Session.Lines)).Select(rows => Policy(label, [.. rows]))),
    }.ToJsonString();

    private static XElement Record(DmarcFacts facts, long messages) => Element(
        "record",
        Element(
            "row", Element("source_ip", facts.Source), Element("count", messages),
            Element(
                "policy_evaluated", Element("disposition", facts.Disposition),
                Element("dkim", facts.IsDkimAligned ? "pass" : "fail"),
                Element("spf", facts.IsSpfAligned ? "pass" : "fail"),
                facts.Reason is "" ? null : Element("reason", Element("type", facts.Reason)))),
        Element("identifiers", Element("header_from", facts.Author), Element("envelope_from", facts.Sender)),
        Element(
            "auth_results",
            facts.Signatures.Select(static one => one.Split(' ')).Select(static one =>
                Element("dkim", Element("domain", one[0]), Element("selector", one[1]), Element("result", one[2]))),
            Element("spf", Element("domain", facts.Sender), Element("scope", "mfrom"), Element("result", facts.Spf))));

    private static XElement Element(string name, params object?[] content) => new(s_dmarc + name, content);

    private static JsonArray ArrayOf(IEnumerable<JsonNode> items) => new([.. items]);

    private static JsonObject Policy(ReportLabel label, List<(TlsSession Session, long Total)> rows)
    {
        var lines = rows[0].Session.Lines.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        var failures = rows.FindAll(static row => row.Session.Failure.Length > 0);
        var failed = failures.Sum(static row => row.Total);
        return new()
        {
            ["policy"] = new JsonObject
            {
                ["policy-type"] = rows[0].Session.Type,
                ["policy-string"] = ArrayOf(lines.Select(static line => (JsonNode)line)),
                ["policy-domain"] = label.Owed.Domain,
                ["mx-host"] = ArrayOf(lines.Where(static line => line.StartsWith("mx: ", StringComparison.Ordinal))
                    .Select(static line => (JsonNode)line[4..])),
            },
            ["summary"] = new JsonObject
            {
                ["total-successful-session-count"] = rows.Sum(static row => row.Total) - failed,
                ["total-failure-session-count"] = failed,
            },
            ["failure-details"] = ArrayOf(failures.Select(static row => Failure(row.Session, row.Total))),
        };
    }

    private static JsonObject Failure(TlsSession session, long total)
    {
        var details = new JsonObject
        {
            ["result-type"] = session.Failure,
            ["receiving-mx-hostname"] = session.Host,
            ["receiving-ip"] = session.Address,
            ["failed-session-count"] = total,
        };
        if (session.Source.Length > 0)
        {
            details["sending-mta-ip"] = session.Source;
        }

        return details;
    }
}
