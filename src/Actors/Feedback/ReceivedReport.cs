using System.Collections.Immutable;
using MailCluster.Shared.Text;

namespace MailCluster.Actors.Feedback;

/// <summary>The numbers are stored.</summary>
internal enum ReportKind
{
    Unreadable = 0,
    Dmarc = 1,
    Tls = 2,
}

/// <summary>The messages or TLS sessions of a report that have the same source and result.</summary>
/// <param name="Source">The sender's IP address for DMARC, and the MX host for TLS. It may be empty.</param>
/// <param name="Name">The domain that SPF or DKIM has proved for DMARC, and the type of policy for TLS.</param>
/// <param name="Outcome">One of the constants, or a result type of RFC 8460 §4.3.</param>
internal sealed record ReportRow(string Source, string Name, string Outcome, long Total)
{
    /// <summary>DMARC has passed by DKIM, or a TLS session has succeeded.</summary>
    public const string Pass = "pass";

    /// <summary>DMARC has passed by SPF alone, which forwarding breaks.</summary>
    public const string SpfOnly = "spf";

    public const string Fail = "fail";
}

/// <summary>A parsed DMARC aggregate report or TLS report for one domain. All texts are untrusted.</summary>
/// <param name="Problem">What could not be read, or empty.</param>
internal sealed record ReceivedReport(
    ReportKind Kind, string Domain, string Reporter, string Id, DateTimeOffset Begins, ImmutableArray<ReportRow> Rows,
    string Problem = "")
{
    /// <summary>A greater count in one row is taken for an error.</summary>
    public const long TotalMax = 1_000_000_000;

    /// <summary>Further rows of a file are not read.</summary>
    public const int RowsMax = 50_000;

    /// <summary>This is the note of a DMARC report that was dropped.</summary>
    public bool IsLost { get; init; }

    /// <summary>Makes a text from a report safe to store and to show on one line.</summary>
    public static string Clean(string? text) => UntrustedText.OneLine(text?.Trim() ?? "", octetsMax: 255).Trim();

    public static string DescribeSkipped(int rows) =>
        rows == 0 ? "" : FormattableString.Invariant($"Rows that could not be read: {rows}.");
}
