using MailCluster.Admin.Commands;
using MailCluster.Admin.Uploads;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Import;

/// <summary>Imports the folders of one mailbox into a node, one by one, and creates any that are missing.</summary>
internal sealed class AccountImport(AdminClient client, TimeProvider time, ImportReport report)
{
    private static readonly TimeSpan Wait = TimeSpan.FromSeconds(1);

    /// <summary>How long temporary failures are retried. This is long enough for a node to restart.</summary>
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    private string Path => $"mailboxes/{AdminClient.Escape(report.Mailbox)}/folders";

    /// <param name="progress">Receives the progress so far, in the units of the sources' totals.</param>
    /// <exception cref="CommandException">The node refuses a request or does not answer.</exception>
    public async Task RunAsync(
        IReadOnlyList<SourceFolder> folders, Action<long> progress, CancellationToken cancellationToken)
    {
        var behind = 0L;
        IReadOnlyList<FolderImageView> places = [];
        foreach (var folder in folders)
        {
            if (!await TryReadAsync(folder, report, folder.Messages.OpenAsync(cancellationToken)))
            {
                behind += folder.Messages.Total;
                continue;
            }

            var isPlain = folder.IsInbox && !folder.Messages.HasUidsOrKeywords;
            if (!isPlain && places.Count == 0)
            {
                places = await PrepareAsync(folders, cancellationToken);
            }

            var target = isPlain ? null : Find(places, folder);
            var before = report.Imported;
            var run = new ImportRun(client, time, report, target?.Number);
            var isWhole = await TryReadAsync(
                folder, report, run.RunAsync(folder.Messages, done => progress(behind + done), cancellationToken));
            behind += folder.Messages.Total;
            // An incomplete folder is not finalized, so that the next run can resume it and still keep its UIDs.
            var isKept = isWhole && target is not null && folder.Messages.UidValidity != 0
                && await EndAsync(folder, target.Number, cancellationToken);
            report.Folders.Add(new ImportedFolder(
                folder.Name, report.Imported - before, isWhole && folder.Messages.HasUidsOrKeywords ? isKept : null));
        }
    }

    /// <summary>Performs a dry run: reads the sources and counts their messages without sending anything.</summary>
    public static async Task CountAsync(
        IReadOnlyList<SourceFolder> folders, ImportReport report, CancellationToken cancellationToken)
    {
        foreach (var folder in folders)
        {
            if (!await TryReadAsync(folder, report, folder.Messages.OpenAsync(cancellationToken)))
            {
                continue;
            }

            var before = report.Imported;
            ImportRun.Count(folder.Messages, report);
            report.Folders.Add(new ImportedFolder(
                folder.Name, report.Imported - before,
                folder.Messages.HasUidsOrKeywords ? folder.Messages.UidValidity != 0 : null));
        }
    }

    /// <summary>
    /// Returns false if the folder cannot be read. The rest of it is skipped, and the report says why.
    /// </summary>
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

    /// <summary>Finds the destination folder by name, or else the existing folder with the same special use.</summary>
    private static FolderImageView Find(IReadOnlyList<FolderImageView> places, SourceFolder folder) =>
        places.FirstOrDefault(target => FolderName.Equals(target.Name, folder.Name))
            ?? places.FirstOrDefault(target => folder.SpecialUse is not null
                && string.Equals(target.SpecialUse, folder.SpecialUse, StringComparison.OrdinalIgnoreCase))
            ?? throw new CommandException(ExitCode.Refused, $"The folder {folder.Name} was deleted during the import.");

    private async Task<IReadOnlyList<FolderImageView>> PrepareAsync(
        IReadOnlyList<SourceFolder> folders, CancellationToken cancellationToken) =>
        (await AskAsync(
            () => client.PostAsync(
                Path,
                new WantedFolders([.. folders.Where(static folder => !folder.IsInbox).Select(static folder =>
                    new WantedFolder(folder.Name, folder.SpecialUse, folder.IsSubscribed))]) { Merges = true },
                UploadJson.Default.WantedFolders, UploadJson.Default.FolderViews, cancellationToken),
            cancellationToken)).Folders;

    /// <summary>Finalizes an imported folder. Returns true if it kept the UIDs from the old server.</summary>
    private async Task<bool> EndAsync(SourceFolder folder, int number, CancellationToken cancellationToken)
    {
        var there = await PrepareAsync([], cancellationToken);
        if (there.FirstOrDefault(target => target.Number == number)?.UidValidity != folder.Messages.UidValidity)
        {
            return false;
        }

        await AskAsync(
            async () =>
            {
                await client.SendAsync(
                    HttpMethod.Post, $"{Path}/ended", new EndedFolders([number]), UploadJson.Default.EndedFolders,
                    cancellationToken);
                return true;
            },
            cancellationToken);
        return true;
    }

    private async Task<T> AskAsync<T>(Func<Task<T>> ask, CancellationToken cancellationToken)
    {
        for (var since = time.GetTimestamp(); ;)
        {
            try
            {
                return await ask();
            }
            catch (CommandException temporary) when (temporary.MayPass && time.GetElapsedTime(since) < Timeout)
            {
                await Task.Delay(Wait, time, cancellationToken);
            }
        }
    }
}
