using MailCluster.Actors.Storage;

namespace MailCluster.Storage.Stores;

/// <summary>Says which caches a change makes stale. The default value names none.</summary>
/// <param name="Domain">
/// The domain whose directory entries changed. Empty means all domains, and null means none.
/// </param>
/// <param name="Limits">Whether quotas or retention may have changed.</param>
internal readonly record struct ChangeNotice(string? Domain, bool Limits = false)
{
    public static readonly ChangeNotice Everything = new("", Limits: true);
}

/// <summary>Reads from the running store or from a backup.</summary>
internal interface ISqlReader
{
    /// <exception cref="StoreUnavailableException">The database cannot be read.</exception>
    ValueTask<T> ReadAsync<T>(Func<ISqlSession, ValueTask<T>> read, CancellationToken cancellationToken);
}

/// <summary>Abstracts SQLite and PostgreSQL for the stores that are written once for both.</summary>
internal interface ISqlEngine : ISqlReader
{
    /// <summary>Raised on every node after a change whose notice names a domain.</summary>
    event Action<string> DirectoryChanged;

    /// <summary>Raised on every node after a change that may affect quotas or retention.</summary>
    event Action LimitsChanged;

    /// <summary>Runs one transaction, which is durable when the task completes.</summary>
    /// <exception cref="StoreUnavailableException">Nothing was written, or the outcome is unknown.</exception>
    Task<T> WriteAsync<T>(Func<ISqlSession, ValueTask<T>> write, CancellationToken cancellationToken);

    /// <summary>
    /// Runs one transaction that changes the directory. These run one at a time in the whole cluster, so what such a
    /// transaction has read is still true when it writes. Only they may add or delete mailboxes.
    /// </summary>
    /// <param name="notice">Derives from the result which caches all nodes must drop.</param>
    /// <exception cref="StoreUnavailableException">Nothing was written, or the outcome is unknown.</exception>
    Task<T> ChangeAsync<T>(
        Func<ISqlSession, ValueTask<T>> change, Func<T, ChangeNotice> notice, CancellationToken cancellationToken);
}

internal static class SqlEngineExtensions
{
    /// <summary>Changes the directory and, on success, sends the notice to all nodes.</summary>
    public static Task<DirectoryChange> ChangeAsync(
        this ISqlEngine engine, ChangeNotice notice, Func<ISqlSession, ValueTask<DirectoryChange>> change,
        CancellationToken cancellationToken) =>
        engine.ChangeAsync(change, result => result == DirectoryChange.Done ? notice : default, cancellationToken);

    /// <summary>Changes the directory and, on success, makes all nodes drop all their caches.</summary>
    public static Task<DirectoryChange> ChangeAsync(
        this ISqlEngine engine, Func<ISqlSession, ValueTask<DirectoryChange>> change,
        CancellationToken cancellationToken) =>
        engine.ChangeAsync(ChangeNotice.Everything, change, cancellationToken);

    /// <summary>Runs an UPDATE or DELETE. Returns NotFound if it matched no row.</summary>
    public static async ValueTask<DirectoryChange> ChangeRowAsync(
        this ISqlSession session, string sql, params object?[] values) =>
        await session.RunAsync(sql, values).ConfigureAwait(false) == 0
            ? DirectoryChange.NotFound
            : DirectoryChange.Done;
}
