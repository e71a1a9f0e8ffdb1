using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.Administrators;
using MailCluster.Admin.Access.PasswordRules;
using MailCluster.Admin.Accounts.Tenants;
using MailCluster.Admin.Domains.DomainClaims;
using MailCluster.Admin.Domains.HostedRouting;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Plans;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Accounts;

namespace MailCluster.Admin.Accounts.Onboarding;

/// <summary>Adds a tenant with its first domain and administrator: all of them, or none.</summary>
internal sealed class CustomerOperations(
    CustomerStore store, Invitations invitations, NewPasswords hasher, TimeProvider time,
    PasswordRuleOperations rule, TenantOperations tenants, DomainRouter router, DomainClaimOperations claims)
{
    public async Task<Outcome<CustomerView>> AddAsync(
        Caller caller, NewCustomer customer, CancellationToken cancellationToken)
    {
        var terms = await CheckAsync(caller, customer, cancellationToken);
        if (terms.IsRefused)
        {
            return terms.Refusal;
        }

        var rows = new CustomerRows(customer.Name, terms.Value, customer.Domain, null, null);
        if (customer is { RequireProof: true, Domain: { } ordered })
        {
            var order = claims.PrepareOrder(caller, customer.Name, ordered);
            if (order.IsRefused)
            {
                return order.Refusal;
            }

            rows = rows with { Claim = order.Value };
        }

        AccessView? access = null;
        if (customer.Administrator is { } name)
        {
            // Nobody learns the generated password. The invitation replaces it.
            var keys = await hasher.HashForAdministratorAsync(
                caller, customer.Password ?? GeneratedPassword.Make(), cancellationToken);
            var (link, hash) = invitations.NewLink();
            var expires = invitations.ExpiryFor(caller, null);
            var administrator = new AdministratorRow(
                AdministratorStore.NewId(), name, null, (int)Role.TenantAdministrator, keys, time.GetUtcNow());
            rows = rows with { Administrator = administrator };
            access = new AccessView(name, null);
            if (customer.Password is null)
            {
                rows = rows with { Invitation = (hash, expires) };
                access = access with { Link = link, Expires = expires };
            }
        }

        using var audit = Audit(caller, rows);
        if (await store.AddAsync(rows, cancellationToken) is var (kind, taken))
        {
            if (kind == CustomerStore.MissingPlan)
            {
                return PlanOperations.Unknown(taken);
            }

            return Refusal.From(DirectoryChange.AlreadyExists, kind, taken)!;
        }

        await router.RefreshAsync(customer.Domain is { } domain ? [domain] : [], cancellationToken);
        return new CustomerView(customer.Name, customer.Domain, access)
        {
            Pending = rows.Claim is { } claim ? DomainClaimOperations.View(claim) : null,
        };
    }

    /// <summary>Checks the permission and the request, and returns the terms of the new tenant.</summary>
    private async Task<Outcome<TenantTerms>> CheckAsync(
        Caller caller, NewCustomer customer, CancellationToken cancellationToken)
    {
        var refusal = caller.Require(Permission.ChangeHost)
            ?? TenantOperations.CheckName(customer.Name)
            ?? CheckDomain(customer.Domain)
            ?? CheckAdministrator(caller, customer);
        if (refusal is not null)
        {
            return refusal;
        }

        var weak = await rule.CheckAsync(caller, customer.Administrator ?? "", customer.Password, cancellationToken);
        if (weak is not null)
        {
            return weak;
        }

        return await tenants.CheckAsync(
            caller, new(null, customer.TotalStorage, customer.MaxUsers) { Plan = customer.Plan }, cancellationToken);
    }

    private static AuditScope Audit(Caller caller, CustomerRows rows)
    {
        var audit = caller.Audit("tenant.add", null, rows.Tenant);
        TenantOperations.Record(audit, null, rows.Terms).NewTenant = rows.Tenant;
        if (rows.Claim is { } claim)
        {
            audit.Add("domain.claim", null, claim.Name).Set("state", null, "pending").NewTenant = rows.Tenant;
        }
        else if (rows.Domain is { } domain)
        {
            audit.Add("domain.add", null, domain).Set("tenant", null, rows.Tenant).NewTenant = rows.Tenant;
        }

        if (rows.Administrator is { Name: var name })
        {
            var entry = audit.Add("admin.add", null, name).Set("role", null, Role.TenantAdministrator.Name());
            entry.NewTenant = rows.Tenant;
        }

        return audit;
    }

    private static Refusal? CheckDomain(string? domain) =>
        domain is not null && MailAddressText.DomainFault(domain) is { } fault
            ? Refusal.Invalid("The domain", fault) : null;

    private Refusal? CheckAdministrator(Caller caller, NewCustomer customer)
    {
        if (customer is { Administrator: null, Password: null })
        {
            return null;
        }

        if (customer.Administrator is null)
        {
            return Refusal.Invalid("The administrator", "Name the person whom the password is for.");
        }

        if (Grant.CheckName(customer.Administrator) is { } invalid)
        {
            return Refusal.Invalid("The administrator", invalid.Detail);
        }

        if (AdministratorOperations.RequireLasting(caller) is { } denied)
        {
            return denied;
        }

        return customer.Password is { } typed ? AdministratorOperations.Check(typed) : invitations.RequireConsole();
    }
}
