using System.Collections.Immutable;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Access;

/// <param name="Tenant">Null for staff of the host.</param>
/// <param name="Role">The stored number of the role.</param>
internal sealed record AdministratorRow(
    long Id, string Name, TenantId? Tenant, int Role, ScramKeys Keys, DateTimeOffset Created)
{
    /// <inheritdoc cref="AccountRecord.PasswordProblem"/>
    public string? PasswordProblem { get; init; }

    public string? TenantName { get; init; }

    public bool IsTenantSuspended { get; init; }

    /// <summary>The host has locked the tenant.</summary>
    public bool IsTenantLocked { get; init; }

    public bool TenantRequiresSecondFactor { get; init; }

    public bool HasSecondFactor { get; init; }

    /// <inheritdoc cref="AccountRecord.ProviderSubject"/>
    public string? ProviderSubject { get; init; }

    /// <summary>The permanent id of the user who is this administrator, or else the administrator's own.</summary>
    public long PermanentId { get; init; }

    /// <summary>The address of the user who is this administrator, or null.</summary>
    public string? User { get; init; }

    /// <summary>That user is suspended, contained, removed or now a shared mailbox.</summary>
    public bool IsLocked { get; init; }

    public bool CanLogIn => !IsTenantSuspended && !IsLocked;

    /// <inheritdoc cref="AccountRecord.VoidBefore"/>
    public DateTimeOffset? VoidBefore { get; init; }
}

/// <summary>Stores the people who log in to the console without a mailbox. Nothing is cached.</summary>
internal sealed class AdministratorStore(ISqlEngine engine)
{
    public const int PerTenantMax = 1000;

    // The row of a removed tenant's administrator remains if a node of an older version removed the tenant.
    private static readonly CredentialQuery<AdministratorRow> Rows = CredentialQuery.Select(
        $"FROM administrator a LEFT JOIN tenant t ON t.id = a.tenant {IdentitySql.JoinUser}", Declare);

