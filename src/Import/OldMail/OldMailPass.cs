using MailCluster.Actors.Fairness;
using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Admin.Migration.OldMail;
using MailCluster.Import.Imap;
using MailCluster.Import.Passes;

namespace MailCluster.Import.OldMail;

/// <summary>
/// Copies the messages above the stored position of each folder. Unlike <see cref="AccountImport"/>, it never holds
/// the listing of a whole folder, and changes no message that is here.
/// </summary>
/// <param name="source">Names the old account as the host's imports do.</param>
/// <param name="saveAsync">Stores the progress. It returns false if the turn should end.</param>
internal sealed class OldMailPass(
    OldMailDependencies node, OldMailbox old, LocalMailbox here, OldMailProgress progress, string source,
    Func<Task<bool>> saveAsync, CancellationToken cancel)
{
    /// <summary>The keywords of a message must fit into the header of its upload.</summary>
    private const int KeywordsMax = 50;

    private const int DownloadAttemptsMax = 2;

    private readonly string _sourceId = SourceKey.Short(source);
    private readonly Dictionary<IMessageSource, uint> _uidLimits = [];

    public required bool IsLast { get; init; }

    /// <summary>Returns false if the turn has ended before the last folder.</summary>
    public async Task<bool> RunAsync()
    {
        progress.Messages = old.Counted.Sum(static folder => folder.Total);
        if (old.HidesAllMail)
        {
            progress.Skip("All Mail", null, OldMailSkipReason.AllMailHidden);
        }

        await PrepareFoldersAsync();
        await LimitLabelsAsync();
        foreach (var folder in old.Folders)
        {
            if (!await TryCopyAsync(folder))
            {
                return false;
            }
        }

        return true;
    }

    private static string KeyOf(ImapFolderSource folder) => SourceKey.Short(folder.Path);

    /// <summary>A folder that the user has deleted here comes back only for new mail.</summary>
    private async Task PrepareFoldersAsync()
    {
        var added = old.Folders
            .Where(each => each.Messages is ImapFolderSource folder && !progress.Folders.ContainsKey(KeyOf(folder)));
        await here.PrepareAsync(added, cancel);
        progress.Folders = old.Sources.Select(KeyOf).Distinct()
            .ToDictionary(static key => key, key => progress.Folders.GetValueOrDefault(key) ?? new());
    }

    /// <summary>
    /// A Gmail message goes to the first folder that shows it. One that arrives after the inbox was read would go to
    /// the archive, so it is left for the next pass.
    /// </summary>
    private async Task LimitLabelsAsync()
    {
        if (!old.Account.IsGmail)
        {
            return;
        }

        foreach (var folder in old.Sources.Reverse())
        {
            try
            {
                _uidLimits[folder] = await old.Account.ReadAsync(
                    folder.Path, static opened => Task.FromResult(opened.UidNext?.Id ?? uint.MaxValue), cancel);
            }
            catch (FolderFault)
            {
                // The folder is reported when it is copied.
            }
        }
    }

    private async Task<bool> TryCopyAsync(SourceFolder folder)
    {
        if (folder.Messages is not ImapFolderSource messages)
        {
            progress.Skip(folder.Name, null, OldMailSkipReason.FolderUnreadable);
            return true;
        }

        try
        {
            messages.MessageOctetsMax = node.Options.MessageSizeMax;
            messages.AttemptsMax = DownloadAttemptsMax;
            return await CopyAsync(folder, messages);
        }
        catch (FolderFault)
        {
            progress.Skip(folder.Name, null, OldMailSkipReason.FolderUnreadable);
            return true;
        }
        finally
        {
            messages.CloseWindow();
        }
    }

    private async Task<bool> CopyAsync(SourceFolder folder, ImapFolderSource messages)
    {
        var key = KeyOf(messages);
        var uidLimit = _uidLimits.GetValueOrDefault(messages, uint.MaxValue);
        var known = new KnownMessages(node.Marks, here.Id, _sourceId);
        if (progress.Folders[key].IsRereadDue(progress.Passes, IsLast))
        {
            progress.Rewind(key, folder.Name);
        }

        while (true)
        {
            await OpenWindowAsync(folder, messages);
            var window = messages.Read().TakeWhile(message => message.Uid < uidLimit).ToList();
            if (window.Count == 0)
            {
                progress.NoteEnd(folder.Name);
                return true;
            }

            if (await FindTargetAsync(folder, progress.Folders[key].Target) is not { } target)
            {
                progress.Skip(folder.Name, null, OldMailSkipReason.FolderNotCreated);
                return true;
            }

            var rest = new Queue<ListedMessage>(await known.FindAsync(messages, window, cancel));
            while (rest.Count > 0)
            {
                var batch = await TakeBatchAsync(rest);
                await CopyAsync(folder, messages, target, batch);
                progress.Folders[key] =
                    progress.Folders[key] with { Uid = batch[^1].Message.Uid, Target = target.Number };
                if (!await saveAsync())
                {
                    return false;
                }
            }
        }
    }

    private async Task OpenWindowAsync(SourceFolder folder, ImapFolderSource messages)
    {
        var key = KeyOf(messages);
        var position = progress.Folders[key];
        await messages.OpenWindowAsync(position.UidValidity, position.Uid, cancel);
        await WorkTurn.TakeAsync();
        if (messages.UidValidity != position.UidValidity)
        {
            progress.Rewind(key, folder.Name);
            progress.Folders[key] = new(messages.UidValidity, Uid: 0, position.Target);
        }

        if (messages.HasOmissions)
        {
            progress.SkipForNow(
                key, progress.Folders[key].Uid, new(folder.Name, null, OldMailSkipReason.FolderIncomplete));
        }
    }

    private async Task<PassFolder?> FindTargetAsync(SourceFolder folder, int number)
    {
        if (here.Find(folder, number) is null)
        {
            await here.PrepareAsync([folder], cancel);
        }

        return here.Find(folder, number);
    }

    /// <summary>Takes the messages for one upload. Near the quota, it takes only those that still fit.</summary>
    private async Task<List<ListedMessage>> TakeBatchAsync(Queue<ListedMessage> rest)
    {
        if (progress.Examined >= node.Options.MessagesMax)
        {
            throw new OldMailFault(OldMailProblem.TooLarge);
        }

        var (used, limit) = await node.Quotas.ShowAsync(here.Id, cancel);
        var room = limit - used ?? long.MaxValue;
        var sizeMax = Math.Min(node.Options.MessageSizeMax, limit ?? long.MaxValue);
        List<ListedMessage> batch = [];
        var uploads = 0;
        var octets = 0L;
        while (uploads < MessageUpload.MessagesMax && octets < ImportRun.BatchOctets && rest.TryPeek(out var next))
        {
            if (next.Folder is null && next.Message.Octets > sizeMax)
            {
                next = next with { Message = next.Message with { IsLeftOut = true } };
            }
            else if (next.Folder is null)
            {
                uploads++;
                octets += next.Message.Octets;
                if (octets > room)
                {
                    break;
                }
            }

            batch.Add(next);
            rest.Dequeue();
        }

        return batch.Count > 0 ? batch : throw new OldMailFault(OldMailProblem.MailboxFull);
    }

    private async Task CopyAsync(
        SourceFolder folder, ImapFolderSource messages, PassFolder target, List<ListedMessage> batch)
    {
        var unknown = batch.Where(static each => each.Folder is null).Select(static each => each.Message).ToList();
        var wanted = unknown.FindAll(static message => !message.IsLeftOut);
        await messages.FetchAsync(wanted, cancel);
        await WorkTurn.TakeAsync();
        var sizes = wanted.ToDictionary(static message => message.Uid, SizeOf);
        var readable = wanted.FindAll(message => sizes[message.Uid] > 0);
        var moved = new MovedMessages(node.Marks, here.Id, _sourceId, old, messages, target.Number);
        var missing = await moved.LeaveOutAsync(readable, batch, cancel);

        // The sizes in the listing are only the old server's word.
        var octets = missing.Sum(message => sizes[message.Uid]);
        if (octets > 0 && !await node.Quotas.HasRoomAsync(here.Id, octets, cancel))
        {
            throw new OldMailFault(OldMailProblem.MailboxFull);
        }

        await UploadAsync(folder, target, missing);
        await moved.SaveAsync(cancel);

        var key = KeyOf(messages);
        var counted = progress.Folders[key].Counted;
        var uncounted = batch.FindAll(each => each.Message.Uid > counted);

        // Gmail shows a message again under each of its other labels.
        var present =
            uncounted.Count(each => old.Account.IsGmail ? each.Folder == target.Number : each.Folder is not null);
        progress.Examined += batch.Count(each => each.Message.Uid > counted || each.Folder is null);
        progress.Copied += missing.Count + moved.Unmoved + present;
        progress.CopiedOctets += octets;
        node.Metrics.CountCopied(missing.Count);
        foreach (var message in unknown.Where(message => sizes.GetValueOrDefault(message.Uid) == 0))
        {
            Skip(folder, key, message, isCounted: message.Uid <= counted);
        }
    }

    private void Skip(SourceFolder folder, string key, SourceMessage message, bool isCounted)
    {
        var date = message.Origin.InternalDate;
        if (!message.IsLeftOut)
        {
            progress.SkipForNow(key, message.Uid - 1, new(folder.Name, date, OldMailSkipReason.MessageUnreadable));
        }
        else if (!isCounted)
        {
            progress.Skip(folder.Name, date, OldMailSkipReason.MessageTooLarge);
        }

        if (!isCounted)
        {
            node.Metrics.CountSkipped();
        }
    }

    /// <summary>Returns 0 for a message that the old server has not returned.</summary>
    private static long SizeOf(SourceMessage message)
    {
        try
        {
            var opened = message.Open();
            opened.Content.Dispose();
            return opened.Octets;
        }
        catch (SourceFault)
        {
            return 0;
        }
    }

    /// <summary>The messages get new UIDs, because clients may know the folder.</summary>
    private async Task UploadAsync(SourceFolder folder, PassFolder target, List<SourceMessage> messages)
    {
        await WorkTurn.TakeAsync();
        var report = new ImportReport("", source, DryRun: false);
        var run = new ImportRun(here, node.Time, report, new ListedFolder(folder, []) { Target = target }, _sourceId);
        var arrivals = messages.ConvertAll(
            static message => (message with { Keywords = [.. message.Keywords.Take(KeywordsMax)] }, (Mark?)null));
        await run.RunAsync(arrivals, static _ => { }, cancel);
        if (report.SkippedCount > 0)
        {
            // The user has deleted the folder meanwhile. The next turn creates it again.
            throw new OldMailFault(OldMailProblem.Unavailable);
        }
    }
}
