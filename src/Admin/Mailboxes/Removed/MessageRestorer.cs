using System.Collections.Immutable;
using MailCluster.Actors;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Admin.Mailboxes.Removed;

/// <summary>
/// Puts removed messages back into their folders, with their flags, keywords and dates. The node that owns the mailbox
/// gives them new ids (invariant I4), whichever node received the request. A mark in the same commit keeps a message
/// from being restored twice (invariant I2).
/// </summary>
internal sealed class MessageRestorer(IRemovedStore removed, OpenFolders folders)
{
    private const int PerCommit = 250;

    /// <summary>A commit conflicts if a client deletes the folder meanwhile, or another restore is faster.</summary>
    private const int ConflictsMax = 5;

    /// <returns>The number of messages that were restored.</returns>
    /// <exception cref="StoreUnavailableException">The restore is incomplete. Repeating it is safe.</exception>
    public async Task<long> RestoreAsync(
        MailboxId mailbox, Func<RemovedMessage, bool> isWanted, CancellationToken cancellationToken)
    {
        var (restored, conflicts, after) = (0L, 0, default(MessageNumber));
        var targets = new Dictionary<FolderId, FolderId>();
        while (await removed.ListMessagesAsync(mailbox, after, PerCommit, cancellationToken) is [.., var last] rows)
        {
            await ForgetAsync(mailbox, rows.Where(static row => row.IsRestored));
            var isComplete = true;
            foreach (var group in rows.Where(row => !row.IsRestored && isWanted(row)).GroupBy(row => row.FolderId))
            {
                if (!targets.TryGetValue(group.Key, out var target))
                {
                    target = targets[group.Key] = await FindOrCreateAsync(mailbox, group.First(), cancellationToken);
                }

                if (await TryPutAsync(mailbox, target, [.. group]))
                {
                    restored += group.Count();
                    await ForgetAsync(mailbox, group);
                }
                else
                {
                    targets.Remove(group.Key);
                    isComplete = false;
                }
            }

            (after, conflicts) = isComplete ? (last.Number, 0) : (after, conflicts + 1);
            if (conflicts == ConflictsMax)
            {
                throw Incomplete("the mailbox keeps changing");
            }
        }

        return restored;
    }

    /// <summary>Returns the folder to which a message returns.</summary>
    public async Task<FolderId> FindOrCreateAsync(
        MailboxId mailbox, RemovedMessage message, CancellationToken stop) =>
        await new FolderSetup(folders).ApplyAsync(mailbox, existing => Plan(existing, message), stop) switch
        {
            (ChangeOutcome.Done, { } existing) => Find(existing, message)!.Id,
            (ChangeOutcome.LimitReached, _) => FolderId.Inbox,
            _ => throw Incomplete("a folder could not be created"),
        };

    /// <summary>Follows a renamed folder. A new folder of the same name replaces a deleted one.</summary>
    private static FolderRow? Find(MailboxFolders existing, RemovedMessage message) =>
        existing.Folders.FirstOrDefault(folder => folder.Id == message.FolderId)
            ?? existing.Find(message.Folder?.Name ?? FolderName.Inbox);

    private static FolderPlan Plan(MailboxFolders existing, RemovedMessage message)
    {
        if (Find(existing, message) is not null || message.Folder is not { } deleted)
        {
            return new([], [], []);
        }

        var use = existing.Folders.Any(folder => folder.SpecialUse == deleted.SpecialUse) ? null : deleted.SpecialUse;
        ImmutableArray<string> names = [.. existing.MissingFor(deleted.Name)];

        // Clients unsubscribe from a folder when they delete it, and many show only subscribed folders.
        return new([], [.. names.Select(name => new NewFolder(name, name == deleted.Name ? use : null))], names);
    }

    // \Deleted is cleared, or the next EXPUNGE would remove the message again.
    private static MailboxChange.Put Put(FolderId folder, ImmutableArray<RemovedMessage> messages, bool withKeywords) =>
        new(
            folder,
            [
                .. messages.Select(message => new PutMessage(
                    message.Body, message.Octets, message.WireOctets, message.Traits,
                    message.Received.ToUnixTimeMilliseconds(), message.Flags & ~MessageAttributes.Deleted,
                    withKeywords ? message.Keywords : [])),
            ])
        {
            Restored = [.. messages.Select(static message => message.Number)],
        };

    private static StoreUnavailableException Incomplete(string reason) =>
        new($"Not all messages were restored: {reason}. Repeat the restore; no message will be restored twice.");

    /// <returns>False on a conflict. Nothing was changed then.</returns>
    private async Task<bool> TryPutAsync(MailboxId mailbox, FolderId folder, ImmutableArray<RemovedMessage> messages)
    {
        try
        {
            var changed = await folders.ChangeAsync(mailbox, Put(folder, messages, withKeywords: true), []);
            if (changed.Outcome == ChangeOutcome.LimitReached)
            {
                // The mailbox has no room for more keywords. The mail matters more than its labels.
                changed = await folders.ChangeAsync(mailbox, Put(folder, messages, withKeywords: false), []);
            }

            return changed.Outcome is ChangeOutcome.Done or ChangeOutcome.Conflict
                ? changed.Outcome == ChangeOutcome.Done
                : throw Incomplete("the mailbox does not accept writes now");
        }
        catch (AskFailedException)
        {
            throw Incomplete("the node that owns the mailbox did not answer");
        }
    }

    private Task ForgetAsync(MailboxId mailbox, IEnumerable<RemovedMessage> messages) =>
        messages.Select(static message => message.Number).ToImmutableArray() is { IsEmpty: false } numbers
            ? removed.ForgetMessagesAsync(mailbox, numbers, CancellationToken.None)
            : Task.CompletedTask;
}
