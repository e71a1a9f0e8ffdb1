using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Feedback;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Feedback;

/// <param name="Signer">The domain that is proved to have sent the report, or empty.</param>
internal sealed record StoredReport(
    ReportKind Kind, DateTimeOffset Received, DateTimeOffset Begins, string Reporter, string Signer, string Problem);

/// <summary>The messages that one group of DMARC rows counts.</summary>
/// <param name="Key">What the rows have in common: the number of their day since 1970, or their signer.</param>
internal sealed record DmarcSum(string Key, long Messages, long Passed);

/// <param name="Name">The domain that SPF or DKIM has proved, or empty.</param>
internal sealed record SourceSum(string Source, string Name, long Messages, long Passed, long PassedByDkim);

/// <summary>The totals of one domain's reports for a period.</summary>
/// <param name="Signers">Unproved reports are under the empty key.</param>
internal sealed record ReportSums(
    ImmutableArray<DmarcSum> Days, ImmutableArray<DmarcSum> Signers, long ProvedDays, ImmutableArray<SourceSum> Sources,
    ImmutableArray<ReportRow> Tls, ImmutableArray<StoredReport> Newest);

/// <summary>
/// Stores the DMARC and TLS reports about hosted domains. Anybody can send one, so each sender has limits of its own,
/// and all unproved senders share one.
/// </summary>
internal sealed class ReportStore(ISqlEngine engine)
{
    public const int SourcesMax = 500;

    /// <summary>The limits of a domain in 24 hours. One sender can use a fifth of each.</summary>
    private const int ReportsPerDayMax = 1000;

    private const int RowsPerDayMax = 5000;
    private const int SenderShare = 5;
    private const int NewestMax = 50;

    private const string Room =
        "SELECT count(*), CAST(coalesce(sum(row_count), 0) AS bigint), "
        + "CAST(coalesce(sum(CASE WHEN '.' || signer LIKE $3 THEN 1 END), 0) AS bigint), "
        + "CAST(coalesce(sum(CASE WHEN '.' || signer LIKE $3 THEN row_count END), 0) AS bigint) "
        + "FROM received_report WHERE domain = $1 AND received > $2";

    private const string Add =
        "INSERT INTO received_report (domain, id, kind, received, begins, reporter, signer, row_count, problem) "
        + "SELECT id, $2, $3, $4, $5, $6, $7, $8, $9 FROM domain WHERE id = $1 ON CONFLICT DO NOTHING";

    private const string Rows =
        " FROM received_report p JOIN report_row r ON r.domain = p.domain AND r.report = p.id "
        + "WHERE p.domain = $1 AND p.begins >= $2 AND p.kind = ";

    private const string Sums =
        ", CAST(sum(total) AS bigint), CAST(sum(CASE WHEN result = 'fail' THEN 0 ELSE total END) AS bigint)";

    private const string ByDkim = ", CAST(sum(CASE WHEN result = 'pass' THEN total ELSE 0 END) AS bigint)";

    private const string Day = "CAST(p.begins / 86400000 AS text)";

    public static long HashOf(params string[] keys) =>
        BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', keys))));

    /// <returns>False if the report is a repeat or above the limits.</returns>
    public Task<bool> AddAsync(
        DomainId domain, ReceivedReport report, string signer, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var begins = Math.Min(report.Begins.ToUnixTimeMilliseconds(), now.ToUnixTimeMilliseconds());
        var period = FormattableString.Invariant($"{report.Kind} {report.Begins:s}");
        var id = HashOf(period, signer, report.Reporter, report.Id);
        var merged = Merge(report.Rows);
        return engine.WriteAsync(
            async session =>
            {
                var room = (await session.ListAsync(
                    Room, RoomOf, domain.Value, now.AddDays(-1).ToUnixTimeMilliseconds(), RelativesOf(signer))
                    .ConfigureAwait(false))[0];
                var rows = Shorten(merged, room.Rows);
                if (room.Reports <= 0 || await session.RunAsync(
                    Add, domain.Value, id, (long)report.Kind, now.ToUnixTimeMilliseconds(), begins, report.Reporter,
                    signer, (long)rows.Length, report.Problem).ConfigureAwait(false) == 0)
                {
                    return false;
                }

                await session.InsertAsync("report_row",
                [
                    new("domain", Array.ConvertAll(rows, _ => domain.Value)),
                    new("report", Array.ConvertAll(rows, _ => id)),
                    new("number", rows.Select(static (_, number) => (long)number).ToArray()),
                    new("source", Array.ConvertAll(rows, static row => row.Source)),
                    new("name", Array.ConvertAll(rows, static row => row.Name)),
                    new("result", Array.ConvertAll(rows, static row => row.Outcome)),
                    new("total", Array.ConvertAll(rows, static row => row.Total)),
                ]).ConfigureAwait(false);
                return true;
            },
            cancellationToken);
    }

