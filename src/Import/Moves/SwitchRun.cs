using System.Threading.Channels;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Frontend.Admin;
using MailCluster.Import.Commands;
using MailCluster.Import.Passes;

namespace MailCluster.Import.Moves;

/// <summary>Switches some users at a time, and looks once more for late mail of each.</summary>
/// <param name="lateAfter">The time that the old server gets to deliver what it had queued before a hold.</param>
internal sealed class SwitchRun(
    SwitchPlan plan, MoveVerifier verifier, MoveScreen screen, int parallel, TimeSpan lateAfter)
{
    private readonly MovePlan _latePass = new(
        Finishes: false, Mirrors: false, AllowsLargeDeletions: false, IsDryRun: false,
        AcceptsDifferences: plan.LastPass.AcceptsDifferences);

    /// <summary>After an interruption, this returns as soon as all holds have been undone.</summary>
    public async Task RunAsync(IReadOnlyList<(UserView User, MovedMailbox Moved)> users, CancellationToken interrupted)
    {
        // A slow late pass must not delay a user who is held, so the channel has room for all users.
        var switched = Channel.CreateBounded<(MovedMailbox Moved, long Time)>(users.Count + 1);
        var options = new ParallelOptions { MaxDegreeOfParallelism = parallel };
        var late = Parallel.ForEachAsync(
            switched.Reader.ReadAllAsync(CancellationToken.None), options,
            (each, _) => FetchLateMailAsync(each.Moved, each.Time, interrupted));
        var shared = SourceClaims.FindShared(
            users.Select(each => (each.User.Address, plan.Source.PlaceOf(each.User.Address))));
        try
        {
            // Users whom a killed command has left held can work nowhere, so they come first.
            var ordered = users.OrderBy(static each => each.Moved.State != MoveNames.Held);
            await Parallel.ForEachAsync(ordered, options, async (each, _) =>
            {
                await SwitchAsync(each.User, each.Moved, shared.GetValueOrDefault(each.User.Address), interrupted);
                if (each.Moved is { State: MoveNames.Finished, Problem: null })
                {
                    await switched.Writer.WriteAsync((each.Moved, plan.Time.GetTimestamp()), CancellationToken.None);
                }
            });
        }
        finally
        {
            switched.Writer.Complete();
            await late;
        }
    }

    private async Task SwitchAsync(UserView user, MovedMailbox result, string? obstacle, CancellationToken interrupted)
    {
        if (interrupted.IsCancellationRequested)
        {
            result.Problem = "The command was interrupted before this user's turn.";
            return;
        }

        result.Problem = obstacle;
        if (obstacle is null)
        {
            var verification = verifier.Of(user.Address);
            await new MailboxSwitch(plan, user, result, MoveWith).RunAsync(interrupted);

            MailboxMove MoveWith(MovePlan pass) =>
                new(plan.Client, plan.Source, verification, pass, result, () => screen.Progress(result), plan.Time);
        }

        screen.Done(result);
    }

    private async ValueTask FetchLateMailAsync(MovedMailbox result, long switched, CancellationToken interrupted)
    {
        var late = new MovedMailbox(result.Mailbox) { State = MoveNames.Finished };
        var move = new MailboxMove(
            plan.Client, plan.Source, verifier.Of(result.Mailbox), _latePass, late, static () => { }, plan.Time);
        try
        {
            var wait = lateAfter - plan.Time.GetElapsedTime(switched);
            await Task.Delay(wait > TimeSpan.Zero ? wait : TimeSpan.Zero, plan.Time, interrupted);
            result.LateMessages = (await move.CopyAsync(interrupted)).Imported;
        }
        catch (Exception fault) when (MailboxMove.IsExpected(fault) || MailboxSwitch.FollowsFrom(fault, interrupted))
        {
            var cause = interrupted.IsCancellationRequested ? "The command was interrupted." : fault.Message;
            result.Problem = $"The user works here, but late mail was not fetched. Run \"move run --late\". {cause}";
        }

        screen.LateMailFetched(result);
    }
}
