using Npgsql;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Gets a login past a pooler's idle connections to a former primary (invariant I18). A pooler connects to the new one
/// only when it has no such connection left for a waiting client. Without a pooler, there is exactly one attempt.
/// </summary>
internal sealed class PoolerLogins(PrimaryServer primary)
{
    /// <summary>The node has at most this many additional attempts at once.</summary>
    private const int ExtrasMax = 32;

    /// <summary>One login starts at most this many additional attempts.</summary>
    private const int ExtrasPerLoginMax = 16;

    private static readonly TimeSpan ExtraInterval = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan DiscardingMax = TimeSpan.FromSeconds(5);

    private int _extras;

    /// <summary>Repeats an attempt at once if it has got an old session of a read-only server.</summary>
    public async Task<NpgsqlConnection> OpenAsync(NpgsqlDataSource server, CancellationToken cancellationToken)
    {
        var started = TimeProvider.System.GetTimestamp();
        while (true)
        {
            try
            {
                return await RaceAsync(server, cancellationToken).ConfigureAwait(false);
            }
            catch (NoWritesException thrown) when (
                thrown.IsOfReusedSession && TimeProvider.System.GetElapsedTime(started) < DiscardingMax)
            {
                // The pooler has dropped that connection.
            }
        }
    }

    private static async Task CloseWhenOpenAsync(Task<NpgsqlConnection> attempt)
    {
        await ((Task)attempt).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (attempt.IsCompletedSuccessfully)
        {
            var connection = await attempt.ConfigureAwait(false);
            await connection.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Adds attempts while the first one hangs, because each connection to a silent server holds up one of them. The
    /// result is the first connection that opens, or the failure of the first attempt.
    /// </summary>
    private async Task<NpgsqlConnection> RaceAsync(NpgsqlDataSource server, CancellationToken cancellationToken)
    {
        var first = server.OpenConnectionAsync(cancellationToken).AsTask();
        if (!primary.IsPooled)
        {
            return await first.ConfigureAwait(false);
        }

        List<Task<NpgsqlConnection>> attempts = [first];
        Task<NpgsqlConnection>? result = null;
        while (result is null)
        {
            var interval = Task.Delay(ExtraInterval, CancellationToken.None);
            var running = attempts.Where(static attempt => attempt is { IsFaulted: false, IsCanceled: false });
            _ = await Task.WhenAny([interval, first, .. running]).ConfigureAwait(false);
            result = attempts.Find(static attempt => attempt.IsCompletedSuccessfully);
            if (result is null && first.IsCompleted)
            {
                result = first;
            }

            var needsExtra = result is null && interval.IsCompleted && primary.MayPoolerBeStale;
            if (needsExtra && attempts.Count <= ExtrasPerLoginMax && TryCountExtra())
            {
                attempts.Add(OpenExtraAsync(server, cancellationToken));
            }
        }

        foreach (var other in attempts.Where(attempt => attempt != result))
        {
            _ = CloseWhenOpenAsync(other);
        }

        return await result.ConfigureAwait(false);
    }

    private bool TryCountExtra()
    {
        if (Interlocked.Increment(ref _extras) <= ExtrasMax)
        {
            return true;
        }

        _ = Interlocked.Decrement(ref _extras);
        return false;
    }

    private async Task<NpgsqlConnection> OpenExtraAsync(NpgsqlDataSource server, CancellationToken cancellationToken)
    {
        try
        {
            return await server.OpenConnectionAsync(cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _ = Interlocked.Decrement(ref _extras);
        }
    }
}
