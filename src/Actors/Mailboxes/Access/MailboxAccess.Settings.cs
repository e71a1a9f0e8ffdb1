using MailCluster.Actors.Sharing;
using MailCluster.Shared.Imap;
using MailCluster.Shared.Mailboxes.Folders;
using MailCluster.Shared.Sharing;

namespace MailCluster.Actors.Mailboxes.Access;

/// <summary>This part reads and changes what describes a folder: its grants, its annotations and its quota.</summary>
internal sealed partial class MailboxAccess
{
    /// <summary>
    /// Lists the grants on the folder. As in Dovecot, only the owner also gets an entry for the owner. Members of a
    /// shared mailbox are not listed.
    /// </summary>
    public async ValueTask<Permitted<Grant[]>> ListGrantsAsync(FolderRow folder)
    {
        if (AccessRules.Check(folder.Rights, AccessRights.Administer) is { } denial)
        {
            return denial;
        }

        var (owner, part) = (OwnerOf(folder.Access), SharedPart.Folder(FolderAccess.OwnName(folder)));
        Grant[] own = folder.Access is { IsInNamespace: true } ? []
            : [new(part, new(owner.Value), folder.Access?.Address ?? caller.Address, AccessRights.Owner)];
        return own.Concat(await services.Shares.ListGrantsAsync(owner, part)).ToArray();
    }

    /// <param name="identifier">A name without a domain stands for a user in the owner's domain.</param>
    public async ValueTask<Permitted<MailboxChanged>> GrantAsync(
        FolderRow folder, string identifier, RightsChange change)
    {
        if (AccessRules.Check(folder.Rights, AccessRights.Administer) is { } denial)
        {
            return denial;
        }

        var outcome = await services.Shares.ChangeAsync(
            OwnerOf(folder.Access), SharedPart.Folder(FolderAccess.OwnName(folder)),
            Grantee.Complete(identifier, folder.Access?.Address ?? caller.Address), change,
            Acting.Of(caller) with { Mailbox = new(OwnerOf(folder.Access).Value) });
        return outcome switch
        {
            GrantOutcome.Done => Done,
            GrantOutcome.UnknownGrantee when change.Added == AccessRights.None => Done,
            GrantOutcome.UnknownGrantee => AccessDenial.Cannot("This organization has no such user or group"),
            GrantOutcome.IsOwner when change.Of(AccessRights.Owner) == AccessRights.Owner => Done,
            GrantOutcome.IsOwner => AccessDenial.Cannot("The owner always has all rights"),
            GrantOutcome.IsSharedMailbox => AccessDenial.Cannot("A shared mailbox cannot get rights"),
            GrantOutcome.IsMaster => new AccessDenial("NOPERM", "A master login cannot give rights to its own user"),
            GrantOutcome.SharingIsOff => new AccessDenial("NOPERM", "Sharing is turned off"),
            GrantOutcome.NotWithAnyone => new AccessDenial(
                "NOPERM", "Only an administrator can share with all users, because the tenant's address book is off"),
            GrantOutcome.TooMany => new AccessDenial("LIMIT", "The limit on grants has been reached"),
            _ => AccessDenial.NotFound,
        };
    }

    /// <summary>The private entries of another user's folder are the owner's, so they are left out.</summary>
    /// <param name="folder">Null for the entries of the server.</param>
    public async ValueTask<Permitted<Annotation[]>> ReadAnnotationsAsync(FolderRow? folder)
    {
        if (AccessRules.Check(RightsOf(folder?.Access), AccessRights.Read) is { } denial)
        {
            return denial;
        }

        var entries = await services.Annotations.ReadAsync(
            OwnerOf(folder?.Access), folder is null ? null : folder with { Name = FolderAccess.OwnName(folder) });
        return folder is { Access.IsInNamespace: true } ? Array.FindAll(entries!, static one => one.IsShared) : entries;
    }

    public async ValueTask<Permitted<MailboxChanged>> WriteAnnotationsAsync(FolderRow? folder, Annotation[] entries) =>
        AccessRules.Check(RightsOf(folder?.Access), AccessRights.Write) is { } denial ? denial
        : folder is { Access.IsInNamespace: true } && !entries.All(static entry => entry.IsShared)
            ? new AccessDenial("METADATA NOPRIVATE", "Another user's mailbox has no private entries")
            : await services.Annotations.WriteAsync(OwnerOf(folder?.Access), folder, entries);

    /// <summary>An owner's quota is shown to those who may read or add to one of the owner's folders.</summary>
    /// <param name="root">Empty for the mailbox that was opened at login, or <see cref="FolderAccess.Root"/>.</param>
    public async ValueTask<Permitted<QuotaShown>> ShowQuotaAsync(string root)
    {
        var other = await SplitAsync(root);
        if (root.Length > 0 && (other is not { Folder: "" }
            || !(await services.Shares.ListReceivedAsync(
                caller.Account, other.Owner, ShareKind.Mailbox, ShareKind.Folder))
                .Any(static share => share.AllowsImap && AccessRules.ShowsQuota(share.Rights))))
        {
            return AccessDenial.NoQuotaRoot;
        }

        var (used, limit) = await services.Quotas.ShowAsync(other?.Owner ?? caller.Mailbox, CancellationToken.None);
        return new QuotaShown(used, limit);
    }
}
