using MailCluster.Admin.Commands;
using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Import.Passes;

/// <summary>Renames, creates and subscribes the folders of a pass, and gives them the source's UIDVALIDITY.</summary>
internal sealed class FolderPlaces(
    PassClient node, ImportReport report, PassHistory history, IReadOnlyList<ListedFolder> listed)
{
    /// <summary>If true, a folder that is here before its first pass gets the source's subscription too.</summary>
    public bool IsUnused { get; init; }

    /// <summary>Sets <see cref="ListedFolder.Target"/> and <see cref="ListedFolder.KeepsUids"/>.</summary>
    /// <param name="all">The source's folders, including those that could not be read.</param>
    public async Task ArrangeAsync(
        IReadOnlyList<SourceFolder> all, IReadOnlyList<PassFolder> here, CancellationToken cancellationToken)
    {
        var renames = FolderPairing.Pair(listed, all.Select(static folder => folder.Name), history, here);
        var rows = here.ToDictionary(static row => row.Number);
        foreach (var (row, name) in renames)
        {
            report.Renamed.Add(new(row.Name, name));
            rows[row.Number] = row with { Name = name };
            if (!report.DryRun)
            {
                ChangedSubscription[] subscriptions = [new(row.Name, false), new(name, row.IsSubscribed)];
                await node.ChangeAsync(
                    [new RenamedFolder(row.Number, name)], part => new(part, subscriptions), cancellationToken);
            }
        }

        // A folder that the user has deleted here comes back only for new mail.
        List<(ListedFolder Folder, string Name)> wanted =
        [
            .. listed.Where(folder => folder.Link is null || rows.ContainsKey(folder.Link.Folder)
                    || folder.Messages.Any(message => history.IsNew(message)
                        || history.FindMoved(message)?.Unchanged is not null))
                .Select(folder =>
                    (folder, rows.GetValueOrDefault(folder.Link?.Folder ?? 0)?.Name ?? folder.Folder.Name)),
        ];
        var isKnown = renames.Count == 0 && wanted.TrueForAll(
            each => each.Folder.Folder.IsInbox || rows.ContainsKey(each.Folder.Link?.Folder ?? 0));
        here = report.DryRun || isKnown ? [.. rows.Values]
            : await PrepareAsync(wanted, renames, here, cancellationToken);
        var byName = here.ToDictionary(static row => FolderName.Normalize(row.Name));
        foreach (var (folder, name) in wanted)
        {
            folder.Target = byName.GetValueOrDefault(name) ?? here.FirstOrDefault(row => row.SpecialUse is not null
                && string.Equals(row.SpecialUse, folder.Folder.SpecialUse, StringComparison.OrdinalIgnoreCase));
            if (folder.Target is null && !report.DryRun)
            {
                throw new CommandException(ExitCode.Refused, $"The folder {name} was deleted during the import.");
            }
        }

        await LinkAsync(cancellationToken);
        await AdoptAsync(cancellationToken);
    }

    private async Task<IReadOnlyList<PassFolder>> PrepareAsync(
        List<(ListedFolder Folder, string Name)> wanted, List<(PassFolder Folder, string Name)> renames,
        IReadOnlyList<PassFolder> here, CancellationToken cancellationToken)
    {
        // A subfolder that was made here stays, and needs a parent again.
        var orphans = here.Where(row => !renames.Exists(rename => rename.Folder == row)
            && renames.Exists(rename => FolderName.IsBelow(row.Name, rename.Folder.Name)));
        await node.PrepareAsync(
            wanted.Where(static each => !each.Folder.Folder.IsInbox).Select(static each =>
                    new WantedFolder(each.Name, each.Folder.Folder.SpecialUse, each.Folder.Folder.IsSubscribed))
                .Concat(orphans.Select(static row => new WantedFolder(row.Name))),
            cancellationToken);
        return (await node.ListFoldersAsync(cancellationToken)).Folders;
    }

    /// <summary>Follows the subscriptions that have changed at the source, and records the folders.</summary>
    private async Task LinkAsync(CancellationToken cancellationToken)
    {
        var links = (
            from folder in listed.DistinctBy(static folder => folder.Folder.Name)
            where folder.Target is not null
            let note = new FolderNote(
                FolderNote.KeyOf(history.Source, folder.Folder.Name), history.Source, folder.Target!.Number,
                folder.Source.UidValidity, folder.Folder.IsSubscribed)
            select (folder.Link, Note: note, Target: folder.Target!)).ToList();
        ChangedSubscription[] subscriptions =
        [
            .. from each in links
            where (each.Link is not null ? each.Link.IsSubscribed != each.Note.IsSubscribed
                    : IsUnused && each.Target is { SpecialUse: null, Name: not FolderName.Inbox })
                && each.Target.IsSubscribed != each.Note.IsSubscribed
            select new ChangedSubscription(each.Target.Name, each.Note.IsSubscribed),
        ];
        report.Subscriptions += subscriptions.Length;
        if (report.DryRun)
        {
            return;
        }

        var former = links.Select(static each => each.Link?.Key).OfType<string>()
            .Except(links.Select(static each => each.Note.Key)).Select(static key => new ChangedMark(key));
        await node.ChangeAsync(subscriptions, static part => new(Subscriptions: part), cancellationToken);
        await node.ChangeAsync(
            links.Where(static each => each.Link != each.Note)
                .Select(static each => new ChangedMark(each.Note.Key, each.Note.ToString())).Concat(former),
            static part => new(Marks: part), cancellationToken);
    }

    /// <summary>If several folders go into one, the folder that came first keeps its UIDs.</summary>
    private async Task AdoptAsync(CancellationToken cancellationToken)
    {
        foreach (var same in listed.Where(static folder => folder.Source.UidValidity != 0)
            .GroupBy(static folder => folder.Target))
        {
            var folder = same.OrderBy(each => each.Source.UidValidity != same.Key?.UidValidity).First();
            if (same.Key is not { } target || report.DryRun)
            {
                folder.KeepsUids = report.DryRun;
                continue;
            }

            var isSame = target.UidValidity == folder.Source.UidValidity;
            var isTaken = !isSame && (folder.Messages.Any(message => history.Find(message) is { Note: null })
                || history.OtherLinks.Any(
                    link => (link.Folder, link.UidValidity) == (target.Number, target.UidValidity)));
            var isSettled = isSame && folder.Link?.UidValidity == target.UidValidity
                && folder.Messages.All(message => history.Find(message) is not null);
            folder.KeepsUids = isSettled || (!isTaken
                && await node.KeepUidsAsync(new(target.Number, folder.Source.UidValidity), cancellationToken));
        }
    }
}
