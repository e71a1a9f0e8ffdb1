using MailCluster.Actors;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Mailboxes.Repair;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Backups;
using MailCluster.Storage.Repair;

namespace MailCluster.Admin.Maintenance.Restores;

/// <summary>The services and options that the mailboxes of one restore share.</summary>
/// <param name="HeadOctets">The bytes of a message that may travel to another node with its request.</param>
internal sealed record MailRestoreDependencies(
    IMailStore Store, OpenFolders Folders, RestoreRepair Repair, MessageRenewal Renewal, BackupStart Start,
    BackupLineage Lineage, int HeadOctets, bool IsDryRun);

/// <summary>The result of restoring a saved message.</summary>
/// <param name="IsRestored">The mailbox lacked it, and has it again.</param>
/// <param name="Problem">Why it is not restored, although the mailbox may lack it.</param>
internal readonly record struct MessageResult(bool IsRestored, string? Problem = null);

/// <summary>
/// Puts the messages of a backup into a mailbox that lacks them. The mailbox's owner gives each a new UID and a new
/// unique-id, so no id that a client has seen disappear comes back (invariant I4). A message that the mailbox has but
/// cannot read is repaired in place, and is never added a second time (decision 101).
/// </summary>
internal sealed class MailboxRestore(MailboxId mailbox, MailRestoreDependencies restore)
{
    private const string AlikeIsLost =
        "The mailbox has a lost message of the same date and size, which may or may not be this one. Delete that "
        + "message to get this one.";

    private const string AlikeIsSuspected =
        "The mailbox has a message of the same date and size that cannot be read at present, and may or may not be "
        + "this one. Repeat the restore later.";

    private readonly PresentMessages _present = new(restore.Store.Bodies, restore.HeadOctets, restore.IsDryRun);
    private readonly Dictionary<int, FolderId> _targetFolders = [];
    private Dictionary<FolderId, string> _folderNames = [];
    private HashSet<long> _twins = [];

    public IReadOnlyList<PresentMessage> Present => _present.All;

    /// <summary>Creates the missing folders, lists the present messages, and repairs those that it can.</summary>
    /// <param name="isSame">The mailbox is the one that was saved, so a renamed folder is known by its id.</param>
    /// <returns>False if the mailbox has no room for more folders. Their messages then go to INBOX.</returns>
    /// <exception cref="StoreUnavailableException">The mailbox cannot be changed now.</exception>
    public async Task<bool> PrepareAsync(SavedUser user, bool isSame, CancellationToken cancellationToken)
    {
        SavedFolder[] wanted = [.. user.Folders.Where(folder => restore.Start.Includes(folder.Name))];
        var (outcome, existing) = await CreateFoldersAsync(wanted, isSame, cancellationToken);
        if (existing is null)
        {
            return true;
        }

        MapFolders(user.Folders, existing, isSame);
        _folderNames = existing.Folders.ToDictionary(static row => row.Id, static row => row.Name);
        _twins = [.. user.Twins ?? []];
        await ListPresentAsync(existing, cancellationToken);
        var included = existing.Folders.Where(row => restore.Start.Includes(row.Name)).Select(static row => row.Id)
            .Concat(wanted.Select(folder => TargetFolderOf(folder.Id))).ToHashSet();
        await CheckAsync(
            _present.All.Where(message => restore.Start.Folder is null || included.Contains(message.Folder)),
            cancellationToken);
        return outcome == ChangeOutcome.Done;
    }

    /// <exception cref="StoreUnavailableException">The message may or may not have been stored.</exception>
    /// <exception cref="ObjectStoreException">The object store is unavailable.</exception>
    public async Task<MessageResult> RestoreAsync(
        SavedMessage message, Stream content, CancellationToken cancellationToken)
    {
        if (restore.Start.Folder is not null)
        {
            // The message may have been moved to a folder that has not been checked.
            await CheckAsync(_present.Alike(message.Date, message.Octets), cancellationToken);
        }

        if (Match(message, SameBody(message).Where(static each => each.Damage is not null)) is { } damaged)
        {
            if (damaged.IsUnreadable)
            {
                await restore.Repair.TryBackupAsync(damaged.Damage!, message, content, cancellationToken);
            }

            return ResultOf(damaged);
        }

        try
        {
            return await RestoreReadableAsync(message, content, cancellationToken);
        }
        catch (ObjectStoreException failure)
        {
            restore.Repair.ThrowUnlessUnreadable(failure);
            return Match(message, SameBody(message)) is { } same ? ResultOf(same) : new(false, failure.Message);
        }
    }

