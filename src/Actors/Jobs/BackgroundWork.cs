using MailCluster.Actors.Runtime;

namespace MailCluster.Actors.Jobs;

/// <summary>
/// The barrier for the work that a node does after it has answered: jobs, prefetches and delayed writes. Tests use it
/// before they count or read what that work changes. It does not wait for queued mail, or for other nodes.
/// </summary>
/// <param name="flushes">Each writes at once what its service would otherwise write after a delay.</param>
internal sealed class BackgroundWork(JobRunner jobs, PendingWork[] pending, Func<Task>[] flushes)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(2);

    private bool IsIdle => jobs.IsIdle && Array.TrueForAll(pending, static work => work.IsIdle);

    /// <summary>Waits until no work is running or due. A job that waits only for its timer is not started.</summary>
    /// <param name="flushesWrites">False leaves delayed writes, such as those of the trace, to their timers.</param>
    public async Task WaitUntilIdleAsync(bool flushesWrites, CancellationToken cancellationToken)
    {
        await WaitForRunningWorkAsync(cancellationToken);
        if (flushesWrites)
        {
            foreach (var flush in flushes)
            {
                await flush().WaitAsync(cancellationToken);
            }

            await WaitForRunningWorkAsync(cancellationToken);
        }
    }

    private async Task WaitForRunningWorkAsync(CancellationToken cancellationToken)
    {
        // One check is not enough: work that ends during it may start work that the check has already passed.
        var idleChecks = 0;
        while (idleChecks < 2)
        {
            if (IsIdle)
            {
                idleChecks++;
                continue;
            }

            idleChecks = 0;
            jobs.SkipWakeDelays();
            await Task.Delay(PollInterval, TimeProvider.System, cancellationToken);
        }
    }
}
