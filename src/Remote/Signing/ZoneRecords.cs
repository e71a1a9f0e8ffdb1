namespace MailCluster.Remote.Signing;

/// <summary>Presents a domain's DNS records by purpose and in zone file syntax.</summary>
internal static class ZoneRecords
{
    /// <summary>The longest string in a TXT record (RFC 1035 §3.3). Receivers join the strings of a record.</summary>
    private const int StringLengthMax = 255;

    /// <summary>Mail is delivered without MTA-STS, TLS reports and the records for mail clients.</summary>
    public static bool IsOptional(this PublishedRecord record) =>
        (record.Type is "SRV" or "CNAME" && !record.IsDkim()) || record.IsMtaSts()
        || record.Name.StartsWith("_smtp._tls.", StringComparison.Ordinal);

    public static bool IsMtaSts(this PublishedRecord record) =>
        record.Name.StartsWith("_mta-sts.", StringComparison.Ordinal);

    public static string Purpose(this PublishedRecord record) => (record.Type, record.Name.Split('.')[0]) switch
    {
        ("MX", _) => RecordPurpose.Mx,
        _ when record.IsDkim() => RecordPurpose.Dkim,
        ("TXT", "_dmarc") => RecordPurpose.Dmarc,
        ("TXT", "_mta-sts") => RecordPurpose.MtaSts,
        ("TXT", "_smtp") => RecordPurpose.TlsReports,
        ("TXT", _) => RecordPurpose.Spf,
        (_, "mta-sts") => RecordPurpose.MtaStsPolicy,
        (_, "autoconfig") => RecordPurpose.ThunderbirdSetup,
        (_, "autodiscover" or "_autodiscover") => RecordPurpose.OutlookSetup,
        (_, "_imap" or "_imaps") => RecordPurpose.ImapSetup,
        (_, "_pop3" or "_pop3s") => RecordPurpose.Pop3Setup,
        (_, "_caldavs") => RecordPurpose.CalendarSetup,
        (_, "_carddavs") => RecordPurpose.ContactsSetup,
        (_, "_jmap") => RecordPurpose.JmapSetup,
        _ => RecordPurpose.SmtpSetup,
    };

    /// <summary>Writes the records for the import of a DNS provider (RFC 1035 §5.1; $TTL is RFC 2308 §4).</summary>
    public static string ToZoneFile(IEnumerable<PublishedRecord> records)
    {
        List<string> lines = ["; Add these records to the domain's zone. They are not a whole zone.", "$TTL 3600"];
        foreach (var record in records.OrderBy(IsOptional))
        {
            lines.Add($"\n; {record.Purpose()} ({(record.IsOptional() ? "optional" : "required")})");
            if (WhyNotToImport(record) is { } advice)
            {
                lines.AddRange($"; {advice}", $"; {record.ToZoneLines()}");
                continue;
            }

            lines.AddRange(record.State == RecordState.Different ? ["; Replace the record that is published."] : []);
            lines.Add(record.ToZoneLines());
        }

        return string.Join('\n', lines) + "\n";
    }

    /// <summary>The wanted record in zone file syntax; one line for each MX host.</summary>
    public static string ToZoneLines(this PublishedRecord record) => record.Type == "TXT"
        ? $"{record.Name}. IN TXT "
            + string.Join(' ', StringsOf(record.Wanted).Select(Quoted))
        : string.Join('\n', record.Wanted.Split(" | ").Select(value => $"{record.Name}. IN {record.Type} {value}"));

    public static IEnumerable<string> StringsOf(string text) =>
        text.Chunk(StringLengthMax).Select(static part => new string(part));

    private static bool IsDkim(this PublishedRecord record) =>
        record.Name.Contains("._domainkey.", StringComparison.Ordinal);

    /// <summary>An SPF value has terms of the present record, which can be any text (RFC 1035 §5.1).</summary>
    private static string Quoted(string text)
    {
        var escaped = text.Replace(@"\", @"\\", StringComparison.Ordinal)
            .Replace("\"", "\\\"", StringComparison.Ordinal);
        return $"\"{escaped}\"";
    }

    /// <summary>
    /// A second SPF or DMARC record voids the first (RFC 7208 §4.5, RFC 7489 §6.6.3), and a CNAME cannot stand beside
    /// an address. An import adds records, and does not replace them.
    /// </summary>
    private static string? WhyNotToImport(PublishedRecord record) => (record.State, record.Purpose()) switch
    {
        (RecordState.Right, _) when record.IsOwnersValue => "Keep the published record:",
        (RecordState.Right, _) when record.Type is "TXT" or "CNAME" && record.Found != record.Wanted =>
            "Keep the published record, which is as good as:",
        (RecordState.Different, RecordPurpose.Spf) =>
            "Keep a single SPF record: replace the published one with this, by hand:",
        (RecordState.Unknown, RecordPurpose.Spf or RecordPurpose.Dmarc) =>
            "The DNS lookup failed. Add this only if there is no such record:",
        _ => null,
    };
}
