using MailCluster.Actors;
using MailCluster.Actors.Delivery;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Migration.MailUploads;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Storage.Backups;

namespace MailCluster.Admin.Maintenance.Restores;

/// <summary>
/// Puts the messages of a backup into a mailbox that lacks them. The mailbox's owner gives each a new UID and a new
/// unique-id, so no id that a client has seen disappear comes back (invariant I4).
/// </summary>
/// <param name="headOctets">The bytes of a message that may travel to another node with its request.</param>
internal sealed class MailboxRestore(
    MailboxId mailbox, IMailStore store, OpenFolders folders, int headOctets, bool isDryRun)
{
    private readonly PresentMessages _present = new(store.Bodies, headOctets);
    private readonly Dictionary<int, FolderId> _targetFolders = [];

    /// <summary>Creates the folders that are missing, and lists the messages that are present.</summary>
    /// <param name="isSame">The mailbox is the one that was saved, so a renamed folder is known by its id.</param>
    /// <returns>False if the mailbox has no room for more folders. Their messages then go to INBOX.</returns>
    /// <exception cref="StoreUnavailableException">The mailbox cannot be changed now.</exception>
    public async Task<bool> PrepareAsync(SavedFolder[] saved, bool isSame, CancellationToken cancellationToken)
    {
        var (outcome, existing) = isDryRun
            ? (ChangeOutcome.Done, await store.Folders.ListAsync(mailbox, withCounts: false, cancellationToken))
            : await new FolderSetup(folders).ApplyAsync(mailbox, Plan, cancellationToken);
        if (isDryRun && existing is null)
        {
            return true;
        }

        existing ??= (outcome == ChangeOutcome.LimitReached
            ? await folders.ListAsync(mailbox, withCounts: false, cancellationToken)
            : null) ?? throw new StoreUnavailableException("The folders of a mailbox could not be created.");
        var (byId, byName) = (existing.Folders.ToLookup(static row => row.Id.Value), Names(existing));
        foreach (var folder in saved)
        {
            _targetFolders[folder.Id] = ((isSame ? byId[folder.Id].FirstOrDefault() : null)
                ?? byName[FolderName.Normalize(folder.Name)].FirstOrDefault()
                ?? existing.Folders.FirstOrDefault(
                    row => row.SpecialUse is not null && row.SpecialUse == folder.SpecialUse))
                ?.Id ?? (isDryRun ? default : FolderId.Inbox);
        }

        foreach (var row in existing.Folders)
        {
            if (await store.Folders.LoadAsync(mailbox, row.Id, cancellationToken) is { } view)
            {
                _present.Add(view);
            }
        }

        return outcome == ChangeOutcome.Done;

        FolderPlan Plan(MailboxFolders now)
        {
            var (ids, names) = (now.Folders.Select(static row => row.Id.Value).ToHashSet(), Names(now));
            RequestedFolder[] missing =
            [
                .. saved.Where(folder => !(isSame && ids.Contains(folder.Id)) && !names.Contains(folder.Name))
                    .Select(static folder => new RequestedFolder(folder.Name, folder.SpecialUse, folder.IsSubscribed)),
            ];
            return missing.Length == 0 ? new([], [], []) : FolderPlan.ForImport(now, missing, merges: true);
        }
    }

    /// <returns>False if the mailbox has the message already.</returns>
    /// <exception cref="StoreUnavailableException">The message may or may not have been stored.</exception>
    public async Task<bool> RestoreAsync(SavedMessage message, Stream content, CancellationToken cancellationToken)
    {
        await using var unsealed = await UnsealAsync(message, content, cancellationToken);
        await using var copy = message.Head?.Open(unsealed ?? content, message.Octets);
        content = copy ?? unsealed ?? content;
        using var body =
            new UploadedBody(new BodyStaging(store.Bodies, store.Committer) { MayBeLocal = true }, headOctets);
        await body.ReadHeadAsync(content, cancellationToken);
        var folder = TargetFolderOf(message.Folder);
        if (await _present.TryMatchAsync(
            message.Date, message.Octets, body.Head, folder, message.CopiesIn.Select(TargetFolderOf),
            cancellationToken))
        {
            return false;
        }

        try
        {
            return isDryRun
                || (await body.TryReadRestAsync(content, cancellationToken) && await TryPutAsync(folder, message, body))
                ? true
                : throw new StoreUnavailableException("A mailbox did not accept a message.");
        }
        catch
        {
            // If the message was stored after all, it has no staged chunks left to discard.
            body.Discard();
            throw;
        }
    }

    private static ILookup<string, FolderRow> Names(MailboxFolders existing) =>
        existing.Folders.ToLookup(static row => FolderName.Normalize(row.Name));

    /// <summary>Returns null if the message is not sealed.</summary>
    private async Task<Stream?> UnsealAsync(SavedMessage message, Stream content, CancellationToken cancellationToken)
    {
        if (message.Seal is not { } seal)
        {
            return null;
        }

        return await seal.OpenAsync(store.Bodies, content, cancellationToken);
    }

    private FolderId TargetFolderOf(int saved) => _targetFolders.GetValueOrDefault(saved, FolderId.Inbox);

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
            var changed = await folders.ChangeAsync(mailbox, change, [insert]);
            if (changed.Outcome == ChangeOutcome.LimitReached)
            {
                // The mailbox has no room for more keywords. The mail matters more than its labels.
                changed =
                    await folders.ChangeAsync(mailbox, change with { Message = put with { Keywords = [] } }, [insert]);
            }

            return changed.Outcome == ChangeOutcome.Done;
        }
        catch (AskFailedException)
        {
            return false;
        }
    }
}
