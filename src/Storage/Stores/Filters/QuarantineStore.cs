using System.Collections.Immutable;
using System.Globalization;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Filters;

/// <summary>Describes a spool row that is in quarantine.</summary>
/// <param name="Domain">The hosted domain that the message was addressed to. Its tenant sees the entry.</param>
/// <param name="Author">The decoded From field.</param>
internal sealed record QuarantineEntry(
    SpoolRow Row, DomainId Domain, DateTimeOffset Expires, string Author, string Subject, string Reason)
{
    public TenantId Tenant { get; init; }

    /// <summary>The present address of the mailbox, or null for a remote recipient.</summary>
    public string? Mailbox { get; init; }

    /// <summary>False if only an administrator may release the message.</summary>
    public bool UserReleases { get; init; }
}

/// <param name="ForUsers">Users see their own entries, and can release them.</param>
/// <param name="HasDigest">Users get a daily list of their new entries.</param>
internal sealed record QuarantineRule(TimeSpan KeepFor, bool ForUsers, bool HasDigest);

/// <param name="Tenant">Null for all tenants.</param>
/// <param name="Words">Each must occur in an address or in the subject.</param>
/// <param name="Before">The time and id of the last entry of the previous page.</param>
internal sealed record QuarantineSearch(TenantId? Tenant, string[] Words, (long Received, long Id) Before, int Limit)
{
    /// <summary>If set, only the entries of this mailbox are listed.</summary>
    public MailboxId? Mailbox { get; init; }
}

/// <summary>
/// Stores the tenants' quarantine settings and the searchable part of each entry. The message itself is a spool row
/// that is never due. An entry is written before its row and deleted after it, and is shown only while both exist.
/// </summary>
internal sealed class QuarantineStore(ISqlEngine engine)
{
    public const string ExpireOfMailbox = Expire + "mailbox = $1";

    public const string ExpireOfDomain = Expire + "domain = $1";

    public const string MoveToDomain = "UPDATE quarantine SET domain = $2 WHERE domain = $1";

    private const string Expire = "UPDATE quarantine SET expires = 0, author = '', subject = '', words = '' WHERE ";

    private const string TenantOfEntry = "(SELECT d.tenant FROM domain d WHERE d.id = quarantine.domain)";

    // The accounts of removed users have a negative tenant.
    private const string Entries =
        "SELECT q.id, q.domain, q.expires, q.author, q.subject, q.reason, d.tenant, a.local_part || '@' || h.name, "
        + "q.user_releases "
        + "FROM quarantine q JOIN domain d ON d.id = q.domain JOIN spool s ON s.id = q.id "
        + "LEFT JOIN account a ON a.id = q.mailbox AND a.tenant > 0 LEFT JOIN domain h ON h.id = a.domain "
        + "WHERE q.expires > $1 AND (q.mailbox = 0 OR h.id IS NOT NULL) ";

    private const string SetRule =
        "INSERT INTO tenant_quarantine (tenant, keep_for, for_users, has_digest) SELECT id, $2, $3, $4 FROM tenant "
        + "WHERE id = $1 ON CONFLICT (tenant) DO UPDATE SET keep_for = excluded.keep_for, "
        + "for_users = excluded.for_users, has_digest = excluded.has_digest";

    // An entry without a row may belong to a commit that is still running, so it stays for an hour.
    private const string DeleteOrphans =
        "DELETE FROM quarantine WHERE id IN (SELECT q.id FROM quarantine q WHERE q.expires <= $1 "
        + "AND q.received < $1 - 3600000 AND NOT EXISTS (SELECT 1 FROM spool s WHERE s.id = q.id) "
        + "ORDER BY q.expires LIMIT 1000)";

    // The domains of tenant $1 are visited only if the whole quarantine has at least $2 entries.
    private const string CountOfTenant =
        $"SELECT CASE WHEN ({Counters.Quarantine}) >= $2 THEN (SELECT CAST(coalesce(sum((SELECT sum(total) "
        + "FROM counter WHERE name = 'quarantine_of_domain' AND scope = d.id)), 0) AS bigint) "
        + "FROM domain d WHERE d.tenant = $1) ELSE 0 END";

    /// <summary>Returns a LIKE pattern with the escape character "!".</summary>
    public static string Containing(string text) => "%" + string.Concat(
        SpoolText.Storable(text)!.ToLowerInvariant()
            .Select(static c => c is '%' or '_' or '!' ? $"!{c}" : $"{c}")) + "%";

    /// <returns>Null if the tenant has no quarantine.</returns>
    public ValueTask<TimeSpan?> FindKeepForAsync(TenantId tenant, CancellationToken cancellationToken) =>
        DurationAsync("SELECT keep_for FROM tenant_quarantine WHERE tenant = $1", [tenant.Value], cancellationToken);

