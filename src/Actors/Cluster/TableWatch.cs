using System.Threading.Channels;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// Reads the table of nodes and shards periodically, when the database signals a change, and just after a node's lease
/// is due to expire.
/// </summary>
/// <param name="wasRead">Called with each table and the timestamp at which its read started.</param>
internal sealed class TableWatch(MemberDependencies dependencies, Action<ClusterTable, long> wasRead)
{
    private static readonly TimeSpan JustAfter = TimeSpan.FromMilliseconds(2);

    private readonly Channel<bool> _wake = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true });
    private readonly ClusterStability _stability = new();
    private bool _hasFailed;

    /// <summary>Requests a read because the table may have changed.</summary>
    public void Hint() => _wake.Writer.TryWrite(true);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await using var poll = dependencies.Time.CreateTimer(
            static self => ((TableWatch)self!).Hint(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        while (!cancellationToken.IsCancellationRequested)
        {
            _wake.Reader.TryRead(out _);
            var began = dependencies.Time.GetTimestamp();
            var pause = await ReadAsync(cancellationToken);
            var rest = TimeSpan.FromTicks(Math.Clamp(
                3 * dependencies.Time.GetElapsedTime(began).Ticks, dependencies.Options.ReadPause.Ticks,
                dependencies.Options.ReadPauseMax.Ticks));
            try
            {
                // Changes come in bursts, and one read shows them all. Spend at most a quarter of the time reading, so
                // that reads do not slow down shard moves.
                await Task.Delay(rest, dependencies.Time, cancellationToken);
                poll.Change(pause > rest ? pause - rest : TimeSpan.Zero, Timeout.InfiniteTimeSpan);
                await _wake.Reader.WaitToReadAsync(cancellationToken);
            }
            catch (OperationCanceledException)
            {
                return;
            }
        }
    }

    /// <returns>Time until the next read, unless a notification asks for one sooner.</returns>
    private async Task<TimeSpan> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            using var timeout = dependencies.Timeout();
            using var both = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
            var began = dependencies.Time.GetTimestamp();
            var table = await dependencies.Store.ReadAsync(both.Token);
            _hasFailed = false;
            wasRead(table, began);
            var next = _stability.Observe(table, dependencies.Time.GetElapsedTime(0))
                ? ClusterStability.Interval
                : dependencies.Options.PollEvery;
            foreach (var node in table.Nodes)
            {
                var end = node.LeaseLeft - dependencies.Time.GetElapsedTime(began) + JustAfter;
                if (node.State != NodeState.Down && end > TimeSpan.Zero && end < next)
                {
                    next = end;
                }
            }

            return next;
        }
        catch (Exception) when (cancellationToken.IsCancellationRequested)
        {
            return TimeSpan.Zero;
        }
        catch (Exception failure)
        {
            _stability.Reset();
            dependencies.Metrics.ReadFailed();
            if (!_hasFailed)
            {
                _hasFailed = true;
                ClusterLog.ReadFailed(dependencies.Log, failure.Message);
            }

            return dependencies.Options.RetryAfter;
        }
    }
}
