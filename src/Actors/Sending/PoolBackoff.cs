using MailCluster.Actors.Outbound;
using MailCluster.Actors.Runtime;
using MailCluster.Shared;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Sending;

/// <summary>
/// Keeps the backoff of each source pool at each remote domain. A server may block the addresses of one pool, so such a
/// failure must not put the whole domain into backoff.
/// </summary>
internal sealed class PoolBackoff(TimeSpan pause, TimeProvider time, ILogger log)
{
    private const int EntriesMax = 20_000;

    /// <summary>After a success, this many failures are taken for a limit on connections. They are retried.</summary>
    private const int RetriesMax = 3;

    private static readonly TimeSpan SuccessLifetime = TimeSpan.FromMinutes(1);

    private readonly BoundedCache<(QueueKey Route, SourcePool Pool), int> _retriesLeft =
        new(EntriesMax, SuccessLifetime, time);

    private readonly BoundedCache<(QueueKey Route, SourcePool Pool), TransferEnd.Unreachable> _failures =
        new(EntriesMax, pause, time);

    /// <summary>Returns the failure that put the pool into backoff, or null if it may be used.</summary>
    /// <param name="route">The domain, and the tenant if that has a route of its own to it.</param>
    public TransferEnd.Unreachable? Find(QueueKey route, SourcePool pool) =>
        _failures.TryGet((route, pool), out var failure) ? failure : null;

    /// <summary>Records the result of an attempt. A failure may be marked for an immediate retry.</summary>
    public TransferEnd Note(QueueKey route, SourcePool pool, TransferEnd end)
    {
        switch (end)
        {
            case TransferEnd.Unreachable failure:
                var isInBackoff = Failed(route, pool, failure);
                return isInBackoff ? failure : failure with { MayRetry = true };
            case TransferEnd.Answered { Recipients: [{ Fate: RecipientFate.Deferred } first, ..] } answered
                when answered.Recipients.All(static recipient => recipient.Reply.AsksForBackoff):
                _ = Failed(route, pool, new(answered.Host, first.Reply));
                break;
            case TransferEnd.Answered:
                _retriesLeft.Set((route, pool), RetriesMax);
                _failures.Remove((route, pool));
                break;
        }

        return end;
    }

    public void Clear(string domain) => _failures.RemoveWhere(key => key.Route.Domain == domain);

    /// <returns>True if the pool is in backoff now.</returns>
    private bool Failed(QueueKey route, SourcePool pool, TransferEnd.Unreachable failure)
    {
        if (_retriesLeft.TryGet((route, pool), out var left) && left > 0)
        {
            _retriesLeft.Set((route, pool), left - 1);
            return false;
        }

        _failures.Set((route, pool), failure);
        var next = time.GetUtcNow() + pause;
        var answer = failure.Reply.ToString();
        SendingLog.PoolInBackoff(log, route.Domain, pool.Name, next, failure.Host, answer);
        return true;
    }
}
