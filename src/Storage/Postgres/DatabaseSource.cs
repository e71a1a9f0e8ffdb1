using System.Collections.Immutable;
using System.Net.Sockets;
using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>Opens connections for one purpose, always to the writable server.</summary>
/// <param name="servers">One data source for each server in the connection string.</param>
internal sealed class DatabaseSource(
    ImmutableArray<NpgsqlDataSource> servers, ServerSearch search, SessionSettings session, PostgresDatabase database)
    : IAsyncDisposable
{
    /// <summary>If a connection has not opened after this time, all servers are probed for a new primary.</summary>
    private static readonly TimeSpan s_hesitation = TimeSpan.FromMilliseconds(200);

    /// <inheritdoc cref="PrimaryServer.Generation"/>
    public int Generation => database.Primary.Generation;

    public ConnectionAges Ages => database.Ages;

    /// <summary>Logs in to every server, which lets <see cref="PrimaryServer"/> notice a new primary.</summary>
    public Task SearchAsync()
    {
        database.Primary.NoteSilence();
        return search.FindAsync();
    }

    /// <summary>Opens a connection. If that is refused, it takes over one of the node's read connections.</summary>
    public async ValueTask<NpgsqlConnection> OpenAsync(CancellationToken cancellationToken)
    {
        // A running node gets here after it has lost a connection, perhaps to a restart of the server.
        database.Spares?.TestIdle();
        try
        {
            return await OpenNewAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (Exception thrown) when (thrown is SocketException
            or (NpgsqlException { InnerException: not TimeoutException } and not NoWritesException))
        {
            if (database.Spares is { } spares
                && await AdoptAsync(spares, cancellationToken).ConfigureAwait(false) is { } spare)
            {
                return spare;
            }

            throw;
        }
    }

    /// <param name="cancellationToken">Cancels the wait, but not the connection attempt.</param>
    public ValueTask<NpgsqlConnection> OpenNewAsync(CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var server = search.Current;
        return new(WaitAsync(server, ConnectAsync(server), cancellationToken));
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var server in servers)
        {
            await server.DisposeAsync().ConfigureAwait(false);
        }
    }

    private async Task<NpgsqlConnection> ConnectAsync(int server)
    {
        using var replaced = new CancellationTokenSource();
        var attempt = database.Login.OpenAsync(servers[server], replaced.Token).AsTask();
        var address = database.AddressOf(server);
        if (await NetworkReturn.PrecedesAsync(attempt, address, database.Primary).ConfigureAwait(false))
        {
            await replaced.CancelAsync().ConfigureAwait(false);
            _ = LeaveAsync(attempt);
            return await database.Login.OpenAsync(servers[server], CancellationToken.None).ConfigureAwait(false);
        }

        return await attempt.ConfigureAwait(false);
    }

    private async Task<NpgsqlConnection?> AdoptAsync(ConnectionPool spares, CancellationToken cancellationToken)
    {
        NpgsqlConnection? spare = null;
        try
        {
            spare = await spares.GiveUpAsync(cancellationToken).ConfigureAwait(false);
            if (spare is not null)
            {
                await session.ApplyAsync(spare, database.Primary).ConfigureAwait(false);
            }

            return spare;
        }
        catch (Exception thrown) when (PostgresErrors.IsOfDatabase(thrown))
        {
            await (spare?.DisposeAsync().AsTask() ?? Task.CompletedTask).ConfigureAwait(false);
            return null;
        }
    }

    private async Task<NpgsqlConnection> WaitAsync(
        int server, Task<NpgsqlConnection> opening, CancellationToken cancellationToken)
    {
        try
        {
            // A slow server can outlast a search, so searches are repeated until the attempt's own timeout.
            ServerSearch.Finding found;
            do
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

                found = await finding.WaitAsync(cancellationToken).ConfigureAwait(false);
            }
            while (found.Server is null && opening is { IsFaulted: false, IsCanceled: false });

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
            opening = database.Login.OpenAsync(servers[other], CancellationToken.None).AsTask();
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
