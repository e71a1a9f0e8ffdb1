using MailCluster.Storage.Stores.Outbound.Webhooks;

namespace MailCluster.Admin.Outbound.Webhooks;

/// <summary>A series of requests to one webhook. If one of them is slow, another turn takes over the rest.</summary>
internal sealed class RunningTurn
{
    private static readonly TimeSpan s_slow = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();
    private DateTimeOffset? _waitingSince;
    private bool _isOvertaken;

    public Task Work { get; set; } = Task.CompletedTask;

    /// <summary>The events that the turn has sent. The list no longer changes once the turn is overtaken.</summary>
    public List<QueuedEvent> Taken { get; } = [];

    /// <returns>False if the turn must start no further request.</returns>
    public bool TryBegin(QueuedEvent queued, DateTimeOffset now)
    {
        lock (_gate)
        {
            if (!_isOvertaken)
            {
                Taken.Add(queued);
                _waitingSince = now;
            }

            return !_isOvertaken;
        }
    }

    public void Answered()
    {
        lock (_gate)
        {
            _waitingSince = null;
        }
    }

    /// <summary>Makes the present request the turn's last one, if it is slow.</summary>
    public bool TryOvertake(DateTimeOffset now)
    {
        lock (_gate)
        {
            return _isOvertaken |= now - _waitingSince >= s_slow;
        }
    }
}
