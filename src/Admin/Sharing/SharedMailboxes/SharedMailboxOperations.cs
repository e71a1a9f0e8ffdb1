using MailCluster.Actors.Mailboxes.Folders;
using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Accounts.Names;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Accounts.Renames;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Sharing.Shares;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Admin.Sharing.SharedMailboxes;

/// <summary>Manages accounts without a password, which their members open with their own.</summary>
internal sealed class SharedMailboxOperations(
    CallerDirectory lookup, SharedMailboxStore store, IShareStore shares, GrantChanges grants, OpenFolders folders,
    ReferenceOperations references)
{
    /// <summary>Refuses to give a shared mailbox a password of any kind. Returns null for a user.</summary>
    public static Refusal? RefuseCredential(AccountRecord account)
    {
        if (!account.IsShared)
        {
            return null;
        }

        return Refusal.Conflict(
            "A shared mailbox has no password",
            $"The members of {account.Address} open it with their own passwords. "
            + "Add a member, or revert it to a user.");
    }

    public Task<Outcome<SharedMailboxView>> FindAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.Mailbox(caller, Permission.ReadTenant, address, cancellationToken)
        .RunAsync<SharedMailboxView>(async account =>
        {
            if (RequireShared(account) is { } refusal)
            {
                return refusal;
            }

            var granted = await shares.ListGrantsAsync(account.Id.Mailbox, SharedPart.Mailbox);
            var members = granted.Select(static grant => new MemberView(
                grant.Identifier, grant.Rights.Has(AccessRights.Reader), grant.Rights.Has(AccessRights.Member),
                grant.Rights.Has(AccessRights.SendAs)));
            return new SharedMailboxView(
                account.Address, account.DisplayName, account.Suspended, account.CopiesSent, [.. members]);
        });

    public async Task<Outcome<SharedMailboxView>> AddAsync(
        Caller caller, NewSharedMailbox wanted, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ChangeTenant) ?? NameOperations.Check(wanted.Name)) is { } invalid)
        {
            return invalid;
        }

        if (!MailAddressText.TrySplitNew(wanted.Address, false, out var localPart, out var name, out var fault))
        {
            return Refusal.Invalid("The address", fault);
        }

        if (await lookup.FindDomainAsync(caller, name, cancellationToken) is not { } domain)
        {
            return Refusal.NotFound("domain", name);
        }

        DirectoryChange change;
        using (caller.Audit("shared-mailbox.add", domain.Tenant, wanted.Address).Set("address", null, wanted.Address))
        {
            change = await store.AddAsync(
                domain, localPart, PersonName.Clean(wanted.Name), caller.Party, cancellationToken);
        }

        if (change == DirectoryChange.AlreadyExists)
        {
            return Refusal.Taken(
                "The address is taken",
                $"{wanted.Address} is in use. Convert the user of that name, or remove the alias first.");
        }

        if (change != DirectoryChange.Done)
        {
            return Refusal.From(
                change, "domain", name, $"The tenant of {name} has reached its user limit.", ErrorCodes.LimitReached)!;
        }

        await references.WarnOfInheritedAsync(caller, wanted.Address, cancellationToken);
        if (await lookup.FindUserAsync(caller, wanted.Address, cancellationToken) is { } added)
        {
            _ = await new FolderSetup(folders).PrepareAsync(added.Id.Mailbox, cancellationToken);
        }

        return await FindAsync(caller, wanted.Address, cancellationToken);
    }

    /// <summary>Lists what a conversion in either direction would end, and what would stay.</summary>
    public Task<Outcome<RenameView>> PreviewAsync(
        Caller caller, string address, bool toShared, CancellationToken cancellationToken) =>
        lookup.Mailbox(caller, Permission.ReadAccess, address, cancellationToken).RunAsync<RenameView>(async account =>
        {
            var keepsKind = account.IsShared == toShared;
            var refusal = keepsKind ? RequireShared(account) : RequireLocal(account);
            if (refusal is not null)
            {
                return refusal;
            }

            return await references.PreviewAsync(caller, account, toShared, cancellationToken);
        });

    /// <summary>Deletes the user's credentials, which ends the user's sessions. The mail and settings stay.</summary>
    public Task<Refusal?> ConvertAsync(Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ChangeTenant, address, cancellationToken).RunAsync(async user =>
        {
            if (user.IsShared)
            {
                return null;
            }

            if (caller.RequireOther(user) is { } lockout)
            {
                return lockout;
            }

            if (await SetSharedAsync(caller, user, isShared: true, cancellationToken) is { } refusal)
            {
                return refusal;
            }

            _ = await new FolderSetup(folders).PrepareAsync(user.Id.Mailbox, cancellationToken);
            return null;
        });

    /// <summary>Makes it a user without a password, and ends all memberships.</summary>
    public Task<Refusal?> RevertAsync(Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.Mailbox(caller, Permission.ChangeTenant, address, cancellationToken).RunAsync(async account =>
        {
            if (RequireShared(account) is { } refusal)
            {
                return refusal;
            }

            return await SetSharedAsync(caller, account, isShared: false, cancellationToken);
        });

    public Task<Refusal?> ChangeAsync(
        Caller caller, string address, SharedMailboxChange wanted, CancellationToken cancellationToken) =>
        lookup.Mailbox(caller, Permission.ChangeTenant, address, cancellationToken).RunAsync(async account =>
        {
            if (RequireShared(account) is { } refusal)
            {
                return refusal;
            }

            if (wanted.CopySent is not { } copies || copies == account.CopiesSent)
            {
                return null;
            }

            using var audit = caller.Audit("shared-mailbox.change", account).Set("copySent", !copies, copies);
            return Refusal.From(await store.SetCopiesSentAsync(account, copies, cancellationToken), "mailbox", address);
        });

    /// <summary>Adds a member, or replaces a member's rights.</summary>
    public Task<Refusal?> SetMemberAsync(
        Caller caller, string address, string member, MemberRights wanted, CancellationToken cancellationToken) =>
        lookup.Mailbox(caller, Permission.ChangeTenant, address, cancellationToken)
        .Validate(() => GrantChanges.Check(member) ?? Check(wanted))
        .RunAsync(async account =>
        {
            if (RequireShared(account) is { } refusal)
            {
                return refusal;
            }

            return await grants.SetAsync(
                caller, "shared-mailbox.add-member", account, [SharedPart.Mailbox], member, RightsOf(wanted),
                cancellationToken);
        });

    public Task<Refusal?> RemoveMemberAsync(
        Caller caller, string address, string member, CancellationToken cancellationToken) =>
        lookup.Mailbox(caller, Permission.ChangeTenant, address, cancellationToken)
        .Validate(() => GrantChanges.Check(member))
        .RunAsync(async account =>
        {
            if (RequireShared(account) is { } refusal)
            {
                return refusal;
            }

            return await grants.SetAsync(
                caller, "shared-mailbox.remove-member", account, [SharedPart.Mailbox], member, AccessRights.None,
                cancellationToken);
        });

    private static Refusal? Check(MemberRights wanted)
    {
        if (RightsOf(wanted) == AccessRights.None)
        {
            return Refusal.Invalid("The access", "Grant at least one of read, write and send.");
        }

        return null;
    }

    private static AccessRights RightsOf(MemberRights wanted)
    {
        var access = wanted switch
        {
            { Write: true } => AccessRights.Member,
            { Read: true } => AccessRights.Reader,
            _ => AccessRights.None,
        };
        return wanted.Send ? access | AccessRights.SendAs : access;
    }

    private static Refusal? RequireShared(AccountRecord account)
    {
        if (account.IsShared)
        {
            return null;
        }

        return new(
            RefusalKind.NotFound, "No such shared mailbox",
            $"{account.Address} is a user. Convert it to a shared mailbox first, or share single folders.");
    }

    private static Refusal? RequireLocal(AccountRecord account)
    {
        if (account.DirectoryKey is null)
        {
            return null;
        }

        return Refusal.Conflict(
            "The account is kept in a directory",
            $"The organization's LDAP or Active Directory decides whether {account.Address} is a shared mailbox.");
    }

    private async Task<Refusal?> SetSharedAsync(
        Caller caller, AccountRecord account, bool isShared, CancellationToken cancellationToken)
    {
        if (RequireLocal(account) is { } refusal)
        {
            return refusal;
        }

        var preview = await references.PreviewAsync(caller, account, isShared, cancellationToken);
        using var audit = caller.Audit(isShared ? "shared-mailbox.convert" : "shared-mailbox.revert", account)
            .Set("shared", !isShared, isShared);
        var change = await store.SetSharedAsync(account, isShared, cancellationToken);
        if (change != DirectoryChange.Done)
        {
            return Refusal.Changed("The account was changed by another request");
        }

        return preview.WarnUnless(caller, refusal: null);
    }
}
