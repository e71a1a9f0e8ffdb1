using MailCluster.Shared.Limits;
using Xunit;

namespace MailCluster.Shared.Tests.Limits;

/// <summary>
/// A queue is overloaded only when every entry waits too long. A burst or a single slow entry does not count.
/// </summary>
public sealed class QueueLevelTests
{
    private static readonly QueueLimits Limits = new(Target: 50, Interval: 100, Samples: 2, Memory: 1000);

    [Theory]
    [InlineData("0:51 99:51", false)] // not for long enough
    [InlineData("0:51 100:51", true)]
    [InlineData("0:50 100:50 200:50", false)] // all on time
    [InlineData("0:51 50:50 100:51", false)] // one sample was on time
    [InlineData("0:51 50:50 100:51 199:51", false)]
    [InlineData("0:51 50:50 100:51 200:51", true)]
    [InlineData("500:900", false)] // a single sample, however late
    [InlineData("0:51 999:51", true)] // no sample in between
    [InlineData("0:51 1000:51", false)] // the first sample has expired
    [InlineData("0:51 100:51 110:50", false)] // on time again
    [InlineData("0:51 100:51 110:50 1109:51", true)] // recently overloaded, so no new interval is needed
    [InlineData("0:51 100:51 110:50 1110:51", false)]
    public void Overload_requires_all_samples_to_be_late_for_an_interval(string samples, bool isOverloaded) =>
        Assert.Equal(isOverloaded, Play(samples, out var last).StandsUntil > last);

    [Fact]
    public void Without_samples_overload_expires_after_the_memory_period()
    {
        var queue = Play("0:51 100:51", out _);

        Assert.Equal(1100, queue.StandsUntil);
        // The overload has expired, so a single late sample does not start a new one.
        Assert.Equal(0, queue.Next(51, 1100, Limits).StandsUntil);
    }

    [Fact]
    public void Overload_requires_the_minimum_number_of_samples()
    {
        var eight = Limits with { Samples = 8 };
        QueueLevel queue = default;
        for (var late = 1; late < 8; late++)
        {
            queue = queue.Next(51, late * 100, eight);
            Assert.Equal(0, queue.StandsUntil);
        }

        Assert.True(queue.Next(51, 800, eight).StandsUntil > 800);
    }

    [Fact]
    public void Random_samples_give_overload_only_after_an_interval_of_late_ones()
    {
        var seed = TestSeed.Get();
        var random = new Random(seed);
        for (var run = 0; run < 2000; run++)
        {
            var limits = new QueueLimits(
                random.Next(1, 100), random.Next(1, 200), random.Next(1, 5), random.Next(200, 1000));
            QueueLevel queue = default;
            var now = (long)random.Next(3);
            long? lateSince = null;
            var stoodAt = long.MinValue;
            for (var step = 0; step < 100; step++)
            {
                now += random.Next(random.Next(10) == 0 ? 1500 : 50);
                var delay = random.Next(3) == 0 ? random.Next(101) : limits.Target + random.Next(3);
                var stood = now < queue.StandsUntil;
                stoodAt = stood ? now : stoodAt;
                queue = queue.Next(delay, now, limits);
                lateSince = delay <= limits.Target ? null : lateSince ?? now;
                var isOverloaded = now < queue.StandsUntil;
                var why = $"MAILCLUSTER_SEED={seed}: run {run}, step {step}";
                Assert.True(!isOverloaded || delay > limits.Target, why);
                Assert.True(queue.StandsUntil == 0 || queue.StandsUntil == now + limits.Memory, why);
                Assert.True(
                    !isOverloaded || stood || now - stoodAt < limits.Memory || now - lateSince >= limits.Interval, why);
                Assert.True(!stood || delay <= limits.Target || isOverloaded, why);
            }
        }
    }

    [Fact]
    public void Longer_waits_never_clear_an_overload()
    {
        var seed = TestSeed.Get();
        var random = new Random(seed);
        for (var run = 0; run < 1000; run++)
        {
            // Users have a higher delay target, so unauthenticated clients are shed whenever users are.
            QueueLevel gateway = default;
            QueueLevel users = default;
            var now = 0L;
            for (var step = 0; step < 100; step++)
            {
                now += random.Next(120);
                var delay = random.Next(30, 130);
                gateway = gateway.Next(delay, now, Limits);
                users = users.Next(delay, now, Limits with { Target = 100 });
                Assert.True(
                    users.StandsUntil <= now || gateway.StandsUntil > now,
                    $"MAILCLUSTER_SEED={seed}: run {run}, step {step}");
            }
        }
    }

    private static QueueLevel Play(string samples, out long last)
    {
        QueueLevel queue = default;
        last = 0;
        foreach (var sample in samples.Split(' '))
        {
            var parts = sample.Split(':');
            last = long.Parse(parts[0], System.Globalization.CultureInfo.InvariantCulture);
            queue = queue.Next(
                long.Parse(parts[1], System.Globalization.CultureInfo.InvariantCulture), last, Limits);
        }

        return queue;
    }
}
