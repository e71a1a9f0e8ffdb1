using System.Collections.Immutable;
using MailCluster.Actors.Delivery;
using MailCluster.Shared;
using MailCluster.Shared.Sharing;

namespace MailCluster.Actors.Sharing;

/// <summary>Another mailbox in which the caller may list something.</summary>
/// <param name="Membership">The rights on the whole mailbox. There are none if only folders are shared.</param>
internal sealed record SharedAccount(MailboxId Owner, string Address, AccessRights Membership, bool IsReadOnly);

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
        var account = Show(indexer, owner, snapshot);
        if (account is { AllFolders.IsNew: true } && account.Rights.Has(AccessRights.Member))
        {
            _ = await new FolderSetup(services.Folders).PrepareAsync(owner, cancellationToken);
        }
        else if (account is null || snapshot!.Head.IsIndexed(withCounts))
        {
            return account;
        }

        return Show(indexer, owner, await indexer.UpdateAsync(caller, owner, snapshot!.Head, cancellationToken));
    }

    public async ValueTask<ImmutableArray<SharedAccount>> ListAccountsAsync(EmailIndexer indexer)
    {
        const AccessRights changing = AccessRules.Changing | AccessRights.CreateFolder | AccessRights.DeleteFolder;
        var shares = await services.Shares.ListReceivedAsync(caller.Account, null, ShareKind.Mailbox, ShareKind.Folder);
        return
        [
            .. shares.Where(share => Counts(indexer, share)).GroupBy(static share => share.Owner)
                .Where(static all => all.Any(static share => share.Rights.Has(AccessRights.Lookup)))
                .Select(static all => new SharedAccount(
                    all.Key, all.First().OwnerAddress,
                    all.FirstOrDefault(static share => share.Part == SharedPart.Mailbox)?.Rights ?? AccessRights.None,
                    IsReadOnly: !all.Any(static share => share.Rights.HasAny(changing))))
                .OrderBy(static account => account.Owner.Value),
        ];
    }

    /// <summary>As in IMAP, a login to another mailbox reaches only that one.</summary>
    private bool Counts(EmailIndexer indexer, ReceivedShare share) =>
        _delegated is null && share.Allows(indexer.Protocol);

    private MailAccount? Show(EmailIndexer indexer, MailboxId owner, AccountSnapshot? snapshot)
    {
        if (snapshot is null)
        {
            return null;
        }

        Dictionary<SharedPart, AccessRights> granted =
            new() { [SharedPart.Mailbox] = owner == caller.Mailbox ? RightsOf(null) : AccessRights.None };
        foreach (var share in snapshot.Shares.Where(share => Counts(indexer, share)))
        {
            granted[share.Part] = granted.GetValueOrDefault(share.Part) | share.Rights;
        }

        if (!granted.Values.Any(static rights => rights.Has(AccessRights.Lookup)))
        {
            return null;
        }

        var access = owner == caller.Mailbox ? _delegated
            : new FolderAccess(owner, snapshot.Shares[0].OwnerAddress, granted[SharedPart.Mailbox], "");
        return new(indexer.Store, owner, snapshot, access, granted);
    }
}
