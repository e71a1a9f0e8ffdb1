using MailCluster.Admin.Commands;
using MailCluster.Admin.Moves;
using MailCluster.Import.Passes;

namespace MailCluster.Import.Moves;

/// <param name="Finishes">Makes this the last pass, and opens the mailbox if nothing is missing.</param>
/// <param name="Mirrors">Deletes what was deleted at the source.</param>
internal sealed record MovePlan(bool Finishes, bool Mirrors, bool AllowsLargeDeletions, bool IsDryRun);

/// <summary>Runs the passes of one mailbox, and changes its state around the last one.</summary>
/// <param name="progress">Is called after each batch of messages.</param>
internal sealed class MailboxMove(
    AdminClient client, IMoveSource source, MovePlan plan, MovedMailbox result, Action progress, TimeProvider time)
{
    private const string Incomplete = "A folder could not be read completely, or changed while it was listed.";

    private string Address => result.Mailbox;

    /// <summary>A failure is recorded in the result, so that the other mailboxes go on.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            var finishes = plan.Finishes && result.State != MoveNames.Finished;
            if (finishes && result.State != MoveNames.Held && !(source.CanClose && result.State == MoveNames.Moving))
            {
                throw new SourceFault(source.CanClose ? "The user is not moving. Run \"move start\" first."
                    : "Run \"move hold\" and close the old mailbox before the last pass.");
            }

            // The first pass of two leaves little to do while the mailbox is closed.
            if (!finishes || (source.CanClose && result.State == MoveNames.Moving))
            {
                await PassAsync(isLast: false, cancellationToken);
            }

            if (finishes)
            {
                await (source.CanClose ? SwitchAsync(cancellationToken) : PassAsync(isLast: true, cancellationToken));
            }
        }
        catch (Exception fault) when (IsExpected(fault))
        {
            result.Problem = fault.Message;
        }
    }

    private static bool IsExpected(Exception fault) => fault is SourceFault or FolderFault or CommandException
        or IOException or UnauthorizedAccessException or InvalidDataException;

    /// <summary>Closes the old mailbox for the last pass, and opens it again if that pass fails.</summary>
    private async Task SwitchAsync(CancellationToken cancellationToken)
    {
        // Holding comes first, or else each cluster would relay the user's mail to the other.
        await SetAsync(MoveNames.Held, cancellationToken);
        var closed = time.GetTimestamp();
        try
        {
            await source.CloseAsync(Address, cancellationToken);
            await PassAsync(isLast: true, cancellationToken, () => result.ClosedSeconds = Seconds(closed));
        }
        catch (Exception fault) when (IsExpected(fault))
        {
            // The request to finish may have succeeded without an answer. If the node cannot tell, both stay closed.
            if ((await MoveCommand.GetAsync(client, Address, cancellationToken)).State == MoveNames.Held)
            {
                await source.ReopenAsync(Address, cancellationToken);
                await SetAsync(MoveNames.Moving, cancellationToken);
            }

            throw;
        }
    }

    private double Seconds(long since) => Math.Round(time.GetElapsedTime(since).TotalSeconds, 1);

    private async Task PassAsync(bool isLast, CancellationToken cancellationToken, Action? opened = null)
    {
        var report = new ImportReport(Address, source.NameOf(Address), plan.IsDryRun) { ReplacesTakenIds = true };
        result.Passes.Add(report);
        using var mailbox = await source.OpenAsync(report, result.State == MoveNames.Moving, cancellationToken);
        var import = new AccountImport(client, time, report)
        {
            // A mailbox that this command has closed is listed exactly, and an open one is not.
            IsMirror = source.CanClose ? isLast
                : plan.Mirrors && !mailbox.IsPartial && result.State != MoveNames.Finished,
        };
        await import.RunAsync(mailbox.Folders, _ => progress(), cancellationToken);
        if (import.IsMirror)
        {
            await MirrorAsync(import.Deletions, report, cancellationToken);
        }
        else if (isLast && !import.IsWhole)
        {
            report.Skip("the end of the move", Incomplete);
        }

        var here = await MoveCommand.GetAsync(client, Address, cancellationToken);
        try
        {
            if (report.SkippedCount > 0)
            {
                throw new SourceFault($"Skipped {report.Skipped[0].Name}: {report.Skipped[0].Reason}");
            }

            if (isLast)
            {
                await FinishAsync(mailbox, here, report, cancellationToken);
                opened?.Invoke();
            }
        }
        finally
        {
            // Measuring can take long, so the mailbox is opened first.
            result.Folders = FolderComparison.Of(mailbox, report, here, withSizes: true);
        }
    }

    private async Task MirrorAsync(MirrorDeletions? deletions, ImportReport report, CancellationToken cancellationToken)
    {
        if (deletions is null)
        {
            report.Skip("the deletions", Incomplete);
        }
        else if (deletions.IsLarge && !plan.AllowsLargeDeletions && !source.CanClose && !plan.IsDryRun)
        {
            report.Skip("the deletions", FormattableString.Invariant(
                $"{deletions.Count} of {deletions.Total} messages are gone from the source. To follow, add --yes."));
        }
        else
        {
            await deletions.RunAsync(cancellationToken);
        }
    }

    private async Task FinishAsync(
        SourceMailbox mailbox, MoveView here, ImportReport report, CancellationToken cancellationToken)
    {
        if (FolderComparison.Of(mailbox, report, here, withSizes: false)
            .Find(static one => one.Messages < one.SourceMessages) is { } incomplete)
        {
            throw new SourceFault($"{incomplete.Name} has fewer messages here than at the source.");
        }

        await source.ImportRestAsync(report, cancellationToken);
        await SetAsync(MoveNames.Finished, cancellationToken);
    }

    private async Task SetAsync(string state, CancellationToken cancellationToken) => result.State =
        (await MoveCommand.SetAsync(client, state, [Address], false, cancellationToken)).Skipped is [var skipped]
            ? throw new SourceFault(skipped.Reason) : state;
}
