using MailCluster.Frontend.Options;
using MailCluster.Shared.Limits;
using Xunit;

namespace MailCluster.Frontend.Tests.Edge;

/// <summary>Plays random arrivals against a listener's queue with the default settings, in virtual time.</summary>
public sealed class ConnectionQueueTests
{
    private readonly ConnectionQueue<long> _queue = new(DefaultPatience());
    private readonly Random _random = new(1);
    private long _now = 3_600_000;

    [Theory]
    [InlineData(20)]
    [InlineData(400)]
    public void Nobody_is_rejected_at_85_percent_despite_a_slow_start_and_a_pause(int capacity)
    {
        var rate = 0.85 * capacity;
        _now = 0;

        Assert.Equal(0, Play(2, rate, 0).Rejected);
        Assert.Equal(0, Play(25, rate, 0.3 * capacity).Rejected);
        Assert.Equal(0, Play(300, rate, capacity).Rejected);
        Assert.Equal(0, Play(8, rate, 0).Rejected);
        Assert.Equal(0, Play(300, rate, capacity).Rejected);
    }

    [Theory]
    [Trait("Requirement", "OXSMTP-EV-15")]
    [InlineData(200, 3, 20)]
    [InlineData(3000, 3, 20)]
    [InlineData(150, 1.2, 400)]
    public void Overload_keeps_the_node_busy_and_ends_within_ten_seconds(int capacity, double times, int seconds)
    {
        var overload = Play(seconds, times * capacity, capacity);
        Assert.InRange(overload.Served, 0.98 * seconds * capacity, seconds * capacity);
        Assert.InRange(overload.LongestWait, 1000, 50_000);
        Assert.True(_queue.IsOverloaded(_now));

        Play(10, 0.85 * capacity, capacity);

        Assert.False(_queue.IsOverloaded(_now));
        var after = Play(10, 0.85 * capacity, capacity);
        Assert.Equal(0, after.Rejected);
        Assert.InRange(after.LongestWait, 0, 300);
    }

    [Fact]
    public void Five_thousand_clients_that_reconnect_at_once_are_all_served()
    {
        Assert.Equal(0, Play(5, 1000, 150).Rejected);
        Assert.Equal(0, Play(10, 20, 150).Rejected);
        Assert.Equal(0, Play(5, 20, 0).Rejected);
        Assert.Equal(0, Play(40, 20, 150).Rejected);
        Assert.InRange(_queue.Count, 0, 5);
    }

    [Fact]
    public void A_burst_above_the_limit_loses_only_its_excess()
    {
        Assert.InRange(Play(1, 12_000, 0).Rejected, 1500, 2500);
        Assert.Equal(10_000, Play(30, 0, 500).Served);
    }

    [Fact]
    public void A_burst_that_takes_too_long_does_not_cost_later_clients_their_place()
    {
        Play(1, 5500, 100);

        Assert.InRange(Play(100, 40, 100).Rejected, 200, 600);
    }

    private static long DefaultPatience()
    {
        var file = Path.GetTempFileName();
        try
        {
            File.WriteAllText(file, """{ "MailCluster": { "Node": { "Name": "mx1" } } }""");
            return (long)ConfigurationLoader.Load(file).Options.BackPressure.MaxTurnDelay.TotalMilliseconds;
        }
        finally
        {
            File.Delete(file);
        }
    }

    private (int Served, int Rejected, long LongestWait) Play(int seconds, double rate, double capacity)
    {
        var (served, rejected, longest, credit, arrival) = (0, 0, 0L, 0.0, (double)_now);
        for (var end = _now + (1000 * seconds); _now < end; _now++)
        {
            for (; rate > 0 && arrival <= _now; arrival -= Math.Log(1 - _random.NextDouble()) * 1000 / rate)
            {
                _queue.Add(_now, _now);
            }

            while (_queue.TryReject(_now, out _))
            {
                rejected++;
            }

            for (credit += capacity / 1000; credit >= 1; credit--)
            {
                if (_queue.Count > 0)
                {
                    (served, longest) = (served + 1, Math.Max(longest, _now - _queue.Take()));
                }
            }
        }

        return (served, rejected, longest);
    }
}
