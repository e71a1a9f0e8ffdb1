using Akka.Actor;
using MailCluster.Actors.Runtime;
using MailCluster.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Actors.Tests;

/// <summary>
/// Tests the basis of every simulated run: Akka actors in virtual time, in an order determined by a seed.
/// </summary>
public sealed class SeededSchedulerTests
{
    /// <summary>
    /// The expected trace hash. It changes when the actors or Akka change, but never between runs of one build.
    /// </summary>
    private const ulong PlayedBefore = 11789925307571895507;

    [Fact]
    public void The_same_seed_gives_the_same_run()
    {
        for (var seed = 1UL; seed <= 20; seed++)
        {
            Assert.Equal(Play(seed), Play(seed));
        }
    }

    [Fact]
    public void Different_seeds_give_different_runs()
    {
        var runs = Enumerable.Range(1, 20).Select(seed => Play((ulong)seed)).ToArray();
        Assert.Equal(20, runs.Select(run => run.Trace).Distinct().Count());
        Assert.True(runs.Select(run => run.Events).Distinct().Count() > 10);
    }

    [Fact]
    public void A_run_is_the_same_in_every_process() => Assert.Equal(PlayedBefore, Play(42).Trace);

    [Fact]
    public void A_deadlock_is_reported()
    {
        var scheduler = new SeededScheduler(1);
        var never = new TaskCompletionSource();
        Assert.Throws<InvalidOperationException>(() => scheduler.Run(() => never.Task));
    }

    [Fact]
    public void A_run_that_does_not_end_is_reported()
    {
        var scheduler = new SeededScheduler(1) { StepsMax = 1000 };
        void Again() => scheduler.Post(Again);
        Again();
        Assert.Throws<InvalidOperationException>(scheduler.RunUntilIdle);
    }

    [Fact]
    public void Virtual_time_advances_to_complete_awaited_delays()
    {
        var scheduler = new SeededScheduler(1);
        scheduler.Run(async () =>
        {
            await Task.Delay(TimeSpan.FromHours(1), scheduler.Time, TestContext.Current.CancellationToken);
            await Task.Delay(TimeSpan.FromHours(2), scheduler.Time, TestContext.Current.CancellationToken);
        });
        Assert.Equal(TimeSpan.FromHours(3), scheduler.Time.Now);
    }

    /// <summary>Runs actors that answer requests, fail, restart, set timers, wait for a store and stop.</summary>
    private static (ulong Trace, string Events) Play(ulong seed)
    {
        var scheduler = new SeededScheduler(seed);
        var events = new List<string>();
        var system = SimulatedActors.Start(scheduler.Post, scheduler.Time, NullLoggerFactory.Instance);
        var probes = Enumerable.Range(0, 9).Select(key => system.ActorOf(
            Props.Create(() => new Probe(key, scheduler, events)), $"probe-{key}")).ToArray();
        scheduler.Run(() => Task.WhenAll(Enumerable.Range(0, 10).Select(async caller =>
        {
            for (var i = 0; i < 20; i++)
            {
                try
                {
                    var answer = await Question.AskAsync<int>(
                        system, probes[(caller + i) % 9], i, TimeSpan.FromMilliseconds(50));
                    events.Add($"{caller}<{answer}");
                }
                catch (AskFailedException failed)
                {
                    events.Add($"{caller}<{failed.Why}");
                }
            }
        })));
        scheduler.Advance(TimeSpan.FromSeconds(10));
        return (scheduler.Trace, string.Join('\n', events));
    }

    private sealed class Probe : ReceiveActor, IWithTimers
    {
        public Probe(int key, SeededScheduler scheduler, List<string> events)
        {
            Receive<int>(number =>
            {
                events.Add($"{scheduler.Time.Now}:{key}:{number}");
                if (number % 11 == 10)
                {
                    throw new InvalidOperationException("as asked");
                }

                if (number % 5 == 4)
                {
                    Timers.StartSingleTimer("later", "later", TimeSpan.FromMilliseconds(key));
                }

                Task.Delay(TimeSpan.FromMilliseconds(number % 3), scheduler.Time).PipeTo(
                    Sender, useConfigureAwait: true, success: () => number);
            });
            Receive<string>(text => events.Add($"{scheduler.Time.Now}:{key}:{text}"));
        }

        public ITimerScheduler Timers { get; set; } = null!;
    }
}
