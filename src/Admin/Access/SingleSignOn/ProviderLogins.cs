using MailCluster.Admin.Operations;
using MailCluster.Intake.SingleSignOn;
using MailCluster.Remote.OpenId;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Access.SingleSignOn;

namespace MailCluster.Admin.Access.SingleSignOn;

/// <summary>A console login that has left for the provider.</summary>
/// <param name="Owner">The id of the provider's tenant, or 0 for the host.</param>
internal sealed record PendingLogin(long Owner, string Issuer, string Name, CodeRequest Request);

/// <summary>Logs people in to the console through their provider.</summary>
/// <remarks>The methods throw <see cref="Actors.Storage.StoreUnavailableException"/>.</remarks>
internal sealed class ProviderLogins(
    ProviderClients clients, SubjectLinks links, SubjectStore subjects, Authenticator authenticator)
{
    /// <summary>
    /// The path of the redirect URIs, below the console. Each provider has its own URI, so that one cannot obtain a
    /// code that another has issued (RFC 9700 §4.4.2.2).
    /// </summary>
    public const string CallbackPath = "/login/callback";

    public static readonly Refusal Unavailable = new(
        RefusalKind.Unavailable, "The login provider is unavailable",
        "Try again in a few minutes. Your administrator can test the provider in this console.");

    /// <summary>Returns the path of the login's redirect URI, below the console.</summary>
    public static string PathOf(PendingLogin login) =>
        CallbackPath + login.Request.RedirectUri[login.Request.RedirectUri.LastIndexOf('/')..];

    /// <param name="id">The tenant's permanent id, or 0 for the host.</param>
    public static string RedirectUriOf(string origin, long id) =>
        $"{origin}/console{CallbackPath}/{IdentityRules.Text(id)}";

    public static Refusal Failed(string? why) =>
        new(RefusalKind.Forbidden, "Single sign-on failed", $"You were not logged in, because {why}.");

    /// <summary>Returns the URL to which the browser goes, and the state that it must bring back.</summary>
    /// <param name="origin">The scheme and the authority of the console.</param>
    public async Task<Outcome<Departure>> BeginAsync(string name, string origin, CancellationToken cancellationToken)
    {
        if (name.Length > 320 || PasswordText.HasControl(name)
            || await ChooseAsync(name, cancellationToken) is not { Provider: var provider } client)
        {
            return Refusal.Invalid("The address", "This address has no single sign-on. Log in with your password.");
        }

        try
        {
            var request = CodeRequest.New(
                RedirectUriOf(origin, await subjects.FindCallbackIdAsync(provider.Tenant, cancellationToken)));
            var pending = new PendingLogin(provider.Tenant?.Value ?? 0, provider.Issuer, name, request);
            return new Departure(await client.BeginAsync(request, name), pending);
        }
        catch (ProviderException failure)
        {
            clients.Failed(client, failure);
            return Unavailable;
        }
    }

    /// <param name="issuer">The parameter "iss" of the provider's response (RFC 9207), if it has one.</param>
    /// <param name="needsMailbox">The user comes before the same person's administrator.</param>
    public async Task<Outcome<Login>> EndAsync(
        PendingLogin pending, string code, string? issuer, bool needsMailbox, CancellationToken cancellationToken)
    {
        var client = await clients.FindAsync(pending.Owner == 0 ? null : new(pending.Owner), cancellationToken);
        if (client?.Provider.Issuer != pending.Issuer || (issuer ?? pending.Issuer) != pending.Issuer)
        {
            return Failed("the answer is not from the provider at which the login began");
        }

        var answer = await clients.CheckAsync(client, () => new(client.RedeemAsync(pending.Request, code)));
        if (answer?.Holder is not { } holder)
        {
            return answer is null ? Unavailable : Failed(answer.Refusal);
        }

        var (linked, refusal) = await links.FindAsync(client.Provider, holder, isConsole: !needsMailbox);
        return linked is null ? Failed(refusal)
            : await authenticator.FindAsync(linked.Domain is null ? -linked.Id : linked.Id, cancellationToken)
                is { } login && login.ProviderSubject == holder.Subject && login.Caller.Tenant == client.Provider.Tenant
                ? login : Failed($"{linked.Name} is suspended, or has no login");
    }

    /// <summary>
    /// The host's provider gets its administrators. It also gets the other names of their domains that have no
    /// provider, so that the choice does not reveal who is an administrator.
    /// </summary>
    private async Task<ProviderClient?> ChooseAsync(string name, CancellationToken cancellationToken)
    {
        var own = await links.TenantOfAsync(name) is { } tenant
            ? await clients.FindAsync(tenant, cancellationToken) : null;
        return await clients.FindAsync(null, cancellationToken) is { } host
            && (await subjects.ListHostNamesAsync(cancellationToken)).Any(staff => own is null
                ? DomainOf(staff) == DomainOf(name) : staff.Equals(name, StringComparison.OrdinalIgnoreCase))
            ? host : own;

        static string DomainOf(string login) =>
            login.Contains('@') ? login[login.LastIndexOf('@')..].ToUpperInvariant() : "";
    }

    internal sealed record Departure(string Url, PendingLogin Pending);
}
