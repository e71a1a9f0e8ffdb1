using System.Globalization;
using System.Text.Json;
using MailCluster.Actors.Feedback;
using MailCluster.Shared.Text;

namespace MailCluster.Messages.Reports;

/// <summary>Reads a TLS report (RFC 8460 §4.4). Real reports leave out members that the RFC requires.</summary>
internal static class TlsJson
{
    /// <summary>A file usually concerns one domain. Further ones than this are not read.</summary>
    private const int DomainsMax = 20;

    /// <summary>A parsed document can take twenty times the memory of its text.</summary>
    private const int LengthMax = 2 * 1024 * 1024;

    /// <param name="headerDomain">The value of TLS-Report-Domain, for policies that name no domain.</param>
    /// <returns>One report for each domain.</returns>
    /// <exception cref="FormatException">The text is no usable report. The message says why.</exception>
    public static ReceivedReport[] Read(string text, string headerDomain)
    {
        if (text.Length > LengthMax)
        {
            throw new FormatException("The TLS report is too large.");
        }

        try
        {
            using var json = JsonDocument.Parse(text);
            var root = json.RootElement;
            if (!DateTimeOffset.TryParse(
                TextOf(root, "date-range", "start-datetime"), CultureInfo.InvariantCulture,
                DateTimeStyles.AssumeUniversal, out var begins) || Items(root, "policies") is [])
            {
                throw new FormatException("The report lacks its period or its policies.");
            }

            var reports =
                from policy in Items(root, "policies")
                let named = TextOf(policy, "policy", "policy-domain")
                group RowsOf(policy) by DomainName.ToAscii(named.Length > 0 ? named : headerDomain) into domain
                select new ReceivedReport(
                    ReportKind.Tls, domain.Key, TextOf(root, "organization-name"), TextOf(root, "report-id"), begins,
                    [.. domain.SelectMany(static rows => rows ?? [])],
                    ReceivedReport.DescribeSkipped(domain.Count(static rows => rows is null)));
            return [.. reports.Take(DomainsMax)];
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            throw new FormatException("The report is not valid JSON.", e);
        }
    }

    /// <summary>The summary decides, because the details can be missing or add up to more.</summary>
    private static List<ReportRow>? RowsOf(JsonElement policy)
    {
        var type = TextOf(policy, "policy", "policy-type").ToLowerInvariant();
        var succeeded = NumberOf(policy, "summary", "total-successful-session-count");
        var failed = NumberOf(policy, "summary", "total-failure-session-count");
        if (succeeded is null && failed is null)
        {
            return null;
        }

        var (rows, left) = (new List<ReportRow> { new("", type, ReportRow.Pass, succeeded ?? 0) }, failed ?? 0);
        foreach (var detail in Items(policy, "failure-details"))
        {
            var result = TextOf(detail, "result-type").ToLowerInvariant();
            rows.Add(new(
                TextOf(detail, "receiving-mx-hostname"), type,
                result is "" or ReportRow.Pass or ReportRow.SpfOnly ? ReportRow.Fail : result,
                Math.Min(NumberOf(detail, "failed-session-count") ?? 0, left)));
            left -= rows[^1].Total;
        }

        rows.Add(new("", type, ReportRow.Fail, left));
        return rows.FindAll(static row => row.Total > 0);
    }

    private static JsonElement Find(JsonElement parent, string[] path) => path.Aggregate(parent, static (found, name) =>
        found.ValueKind == JsonValueKind.Object && found.TryGetProperty(name, out var member) ? member : default);

    private static JsonElement[] Items(JsonElement parent, params string[] path) =>
        Find(parent, path) is { ValueKind: JsonValueKind.Array } items
            ? [.. items.EnumerateArray().Take(ReceivedReport.RowsMax)] : [];

    private static string TextOf(JsonElement parent, params string[] path) =>
        Find(parent, path) is { ValueKind: JsonValueKind.String or JsonValueKind.Number } value
            ? ReceivedReport.Clean(value.ToString()) : "";

    private static long? NumberOf(JsonElement parent, params string[] path) =>
        long.TryParse(TextOf(parent, path), NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        && number <= ReceivedReport.TotalMax ? number : null;
}
