using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Access;

/// <param name="Tenant">Null for a token of the host.</param>
/// <param name="Role">The stored number of the role.</param>
internal sealed record TokenRow(
    string Name, TenantId? Tenant, int Role, bool CanWrite, DateTimeOffset Created, string CreatedBy,
    DateTimeOffset? Expires)
{
    public bool IsForScim { get; init; }

    public DateTimeOffset? LastUsed { get; init; }

    public string? TenantName { get; init; }

    public bool IsTenantSuspended { get; init; }

    /// <summary>The host has locked the tenant.</summary>
    public bool IsTenantLocked { get; init; }

    /// <summary>The administrator who has made the token, directly or through other tokens.</summary>
    public string? Maker { get; init; }

    /// <summary>That person is locked, or the token is older than the person's void time.</summary>
    public bool IsStopped { get; init; }
}

/// <summary>Stores the hashes of API tokens. Nothing is cached, so a revocation holds on all nodes at once.</summary>
internal sealed class TokenStore(ISqlEngine engine)
{
    public const int PerTenantMax = 1000;

    /// <summary>Revokes the stopped tokens of administrator $1, which would work again without that link.</summary>
    public const string RemoveStopped =
        $"DELETE FROM api_token WHERE digest IN (SELECT k.digest FROM {WithMakers}WHERE a.id = $1 AND {IsStopped})";

    /// <summary>Does the same for the accounts in the array $1, before they move to the tenant $2.</summary>
    public const string RemoveStoppedOfMoving =
        $"DELETE FROM api_token WHERE digest IN (SELECT k.digest FROM {WithMakers}WHERE k.tenant IN "
        + $"(SELECT tenant FROM account WHERE id = ANY ($1) AND tenant <> $2) AND u.id + 0 = ANY ($1) AND {IsStopped})";

    /// <summary>A token of 0.7.0 names only its direct creator.</summary>
    private const string WithMakers =
        "api_token k LEFT JOIN administrator a ON a.tenant = k.tenant AND a.name = coalesce(k.maker, k.created_by) "
        + $"AND a.created <= k.created {IdentitySql.JoinUser}";

    private const string IsStopped = $"({IdentitySql.IsLocked} OR k.created < u.void_before)";

    private static readonly SqlQuery<TokenRow> Rows =
        SqlQuery.Select($"FROM {WithMakers}LEFT JOIN tenant t ON t.id = k.tenant WHERE", Declare);

    public ValueTask<TokenRow?> FindAsync(byte[] digest, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.FindAsync(Rows.Append("k.digest = $1"), digest), cancellationToken);

    /// <summary>Returns the tokens of this name, of up to two owners.</summary>
    /// <param name="tenant">Null searches the host, whose token comes first, and all tenants.</param>
    public ValueTask<ImmutableArray<TokenRow>> FindAsync(
        TenantId? tenant, string name, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            Rows.Append($"{Of(tenant)} AND k.folded = $2 ORDER BY k.tenant LIMIT 2"), tenant?.Value ?? 0,
            Folded.Tenant(name)),
        cancellationToken);

    /// <param name="tenant">Null lists the tokens of the host and of all tenants.</param>
    public ValueTask<ImmutableArray<TokenRow>> ListAsync(
        TenantId? tenant, (long Tenant, string Name) after, int limit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.ListAsync(
                Rows.Append($"{Of(tenant)} AND (k.tenant, k.folded) > ($2, $3) ORDER BY k.tenant, k.folded LIMIT $4"),
                tenant?.Value ?? 0, after.Tenant, Folded.Tenant(after.Name), limit),
            cancellationToken);

    /// <returns>Conflict if the tenant has too many tokens.</returns>
    public Task<DirectoryChange> AddAsync(TokenRow row, byte[] digest, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(row.Tenant), default(ChangeNotice),
            async session =>
                await session.NumberAsync("SELECT count(*) FROM api_token WHERE tenant = $1", row.Tenant?.Value ?? 0)
                    .ConfigureAwait(false) >= PerTenantMax ? DirectoryChange.Conflict
                : await session.RunAsync(
                    "INSERT INTO api_token (digest, tenant, name, folded, role, can_write, created, created_by, "
                    + "expires, is_for_scim, maker) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11) "
                    + "ON CONFLICT DO NOTHING",
                    digest, row.Tenant?.Value ?? 0, row.Name, Folded.Tenant(row.Name), row.Role, row.CanWrite ? 1L : 0L,
                    row.Created.ToUnixTimeMilliseconds(), row.CreatedBy, row.Expires?.ToUnixTimeMilliseconds(),
                    row.IsForScim ? 1L : 0L, row.Maker).ConfigureAwait(false) == 0 ? DirectoryChange.AlreadyExists
                : DirectoryChange.Done,
            cancellationToken);

    public Task<DirectoryChange> RemoveAsync(TokenRow row, CancellationToken cancellationToken) => engine.WriteAsync(
        session => session.ChangeRowAsync(
            "DELETE FROM api_token WHERE tenant = $1 AND folded = $2", row.Tenant?.Value ?? 0, Folded.Tenant(row.Name)),
        cancellationToken);

    public Task NoteUseAsync(byte[] digest, DateTimeOffset now, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            session => session.RunAsync(
                "UPDATE api_token SET last_used = $2 WHERE digest = $1", digest, now.ToUnixTimeMilliseconds()),
            cancellationToken);

    private static string Of(TenantId? tenant) => tenant is null ? "k.tenant >= $1" : "k.tenant = $1";

    private static Func<ISqlRow, TokenRow> Declare(SqlFields fields)
    {
        var name = fields.Text("k.name");
        var tenant = fields.Number("k.tenant");
        var role = fields.Number("k.role");
        var canWrite = fields.Flag("k.can_write");
        var created = fields.Time("k.created");
        var createdBy = fields.Text("k.created_by");
        var expires = fields.TimeOrNull("k.expires");
        var lastUsed = fields.TimeOrNull("k.last_used");
        var tenantName = fields.TextOrNull("t.name");
        var isTenantSuspended = fields.Flag("CAST(coalesce(t.is_suspended, k.tenant) AS bigint)");
        var isTenantLocked = fields.Flag(HostLockSql.OfTenant);
        var isForScim = fields.Flag("k.is_for_scim");
        var maker = fields.TextOrNull("a.name");
        var isStopped = fields.Flag($"CASE WHEN {IsStopped} THEN 1 ELSE 0 END");
        return row => new(
            name(row), tenant(row) == 0 ? null : new TenantId(tenant(row)), (int)role(row), canWrite(row), created(row),
            createdBy(row), expires(row))
        {
            LastUsed = lastUsed(row),
            TenantName = tenantName(row),
            IsTenantSuspended = isTenantSuspended(row),
            IsTenantLocked = isTenantLocked(row),
            IsForScim = isForScim(row),
            Maker = maker(row),
            IsStopped = isStopped(row),
        };
    }
}
