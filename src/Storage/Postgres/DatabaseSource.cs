using System.Collections.Immutable;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>Opens connections for one purpose, always to the writable server.</summary>
/// <param name="servers">One data source for each server in the connection string.</param>
internal sealed class DatabaseSource(ImmutableArray<NpgsqlDataSource> servers, ServerSearch search) : IAsyncDisposable
{
    /// <summary>If a connection has not opened after this time, all servers are probed for a new primary.</summary>
    private static readonly TimeSpan s_hesitation = TimeSpan.FromMilliseconds(200);

    /// <param name="cancellationToken">
    /// Cancels the wait, but not the connection attempt. A connection that opens late goes to the pool, so a caller
    /// whose timeout is shorter than a connect eventually succeeds.
    /// </param>
    public ValueTask<NpgsqlConnection> OpenAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var server = search.Current;
        var opening = servers[server].OpenConnectionAsync(CancellationToken.None);
        return opening.IsCompletedSuccessfully
            ? opening
            : new(WaitAsync(server, opening.AsTask(), cancellationToken));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in servers)
        {
            await server.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task<NpgsqlConnection> WaitAsync(
        int server, Task<NpgsqlConnection> opening, CancellationToken cancellationToken)
    {
        try
        {
            if (servers.Length == 1
                || await IsOpenAsync(opening, s_hesitation, cancellationToken).ConfigureAwait(false))
            {
                return await opening.WaitAsync(cancellationToken).ConfigureAwait(false);
            }

            var finding = search.FindAsync();
            _ = await Task.WhenAny(opening, finding).WaitAsync(cancellationToken).ConfigureAwait(false);
            if (opening.IsCompletedSuccessfully)
            {
                return await opening.ConfigureAwait(false);
            }

            var found = await finding.WaitAsync(cancellationToken).ConfigureAwait(false);
            if (found.Server == server
                || (found.Server is null && opening.Exception?.InnerException is PostgresException))
            {
                return await opening.WaitAsync(cancellationToken).ConfigureAwait(false);
            }

            if (found.Server is not { } other)
            {
                throw new NoWritesException(found.Answers, isPassing: true);
            }

            _ = LeaveAsync(opening);
            (server, opening) = (other, servers[other].OpenConnectionAsync(CancellationToken.None).AsTask());
            return await opening.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch
        {
            _ = LeaveAsync(opening);
            throw;
        }
    }

    private static async Task<bool> IsOpenAsync(
        Task<NpgsqlConnection> opening, TimeSpan timeout, CancellationToken cancellationToken)
    {
        await ((Task)opening).WaitAsync(timeout, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return opening.IsCompletedSuccessfully;
    }

    /// <summary>Waits for an abandoned connection attempt and returns its connection to the pool, if any.</summary>
    private static async Task LeaveAsync(Task<NpgsqlConnection> opening)
    {
        await ((Task)opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (opening.IsCompletedSuccessfully)
        {
            await (await opening.ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
        }
    }
}
