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
        if (caller.Require(Permission.ReadAccess) is { } denied)
        {
            return denied;
        }

        var found = await ReadAsync(caller, tenant, cancellationToken);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        return await ViewAsync(found.Value);
    }

    /// <summary>Returns the redirect URI, which the provider wants to know before it issues a client id.</summary>
    public async Task<string?> FindRedirectUriAsync(Caller caller, string? tenant, CancellationToken cancellationToken)
    {
        var scope = await lookup.FindScopeAsync(caller, tenant, cancellationToken);
        if (scope.IsRefused)
        {
            return null;
        }

        return await RedirectUriOfAsync(scope.Value.Id);
    }

    public async Task<Outcome<ProviderView>> SetAsync(
        Caller caller, string? tenant, ProviderRequest request, CancellationToken cancellationToken)
    {
        if (RequireChange(caller) is { } denied)
        {
            return denied;
        }

        var scope = await lookup.FindScopeAsync(caller, tenant, cancellationToken);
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

        WarnOfEffects(caller, before, wanted);
        using var audit = Audit(caller, before, wanted);
        var change = await store.SetAsync(wanted, cancellationToken);
        await use.RefreshAsync();
        if (Refusal.From(change, "tenant", name ?? "") is { } gone)
        {
            return gone;
        }

        return await ViewAsync(wanted);
    }

    public async Task<Refusal?> RemoveAsync(Caller caller, string? tenant, CancellationToken cancellationToken)
    {
        if (RequireChange(caller) is { } denied)
        {
            return denied;
        }

        var found = await ReadAsync(caller, tenant, cancellationToken);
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
        if (caller.Require(Permission.ChangeTenant) is { } denied)
        {
            return denied;
        }

        var found = await ReadAsync(caller, tenant, cancellationToken);
        if (found.IsRefused)
        {
            return found.Refusal;
        }

        if (await clients.FindAsync(found.Value.Tenant, cancellationToken) is not { } client)
        {
            return s_none;
        }

        return await ProviderTester.RunAsync(client.WithoutCache(), await RedirectUriOfAsync(found.Value.Tenant));
    }

    /// <summary>Lets the next login link the user, and the administrator of that name, to another person.</summary>
    public async Task<Refusal?> UnlinkAsync(Caller caller, string name, CancellationToken cancellationToken)
    {
        if (RequireChange(caller) is { } denied)
        {
            return denied;
        }

        var user = await lookup.FindUserAsync(caller, name, cancellationToken);
        var administrator = await FindAdministratorAsync(caller, name, cancellationToken);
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
        Caller caller, string address, CancellationToken cancellationToken)
    {
        if (!use.IssuesTokens)
        {
            return null;
        }

        if (await lookup.FindUserAsync(caller, address, cancellationToken) is not { } user)
        {
            return null;
        }

        var client = await clients.FindAsync(user.Tenant, cancellationToken);
        return client is { Provider.MailClientId: not null } ? client : null;
    }

    /// <summary>A provider logs administrators in, for longer than any token of the caller lasts.</summary>
    private static Refusal? RequireChange(Caller caller) => caller.Require(Permission.ChangeTenant)
        ?? caller.RequireLasting("manage single sign-on");

    private static void WarnOfEffects(Caller caller, LoginProvider? before, LoginProvider wanted)
    {
        if (before is not null && before.SubjectPrefix != wanted.SubjectPrefix)
        {
            caller.Warn("Everybody was unlinked, and is found by address again at the next login.");
        }

        var namesOthers = wanted.OtherAudiences.Text is not null || wanted.OtherIssuers.Text is not null;
        if (wanted.Audience is null && namesOthers)
        {
            caller.Warn("No access token is accepted until the audience is set.");
        }

        if (wanted.AllowedClients.Text is null && wanted.Audiences.Contains(wanted.Issuer))
        {
            caller.Warn("Every application's tokens have the issuer as their audience. Name the allowed clients.");
        }
    }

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
        if (scope.IsRefused)
        {
            return scope.Refusal;
        }

        var provider = await store.FindAsync(scope.Value.Id, cancellationToken);
        return provider is null ? s_none : provider;
    }

    private async Task<AdministratorRow?> FindAdministratorAsync(
        Caller caller, string name, CancellationToken cancellationToken)
    {
        if (PasswordText.HasControl(name))
        {
            return null;
        }

        var row = await administrators.FindAsync(name, cancellationToken);
        return row is not null && caller.Manages(row.Tenant) ? row : null;
    }

    private async Task<string?> RedirectUriOfAsync(TenantId? tenant)
    {
        if (endpoints.WebOrigin is not { } origin)
        {
            return null;
        }

        var callbackId = await subjects.FindCallbackIdAsync(tenant, CancellationToken.None);
        return ProviderLogins.RedirectUriOf(origin, callbackId);
    }

    private async Task<ProviderView> ViewAsync(LoginProvider provider)
    {
        var redirectUri = await RedirectUriOfAsync(provider.Tenant);
        var hasScim = provider.Tenant is not null && endpoints.WebOrigin is not null;
        var scimUrl = hasScim ? endpoints.WebOrigin + ScimServer.Prefix : null;
        return new(
            provider.TenantName, provider.Issuer, provider.ClientId, provider.ClientSecret is not null,
            provider.Audience, provider.MailClientId, provider.MailScope, provider.AddressClaim, provider.SubjectClaim,
            provider.IsRequired, redirectUri, scimUrl, provider.OtherIssuers.ToArray(),
            provider.OtherAudiences.ToArray(), provider.AllowedClients.ToArray(), provider.AccessSubjectClaim,
            provider.AlwaysIntrospects, provider.TrustsUnverified);
    }
}
