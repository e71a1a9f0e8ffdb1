using System.Collections.Immutable;

namespace MailCluster.Actors.Diagnosis;

/// <summary>The protocol logs of this node. They are only in memory, and end by themselves (decision 97).</summary>
internal sealed class ProtocolLogs : IDisposable
{
    /// <summary>How long a log can be read after it has ended.</summary>
    public static readonly TimeSpan KeptFor = TimeSpan.FromHours(1);

    /// <summary>Beyond this many logs, the one with the earliest end is dropped.</summary>
    private const int LogsMax = 20;

    private readonly Lock _gate = new();
    private readonly List<ProtocolLog> _logs = [];
    private readonly TimeProvider _time;
    private readonly ITimer _timer;

    public ProtocolLogs(TimeProvider time)
    {
        _time = time;
        _timer = time.CreateTimer(_ => Expire(), null, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }

    /// <summary>The logs that are recording. Sessions read this for every line, without a lock.</summary>
    public ImmutableArray<ProtocolLog> Running { get; private set; } = [];

    /// <summary>Starts a log. If it exists, the order can only bring its end forward.</summary>
    public void Apply(ProtocolLogOrder order)
    {
        lock (_gate)
        {
            var known = _logs.Find(log => log.Order.Id == order.Id);
            if (known is null)
            {
                _logs.Add(new(order, _time.GetUtcNow()));
            }
            else if (order.Ends < known.Order.Ends)
            {
                known.Order = order;
            }

            if (_logs.Count > LogsMax)
            {
                _logs.Remove(_logs.MinBy(static log => log.Order.Ends)!);
            }

            Expire();
        }
    }

    public ProtocolLog[] List()
    {
        lock (_gate)
        {
            return [.. _logs];
        }
    }

    public void Dispose() => _timer.Dispose();

    /// <summary>Ends and drops the logs whose time is over, and sets the timer for the next such change.</summary>
    private void Expire()
    {
        lock (_gate)
        {
            var now = _time.GetUtcNow();
            _logs.RemoveAll(log => log.Order.Ends + KeptFor <= now);
            Running = [.. _logs.Where(log => log.Order.Ends > now)];
            if (_logs.Count > 0)
            {
                var next = _logs.Min(log => log.Order.Ends > now ? log.Order.Ends : log.Order.Ends + KeptFor);
                _timer.Change(next - now, Timeout.InfiniteTimeSpan);
            }
        }
    }
}
