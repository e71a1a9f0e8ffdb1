using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;

namespace MailCluster.Frontend.Observability;

/// <summary>
/// Warns in the log and at /health/ready when outbound delivery is off and mail is queued for remote servers. Held mail
/// does not count, because it would not be sent anyway.
/// </summary>
internal sealed class UnsentMailWatch(
    OutboundOptions options, IOutboundStore store, OutboundTells notifications, TimeProvider time,
    ILogger<UnsentMailWatch> log) : IDisposable
{
    /// <summary>Finds mail that was queued or removed on another node; local changes are noticed at once.</summary>
    public static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(30);

    public static readonly TimeSpan LogInterval = TimeSpan.FromHours(1);

    private const string Text =
        "outbound delivery is off and mail is waiting for it: set Outbound.Enabled to true and restart the node";

    private ITimer? _timer;
    private DateTimeOffset? _loggedAt;
    private int _requests;
    private volatile bool _isWaiting;

    /// <summary>Null when delivery is on or no mail is waiting.</summary>
    public string? Warning => _isWaiting ? Text : null;

    public void Start()
    {
        if (options.IsOn)
        {
            return;
        }

        // Nothing else subscribes to these while delivery is off.
        notifications.Here = (_, _) => CheckIf(!_isWaiting);
        notifications.RetriedHere = _ => CheckIf(!_isWaiting);
        notifications.WithdrawnHere = _ => CheckIf(_isWaiting);
        _timer = time.CreateTimer(_ => CheckIf(true), null, TimeSpan.Zero, CheckInterval);
    }

    public void Dispose() => _timer?.Dispose();

    private void CheckIf(bool mayHaveChanged)
    {
        if (mayHaveChanged && Interlocked.Increment(ref _requests) == 1)
        {
            _ = CheckUntilCurrentAsync();
        }
    }

    /// <summary>Runs one query at a time. Requests that arrive during a query share the next one.</summary>
    private async Task CheckUntilCurrentAsync()
    {
        int requests;
        do
        {
            requests = Volatile.Read(ref _requests);
            await CheckAsync();
        }
        while (Interlocked.Add(ref _requests, -requests) > 0);
    }

    private async Task CheckAsync()
    {
        try
        {
            _isWaiting = !(await store.ListQueuesAsync(null, 1, CancellationToken.None)).IsEmpty;
        }
        catch (Exception e) when (e is StoreUnavailableException or ObjectDisposedException)
        {
            // The store reports its own failures. The last result stays until the next check.
            return;
        }

        var now = time.GetUtcNow();
        if (_isWaiting && (_loggedAt is null || now - _loggedAt >= LogInterval))
        {
            _loggedAt = now;
            ObservabilityLog.OutboundIsOff(log);
        }
    }
}
