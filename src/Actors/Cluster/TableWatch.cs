using System.Threading.Channels;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// Reads the table of nodes and shards periodically, when the database signals a change, and just after a node's lease
/// is due to expire.
/// </summary>
/// <param name="wasRead">Called with each table and the timestamp at which its read started.</param>
internal sealed class TableWatch(MemberDependencies parts, Action<ClusterTable, long> wasRead)
{
    private static readonly TimeSpan JustAfter = TimeSpan.FromMilliseconds(2);

    private readonly Channel<bool> _wake = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite, SingleReader = true });
    private bool _hasFailed;

    /// <summary>Requests a read because the table may have changed.</summary>
    public void Hint() => _wake.Writer.TryWrite(true);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await using var poll = parts.Time.CreateTimer(
            static self => ((TableWatch)self!).Hint(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        while (!cancellationToken.IsCancellationRequested)
        {
            _wake.Reader.TryRead(out _);
            var began = parts.Time.GetTimestamp();
            var pause = await ReadAsync();
            var rest = TimeSpan.FromTicks(Math.Clamp(
                3 * parts.Time.GetElapsedTime(began).Ticks, parts.Options.ReadPause.Ticks,
                parts.Options.ReadPauseMax.Ticks));
            try
            {
                // Changes come in bursts, and one read shows them all. Spend at most a quarter of the time reading, so
                // that reads do not slow down shard moves.
                await Task.Delay(rest, parts.Time, cancellationToken);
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
    private async Task<TimeSpan> ReadAsync()
    {
        try
        {
            using var patience = parts.Patience();
            var began = parts.Time.GetTimestamp();
            var table = await parts.Store.ReadAsync(patience.Token);
            _hasFailed = false;
            wasRead(table, began);
            var next = parts.Options.PollEvery;
            foreach (var node in table.Nodes)
            {
                var end = node.LeaseLeft - parts.Time.GetElapsedTime(began) + JustAfter;
                if (node.State != NodeState.Down && end > TimeSpan.Zero && end < next)
                {
                    next = end;
                }
            }

            return next;
        }
        catch (Exception failure)
        {
            parts.Metrics.ReadFailed();
            if (!_hasFailed)
            {
                _hasFailed = true;
                ClusterLog.ReadFailed(parts.Log, failure.Message);
            }

            return parts.Options.RetryAfter;
        }
    }
}
