using MailCluster.LoadTest.Loops;
using MailCluster.LoadTest.Measuring;
using MailCluster.LoadTest.Scenarios;

namespace MailCluster.LoadTest.Clients;

/// <summary>Starts the clients of one plan at their scheduled times, even if earlier ones have not finished.</summary>
/// <param name="hasRoom">Returns false to skip an arrival, because the scenario's concurrency is reached.</param>
internal sealed class ArrivalTimer(
    EventLoop loop, ArrivalProcess process, IClients clients, OperationMeter meter, long origin, Func<bool> hasRoom)
    : WheelTimer
{
    private long _next;

    /// <summary>The longest delay between an arrival's scheduled time and its start, in nanoseconds.</summary>
    public long LagMax { get; private set; }

    public void Start()
    {
        if (process.TryNext(out _next))
        {
            loop.Wheel.Set(this, origin + _next);
        }
    }

    public long TakeLag()
    {
        var lag = LagMax;
        LagMax = 0;
        return lag;
    }

    public override void Fire()
    {
        var now = loop.Now - origin;
        while (_next <= now)
        {
            LagMax = Math.Max(LagMax, now - _next);
            if (hasRoom())
            {
                meter.Arrive(origin + _next);
                clients.Arrive(origin + _next);
            }

            if (!process.TryNext(out _next))
            {
                return;
            }
        }

        loop.Wheel.Set(this, origin + _next);
    }
}
