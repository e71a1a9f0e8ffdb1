using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.PasswordRules;
using MailCluster.Admin.Access.WaysIn;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Outbound.SendingLimits;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Admin.Access.Administrators;

/// <summary>
/// Manages the people who log in to the console as host administrator, tenant administrator or help desk.
/// </summary>
internal sealed class AdministratorOperations(
    CallerDirectory lookup, AdministratorStore store, NewPasswords hasher, TimeProvider time,
    PasswordRuleOperations rule, WayInOperations ways)
{
    /// <summary>The API refuses a shorter password for an administrator even if the host has set no rule.</summary>
    public const int PasswordLengthMin = PasswordRule.LowestMinLength;

    /// <summary>
    /// Finds an administrator whom the caller may change. The caller's role is never the weaker one, because only
    /// tenant and host administrators pass, and a tenant cannot reach the staff of the host.
    /// </summary>
    public static async Task<Outcome<AdministratorRow>> FindToChangeAsync(
        Caller caller, string name, AdministratorStore store, CancellationToken cancellationToken)
    {
        if (RequireLasting(caller) is { } denied)
        {
            return denied;
        }

        var row = await store.FindAsync(name, cancellationToken);
        if (row is null || !caller.Manages(row.Tenant))
        {
            return Refusal.NotFound("administrator", name);
        }

        return row;
    }

    public async Task<Outcome<Page<AdministratorView>>> ListAsync(
        Caller caller, string? tenant, PageRequest page, CancellationToken cancellationToken)
    {
        if ((caller.Require(Permission.ReadAccess) ?? page.Fault) is { } refusal)
        {
            return refusal;
        }

        var scope = await lookup.FindScopeAsync(caller, tenant, cancellationToken);
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        var rows = await store.ListAsync(scope.Value.Id, page.After ?? "", page.RowsToRead, cancellationToken);
        return page.Of(rows, View, static row => row.Name);
    }

    public async Task<Outcome<AdministratorView>> FindAsync(
        Caller caller, string name, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ReadAccess) is { } denied)
        {
            return denied;
        }

        var row = await store.FindAsync(name, cancellationToken);
        if (row is null || !caller.Manages(row.Tenant))
        {
            return Refusal.NotFound("administrator", name);
        }

        return View(row);
    }

    public async Task<Outcome<AdministratorView>> AddAsync(
        Caller caller, NewAdministrator wanted, CancellationToken cancellationToken)
    {
        if (RequireLasting(caller) is { } denied)
        {
            return denied;
        }

        if (Grant.CheckName(wanted.Name) is { } invalid)
        {
            return invalid;
        }

        if (await CheckPasswordAsync(caller, wanted.Name, wanted.Password, cancellationToken) is { } weak)
        {
            return weak;
        }

        var grant = await Grant.ResolveAsync(caller, wanted.Role, wanted.Tenant, lookup, cancellationToken);
        if (grant.IsRefused)
        {
            return grant.Refusal;
        }

        // All tenants share the login names. A free choice would let one tenant probe or occupy the names of another.
        if (!caller.IsHost && !await IsInOwnDomainAsync(caller, wanted.Name, cancellationToken))
        {
            return Refusal.Invalid("The name", "Use an address in one of your domains. It does not need a mailbox.");
        }

        var (role, tenant) = grant.Value;
        var keys = await hasher.HashForAdministratorAsync(caller, wanted.Password, cancellationToken);
        var row = new AdministratorRow(
            AdministratorStore.NewId(), wanted.Name, tenant.Id, (int)role,
            keys, time.GetUtcNow()) { TenantName = tenant.Name };
        using var audit = caller.Audit("admin.add", tenant.Id, row.Name).Set("role", null, role.Name());
        var change = await store.AddAsync(row, cancellationToken);
        var refusal = Refusal.From(
            change, "administrator", row.Name,
            $"There are already {AdministratorStore.PerTenantMax} administrators. Remove one first.",
            ErrorCodes.LimitReached);
        if (refusal is not null)
        {
            return refusal;
        }

        return await FindAsync(caller, row.Name, cancellationToken);
    }

    /// <summary>Also ends the administrator's web sessions. The help desk may set only its own password.</summary>
    public async Task<Refusal?> SetPasswordAsync(
        Caller caller, string name, AdministratorPassword given, CancellationToken cancellationToken)
    {
        var found = await FindSelfOrToChangeAsync(caller, name, cancellationToken);
        if (found.Value is not { } row)
        {
            return found.Refusal;
        }

        if (await CheckPasswordAsync(caller, name, given.Password, cancellationToken) is { } weak)
        {
            return weak;
        }

        if (WayInOperations.RequireToEnd(caller, given.EndOtherAccess) is { } denied)
        {
            return denied;
        }

        await ways.BeforePasswordAsync(caller, new(null, row), given.EndOtherAccess);
        using var audit = caller.Audit("admin.password", row.Tenant, row.Name);
        var keys = await hasher.HashForAdministratorAsync(caller, given.Password, cancellationToken);
        var change = await store.SetKeysAsync(row.Id, keys, cancellationToken);
        if (change == DirectoryChange.Done)
        {
            await ways.AfterPasswordAsync(caller, [new(null, row)], given.EndOtherAccess, cancellationToken);
        }

        return Refusal.From(change, "administrator", name);
    }

    /// <summary>Says which user the administrator is. API tokens that were stopped are revoked.</summary>
    public async Task<Refusal?> LinkAsync(
        Caller caller, string name, AdministratorUser wanted, CancellationToken cancellationToken)
    {
        var found = await FindToChangeAsync(caller, name, store, cancellationToken);
        if (found.Value is not { } row)
        {
            return found.Refusal;
        }

        if (row.Id == caller.Administrator)
        {
            return Refusal.Conflict("You cannot change your own link", "Ask another administrator.");
        }

        var user = await lookup.FindUserAsync(caller, wanted.User, cancellationToken);
        if (wanted.User != AdministratorUser.None && !CanBeLinked(user, row))
        {
            return Refusal.Invalid("The user", "Name a person's own mailbox in the administrator's tenant, or none.");
        }

        using var audit = caller.Audit("admin.link", row.Tenant, row.Name).Set("user", row.User, wanted.User);
        return Refusal.From(await store.LinkAsync(row.Id, user, cancellationToken), "administrator", name);
    }

    public async Task<Refusal?> RemoveAsync(Caller caller, string name, CancellationToken cancellationToken)
    {
        var found = await FindToChangeAsync(caller, name, store, cancellationToken);
        if (found.Value is not { } row)
        {
            return found.Refusal;
        }

        if (row.Id == caller.Administrator)
        {
            return Refusal.Conflict("You cannot remove yourself", "Ask another administrator.");
        }

        using var audit = caller.Audit("admin.remove", row.Tenant, row.Name).Set("role", ((Role)row.Role).Name(), null);
        return Refusal.From(await store.RemoveAsync(row.Id, cancellationToken), "administrator", name);
    }

    /// <summary>A token that expires must not obtain a login that does not.</summary>
    internal static Refusal? RequireLasting(Caller caller) => caller.Require(Permission.ChangeTenant)
        ?? caller.RequireLasting("manage administrators");

    internal static Refusal? Check(string password)
    {
        if (password.Length >= PasswordLengthMin && PasswordText.TryPrepare(password, out _))
        {
            return null;
        }

        return Refusal.Invalid(
            "The password",
            $"Use {PasswordLengthMin} to {PasswordText.LengthMax} characters and no control characters.");
    }

    private static bool CanBeLinked(AccountRecord? user, AdministratorRow administrator) =>
        user is { IsShared: false }
        && user.Tenant == administrator.Tenant
        && Folded.LocalPart(user.LocalPart) != ImportPlan.Postmaster;

    private static AdministratorView View(AdministratorRow row) =>
        new(row.Name, ((Role)row.Role).Name(), row.TenantName, row.HasSecondFactor, row.Created)
        {
            Id = IdentityRules.Text(row.PermanentId), User = row.User, Locked = row.IsLocked,
        };

    private async Task<Outcome<AdministratorRow>> FindSelfOrToChangeAsync(
        Caller caller, string name, CancellationToken cancellationToken)
    {
        if (caller.Administrator is { } ownId)
        {
            var row = await store.FindAsync(name, cancellationToken);
            if (row is not null && row.Id == ownId)
            {
                return row;
            }
        }

        return await FindToChangeAsync(caller, name, store, cancellationToken);
    }

    private async Task<Refusal?> CheckPasswordAsync(
        Caller caller, string name, string password, CancellationToken cancellationToken)
    {
        var refusal = await rule.CheckAsync(caller, name, password, cancellationToken);
        return refusal ?? Check(password);
    }

    private async Task<bool> IsInOwnDomainAsync(Caller caller, string name, CancellationToken cancellationToken)
    {
        if (!MailAddressText.TrySplit(name, out _, out var domain, out _))
        {
            return false;
        }

        return await lookup.FindDomainAsync(caller, domain, cancellationToken) is not null;
    }
}
