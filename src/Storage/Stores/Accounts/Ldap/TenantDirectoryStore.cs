using System.Collections.Immutable;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Storage.Stores.Accounts.Ldap;

/// <param name="Settings">JSON.</param>
/// <param name="BindPassword">Encrypted with the master key.</param>
/// <param name="Report">The JSON of the last sync's report.</param>
/// <param name="Problem">Why the last sync failed or stopped, or null.</param>
internal sealed record TenantDirectoryRow(
    TenantId Tenant, string TenantName, string Settings, byte[]? BindPassword, DateTimeOffset? NextSync,
    DateTimeOffset ClaimedUntil, DateTimeOffset? LastSuccess, string? Report, string? Problem)
{
    /// <summary>The key of the client certificate, encrypted with the master key.</summary>
    public byte[]? ClientKey { get; init; }
}

/// <summary>The right to sync one tenant. A change of its settings or a later claim ends it.</summary>
internal sealed record SyncClaim(TenantDirectoryRow Directory, long Token);

/// <summary>Stores each tenant's LDAP settings, its schedule, and the claim of the node that syncs it.</summary>
internal sealed class TenantDirectoryStore(ISqlEngine engine, TimeProvider time)
{
    /// <summary>A node that dies during a sync delays the next one by at most this long.</summary>
    public static readonly TimeSpan ClaimDuration = TimeSpan.FromMinutes(2);

    private const int UnlinkRows = 500;

    private const string Rows =
        "SELECT d.tenant, t.name, d.settings, d.bind_password, d.next_sync, d.claimed_until, d.last_success, "
        + "d.report, d.problem, d.client_key FROM tenant_directory d JOIN tenant t ON t.id = d.tenant ";

    private const string Upsert =
        "INSERT INTO tenant_directory (tenant, settings, bind_password, next_sync, client_key) SELECT id, $2, $3, "
        + "nullif(CAST($4 AS bigint), -1), $5 FROM tenant WHERE id = $1 ON CONFLICT (tenant) DO UPDATE SET "
        + "settings = excluded.settings, bind_password = excluded.bind_password, next_sync = excluded.next_sync, "
        + "client_key = excluded.client_key, claim = 0, claimed_until = 0";

    private const string Schedule =
        "SELECT d.tenant, CASE WHEN d.claimed_until > d.next_sync THEN d.claimed_until ELSE d.next_sync END AS due "
        + "FROM tenant_directory d JOIN tenant t ON t.id = d.tenant WHERE d.next_sync IS NOT NULL "
        + "AND t.is_suspended = 0 ORDER BY due LIMIT $1";

    private const string Finish =
        "UPDATE tenant_directory SET claim = 0, claimed_until = 0, next_sync = nullif(CAST($3 AS bigint), -1), "
        + "report = $4, problem = nullif($5, ''), last_success = CASE WHEN $5 = '' THEN $6 ELSE last_success END "
        + "WHERE tenant = $1 AND claim = $2";

    private long Now => time.GetUtcNow().ToUnixTimeMilliseconds();

    public ValueTask<TenantDirectoryRow?> FindAsync(TenantId tenant, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => FindAsync(session, tenant), cancellationToken);

    public ValueTask<ImmutableArray<TenantDirectoryRow>> ListAsync(
        TenantId after, int limit, CancellationToken cancellationToken) => engine.ReadAsync(
            session => session.ListAsync(
                Rows + "WHERE d.tenant > $1 ORDER BY d.tenant LIMIT $2", Read, after.Value, limit),
            cancellationToken);

    /// <summary>Lists the earliest syncs. A running sync is due again when its claim expires.</summary>
    public ValueTask<ImmutableArray<(TenantId Tenant, DateTimeOffset Due)>> ListScheduleAsync(
        int limit, CancellationToken cancellationToken) => engine.ReadAsync(
            session => session.ListAsync(Schedule, static row => (new TenantId(row.Number(0)), row.Time(1)), limit),
            cancellationToken);

    public async ValueTask<long> CountFailingAsync(CancellationToken cancellationToken) => await engine.ReadAsync(
        static session => session.NumberAsync("SELECT count(*) FROM tenant_directory WHERE problem IS NOT NULL"),
        cancellationToken).ConfigureAwait(false) ?? 0;

    public async ValueTask<long> CountUsersAsync(TenantId tenant, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => session.NumberAsync("SELECT count(directory_key) FROM account WHERE tenant = $1", tenant.Value),
            cancellationToken).ConfigureAwait(false) ?? 0;

    public Task<DirectoryChange> SetAsync(
        TenantId tenant, string settings, byte[]? bindPassword, TimeSpan? interval,
        CancellationToken cancellationToken) =>
        SetAsync(tenant, settings, bindPassword, null, interval, cancellationToken);

