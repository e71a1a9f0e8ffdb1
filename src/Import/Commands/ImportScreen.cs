using System.Globalization;
using MailCluster.Admin.Commands;
using MailCluster.Import.Passes;
using MailCluster.Shared.Mailboxes.Folders;
using Spectre.Console;

namespace MailCluster.Import.Commands;

/// <summary>Shows an import's progress and results in the terminal.</summary>
internal sealed class ImportScreen(Terminal terminal, bool isJson)
{
    public Mirroring Mirroring { get; init; }

    /// <exception cref="CommandException">At least one message was skipped.</exception>
    public static void Refuse(long skipped)
    {
        if (skipped > 0)
        {
            throw new CommandException(
                ExitCode.Refused, $"The import is incomplete: {Number(skipped)} items were skipped.");
        }
    }

    /// <exception cref="SourceFault">The source cannot be read.</exception>
    /// <exception cref="CommandException">The node refuses, or does not answer.</exception>
    public async Task RunAsync(
        AdminClient client, ImportReport report, IReadOnlyList<SourceFolder> folders,
        CancellationToken cancellationToken)
    {
        if (report.DryRun && Mirroring == Mirroring.Off)
        {
            await AccountImport.CountAsync(folders, report, cancellationToken);
            return;
        }

        var import = new AccountImport(client, TimeProvider.System, report) { IsMirror = Mirroring != Mirroring.Off };
        await RunAsync(import, report, folders, cancellationToken);
        if (import.IsMirror)
        {
            await MirrorAsync(import.Deletions, report, cancellationToken);
        }
    }

    private async Task MirrorAsync(MirrorDeletions? deletions, ImportReport report, CancellationToken cancellationToken)
    {
        if (deletions is null)
        {
            report.Skip(
                "the deletions", "A folder could not be read completely, or changed while it was listed. Try again.");
            return;
        }

        var size = $"{Number(deletions.Count)} of {Number(deletions.Total)} messages";
        if (deletions.IsLarge && Mirroring != Mirroring.Confirmed && !report.DryRun
            && (isJson || !terminal.IsInteractive || !terminal.Confirm($"Delete {size} of {report.Mailbox}?")))
        {
            report.Skip("the deletions", $"{size} are gone from the source. If that is right, repeat with --yes.");
            return;
        }

        await deletions.RunAsync(cancellationToken);
    }

    private async Task RunAsync(
        AccountImport import, ImportReport report, IReadOnlyList<SourceFolder> folders,
        CancellationToken cancellationToken)
    {
        var total = Math.Max(folders.Sum(static folder => folder.Messages.Total), 1);
        if (!isJson && terminal.IsInteractive)
        {
            await terminal.Ansi.Progress()
                .Columns(new TaskDescriptionColumn(), new ProgressBarColumn(), new PercentageColumn(),
                    new RemainingTimeColumn())
                .StartAsync(async progress =>
                {
                    var bar = progress.AddTask("Importing", maxValue: total);
                    await import.RunAsync(
                        folders,
                        done =>
                        {
                            bar.Value = done;
                            bar.Description = $"{Number(report.Imported + report.AlreadyThere)} messages";
                        },
                        cancellationToken);
                });
            return;
        }

        var tenths = 0L;
        await import.RunAsync(
            folders,
            done =>
            {
                if (done * 10 / total > tenths && !isJson && !report.DryRun)
                {
                    tenths = done * 10 / total;
                    terminal.Line($"{tenths * 10} %: {Number(report.Imported + report.AlreadyThere)} messages");
                }
            },
            cancellationToken);
    }

