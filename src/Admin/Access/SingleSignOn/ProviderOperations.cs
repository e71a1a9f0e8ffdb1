using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.Scim;
using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Admin.Operations;
using MailCluster.Intake.SingleSignOn;
using MailCluster.Remote.OpenId;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Access.SingleSignOn;

namespace MailCluster.Admin.Access.SingleSignOn;

/// <summary>Manages the login providers. Without a tenant, an operation concerns the caller's own.</summary>
internal sealed class ProviderOperations(
    CallerDirectory lookup, LoginProviderStore store, SubjectStore subjects, AdministratorStore administrators,
    ProviderClients clients, ProviderUse use, PublicEndpoints endpoints)
{
    private static readonly Refusal s_none = new(
        RefusalKind.NotFound, "No login provider", "Single sign-on is not set up. \"mailcluster sso set\" does that.");

    public async Task<Outcome<ProviderView>> FindAsync(
        Caller caller, string? tenant, CancellationToken cancellationToken)
    {
        var found = caller.Require(Permission.ReadAccess) ?? await ReadAsync(caller, tenant, cancellationToken);
        return found.IsRefused ? found.Refusal : await ViewAsync(found.Value);
    }

    /// <summary>Returns the redirect URI, which the provider wants to know before it issues a client id.</summary>
    public async Task<string?> FindRedirectUriAsync(
        Caller caller, string? tenant, CancellationToken cancellationToken) =>
        (await lookup.FindScopeAsync(caller, tenant, cancellationToken)).Value is { } scope
            ? await RedirectUriOfAsync(scope.Id) : null;

    public async Task<Outcome<ProviderView>> SetAsync(
        Caller caller, string? tenant, ProviderRequest request, CancellationToken cancellationToken)
    {
        var scope = RequireChange(caller) ?? await lookup.FindScopeAsync(caller, tenant, cancellationToken);
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        var (id, name) = scope.Value;
        var before = await store.FindAsync(id, cancellationToken);
        var wanted = ProviderRules.Apply(before ?? new(id, "", "") { TenantName = name }, request);
        if (ProviderRules.Check(wanted, clients.Guard) is { } invalid)
        {
            return invalid;
        }

        if (wanted == before)
        {
            return await ViewAsync(wanted);
        }

        caller.Warn(before is not null && before.SubjectPrefix != wanted.SubjectPrefix
            ? "Everybody was unlinked, and is found by address again at the next login." : null);
        caller.Warn(wanted.Audience is null && (wanted.OtherAudiences.Text ?? wanted.OtherIssuers.Text) is not null
            ? "No access token is accepted until the audience is set." : null);
        caller.Warn(wanted is { AllowedClients.Text: null } && wanted.Audiences.Contains(wanted.Issuer)
            ? "Every application's tokens have the issuer as their audience. Name the allowed clients." : null);
        using var audit = Audit(caller, before, wanted);
        var change = await store.SetAsync(wanted, cancellationToken);
        await use.RefreshAsync();
        return Refusal.From(change, "tenant", name ?? "") is { } gone ? gone : await ViewAsync(wanted);
    }

    public async Task<Refusal?> RemoveAsync(Caller caller, string? tenant, CancellationToken cancellationToken)
    {
        var found = RequireChange(caller) ?? await ReadAsync(caller, tenant, cancellationToken);
        if (found.Value is not { } provider)
        {
            return found.Refusal;
        }

        using var audit = caller.Audit("sso.remove", provider.Tenant, provider.TenantName ?? "host")
            .Set("issuer", provider.Issuer, null);
        var change = await store.RemoveAsync(provider.Tenant, cancellationToken);
        await use.RefreshAsync();
        return change == DirectoryChange.Done ? null : s_none;
    }

    /// <summary>Checks the set-up as far as that is possible without a person's login.</summary>
    public async Task<Outcome<ProviderTest>> TestAsync(
        Caller caller, string? tenant, CancellationToken cancellationToken)
    {
        var found = caller.Require(Permission.ChangeTenant) ?? await ReadAsync(caller, tenant, cancellationToken);
        return found.IsRefused ? found.Refusal
            : await clients.FindAsync(found.Value.Tenant, cancellationToken) is not { } client ? s_none
            : await ProviderTester.RunAsync(client.WithoutCache(), await RedirectUriOfAsync(found.Value.Tenant));
    }

    /// <summary>Lets the next login link the user, and the administrator of that name, to another person.</summary>
    public async Task<Refusal?> UnlinkAsync(Caller caller, string name, CancellationToken cancellationToken)
    {
        if (RequireChange(caller) is { } denied)
        {
            return denied;
        }

        var user = await lookup.FindUserAsync(caller, name, cancellationToken);
        var row = PasswordText.HasControl(name) ? null : await administrators.FindAsync(name, cancellationToken);
        var administrator = row is not null && caller.Manages(row.Tenant) ? row : null;
        if (user is not null)
        {
            using var audit = caller.Audit("sso.unlink", user).Set("subject", user.ProviderSubject, null);
            _ = await subjects.UnlinkAsync(LinkedLogin.Of(user), cancellationToken);
        }

        if (administrator is not null)
        {
            using var audit = caller.Audit("sso.unlink", administrator.Tenant, administrator.Name)
                .Set("subject", administrator.ProviderSubject, null);
            _ = await subjects.UnlinkAsync(LinkedLogin.Of(administrator), cancellationToken);
        }

        return user is null && administrator is null ? Refusal.NotFound("user or administrator", name) : null;
    }

    /// <summary>Returns the provider of a user's tenant if Thunderbird can log in there, or null.</summary>
    public async Task<ProviderClient?> FindForMailAsync(
        Caller caller, string address, CancellationToken cancellationToken) =>
        use.IssuesTokens && await lookup.FindUserAsync(caller, address, cancellationToken) is { } user
        && await clients.FindAsync(user.Tenant, cancellationToken) is { Provider.MailClientId: not null } client
            ? client : null;

    /// <summary>A provider logs administrators in, for longer than any token of the caller lasts.</summary>
    private static Refusal? RequireChange(Caller caller) => caller.Require(Permission.ChangeTenant)
        ?? caller.RequireLasting("manage single sign-on");

    private static AuditScope Audit(Caller caller, LoginProvider? before, LoginProvider now) =>
        caller.Audit("sso.set", now.Tenant, now.TenantName ?? "host")
            .Set("issuer", before?.Issuer, now.Issuer).Set("clientId", before?.ClientId, now.ClientId)
            .Set("secretChanged", null, before?.ClientSecret == now.ClientSecret ? null : true)
            .Set("audience", before?.Audience, now.Audience).Set("mailClientId", before?.MailClientId, now.MailClientId)
            .Set("mailScope", before?.MailScope, now.MailScope)
            .Set("addressClaim", before?.AddressClaim, now.AddressClaim)
            .Set("subjectClaim", before?.SubjectClaim, now.SubjectClaim)
            .Set("otherIssuers", before?.OtherIssuers.Text, now.OtherIssuers.Text)
            .Set("otherAudiences", before?.OtherAudiences.Text, now.OtherAudiences.Text)
            .Set("allowedClients", before?.AllowedClients.Text, now.AllowedClients.Text)
            .Set("accessSubjectClaim", before?.AccessSubjectClaim, now.AccessSubjectClaim)
            .Set("alwaysIntrospect", before?.AlwaysIntrospects ?? false, now.AlwaysIntrospects)
            .Set("trustUnverified", before?.TrustsUnverified ?? false, now.TrustsUnverified)
            .Set("required", before?.IsRequired, now.IsRequired);

    private async Task<Outcome<LoginProvider>> ReadAsync(
        Caller caller, string? tenant, CancellationToken cancellationToken)
    {
        var scope = await lookup.FindScopeAsync(caller, tenant, cancellationToken);
        return scope.IsRefused ? scope.Refusal
            : await store.FindAsync(scope.Value.Id, cancellationToken) is { } provider ? provider : s_none;
    }

    private async Task<string?> RedirectUriOfAsync(TenantId? tenant) => endpoints.WebOrigin is not { } origin ? null
        : ProviderLogins.RedirectUriOf(origin, await subjects.FindCallbackIdAsync(tenant, CancellationToken.None));

    private async Task<ProviderView> ViewAsync(LoginProvider provider) => new(
        provider.TenantName, provider.Issuer, provider.ClientId, provider.ClientSecret is not null, provider.Audience,
        provider.MailClientId, provider.MailScope, provider.AddressClaim, provider.SubjectClaim, provider.IsRequired,
        await RedirectUriOfAsync(provider.Tenant),
        provider.Tenant is null || endpoints.WebOrigin is null ? null : endpoints.WebOrigin + ScimServer.Prefix,
        provider.OtherIssuers.ToArray(), provider.OtherAudiences.ToArray(), provider.AllowedClients.ToArray(),
        provider.AccessSubjectClaim, provider.AlwaysIntrospects, provider.TrustsUnverified);
}
