using System.Buffers.Binary;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Actors.Feedback;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Accounts.References;

namespace MailCluster.Storage.Stores.Outbound.Feedback;

/// <param name="Signer">The domain that is proved to have sent the report, or empty.</param>
internal sealed record StoredReport(
    ReportKind Kind, DateTimeOffset Received, DateTimeOffset Begins, string Reporter, string Signer, string Problem);

/// <summary>The messages that one group of DMARC rows counts.</summary>
/// <param name="Key">What the rows have in common: the number of their day since 1970, or their signer.</param>
internal sealed record DmarcSum(string Key, long Messages, long Passed);

/// <param name="Name">The domain that SPF or DKIM has proved, or empty.</param>
internal sealed record SourceSum(string Source, string Name, long Messages, long Passed, long PassedByDkim);

/// <summary>The messages of one source that have failed on one day, according to proved reporters.</summary>
/// <param name="Name">The domain that SPF or DKIM has proved, or empty.</param>
/// <param name="Subdomain">The name that the reports are about, or empty for the domain itself.</param>
internal sealed record FailureSum(string Source, string Name, string Subdomain, string Day, long Messages);

/// <summary>The totals of one domain's reports for a period.</summary>
/// <param name="Signers">Unproved reports are under the empty key.</param>
/// <param name="ProvedDays">The days with proved reports about the domain itself.</param>
internal sealed record ReportSums(
    ImmutableArray<DmarcSum> Days, ImmutableArray<DmarcSum> Signers, long ProvedDays, ImmutableArray<SourceSum> Sources,
    ImmutableArray<ReportRow> Tls, ImmutableArray<StoredReport> Newest)
{
    /// <summary>The largest first, and at most <see cref="ReportStore.FailuresMax"/>.</summary>
    public ImmutableArray<FailureSum> Failures { get; init; } = [];

    /// <summary>Some of the proved senders whose DMARC reports were dropped, or read only in part.</summary>
    public ImmutableArray<string> LostSigners { get; init; } = [];
}

/// <summary>
/// Stores the DMARC and TLS reports about hosted domains. Anybody can send one, so each sender has limits of its own,
/// and all unproved senders share one.
/// </summary>
internal sealed class ReportStore(ISqlEngine engine)
{
    public const int SourcesMax = 500;
    public const int FailuresMax = 20_000;

    /// <summary>The limits of a domain in 24 hours. One sender can use a fifth. Notes are counted apart.</summary>
    private const int ReportsPerDayMax = 1000;

    private const int RowsPerDayMax = 5000;
    private const int SenderShare = 5;
    private const int NewestMax = 50;

    private const string Room =
        "SELECT count(*), CAST(coalesce(sum(row_count), 0) AS bigint), "
        + "CAST(coalesce(sum(CASE WHEN '.' || signer LIKE $3 THEN 1 END), 0) AS bigint), "
        + "CAST(coalesce(sum(CASE WHEN '.' || signer LIKE $3 THEN row_count END), 0) AS bigint) "
        + "FROM received_report WHERE domain = $1 AND received > $2 AND kind = ANY ($4)";

    private const string Add =
        "INSERT INTO received_report (domain, id, kind, received, begins, reporter, signer, row_count, problem, "
        + "hosted_name, subdomain, is_lost) SELECT id, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12 FROM domain "
        + "WHERE id = $1 ON CONFLICT DO NOTHING";

    /// <summary>
    /// Reports belong to the name $2, under any of the domains $1 that have had it. Those that 0.7.0 has stored have no
    /// name, and count if they arrived for the domain $3 after its last rename $4.
    /// </summary>
    private const string OfName = "WHERE p.domain = ANY ($1) "
        + "AND (p.hosted_name = $2 OR (p.hosted_name = '' AND p.domain = $3 AND p.received >= $4)) ";

    private const string Rows = " FROM received_report p JOIN report_row r ON r.domain = p.domain AND r.report = p.id "
        + OfName + "AND p.begins >= $5 AND p.kind = ";