    /// <summary>Gives new UIDs to the repaired messages for which clients have received a notice.</summary>
    /// <returns>Their number, including those whose notice had been deleted.</returns>
    public Task<int> RenewAsync(CancellationToken cancellationToken) =>
        restore.IsDryRun ? Task.FromResult(0) : restore.Renewal.RenewAsync(mailbox, cancellationToken);

    /// <summary>Leaves the renewal to the job, after the restore has failed.</summary>
    public async Task AbandonAsync()
    {
        try
        {
            if (!restore.IsDryRun)
            {
                await restore.Renewal.ReleaseAsync(mailbox, CancellationToken.None);
            }
        }
        catch (Exception failure) when (failure is StoreUnavailableException or ObjectDisposedException)
        {
            // The hold ends by itself, and the restore's own failure is the one to report.
        }
    }

    public string? NameOf(FolderId folder) => _folderNames.GetValueOrDefault(folder);

    private static ILookup<string, FolderRow> Names(MailboxFolders existing) =>
        existing.Folders.ToLookup(static row => FolderName.Normalize(row.Name));

    /// <summary>A message whose notice was deleted returns at the end of the restore, if it can be read.</summary>
    private static MessageResult ResultOf(PresentMessage match) =>
        new(match is { IsDeleted: true, IsUnreadable: false });

    /// <returns>In a dry run, no folders if the mailbox does not exist yet.</returns>
    private async Task<(ChangeOutcome Outcome, MailboxFolders? Existing)> CreateFoldersAsync(
        SavedFolder[] saved, bool isSame, CancellationToken cancellationToken)
    {
        if (restore.IsDryRun)
        {
            var listed = await restore.Store.Folders.ListAsync(mailbox, withCounts: false, cancellationToken);
            return (ChangeOutcome.Done, listed);
        }

        var (outcome, existing) = await new FolderSetup(restore.Folders).ApplyAsync(mailbox, Plan, cancellationToken);
        if (existing is null && outcome == ChangeOutcome.LimitReached)
        {
            existing = await restore.Folders.ListAsync(mailbox, withCounts: false, cancellationToken);
        }

        return (
            outcome, existing ?? throw new StoreUnavailableException("The folders of a mailbox could not be created."));

        FolderPlan Plan(MailboxFolders now)
        {
            var ids = now.Folders.Select(static row => row.Id.Value).ToHashSet();
            var names = Names(now);
            RequestedFolder[] missing =
            [
                .. saved.Where(folder => !(isSame && ids.Contains(folder.Id)) && !names.Contains(folder.Name))
                    .Select(static folder => new RequestedFolder(folder.Name, folder.SpecialUse, folder.IsSubscribed)),
            ];
            return missing.Length == 0 ? new([], [], []) : FolderPlan.ForImport(now, missing, merges: true);
        }
    }

    private async Task ListPresentAsync(MailboxFolders existing, CancellationToken cancellationToken)
    {
        if (!restore.IsDryRun)
        {
            await restore.Renewal.HoldAsync(mailbox, cancellationToken);
        }

        foreach (var row in existing.Folders)
        {
            if (await restore.Store.Folders.LoadAsync(mailbox, row.Id, cancellationToken) is { } view)
            {
                _present.Add(view);
            }
        }

        foreach (var notice in await restore.Repair.ListDeletedAsync(mailbox.Value, cancellationToken))
        {
            _present.Add(new PresentMessage(new(notice.Folder), uid: 0, notice.Body, notice.Date, notice.Octets));
        }
    }

    private void MapFolders(SavedFolder[] saved, MailboxFolders existing, bool isSame)
    {
        var byId = existing.Folders.ToLookup(static row => row.Id.Value);
        var byName = Names(existing);
        foreach (var folder in saved)
        {
            var found = (isSame ? byId[folder.Id].FirstOrDefault() : null)
                ?? byName[FolderName.Normalize(folder.Name)].FirstOrDefault()
                ?? existing.Folders.FirstOrDefault(
                    row => row.SpecialUse is not null && row.SpecialUse == folder.SpecialUse);
            var goesToInbox = !restore.IsDryRun && restore.Start.Includes(folder.Name);
            _targetFolders[folder.Id] = found?.Id ?? (goesToInbox ? FolderId.Inbox : default);
        }
    }

    private async Task CheckAsync(IEnumerable<PresentMessage> messages, CancellationToken cancellationToken)
    {
        PresentMessage[] open = [.. messages.Where(static message => !message.IsChecked)];
        if (open.Length == 0)
        {
            return;
        }

        var damaged = await restore.Repair.CheckAsync(open.Select(static message => message.Body), cancellationToken);
        foreach (var message in open)
        {
            message.IsChecked = true;
            message.Damage = damaged.GetValueOrDefault(message.Body);
        }
    }

