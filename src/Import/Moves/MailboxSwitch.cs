using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Doors;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Frontend.Admin;
using static System.FormattableString;

namespace MailCluster.Import.Moves;

/// <summary>What the mailboxes of one "move switch" have in common.</summary>
/// <param name="LastPass">The plan of the pass that runs while the user is held.</param>
/// <param name="HoldMax">After this time, a held user goes back to the old server.</param>
internal sealed record SwitchPlan(
    AdminClient Client, IMoveSource Source, SwitchedLogins Logins, MovePlan LastPass, TimeSpan HoldMax,
    TimeProvider Time);

/// <summary>Moves one user whose logins pass a door. After any failure, the user works at the old server.</summary>
/// <param name="moveWith">Returns the passes of this user's mailbox, for a plan.</param>
internal sealed class MailboxSwitch(
    SwitchPlan plan, UserView user, MovedMailbox result, Func<MovePlan, MailboxMove> moveWith)
{
    /// <summary>A pass that has changed more messages took so long that another one will shorten the hold.</summary>
    private const int FewChangesMax = 100;

    private const int EarlyPassesMax = 3;

    /// <summary>The user's own changes can make this pass skip messages. The last pass fails if it skips any.</summary>
    private static readonly MovePlan EarlyPass = new(
        Finishes: false, Mirrors: false, AllowsLargeDeletions: false, IsDryRun: false, AcceptsDifferences: true);

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly MailboxMove _last = moveWith(plan.LastPass);

    /// <summary>True from the request to hold the user, even if it got no answer.</summary>
    private bool _mayBeHeld = result.State == MoveNames.Held;

    /// <summary>Says what the switch is waiting for, in case its time runs out.</summary>
    private string _step = "";

    /// <summary>A failure or an interruption is recorded in the result, so that the other mailboxes go on.</summary>
    public async Task RunAsync(CancellationToken interrupted)
    {
        try
        {
            await PrepareAsync(interrupted);
            await WithinLimitAsync(SwitchAsync, interrupted);
        }
        catch (Exception fault) when (FollowsFrom(fault, interrupted))
        {
            result.Problem = "The command was interrupted.";
        }
        catch (Exception fault) when (MailboxMove.IsExpected(fault))
        {
            result.Problem = fault.Message;
        }
        finally
        {
            if (_mayBeHeld && result.State != MoveNames.Finished)
            {
                await ReleaseAsync();
            }
        }
    }

    /// <summary>MailKit reports a cancelled TLS handshake as a failure of the server.</summary>
    public static bool FollowsFrom(Exception fault, CancellationToken cancel) =>
        cancel.IsCancellationRequested && (fault is OperationCanceledException || MailboxMove.IsExpected(fault));

    /// <summary>Does all that can be done while the user still works at the old server.</summary>
    private async Task PrepareAsync(CancellationToken cancel)
    {
        var door = await AskDoorAsync(cancel);
        if (!door.HasDoor)
        {
            // Without a door, a hold does not close the old mailbox. The operator who began one must end it.
            _mayBeHeld = false;
            throw new SourceFault("The domain has no door. Run \"door set\", or use \"move run --finish\".");
        }

        // A user whom a killed command has left held is not kept waiting for a further pass.
        if (_mayBeHeld)
        {
            return;
        }

        await CarryLoginAsync(cancel);
        var early = moveWith(EarlyPass);
        for (var passes = 0; passes < EarlyPassesMax; passes++)
        {
            var pass = await early.CopyAsync(cancel);
            if (pass.Imported + pass.Flagged + pass.Moved <= FewChangesMax)
            {
                break;
            }
        }

        // The hold could not succeed while a node is silent.
        await WithinLimitAsync(limit => WaitForNodesAsync(withSessions: false, limit), cancel);
    }

    private async Task SwitchAsync(CancellationToken cancel)
    {
        cancel.ThrowIfCancellationRequested();
        var since = plan.Time.GetTimestamp();
        _mayBeHeld = true;

        // A change of state is never cancelled, because it could then take effect after the request that undoes it.
        await RetryAsync(() => _last.SetAsync(MoveNames.Held, CancellationToken.None), cancel);
        await WaitForNodesAsync(withSessions: true, cancel);

        // The password may have changed during the earlier passes.
        _step = "The last pass had not ended";
        await CarryLoginAsync(cancel);
        await _last.CompleteAsync(cancel);
        await RequireStillHeldAsync(cancel);
        await RetryAsync(() => _last.OpenAsync(CancellationToken.None), cancel);
        result.ClosedSeconds = Math.Round(plan.Time.GetElapsedTime(since).TotalSeconds, 1);
    }

    private async Task WithinLimitAsync(Func<CancellationToken, Task> work, CancellationToken interrupted)
    {
        using var limit = new CancellationTokenSource(plan.HoldMax, plan.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, interrupted);
        _step = "The node had not answered";
        try
        {
            await work(either.Token);
        }
        catch (Exception fault) when (FollowsFrom(fault, limit.Token))
        {
            throw new SourceFault(Invariant($"{_step} after {plan.HoldMax.TotalSeconds:0} s (--max-hold)."));
        }
    }

    private async Task WaitForNodesAsync(bool withSessions, CancellationToken cancel)
    {
        while (true)
        {
            var door = await AskDoorAsync(cancel);
            if (door.SilentNodes == 0 && (door.PassedSessions == 0 || !withSessions))
            {
                return;
            }

            _step = door.SilentNodes > 0
                ? "A node in \"cluster status\" had not answered" : "A session at the old server had not ended";
            await Task.Delay(PollInterval, plan.Time, cancel);
        }
    }

    private async Task CarryLoginAsync(CancellationToken cancel)
    {
        var listed = await plan.Logins.CarryAsync(user, result, cancel);
        plan.Logins.RequirePassword(user, listed, await AskDoorAsync(cancel));
    }

    /// <summary>Another command may have let the user back into the old mailbox.</summary>
    private async Task RequireStillHeldAsync(CancellationToken cancel)
    {
        var state = await ReadStateAsync(cancel);
        if (state != MoveNames.Held)
        {
            throw new SourceFault($"Another command has changed the state to \"{state}\" during the last pass.");
        }
    }

    /// <summary>Ends the hold. The request to open the mailbox may have succeeded without an answer.</summary>
    private async Task ReleaseAsync()
    {
        try
        {
            result.State = await ReadStateAsync(CancellationToken.None);
            if (result.State == MoveNames.Held)
            {
                await RetryAsync(() => _last.SetAsync(MoveNames.Moving, CancellationToken.None), default);
            }

            result.Problem += result.State == MoveNames.Moving
                ? " The user works at the old server again." : $" The user's state is \"{result.State}\".";
        }
        catch (Exception fault) when (MailboxMove.IsExpected(fault))
        {
            result.Problem += " The user may still be held, so repeat the command, or run \"move start\": "
                + fault.Message;
        }
    }

    private async Task<string> ReadStateAsync(CancellationToken cancel)
    {
        var move = await NodeRetry.RunAsync(
            () => MoveCommand.GetAsync(plan.Client, user.Address, cancel), plan.Time, cancel);
        return move.State;
    }

    private Task<UserDoorInfo> AskDoorAsync(CancellationToken cancel)
    {
        var path = $"users/{AdminClient.Escape(user.Address)}/door";
        return NodeRetry.RunAsync(
            () => plan.Client.GetAsync(path, DoorJson.Default.UserDoorInfo, cancel), plan.Time, cancel);
    }

    private Task<bool> RetryAsync(Func<Task> change, CancellationToken cancel) => NodeRetry.RunAsync(
        async () =>
        {
            await change();
            return true;
        },
        plan.Time, cancel);
}
