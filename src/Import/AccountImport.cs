using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Import.Acls;
using MailCluster.Import.Passes;
using MailCluster.Import.Recognition;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Import;

/// <summary>
/// Runs one pass over a mailbox of another server. It lists the whole source, compares it with the marks of earlier
/// passes, and then sends only the differences.
/// </summary>
internal sealed class AccountImport(AdminClient client, TimeProvider time, ImportReport report)
{
    private readonly PassClient _node = new(client, time, report.Mailbox);

    /// <summary>Set if the pass is to find the deletions at the source, for <see cref="Deletions"/>.</summary>
    public bool IsMirror { get; init; }

    /// <summary>False if the pass may have missed messages of the source.</summary>
    public bool IsWhole { get; private set; }

    /// <summary>The deletions that --mirror applies after the pass. Null if the listing was incomplete.</summary>
    public MirrorDeletions? Deletions { get; private set; }

    /// <summary>Runs the pass, or only counts its changes in a dry run. The report gets the results.</summary>
    /// <param name="progress">Receives the progress so far, in the units of the sources' totals.</param>
    /// <exception cref="CommandException">The node refuses a request or does not answer.</exception>
    public async Task RunAsync(
        IReadOnlyList<SourceFolder> folders, Action<long> progress, CancellationToken cancellationToken)
    {
        var here = await _node.ListFoldersAsync(cancellationToken);
        if (IsMirror && here.IsMoveFinished)
        {
            throw new CommandException(
                ExitCode.Refused, $"The move of {report.Mailbox} is finished, so --mirror is refused. Leave it out.");
        }

        var listed = await ListAsync(folders, report, cancellationToken);
        IsWhole = listed.Count == folders.Count && listed.TrueForAll(static folder => folder.Source.IsComplete);
        var marks = await _node.ListMarksAsync(cancellationToken);
        await new SourceClaims(_node, report, cancellationToken).ClaimAsync(listed, marks);
        var (history, formerSources) = await CompareAsync(folders, listed, here, marks, cancellationToken);
        var places = new FolderPlaces(_node, report, history, listed) { IsUnused = here.IsArriving || !here.IsInUse };
        await places.ArrangeAsync(folders, here.Folders, cancellationToken);
        KeepUnread(folders, listed, history, here.Folders);
        await new ShareImport(client, _node, report, history.Source, formerSources)
            .RunAsync(listed, marks, cancellationToken);
        var settings = new SettingMarks(_node, report, cancellationToken);
        await settings.LoadAsync(formerSources);
        await new MetadataImport(_node, report, settings, cancellationToken).RunAsync(listed);
        var (behind, isChanged) = (0L, false);
        foreach (var folder in listed)
        {
            isChanged |= await CopyAsync(
                folder, history, here.IsInUse, done => progress(behind + done), cancellationToken);
            progress(behind += folder.Source.Total);
        }

        var after = report.DryRun ? here.Folders : (await _node.ListFoldersAsync(cancellationToken)).Folders;
        await new CorrectionPass(_node, report, history, here, cancellationToken).RunAsync(listed);
        if (!report.DryRun)
        {
            await RestoreUidsAsync(listed, history, after, isChanged, cancellationToken);
        }

        Count(listed, after);

        // A message that was skipped may be one that seems to have vanished from another folder.
        Deletions = IsMirror && IsWhole && (report.SkippedCount == 0 || history.Deleted().Count == 0)
            ? new MirrorDeletions(_node, report, history, listed, after) : null;
    }

    /// <summary>Performs a dry run without a node: reads the sources and counts their messages.</summary>
    public static async Task CountAsync(
        IReadOnlyList<SourceFolder> folders, ImportReport report, CancellationToken cancellationToken)
    {
        var listed = await ListAsync(folders, report, cancellationToken);
        await ShareImport.CountAsync(listed, report, cancellationToken);
        foreach (var folder in listed)
        {
            var before = report.Imported;
            ImportRun.Count(folder.Source, folder.Messages, report);
            report.Folders.Add(ResultOf(folder, report.Imported - before, folder.Source.UidValidity != 0));
        }
    }