    public static long NewId() => (BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))) >>> 2) + 1;

    public ValueTask<AdministratorRow?> FindAsync(string name, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.FindAsync(Where(session, "a.folded = $1"), Folded.Tenant(name)), cancellationToken);

    public ValueTask<AdministratorRow?> FindAsync(long id, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => FindAsync(session, id), cancellationToken);

    /// <param name="tenant">Null lists the administrators of the host and of all tenants.</param>
    public ValueTask<ImmutableArray<AdministratorRow>> ListAsync(
        TenantId? tenant, string after, int limit, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            Where(session, $"a.tenant {(tenant is null ? ">=" : "=")} $1 AND a.folded > $2 ORDER BY a.folded LIMIT $3"),
            tenant?.Value ?? 0, Folded.Tenant(after), limit),
        cancellationToken);

    /// <returns>Conflict if the tenant has too many administrators.</returns>
    public Task<DirectoryChange> AddAsync(AdministratorRow row, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(row.Tenant) with { AdministratorNames = [row.Name] },
            default(ChangeNotice), session => InsertAsync(session, row), cancellationToken);

    /// <inheritdoc cref="AddAsync"/>
    public static async ValueTask<DirectoryChange> InsertAsync(ISqlSession session, AdministratorRow row) =>
        await session.NumberAsync("SELECT count(*) FROM administrator WHERE tenant = $1", row.Tenant?.Value ?? 0)
            .ConfigureAwait(false) >= PerTenantMax ? DirectoryChange.Conflict
        : await session.RunAsync(
            "INSERT INTO administrator (salt, iterations, stored_key, server_key, id, tenant, name, folded, "
            + "role, created) VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10) ON CONFLICT DO NOTHING",
            [
                .. await CredentialWriter.ValuesAsync(session, row.Keys).ConfigureAwait(false),
                row.Id, row.Tenant?.Value ?? 0, row.Name, Folded.Tenant(row.Name),
                row.Role, row.Created.ToUnixTimeMilliseconds(),
            ]).ConfigureAwait(false) == 0 ? DirectoryChange.AlreadyExists
        : DirectoryChange.Done;

    public static ValueTask<AdministratorRow?> FindAsync(ISqlSession session, long id) =>
        session.FindAsync(Where(session, "a.id = $1"), id);

    public static async ValueTask<DirectoryChange> SetKeysAsync(ISqlSession session, long id, ScramKeys keys) =>
        await session.ChangeRowAsync(
            "UPDATE administrator SET salt = $1, iterations = $2, stored_key = $3, server_key = $4 WHERE id = $5",
            [.. await CredentialWriter.ValuesAsync(session, keys).ConfigureAwait(false), id]).ConfigureAwait(false);

    public Task<DirectoryChange> SetKeysAsync(long id, ScramKeys keys, CancellationToken cancellationToken) =>
        engine.WriteAsync(session => SetKeysAsync(session, id, keys), cancellationToken);

    /// <summary>Stores new keys of the same password, and keeps its sessions.</summary>
    /// <returns>False if the password has changed since the row was read, or the tenant is moving here.</returns>
    public Task<bool> RaiseAsync(AdministratorRow row, ScramKeys keys, CancellationToken cancellationToken) =>
        engine.WriteAsync(
            async session =>
            {
                _ = await session.NumberAsync("SELECT id FROM administrator WHERE id = $1 FOR UPDATE", row.Id)
                    .ConfigureAwait(false);
                var old = SessionStamps.Of(row.Keys);
                var current = await FindAsync(session, row.Id).ConfigureAwait(false);
                if (current is null || SessionStamps.Of(current.Keys) != old)
                {
                    // A simultaneous login has derived the same keys.
                    return current is not null && SessionStamps.Of(current.Keys) == SessionStamps.Of(keys);
                }

                // A move would take the new keys for a change made here, and no longer carry a removal or a password.
                if (row.Tenant is { } tenant && await session.NumberAsync(
                    "SELECT 1 FROM user_move m JOIN account a ON a.id = m.mailbox "
                    + $"WHERE m.state IN ({MailboxRuleSql.States(MailboxAction.Overwrite, true)}) "
                    + "AND a.tenant = $1 LIMIT 1", tenant.Value).ConfigureAwait(false) == 1)
                {
                    return false;
                }

                await SessionStamps.RenewAsync(session, -row.Id, old, keys).ConfigureAwait(false);
                return await SetKeysAsync(session, row.Id, keys).ConfigureAwait(false) == DirectoryChange.Done;
            },
            cancellationToken);

    /// <summary>Lists the administrators who are the same person as a user.</summary>
    public ValueTask<ImmutableArray<AdministratorRow>> ListAsync(
        AccountRecord user, CancellationToken cancellationToken) => engine.ReadAsync(
        session => session.ListAsync(
            Where(session, "a.tenant = $1 AND u.id = $2"), user.Tenant.Value, user.Id.Value),
        cancellationToken);

    /// <param name="user">Null says that the administrator is none of the users.</param>
    public Task<DirectoryChange> LinkAsync(long id, AccountRecord? user, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.OfLogin(-id), default(ChangeNotice),
            async session =>
            {
                _ = await session.RunAsync(TokenStore.RemoveStopped, id).ConfigureAwait(false);
                return await session.ChangeRowAsync(
                    "UPDATE administrator SET person = $2 WHERE id = $1", id, user?.PermanentId ?? IdentitySql.Nobody)
                    .ConfigureAwait(false);
            },
            cancellationToken);

    public Task<DirectoryChange> RemoveAsync(long id, CancellationToken cancellationToken) => engine.ChangeAsync(
        DirectoryScope.OfLogin(-id), default(ChangeNotice),
        async session =>
        {
            _ = await session.RunAsync(TokenStore.RemoveStopped, id).ConfigureAwait(false);
            _ = await session.RunAsync("DELETE FROM second_factor WHERE owner = $1", -id).ConfigureAwait(false);
            _ = await session.RunAsync("DELETE FROM invitation WHERE owner = $1", -id).ConfigureAwait(false);
            _ = await RecoveryStore.ForgetAsync(session, -id).ConfigureAwait(false);
            return await session.ChangeRowAsync("DELETE FROM administrator WHERE id = $1", id).ConfigureAwait(false);
        },
        cancellationToken);

    private static SqlQuery<AdministratorRow> Where(ISqlSession session, string condition) =>
        Rows.Append($"WHERE {condition}").With(session.Secrets);

    private static Func<ISqlRow, SecretProtector, AdministratorRow> Declare(SqlFields fields)
    {
        var id = fields.Number("a.id");
        var name = fields.Text("a.name");
        var tenant = fields.Number("a.tenant");
        var role = fields.Number("a.role");
        var keys = new KeyFields(fields);
        var created = fields.Time("a.created");
        var tenantName = fields.TextOrNull("t.name");
        var isTenantSuspended = fields.Flag("CAST(coalesce(t.is_suspended, a.tenant) AS bigint)");
        var isTenantLocked = fields.Flag(HostLockSql.OfTenant);
        var requiresSecondFactor = fields.Flag("t.requires_second_factor");
        var hasSecondFactor = fields.Flag("(SELECT count(*) FROM second_factor f WHERE f.owner = -a.id)");
        var providerSubject = fields.TextOrNull("a.provider_subject");
        var person = fields.Number("coalesce(u.permanent_id, u.id, abs(nullif(a.person, 0)), a.permanent_id, a.id)");
        var user = fields.TextOrNull("(SELECT u.local_part || '@' || d.name FROM domain d WHERE d.id = u.domain)");
        var isLocked = fields.Flag($"CASE WHEN {IdentitySql.IsLocked} THEN 1 ELSE 0 END");
        var voidBefore = fields.TimeOrNull("u.void_before");
        return (row, secrets) =>
        {
            var credentials = new CredentialReader(row, secrets);
            return new(
                id(row), name(row), tenant(row) == 0 ? null : new TenantId(tenant(row)), (int)role(row),
                credentials.Keys(keys) ?? new([.. keys.Salt(row)], (int)keys.Iterations(row), [], []), created(row))
            {
                PasswordProblem = credentials.Problem,
                TenantName = tenantName(row),
                IsTenantSuspended = isTenantSuspended(row),
                IsTenantLocked = isTenantLocked(row),
                TenantRequiresSecondFactor = requiresSecondFactor(row),
                HasSecondFactor = hasSecondFactor(row),
                ProviderSubject = providerSubject(row),
                PermanentId = person(row),
                User = user(row),
                IsLocked = isLocked(row),
                VoidBefore = voidBefore(row),
            };
        };
    }
}