    /// <summary>In the notes of 0.7.0, only the text shows a loss.</summary>
    private const string Lost = "SELECT DISTINCT signer FROM received_report p " + OfName
        + "AND begins >= $5 AND signer <> '' AND (is_lost = 1 OR (kind = 1 AND problem <> '') OR (kind = 0 "
        + "AND hosted_name = '' AND (problem LIKE 'The report %' OR problem LIKE '%unpacked%' "
        + "OR problem = 'The message is too large.'))) ORDER BY 1 LIMIT 5";

    private const string Sums =
        ", CAST(sum(total) AS bigint), CAST(sum(CASE WHEN result = 'fail' THEN 0 ELSE total END) AS bigint)";

    private const string ByDkim = ", CAST(sum(CASE WHEN result = 'pass' THEN total ELSE 0 END) AS bigint)";

    private const string Day = "CAST(p.begins / 86400000 AS text)";

    public static long HashOf(params string[] keys) =>
        BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', keys))));

    /// <returns>False if the report is a repeat or above the limits.</returns>
    public Task<bool> AddAsync(
        DomainRecord domain, ReceivedReport report, string signer, DateTimeOffset now, CancellationToken stop)
    {
        var begins = Math.Min(report.Begins.ToUnixTimeMilliseconds(), now.ToUnixTimeMilliseconds());
        var period = FormattableString.Invariant($"{report.Kind} {report.Begins:s}");
        var (name, about) = (DomainName.ToAscii(domain.Name), DomainName.ToAscii(report.Domain.TrimEnd('.')));
        var subdomain = about == name ? "" : about;
        var (id, time) = (HashOf(period + subdomain, signer, report.Reporter, report.Id), now.ToUnixTimeMilliseconds());
        long[] kinds = report.Kind == ReportKind.Unreadable ? [0] : [1, 2];
        var merged = Merge(report.Rows);
        return engine.WriteAsync(
            async session =>
            {
                var room = (await session.ListAsync(
                    Room, RoomOf, domain.Id.Value, now.AddDays(-1).ToUnixTimeMilliseconds(), RelativesOf(signer), kinds)
                    .ConfigureAwait(false))[0];
                if (room.Reports <= 0 && signer.Length > 0 && (report.IsLost || report.Kind == ReportKind.Dmarc)
                    && await session.NumberAsync(
                        "SELECT id FROM received_report WHERE domain = $1 AND id = $2", domain.Id.Value, id)
                        .ConfigureAwait(false) is null)
                {
                    // One note a day is enough to withhold the advice.
                    await session.RunAsync(
                        Add, domain.Id.Value, HashOf(FormattableString.Invariant($"{name} {now.UtcDateTime:d}")), 0L,
                        time, time, report.Reporter, signer, 0L, "Reports above the daily limit were dropped.", name,
                        "", 1L).ConfigureAwait(false);
                }

                var rows = Shorten(merged, room.Rows);
                if (room.Reports <= 0 || await session.RunAsync(
                    Add, domain.Id.Value, id, (long)report.Kind, time, begins, report.Reporter, signer,
                    (long)rows.Length, report.Problem, name, subdomain, report.IsLost ? 1L : 0L)
                    .ConfigureAwait(false) == 0)
                {
                    return false;
                }

                await session.InsertAsync("report_row",
                [
                    new("domain", Array.ConvertAll(rows, _ => domain.Id.Value)),
                    new("report", Array.ConvertAll(rows, _ => id)),
                    new("number", rows.Select(static (_, number) => (long)number).ToArray()),
                    new("source", Array.ConvertAll(rows, static row => row.Source)),
                    new("name", Array.ConvertAll(rows, static row => row.Name)),
                    new("result", Array.ConvertAll(rows, static row => row.Outcome)),
                    new("total", Array.ConvertAll(rows, static row => row.Total)),
                ]).ConfigureAwait(false);
                return true;
            },
            stop);
    }

