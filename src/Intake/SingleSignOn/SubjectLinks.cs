using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Remote.OpenId;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Access.SingleSignOn;

namespace MailCluster.Intake.SingleSignOn;

/// <summary>
/// Decides whose token it is. The first login links a subject to the login with its address, and from then on only the
/// subject counts. A tenant's provider reaches only that tenant's logins in its own domains (invariant I9).
/// </summary>
/// <remarks>The methods throw <see cref="StoreUnavailableException"/>.</remarks>
internal sealed class SubjectLinks(SubjectStore store, AccountDirectory directory, AdministratorStore administrators)
{
    public const string VoidToken = "the token is older than the user's last containment or deactivation";

    /// <summary>Checks an access token. An ID token needs no check, because its nonce shows that it is new.</summary>
    public static bool IsVoid(AccountRecord user, TokenHolder holder) =>
        IdentityRules.IsVoid(user.VoidBefore, holder.Issued, holder.Expires);

    /// <summary>Returns a login, or a clause that says why there is none.</summary>
    /// <param name="isConsole">An administrator comes before the user of the same name, as with a password.</param>
    public async Task<(LinkedLogin? Login, string? Refusal)> FindAsync(
        LoginProvider provider, TokenHolder holder, bool isConsole)
    {
        var linked = await store.FindAsync(provider.Tenant, holder.Subject, CancellationToken.None);
        var user = linked.FirstOrDefault(static login => login.Domain is not null);
        var administrator = linked.FirstOrDefault(static login => login.Domain is null) is { } staff
            && (isConsole || user is null) ? await administrators.FindAsync(staff.Id, CancellationToken.None) : null;
        var unlocked = administrator is { IsLocked: false } ? LinkedLogin.Of(administrator) : null;
        if ((isConsole ? unlocked : user) is { } known)
        {
            return (known, null);
        }

        if ((user?.Name ?? administrator?.User ?? unlocked?.Name ?? holder.Address) is not { } name)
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
            && await administrators.FindAsync(name, CancellationToken.None) is { IsLocked: false } row
            && row.Tenant == provider.Tenant && name.Equals(row.User ?? name, StringComparison.OrdinalIgnoreCase))
        {
            var result = await LinkAsync(provider, LinkedLogin.Of(row), holder.Subject, row.Role);
            return result.Login is null && user is not null ? (user, null) : result;
        }

        return user is not null ? (user, null)
            : await directory.FindLoginAsync(name, CancellationToken.None)
                is not { Suspended: false, HasNoLogin: false } account || account.Tenant != provider.Tenant
                ? (null, $"{name} has no login here, or is suspended")
            : !isConsole && IsVoid(account, holder) ? (null, VoidToken)
            : await LinkAsync(provider, LinkedLogin.Of(account), holder.Subject, AuditActor.UserRole);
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
        return await store.LinkAsync(provider, login, subject, CancellationToken.None) switch
        {
            DirectoryChange.Done => (login, null),
            DirectoryChange.AlreadyExists => (null, "the provider names a removed or suspended user. If "
                + $"{login.Name} is the same person, an administrator can run \"user forget\""),
            _ => (null, $"{login.Name} is linked to another person at the provider"),
        };
    }
}
