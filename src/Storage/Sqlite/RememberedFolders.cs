using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Mailboxes.Folders;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Answers the two questions that IMAP asks most without a read: which folders a mailbox has, and what has changed in
/// one. The answers are exact, because the one writer tells of each commit before anybody else hears of it.
/// </summary>
/// <param name="stored">Is asked for whatever is not remembered.</param>
internal sealed class RememberedFolders(IFolderStore stored) : IFolderStore
{
    /// <summary>Some 2 KB each. With one more, all are forgotten.</summary>
    private const int MailboxesMost = 4096;

    private readonly Lock _gate = new();
    private readonly Dictionary<MailboxId, MailboxJournal> _journals = [];

    public async ValueTask<MailboxFolders?> ListAsync(
        MailboxId mailbox, bool withCounts, CancellationToken cancellationToken)
    {
        if (withCounts)
        {
            return await stored.ListAsync(mailbox, withCounts, cancellationToken).ConfigureAwait(false);
        }

        MailboxJournal? journal;
        lock (_gate)
        {
            if (!_journals.TryGetValue(mailbox, out journal))
            {
                if (_journals.Count == MailboxesMost)
                {
                    _journals.Clear();
                }

                // Before the read: a commit that comes during it takes the journal out again.
                _journals[mailbox] = journal = new();
            }

            if (journal.Folders is { } known)
            {
                return known;
            }
        }

        var folders = await stored.ListAsync(mailbox, withCounts, cancellationToken).ConfigureAwait(false);
        lock (_gate)
        {
            journal.Begin(folders);
        }

        return folders;
    }

    /// <summary>A short list of folders is read whole and remembered. A long one is searched in the database.</summary>
    ValueTask<MailboxFolders?> IFolderStore.FindAsync(
        MailboxId mailbox, string name, CancellationToken cancellationToken)
    {
        bool hasManyFolders;
        lock (_gate)
        {
            hasManyFolders = _journals.GetValueOrDefault(mailbox) is { HasManyFolders: true };
        }

        return hasManyFolders
            ? stored.FindAsync(mailbox, name, cancellationToken)
            : ListAsync(mailbox, withCounts: false, cancellationToken);
    }

    public async ValueTask<FolderDelta?> ReadChangesAsync(
        MailboxId mailbox, FolderView since, CancellationToken cancellationToken)
    {
        MailboxJournal? journal;
        lock (_gate)
        {
            if (_journals.TryGetValue(mailbox, out journal) && journal.ChangesSince(since) is { } known)
            {
                return known;
            }
        }

        var delta = await stored.ReadChangesAsync(mailbox, since, cancellationToken).ConfigureAwait(false);
        lock (_gate)
        {
            journal?.Keywords ??= delta?.Keywords;
        }

        return delta;
    }

    public ValueTask<FolderCounts> CountAsync(
        MailboxId mailbox, FolderId folder, CancellationToken cancellationToken) =>
        stored.CountAsync(mailbox, folder, cancellationToken);

    public ValueTask<FolderView?> LoadAsync(MailboxId mailbox, FolderId folder, CancellationToken cancellationToken) =>
        stored.LoadAsync(mailbox, folder, cancellationToken);

    public ValueTask<bool> IsCurrentAsync(MailboxId mailbox, FolderView view, CancellationToken cancellationToken) =>
        stored.IsCurrentAsync(mailbox, view, cancellationToken);

    public ValueTask<ImmutableArray<Uid>?> FindRemovedAsync(
        MailboxId mailbox, FolderId folder, ModSeq since, CancellationToken cancellationToken) =>
        stored.FindRemovedAsync(mailbox, folder, since, cancellationToken);

    /// <summary>By the writer, for each unit that it has written.</summary>
    public void Committed(CommitUnit unit)
    {
        lock (_gate)
        {
            for (var i = 0; _journals.Count > 0 && i < unit.Operations.Count; i++)
            {
                if (unit.Operations[i] is IFolderWrite write && _journals.TryGetValue(write.Mailbox, out var journal)
                    && !journal.HasManyFolders && !journal.TryFollow(write))
                {
                    _journals.Remove(write.Mailbox);
                }
            }
        }
    }

    /// <summary>By the writer, when mailboxes may have changed in another way than by a unit.</summary>
    public void Forget()
    {
        lock (_gate)
        {
            _journals.Clear();
        }
    }
}
