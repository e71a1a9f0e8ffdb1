namespace MailCluster.Remote.Tests.Dns;

/// <summary>A clock with a single timer, which the test fires manually.</summary>
internal sealed class FiredTime : TimeProvider
{
    private Action? _fire;

    public void Fire() => _fire?.Invoke();

    public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
    {
        _fire = () => callback(state);
        return System.CreateTimer(callback, state, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
    }
}
