using MailCluster.Actors.Storage;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// The connection pool for reads and directory changes. A caller borrows a connection for one short operation. When all
/// are in use, a limited number of callers wait.
/// </summary>
internal sealed class ReadPool(
    DatabaseSource source, PostgresStoreOptions options, Availability availability, StorageMetrics metrics)
    : IDisposable
{
    private DatabaseSource _source = source;
    private readonly SemaphoreSlim _free = new(options.ReadConnections, options.ReadConnections);
    private readonly SemaphoreSlim _turn = new(1, 1);
    private int _waiting;

    public void Dispose()
    {
        _free.Dispose();
        _turn.Dispose();
    }

    /// <summary>Switches later reads to the given connection source.</summary>
    public void Take(DatabaseSource source) => Volatile.Write(ref _source, source);

    /// <exception cref="StoreUnavailableException">
    /// The database is unavailable, or too many reads are waiting.
    /// </exception>
    public async ValueTask<TResult> ReadAsync<TState, TResult>(
        Func<NpgsqlConnection, TState, CancellationToken, ValueTask<TResult>> read, TState state,
        CancellationToken cancellationToken)
    {
        await WaitAsync(_free, cancellationToken).ConfigureAwait(false);
        metrics.Reads.Add(1);
        try
        {
            await using var connection =
                await Volatile.Read(ref _source).OpenAsync(cancellationToken).ConfigureAwait(false);
            return await read(connection, state, cancellationToken).ConfigureAwait(false);
        }
        catch (Exception thrown) when (PostgresErrors.IsOfDatabase(thrown))
        {
            throw PostgresErrors.Unavailable(thrown);
        }
        finally
        {
            _free.Release();
        }
    }

    /// <summary>
    /// Runs an administrative transaction, which may take long and is not cancelled once started. It is committed when
    /// the task completes. If the task fails, the outcome is unknown.
    /// </summary>
    public async Task<TResult> WriteAsync<TResult>(
        Func<NpgsqlConnection, CancellationToken, ValueTask<TResult>> write, CancellationToken cancellationToken)
    {
        return await ReadAsync(
            static async (connection, work, stop) =>
            {
                stop.ThrowIfCancellationRequested();
                await using var transaction =
                    await connection.BeginTransactionAsync(CancellationToken.None).ConfigureAwait(false);
                var result = await work(connection, CancellationToken.None).ConfigureAwait(false);
                await transaction.CommitAsync(CancellationToken.None).ConfigureAwait(false);
                return result;
            },
            write,
            cancellationToken).ConfigureAwait(false);
    }

    /// <summary>
    /// Like <see cref="WriteAsync"/>, for transactions that all need the same lock. They wait for each other without a
    /// connection, so that a flood of them leaves the pool to the reads.
    /// </summary>
    public async Task<TResult> WriteInTurnAsync<TResult>(
        Func<NpgsqlConnection, CancellationToken, ValueTask<TResult>> write, CancellationToken cancellationToken)
    {
        await WaitAsync(_turn, cancellationToken).ConfigureAwait(false);
        try
        {
            return await WriteAsync(write, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _turn.Release();
        }
    }

    private async ValueTask WaitAsync(SemaphoreSlim semaphore, CancellationToken cancellationToken)
    {
        if (availability.IsUnreachable)
        {
            throw new StoreUnavailableException("The database is unavailable.");
        }

        if (Interlocked.Increment(ref _waiting) > options.ReadsWaitingMax)
        {
            Interlocked.Decrement(ref _waiting);
            throw new StoreUnavailableException("Too many reads are waiting for the database.");
        }

        try
        {
            await semaphore.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }
    }
}
