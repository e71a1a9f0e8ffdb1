using MailCluster.Actors.Accounts.Foreign;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.Administrators;
using MailCluster.Admin.Access.SecondFactors;
using MailCluster.Admin.Accounts.Aliases;
using MailCluster.Admin.Accounts.Names;
using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Accounts.Users;
using MailCluster.Admin.Domains;
using MailCluster.Admin.Domains.DomainClaims;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Plans;
using MailCluster.Admin.Terms.Quotas;
using MailCluster.Frontend.Admin;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Access;

namespace MailCluster.Admin.Accounts.Provisioning;

/// <summary>
/// Brings a resource into the requested state, whether or not it exists. The other operations do the work, with their
/// permissions and audit entries. A request that asks for the present state writes nothing.
/// </summary>
internal sealed class ProvisioningOperations(
    CallerDirectory lookup, TenantOperations tenants, DomainOperations domains, UserOperations users,
    AliasOperations aliases, AliasChanges aliasChanges, QuotaOperations quotas, SuspensionOperations suspensions,
    ReplacedHashStore replaced, AdministratorOperations administrators, AdministratorStore administratorStore,
    NameOperations names, NewPasswords hasher, PlanOperations plans, DomainClaimOperations claims)
{
    public async Task<Outcome<Provisioned<TenantView>>> PutTenantAsync(
        Caller caller, string name, TenantDefinition wanted, CancellationToken cancellationToken)
    {
        var change = new TenantChange(
            wanted.Suspended ?? false, wanted.TotalStorage ?? PlanText.Inherit, wanted.MaxUsers ?? PlanText.Inherit,
            wanted.Dmarc ?? "junk", wanted.SearchIndex) { Plan = wanted.Plan, MaxDomains = wanted.MaxDomains };
        var terms = await tenants.CheckAsync(caller, change, cancellationToken);
        if ((caller.Require(Permission.ChangeHost) ?? TenantOperations.CheckName(name) ?? terms.Refusal) is { } refusal)
        {
            return refusal;
        }

        if (await lookup.RefuseTerminatedAsync(caller, name, null, cancellationToken) is { } ended)
        {
            return ended;
        }

        var isNew = await TryAddTenantAsync(caller, name, change, cancellationToken);
        var tenant = await lookup.FindTenantAsync(caller, name, cancellationToken);
        var old = tenant?.Terms;
        if (old is { IsSuspended: true } && wanted.Suspended is null)
        {
            caller.Warn($"The request omits \"suspended\", so it resumes {name}. PATCH keeps omitted fields.");
        }

        var isUnchanged = old is not null && old == TenantOperations.Apply(old, change).Value;
        if (isUnchanged)
        {
            await tenants.WarnOfPlanAsync(caller, name, change, cancellationToken);
        }
        else if (await tenants.ChangeAsync(caller, name, change, cancellationToken) is { } failure)
        {
            return failure;
        }

        return Of(await tenants.FindAsync(caller, name, cancellationToken), isNew);
    }

    public async Task<Outcome<Provisioned<DomainView>>> PutDomainAsync(
        Caller caller, string name, DomainDefinition wanted, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        if (await lookup.RefuseTerminatedAsync(caller, null, name, cancellationToken) is { } ended)
        {
            return ended;
        }

        var wasOrdered = false;
        if (wanted.RequireProof)
        {
            var claim = await claims.FindAsync(caller, name, wanted.Tenant, cancellationToken);
            wasOrdered = !claim.IsRefused;
        }

        var order = new NewDomain(name, wanted.Tenant) { RequireProof = wanted.RequireProof };
        var found = await CreateAsync(
            () => domains.FindAsync(caller, name, cancellationToken),
            () => domains.AddAsync(caller, order, cancellationToken));
        if (found.Value is not { } domain)
        {
            return found;
        }

        // A misspelled name must not hand a domain's mail to another tenant.
        var owner = domain.View.Tenant;
        if (wanted.Tenant is not null && Folded.Tenant(wanted.Tenant) != Folded.Tenant(owner))
        {
            return Refusal.Taken("The domain has another tenant", $"{name} belongs to {owner}. Use moveDomain.");
        }

        return wasOrdered ? domain with { IsNew = false } : domain;
    }

    public async Task<Outcome<Provisioned<UserView>>> PutUserAsync(
        Caller caller, string address, UserDefinition wanted, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        var newUser = new NewUser(address, wanted.Password, wanted.Hash) { Name = wanted.Name, Plan = wanted.Plan };
        var found = await CreateAsync(
            () => users.FindAsync(caller, address, cancellationToken),
            () => users.AddAsync(caller, newUser, cancellationToken));
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } user)
        {
            return Refusal.NotFound("user", address);
        }

        if (Refusal.IfTerminated(user.Lock, address) is { } ended)
        {
            return ended;
        }

        if (await PutPlanAsync(caller, address, user, wanted.Plan, cancellationToken) is { } unplanned)
        {
            return unplanned;
        }

        if (wanted.Name is not null)
        {
            if (await names.SetAsync(caller, address, wanted.Name, cancellationToken) is { } invalid)
            {
                return invalid;
            }
        }

        if (!found.Value.IsNew)
        {
            if (await PutPasswordAsync(caller, address, user, wanted, cancellationToken) is { } refusal)
            {
                return refusal;
            }
        }

        var failure = await PutSuspensionAsync(caller, address, wanted, cancellationToken);
        if (failure is { Kind: not RefusalKind.Conflict })
        {
            return failure;
        }

        // A leaver must not fail a nightly run over all users. The response shows the state.
        caller.Warn(failure?.Detail);
        return Of(await users.FindAsync(caller, address, cancellationToken), found.Value.IsNew);
    }

    public async Task<Outcome<Provisioned<AliasView>>> PutAliasAsync(
        Caller caller, string address, AliasDefinition wanted, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        var found = await CreateAsync(
            () => aliases.FindAsync(caller, address, cancellationToken),
            () => aliases.AddAsync(caller, new(address, wanted.Targets), cancellationToken));
        if (found.IsRefused || found.Value.IsNew)
        {
            return found;
        }

        return Of(await aliasChanges.SetTargetsAsync(caller, address, wanted.Targets, cancellationToken), isNew: false);
    }

    /// <summary>Never changes the role or the tenant, so that a mistake cannot give a login more rights.</summary>
    public async Task<Outcome<Provisioned<AdministratorView>>> PutAdministratorAsync(
        Caller caller, string name, AdministratorDefinition wanted, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        var grant = await Grant.ResolveAsync(caller, wanted.Role, wanted.Tenant, lookup, cancellationToken);
        if (grant.IsRefused)
        {
            return grant.Refusal;
        }

        var found = await CreateAsync(
            () => administrators.FindAsync(caller, name, cancellationToken),
            () => administrators.AddAsync(
                caller, new(name, wanted.Password ?? "", wanted.Role, wanted.Tenant), cancellationToken));
        if (found.IsRefused)
        {
            return found;
        }

        if (found.Value.IsNew)
        {
            // The store rounds the time of creation, and the body must be that of GET.
            return Of(await administrators.FindAsync(caller, name, cancellationToken), isNew: true);
        }

        var stored = await AdministratorOperations.FindToChangeAsync(
            caller, name, administratorStore, cancellationToken);
        if (stored.IsRefused)
        {
            return stored.Refusal;
        }

        if (stored.Value.Role != (int)grant.Value.Role || stored.Value.Tenant != grant.Value.Tenant.Id)
        {
            return Refusal.Taken(
                "The administrator has another role or tenant", $"To change these, remove {name} first.");
        }

        if (wanted.Password is not { } password)
        {
            return found;
        }

        var isUnchanged = await hasher.RunAsync(caller, _ => Matches(stored.Value.Keys, password), cancellationToken);
        if (isUnchanged)
        {
            return found;
        }

        var refusal = await administrators.SetPasswordAsync(
            caller, name, new(password) { EndOtherAccess = wanted.EndOtherAccess }, cancellationToken);
        return refusal is null ? found : refusal;
    }

    public Task<Outcome<SecondFactorPolicyView>> FindSecondFactorPolicyAsync(
        Caller caller, string name, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancellationToken).SelectAsync(tenant =>
            new SecondFactorPolicyView(tenant.RequiresSecondFactor, tenant.Name));

    /// <summary>Sets all three limits. One that is omitted is inherited.</summary>
    public async Task<Outcome<QuotaView>> PutQuotaAsync(
        Caller caller, QuotaLevel level, string name, NewLimits wanted, CancellationToken cancellationToken)
    {
        if (await quotas.ReplaceAsync(caller, level, name, wanted, mayShorten: true, cancellationToken) is { } refusal)
        {
            return refusal;
        }

        return await quotas.FindAsync(caller, level, name, cancellationToken);
    }

    /// <summary>Creates the resource unless it exists, or a concurrent request has just created it.</summary>
    private static async Task<Outcome<Provisioned<T>>> CreateAsync<T>(
        Func<Task<Outcome<T>>> find, Func<Task<Outcome<T>>> add)
        where T : class
    {
        var found = await find();
        if (found.Refusal?.Kind != RefusalKind.NotFound)
        {
            return Of(found, isNew: false);
        }

        var added = await add();
        if (added.Refusal?.Kind == RefusalKind.Conflict)
        {
            var concurrent = await find();
            if (!concurrent.IsRefused)
            {
                return Of(concurrent, isNew: false);
            }
        }

        return Of(added, isNew: true);
    }

    private static Outcome<Provisioned<T>> Of<T>(Outcome<T> outcome, bool isNew)
        where T : class => outcome.IsRefused ? outcome.Refusal : new Provisioned<T>(outcome.Value, isNew);

    /// <summary>Returns false if the tenant exists or cannot be added.</summary>
    private async Task<bool> TryAddTenantAsync(
        Caller caller, string name, TenantChange change, CancellationToken cancel)
    {
        if (await lookup.FindTenantAsync(caller, name, cancel) is not null)
        {
            return false;
        }

        var tenant = new NewTenant(name, change.TotalStorage, change.MaxUsers, change.Dmarc, change.SearchIndex)
        {
            Plan = change.Plan,
            MaxDomains = change.MaxDomains,
        };
        var added = await tenants.AddAsync(caller, tenant, cancel);
        return !added.IsRefused;
    }

    private async Task<Refusal?> PutPlanAsync(
        Caller caller, string address, AccountRecord user, string? plan, CancellationToken cancel)
    {
        if (plan is null)
        {
            return null;
        }

        // A tenant may repeat the present plan.
        if (!caller.IsHost && PlanText.NameOf(plan) == user.Plan)
        {
            return null;
        }

        return await plans.AssignAsync(caller, address, plan, cancel);
    }

    private async Task<Refusal?> PutPasswordAsync(
        Caller caller, string address, AccountRecord user, UserDefinition wanted, CancellationToken cancel)
    {
        // Setting the same password again would end the user's console sessions.
        if (await HasPasswordAsync(user, wanted, cancel))
        {
            return null;
        }

        var password = new NewPassword(wanted.Password, wanted.Hash) { EndOtherAccess = wanted.EndOtherAccess };
        return await users.SetPasswordAsync(caller, address, password, cancel);
    }

    private async Task<Refusal?> PutSuspensionAsync(
        Caller caller, string address, UserDefinition wanted, CancellationToken cancel)
    {
        if (wanted.Suspended is { } isSuspended)
        {
            return await suspensions.SetAsync(caller, address, new(isSuspended), cancel);
        }

        if (wanted.KeepSuspension)
        {
            return null;
        }

        return await suspensions.SetOwnAsync(caller, address, caller.Party, isSuspended: false, cancel);
    }

    private async Task<bool> HasPasswordAsync(AccountRecord user, UserDefinition wanted, CancellationToken cancel)
    {
        if (wanted.Hash is null)
        {
            return wanted.Password is null || Matches(user.Keys, wanted.Password);
        }

        if (wanted.Password is not null)
        {
            return false;
        }

        return ForeignPassword.Parse(wanted.Hash, out _) switch
        {
            ForeignPassword.Clear clear => Matches(user.Keys, clear.Password),
            ForeignPassword.Keys keys => await HasHashAsync(user, ScramKeysText.Write(keys.Value), cancel),
            ForeignPassword.Hash imported => await HasHashAsync(user, imported.Value.Text, cancel),
            _ => false,
        };
    }

    private async Task<bool> HasHashAsync(AccountRecord user, string hash, CancellationToken cancel)
    {
        var present = user.Keys is { } own ? ScramKeysText.Write(own) : user.ForeignHash;
        if (hash == present)
        {
            return true;
        }

        return await replaced.MatchesAsync(user, hash, cancel);
    }

    private static bool Matches(ScramKeys? stored, string password) =>
        stored is { } keys && PasswordText.TryPrepare(password, out _) && ScramSha256.Matches(keys, password);
}
