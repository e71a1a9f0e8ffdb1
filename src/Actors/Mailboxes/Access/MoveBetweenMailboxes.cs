using System.Collections.Immutable;
using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes.Access;

/// <summary>
/// Moves messages from one mailbox to another. Two nodes may own the mailboxes, so it takes two commits: the originals
/// are removed only once the copies are known to be committed. A failure in between leaves two copies, which
/// RFC 6851 §3.3 allows, but never none.
/// </summary>
internal static class MoveBetweenMailboxes
{
    /// <summary>Each conflict means that another session has removed some of the originals.</summary>
    private const int AttemptsMax = 20;

    /// <returns>
    /// The result of the copy. If the originals remain, the outcome is Unavailable and the parts describe the copies.
    /// </returns>
    /// <exception cref="AskFailedException">The copies may or may not exist. The originals remain.</exception>
    public static async ValueTask<MailboxChanged> RunAsync(
        OpenFolders folders, MailboxId source, MailboxId target, MailboxChange.Put move)
    {
        var copied = await folders.ChangeAsync(target, move with { From = null, Moved = default }, []);
        return copied.Outcome != ChangeOutcome.Done || await RemoveAsync(folders, source, move.From!.Value, move.Moved)
            ? copied
            : new(ChangeOutcome.Unavailable) { Parts = copied.PartsMade(move.Messages.Length) };
    }

    private static async ValueTask<bool> RemoveAsync(
        OpenFolders folders, MailboxId mailbox, FolderId folder, ImmutableArray<MessageNumber> numbers)
    {
        try
        {
            var (wanted, outcome) = (numbers.ToHashSet(), ChangeOutcome.Conflict);
            for (var attempt = 1; outcome == ChangeOutcome.Conflict && attempt <= AttemptsMax; attempt++)
            {
                var view = await folders.ReadAsync(mailbox, folder);
                ImmutableArray<FolderMessage> left =
                    [.. (view?.Messages() ?? []).Where(message => wanted.Contains(message.Number))];
                outcome = left.IsEmpty ? ChangeOutcome.Done
                    : (await folders.ChangeAsync(mailbox, MailboxChange.Remove.Of(folder, left), [])).Outcome;
            }

            return outcome == ChangeOutcome.Done;
        }
        catch (Exception e) when (e is StoreUnavailableException or AskFailedException)
        {
            return false;
        }
    }
}