    public void Show(ImportReport report)
    {
        if (isJson)
        {
            terminal.Json(report, ImportJson.Default.ImportReport);
            return;
        }

        foreach (var skipped in report.Skipped)
        {
            Line($"Skipped {skipped.Name}: {skipped.Reason}");
        }

        terminal.Line(
            $"{report.Mailbox}: {Number(report.Imported)} messages ({Number(report.Octets)} bytes) "
            + (report.DryRun ? "would be imported; nothing was written."
                : $"were imported, {Number(report.AlreadyThere)} were there already, "
                    + $"{Number(report.SkippedCount)} were skipped."));
        ShowFolders(report);
        ShowChanges(report);
        report.Shares.ForEach(share => Line(share.Rights.Length > 0
            ? $"Share: {share.Folder} with {share.Grantee} ({share.Rights})"
            : $"Share ended: {share.Folder} with {share.Grantee}"));
        report.Warnings.ForEach(warning => Line($"Warning: {warning}"));
        Show(report.Scripts);
        if (report.LeftOut > 0)
        {
            terminal.Line(
                $"{Number(report.LeftOut)} were left out: they were marked as deleted, or are internal data of the old mail software.");
        }

        if (report.OtherFolders.Count > 0)
        {
            Line($"Folders that were left out: {string.Join(", ", report.OtherFolders)}.");
        }

        if (report.WithoutUniqueId > 0)
        {
            terminal.Line(
                $"{Number(report.WithoutUniqueId)} messages had no usable POP3 unique-id and got a new one, so clients may download them again.");
        }

        if (report.WithoutFlags > 0)
        {
            terminal.Line($"{Number(report.WithoutFlags)} messages had keywords that could not be kept.");
        }
    }

    public void Show(IReadOnlyList<ImportedScript> scripts)
    {
        foreach (var line in ScriptImport.Describe(scripts))
        {
            Line(line);
        }
    }

    private static string Number(long number) => number.ToString("N0", CultureInfo.InvariantCulture);

    /// <summary>Prints names from another server without their control characters.</summary>
    private void Line(string text) =>
        terminal.Line(string.Concat(text.Select(static each => char.IsControl(each) ? '\uFFFD' : each)));

    private void ShowChanges(ImportReport report)
    {
        var were = report.DryRun ? "would be" : "were";
        (long Count, string Text)[] lines =
        [
            (report.Recognized, "messages had come here by another way, and were recognized."),
            (report.Metadata, $"metadata entries {were} changed."),
            (report.Flagged, $"messages {were} given the flags that they have at the source."),
            (report.Corrected, $"messages {were} given the arrival date or POP3 unique-id of the source."),
            (report.Moved, $"messages {were} moved."),
            (report.Deleted, $"messages {were} deleted."),
            (report.Subscriptions, $"subscriptions {were} changed."),
            (report.Renamed.Count,
                $"folders {were} renamed: {string.Join(", ", report.Renamed.Select(static one => $"{one.From} to {one.To}"))}."),
            (report.DeletedFolders.Count, $"folders {were} deleted: {string.Join(", ", report.DeletedFolders)}."),
            (report.ChangedOnBothSides, "messages were changed both here and at the source, and stay as they are here."),
            (report.NotFollowed, "messages were imported by an earlier version, so their changes are not followed."),
            (report.WithNewUid, "messages have another UID than at the source, so clients may download them again."),
        ];
        foreach (var (count, text) in lines.Where(static line => line.Count > 0))
        {
            Line($"{Number(count)} {text}");
        }
    }

    private void ShowFolders(ImportReport report)
    {
        var others = report.Folders.Where(static folder => folder.Name != FolderName.Inbox).ToList();
        if (others.Count > 0)
        {
            Line(
                $"Messages in other folders: {string.Join(", ", others.Select(static folder => $"{folder.Name} ({Number(folder.Imported)})"))}.");
        }

        var renumbered = report.Folders.Where(static folder => folder is { KeepsUids: false, Imported: > 0 })
            .Select(static folder => folder.Name).ToList();
        if (renumbered.Count > 0)
        {
            Line(
                $"These folders have new UIDs and a new UIDVALIDITY, so IMAP clients will download them again: {string.Join(", ", renumbered)}.");
        }
    }
}