    public ValueTask<ReportSums> SumAsync(DomainId domain, DateTimeOffset since, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session =>
            {
                object[] values = [domain.Value, since.ToUnixTimeMilliseconds()];
                return new ReportSums(
                    await session.ListAsync($"SELECT {Day}{Sums}{Rows}1 GROUP BY 1", SumOf, values)
                        .ConfigureAwait(false),
                    await session.ListAsync($"SELECT signer{Sums}{Rows}1 GROUP BY 1", SumOf, values)
                        .ConfigureAwait(false),
                    await session.NumberAsync($"SELECT count(DISTINCT {Day}){Rows}1 AND signer <> ''", values)
                        .ConfigureAwait(false) ?? 0,
                    await session.ListAsync(
                        $"SELECT source, name{Sums}{ByDkim}{Rows}1 GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT $3",
                        static row =>
                            new SourceSum(row.Text(0), row.Text(1), row.Number(2), row.Number(3), row.Number(4)),
                        [.. values, (long)SourcesMax]).ConfigureAwait(false),
                    await session.ListAsync(
                        $"SELECT source, name, result, CAST(sum(total) AS bigint){Rows}2 GROUP BY 1, 2, 3 "
                        + "ORDER BY 4 DESC, 1, 2, 3 LIMIT $3",
                        static row => new ReportRow(row.Text(0), row.Text(1), row.Text(2), row.Number(3)),
                        [.. values, (long)SourcesMax]).ConfigureAwait(false),
                    await session.ListAsync(
                        "SELECT kind, received, begins, reporter, signer, problem FROM received_report "
                        + "WHERE domain = $1 ORDER BY received DESC LIMIT $2",
                        static row => new StoredReport(
                            (ReportKind)row.Number(0), row.Time(1), row.Time(2), row.Text(3), row.Text(4), row.Text(5)),
                        domain.Value, (long)NewestMax).ConfigureAwait(false));
            },
            cancellationToken);

    /// <summary>Deletes some of the reports that arrived before a time.</summary>
    /// <returns>True if there may be more.</returns>
    public async Task<bool> ExpireAsync(DateTimeOffset before, CancellationToken cancellationToken)
    {
        var expired = await engine.ReadAsync(
            session => session.ListAsync(
                "SELECT domain, id FROM received_report WHERE received < $1 ORDER BY received LIMIT 20",
                static row => (object[])[row.Number(0), row.Number(1)], before.ToUnixTimeMilliseconds()),
            cancellationToken).ConfigureAwait(false);
        return !expired.IsEmpty && await engine.WriteAsync(
            async session =>
            {
                foreach (var key in expired)
                {
                    await session.RunAsync("DELETE FROM report_row WHERE domain = $1 AND report = $2", key)
                        .ConfigureAwait(false);
                    await session.RunAsync("DELETE FROM received_report WHERE domain = $1 AND id = $2", key)
                        .ConfigureAwait(false);
                }

                return true;
            },
            cancellationToken).ConfigureAwait(false);
    }

    /// <summary>One DKIM key proves any subdomain, so signers with the same last two labels share their room.</summary>
    private static string RelativesOf(string signer) => "%." + string.Join('.', signer.Split('.').TakeLast(2));

    private static (long Reports, int Rows) RoomOf(ISqlRow used) => (
        Math.Min(ReportsPerDayMax - used.Number(0), (ReportsPerDayMax / SenderShare) - used.Number(2)),
        (int)Math.Max(Math.Min(RowsPerDayMax - used.Number(1), (RowsPerDayMax / SenderShare) - used.Number(3)), 0));

    private static DmarcSum SumOf(ISqlRow row) => new(row.Text(0), row.Number(1), row.Number(2));

    private static ReportRow[] Merge(IEnumerable<ReportRow> rows) =>
    [
        .. rows.GroupBy(static row => row with { Total = 0 })
            .Select(static same => same.Key with { Total = same.Sum(static row => row.Total) })
            .Where(static row => row.Total > 0).OrderByDescending(static row => row.Total),
    ];

    /// <summary>Keeps the largest rows, and sums up the others without a source, so the totals stay right.</summary>
    private static ReportRow[] Shorten(ReportRow[] rows, int room) => rows.Length <= room ? rows :
    [
        .. rows[..room],
        .. Merge(rows[room..].Select(static row => new ReportRow(
            "", "", row.Outcome is ReportRow.Pass or ReportRow.SpfOnly ? row.Outcome : ReportRow.Fail, row.Total))),
    ];
}
