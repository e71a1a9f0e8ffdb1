using MailCluster.Remote.OpenId;

namespace MailCluster.Admin.SingleSignOn;

/// <summary>Explains what is wrong with the set-up of a login provider.</summary>
internal static class ProviderTester
{
    /// <param name="client">A client without cached keys.</param>
    /// <param name="redirectUri">Null if the host has no web listener.</param>
    public static async Task<ProviderTest> RunAsync(ProviderClient client, string? redirectUri)
    {
        List<ProviderCheck> checks =
        [
            await CheckAsync("Discovery", async () =>
                $"The keys were read. Browsers log in at {(await client.GetEndpointsAsync()).Authorization}."),
        ];
        if (checks[0].Ok)
        {
            checks.Add(redirectUri is null
                ? new("Console", false, "There is no console. Add a listener to Web.Bindings.")
                : await CheckAsync("Console", async () =>
                {
                    await client.TestClientAsync(redirectUri);
                    return $"The provider has not refused the client. It must allow the redirect URI {redirectUri}.";
                }));
        }

        if (checks[0].Ok && client.Provider.Audience is { } audience)
        {
            checks.Add(await CheckAsync("Mail clients", async () =>
            {
                _ = await client.Tokens.IntrospectAsync("mailcluster-test");
                return (await client.GetEndpointsAsync()).HasIntrospection
                    ? $"JWTs and opaque tokens with the audience {audience} are accepted."
                    : $"JWTs with the audience {audience} are accepted. The provider offers no introspection.";
            }));
        }

        return new(checks.TrueForAll(static check => check.Ok), checks);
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
