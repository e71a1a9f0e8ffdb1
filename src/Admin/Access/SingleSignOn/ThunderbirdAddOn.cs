using System.IO.Compression;
using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Actors.Accounts;
using MailCluster.Admin.Domains.ClientDiscovery;
using MailCluster.Admin.Operations;
using MailCluster.Remote.OpenId;

namespace MailCluster.Admin.Access.SingleSignOn;

/// <summary>
/// Makes the add-on that tells Thunderbird about a tenant's provider. It is a ZIP file with a manifest and no code.
/// </summary>
internal static class ThunderbirdAddOn
{
    public const string UsualScope = "openid email offline_access";

    public static async Task<Outcome<byte[]>> CreateAsync(ProviderClient client, PublicEndpoints endpoints)
    {
        try
        {
            var (authorization, token, _) = await client.GetEndpointsAsync();
            return Create(client.Provider, authorization, token, endpoints);
        }
        catch (ProviderException)
        {
            return ProviderLogins.Unavailable;
        }
    }

    private static byte[] Create(LoginProvider provider, string authorization, string token, PublicEndpoints endpoints)
    {
        var hosts = endpoints.Servers.Select(static server => server.HostName).Append(endpoints.WebHostName)
            .OfType<string>().Distinct().ToArray();
        var id = FormattableString.Invariant($"login-{provider.Tenant?.Value}@{endpoints.Exchangers[0]}");
        var manifest = new JsonObject
        {
            ["manifest_version"] = 2,
            ["name"] = $"Mail login for {provider.TenantName}",
            ["version"] = "1.0",
            ["browser_specific_settings"] = new JsonObject { ["gecko"] = new JsonObject { ["id"] = id } },
            ["oauth_provider"] = new JsonObject
            {
                ["issuer"] = id.Replace('@', '.'),
                ["issuerIdentifier"] = provider.Issuer,
                ["clientId"] = provider.MailClientId,
                ["authorizationEndpoint"] = authorization,
                ["tokenEndpoint"] = token,

                // Thunderbird's login window upgrades http://localhost to https, and then misses the redirect.
                ["redirectionEndpoint"] = "https://localhost",
                ["usePKCE"] = true,
                ["hostnames"] = new JsonArray([.. hosts.Select(static host => JsonValue.Create(host))]),
                ["scopes"] = provider.MailScope ?? UsualScope,
            },
        };
        using var file = new MemoryStream();
        using (var archive = new ZipArchive(file, ZipArchiveMode.Create))
        {
            using var entry = archive.CreateEntry("manifest.json").Open();
            using var writer = new Utf8JsonWriter(entry, new() { Indented = true });
            manifest.WriteTo(writer);
        }

        return file.ToArray();
    }
}
