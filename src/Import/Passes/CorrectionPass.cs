using MailCluster.Admin.Migration.ImportPasses;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Shared.Mailboxes.Folders;
using static System.FormattableString;

namespace MailCluster.Import.Passes;

/// <summary>
/// Corrects the arrival dates, POP3 unique-ids and special uses that an earlier pass took from a worse view of the
/// source. Clients cache these values, so they change only while the mailbox is closed.
/// </summary>
internal sealed class CorrectionPass(
    PassClient node, ImportReport report, PassHistory history, PassFolders here, CancellationToken cancellationToken)
{
    public async Task RunAsync(List<ListedFolder> listed)
    {
        if (!here.IsArriving)
        {
            return;
        }

        if (report.Moved > 0 && !report.DryRun)
        {
            history.Refresh(await node.ListMarksAsync(cancellationToken));
        }

        var folders = listed.FindAll(static folder => folder is { Target: not null, IsWhole: true });
        var copies = FindCopiedTimes(folders);
        foreach (var folder in folders)
        {
            await CorrectMessagesAsync(folder, copies);
        }

        foreach (var use in SpecialUses.All)
        {
            var declared = folders.FindAll(each => each.Folder.IsUseDeclared && each.Folder.SpecialUse == use);
            if (declared is [var first, ..] && declared.TrueForAll(each => each.Target!.SpecialUse != use)
                && !report.DryRun && IsAllowed(first))
            {
                await node.CorrectAsync(new(first.Target!.Number, [], use), cancellationToken);
                report.Warn($"{first.Folder.Name}: it now has the special use {use}, as at the source.");
            }
        }
    }

    private static MessageTimes TimesOf(SourceMessage message, MarkedMessage stored) => new(
        message.Origin.InternalDate.ToUnixTimeSeconds(), message.NamedTime, stored.Arrived!.Value.ToUnixTimeSeconds());

    private static string UniqueIdOf(MarkedMessage message) => message.UniqueId ?? Invariant($"{message.Number}");

    /// <summary>A pass for which --uidl-format was forgotten must not undo one that had it.</summary>
    private static bool MayReplaceId(SourceMessage message, MarkedMessage stored, string wanted) =>
        !message.AssumesUniqueId || stored.UniqueId is null || UniqueIdFormat.HasDefaultForm(stored.UniqueId, wanted);

    private List<(SourceMessage Message, MarkedMessage Stored)> PairsOf(ListedFolder folder) =>
    [
        .. from message in folder.Messages
        let stored = history.Find(message)?.Here
        where stored?.Arrived is not null && stored.Folder == folder.Target!.Number
        select (message, stored),
    ];

    private CopiedTimes FindCopiedTimes(List<ListedFolder> folders)
    {
        var maildirs = folders.FindAll(static folder => folder.Source is MaildirSource);
        var files = maildirs.SelectMany(static folder => folder.Messages).Where(static each => !each.LacksDate);
        var pairs = maildirs.SelectMany(PairsOf).Where(static pair => !pair.Message.LacksDate);
        return new(
            files.Select(static each => each.Origin.InternalDate.ToUnixTimeSeconds()),
            pairs.Select(static pair => TimesOf(pair.Message, pair.Stored)));
    }

    private async Task CorrectMessagesAsync(ListedFolder folder, CopiedTimes copies)
    {
        var pairs = PairsOf(folder);
        var ids = await FindUniqueIdsAsync(folder, pairs.ConvertAll(each => (each.Message, UniqueIdOf(each.Stored))));
        List<CorrectedMessage> corrections = [];
        var copied = 0;
        foreach (var (message, stored) in pairs)
        {
            var arrived = stored.Arrived!.Value;
            var date = message.Origin.InternalDate;
            if (copies.HasTimeOfCopy(TimesOf(message, stored)))
            {
                copied++;
            }
            else if (!message.LacksDate && date.ToUnixTimeSeconds() != arrived.ToUnixTimeSeconds())
            {
                arrived = date;
            }

            var id = ids.GetValueOrDefault(message.Key);
            id = id is not null && id != UniqueIdOf(stored) && MayReplaceId(message, stored, id) ? id : null;
            if (id is not null || arrived != stored.Arrived)
            {
                corrections.Add(new(stored.Number, arrived, id));
            }
        }

        if (copied > 0)
        {
            report.Warn(Invariant($"{folder.Folder.Name}: {copied} files seem to have been copied without their ")
                + "times, so their arrival dates here stay. Copy them with \"rsync -a\".");
        }

        await SendAsync(folder, corrections);
    }

    /// <summary>Returns none if a POP3 client may know the ids here.</summary>
    private async Task<Dictionary<string, string>> FindUniqueIdsAsync(
        ListedFolder folder, List<(SourceMessage, string)> messages)
    {
        if (!folder.Folder.IsInbox || here.IsInUse)
        {
            return [];
        }

        try
        {
            return await folder.Source.FindUniqueIdsAsync(messages, cancellationToken);
        }
        catch (FolderFault fault)
        {
            report.Warn($"{folder.Folder.Name}: the POP3 unique-ids were not checked. {fault.Message}");
            return [];
        }
    }

    private async Task SendAsync(ListedFolder folder, List<CorrectedMessage> corrections)
    {
        if (corrections.Count == 0 || !IsAllowed(folder))
        {
            return;
        }

        if (report.DryRun)
        {
            report.Corrected += corrections.Count;
            return;
        }

        foreach (var part in corrections.Chunk(PassOperations.ChangesMax))
        {
            report.Corrected += (await node.CorrectAsync(new(folder.Target!.Number, part), cancellationToken)).Changed;
        }
    }

    private bool IsAllowed(ListedFolder folder)
    {
        if (here.CorrectionRefusal is { } refusal)
        {
            report.Warn($"{folder.Folder.Name}: {refusal}");
        }

        return here.CorrectionRefusal is null;
    }
}