    /// <exception cref="ObjectStoreException">The saved message cannot be read. Nothing was stored.</exception>
    private async Task<MessageResult> RestoreReadableAsync(
        SavedMessage message, Stream content, CancellationToken cancellationToken)
    {
        await using var unsealed = await restore.Repair.UnsealAsync(message, content, cancellationToken);
        await using var copy = message.Head?.Open(unsealed ?? content, message.Octets);
        content = copy ?? unsealed ?? content;
        var staging = new BodyStaging(restore.Store.Bodies, restore.Store.Committer) { MayBeLocal = true };
        using var body = new UploadedBody(staging, restore.HeadOctets);
        await body.ReadHeadAsync(content, cancellationToken);
        var folder = TargetFolderOf(message.Folder);

        // Where the backup has a twin, only the body's id shows that this message was moved there.
        var reserved = ReservedFor(message).Concat((message.TwinsIn ?? []).Select(TargetFolderOf));
        var match = await _present.MatchAsync(
            message.Date, message.Octets, body.Head, folder, reserved, cancellationToken);
        match ??= Match(message, SameBody(message));
        if (match is not null)
        {
            return ResultOf(match);
        }

        if (Match(message, Incomparable(message)) is { } alike)
        {
            var advice = alike.Damage!.IsLost ? AlikeIsLost : AlikeIsSuspected;
            return new(false, alike.IsUnreadable ? advice : null);
        }

        await StoreAsync(folder, message, body, content, cancellationToken);
        return new(true);
    }

    /// <summary>Returns the present messages that are known to have the very body of a saved one.</summary>
    private IEnumerable<PresentMessage> SameBody(SavedMessage message) => restore.Lineage.Shares(message.Body)
        ? _present.Alike(message.Date, message.Octets).Where(each => each.Body == message.Body)
        : [];

    /// <summary>Returns the unreadable messages that may be this one under a new id, as after a restore.</summary>
    private IEnumerable<PresentMessage> Incomparable(SavedMessage message)
    {
        var unread = _present.Alike(message.Date, message.Octets)
            .Where(static each => each is { Damage: not null, IsDeleted: false, IsCompared: false });
        return unread.Where(each => !IsInBackup(each.Body));

        bool IsInBackup(long body) => restore.Lineage.Shares(body) && (body == message.Body || _twins.Contains(body));
    }

    private PresentMessage? Match(SavedMessage message, IEnumerable<PresentMessage> candidates) =>
        PresentMessages.Match(candidates, TargetFolderOf(message.Folder), ReservedFor(message));

    private IEnumerable<FolderId> ReservedFor(SavedMessage message) => message.CopiesIn.Select(TargetFolderOf);

    private FolderId TargetFolderOf(int saved) => _targetFolders.GetValueOrDefault(saved, FolderId.Inbox);

    private async Task StoreAsync(
        FolderId folder, SavedMessage message, UploadedBody body, Stream rest, CancellationToken cancellationToken)
    {
        if (restore.IsDryRun)
        {
            // Only reading the rest shows whether the object of a large message is intact.
            await rest.CopyToAsync(Stream.Null, cancellationToken);
            return;
        }

        try
        {
            if (!await body.TryReadRestAsync(rest, cancellationToken) || !await TryPutAsync(folder, message, body))
            {
                throw new StoreUnavailableException("A mailbox did not accept a message.");
            }
        }
        catch
        {
            // If the message was stored after all, it has no staged chunks left to discard.
            body.Discard();
            throw;
        }
    }

    private async Task<bool> TryPutAsync(FolderId folder, SavedMessage message, UploadedBody body)
    {
        // \Deleted is cleared, or the next EXPUNGE would remove the message again.
        var put = new PutMessage(
            body.Body, message.Octets, body.WireOctets, message.Traits, message.Date,
            message.Flags & ~MessageAttributes.Deleted, [.. message.Keywords]);
        var insert = new StoreOperation.InsertBody(body.Body, body.Head.ToArray(), message.Octets, body.Chunks);

        // An import is not held back by the quota. Its key is new each time, so that a message can be restored again.
        var change = new MailboxChange.Import(folder, put, $"backup {Guid.NewGuid():N}", null, default, default);
        try
        {
            var changed = await restore.Folders.ChangeAsync(mailbox, change, [insert]);
            if (changed.Outcome == ChangeOutcome.LimitReached)
            {
                // The mailbox has no room for more keywords. The mail matters more than its labels.
                var unlabelled = change with { Message = put with { Keywords = [] } };
                changed = await restore.Folders.ChangeAsync(mailbox, unlabelled, [insert]);
            }

            return changed.Outcome == ChangeOutcome.Done;
        }
        catch (AskFailedException)
        {
            return false;
        }
    }
}
