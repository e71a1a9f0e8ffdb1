using MailCluster.Remote.Signing;

namespace MailCluster.Frontend.Commands;

/// <summary>How init and doctor present a domain's DNS records.</summary>
internal static class ZoneRecords
{
    /// <summary>The longest string in a TXT record (RFC 1035 §3.3). Receivers join the strings of a record.</summary>
    private const int StringLengthMax = 255;

    /// <summary>Mail is delivered without MTA-STS, TLS reports and the records for mail clients.</summary>
    public static bool IsOptional(this PublishedRecord record) =>
        record.Type is "SRV" or "CNAME" || record.IsMtaSts()
        || record.Name.StartsWith("_smtp._tls.", StringComparison.Ordinal);

    public static bool IsMtaSts(this PublishedRecord record) =>
        record.Name.StartsWith("_mta-sts.", StringComparison.Ordinal);

    /// <summary>The wanted record in zone file syntax; one line for each MX host.</summary>
    public static string ToZoneLines(this PublishedRecord record) => record.Type == "TXT"
        ? $"{record.Name}. IN TXT "
            + string.Join(' ', record.Wanted.Chunk(StringLengthMax).Select(static part => $"\"{new string(part)}\""))
        : string.Join('\n', record.Wanted.Split(" | ").Select(value => $"{record.Name}. IN {record.Type} {value}"));
}
