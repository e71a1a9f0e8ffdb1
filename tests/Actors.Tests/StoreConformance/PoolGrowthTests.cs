using MailCluster.Storage.Postgres;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>Callers are always waiting, and the pool considers another connection every 50 ms.</summary>
public sealed class PoolGrowthTests
{
    private const int CheckMilliseconds = 50;
    private const int Reserve = 3;
    private const int ConnectionsMax = 12;

    private readonly SeededScheduler _clock = new(1);
    private readonly PoolGrowth _growth;
    private TimeSpan _demand;

    public PoolGrowthTests()
    {
        _growth = new(TimeSpan.FromMilliseconds(CheckMilliseconds), new(() => _demand, _clock.Time), _clock.Time);
        _growth.BeginShortage();
    }

    [Theory]
    [InlineData(0.1)]
    [InlineData(0.6)]
    public void A_node_with_spare_CPU_time_uses_all_connections_for_a_distant_database(double demand) =>
        Assert.Equal(ConnectionsMax, Play(1_000, perRead: 50, _ => demand));

    [Theory]
    [InlineData(0.8)]
    [InlineData(3.0)]
    public void Reads_that_wait_for_the_CPU_do_not_make_the_pool_grow(double demand) =>
        Assert.Equal(Reserve, Play(60_000, perRead: 200, _ => demand));

    [Fact]
    public void Long_reads_do_not_make_the_pool_grow_on_a_busy_CPU_while_some_reads_are_short()
    {
        int[] reads = [600, 400, 900, 300, 700, 50, 500];
        var count = 0;

        Assert.Equal(Reserve, Play(60_000, _ => reads[count++ % reads.Length], _ => 5));
    }

    [Fact]
    public void A_database_that_becomes_slow_makes_the_pool_grow_within_three_seconds_while_the_CPU_is_busy() =>
        Assert.Equal(ConnectionsMax, Play(13_000, now => now < 10_000 ? 50 : 5_000, _ => 3));

    [Fact]
    public void Connections_that_wait_for_slow_commits_are_replaced_while_reads_are_short_and_the_CPU_is_busy()
    {
        var count = 0;

        Assert.Equal(Reserve + 2, Play(4_000, _ => count++ < 2 ? 5_000 : 50, _ => 3));
    }

    [Theory]
    [InlineData(1_500)]
    [InlineData(5_000)]
    public void A_slow_database_makes_the_pool_grow_while_the_CPU_is_busy(int perRead) =>
        Assert.Equal(ConnectionsMax, Play(3_000, perRead, _ => 3));

    [Fact]
    public void The_pool_grows_within_three_seconds_after_the_shortage_of_CPU_has_ended() =>
        Assert.Equal(ConnectionsMax, Play(33_000, perRead: 50, now => now < 30_000 ? 2 : 0.1));

    [Fact]
    public void The_demand_of_this_process_includes_its_waits_for_a_core()
    {
        var demand = CpuShortage.ReadOwnDemand();

        Assert.True(demand > Environment.CpuUsage.TotalTime / Environment.ProcessorCount);
    }

    private int Play(int duration, int perRead, Func<int, double> demandAt) => Play(duration, _ => perRead, demandAt);

    /// <summary>All times are milliseconds. Returns the number of connections at the end.</summary>
    /// <param name="readAt">The duration of a read that begins at this time.</param>
    /// <param name="demandAt">The share of the time for which the threads run or wait to run.</param>
    private int Play(int duration, Func<int, int> readAt, Func<int, double> demandAt)
    {
        var step = TimeSpan.FromMilliseconds(CheckMilliseconds);
        List<int> readEnds = [.. Enumerable.Repeat(0, Reserve)];
        for (var now = 0; now < duration; now += CheckMilliseconds)
        {
            for (var connection = 0; connection < readEnds.Count; connection++)
            {
                if (readEnds[connection] <= now)
                {
                    _growth.EndLoan(connection);
                    readEnds[connection] = now + readAt(now);
                    _growth.BeginLoan(connection);
                }
            }

            _clock.Advance(step);
            _demand += step * demandAt(now);
            if (readEnds.Count < ConnectionsMax && _growth.IsDue(_growth.Cpu.IsPossible(), readEnds.Count - Reserve))
            {
                readEnds.Add(0);
                _growth.BeginShortage();
            }
        }

        return readEnds.Count;
    }
}
