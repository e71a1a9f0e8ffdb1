using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Storage.History;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Domains;
using MailCluster.Storage.Stores.Mailboxes;

namespace MailCluster.Storage.Stores.Terms;

/// <param name="RestorableUntil">Null once the erasure has begun.</param>
internal sealed record Termination(DateTimeOffset? RestorableUntil);

/// <summary>
/// Terminates, restores and erases tenants. A termination suspends the tenant and leaves all its rows in place, so
/// it costs the same for every size, and its undo cannot miss a feature (decision 88).
/// </summary>
internal sealed class TerminationStore(ISqlEngine engine, RemovedKeeping keeping, TimeProvider time)
{
    private const long Erasing = AccountEraser.Erasing;
    private const int BatchRows = AccountEraser.BatchRows;

    private const string Insert =
        "INSERT INTO termination (tenant, since, was_suspended) SELECT id, $2, is_suspended FROM tenant WHERE id = $1 "
        + "ON CONFLICT (tenant) DO UPDATE SET since = excluded.since "
        + "WHERE excluded.since < 0 AND termination.since >= 0";

    private const string Since = "SELECT since FROM termination WHERE tenant = $1";

    private const string Suspend = "UPDATE tenant SET is_suspended = CAST($2 AS integer) WHERE id = $1";

    // While the move of a domain is unfinished, its accounts belong to two tenants. The erasure of both waits.
    private const string IsDue = $"since <= $1 AND NOT {HasOthersAccounts} AND ({HasDomains} OR NOT {HasAccounts})";

    private const string HasOthersAccounts = """
        EXISTS (SELECT 1 FROM domain d JOIN account a ON a.domain = d.id
            WHERE d.tenant = termination.tenant AND a.tenant <> d.tenant)
        """;

    private const string HasDomains = "EXISTS (SELECT 1 FROM domain d WHERE d.tenant = termination.tenant)";
    private const string HasAccounts = "EXISTS (SELECT 1 FROM account a WHERE a.tenant = termination.tenant)";

    private const string FindDue = $"SELECT tenant FROM termination WHERE {IsDue} ORDER BY since LIMIT 1";

    private const string FindIfDue = $"SELECT tenant FROM termination WHERE tenant = $2 AND {IsDue}";

    private const string Undo = "DELETE FROM termination WHERE tenant = $1 AND since >= 0 RETURNING was_suspended";

    // An undo deletes this row unless it has been changed, so only one of the two succeeds.
    private const string Begin = "UPDATE termination SET since = $3 WHERE tenant = $2 AND since <= $1";

    private static readonly string[] s_batchesOfDomain =
    [
        "DELETE FROM alias_target WHERE domain = $1 AND folded IN "
            + "(SELECT folded FROM alias_target WHERE domain = $1 ORDER BY folded LIMIT $2)",
        "DELETE FROM alias WHERE domain = $1 AND folded IN (SELECT folded FROM alias WHERE domain = $1 LIMIT $2)",
    ];

    private static readonly string[] s_batchesOfTenant =
    [
        "UPDATE account SET removed = -1 WHERE id IN "
            + "(SELECT id FROM account WHERE tenant = 0 - $1 AND removed >= 0 LIMIT $2)",
        "DELETE FROM former_user WHERE tenant = $1 AND person IN "
            + "(SELECT person FROM former_user WHERE tenant = $1 LIMIT $2)",
    ];

    /// <summary>Returns null if the tenant is not terminated.</summary>
    public async ValueTask<Termination?> FindAsync(TenantId tenant, CancellationToken cancellationToken)
    {
        var since = await engine.ReadAsync(session => session.NumberAsync(Since, tenant.Value), cancellationToken)
            .ConfigureAwait(false);
        if (since is null)
        {
            return null;
        }

        if (since == Erasing)
        {
            return new(RestorableUntil: null);
        }

        var due = DateTimeOffset.FromUnixTimeMilliseconds(since.Value) + keeping.AccountsFor;
        var paused = await engine.ReadAsync(ErasurePause.ReadEndAsync, cancellationToken).ConfigureAwait(false);
        return new(paused > due ? paused : due);
    }

    /// <summary>A repeated call writes nothing, and so does not extend the time.</summary>
    public Task TerminateAsync(TenantId tenant, bool forGood, CancellationToken cancellationToken)
    {
        var erasesNow = forGood || keeping.AccountsFor <= TimeSpan.Zero;
        var since = erasesNow ? Erasing : time.GetUtcNow().ToUnixTimeMilliseconds();
        return engine.ChangeAsync(
            DirectoryScope.Of(tenant), session => TerminateAsync(session, tenant, since),
            isChanged => isChanged ? ChangeNotice.Of(tenant) : default, cancellationToken);
    }

    /// <returns>Conflict if the erasure has begun.</returns>
    public Task<DirectoryChange> RestoreAsync(TenantId tenant, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            DirectoryScope.Of(tenant), ChangeNotice.Of(tenant), session => RestoreAsync(session, tenant),
            cancellationToken);

