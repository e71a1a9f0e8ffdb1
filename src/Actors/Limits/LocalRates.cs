using MailCluster.Shared.Limits;

namespace MailCluster.Actors.Limits;

/// <summary>The message rates that this node counts by itself while their owner has failed.</summary>
internal sealed class LocalRates(SourceLimitOptions options, TimeProvider time, IEqualityComparer<LimitKey> comparer)
{
    private readonly Lock _gate = new();
    private readonly long _started = time.GetTimestamp();
    private readonly ExpiringMap<LimitKey, SourceState> _senders =
        new(options.HomesMax, options.IdleTimeout.Ticks, comparer);

    public RateVerdict Take(LimitKey sender, string binding, int perMinute)
    {
        lock (_gate)
        {
            var now = time.GetElapsedTime(_started);
            if (!_senders.TryGet(sender, now.Ticks, out var state))
            {
                state = new SourceState(reports: null);
            }

            _senders.Set(sender, state, now.Ticks);
            var isTaken = state.WindowOf(binding).TryTake((uint)now.TotalSeconds, perMinute);
            return isTaken ? RateVerdict.Taken : RateVerdict.Exceeded;
        }
    }
}
