using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using Xunit;

namespace MailCluster.Actors.Tests.Jobs;

public sealed class JobRunnerTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Hour = TimeSpan.FromHours(1);

    private readonly SeededScheduler _clock = new(1);
    private readonly List<string> _runs = [];
    private (string? Owner, string Position, DateTimeOffset? Success) _row = (null, "", null);
    private int _saves;
    private bool _isTrial;
    private bool _isStoreDown;

    [Theory]
    [InlineData(typeof(InvalidOperationException))]
    [InlineData(typeof(OperationCanceledException))]
    public void A_job_that_throws_is_logged_once_retried_with_backoff_and_overdue_until_it_recovers(Type exception)
    {
        var (isBroken, logged) = (true, 0);
        var runner = Start("a", new Job(
            "job", JobScope.Node, Hour,
            Record("", _ => isBroken ? throw (Exception)Activator.CreateInstance(exception, "a\0b")! : JobStep.Done))
        {
            LogFailure = _ => logged++,
        });
        Assert.False(Status(runner).IsOverdue);

        _clock.Advance(Hour * 2);
        Assert.True(Status(runner) is { State: JobState.Failing, Error: "a b", LastSuccess: null, IsOverdue: true });
        Assert.InRange(Status(runner).Failures, 120, 130);
        Assert.Equal(1, logged);

        isBroken = false;
        _clock.Advance(Second * 60);
        Assert.True(Status(runner) is { State: JobState.Idle, Error: null, LastSuccess: not null, IsOverdue: false });
    }

    [Fact]
    public void A_batch_that_hangs_becomes_overdue_holds_up_no_other_job_and_is_cancelled_at_the_end()
    {
        var runner = Start(
            "a",
            new("hangs", JobScope.Node, Second, (_, stop) => new TaskCompletionSource<JobStep>().Task.WaitAsync(stop)),
            new("works", JobScope.Node, Hour, Record("")));

        _clock.Advance(Hour * 2.5);
        Assert.Equal([true, false], runner.Statuses.Select(status => status.IsOverdue));

        _clock.Run(() => runner.DisposeAsync().AsTask());
        _clock.Advance(Hour * 2);
        Assert.Equal(3, _runs.Count);
        Assert.All(runner.Statuses, status => Assert.Equal(0, status.Failures));
    }

    [Fact]
    public void One_node_runs_a_cluster_job_and_another_continues_at_its_position()
    {
        var (first, second) = (Start("a", Walk("a")), Start("b", Walk("b")));
        _clock.Advance(Second * 15);
        Assert.Equal(JobState.Standby, Status(second).State);

        _clock.Run(() => first.DisposeAsync().AsTask());
        _row.Owner = null;
        _clock.Post(second.OnShardsMoved);
        _clock.Advance(Second * 15);

        Assert.Equal(["a", "a.", "b..", "b..."], _runs);
        Assert.Equal(("b", ""), (_row.Owner, _row.Position));

        Job Walk(string node) => new(
            "job", JobScope.Cluster, Hour,
            Record(node, position => position == "..." ? JobStep.Done : JobStep.More(position + ".", Second * 10)));
    }

    [Fact]
    public void A_job_that_fails_on_one_node_moves_to_another()
    {
        var broken = Start("a", new Job("job", JobScope.Cluster, Hour, Record("a", _ => throw new IOException())));
        var working = Start("b", new Job("job", JobScope.Cluster, Hour, Record("b")));

        _clock.Advance(Hour * 3);

        Assert.True(Status(broken) is { State: JobState.Standby, IsOverdue: false, Error: null });
        Assert.True(Status(working) is { State: JobState.Idle, IsOverdue: false });
    }

    [Fact]
    public void A_restart_does_not_hide_that_a_job_is_overdue()
    {
        _row.Success = _clock.Time.GetUtcNow() - (Hour * 2);

        var runner = Start("a", new Job("job", JobScope.Cluster, Hour, Record("a", _ => throw new IOException())));

        Assert.True(Status(runner).IsOverdue);
    }

    [Fact]
    public void A_cluster_job_waits_for_the_store_and_then_rarely_writes_to_it()
    {
        _isStoreDown = true;
        Start("a", new Job("job", JobScope.Cluster, Second * 10, Record("a")));
        _clock.Advance(Second * 300);
        Assert.Empty(_runs);

        _isStoreDown = false;
        _clock.Advance(Hour);
        Assert.Equal((360, 6), (_runs.Count, _saves));
    }

    [Fact]
    public void A_trial_restore_pauses_jobs_with_outside_effects_and_they_are_not_overdue()
    {
        _isTrial = true;
        var runner = Start(
            "a", new("job", JobScope.Cluster, Hour, Record("outside")) { HasOutsideEffects = true },
            new("other", JobScope.Node, Hour, Record("inside")));

        _clock.Advance(Hour * 5);
        Assert.Equal(["inside"], _runs.Distinct());
        Assert.True(Status(runner) is { State: JobState.Paused, IsOverdue: false });
        Assert.Null(_row.Owner);

        _isTrial = false;
        _clock.Advance(Second * 61);
        Assert.Contains("outside", _runs);
    }

    [Fact]
    public void Changes_wake_only_the_jobs_that_depend_on_them_and_a_burst_shares_one_run()
    {
        var runner = Start(
            "a", new("shard", JobScope.Shard, Hour, Record("shard")),
            new("any", JobScope.Node, Hour, Record("any")) { Trigger = JobTrigger.AnyChange },
            new("settings", JobScope.Node, Hour, Record("settings")) { Trigger = JobTrigger.Settings });

        Assert.Equal(["shard"], After(runner.OnShardsMoved));
        Assert.Equal(["any"], After(() => runner.OnNoticed([OldNotices.Parse("example.test")])));
        Assert.Equal(["any", "settings"], After(() => runner.OnNoticed([Notice.Everything])));

        string[] After(Action change)
        {
            _runs.Clear();
            _clock.Post(change + change + change);
            _clock.Advance(Second);
            return [.. _runs.Order()];
        }
    }

    [Fact]
    public void A_wake_during_a_pass_causes_another_pass()
    {
        var job = new Job(
            "job", JobScope.Node, Hour, Record("a", at => at.Length == 0 ? JobStep.More(".", Second) : JobStep.Done));
        Start("a", job);

        _clock.Post(job.Wake);
        _clock.Advance(Second * 10);

        Assert.Equal(["a", "a.", "a", "a."], _runs);
    }

    [Fact]
    public void A_job_that_can_wait_starts_after_the_start_delay_or_three_intervals_even_if_it_is_woken()
    {
        Job[] jobs =
        [
            new("urgent", JobScope.Node, Hour, Record("urgent")),
            new("frequent", JobScope.Node, Second * 50, Record("frequent")) { CanWait = true },
            new("rare", JobScope.Node, Hour, Record("rare")) { CanWait = true, FirstDelay = Second * 10 },
        ];
        JobRunner runner = new(_clock.Time, NullLogger.Instance) { StartDelay = Second * 180 };
        _clock.Post(() => runner.Start(jobs));
        _clock.Post(jobs[2].Wake);

        _clock.Advance(Second * 149);
        Assert.Equal(["urgent"], _runs);

        _clock.Advance(Second * 40);
        Assert.Equal(["urgent", "frequent"], _runs);

        _clock.Advance(Second * 2);
        Assert.Equal(["urgent", "frequent", "rare"], _runs);
    }

    [Fact]
    public void The_runner_is_idle_only_while_no_batch_is_running_and_no_job_has_been_woken()
    {
        var batch = new TaskCompletionSource<JobStep>();
        var job = new Job("job", JobScope.Node, Hour, (_, _) => batch.Task) { FirstDelay = Second, WakeDelay = Hour };
        var runner = Start("a", job);
        Assert.True(runner.IsIdle);

        _clock.Advance(Second);
        Assert.False(runner.IsIdle);
        _clock.Post(() => batch.SetResult(JobStep.Done));
        _clock.RunUntilIdle();
        Assert.True(runner.IsIdle);

        job.Wake();
        Assert.False(runner.IsIdle);
        _clock.Advance(Second);
        Assert.False(runner.IsIdle);

        runner.SkipWakeDelays();
        _clock.RunUntilIdle();
        Assert.True(runner.IsIdle);
    }

    private static JobStatus Status(JobRunner runner) => runner.Statuses.First();

    private JobBatch Record(string label, Func<string, JobStep>? step = null) => (position, _) =>
    {
        _runs.Add(label + position);
        return Task.FromResult(step?.Invoke(position) ?? JobStep.Done);
    };

    private JobRunner Start(string node, params Job[] jobs)
    {
        JobRunner runner = new(_clock.Time, NullLogger.Instance, new OneRow(this, node)) { IsTrial = () => _isTrial };
        _clock.Post(() => runner.Start(jobs));
        _clock.RunUntilIdle();
        return runner;
    }

    private sealed class OneRow(JobRunnerTests test, string node) : IJobStore
    {
        public ValueTask<JobClaim> ClaimAsync(string name, CancellationToken cancellationToken)
        {
            ThrowIfDown();
            return new(new JobClaim((test._row.Owner ??= node) == node, test._row.Position, test._row.Success));
        }

        public Task SaveAsync(string name, string position, DateTimeOffset success, CancellationToken cancellationToken)
        {
            test._row = (node, position, success);
            test._saves++;
            return Task.CompletedTask;
        }

        public Task ReleaseAsync(string name, CancellationToken cancellationToken)
        {
            ThrowIfDown();
            test._row.Owner = null;
            return Task.CompletedTask;
        }

        private void ThrowIfDown()
        {
            if (test._isStoreDown)
            {
                throw new StoreUnavailableException("The database is down.");
            }
        }
    }
}
