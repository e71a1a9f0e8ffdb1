using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Storage.Postgres.FullText;

/// <summary>Advisory locks for writes to the index (PostgreSQL §13.3.5). Unlike row locks, they write no WAL.</summary>
internal static class IndexLocks
{
    /// <summary>
    /// Waits for the running writes to the index of tenant $1. Later writes cannot overtake it: an advisory lock is
    /// granted only "if it does not conflict with any existing or waiting lock request" (PostgreSQL,
    /// src/backend/storage/lmgr/README). A row locked FOR SHARE has no such queue.
    /// </summary>
    public const string AwaitWrites = $"SELECT pg_advisory_xact_lock({TenantLocks}, ($1 % 2147483647)::integer)";

    /// <summary>The first key of the locks whose second key is a tenant.</summary>
    private const string TenantLocks = "1296651593";

    /// <summary>The first key of the locks whose second key is a mailbox.</summary>
    private const string MailboxLocks = "1296651650";

    private const string LockTenant =
        $"SELECT pg_advisory_xact_lock_shared({TenantLocks}, (abs(tenant) % 2147483647)::integer) "
        + "FROM account WHERE id = $1";

    private const string TryLockBoth = $"""
        SELECT (pg_try_advisory_xact_lock_shared({TenantLocks}, (abs(tenant) % 2147483647)::integer)
            AND pg_try_advisory_xact_lock({MailboxLocks}, (id % 2147483647)::integer))::integer::bigint
        FROM account WHERE id = $1
        """;

    /// <summary>Excludes other writers from the indexes of these mailboxes. The order prevents deadlocks.</summary>
    public static ValueTask<int> LockMailboxesAsync(ISqlSession session, IEnumerable<long> mailboxes) =>
        session.RunAsync(
            $"SELECT pg_advisory_xact_lock({MailboxLocks}, key) FROM unnest($1::integer[]) AS key",
            mailboxes.Select(static mailbox => (int)(mailbox % int.MaxValue)).Distinct().Order().ToArray());

    /// <summary>Takes the locks for adding to a mailbox's index.</summary>
    /// <param name="blocksRemoval">
    /// Also keeps the user from being removed until the commit. Moving entries between tables needs this, because an
    /// erasure could miss them.
    /// </param>
    /// <returns>False if the user is removed, or the tenant has turned the index off.</returns>
    public static async ValueTask<bool> BeginWriteAsync(ISqlSession session, long mailbox, bool blocksRemoval)
    {
        // The setting is read after the lock is taken: either this write sees that the index is off, or the purge waits
        // for it and then finds its rows.
        _ = await session.RunAsync(LockTenant, mailbox).ConfigureAwait(false);
        _ = await LockMailboxesAsync(session, [mailbox]).ConfigureAwait(false);
        var setting = blocksRemoval ? TenantSql.SearchIndex + " FOR SHARE OF a" : TenantSql.SearchIndex;
        return await session.NumberAsync(setting, mailbox).ConfigureAwait(false) is not (null or 0);
    }

    /// <summary>Takes the locks for removing entries from a mailbox's index, without waiting.</summary>
    /// <returns>False if a lock is taken, or if an erasure or a purge will delete the whole index.</returns>
    public static async ValueTask<bool> TryBeginRemovalAsync(ISqlSession session, long mailbox) =>
        await session.NumberAsync(TryLockBoth, mailbox).ConfigureAwait(false) is 1
        && await session.NumberAsync(TenantSql.SearchIndex, mailbox).ConfigureAwait(false) is not (null or 0);
}
