using Microsoft.Extensions.Logging;
using Npgsql;

namespace MailCluster.Storage.Postgres.Cluster;

/// <summary>
/// Receives membership changes through LISTEN on a dedicated connection. This only reduces latency, because subscribers
/// also poll. A broken connection is therefore reopened and logged only at debug level.
/// </summary>
internal sealed class ClusterFeed : IAsyncDisposable
{
    private readonly DatabaseSource _source;
    private readonly TimeSpan _pause;
    private readonly TimeSpan _silence;
    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly Action _changed;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _loop;

    public ClusterFeed(
        DatabaseSource source, TimeSpan lease, TimeProvider time, ILogger log, Action changed)
    {
        _source = source;
        _pause = lease / 10;
        _silence = lease;
        _time = time;
        _log = log;
        _changed = changed;
        _loop = Task.Run(RunAsync);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _loop.ConfigureAwait(false);
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await ListenAsync().ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception thrown)
            {
                PostgresLog.ClusterFeedBroke(_log, PostgresErrors.Text(thrown));
                await Task.Delay(_pause, _time, _stop.Token).ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task<NpgsqlConnection> ConnectAsync()
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        timeout.CancelAfter(_silence);
        return await _source.OpenAsync(timeout.Token).ConfigureAwait(false);
    }

    private async Task ListenAsync()
    {
        await using var connection = await ConnectAsync().ConfigureAwait(false);
        connection.Notification += (_, _) => _changed();
        var opened = ConnectionAges.Now;
        while (!_source.Ages.IsTooOld(opened))
        {
            // LISTEN is repeated in every round because it also detects a silently dead connection.
            using (var timeout = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token))
            {
                timeout.CancelAfter(_silence);
                _ = await Sql.RunAsync(connection, $"LISTEN {ClusterSql.Channel}", timeout.Token)
                    .ConfigureAwait(false);
            }

            _changed();
            _ = await connection.WaitAsync(_silence * 4, _stop.Token).ConfigureAwait(false);
        }
    }
}
