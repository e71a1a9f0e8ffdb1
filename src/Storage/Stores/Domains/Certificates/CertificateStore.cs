using System.Collections.Immutable;
using System.Text.Json;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Storage.Stores.Domains.Certificates;

/// <summary>Selects certificates for a list.</summary>
/// <param name="Tenant">Null selects all tenants and the host's names.</param>
/// <param name="StuckAt">If set, only certificates that are missing, expired at this time, or have a problem.</param>
internal readonly record struct CertificateFilter(TenantId? Tenant = null, DateTimeOffset? StuckAt = null);

/// <summary>Reads the state of certificates, and records what administrators request.</summary>
internal sealed class CertificateStore(ISqlEngine engine)
{
    private const string OfTenant =
        "AND EXISTS (SELECT 1 FROM domain d WHERE d.id = certificate.domain AND d.tenant = $4) ";

    // The claim of a working node is left alone. That node sees "requests" when it finishes its step.
    private const string Request =
        "UPDATE certificate SET requests = requests + 1, due = CASE WHEN claim = 0 THEN $3 ELSE due END "
        + "WHERE domain = $1 AND subject = $2";

    private const string RequestUnpaced =
        "UPDATE certificate SET requests = requests + 1, queue = 0, due = CASE WHEN claim = 0 THEN $3 ELSE due END "
        + "WHERE domain = $1 AND subject = $2";

    // The rows of new domains are added in the background, which may not have happened yet.
    private const string AddDomain =
        "INSERT INTO certificate (domain, subject, folded, queue, due) SELECT id, $2, folded, $4, $3 FROM domain "
        + "WHERE id = $1 ON CONFLICT DO NOTHING";

    private const string Recheck =
        "UPDATE certificate SET due = $3 WHERE domain = $1 AND subject = $2 AND claim = 0 AND due > $3";

    public static SqlQuery<CertificateRow> Rows { get; } = SqlQuery.Select("FROM certificate", Declare);

    public ValueTask<CertificateRow?> FindAsync(CertificateId id, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.FindAsync(Rows.Append("WHERE domain = $1 AND subject = $2"), id.Domain, id.Subject),
            cancellationToken);

    /// <summary>Returns a page in the order of the subjects.</summary>
    /// <param name="after">The last certificate of the previous page.</param>
    public ValueTask<ImmutableArray<CertificateRow>> ListAsync(
        CertificateFilter filter, CertificateId? after, int limit, CancellationToken cancellationToken)
    {
        List<object?> values = [after?.Subject ?? "", after?.Domain ?? 0, (long)limit];
        var sql = "WHERE (subject, domain) > ($1, $2) AND domain >= 0 ";
        if (filter.Tenant is { } tenant)
        {
            values.Add(tenant.Value);
            sql += OfTenant;
        }

        if (filter.StuckAt is { } now)
        {
            values.Add(now.ToUnixTimeMilliseconds());
            sql += $"AND (has_problem <> 0 OR not_after <= {(values.Count == 4 ? "$4" : "$5")}) ";
        }

        return engine.ReadAsync(
            session => session.ListAsync(Rows.Append(sql + "ORDER BY subject, domain LIMIT $3"), [.. values]),
            cancellationToken);
    }

    /// <summary>Requests a new certificate now, even if the current one is not due.</summary>
    /// <param name="isPaced">If false, the row goes to <see cref="CertificateQueue.Open"/>.</param>
    public Task<bool> RequestAsync(
        CertificateId id, bool isPaced, DateTimeOffset now, CancellationToken cancellationToken) =>
        WakeAsync(isPaced ? Request : RequestUnpaced, id, now, cancellationToken);

    /// <summary>Returns the current certificate and its chain in PEM form.</summary>
    public ValueTask<string?> FindChainAsync(CertificateId id, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.FindAsync(
                "SELECT chain FROM certificate_key WHERE domain = $1 AND subject = $2 AND chain IS NOT NULL",
                static row => row.Text(0), id.Domain, id.Subject),
            cancellationToken);

    /// <summary>Has DNS checked now. This shortens no backoff.</summary>
    public Task<bool> RecheckAsync(CertificateId id, DateTimeOffset now, CancellationToken cancellationToken) =>
        WakeAsync(Recheck, id, now, cancellationToken);

    private Task<bool> WakeAsync(
        string sql, CertificateId id, DateTimeOffset now, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Host with { Domains = [id.Domain] },
            async session =>
            {
                var at = now.ToUnixTimeMilliseconds();
                _ = await session.RunAsync(AddDomain, id.Domain, id.Subject, at, (long)CertificateQueue.First)
                    .ConfigureAwait(false);
                return await session.RunAsync(sql, id.Domain, id.Subject, at).ConfigureAwait(false) > 0;
            },
            isChanged => isChanged ? ChangeNotice.OfDomain(id.Subject, Topics.Private) : default, cancellationToken);

    private static Func<ISqlRow, CertificateRow> Declare(SqlFields fields)
    {
        var domain = fields.Number("domain");
        var subject = fields.Text("subject");
        var due = fields.Time("due");
        var claim = fields.Number("claim");
        var requests = fields.Number("requests");
        var progress = fields.Text("progress");
        var isIssued = fields.Flag("version");
        var names = fields.Text("names");
        var directory = fields.Text("directory");
        var notBefore = fields.Time("not_before");
        var notAfter = fields.Time("not_after");
        return row => new(
            new(domain(row), subject(row)), due(row), claim(row), requests(row),
            JsonSerializer.Deserialize(progress(row), CertificateProgressJson.Default.CertificateProgress)!,
            isIssued(row) ? new(names(row).Split(' '), directory(row), notBefore(row), notAfter(row)) : null);
    }
}
