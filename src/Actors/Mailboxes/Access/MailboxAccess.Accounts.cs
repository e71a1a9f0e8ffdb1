using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Mailboxes.JmapIndex;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sharing;

namespace MailCluster.Actors.Mailboxes.Access;

/// <summary>This part opens mailboxes as JMAP accounts.</summary>
internal sealed partial class MailboxAccess
{
    /// <summary>
    /// Reads a mailbox and the caller's rights on it, with every change that is acknowledged by now (I11). Returns null
    /// if it does not exist or the caller may list nothing in it.
    /// </summary>
    /// <param name="withCounts">Also indexes the latest flag changes, which counts and lists of changes need.</param>
    public async ValueTask<MailAccount?> OpenAccountAsync(
        EmailIndexer indexer, MailboxId owner, bool withCounts, CancellationToken cancellationToken)
    {
        var snapshot = await indexer.Store.ReadAsync(caller.Account, owner);
        var account = AsSeenByCaller(indexer, owner, snapshot);
        var isNew = account is { AllFolders.IsNew: true } && account.Rights.Has(AccessRights.Member);
        if (isNew)
        {
            await indexer.CreateFoldersAsync(new FolderSetup(services.Folders), owner, cancellationToken);
        }

        var isIndexBehind = account is not null && !snapshot!.Head.IsIndexed(withCounts);
        if (isNew || isIndexBehind)
        {
            snapshot = await indexer.UpdateAsync(caller, owner, snapshot!.Head, cancellationToken);
            account = AsSeenByCaller(indexer, owner, snapshot);
        }

        if (withCounts && account is not null)
        {
            await account.CountCopiesAsync();
        }

        return account;
    }

    /// <summary>Returns the snapshot as the caller may see it, or null if the caller may list nothing in it.</summary>
    private MailAccount? AsSeenByCaller(EmailIndexer indexer, MailboxId owner, AccountSnapshot? snapshot)
    {
        if (snapshot is null)
        {
            return null;
        }

        var isOpenedAtLogin = owner == caller.Mailbox;
        var granted = new Dictionary<SharedPart, AccessRights>
        {
            [SharedPart.Mailbox] = isOpenedAtLogin ? RightsOf(access: null) : AccessRights.None,
        };

        // As in IMAP, a login to another mailbox reaches only that one.
        if (_delegated is null)
        {
            foreach (var share in snapshot.Shares.Where(static share => share.Allows(UserSwitches.Jmap)))
            {
                granted[share.Part] = granted.GetValueOrDefault(share.Part) | share.Rights;
            }
        }

        if (!granted.Values.Any(static rights => rights.Has(AccessRights.Lookup)))
        {
            return null;
        }

        var access = isOpenedAtLogin
            ? _delegated
            : new FolderAccess(owner, snapshot.Shares[0].OwnerAddress, granted[SharedPart.Mailbox], Root: "");
        return new(indexer.Store, owner, snapshot, access, granted);
    }
}