    /// <summary>Returns a tenant that is due and can no longer be restored, or null.</summary>
    public async Task<TenantId?> BeginErasureAsync(CancellationToken cancellationToken)
    {
        var before = await ErasurePause
            .FindDueTimeAsync(engine, time.GetUtcNow(), keeping.AccountsFor, cancellationToken).ConfigureAwait(false);
        var due = await engine.ReadAsync(session => session.NumberAsync(FindDue, before), cancellationToken)
            .ConfigureAwait(false);
        if (due is not { } id)
        {
            return null;
        }

        var begun = await engine.WriteAsync(session => session.RunAsync(Begin, before, id, Erasing), cancellationToken)
            .ConfigureAwait(false);
        return begun > 0 ? new TenantId(id) : null;
    }

    /// <summary>Removes a part of that tenant. <see cref="RemovedStore"/> erases the mailboxes.</summary>
    public async Task EraseBatchAsync(TenantId tenant, AuditActor actor, CancellationToken cancellationToken)
    {
        using var audit = AuditScope.Empty(actor);
        _ = await engine.ChangeAsync(
            DirectoryScope.Of(tenant), session => EraseBatchAsync(session, tenant, audit), static notice => notice,
            cancellationToken).ConfigureAwait(false);
    }

    private static async ValueTask<bool> TerminateAsync(ISqlSession session, TenantId tenant, long since)
    {
        var written = await session.RunAsync(Insert, tenant.Value, since).ConfigureAwait(false);
        if (written == 0)
        {
            return false;
        }

        var suspended = await session.RunAsync(Suspend, tenant.Value, 1L).ConfigureAwait(false);
        return suspended > 0;
    }

    private async ValueTask<DirectoryChange> RestoreAsync(ISqlSession session, TenantId tenant)
    {
        if (await session.NumberAsync(Undo, tenant.Value).ConfigureAwait(false) is { } wasSuspended)
        {
            _ = await HostLockStore.PauseExpiryAsync(session, tenant, time.GetUtcNow()).ConfigureAwait(false);
            return await session.ChangeRowAsync(Suspend, tenant.Value, wasSuspended).ConfigureAwait(false);
        }

        if (await session.FindTenantAsync(tenant).ConfigureAwait(false) is null)
        {
            return DirectoryChange.NotFound;
        }

        // A row that the undo has left is being erased.
        var since = await session.NumberAsync(Since, tenant.Value).ConfigureAwait(false);
        return since is null ? DirectoryChange.Done : DirectoryChange.Conflict;
    }

    private static async ValueTask<ChangeNotice> EraseBatchAsync(ISqlSession session, TenantId tenant, AuditScope audit)
    {
        if (await session.NumberAsync(FindIfDue, Erasing, tenant.Value).ConfigureAwait(false) is null)
        {
            return default;
        }

        if (await session.ListDomainsAsync(tenant, "", 1).ConfigureAwait(false) is [var domain])
        {
            var accounts = await session.NumbersAsync(
                "SELECT id FROM account WHERE domain = $1 LIMIT $2", domain.Id.Value, BatchRows).ConfigureAwait(false);
            await RemovedAccounts.HideAsync(session, domain, accounts.Sort(), Erasing).ConfigureAwait(false);
            var hasMore = accounts.Length >= BatchRows;
            if (!hasMore)
            {
                hasMore = await RunFirstAsync(session, s_batchesOfDomain, domain.Id.Value).ConfigureAwait(false);
            }

            if (!hasMore)
            {
                await RemovedDomains.HideAsync(session, domain, Erasing).ConfigureAwait(false);
                _ = await RemovedDomains.EraseAsync(session, domain.Id.Value).ConfigureAwait(false);
                _ = audit.Add("domain.remove", tenant, domain.Name);
            }

            return ChangeNotice.OfDomain(domain.Name, Topics.Directory | Topics.Limits);
        }

        if (!await RunFirstAsync(session, s_batchesOfTenant, tenant.Value).ConfigureAwait(false))
        {
            foreach (var (name, id) in await session.ListAsync(
                "SELECT name, coalesce(permanent_id, id) FROM tenant WHERE id = $1",
                static row => (row.Text(0), row.Number(1)), tenant.Value).ConfigureAwait(false))
            {
                audit.Add("tenant.remove", tenant, name).RemovedId = id;
            }

            await TenantStore.DeleteAsync(session, tenant).ConfigureAwait(false);
        }

        return default;
    }

    /// <summary>Runs the statements until one changes a row. Returns false if none does.</summary>
    private static async ValueTask<bool> RunFirstAsync(ISqlSession session, string[] statements, long owner)
    {
        foreach (var sql in statements)
        {
            if (await session.RunAsync(sql, owner, BatchRows).ConfigureAwait(false) > 0)
            {
                return true;
            }
        }

        return false;
    }
}
