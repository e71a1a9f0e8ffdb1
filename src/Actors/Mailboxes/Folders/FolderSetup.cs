using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Actors.Mailboxes.Folders;

/// <summary>
/// Creates the folders that an import or a junk message needs. A mailbox's special folders are created on first need,
/// either here or at the first IMAP login. To clients, they look as if they had been created with the account.
/// </summary>
internal sealed class FolderSetup(OpenFolders folders)
{
    /// <summary>
    /// Allows for a rename, a creation and a final check, plus retries because a client may be changing folders too.
    /// </summary>
    private const int StepsMax = 6;

    /// <summary>Applies plans until one is empty.</summary>
    /// <returns>Done with the folders, LimitReached, Unavailable, or Conflict if the mailbox does not exist.</returns>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    public async Task<(ChangeOutcome Outcome, MailboxFolders? Folders)> ApplyAsync(
        MailboxId mailbox, Func<MailboxFolders, FolderPlan> planner, CancellationToken cancellationToken)
    {
        try
        {
            for (var step = 1; step <= StepsMax; step++)
            {
                if (await folders.ListAsync(mailbox, withCounts: false, cancellationToken) is not { } existing)
                {
                    return (ChangeOutcome.Conflict, null);
                }

                var plan = planner(existing);
                if (plan.IsEmpty)
                {
                    return (ChangeOutcome.Done, existing);
                }

                if (await ApplyAsync(mailbox, plan) == ChangeOutcome.LimitReached)
                {
                    return (ChangeOutcome.LimitReached, null);
                }
            }
        }
        catch (AskFailedException)
        {
            // The mailbox's owner did not answer.
        }

        return (ChangeOutcome.Unavailable, null);
    }

    /// <summary>Returns the folders, after creating the special ones if no client has opened the mailbox yet.</summary>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    public async Task<MailboxFolders?> PrepareAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        (await ApplyAsync(
            mailbox, static existing => FolderPlan.ForImport(existing, [], merges: false), cancellationToken)).Folders;

    /// <summary>Makes sure that every mailbox that gets a junk message has a folder for it.</summary>
    /// <returns>False if a folder cannot be created now, in which case the message would land in an inbox.</returns>
    /// <exception cref="StoreUnavailableException">The store cannot be read.</exception>
    public async ValueTask<bool> PrepareForJunkAsync(ImmutableArray<MailboxId> mailboxes)
    {
        var lacking = await ReadGroup.ReadAllAsync<MailboxId, MailboxId?>(
            mailboxes,
            async mailbox => await folders.ListAsync(mailbox, withCounts: false, CancellationToken.None) is { } all
                && !FolderPlan.ForJunk(all).IsEmpty ? mailbox : null);
        foreach (var mailbox in lacking.OfType<MailboxId>())
        {
            var (outcome, _) = await ApplyAsync(mailbox, FolderPlan.ForJunk, CancellationToken.None);
            if (outcome == ChangeOutcome.Unavailable)
            {
                return false;
            }
        }

        return true;
    }

    private async Task<ChangeOutcome> ApplyAsync(MailboxId mailbox, FolderPlan plan)
    {
        // Subscriptions come first, because a repeated plan leaves existing folders as they are.
        if (!plan.Subscriptions.IsEmpty)
        {
            await folders.ChangeAsync(mailbox, new MailboxChange.Subscribe(plan.Subscriptions, IsSubscribed: true), []);
        }

        if (plan.Renames.IsEmpty)
        {
            return (await folders.ChangeAsync(mailbox, new MailboxChange.CreateFolders(plan.Creations), [])).Outcome;
        }

        var renames = new MailboxChange.RenameFolders([.. plan.Renames.Select(static to => (to.Folder.Id, to.Name))]);
        var outcome = (await folders.ChangeAsync(mailbox, renames, [])).Outcome;
        if (outcome == ChangeOutcome.Done)
        {
            var oldNames = new MailboxChange.Subscribe(
                [.. plan.Renames.Select(static rename => rename.Folder.Name)], IsSubscribed: false);
            await folders.ChangeAsync(mailbox, oldNames, []);
        }

        return outcome;
    }
}
