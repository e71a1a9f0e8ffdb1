namespace MailCluster.Remote.Tests.Dns;

/// <summary>
/// A clock that advances only when a test moves it. Its timers use real time, so timeouts still expire.
/// </summary>
internal sealed class MovedTime : TimeProvider
{
    private readonly DateTimeOffset _start = System.GetUtcNow();
    private long _ticks;

    public override long TimestampFrequency => TimeSpan.TicksPerSecond;

    public override long GetTimestamp() => Interlocked.Read(ref _ticks);

    public override DateTimeOffset GetUtcNow() => _start.AddTicks(GetTimestamp());

    public void Move(TimeSpan by) => Interlocked.Add(ref _ticks, by.Ticks);
}