    private static ImportedFolder ResultOf(ListedFolder folder, long imported, bool keepsUids) =>
        new(folder.Folder.Name, imported, folder.IsWhole && folder.Source.HasUidsOrKeywords ? keepsUids : null)
        {
            SourceMessages = folder.Messages.Count,
            SourceOctets = folder.Messages.Sum(static message => message.Octets),
        };

    /// <summary>Leaves out the folders that cannot be read; the report says why.</summary>
    private static async Task<List<ListedFolder>> ListAsync(
        IReadOnlyList<SourceFolder> folders, ImportReport report, CancellationToken cancellationToken)
    {
        List<ListedFolder> listed = [];
        HashSet<string> names = [];
        foreach (var folder in folders)
        {
            if (!await TryReadAsync(folder, report, folder.Messages.OpenAsync(cancellationToken)))
            {
                continue;
            }

            var messages = folder.Messages.Read().ToLookup(static message => message.IsLeftOut);
            report.LeftOut += messages[true].Count();
            listed.Add(new(folder, [.. messages[false].DistinctBy(static message => message.Key)]));
            foreach (var warning in folder.Messages.Warnings)
            {
                report.Warn($"{folder.Name}: {warning}");
            }

            if (!names.Add(folder.Name))
            {
                report.Warn($"{folder.Name}: several folders get this name, so their messages are put together.");
            }
        }

        return listed;
    }

    private static async Task<bool> TryReadAsync(SourceFolder folder, ImportReport report, Task reading)
    {
        try
        {
            await reading;
            return true;
        }
        catch (FolderFault fault)
        {
            report.Skip($"the folder {folder.Name}", fault.Message);
            return false;
        }
    }

    /// <summary>Finds out which messages are here already, before anything is copied or deleted.</summary>
    private async Task<(PassHistory History, string[] FormerSources)> CompareAsync(
        IReadOnlyList<SourceFolder> folders, List<ListedFolder> listed, PassFolders here, List<MarkView> marks,
        CancellationToken cancellationToken)
    {
        try
        {
            await KeyCollisions.ResolveAsync(report.SourceId, listed, marks, cancellationToken);
            var history = new PassHistory(report.SourceId, listed, marks);
            var unread = folders.Except(listed.Select(static folder => folder.Folder)).ToList();
            await history.FindMovesAsync(
                link => report.IsInboxOnly ? !link.HadName(FolderName.Inbox)
                    : unread.Exists(one => link.HadName(one.Name)),
                cancellationToken);
            var recognition = new MailRecognition(_node, report, history, listed, here, cancellationToken);
            return (history, await recognition.RunAsync(marks));
        }
        catch (FolderFault fault)
        {
            throw new SourceFault($"Nothing was copied, because the mail here could not be compared. {fault.Message}");
        }
    }

    /// <summary>Finds the folders of earlier passes whose names still exist at the source, but show no mail.</summary>
    private void KeepUnread(
        IReadOnlyList<SourceFolder> folders, List<ListedFolder> listed, PassHistory history,
        IReadOnlyList<PassFolder> here)
    {
        var names = folders.SelectMany(static folder => folder.Messages.UnreadNames).ToList();
        var unread = (
            from link in history.Links.Except(listed.Select(static folder => folder.Link).OfType<FolderNote>())
            join row in here on link.Folder equals row.Number
            from name in names.Where(each =>
                link.HadName(each.Name) || (!each.IsParent && FolderName.IsBelow(row.Name, each.Name))).Take(1)
            select (Row: row, name.IsParent)).ToList();
        var losing = unread.Count == 0 ? [] : history.Deleted().Select(static mark => mark.Note!.Folder).ToHashSet();
        foreach (var (row, isParent) in unread.Where(each => losing.Contains(each.Row.Number)))
        {
            history.Unread.Add(row.Number);
            if (isParent)
            {
                report.Warn($"{row.Name}: the source has only its subfolders now. Its messages stay here.");
            }
            else
            {
                IsWhole = false;
                report.Skip(
                    $"the folder {row.Name}",
                    "Its place at the source still exists, but cannot be read as a folder. Repair or remove it there.");
            }
        }
    }

