using Akka.Actor;
using Akka.Configuration;
using Akka.Dispatch;
using Akka.Event;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Runtime;

/// <summary>
/// Runs Akka's timers on the node's <see cref="TimeProvider"/>. Akka's own scheduler wakes a thread at every tick.
/// This one wakes only when a timer is due, and follows virtual time in tests.
/// </summary>
public sealed class TimeProviderScheduler : SchedulerBase, IDisposable
{
    /// <summary>Timers cannot wait for more than 49 days. A longer delay never ends.</summary>
    private static readonly TimeSpan DelayMax = TimeSpan.FromDays(49);

    private readonly TimeProvider _time = NodeSetup.Starting.Time;
    private readonly long _started;
    private volatile bool _isOver;

    public TimeProviderScheduler(Config config, ILoggingAdapter log)
        : base(config, log)
    {
        _started = _time.GetTimestamp();
        Throttle = config.GetBoolean("mailcluster.align-timers") ? new(_time, ClusterStability.Interval) : null;
    }

    /// <summary>Null unless this actor system aligns its timers, as the cluster's does.</summary>
    internal TimerThrottle? Throttle { get; }

    public override TimeSpan MonotonicClock => _time.GetElapsedTime(_started);

    public override TimeSpan HighResMonotonicClock => MonotonicClock;

    protected override DateTimeOffset TimeNow => _time.GetUtcNow();

    /// <summary>Stops all timers from firing after the actor system has terminated.</summary>
    public void Dispose()
    {
        _isOver = true;
        Throttle?.Dispose();
    }

    protected override void InternalScheduleTellOnce(
        TimeSpan delay, ICanTell receiver, object message, IActorRef sender, ICancelable? cancelable) =>
        Schedule(delay, Timeout.InfiniteTimeSpan, () => receiver.Tell(message, sender), cancelable);

    protected override void InternalScheduleTellRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, ICanTell receiver, object message, IActorRef sender,
        ICancelable? cancelable)
    {
        // The replicator exchanges the coordinator's whole state again and again, even if it has not changed.
        var throttle = receiver is IActorRef { Path.Name: "replicator" } ? Throttle : null;
        Schedule(initialDelay, interval, throttle?.Thin(Tell) ?? Tell, cancelable);

        void Tell() => receiver.Tell(message, sender);
    }

    protected override void InternalScheduleOnce(TimeSpan delay, Action action, ICancelable? cancelable) =>
        Schedule(delay, Timeout.InfiniteTimeSpan, action, cancelable);

    protected override void InternalScheduleOnce(TimeSpan delay, IRunnable action, ICancelable? cancelable) =>
        Schedule(delay, Timeout.InfiniteTimeSpan, action.Run, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, Action action, ICancelable? cancelable) =>
        Schedule(initialDelay, interval, action, cancelable);

    protected override void InternalScheduleRepeatedly(
        TimeSpan initialDelay, TimeSpan interval, IRunnable action, ICancelable? cancelable) =>
        Schedule(initialDelay, interval, action.Run, cancelable);

    private void Schedule(TimeSpan delay, TimeSpan interval, Action action, ICancelable? cancelable)
    {
        if (cancelable?.IsCancellationRequested == true || delay > DelayMax)
        {
            return;
        }

        // A timer must not keep the caller's execution context alive.
        using var _ = ExecutionContext.IsFlowSuppressed() ? default : ExecutionContext.SuppressFlow();
        if (Throttle is { } throttle && AlignedTimer.Suits(interval))
        {
            AlignedTimer.Start(_time, throttle, delay, interval, () => _isOver, action, cancelable?.Token ?? default);
            return;
        }

        ITimer? timer = null;
        timer = _time.CreateTimer(
            _ =>
            {
                if (_isOver)
                {
                    timer?.Dispose();
                }
                else if (cancelable?.IsCancellationRequested != true)
                {
                    action();
                }
            },
            null, delay, interval);
        cancelable?.Token.UnsafeRegister(static timer => ((ITimer)timer!).Dispose(), timer);
    }
}
