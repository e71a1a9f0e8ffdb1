using System.Net;
using MailCluster.Admin.Access.SingleSignOn;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailKit;
using MailKit.Net.Imap;
using MailKit.Security;
using Xunit;

namespace MailCluster.Frontend.Tests.Access.SingleSignOn;

[CollectionDefinition(nameof(SqliteSignOnNode))]
public sealed class SqliteSignOnNode() : SignOnNode(isCluster: false), ICollectionFixture<SqliteSignOnNode>;

[CollectionDefinition(nameof(PostgresSignOnNode))]
public sealed class PostgresSignOnNode() : SignOnNode(isCluster: true), ICollectionFixture<PostgresSignOnNode>;

/// <summary>A node with every protocol, whose tenants may have their login providers on 127.0.0.2.</summary>
public abstract class SignOnNode(bool isCluster) : ManagedNode(isCluster, hasMasterKey: true)
{
    public const int FailuresPerUserMax = 20;

    public Uri Web => new($"http://{EndpointOf("web")}/");

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public IPEndPoint EndpointOf(string binding) =>
        Running.Node.Listeners.First(listener => listener.Binding == binding).Endpoint;

    public async Task<T> ConnectAsync<T>(T client, string binding)
        where T : MailService
    {
#pragma warning disable CA5359 // The node has a self-signed certificate.
        client.ServerCertificateValidationCallback = (_, _, _, _) => true;
#pragma warning restore CA5359
        client.LocalEndPoint = TestClient.EndPoint;
        await client.ConnectAsync("127.0.0.1", EndpointOf(binding).Port, SecureSocketOptions.StartTls, Cancelled);
        return client;
    }

    /// <summary>Tries a login by IMAP, and returns "OK", "REFUSED" or "UNAVAILABLE".</summary>
    public async Task<string> TryAsync(string user, string token)
    {
        using var wire = new MemoryStream();
        using var client = await ConnectAsync(new ImapClient(new ProtocolLogger(wire)), "imap");
        try
        {
            await client.AuthenticateAsync(new SaslMechanismOAuth2(user, token), Cancelled);
            return "OK";
        }
        catch (Exception refused) when (refused is AuthenticationException or ImapProtocolException)
        {
            return wire.ToArray().AsSpan().IndexOf("NO [UNAVAILABLE]"u8) >= 0 ? "UNAVAILABLE" : "REFUSED";
        }
    }

    /// <summary>Adds a tenant with the users ann and bob, whose provider's tokens have the audience "mail".</summary>
    internal async Task<string> AddTenantAsync(TestProvider provider)
    {
        var tenant = await AddTenantAsync();
        await SetAsync(tenant, new(provider.Issuer, "console", TestProvider.Secret, "mail"));
        return tenant;
    }

    internal async Task SetAsync(string? tenant, ProviderRequest request) =>
        Assert.Null((await Service<ProviderOperations>().SetAsync(Caller.Host, tenant, request, Cancelled)).Refusal);

    protected override void Configure(Dictionary<string, string> settings)
    {
        (settings["Sieve:Bindings:0:Name"], settings["Sieve:Bindings:0:Endpoint"]) = ("sieve", "127.0.0.1:0");
        (settings["Web:Bindings:0:Name"], settings["Dav:AllowPlainHttp"]) = ("web", "true");
        settings["Jmap:Enabled"] = settings["Jmap:AllowPlainHttp"] = "true";
        settings["Smtp:Bindings:1:TarpitInterval"] = settings["Smtp:Bindings:1:AuthTarpitInterval"] = "00:00:00";
        (settings["Accounts:MaxLogonDelay"], settings["Accounts:MaxLogonFailuresPerSource"]) = ("00:00:00", "10000");
        settings["Accounts:MaxLogonFailuresPerUser"] = $"{FailuresPerUserMax}";
        settings["SingleSignOn:AllowedNetworks:0"] = "127.0.0.2/32";
    }
}
