using MailCluster.Actors.Jobs;
using MailCluster.Actors.Outbound;
using MailCluster.Actors.Storage;

namespace MailCluster.Frontend.Observability;

/// <summary>
/// Warns in the log and at /health/ready when outbound delivery is off and mail is queued for remote servers. Held mail
/// does not count, because it would not be sent anyway.
/// </summary>
internal sealed class UnsentMailWatch(
    OutboundOptions options, IOutboundStore store, OutboundTells notifications, TimeProvider time,
    ILogger<UnsentMailWatch> log)
{
    /// <summary>Finds mail that was queued or removed on another node; local changes are noticed at once.</summary>
    public static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(30);

    public static readonly TimeSpan LogInterval = TimeSpan.FromHours(1);

    private const string Text =
        "outbound delivery is off and mail is waiting for it: set Outbound.Enabled to true and restart the node";

    private DateTimeOffset? _loggedAt;
    private volatile bool _isWaiting;

    /// <summary>Null when delivery is on or no mail is waiting.</summary>
    public string? Warning => _isWaiting ? Text : null;

    public Job[] CreateJobs()
    {
        if (options.IsOn)
        {
            return [];
        }

        // Nothing else subscribes to these while delivery is off.
        var job = new Job("unsent-mail-check", JobScope.Node, CheckInterval, CheckAsync);
        notifications.Here = (_, _) => WakeIf(!_isWaiting);
        notifications.RetriedHere = _ => WakeIf(!_isWaiting);
        notifications.WithdrawnHere = _ => WakeIf(_isWaiting);
        return [job];

        void WakeIf(bool mayHaveChanged)
        {
            if (mayHaveChanged)
            {
                job.Wake();
            }
        }
    }

    private async Task<JobStep> CheckAsync(string position, CancellationToken cancellationToken)
    {
        _isWaiting = !(await store.ListQueuesAsync(null, 1, cancellationToken)).IsEmpty;
        var now = time.GetUtcNow();
        if (_isWaiting && (_loggedAt is null || now - _loggedAt >= LogInterval))
        {
            _loggedAt = now;
            ObservabilityLog.OutboundIsOff(log);
        }

        return JobStep.Done;
    }
}
