using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Remote.OpenId;
using MailCluster.Shared;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.SingleSignOn;

namespace MailCluster.Intake.SingleSignOn;

/// <summary>
/// Decides whose token it is. The first login links a subject to the login with its address, and from then on only the
/// subject counts. A tenant's provider reaches only that tenant's logins in its own domains (invariant I9).
/// </summary>
/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class SubjectLinks(SubjectStore store, AccountDirectory directory, AdministratorStore administrators)
{
    /// <summary>Returns a login, or a clause that says why there is none.</summary>
    /// <param name="isConsole">An administrator comes before the user of the same name, as with a password.</param>
    public async Task<(LinkedLogin? Login, string? Refusal)> FindAsync(
        LoginProvider provider, TokenHolder holder, bool isConsole)
    {
        var linked = await store.FindAsync(provider.Tenant, holder.Subject, CancellationToken.None);
        var user = linked.FirstOrDefault(static login => login.Domain is not null);
        var administrator = linked.FirstOrDefault(static login => login.Domain is null);
        if ((isConsole ? administrator : user) is { } known)
        {
            return (known, null);
        }

        if (((user ?? administrator)?.Name ?? holder.Address) is not { } name)
        {
            return (null, holder.AddressProblem
                ?? $"the token has no {AddressClaimOf(provider)}, which the first login needs");
        }

        if (provider.Tenant is not null && await TenantOfAsync(name) != provider.Tenant)
        {
            return (null, $"{name} is not in a domain of the provider's tenant");
        }

        // The provider itself must name the administrator. Otherwise renaming a user would confer the role.
        if (isConsole && name.Equals(holder.Address, StringComparison.OrdinalIgnoreCase)
            && await administrators.FindAsync(name, CancellationToken.None) is { } row && row.Tenant == provider.Tenant)
        {
            var result = await LinkAsync(provider, LinkedLogin.Of(row), holder.Subject, row.Role);
            return result.Login is null && user is not null ? (user, null) : result;
        }

        return user is not null ? (user, null)
            : await directory.FindLoginAsync(name, CancellationToken.None) is { } account
                && account.Tenant == provider.Tenant && account is { Suspended: false, HasNoLogin: false }
                ? await LinkAsync(provider, LinkedLogin.Of(account), holder.Subject, AuditActor.UserRole)
            : (null, $"{name} has no login here, or is suspended");
    }

    /// <summary>Returns the tenant that has the domain of an address, or null.</summary>
    public async ValueTask<TenantId?> TenantOfAsync(string? address) =>
        address is not null && AddressName.TryParse(address, out var name)
            ? await directory.FindTenantAsync(name.Domain, CancellationToken.None) : null;

    private static string AddressClaimOf(LoginProvider provider) =>
        provider.AddressClaim is null or "email" ? "verified address" : $"claim {provider.AddressClaim}";

    private async Task<(LinkedLogin? Login, string? Refusal)> LinkAsync(
        LoginProvider provider, LinkedLogin login, string subject, int role)
    {
        using var audit = new AuditScope(
            new(login.Name, role, ""), "sso.link", provider.Tenant, login.Name,
            role == AuditActor.UserRole ? new AccountId(login.Id) : null).Set("subject", null, subject);
        return await store.LinkAsync(provider, login, subject, CancellationToken.None) == DirectoryChange.Done
            ? (login, null) : (null, $"{login.Name} is linked to another person at the provider");
    }
}
