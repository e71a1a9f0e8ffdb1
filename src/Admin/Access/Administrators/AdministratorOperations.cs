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
        Caller caller, string name, AdministratorStore store, CancellationToken cancellationToken) =>
        RequireLasting(caller) is { } denied ? denied
        : await store.FindAsync(name, cancellationToken) is { } row && caller.Manages(row.Tenant) ? row
        : Refusal.NotFound("administrator", name);

    public async Task<Outcome<Page<AdministratorView>>> ListAsync(
        Caller caller, string? tenant, PageRequest page, CancellationToken cancellationToken)
    {
        var scope = caller.Require(Permission.ReadAccess) ?? page.Fault
            ?? await lookup.FindScopeAsync(caller, tenant, cancellationToken);
        return scope.IsRefused ? scope.Refusal : page.Of(
            await store.ListAsync(scope.Value.Id, page.After ?? "", page.RowsToRead, cancellationToken), View,
            static row => row.Name);
    }

    public async Task<Outcome<AdministratorView>> FindAsync(
        Caller caller, string name, CancellationToken cancellationToken) =>
        caller.Require(Permission.ReadAccess) is { } denied ? denied
        : await store.FindAsync(name, cancellationToken) is { } row && caller.Manages(row.Tenant) ? View(row)
        : Refusal.NotFound("administrator", name);

    public async Task<Outcome<AdministratorView>> AddAsync(
        Caller caller, NewAdministrator wanted, CancellationToken cancellationToken)
    {
        var grant = RequireLasting(caller) ?? Grant.CheckName(wanted.Name)
            ?? await rule.CheckAsync(caller, wanted.Name, wanted.Password, cancellationToken) ?? Check(wanted.Password)
            ?? await Grant.ResolveAsync(caller, wanted.Role, wanted.Tenant, lookup, cancellationToken);
        if (grant.IsRefused)
        {
            return grant.Refusal;
        }

        // All tenants share the login names. A free choice would let one tenant probe or occupy the names of another.
        if (!caller.IsHost && (!MailAddressText.TrySplit(wanted.Name, out _, out var domain, out _)
            || await lookup.FindDomainAsync(caller, domain, cancellationToken) is null))
        {
            return Refusal.Invalid("The name", "Use an address in one of your domains. It does not need a mailbox.");
        }

        var (role, tenant) = grant.Value;
        var keys = await hasher.HashForAdministratorAsync(caller, wanted.Password, cancellationToken);
        var row = new AdministratorRow(
            AdministratorStore.NewId(), wanted.Name, tenant.Id, (int)role,
            keys, time.GetUtcNow()) { TenantName = tenant.Name };
        using var audit = caller.Audit("admin.add", tenant.Id, row.Name).Set("role", null, role.Name());
        return Refusal.From(
            await store.AddAsync(row, cancellationToken), "administrator", row.Name,
            $"There are already {AdministratorStore.PerTenantMax} administrators. Remove one first.",
            ErrorCodes.LimitReached) is { } refusal
            ? refusal : await FindAsync(caller, row.Name, cancellationToken);
    }

    /// <summary>Also ends the administrator's web sessions. The help desk may set only its own password.</summary>
    public async Task<Refusal?> SetPasswordAsync(
        Caller caller, string name, AdministratorPassword given, CancellationToken cancellationToken)
    {
        var found = caller.Administrator is { } id && await store.FindAsync(name, cancellationToken) is { } self
            && self.Id == id ? self : await FindToChangeAsync(caller, name, store, cancellationToken);
        if ((found.Refusal ?? await rule.CheckAsync(caller, name, given.Password, cancellationToken)
            ?? Check(given.Password) ?? WayInOperations.RequireToEnd(caller, given.EndOtherAccess)) is { } refusal)
        {
            return refusal;
        }

        await ways.BeforePasswordAsync(caller, new(null, found.Value), given.EndOtherAccess);
        using var audit = caller.Audit("admin.password", found.Value!.Tenant, found.Value.Name);
        var keys = await hasher.HashForAdministratorAsync(caller, given.Password, cancellationToken);
        var change = await store.SetKeysAsync(found.Value.Id, keys, cancellationToken);
        if (change == DirectoryChange.Done)
        {
            await ways.AfterPasswordAsync(caller, [new(null, found.Value)], given.EndOtherAccess, cancellationToken);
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
        if (wanted.User != AdministratorUser.None && (user is not { IsShared: false } || user.Tenant != row.Tenant
            || Folded.LocalPart(user.LocalPart) == ImportPlan.Postmaster))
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

    internal static Refusal? Check(string password) =>
        password.Length >= PasswordLengthMin && PasswordText.TryPrepare(password, out _) ? null : Refusal.Invalid(
            "The password",
            $"Use {PasswordLengthMin} to {PasswordText.LengthMax} characters and no control characters.");

    private static AdministratorView View(AdministratorRow row) =>
        new(row.Name, ((Role)row.Role).Name(), row.TenantName, row.HasSecondFactor, row.Created)
        {
            Id = IdentityRules.Text(row.PermanentId), User = row.User, Locked = row.IsLocked,
        };
}
