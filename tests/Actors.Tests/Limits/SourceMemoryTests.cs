using MailCluster.Actors.Limits;
using MailCluster.Actors.Shards;
using MailCluster.Actors.Tests.StoreConformance;
using MailCluster.Shared;
using MailCluster.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;
using static MailCluster.Actors.Tests.Limits.LimitsRun;

namespace MailCluster.Actors.Tests.Limits;

/// <summary>Measures the memory cost of a flood from many IP addresses, on the real thread pool.</summary>
[Collection(nameof(SourceMemoryTests))]
public sealed class SourceMemoryTests
{
    private const int Sources = 20_000;

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_source_with_a_window_takes_at_most_1400_bytes_and_one_with_a_permit_2200()
    {
        // Leave the previous test's stack, which still references that test's objects.
        await Task.Yield();
        using var system = PoolActors.Start();
        using var meters = new QuietMeters();
        var limits = new SourceLimits(
            new ShardActors(system), new SourceLimitOptions(), new LimitsMetrics(meters), NullLoggerFactory.Instance);
        var before = SettledMemory.Read();
        for (ulong i = 0; i < Sources; i++)
        {
            Assert.Equal(RateVerdict.Taken, await limits.TakeMessageAsync(Gateway, RateKey.Of(Key(i)), 600));
        }

        var window = (SettledMemory.Read() - before) / (double)Sources;
        for (ulong i = 0; i < Sources; i++)
        {
            Assert.Equal(Admission.Admitted, await limits.AdmitAsync(Gateway, Key(i), (long)i, 20));
        }

        var permit = (SettledMemory.Read() - before) / (double)Sources;
        TestContext.Current.TestOutputHelper?.WriteLine($"window {window:F0}, and a permit {permit:F0} octets");
        Assert.InRange(window, 1, 1400);
        Assert.InRange(permit, 1, 2200);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Tarpit_delays_are_capped_at_a_million_and_take_at_most_64_bytes_each()
    {
        // Leave the previous test's stack, which still references that test's objects.
        await Task.Yield();
        const int Tarpit = 1_000_000;
        var debts = new TarpitDelays(new SourceLimitOptions(), TimeProvider.System, new LimitKey.Comparer(0));
        var before = SettledMemory.Read();
        for (ulong i = 0; i < Tarpit + 1000; i++)
        {
            debts.Owe(LimitKey.Of(Key(i)));
        }

        var each = (SettledMemory.Read() - before) / (double)Tarpit;
        TestContext.Current.TestOutputHelper?.WriteLine($"debt {each:F1} octets");
        Assert.InRange(each, 1, 64);
        Assert.False(debts.Pay(LimitKey.Of(Key(0))));
        Assert.True(debts.Pay(LimitKey.Of(Key(Tarpit))));
    }

    [Fact]
    public void A_flood_of_sources_that_hold_nothing_leaves_few_entities_and_soon_none()
    {
        using var run = new LimitsRun();
        for (var i = 0; i < 6000; i++)
        {
            Assert.Equal(Admission.Admitted, run.Admit(i, 1, Key((ulong)i)));
            run.Limits.Release(Gateway, Key((ulong)i), i);
        }

        run.Scheduler.RunUntilIdle();
        Assert.InRange(run.Limits.Entities.Count, 1, 4096);
        run.Scheduler.Advance(TimeSpan.FromSeconds(20));
        Assert.Equal(0, run.Limits.Entities.Count);
    }

    private static SourceKey Key(ulong number) => new(true, number);
}

[CollectionDefinition(nameof(SourceMemoryTests), DisableParallelization = true)]
public sealed class MemoryAlone;