    /// <returns>True if anything was written.</returns>
    private async Task<bool> CopyAsync(
        ListedFolder folder, PassHistory history, bool isInUse, Action<long> progress,
        CancellationToken cancellationToken)
    {
        var differences = new FolderDifferences(folder, folder.Target, history, isInUse);
        var (imported, skipped) = (report.Imported, report.SkippedCount);
        var moves = differences.Arrivals.Count(static arrival => arrival.Moved is not null);
        report.AlreadyThere += folder.Messages.Count - differences.Arrivals.Count + moves;
        report.ChangedOnBothSides += differences.Conflicts;
        report.NotFollowed += differences.WithoutNote;
        if (report.DryRun)
        {
            report.Moved += moves;
            report.Flagged += differences.Updates.Count(static update => update.Flags is not null);
            ImportRun.Count(
                folder.Source,
                differences.Arrivals.Where(static each => each.Moved is null).Select(static each => each.Message),
                report);
            folder.Imported = report.Imported - imported;
            return false;
        }

        report.Flagged += await _node.ChangeAsync(
            differences.Updates,
            static part => new(
                Flags: [.. part.Select(static update => update.Flags).OfType<ChangedFlags>()],
                Marks: [.. part.Select(static update => update.Mark)]),
            cancellationToken);
        if (folder.Target is { } target)
        {
            var run = new ImportRun(_node, time, report, folder, history.Source);
            folder.IsWhole = await TryReadAsync(
                folder.Folder, report, run.RunAsync(differences.Arrivals, progress, cancellationToken));

            // UIDNEXT stays low while a message is missing, which may still come with its UID.
            var last = differences.Arrivals.Count == 0 ? 0 : differences.Arrivals[^1].Message.Uid;
            if (folder.KeepsUids && report.SkippedCount == skipped
                && folder.Source.UidNext > Math.Max(target.UidNext, last + 1))
            {
                await _node.KeepUidsAsync(
                    new(target.Number, folder.Source.UidValidity, folder.Source.UidNext), cancellationToken);
            }
        }

        folder.Imported = report.Imported - imported;
        return differences.Arrivals.Count + differences.Updates.Count > 0
            || (folder.KeepsUids && folder.Target!.UidValidity != folder.Source.UidValidity);
    }

    /// <summary>
    /// Messages get other UIDs if the folder has mail of its own. They get those of the source back as long as no
    /// client has opened the folder.
    /// </summary>
    private async Task RestoreUidsAsync(
        List<ListedFolder> listed, PassHistory history, IReadOnlyList<PassFolder> after, bool isChanged,
        CancellationToken cancellationToken)
    {
        var rows = after.ToDictionary(static row => row.Number);
        var folders = listed.Where(folder => folder.KeepsUids && rows.ContainsKey(folder.Target!.Number))
            .Select(folder => (Folder: folder, Row: rows[folder.Target!.Number])).ToList();
        if (isChanged && folders.Exists(static each => each.Row.UidNext >= ForeignUid.OwnFrom))
        {
            history.Refresh(await _node.ListMarksAsync(cancellationToken));
        }

        var isRenumbered = false;
        foreach (var (folder, row) in folders)
        {
            var others = (
                from message in folder.Messages
                let here = history.Find(message)?.Here
                where message.Uid is > 0 and < ForeignUid.OwnFrom && here?.Folder == row.Number
                    && here.Uid != message.Uid
                select (here.Number, message.Uid)).ToList();
            folder.KeepsUids = row.UidValidity == folder.Source.UidValidity;
            var isRestored = others.Count > 0 && folder.KeepsUids && row.IsUnopened && await _node.KeepUidsAsync(
                new(
                    row.Number, row.UidValidity, 1, others.ConvertAll(static each => each.Number),
                    others.ConvertAll(static each => each.Uid)),
                cancellationToken);
            report.WithNewUid += isRestored ? 0 : others.Count;
            isRenumbered |= isRestored;
        }

        if (isRenumbered && IsMirror)
        {
            history.Refresh(await _node.ListMarksAsync(cancellationToken));
        }
    }

    private void Count(List<ListedFolder> listed, IReadOnlyList<PassFolder> after)
    {
        var rows = after.ToDictionary(static row => row.Number);
        foreach (var folder in listed)
        {
            var row = rows.GetValueOrDefault(folder.Target?.Number ?? 0);
            report.Folders.Add(ResultOf(folder, folder.Imported, folder.KeepsUids) with
            {
                Target = row?.Name,
                Messages = row?.Messages ?? 0,
                Octets = row?.Octets ?? 0,
            });
        }
    }
}
