using MailCluster.Remote.OpenId;

namespace MailCluster.Admin.Access.SingleSignOn;

/// <summary>
/// Explains what is wrong with the set-up of a login provider. It sends each request of a login through the login's own
/// code, with a made-up code or token.
/// </summary>
internal static class ProviderTester
{
    private const string MadeUpToken = "mailcluster-test";

    /// <param name="client">A client without cached keys.</param>
    /// <param name="redirectUri">Null if the host has no web listener.</param>
    public static async Task<ProviderTest> RunAsync(ProviderClient client, string? redirectUri)
    {
        var discovery = await CheckAsync("Discovery", () => DiscoverAsync(client));
        ProviderCheck[] checks = [discovery, .. discovery.Ok ? await Task.WhenAll(Start(client, redirectUri)) : []];
        return new(Array.TrueForAll(checks, static check => check.Ok), checks);
    }

    private static IEnumerable<Task<ProviderCheck>> Start(ProviderClient client, string? redirectUri)
    {
        yield return CheckAsync("Console", async () => redirectUri is null
            ? throw new ProviderException("There is no console. Add a listener to Web.Bindings.")
            : $"The provider has refused only the made-up code, with {await client.TestClientAsync(redirectUri)}.");
        if (client.Provider.Audience is not null)
        {
            yield return CheckAsync("Mail clients", () => IntrospectAsync(client));
        }

        if (redirectUri is not null)
        {
            yield return OpenLoginPageAsync(client, redirectUri);
        }

        foreach (var (issuer, tokens) in client.Issuers)
        {
            yield return CheckAsync(issuer == client.Provider.Issuer ? "UserInfo" : "Other issuer", async () =>
                (await client.Tokens.GetUserAsync(issuer, MadeUpToken))?.Has("sub") == true
                    ? throw new ProviderException($"{issuer} does not refuse a made-up token.")
                : (await tokens.Metadata.GetAsync()).UserInfoEndpoint is [_, ..]
                    ? $"{issuer} is asked if a token has no address."
                : $"{issuer} has no UserInfo endpoint, so its tokens must have the address.");
        }
    }

    private static async Task<string> DiscoverAsync(ProviderClient client)
    {
        var known = await client.Issuers[client.Provider.Issuer].Metadata.GetAsync();
        var lack = Lacks(known.IdTokenSigningAlgValuesSupported, TokenVerifier.Algorithms) ? "RSA or ECDSA signatures"
            : Lacks(known.ResponseTypesSupported, "code") || Lacks(known.GrantTypesSupported, "authorization_code")
                ? "the authorization code flow"
            : Lacks(known.CodeChallengeMethodsSupported, "S256") ? "PKCE with S256" : null;
        return lack is not null ? throw new ProviderException($"The provider does not offer {lack}.")
            : $"The keys were read. Browsers log in at {(await client.GetEndpointsAsync()).Authorization}.";

        static bool Lacks(ICollection<string> offered, params string[] usable) =>
            offered.Count > 0 && !usable.Any(offered.Contains);
    }

    private static async Task<ProviderCheck> OpenLoginPageAsync(ProviderClient client, string redirectUri)
    {
        var check = await CheckAsync("Login page", async () => await client.TestLoginPageAsync(redirectUri)
            ? "The provider begins a login." : "This server cannot open it, so try it in a browser.");
        return check with { Message = $"{check.Message} The client must have the redirect URI {redirectUri}." };
    }

    private static async Task<string> IntrospectAsync(ProviderClient client)
    {
        var audiences = string.Join(" or ", client.Provider.Audiences);
        if (!(await client.GetEndpointsAsync()).HasIntrospection && !client.Provider.AlwaysIntrospects)
        {
            return $"JWTs with the audience {audiences} are accepted. The provider offers no introspection.";
        }

        var (answer, refusal) = await client.Tokens.IntrospectAsync(MadeUpToken);
        return answer?.Flag("active") == false ? $"JWTs and opaque tokens with the audience {audiences} are accepted."
            : throw new ProviderException($"Introspection fails, because {refusal ?? "a made-up token is active"}.");
    }

    private static async Task<ProviderCheck> CheckAsync(string subject, Func<Task<string>> check)
    {
        try
        {
            return new(subject, true, await check());
        }
        catch (ProviderException failure)
        {
            return new(subject, false, failure.Message);
        }
    }
}
