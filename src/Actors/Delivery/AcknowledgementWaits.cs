using System.Collections.Concurrent;
using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Delivery;

/// <summary>What ended the wait between the durable commit of a message and its 250 (OXSMTP-EV-18).</summary>
internal enum AcknowledgementEnd
{
    /// <summary>The message has reached all its mailboxes, except those that were deleted.</summary>
    Delivered,

    /// <summary>The maximum acknowledgement delay has elapsed.</summary>
    Delay,

    /// <summary>The session has run out of time.</summary>
    Hurried,

    /// <summary>Too many sessions were already waiting.</summary>
    NotWaited,
}

/// <summary>Tracks a bounded number of sessions that are waiting for their spool rows to be delivered.</summary>
internal sealed class AcknowledgementWaits(int max, TimeProvider time)
{
    private readonly ConcurrentDictionary<SpoolId, Wait> _byRow = new();
    private int _count;

    public int Count => Volatile.Read(ref _count);

    /// <summary>
    /// Starts a wait, or returns null at the limit. Call it before the rows are committed, so that no delivery is
    /// missed.
    /// </summary>
    public Wait? TryBegin(ImmutableArray<SpoolRow> rows)
    {
        if (Interlocked.Increment(ref _count) > max)
        {
            Interlocked.Decrement(ref _count);
            return null;
        }

        var wait = new Wait(this, rows);
        foreach (var row in rows)
        {
            _byRow[row.Id] = wait;
        }

        return wait;
    }

    public bool IsAwaited(SpoolId row) => _byRow.ContainsKey(row);

    /// <summary>Ends the wait for this row. It can be called from any thread.</summary>
    public void Ended(SpoolId row)
    {
        if (_byRow.TryRemove(row, out var wait))
        {
            wait.RowEnded();
        }
    }

    internal sealed class Wait(AcknowledgementWaits owner, ImmutableArray<SpoolRow> rows) : IDisposable
    {
        private readonly TaskCompletionSource<AcknowledgementEnd> _end =
            new(TaskCreationOptions.RunContinuationsAsynchronously);

        private int _left = rows.Length;

        public async ValueTask<AcknowledgementEnd> UntilAsync(TimeSpan delay, CancellationToken stopWaiting)
        {
            if (delay <= TimeSpan.Zero)
            {
                return _end.Task.IsCompleted ? AcknowledgementEnd.Delivered : AcknowledgementEnd.Delay;
            }

            using var hurried = stopWaiting.UnsafeRegister(
                static state => ((Wait)state!)._end.TrySetResult(AcknowledgementEnd.Hurried), this);
            using var timer = owner.Timer(this, delay);
            return await _end.Task;
        }

        public void RowEnded()
        {
            if (Interlocked.Decrement(ref _left) == 0)
            {
                _end.TrySetResult(AcknowledgementEnd.Delivered);
            }
        }

        public void DelayEnded() => _end.TrySetResult(AcknowledgementEnd.Delay);

        public void Dispose()
        {
            foreach (var row in rows)
            {
                owner._byRow.TryRemove(row.Id, out _);
            }

            Interlocked.Decrement(ref owner._count);
        }
    }

    private ITimer Timer(Wait wait, TimeSpan delay) =>
        time.CreateTimer(static state => ((Wait)state!).DelayEnded(), wait, delay, Timeout.InfiniteTimeSpan);
}
