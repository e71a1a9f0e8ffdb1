using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.Stores;

/// <summary>Reads from the running store or from a backup.</summary>
internal interface ISqlReader
{
    /// <inheritdoc cref="ISqlSession.Secrets"/>
    SecretProtector Secrets => SecretProtector.None;

    /// <exception cref="StoreUnavailableException">The database cannot be read.</exception>
    ValueTask<T> ReadAsync<T>(Func<ISqlSession, ValueTask<T>> read, CancellationToken cancellationToken);

    /// <summary>Like ReadAsync, but cheaper. Every query must be fit to be a <see cref="SqlLookup"/>.</summary>
    ValueTask<T> ReadByIndexAsync<T>(Func<ISqlSession, ValueTask<T>> read, CancellationToken cancellationToken) =>
        ReadAsync(read, cancellationToken);
}

/// <summary>Abstracts SQLite and PostgreSQL for the stores that are written once for both.</summary>
internal interface ISqlEngine : ISqlReader
{
    /// <summary>Raised on every node after a change. Features subscribe to the node's cache instead.</summary>
    event Action<ImmutableArray<Notice>> Noticed;

    /// <summary>
    /// Runs one transaction, which is durable when the task completes. Its loss in a failover stops all nodes, unless
    /// it is <see cref="Bookkeeping"/>.
    /// </summary>
    /// <exception cref="StoreUnavailableException">Nothing was written, or the outcome is unknown.</exception>
    Task<T> WriteAsync<T>(Func<ISqlSession, ValueTask<T>> write, CancellationToken cancellationToken);

    /// <summary>
    /// Runs a statement that changes at most one row. If it does, the inserts run in the same transaction, and the
    /// result is true. PostgreSQL needs one round trip for it all. It is not meant for audited changes.
    /// </summary>
    /// <exception cref="StoreUnavailableException">Nothing was written, or the outcome is unknown.</exception>
    Task<bool> InsertIfChangedAsync(string sql, object?[] values, params SqlInsert[] inserts) => WriteAsync(
        async session =>
        {
            var isChanged = await session.RunAsync(sql, values).ConfigureAwait(false) > 0;
            foreach (var (table, columns, onConflict) in isChanged ? inserts : [])
            {
                await session.InsertAsync(table, columns, onConflict).ConfigureAwait(false);
            }

            return isChanged;
        },
        CancellationToken.None);

    /// <summary>
    /// Runs one transaction that changes the directory. Those with overlapping scopes run one at a time in the whole
    /// cluster, so what one has read in its scope is still true when it writes. Only they may add or delete mailboxes.
    /// </summary>
    /// <param name="notice">Derives from the result which objects have changed.</param>
    /// <exception cref="StoreUnavailableException">Nothing was written, or the outcome is unknown.</exception>
    Task<T> ChangeAsync<T>(
        DirectoryScope scope, Func<ISqlSession, ValueTask<T>> change, Func<T, ChangeNotice> notice,
        CancellationToken cancellationToken);
}

internal static class SqlEngineExtensions
{
    /// <summary>Runs one transaction as <see cref="Bookkeeping"/>.</summary>
    public static async Task<T> WriteBookkeepingAsync<T>(
        this ISqlEngine engine, Func<ISqlSession, ValueTask<T>> write, CancellationToken cancellationToken)
    {
        using var bookkeeping = new Bookkeeping();
        return await engine.WriteAsync(write, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Changes the directory and, on success, sends the notice to all nodes.</summary>
    public static Task<DirectoryChange> ChangeAsync(
        this ISqlEngine engine, DirectoryScope scope, ChangeNotice notice,
        Func<ISqlSession, ValueTask<DirectoryChange>> change, CancellationToken cancellationToken) =>
        engine.ChangeAsync(
            scope, change, result => result == DirectoryChange.Done ? notice : default, cancellationToken);

    /// <summary>Runs an UPDATE or DELETE. Returns NotFound if it matched no row.</summary>
    public static async ValueTask<DirectoryChange> ChangeRowAsync(
        this ISqlSession session, string sql, params object?[] values) =>
        await session.RunAsync(sql, values).ConfigureAwait(false) == 0
            ? DirectoryChange.NotFound
            : DirectoryChange.Done;
}
