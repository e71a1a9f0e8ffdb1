using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Sieve;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Admin;
using MailCluster.Shared;
using MailCluster.Shared.Sieve;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Filters.Sieve;

namespace MailCluster.Admin.Filters.Sieve;

/// <summary>The owner of scripts that a caller has been allowed to reach.</summary>
/// <param name="Name">The address of the user or the name of the tenant.</param>
internal sealed record ScriptOwner(SieveOwner Id, TenantId? Tenant, string Name, AccountRecord? User = null);

/// <summary>Manages the Sieve scripts of users, tenants and the host.</summary>
internal sealed class SieveOperations(
    CallerDirectory lookup, SieveScriptStore scripts, AccountDirectory accounts)
{
    public static Permission PermissionFor(SieveScope scope, bool changes)
    {
        if (scope.User is not null)
        {
            return changes ? Permission.ChangeMailbox : Permission.ReadMailbox;
        }

        if (scope.Tenant is not null)
        {
            return changes ? Permission.ChangeTenant : Permission.ReadTenant;
        }

        return changes ? Permission.ChangeHost : Permission.ReadHost;
    }

    public async Task<Outcome<ScriptOwner>> FindOwnerAsync(
        Caller caller, SieveScope scope, bool changes, CancellationToken cancellationToken)
    {
        if (caller.Require(PermissionFor(scope, changes)) is { } denied)
        {
            return denied;
        }

        if (scope.User is { } address)
        {
            if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } user)
            {
                return Refusal.NotFound("user", address);
            }

            return new ScriptOwner(SieveOwner.Of(caller.In(user)), user.Tenant, user.Address, user);
        }

        if (scope.Tenant is { } name)
        {
            if (await lookup.FindTenantAsync(caller, name, cancellationToken) is not { } tenant)
            {
                return Refusal.NotFound("tenant", name);
            }

            return new ScriptOwner(SieveOwner.Of(tenant.Id), tenant.Id, tenant.Name);
        }

        return new ScriptOwner(SieveOwner.Host, null, "host");
    }

    public async Task<Outcome<Page<SieveScriptView>>> ListAsync(
        Caller caller, SieveScope scope, CancellationToken cancellationToken)
    {
        var owner = await FindOwnerAsync(caller, scope, changes: false, cancellationToken);
        if (owner.IsRefused)
        {
            return owner.Refusal;
        }

        var stored = await scripts.ListAsync(owner.Value.Id, cancellationToken);
        var views = stored.Select(
            static script => new SieveScriptView(script.Name, script.IsActive, script.Size, script.Modified));
        return new Page<SieveScriptView>([.. views], null);
    }

    public async Task<Outcome<SieveTextView>> FindAsync(
        Caller caller, SieveScope scope, string name, CancellationToken cancellationToken)
    {
        var owner = await FindOwnerAsync(caller, scope, changes: false, cancellationToken);
        if (owner.IsRefused)
        {
            return owner.Refusal;
        }

        if (await scripts.GetAsync(owner.Value.Id, name, cancellationToken) is not { } found)
        {
            return Refusal.NotFound("script", name);
        }

        return new SieveTextView(name, found.IsActive, NewSieveScript.TextOf(found.Content), found.Modified);
    }

    /// <param name="objection">Decides in the transaction whether the stored script may be replaced.</param>
    public Task<Refusal?> PutAsync(
        Caller caller, SieveScope scope, string name, NewSieveScript script,
        Func<StoredScript?, SieveOutcome?>? objection, CancellationToken cancellationToken) => ChangeAsync(
        caller, scope, "sieve.put", name,
        (owner, audit) => StoreAsync(caller, owner, name, script, objection, audit, cancellationToken),
        cancellationToken);

    /// <param name="name">Null deactivates the active script.</param>
    public Task<Refusal?> ActivateAsync(
        Caller caller, SieveScope scope, string? name, CancellationToken cancellationToken) => ChangeAsync(
        caller, scope, name is null ? "sieve.deactivate" : "sieve.activate", name,
        (owner, _) => scripts.ActivateAsync(owner, name, cancellationToken), cancellationToken);

    public Task<Refusal?> RemoveAsync(
        Caller caller, SieveScope scope, string name, CancellationToken cancellationToken) => ChangeAsync(
        caller, scope, "sieve.remove", name, (owner, _) => scripts.DeleteAsync(owner, name, cancellationToken),
        cancellationToken);

    private async Task<SieveOutcome> StoreAsync(
        Caller caller, SieveOwner owner, string name, NewSieveScript script,
        Func<StoredScript?, SieveOutcome?>? objection, AuditScope audit, CancellationToken cancellationToken)
    {
        // The generated serializer writes a null array as an empty string.
        var content = script.Bytes is [_, ..] bytes ? bytes : Encoding.UTF8.GetBytes(script.Content);
        audit.Set("size", null, content.Length).Set("active", null, script.Activate ? true : null);
        SieveOutcome outcome;
        if (script is { Unchecked: true, Activate: false })
        {
            outcome = await scripts.PutInactiveAsync(owner, name, content, cancellationToken);
        }
        else
        {
            outcome = await scripts.PutAsync(owner, name, content, script.Activate, objection, cancellationToken);
        }

        var addresses = outcome.IsDone ? ScriptAddresses.Of(owner.Level, content) : [];
        caller.Warn(await accounts.WarnOfMissingAsync(caller.Tenant, addresses, cancellationToken));
        return outcome;
    }

    private async Task<Refusal?> ChangeAsync(
        Caller caller, SieveScope scope, string action, string? name,
        Func<SieveOwner, AuditScope, Task<SieveOutcome>> change, CancellationToken cancellationToken)
    {
        var found = await FindOwnerAsync(caller, scope, changes: true, cancellationToken);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        var owner = found.Value;
        using var audit = owner.User is { } user
            ? caller.Audit(action, user) : caller.Audit(action, owner.Tenant, owner.Name);
        var isValidName = name is not null && SieveScript.IsName(name);
        audit.Set("script", null, isValidName ? name : null);
        var outcome = await change(owner.Id, audit);
        return outcome.Status switch
        {
            SieveStatus.Done => null,
            SieveStatus.NotFound => Refusal.NotFound("script", name ?? ""),
            SieveStatus.BadName => Refusal.Invalid("The name", outcome.Message),
            SieveStatus.Invalid or SieveStatus.TooLarge => Refusal.Invalid("The script", outcome.Message),
            _ => Refusal.Conflict("The change is not possible", outcome.Message),
        };
    }
}
