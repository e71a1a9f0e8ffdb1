using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Import.Passes;
using MailCluster.Import.Verification;

namespace MailCluster.Import.Moves;

/// <param name="Finishes">Makes this the last pass, and opens the mailbox if it equals its source.</param>
/// <param name="Mirrors">Deletes what was deleted at the source.</param>
internal sealed record MovePlan(
    bool Finishes, bool Mirrors, bool AllowsLargeDeletions, bool IsDryRun, bool AcceptsDifferences)
{
    /// <summary>True if the old server may still deliver from its queue while the last pass lists a folder.</summary>
    public bool ExpectsDeliveries { get; init; }
}

/// <summary>Runs the passes of one mailbox, and changes its state around the last one.</summary>
/// <param name="progress">Is called after each batch of messages.</param>
internal sealed class MailboxMove(
    AdminClient client, IMoveSource source, MailboxVerification verification, MovePlan plan, MovedMailbox result,
    Action progress, TimeProvider time)
{
    private const string Incomplete = "A folder could not be read completely, or changed while it was listed.";

    /// <summary>A delivery that began before the old mailbox was closed can end between pass and comparison.</summary>
    private const int LastPassesMax = 3;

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
                await (source.CanClose ? SwitchAsync(cancellationToken) : FinishAsync(cancellationToken));
            }
        }
        catch (Exception fault) when (IsExpected(fault))
        {
            result.Problem = fault.Message;
        }
    }

    public static bool IsExpected(Exception fault) => fault is SourceFault or FolderFault or CommandException
        or IOException or UnauthorizedAccessException or InvalidDataException;

    /// <summary>Runs a pass that another one can follow.</summary>
    public async Task<ImportReport> CopyAsync(CancellationToken cancellationToken)
    {
        await PassAsync(isLast: false, cancellationToken);
        return result.Passes[^1];
    }

    /// <summary>Runs the last pass and the comparison. Both are repeated if the source has changed meanwhile.</summary>
    /// <exception cref="SourceFault">The mailbox must not be opened.</exception>
    public async Task CompleteAsync(CancellationToken cancellationToken)
    {
        IReadOnlyList<Difference> before;
        do
        {
            before = result.Verification?.Differences ?? [];
            await LastPassAsync(cancellationToken);
        }
        while (result.LastPasses < LastPassesMax && result.Verification!.Differences.Except(before)
            .Any(static each => each is { Explanation: null, Item: "message" or "flags" or "UID" or "unique-id" }));
        if (result.Verification!.Unexplained is > 0 and var count && !plan.AcceptsDifferences)
        {
            _ = verification.Cache.Save();
            throw new SourceFault(
                FormattableString.Invariant($"The mailbox was not switched. Unexplained differences: {count}. ")
                + "Correct them, or add --accept-differences.");
        }
    }

    public async Task OpenAsync(CancellationToken cancellationToken)
    {
        await SetAsync(MoveNames.Finished, cancellationToken);
        verification.Cache.Delete();
    }

    /// <exception cref="SourceFault">The user cannot have this state.</exception>
    public async Task SetAsync(string state, CancellationToken cancellationToken) => result.State =
        (await MoveCommand.SetAsync(client, state, [Address], false, cancellationToken)).Skipped is [var skipped]
            ? throw new SourceFault(skipped.Reason) : state;

    /// <summary>Closes the old mailbox for the last pass, and opens it again if that pass fails.</summary>
    private async Task SwitchAsync(CancellationToken cancellationToken)
    {
        // Holding comes first, or else each cluster would relay the user's mail to the other.
        await SetAsync(MoveNames.Held, cancellationToken);
        var closed = time.GetTimestamp();
        try
        {
            await source.CloseAsync(Address, cancellationToken);
            await FinishAsync(cancellationToken);
            result.ClosedSeconds = Seconds(closed);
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

    private async Task PassAsync(bool isLast, CancellationToken cancellationToken)
    {
        var report = new ImportReport(Address, source.NameOf(Address), plan.IsDryRun) { ReplacesTakenIds = true };
        result.Passes.Add(report);
        result.LastPasses += isLast ? 1 : 0;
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
        var isFailed = report.SkippedCount > 0 && !plan.AcceptsDifferences;
        VerificationReport? read = null;
        try
        {
            if (isLast && !isFailed)
            {
                await source.ImportRestAsync(report, cancellationToken);
                verification.Cache.Load();
                read = result.Verification = await verification.RunAsync(
                    import.IsMirror, MoveNames.Held, followsPass: true, cancellationToken);
            }
            else if (!isLast && !plan.IsDryRun && result.State != MoveNames.Finished)
            {
                read = await PrepareAsync(report, cancellationToken);
            }
        }
        finally
        {
            result.Folders = FolderComparison.Of(mailbox, report, here, read?.SourceSizes);
        }

        if (isFailed)
        {
            throw new SourceFault($"Skipped {report.Skipped[0].Name}: {report.Skipped[0].Reason}");
        }
    }

    /// <summary>Does the long part of the verification while the user still works on the old server.</summary>
    private async Task<VerificationReport?> PrepareAsync(ImportReport report, CancellationToken cancellationToken)
    {
        const string Slower = "so the last pass will read all messages again";
        if (!source.CanClose)
        {
            await source.ImportRestAsync(report, cancellationToken);
        }

        try
        {
            verification.Cache.Load();
            var read = await verification.PrepareAsync(cancellationToken);
            if (verification.Cache.Save() is { } problem && !plan.Finishes)
            {
                report.Warn($"--cache cannot be written, {Slower}: {problem}");
            }

            return read;
        }
        catch (Exception fault) when (IsExpected(fault) && !plan.Finishes)
        {
            report.Warn($"the verification could not be prepared, {Slower}: {fault.Message}");
            return null;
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

    private async Task LastPassAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                await PassAsync(isLast: true, cancellationToken);
                return;
            }
            catch (SourceFault) when (plan.ExpectsDeliveries && result.LastPasses < LastPassesMax
                && result.Passes is [.., { Skipped: [{ Reason: Incomplete }] }])
            {
                // The next listing has the message that arrived during this one.
            }
        }
    }

    private async Task FinishAsync(CancellationToken cancellationToken)
    {
        await CompleteAsync(cancellationToken);
        await OpenAsync(cancellationToken);
    }
}