    public ValueTask<ReportSums> SumAsync(DomainRecord domain, DateTimeOffset since, CancellationToken stop) =>
        engine.ReadAsync(
            async session =>
            {
                var name = DomainName.ToAscii(domain.Name);
                var former = await FormerNames.ListAsync(session, domain.Tenant).ConfigureAwait(false);
                long[] ids = [domain.Id.Value, .. from one in former where one.Name == name select one.Domain.Value];
                var renamed = former.FirstOrDefault(one => one.Domain == domain.Id)?.Ended.ToUnixTimeMilliseconds();
                object[] values = [ids, name, domain.Id.Value, renamed ?? 0, since.ToUnixTimeMilliseconds()];
                return new ReportSums(
                    await session.ListAsync($"SELECT {Day}{Sums}{Rows}1 GROUP BY 1", SumOf, values)
                        .ConfigureAwait(false),
                    await session.ListAsync($"SELECT signer{Sums}{Rows}1 GROUP BY 1", SumOf, values)
                        .ConfigureAwait(false),
                    await session.NumberAsync(
                        $"SELECT count(DISTINCT {Day}){Rows}1 AND signer <> '' AND subdomain = ''", values)
                        .ConfigureAwait(false) ?? 0,
                    await session.ListAsync(
                        $"SELECT source, name{Sums}{ByDkim}{Rows}1 GROUP BY 1, 2 ORDER BY 3 DESC, 1, 2 LIMIT $6",
                        static row =>
                            new SourceSum(row.Text(0), row.Text(1), row.Number(2), row.Number(3), row.Number(4)),
                        [.. values, (long)SourcesMax]).ConfigureAwait(false),
                    await session.ListAsync(
                        $"SELECT source, name, result, CAST(sum(total) AS bigint){Rows}2 GROUP BY 1, 2, 3 "
                        + "ORDER BY 4 DESC, 1, 2, 3 LIMIT $6",
                        static row => new ReportRow(row.Text(0), row.Text(1), row.Text(2), row.Number(3)),
                        [.. values, (long)SourcesMax]).ConfigureAwait(false),
                    await session.ListAsync(
                        "SELECT kind, received, begins, reporter, signer, problem FROM received_report p "
                        + OfName + "ORDER BY received DESC LIMIT $5",
                        static row => new StoredReport(
                            (ReportKind)row.Number(0), row.Time(1), row.Time(2), row.Text(3), row.Text(4), row.Text(5)),
                        [.. values[..4], (long)NewestMax]).ConfigureAwait(false))
                {
                    Failures = await session.ListAsync(
                        $"SELECT source, name, subdomain, {Day}, CAST(sum(total) AS bigint){Rows}1 AND signer <> '' "
                        + "AND result = 'fail' GROUP BY 1, 2, 3, 4 ORDER BY 5 DESC, 1 LIMIT $6",
                        static row => new FailureSum(row.Text(0), row.Text(1), row.Text(2), row.Text(3), row.Number(4)),
                        [.. values, (long)FailuresMax]).ConfigureAwait(false),
                    LostSigners =
                        await session.ListAsync(Lost, static row => row.Text(0), values).ConfigureAwait(false),
                };
            },
            stop);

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
            .Where(static row => row.Total > 0).OrderBy(static row => row.Outcome != ReportRow.Fail)
            .ThenByDescending(static row => row.Total),
    ];

    /// <summary>Keeps the failures and the largest rows, and sums up the others without a source.</summary>
    private static ReportRow[] Shorten(ReportRow[] rows, int room) => rows.Length <= room ? rows :
    [
        .. rows[..room],
        .. Merge(rows[room..].Select(static row => new ReportRow(
            "", "", row.Outcome is ReportRow.Pass or ReportRow.SpfOnly ? row.Outcome : ReportRow.Fail, row.Total))),
    ];
}
