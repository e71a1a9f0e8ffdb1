using MailCluster.Actors.Runtime;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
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
    /// <summary>All but one of these can replace a connection of another kind that cannot be reopened.</summary>
    private const int Reserve = 3;

    // Searches and exports get half of the connections, and those of one tenant get a quarter.
    private readonly SemaphoreSlim _bulk = new(Math.Max(1, options.ReadConnections / 2));
    private readonly KeyedSlots<TenantId> _bulkOfTenant = new(Math.Max(1, options.ReadConnections / 4));
    private int _waiting;

    public ConnectionPool Connections { get; } =
        new(source, options.ReadConnections, Math.Min(Reserve, options.ReadConnections));

    public void Dispose()
    {
        Connections.Dispose();
        _bulk.Dispose();
    }

    /// <summary>Switches later reads to the given connection source.</summary>
    public void Take(DatabaseSource next) => Connections.Take(next);

    /// <exception cref="StoreUnavailableException">
    /// The database is unavailable, or too many reads are waiting.
    /// </exception>
    public ValueTask<TResult> ReadAsync<TState, TResult>(
        Func<NpgsqlConnection, TState, CancellationToken, ValueTask<TResult>> read, TState state,
        CancellationToken cancellationToken) => BulkReads.Tenant is { } tenant
            ? RunInShareAsync(tenant, read, state, cancellationToken)
            : RunAsync(read, state, cancellationToken);

    /// <summary>
    /// Runs an administrative transaction, which may take long and is not cancelled once started. It is committed when
    /// the task completes. If the task fails, the outcome is unknown.
    /// </summary>
    public async Task<TResult> WriteAsync<TResult>(
        Func<NpgsqlConnection, CancellationToken, ValueTask<TResult>> write, CancellationToken cancellationToken)
    {
        return await RunAsync(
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

    private async ValueTask<TResult> RunInShareAsync<TState, TResult>(
        TenantId tenant, Func<NpgsqlConnection, TState, CancellationToken, ValueTask<TResult>> read, TState state,
        CancellationToken cancellationToken)
    {
        // A read inside this one must not wait for the share that this one holds.
        BulkReads.Suspend();
        return await _bulkOfTenant.RunAsync(
            tenant,
            async () =>
            {
                await _bulk.WaitAsync(cancellationToken).ConfigureAwait(false);
                try
                {
                    return await RunAsync(read, state, cancellationToken).ConfigureAwait(false);
                }
                finally
                {
                    _bulk.Release();
                }
            },
            cancellationToken).ConfigureAwait(false);
    }

    private async ValueTask<TResult> RunAsync<TState, TResult>(
        Func<NpgsqlConnection, TState, CancellationToken, ValueTask<TResult>> read, TState state,
        CancellationToken cancellationToken)
    {
        try
        {
            using var loan = await RentAsync(cancellationToken).ConfigureAwait(false);
            metrics.Reads.Add(1);
            loan.HasFailed = true;
            var result = await read(loan.Connection, state, cancellationToken).ConfigureAwait(false);
            loan.HasFailed = false;
            return result;
        }
        catch (Exception thrown) when (PostgresErrors.IsOfDatabase(thrown))
        {
            throw PostgresErrors.Unavailable(thrown);
        }
    }

    private async ValueTask<ConnectionPool.Loan> RentAsync(CancellationToken cancellationToken)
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
            return await Connections.RentAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }
    }
}