    public Task<DirectoryChange> SetAsync(
        TenantId tenant, string settings, byte[]? bindPassword, byte[]? clientKey, TimeSpan? interval,
        CancellationToken cancellationToken) => engine.ChangeAsync(
            DirectoryScope.Of(tenant), ChangeNotice.Of(tenant),
            session => session.ChangeRowAsync(Upsert, tenant.Value, settings, bindPassword, After(interval), clientKey),
            cancellationToken);

    /// <summary>Removes the settings. The users and aliases stay as local ones, without passwords.</summary>
    public async Task<DirectoryChange> RemoveAsync(TenantId tenant, CancellationToken cancellationToken)
    {
        var change = await engine.ChangeAsync(
            DirectoryScope.Of(tenant), ChangeNotice.Of(tenant),
            async session =>
            {
                _ = await session.RunAsync(
                    "UPDATE alias SET from_directory = 0 WHERE from_directory = 1 "
                    + "AND domain IN (SELECT id FROM domain WHERE tenant = $1)", tenant.Value).ConfigureAwait(false);
                await GroupSql.MakeLocalAsync(session, tenant).ConfigureAwait(false);
                return await session.ChangeRowAsync("DELETE FROM tenant_directory WHERE tenant = $1", tenant.Value)
                    .ConfigureAwait(false);
            },
            cancellationToken).ConfigureAwait(false);

        // A key counts only while its tenant has a directory, so an interruption here does no harm.
        var users = await engine.ReadAsync(
            session => session.NumbersAsync(
                "SELECT id FROM account WHERE tenant IN ($1, 0 - $1) AND directory_key IS NOT NULL", tenant.Value),
            cancellationToken).ConfigureAwait(false);
        foreach (var batch in users.Chunk(UnlinkRows))
        {
            _ = await engine.WriteAsync(
                session => session.RunAsync(
                    "UPDATE account SET directory_key = NULL, directory_suspended = 0 WHERE id = ANY ($1) "
                    + "AND NOT EXISTS (SELECT 1 FROM tenant_directory WHERE tenant = $2)", batch, tenant.Value),
                cancellationToken).ConfigureAwait(false);
        }

        return change;
    }

    /// <returns>Null if another sync is running, or if <paramref name="onlyIfDue"/> and no sync is due.</returns>
    public Task<SyncClaim?> ClaimAsync(TenantId tenant, bool onlyIfDue, CancellationToken cancellationToken)
    {
        var token = BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))) | 1;
        return engine.WriteBookkeepingAsync<SyncClaim?>(
            async session => await session.RunAsync(
                "UPDATE tenant_directory SET claim = $2, claimed_until = $3 WHERE tenant = $1 AND claimed_until <= $4"
                + (onlyIfDue ? " AND next_sync <= $4" : ""),
                tenant.Value, token, After(ClaimDuration), Now).ConfigureAwait(false) > 0
                && await FindAsync(session, tenant).ConfigureAwait(false) is { } row ? new(row, token) : null,
            cancellationToken);
    }

    /// <returns>False if the claim has ended.</returns>
    public async Task<bool> RenewAsync(SyncClaim claim, CancellationToken cancellationToken) =>
        await engine.WriteBookkeepingAsync(
            session => session.RunAsync(
                "UPDATE tenant_directory SET claimed_until = $3 WHERE tenant = $1 AND claim = $2",
                claim.Directory.Tenant.Value, claim.Token, After(ClaimDuration)),
            cancellationToken).ConfigureAwait(false) > 0;

    /// <summary>Ends the claim without a report. The sync stays due.</summary>
    public Task ReleaseAsync(SyncClaim claim, CancellationToken cancellationToken) => engine.WriteBookkeepingAsync(
        session => session.RunAsync(
            "UPDATE tenant_directory SET claim = 0, claimed_until = 0 WHERE tenant = $1 AND claim = $2",
            claim.Directory.Tenant.Value, claim.Token),
        cancellationToken);

    /// <summary>Ends the claim, keeps the report and schedules the next sync.</summary>
    public Task FinishAsync(
        SyncClaim claim, string report, string? problem, TimeSpan? interval, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            session => session.RunAsync(
                Finish, claim.Directory.Tenant.Value, claim.Token, After(interval), report, problem ?? "", Now),
            cancellationToken);

    private static ValueTask<TenantDirectoryRow?> FindAsync(ISqlSession session, TenantId tenant) =>
        session.FindAsync(Rows + "WHERE d.tenant = $1", Read, tenant.Value);

    private static TenantDirectoryRow Read(ISqlRow row) => new(
        new TenantId(row.Number(0)), row.Text(1), row.Text(2), row.IsNull(3) ? null : row.Octets(3),
        row.IsNull(4) ? null : row.Time(4), row.Time(5), row.IsNull(6) ? null : row.Time(6),
        row.IsNull(7) ? null : row.Text(7), row.IsNull(8) ? null : row.Text(8))
    {
        ClientKey = row.IsNull(9) ? null : row.Octets(9),
    };

    private long After(TimeSpan? interval) => interval is { } span ? Now + (long)span.TotalMilliseconds : -1;
}
