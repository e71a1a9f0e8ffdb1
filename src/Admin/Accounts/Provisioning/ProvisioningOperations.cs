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

        var first = new NewTenant(name, change.TotalStorage, change.MaxUsers, change.Dmarc, change.SearchIndex);
        var added = await lookup.FindTenantAsync(caller, name, cancellationToken) is null && !(await tenants.AddAsync(
            caller, first with { Plan = change.Plan, MaxDomains = change.MaxDomains }, cancellationToken)).IsRefused;
        var old = (await lookup.FindTenantAsync(caller, name, cancellationToken))?.Terms;
        caller.Warn(old is { IsSuspended: true } && wanted.Suspended is null
            ? $"The request omits \"suspended\", so it resumes {name}. PATCH keeps omitted fields." : null);
        if (old is not null && old == TenantOperations.Apply(old, change).Value)
        {
            await tenants.WarnOfPlanAsync(caller, name, change, cancellationToken);
        }
        else if (await tenants.ChangeAsync(caller, name, change, cancellationToken) is { } failure)
        {
            return failure;
        }

        return Of(await tenants.FindAsync(caller, name, cancellationToken), added);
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

        var wasOrdered = wanted.RequireProof
            && !(await claims.FindAsync(caller, name, wanted.Tenant, cancellationToken)).IsRefused;
        var order = new NewDomain(name, wanted.Tenant) { RequireProof = wanted.RequireProof };
        var found = await CreateAsync(
            () => domains.FindAsync(caller, name, cancellationToken),
            () => domains.AddAsync(caller, order, cancellationToken));
        if (wasOrdered && found.Value is { } repeated)
        {
            found = repeated with { IsNew = false };
        }

        // A misspelled name must not hand a domain's mail to another tenant.
        return found.Value is { View.Tenant: var owner } && wanted.Tenant is { } tenant
            && Folded.Tenant(tenant) != Folded.Tenant(owner)
                ? Refusal.Taken("The domain has another tenant", $"{name} belongs to {owner}. Use moveDomain.")
                : found;
    }

    public async Task<Outcome<Provisioned<UserView>>> PutUserAsync(
        Caller caller, string address, UserDefinition wanted, CancellationToken cancellationToken)
    {
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        var found = await CreateAsync(
            () => users.FindAsync(caller, address, cancellationToken),
            () => users.AddAsync(
                caller, new(address, wanted.Password, wanted.Hash) { Name = wanted.Name, Plan = wanted.Plan },
                cancellationToken));
        if (found.IsRefused || await lookup.FindUserAsync(caller, address, cancellationToken) is not { } user)
        {
            return found.Refusal ?? Refusal.NotFound("user", address);
        }

        if (Refusal.IfTerminated(user.Lock, address) is { } ended)
        {
            return ended;
        }

        // A tenant may repeat the present plan.
        if (wanted.Plan is { } plan && (caller.IsHost || PlanText.NameOf(plan) != user.Plan)
            && await plans.AssignAsync(caller, address, plan, cancellationToken) is { } unplanned)
        {
            return unplanned;
        }

        if (wanted.Name is { } name && await names.SetAsync(caller, address, name, cancellationToken) is { } invalid)
        {
            return invalid;
        }

        var password = new NewPassword(wanted.Password, wanted.Hash) { EndOtherAccess = wanted.EndOtherAccess };
        if (!found.Value.IsNew && !await HasPasswordAsync(user, wanted, cancellationToken)
            && await users.SetPasswordAsync(caller, address, password, cancellationToken) is { } refusal)
        {
            return refusal;
        }

        var failure = await (wanted.Suspended is { } isSuspended
            ? suspensions.SetAsync(caller, address, new(isSuspended), cancellationToken)
            : suspensions.SetOwnAsync(caller, address, caller.Party, isSuspended: false, cancellationToken));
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
        return found.Value is { IsNew: false }
            ? Of(await aliasChanges.SetTargetsAsync(caller, address, wanted.Targets, cancellationToken), isNew: false)
            : found;
    }

    /// <summary>Never changes the role or the tenant, so that a mistake cannot give a login more rights.</summary>
    public async Task<Outcome<Provisioned<AdministratorView>>> PutAdministratorAsync(
        Caller caller, string name, AdministratorDefinition wanted, CancellationToken cancellationToken)
    {
        var grant = caller.Require(Permission.ChangeTenant)
            ?? await Grant.ResolveAsync(caller, wanted.Role, wanted.Tenant, lookup, cancellationToken);
        if (grant.IsRefused)
        {
            return grant.Refusal;
        }

        var found = await CreateAsync(
            () => administrators.FindAsync(caller, name, cancellationToken),
            () => administrators.AddAsync(
                caller, new(name, wanted.Password ?? "", wanted.Role, wanted.Tenant), cancellationToken));
        if (found.Value is not { IsNew: false })
        {
            // The store rounds the time of creation, and the body must be that of GET.
            return found.IsRefused
                ? found
                : Of(await administrators.FindAsync(caller, name, cancellationToken), isNew: true);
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

        return wanted.Password is { } password
            && !await hasher.RunAsync(caller, _ => Matches(stored.Value.Keys, password), cancellationToken)
            && await administrators.SetPasswordAsync(
                caller, name, new(password) { EndOtherAccess = wanted.EndOtherAccess }, cancellationToken)
                is { } refusal
                ? refusal
                : found;
    }

    public Task<Outcome<SecondFactorPolicy>> FindSecondFactorPolicyAsync(
        Caller caller, string name, CancellationToken cancellationToken) =>
        lookup.Tenant(caller, Permission.ReadTenant, name, cancellationToken).SelectAsync(tenant =>
            new SecondFactorPolicy(tenant.RequiresSecondFactor));

    /// <summary>Sets all three limits. One that is omitted is inherited.</summary>
    public async Task<Outcome<QuotaView>> PutQuotaAsync(
        Caller caller, QuotaLevel level, string name, NewLimits wanted, CancellationToken cancellationToken) =>
        await quotas.ReplaceAsync(caller, level, name, wanted, mayShorten: true, cancellationToken)
        ?? await quotas.FindAsync(caller, level, name, cancellationToken);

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
        return added.Refusal?.Kind == RefusalKind.Conflict && await find() is { IsRefused: false } other
            ? Of(other, isNew: false)
            : Of(added, isNew: true);
    }

    private static Outcome<Provisioned<T>> Of<T>(Outcome<T> outcome, bool isNew)
        where T : class => outcome.IsRefused ? outcome.Refusal : new Provisioned<T>(outcome.Value, isNew);

    /// <summary>Setting the same password again would end the user's console sessions.</summary>
    private async Task<bool> HasPasswordAsync(AccountRecord user, UserDefinition wanted, CancellationToken cancel) =>
        wanted switch
        {
            { Password: null, Hash: null } => true,
            { Password: { } password, Hash: null } => Matches(user.Keys, password),
            { Password: null, Hash: { } hash } => ForeignPassword.Parse(hash, out _) switch
            {
                ForeignPassword.Clear clear => Matches(user.Keys, clear.Password),
                ForeignPassword.Keys keys => await HasHashAsync(user, ScramKeysText.Write(keys.Value), cancel),
                ForeignPassword.Hash imported => await HasHashAsync(user, imported.Value.Text, cancel),
                _ => false,
            },
            _ => false,
        };

    private async Task<bool> HasHashAsync(AccountRecord user, string hash, CancellationToken cancel) =>
        hash == (user.Keys is { } own ? ScramKeysText.Write(own) : user.ForeignHash)
        || await replaced.MatchesAsync(user, hash, cancel);

    private static bool Matches(ScramKeys? stored, string password) =>
        stored is { } keys && PasswordText.TryPrepare(password, out _) && ScramSha256.Matches(keys, password);
}
