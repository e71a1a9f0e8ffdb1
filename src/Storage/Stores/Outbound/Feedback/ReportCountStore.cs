using System.Collections.Immutable;
using MailCluster.Actors.Feedback;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores.Outbound.Feedback;

/// <summary>Identifies one report that this host owes.</summary>
/// <param name="Day">The UTC day, counted from 1970.</param>
internal readonly record struct OwedReport(long Day, ReportKind Kind, string Domain);

/// <param name="Facts">What the counted messages or sessions have in common.</param>
internal sealed record ReportCount(long Id, string Facts, long Total);

/// <summary>Stores the counts for the reports that this host sends, and the addresses that refuse them.</summary>
internal sealed class ReportCountStore(ISqlEngine engine)
{
    /// <summary>While there are this many rows, only the existing ones are counted up.</summary>
    private const int RowsMax = 500_000;

    private const string Add =
        "INSERT INTO report_count (id, total, day, kind, domain, facts) VALUES ($1, $2, $3, $4, $5, $6) "
        + "ON CONFLICT (id) DO UPDATE SET total = report_count.total + excluded.total";

    /// <summary>Returns the statement that the commit path of either engine runs for the operation.</summary>
    public static (string Sql, object[] Values) StatementOf(StoreOperation.TakeReportCounts take) =>
        ("DELETE FROM report_count WHERE id = ANY ($1)", [take.Ids.ToArray()]);

    /// <inheritdoc cref="StatementOf(StoreOperation.TakeReportCounts)"/>
    public static (string Sql, object[] Values) StatementOf(StoreOperation.RecordReportRefusal refusal) => (
        "INSERT INTO report_refusal (address, refused) VALUES ($1, $2) "
        + "ON CONFLICT (address) DO UPDATE SET refused = excluded.refused",
        [DomainName.FoldAddress(refusal.Address), refusal.Now.ToUnixTimeMilliseconds()]);

    public async ValueTask<bool> IsFullAsync(CancellationToken cancellationToken) => await engine.ReadAsync(
        static session => session.NumberAsync("SELECT id FROM report_count LIMIT 1 OFFSET $1", (long)RowsMax),
        cancellationToken).ConfigureAwait(false) is not null;

    public Task AddAsync(
        IEnumerable<KeyValuePair<(OwedReport Report, string Facts), long>> counts, bool isFull,
        CancellationToken cancellationToken)
    {
        // All nodes write in the same order, so that their transactions cannot deadlock.
        var rows = counts.Select(static count => (count.Key.Report, count.Key.Facts, Total: count.Value,
            Id: ReportStore.HashOf(count.Key.Report.ToString(), count.Key.Facts)))
            .OrderBy(static row => row.Id).ToList();
        return engine.WriteBookkeepingAsync(
            async session =>
            {
                foreach (var (report, facts, total, id) in rows)
                {
                    await session.RunAsync(
                        isFull ? "UPDATE report_count SET total = total + $2 WHERE id = $1" : Add,
                        isFull ? [id, total] : [id, total, report.Day, (long)report.Kind, report.Domain, facts])
                        .ConfigureAwait(false);
                }

                return true;
            },
            cancellationToken);
    }

    /// <summary>Returns the first report after the given one whose day is before <paramref name="today"/>.</summary>
    public async ValueTask<OwedReport?> FindNextAsync(
        OwedReport after, long today, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => session.ListAsync(
                "SELECT day, kind, domain FROM report_count WHERE (day, kind, domain) > ($1, $2, $3) AND day < $4 "
                + "ORDER BY day, kind, domain LIMIT 1",
                static row => new OwedReport(row.Number(0), (ReportKind)row.Number(1), row.Text(2)), after.Day,
                (long)after.Kind, after.Domain, today),
            cancellationToken).ConfigureAwait(false) is [var next] ? next : null;

    public ValueTask<ImmutableArray<ReportCount>> ListAsync(
        OwedReport report, int limit, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            "SELECT id, facts, total FROM report_count WHERE day = $1 AND kind = $2 AND domain = $3 "
            + "ORDER BY id LIMIT $4",
            static row => new ReportCount(row.Number(0), row.Text(1), row.Number(2)), report.Day, (long)report.Kind,
            report.Domain, (long)limit),
        cancellationToken);

    public async ValueTask<bool> HasRefusedAsync(string address, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => session.NumberAsync(
                "SELECT refused FROM report_refusal WHERE address = $1", DomainName.FoldAddress(address)),
            cancellationToken).ConfigureAwait(false) is not null;

    public Task ForgetRefusalsAsync(DateTimeOffset before, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            session => session.RunAsync(
                "DELETE FROM report_refusal WHERE refused < $1", before.ToUnixTimeMilliseconds()),
            cancellationToken);
}