    /// <returns>Null if no tenant has a quarantine.</returns>
    public ValueTask<TimeSpan?> FindShortestKeepForAsync(CancellationToken cancellationToken) =>
        DurationAsync("SELECT min(keep_for) FROM tenant_quarantine", [], cancellationToken);

    /// <inheritdoc cref="FindKeepForAsync"/>
    public ValueTask<QuarantineRule?> FindRuleAsync(TenantId tenant, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.FindAsync(
                "SELECT keep_for, for_users, has_digest FROM tenant_quarantine WHERE tenant = $1",
                static row => new QuarantineRule(
                    TimeSpan.FromMilliseconds(row.Number(0)), row.Number(1) != 0, row.Number(2) != 0),
                tenant.Value),
            cancellationToken);

    /// <param name="rule">Null turns the quarantine off.</param>
    public Task SetRuleAsync(TenantId tenant, QuarantineRule? rule, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(tenant),
            session => rule is null ? session.RunAsync("DELETE FROM tenant_quarantine WHERE tenant = $1", tenant.Value)
                : session.RunAsync(
                    SetRule, tenant.Value, (long)rule.KeepFor.TotalMilliseconds, rule.ForUsers ? 1L : 0L,
                    rule.HasDigest ? 1L : 0L),
            changed => changed > 0 ? ChangeNotice.Of(tenant, Topics.Mail | Topics.Jobs) : default, cancellationToken);

    public Task AddAsync(IReadOnlyList<QuarantineEntry> entries, CancellationToken cancellationToken)
    {
        SqlColumn Numbers(string name, Func<QuarantineEntry, long> of) => new(name, entries.Select(of).ToArray());
        SqlColumn Texts(string name, Func<QuarantineEntry, string> of) =>
            new(name, entries.Select(entry => SpoolText.Storable(of(entry))!).ToArray());
        SqlColumn[] columns =
        [
            Numbers("id", static entry => entry.Row.Id.Value), Numbers("domain", static entry => entry.Domain.Value),
            Numbers("mailbox", static entry => entry.Row.Mailbox.Value),
            Numbers("received", static entry => entry.Row.Queued.ToUnixTimeMilliseconds()),
            Numbers("expires", static entry => entry.Expires.ToUnixTimeMilliseconds()),
            Texts("author", static entry => entry.Author), Texts("subject", static entry => entry.Subject),
            Texts("reason", static entry => entry.Reason),
            Numbers("user_releases", static entry => entry.UserReleases ? 1 : 0),
            Texts("words", static entry => string.Join(
                ' ', entry.Row.Envelope.Sender, entry.Row.Envelope.Recipient, entry.Row.Remote?.ForwardedBy,
                entry.Author, entry.Subject).ToLowerInvariant()),
        ];
        return engine.WriteAsync(
            async session =>
            {
                await session.InsertAsync("quarantine", columns).ConfigureAwait(false);
                return entries.Count;
            },
            cancellationToken);
    }

    /// <summary>Lists the newest entries first.</summary>
    public ValueTask<ImmutableArray<QuarantineEntry>> SearchAsync(
        QuarantineSearch search, DateTimeOffset now, CancellationToken cancellationToken)
    {
        List<object?> values = [now.ToUnixTimeMilliseconds(), search.Before.Received, search.Before.Id];
        string Next(object value)
        {
            values.Add(value);
            return string.Create(CultureInfo.InvariantCulture, $"${values.Count}");
        }

        var sql = Entries + "AND (q.received, q.id) < ($2, $3) "
            + (search.Tenant is { } tenant ? $"AND d.tenant = {Next(tenant.Value)} " : "")
            + (search.Mailbox is { } mailbox ? $"AND q.mailbox = {Next(mailbox.Value)} " : "")
            + string.Concat(search.Words.Select(word =>
                $"AND q.words || coalesce(' ' || a.folded || '@' || h.folded, '') LIKE {Next(Containing(word))} "
                + "ESCAPE '!' "))
            + $"ORDER BY q.received DESC, q.id DESC LIMIT {Next((long)search.Limit)}";
        return engine.ReadAsync(session => ReadAsync(session, sql, [.. values]), cancellationToken);
    }

    public async ValueTask<QuarantineEntry?> FindAsync(
        SpoolId id, DateTimeOffset now, CancellationToken cancellationToken) =>
        (await engine.ReadAsync(
            session => ReadAsync(session, Entries + "AND q.id = $2", [now.ToUnixTimeMilliseconds(), id.Value]),
            cancellationToken).ConfigureAwait(false)).FirstOrDefault();

