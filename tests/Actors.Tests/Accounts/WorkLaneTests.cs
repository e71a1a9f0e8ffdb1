using MailCluster.Actors.Accounts;
using Xunit;

namespace MailCluster.Actors.Tests.Accounts;

public sealed class WorkLaneTests
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_full_queue_of_one_tenant_neither_refuses_nor_holds_up_another()
    {
        using var lane = new WorkLane("test", threads: 1, queueMax: 50);
        using var release = new ManualResetEventSlim();
        var (started, done) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), 0);
        _ = lane.TryRun(new(1), () => started.TrySetResult() && release.Wait(TimeSpan.FromMinutes(1)));
        await started.Task;
        var flood = Enumerable.Range(0, 200).Select(_ => lane.TryRun(new(1), () => done++)).OfType<Task>().ToArray();

        var other = lane.TryRun(new(2), () => done);
        release.Set();

        Assert.Equal(50, flood.Length);
        Assert.InRange(await other!, 0, 1);
        await Task.WhenAll(flood);
    }

    [Fact]
    public async Task Work_above_the_queue_limit_is_rejected_and_the_rest_completes()
    {
        using var lane = new WorkLane("test", threads: 1, queueMax: 2);
        using var gate = new ManualResetEventSlim();
        using var started = new ManualResetEventSlim();
        var first = lane.TryRun(() =>
        {
            started.Set();
            gate.Wait(Cancelled);
            return 1;
        });
        started.Wait(Cancelled);

        var second = lane.TryRun(() => 2);
        var third = lane.TryRun(() => "three");
        Assert.Null(lane.TryRun(() => 4));
        gate.Set();

        Assert.Equal(1, await first!);
        Assert.Equal(2, await second!);
        Assert.Equal("three", await third!);
    }

    [Fact]
    public async Task An_exception_reaches_the_caller_and_the_thread_continues()
    {
        using var lane = new WorkLane("test", threads: 1, queueMax: 2);

        await Assert.ThrowsAsync<FormatException>(() => lane.TryRun<int>(() => throw new FormatException())!);
        Assert.Equal(2, await lane.TryRun(() => 2)!);
    }

    [Fact]
    public async Task Disposal_cancels_queued_work_and_finishes_running_work()
    {
        var lane = new WorkLane("test", threads: 1, queueMax: 2);
        using var gate = new ManualResetEventSlim();
        using var started = new ManualResetEventSlim();
        var running = lane.TryRun(() =>
        {
            started.Set();
            gate.Wait(Cancelled);
            return 1;
        });
        started.Wait(Cancelled);
        var waiting = lane.TryRun(() => 2);

        lane.Dispose();
        gate.Set();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting!);
        Assert.Equal(1, await running!);
        Assert.Null(lane.TryRun(() => 3));
    }
}
