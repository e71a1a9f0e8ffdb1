using System.Security.Cryptography;
using MailCluster.Actors.Jobs;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Migration;
using Microsoft.Extensions.Logging;

namespace MailCluster.Import.OldMail;

/// <summary>
/// Gives the imports that are due their turns, and ends those that may not go on. An import stays due during its turn,
/// so the node that takes the job over continues it at once.
/// </summary>
internal sealed class OldMailJob(
    OldMailOptions options, OldMailStore store, OldMailFailureStore failures, Func<OldMailDependencies> dependencies,
    TimeProvider time, ILogger<OldMailJob> log) : IAsyncDisposable
{
    private static readonly TimeSpan Poll = TimeSpan.FromSeconds(1);

    /// <summary>An import that waits for its next turn ends at most this long after its user was locked.</summary>
    private static readonly TimeSpan CheckInterval = TimeSpan.FromMinutes(1);

    /// <summary>An import that has not had its last turn this long after its end loses its password anyway.</summary>
    private static readonly TimeSpan Grace = TimeSpan.FromHours(6);

    private readonly List<RunningTurn> _turns = [];

    /// <summary>The tenant that has got the latest turn.</summary>
    private TenantId _lastTenant;

    private int PerTenantMax => (options.RunningMax + 1) / 2;

    /// <summary>The job also runs while imports are turned off, because it deletes the passwords.</summary>
    public Job CreateJob() => new("old-mail", JobScope.Cluster, Job.IdleInterval, (_, stop) => StepAsync(stop))
    {
        FirstDelay = Poll,
        CanWait = !options.Enabled,
        Trigger = options.Enabled ? JobTrigger.Settings : JobTrigger.None,
        HasOutsideEffects = true,
    };

    /// <summary>The job runner has cancelled the turns by now.</summary>
    public async ValueTask DisposeAsync()
    {
        foreach (var turn in _turns)
        {
            await turn.Work.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            turn.Stop.Dispose();
        }
    }

    private async Task<JobStep> StepAsync(CancellationToken stop)
    {
        await CollectTurnsAsync(stop);
        if (_turns.Count == 0)
        {
            await failures.DeleteExpiredAsync(stop);
        }

        var next = await store.FindNextDueAsync(stop);
        var now = time.GetUtcNow();
        if (next is not null)
        {
            await EndClosedAsync(now, stop);
        }

        var hadNotices = await SendNoticesAsync(stop);
        if (next is not { } due)
        {
            return _turns.Count == 0 && !hadNotices ? JobStep.Done : JobStep.DoneFor(Poll);
        }

        if (!options.Enabled)
        {
            return JobStep.DoneFor(CheckInterval);
        }

        if (due > now && _turns.Count == 0)
        {
            return JobStep.DoneFor(due - now < CheckInterval ? due - now : CheckInterval);
        }

        await StartTurnsAsync(now, stop);
        return JobStep.DoneFor(Poll);
    }

    /// <summary>Forgets the turns that have ended, and cancels those of imports that were stopped.</summary>
    private async Task CollectTurnsAsync(CancellationToken stop)
    {
        foreach (var turn in _turns.FindAll(static turn => turn.Work.IsCompleted))
        {
            _turns.Remove(turn);
            var wasStopped = turn.Stop.IsCancellationRequested;
            turn.Stop.Dispose();
            if (!wasStopped)
            {
                // The runner reports a turn that could not store its result.
                await turn.Work;
            }
        }

        if (_turns.Count == 0)
        {
            return;
        }

        var current = await store.ListTurnsAsync([.. _turns.Select(static turn => turn.Row.Mailbox.Value)], stop);
        foreach (var turn in _turns.Where(turn => !current.Contains((turn.Row.Mailbox.Value, turn.Row.Turn))))
        {
            await turn.Stop.CancelAsync();
        }
    }

    private async Task EndClosedAsync(DateTimeOffset now, CancellationToken stop)
    {
        var closed = await store.ListClosedAsync(stop);
        if (!closed.IsEmpty)
        {
            _ = await store.EndAsync(
                [.. closed], (long)OldMailState.Stopped, (long)OldMailProblem.AccountClosed, (long)OldMailNotice.None,
                now, stop);
        }

        // No last turn comes while imports are turned off.
        var overdue = await store.ListOverdueAsync(options.Enabled ? now - Grace : now, stop);
        if (!overdue.IsEmpty)
        {
            await FailAsync([.. overdue], OldMailProblem.Expired, stop);
        }
    }

    private Task<int> FailAsync(long[] mailboxes, OldMailProblem problem, CancellationToken stop) => store.EndAsync(
        mailboxes, (long)OldMailState.Failed, (long)problem, (long)OldMailNotice.Ended, time.GetUtcNow(), stop);

    /// <summary>Returns false if there were none. A crash can repeat a notice, but cannot lose it.</summary>
    private async Task<bool> SendNoticesAsync(CancellationToken stop)
    {
        var rows = await store.ListWithNoticeAsync(stop);
        foreach (var row in rows)
        {
            var node = dependencies();
            var user = await node.Owners.FindAsync(row.Mailbox);
            if (user is null || await node.Notices.SendAsync(user, OldMailNotices.Of(row)))
            {
                await store.ClearNoticeAsync(row, stop);
            }
        }

        return !rows.IsEmpty;
    }

    private async Task StartTurnsAsync(DateTimeOffset now, CancellationToken stop)
    {
        if (_turns.Count >= options.RunningMax)
        {
            return;
        }

        foreach (var due in await store.ListDueAsync(now, _lastTenant, PerTenantMax, 2 * options.RunningMax, stop))
        {
            var mayRun = _turns.Count < options.RunningMax && !_turns.Exists(turn => turn.Row.Mailbox == due.Mailbox)
                && _turns.Count(turn => turn.Row.Tenant == due.Tenant) < PerTenantMax;
            if (mayRun && await ClaimAsync(due, stop) is { } password)
            {
                _lastTenant = due.Tenant;
                var row = due with { Turn = due.Turn + 1 };
                var end = CancellationTokenSource.CreateLinkedTokenSource(stop);
                var turn = new OldMailTurn(dependencies(), row, password, log);
                _turns.Add(new(row, end, Task.Run(() => turn.RunAsync(end.Token), CancellationToken.None)));
            }
        }
    }

    /// <summary>A damaged password ends its import, which would otherwise stay ahead of all others.</summary>
    private async Task<string?> ClaimAsync(OldMailRow row, CancellationToken stop)
    {
        try
        {
            return await store.ClaimAsync(row, stop);
        }
        catch (CryptographicException)
        {
            await FailAsync([row.Mailbox.Value], OldMailProblem.LoginRefused, stop);
            return null;
        }
    }

    private sealed record RunningTurn(OldMailRow Row, CancellationTokenSource Stop, Task Work);
}