    public ValueTask<ImmutableArray<SpoolRow>> ListExpiredAsync(
        DateTimeOffset now, int limit, CancellationToken cancellationToken) => ListRowsAsync(
        "WHERE id IN (SELECT q.id FROM quarantine q JOIN spool s ON s.id = q.id WHERE q.expires <= $1 "
        + "ORDER BY q.expires LIMIT $2)", now, limit, cancellationToken);

    /// <summary>Gives another day to those of these entries that nobody could release because of a lock.</summary>
    public Task<int> PostponeLockedAsync(IEnumerable<SpoolRow> rows, DateTimeOffset now, CancellationToken stop) =>
        engine.WriteAsync(
            session => session.RunAsync(
                "UPDATE quarantine SET expires = $2 WHERE id = ANY ($1) AND expires > 0 AND NOT "
                + MailboxRuleSql.Allows(MailboxAction.ExpireQuarantine, "quarantine.mailbox", TenantOfEntry),
                rows.Select(static row => row.Id.Value).ToArray(), now.AddDays(1).ToUnixTimeMilliseconds()),
            stop);

    /// <summary>Lists junk (trait 4) that has been held in the queue since before a time.</summary>
    public ValueTask<ImmutableArray<SpoolRow>> ListHeldJunkAsync(
        DateTimeOffset before, int limit, CancellationToken cancellationToken) => ListRowsAsync(
        "WHERE (marks & 12) <> 0 AND (traits & 4) <> 0 AND queued <= $1 ORDER BY queued LIMIT $2", before, limit,
        cancellationToken);

    /// <summary>Deletes the entries of rows that have left the spool.</summary>
    public Task DeleteAsync(IEnumerable<SpoolRow> rows, CancellationToken cancellationToken) => engine.WriteAsync(
        session => session.RunAsync(
            "DELETE FROM quarantine WHERE id = ANY ($1)", rows.Select(static row => row.Id.Value).ToArray()),
        cancellationToken);

    /// <summary>Deletes expired entries whose row was never written, or whose deletion was interrupted.</summary>
    public Task<int> DeleteOrphansAsync(DateTimeOffset now, CancellationToken cancellationToken) => engine.WriteAsync(
        session => session.RunAsync(DeleteOrphans, now.ToUnixTimeMilliseconds()), cancellationToken);

    public ValueTask<long> CountAsync(CancellationToken cancellationToken) =>
        engine.ReadCounterAsync(Counters.Quarantine, cancellationToken);

    /// <summary>Returns whether the tenant's domains together have at least this many entries.</summary>
    public async ValueTask<bool> IsFullAsync(TenantId tenant, long entriesMax, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => session.NumberAsync(CountOfTenant, tenant.Value, entriesMax), cancellationToken)
            .ConfigureAwait(false) >= entriesMax;

    private static async ValueTask<ImmutableArray<QuarantineEntry>> ReadAsync(
        ISqlSession session, string sql, object?[] values)
    {
        var found = await session.ListAsync(
            sql,
            static row => (Id: row.Number(0), Domain: new DomainId(row.Number(1)), Expires: row.Time(2),
                Author: row.Text(3), Subject: row.Text(4), Reason: row.Text(5), Tenant: new TenantId(row.Number(6)),
                Mailbox: row.IsNull(7) ? null : row.Text(7), UserReleases: row.Number(8) != 0),
            values).ConfigureAwait(false);
        var rows = (await session.ListAsync(
            SpoolSql.Rows + "WHERE id = ANY ($1)", SpoolColumns.Read, found.Select(static one => one.Id).ToArray())
            .ConfigureAwait(false)).ToDictionary(static row => row.Id.Value);
        return
        [
            .. found.Where(one => rows.ContainsKey(one.Id)).Select(one =>
                new QuarantineEntry(rows[one.Id], one.Domain, one.Expires, one.Author, one.Subject, one.Reason)
                {
                    Tenant = one.Tenant, Mailbox = one.Mailbox, UserReleases = one.UserReleases,
                }),
        ];
    }

    private ValueTask<ImmutableArray<SpoolRow>> ListRowsAsync(
        string where, DateTimeOffset time, int limit, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            SpoolSql.Rows + where, SpoolColumns.Read, time.ToUnixTimeMilliseconds(), (long)limit),
        cancellationToken);

    private async ValueTask<TimeSpan?> DurationAsync(
        string sql, object?[] values, CancellationToken cancellationToken) =>
        await engine.ReadAsync(session => session.NumberAsync(sql, values), cancellationToken).ConfigureAwait(false)
            is { } milliseconds ? TimeSpan.FromMilliseconds(milliseconds) : null;
}
