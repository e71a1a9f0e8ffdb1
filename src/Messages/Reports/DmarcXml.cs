using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using System.Xml;
using System.Xml.Linq;
using MailCluster.Actors.Feedback;
using MailCluster.Shared.Text;

namespace MailCluster.Messages.Reports;

/// <summary>
/// Reads a DMARC aggregate report (RFC 7489 Appendix C, RFC 9990). Many real reports are not well-formed, so each
/// section is parsed alone, and one that fails is skipped. Names are compared without prefix and letter case.
/// </summary>
internal static partial class DmarcXml
{
    /// <summary>A row takes less than a kilobyte. The limit also bounds how deeply elements nest.</summary>
    private const int SectionLengthMax = 32 * 1024;

    /// <summary>The time to load an element grows with the square of its depth.</summary>
    private const int DepthMax = 16;

    private static readonly XmlReaderSettings Settings =
        new() { DtdProcessing = DtdProcessing.Prohibit, CheckCharacters = false };

    [GeneratedRegex(@"<(?:[\w.-]{1,40}:)?feedback[\s>]", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    public static partial Regex Root { get; }

    [GeneratedRegex(@"<(/?)(?:[\w.-]{1,40}:)?([A-Za-z_][\w.-]{0,80})(?:\s[^<>]{0,1000}?)?(/?)>")]
    private static partial Regex Tag { get; }

    /// <summary>A "less than" that begins no tag, or an ampersand that begins none of XML's own references.</summary>
    [GeneratedRegex(@"<(?!!--|!\[CDATA\[|/?[A-Za-z_][\w.-]{0,80}/?>)|&(?!(?:amp|lt|gt|quot|apos|#\w{1,8});)")]
    private static partial Regex Unescaped { get; }

    /// <exception cref="FormatException">The text is no usable report. The message says why.</exception>
    public static ReceivedReport Read(string text)
    {
        if (text.Contains("<!DOCTYPE", StringComparison.OrdinalIgnoreCase))
        {
            throw new FormatException("The report has a DTD, which is not allowed.");
        }

        text = Tag.Replace(text, "<$1$2$3>");
        var about = Sections(text, "report_metadata").FirstOrDefault();
        var domain = ValueOf(Sections(text, "policy_published").FirstOrDefault(), "domain");
        if (domain.Length == 0 || !TryTime(ValueOf(about, "date_range", "begin"), out var begins))
        {
            throw new FormatException("The report lacks its domain or its period.");
        }

        var rows = Sections(text, "record").Take(ReceivedReport.RowsMax + 1).Select(RowOf).ToList();
        var reporter = ValueOf(about, "org_name") is [_, ..] name ? name : ValueOf(about, "email");
        return new(
            ReportKind.Dmarc, domain, reporter, ValueOf(about, "report_id"), begins, [.. rows.OfType<ReportRow>()],
            rows.Count > ReceivedReport.RowsMax ? "The report has too many rows, and only the first were read."
            : !text.Contains("</feedback>", StringComparison.OrdinalIgnoreCase) ? "The report is cut off."
            : ReceivedReport.DescribeSkipped(rows.Count(static row => row is null)));
    }

    private static bool TryTime(string text, out DateTimeOffset time)
    {
        var isValid = long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var seconds)
            && seconds < uint.MaxValue;
        time = DateTimeOffset.FromUnixTimeSeconds(isValid ? seconds : 0);
        return isValid;
    }

    private static ReportRow? RowOf(XElement? record)
    {
        if (!long.TryParse(ValueOf(record, "row", "count"), NumberStyles.None, CultureInfo.InvariantCulture, out var n)
            || n > ReceivedReport.TotalMax
            || Find(record, "row", "policy_evaluated").FirstOrDefault() is not { } result)
        {
            return null;
        }

        var proved = Find(record, "auth_results", "dkim").Concat(Find(record, "auth_results", "spf"))
            .Where(static check => Passes(check, "result")).Select(static check => ValueOf(check, "domain"));
        return new(
            IPAddress.TryParse(ValueOf(record, "row", "source_ip"), out var source) ? source.ToString() : "",
            DomainName.ToAscii(proved.FirstOrDefault(static name => name.Length > 0) ?? ""),
            Passes(result, "dkim") ? ReportRow.Pass : Passes(result, "spf") ? ReportRow.SpfOnly : ReportRow.Fail, n);
    }

    private static bool Passes(XElement parent, string name) =>
        ValueOf(parent, name).Equals("pass", StringComparison.OrdinalIgnoreCase);

    private static string ValueOf(XElement? parent, params string[] path) =>
        ReceivedReport.Clean(Find(parent, path).FirstOrDefault()?.Value);

    private static IEnumerable<XElement> Find(XElement? parent, params string[] path) => path.Aggregate(
        (IEnumerable<XElement>)(parent is null ? [] : [parent]),
        static (found, name) =>
            found.Elements().Where(child => child.Name.LocalName.Equals(name, StringComparison.OrdinalIgnoreCase)));

    /// <summary>Returns each element with this name, or null for one that cannot be parsed.</summary>
    private static IEnumerable<XElement?> Sections(string text, string name)
    {
        var (open, close) = ($"<{name}>", $"</{name}>");
        for (var at = text.IndexOf(open, StringComparison.OrdinalIgnoreCase); at >= 0;)
        {
            var next = text.IndexOf(open, at + 1, StringComparison.OrdinalIgnoreCase);
            var room = Math.Min((next < 0 ? text.Length : next) - at, SectionLengthMax);
            var end = text.IndexOf(close, at, room, StringComparison.OrdinalIgnoreCase);
            yield return end < 0 ? null : Parse(text[at..(end + close.Length)]);
            at = next;
        }
    }

    private static XElement? Parse(string section)
    {
        try
        {
            section = Unescaped.Replace(section, static found => found.Value == "<" ? "&lt;" : "&amp;");
            using var scout = XmlReader.Create(new StringReader(section), Settings);
            while (scout.Read())
            {
                if (scout.Depth > DepthMax)
                {
                    return null;
                }
            }

            using var reader = XmlReader.Create(new StringReader(section), Settings);
            return XElement.Load(reader);
        }
        catch (XmlException)
        {
            return null;
        }
    }
}
