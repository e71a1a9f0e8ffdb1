using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.PasswordRules;
using MailCluster.Admin.Access.WaysIn;
using MailCluster.Admin.Accounts.Names;
using MailCluster.Admin.Accounts.Onboarding;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Migration.Moves;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Sharing.SharedMailboxes;
using MailCluster.Admin.Terms.Plans;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;

namespace MailCluster.Admin.Accounts.Users;

internal sealed class UserOperations(
    CallerDirectory lookup, IDirectoryStore directory, IPasswordStore passwords, IRemovedStore removed,
    SuspensionOperations suspensions, Invitations invitations, NewPasswords hasher, ReferenceOperations references,
    PasswordRuleOperations rule, PlanOperations plans, WayInOperations ways)
{
    public Task<Outcome<Page<UserView>>> ListAsync(
        Caller caller, string domain, PageRequest page, CancellationToken cancellationToken) =>
        lookup.Domain(caller, Permission.ReadTenant, domain, cancellationToken).Validate(() => page.Fault)
        .RunAsync<Page<UserView>>(async _ =>
        {
            var rows = await directory.ListAccountsAsync(domain, page.After, page.RowsToRead, cancellationToken);
            return page.Of(rows, View, row => row.LocalPart);
        });

    public Task<Outcome<UserView>> FindAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        lookup.User(caller, Permission.ReadMailbox, address, cancellationToken).SelectAsync(View);

    public async Task<Outcome<UserView>> AddAsync(Caller caller, NewUser user, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        if (!MailAddressText.TrySplitNew(user.Address, false, out var localPart, out var domain, out var fault))
        {
            return Refusal.Invalid("The address", fault);
        }

        var hasNoPassword = user is { WithoutPassword: true, Password: null, Hash: null };
        var password = hasNoPassword ? null : Read(user.Password, user.Hash);
        if (await CheckRequestAsync(caller, user, password?.Refusal, cancellationToken) is { } invalid)
        {
            return invalid;
        }

        if (await lookup.FindDomainAsync(caller, domain, cancellationToken) is not { } owned)
        {
            return Refusal.NotFound("domain", domain);
        }

        if (Refusal.IfTerminated(owned.TenantLock, domain) is { } ended)
        {
            return ended;
        }

        if (await directory.FindAliasAsync(localPart, domain, cancellationToken) is not null)
        {
            return Refusal.Taken("The address is an alias", $"Remove the alias {user.Address} first.");
        }

        if (await rule.CheckGivenAsync(caller, user.Address, password?.Value, cancellationToken) is { } weak)
        {
            return weak;
        }

        user = user with { Plan = PlanText.NameOf(user.Plan ?? PlanText.None) };
        using var audit = caller.Audit("user.add", owned.Tenant, user.Address).Set("address", null, user.Address)
            .Set("plan", null, user.Plan);
        if (!await TryCreateAsync(caller, user, localPart, owned, password?.Value, cancellationToken))
        {
            return await ExplainFailedAddAsync(caller, user, localPart, domain, cancellationToken);
        }

        await references.WarnOfInheritedAsync(caller, user.Address, cancellationToken);
        var added = await FindAsync(caller, user.Address, cancellationToken);
        if (added.Value is { } view && KeepsPlanOrBlocks(view, user, owned))
        {
            caller.Warn($"{user.Address} keeps the host's plan and blocks of the removed user with that address.");
        }

        return added;
    }

    public async Task<Refusal?> SetPasswordAsync(
        Caller caller, string address, NewPassword given, CancellationToken cancellationToken)
    {
        var denied = caller.Require(Permission.ResetPassword)
            ?? WayInOperations.RequireToEnd(caller, given.EndOtherAccess);
        if (denied is not null)
        {
            return denied;
        }

        var password = Read(given.Password, given.Hash);
        if (password.IsRefused)
        {
            return password.Refusal;
        }

        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } account)
        {
            return Refusal.NotFound("user", address);
        }

        if (CheckPasswordChange(caller, account, given) is { } refused)
        {
            return refused;
        }

        if (await rule.CheckGivenAsync(caller, account.Address, password.Value, cancellationToken) is { } weak)
        {
            return weak;
        }

        if (account.IsContained)
        {
            caller.Warn("The account is contained, and cannot log in until it is released.");
        }

        await ways.BeforePasswordAsync(caller, new(account), given.EndOtherAccess);
        using var audit = caller.Audit("user.password", account);
        var change = await StorePasswordAsync(caller, account, password.Value, cancellationToken);
        if (change == DirectoryChange.Done)
        {
            await ways.AfterPasswordAsync(caller, [new(account)], given.EndOtherAccess, cancellationToken);
        }

        return Refusal.From(
            change, "user", address,
            "Imported SCRAM credentials cannot be combined with this user's app passwords. Revoke the app passwords "
            + "first, or set the password itself.");
    }

    public Task<Refusal?> SuspendAsync(
        Caller caller, string address, bool isSuspended, CancellationToken cancellationToken) =>
        suspensions.SetAsync(caller, address, new(isSuspended), cancellationToken);

    /// <param name="forGood">Also erases users of this name that were removed earlier. Nothing can be restored.</param>
    public async Task<Refusal?> RemoveAsync(
        Caller caller, string address, bool forGood, CancellationToken cancellationToken)
    {
        // Users who were removed earlier may have belonged to another tenant that had the domain then.
        if (caller.Require(forGood ? Permission.ChangeHost : Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        if (!MailAddressText.TrySplit(address, out var localPart, out var domain, out _))
        {
            return Refusal.NotFound("user", address);
        }

        if (await lookup.FindDomainAsync(caller, domain, cancellationToken) is not { } found)
        {
            return Refusal.NotFound("user", address);
        }

        var user = await lookup.FindUserAsync(caller, address, cancellationToken);
        if ((caller.RequireOther(user) ?? caller.RequireUnlocked(user)) is { } refusal)
        {
            return refusal;
        }

        Outcome<RemovalView>? preview = null;
        if (caller.OnWarning is not null)
        {
            preview = await references.PreviewUserAsync(caller, address, cancellationToken);
        }

        using var audit = caller.Audit(forGood ? "user.erase" : "user.remove", found.Tenant, address)
            .Set("address", address, null);
        audit.RemovedId = user?.PermanentId;
        audit.SetAffected(caller, preview?.Value?.References);
        var change = await directory.RemoveAccountAsync(localPart, domain, cancellationToken);
        preview?.WarnIfDone(caller, change);
        if (forGood && change is DirectoryChange.Done or DirectoryChange.NotFound)
        {
            var erased = await removed.EraseAccountsAsync(localPart, found.Name, cancellationToken);
            if (erased > 0)
            {
                change = DirectoryChange.Done;
            }
        }

        return Refusal.From(
            change, "user", address, $"{address} can be removed only with its domain (RFC 5321 §4.5.1).");
    }

    private static bool KeepsPlanOrBlocks(UserView added, NewUser wanted, DomainRecord domain)
    {
        var hasOwnSuspension = added.Suspended && !domain.IsTenantSuspended;
        return added.Plan != wanted.Plan || added.Contained || hasOwnSuspension;
    }

    private static Refusal? CheckPasswordChange(Caller caller, AccountRecord account, NewPassword given)
    {
        if ((SharedMailboxOperations.RefuseCredential(account) ?? caller.RequireForCredentials(account)) is { } refused)
        {
            return refused;
        }

        if (account.DirectoryKey is not null)
        {
            return Refusal.Conflict(
                "The password is kept in a directory",
                $"Change the password of {account.Address} in the organization's LDAP or Active Directory.");
        }

        var replacesOwnTemporary = account.MustChangePassword && caller.Account == account.Id;
        if (replacesOwnTemporary && IsPresentPassword(account, given.Password))
        {
            return Refusal.Invalid("The password", "Choose a password that differs from the temporary one.");
        }

        return null;
    }

    private static bool IsPresentPassword(AccountRecord account, string? password) =>
        account.Keys is not null && password is not null && ScramSha256.Matches(account.Keys, password);

    private static Outcome<ForeignPassword> Read(string? password, string? hash)
    {
        if ((password is null) == (hash is null))
        {
            return Refusal.Invalid("The request", "Send either a password or a hash.");
        }

        if (hash is not null)
        {
            return ForeignPassword.Parse(hash, out var fault) is { } read ? read : Refusal.Invalid("The hash", fault);
        }

        if (!PasswordText.TryPrepare(password!, out _))
        {
            return Refusal.Invalid(
                "The password", $"Use 1 to {PasswordText.LengthMax} characters and no control characters.");
        }

        return new ForeignPassword.Clear(password!);
    }

    private static UserView View(AccountRecord row) => new(
        row.Address, row.HasPassword, row.Suspended, row.Id.Value, SchemeOf(row.ForeignHash), row.AppPasswords.Length)
    {
        Id = IdentityRules.Text(row.PermanentId),
        Plan = row.Plan,
        FromDirectory = row.DirectoryKey is not null,
        Name = row.DisplayName,
        Contained = row.IsContained,
        Locked = row.IsLocked,
        Shared = row.IsShared,
        Move = row.Move == MoveState.None ? null : MoveNames.Of(row.Move),
        MustChangePassword = row.MustChangePassword,
    };

    private static string? SchemeOf(string? foreignHash)
    {
        if (foreignHash is null)
        {
            return null;
        }

        return ForeignPassword.Parse(foreignHash, out _) is ForeignPassword.Hash hash ? hash.Value.Scheme : null;
    }

    private async Task<Refusal?> CheckRequestAsync(
        Caller caller, NewUser user, Refusal? invalidPassword, CancellationToken cancellationToken)
    {
        if ((NameOperations.Check(user.Name) ?? invalidPassword) is { } invalid)
        {
            return invalid;
        }

        if (await plans.CheckAsync(caller, user.Plan, cancellationToken) is { } invalidPlan)
        {
            return invalidPlan;
        }

        return user.MustChangePassword ? invitations.RequireConsole() : null;
    }

    /// <summary>Creates the user in one commit. Returns false if the user exists or the tenant is full.</summary>
    private async Task<bool> TryCreateAsync(
        Caller caller, NewUser user, string localPart, DomainRecord owned, ForeignPassword? password,
        CancellationToken cancellationToken)
    {
        var domain = owned.Name;
        string? hash = null;
        ScramKeys? keys = null;
        if (password is ForeignPassword.Hash imported)
        {
            hash = imported.Value.Text;
        }
        else if (password is not null)
        {
            keys = await KeysOfAsync(caller, password, null, cancellationToken);
        }

        var isPlain = hash is null && user is { Name: null, Plan: null, MustChangePassword: false };
        if (isPlain && caller.IsHost)
        {
            return await directory.AddAccountsAsync(domain, [(localPart, keys)], cancellationToken) > 0;
        }

        // An import would give the password to a postmaster who has none.
        if (isPlain && await directory.FindAccountAsync(localPart, domain, cancellationToken) is not null)
        {
            return false;
        }

        var row = new ImportedUser(0, localPart, domain, keys, hash)
        {
            DisplayName = PersonName.Clean(user.Name),
            Plan = user.Plan,
            MustChangePassword = user.MustChangePassword,
        };
        var import = new DirectoryImport(null, [row], []) { ConfinedTo = owned.Tenant, AddedBy = caller.Party };
        var report = await passwords.ImportAsync(import, cancellationToken);
        return report.Faults.IsEmpty;
    }

    private async Task<Refusal> ExplainFailedAddAsync(
        Caller caller, NewUser user, string localPart, string domain, CancellationToken cancellationToken)
    {
        if (await directory.FindAccountAsync(localPart, domain, cancellationToken) is not null)
        {
            return Refusal.From(DirectoryChange.AlreadyExists, "user", user.Address)!;
        }

        if (await plans.CheckAsync(caller, user.Plan, cancellationToken) is { } invalidPlan)
        {
            return invalidPlan;
        }

        return Refusal.Full("The tenant is full", $"The tenant of {domain} has reached its user limit.");
    }

    private async Task<DirectoryChange> StorePasswordAsync(
        Caller caller, AccountRecord account, ForeignPassword password, CancellationToken cancellationToken)
    {
        if (password is ForeignPassword.Hash hash)
        {
            return await passwords.SetForeignHashAsync(account, hash.Value.Text, cancellationToken);
        }

        var keys = await KeysOfAsync(caller, password, account, cancellationToken);
        return await directory.SetKeysAsync(account.LocalPart, account.DomainName, keys, cancellationToken);
    }

    private async Task<ScramKeys> KeysOfAsync(
        Caller caller, ForeignPassword password, AccountRecord? account, CancellationToken cancellationToken)
    {
        if (password is ForeignPassword.Keys keys)
        {
            return keys.Value;
        }

        var clear = (ForeignPassword.Clear)password;
        return await hasher.HashAsync(caller, account, clear.Password, cancellationToken);
    }
}
