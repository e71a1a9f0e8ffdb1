using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>Stores the host's locks of tenants and users. A null message stands for no lock.</summary>
internal sealed class HostLockStore(ISqlEngine engine, TimeProvider time)
{
    public const int MessageLengthMax = 1000;

    private const int BatchRows = 500;

    private static readonly Table s_tenants = new("tenant_lock", "tenant", "tenant");
    private static readonly Table s_users = new("user_lock", "mailbox", "account");

    public ValueTask<string?> FindAsync(TenantId tenant, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => FindAsync(session, s_tenants, tenant.Value), cancellationToken);

    /// <summary>Returns the user's own lock, without that of the tenant.</summary>
    public ValueTask<string?> FindAsync(AccountId user, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => FindAsync(session, s_users, user.Value), cancellationToken);

    /// <summary>Returns the address of one of the tenant's locked users, or null.</summary>
    public ValueTask<string?> FindLockedUserAsync(TenantId tenant, CancellationToken cancellationToken) =>
        FindLockedUserAsync("tenant", tenant.Value, cancellationToken);

    public ValueTask<string?> FindLockedUserAsync(DomainId domain, CancellationToken cancellationToken) =>
        FindLockedUserAsync("domain", domain.Value, cancellationToken);

    public Task SetAsync(TenantId tenant, string? message, AuditEntry audit, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(tenant), session => SetAsync(session, s_tenants, tenant.Value, message, audit),
            isChanged => isChanged ? ChangeNotice.Of(tenant) : default, cancellationToken);

    public Task SetAsync(AccountRecord user, string? message, AuditEntry audit, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(user), session => SetAsync(session, s_users, user.Id.Value, message, audit),
            isChanged => isChanged ? ChangeNotice.Of(user) : default, cancellationToken);

    /// <summary>Deletes lifted locks whose pause of expiry is over.</summary>
    /// <returns>True if there may be more.</returns>
    public Task<bool> ForgetBatchAsync(CancellationToken cancellationToken) => engine.WriteAsync(
        async session =>
        {
            var before = (time.GetUtcNow() - MailboxRules.ExpiryPauseAfterLock).ToUnixTimeMilliseconds();
            var rows = 0;
            foreach (var (table, key, _) in (Table[])[s_tenants, s_users])
            {
                rows += await session.RunAsync(
                    $"DELETE FROM {table} WHERE {key} IN "
                    + $"(SELECT {key} FROM {table} WHERE lifted <= $1 LIMIT $2 FOR UPDATE SKIP LOCKED)",
                    before, BatchRows).ConfigureAwait(false);
            }

            return rows >= BatchRows;
        },
        cancellationToken);

    /// <summary>Pauses the tenant's expiry as if a lock had been lifted now. A lock in force stays.</summary>
    internal static ValueTask<int> PauseExpiryAsync(ISqlSession session, TenantId tenant, DateTimeOffset now) =>
        session.RunAsync(
            "INSERT INTO tenant_lock (tenant, message, lifted) VALUES ($1, '', $2) ON CONFLICT (tenant) "
            + "DO UPDATE SET lifted = excluded.lifted WHERE tenant_lock.lifted IS NOT NULL",
            tenant.Value, now.ToUnixTimeMilliseconds());

    private static ValueTask<string?> FindAsync(ISqlSession session, Table table, long id) => session.FindAsync(
        $"SELECT message FROM {table.Name} WHERE {table.Key} = $1 AND lifted IS NULL", static row => row.Text(0), id);

    private ValueTask<string?> FindLockedUserAsync(string column, long id, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            session => session.FindAsync(
                "SELECT a.local_part || '@' || d.name FROM account a JOIN domain d ON d.id = a.domain "
                + $"WHERE a.{column} = $1 AND EXISTS ({HostLockSql.UserIs}a.id) LIMIT 1",
                static row => row.Text(0), id),
            cancellationToken);

    private async ValueTask<bool> SetAsync(ISqlSession session, Table table, long id, string? message, AuditEntry audit)
    {
        var old = await FindAsync(session, table, id).ConfigureAwait(false);
        audit.Set("locked", old is not null, message is not null).Set("message", old, message);
        if (old == message)
        {
            return false;
        }

        if (message is null)
        {
            var lifted = await session.RunAsync(
                $"UPDATE {table.Name} SET message = '', lifted = $2 WHERE {table.Key} = $1", id,
                time.GetUtcNow().ToUnixTimeMilliseconds()).ConfigureAwait(false);
            return lifted > 0;
        }

        var locked = await session.RunAsync(
            $"""
            INSERT INTO {table.Name} ({table.Key}, message) SELECT id, $2 FROM {table.Owner} WHERE id = $1
            ON CONFLICT ({table.Key}) DO UPDATE SET message = excluded.message, lifted = NULL
            """,
            id, message).ConfigureAwait(false);
        return locked > 0;
    }

    private sealed record Table(string Name, string Key, string Owner);
}
