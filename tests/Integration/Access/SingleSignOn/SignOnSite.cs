using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Integration.WebConsole;
using Xunit;

namespace MailCluster.Integration.Access.SingleSignOn;

/// <summary>A node whose tenant example.test logs in at oidc-provider.</summary>
public sealed class SignOnSite : IDisposable
{
    private readonly Workplace _workplace = new();
    private ProviderServer? _provider;

    public SignOnSite()
    {
        NodeSettings settings = new(_workplace);
        ImapNode.Configure(settings);
        settings.Root["Web"] = JsonNode.Parse("""{ "Bindings": [{ "Endpoint": "127.0.0.1:0", "Tls": "None" }] }""");
        settings.Root["Discovery"] = JsonNode.Parse("""{ "HostName": "mail.provider.test" }""");
        settings.Root["SingleSignOn"] = JsonNode.Parse(
            """{ "AllowedNetworks": ["127.0.0.1/32"], "Timeout": "00:01:00" }""");
        Node = Node.Start(settings);
    }

    internal Node Node { get; }

    internal string Console => ConsoleSite.UrlOf(Node);

    /// <summary>It starts at its first use, because a fixture cannot skip.</summary>
    internal ProviderServer Provider => _provider ?? Connect();

    /// <summary>Returns a tenant's redirect URI on the test's listener.</summary>
    internal string RedirectUriOf(string tenant)
    {
        string view = Node.Admin(
            "sso", "set", "--tenant", tenant, "--issuer", "https://id.test", "--client-id", "x", "--json");
        return Console + ((string)JsonNode.Parse(view)!["redirectUri"]!).Split("/console")[1];
    }

    internal void Use(string tenant, ProviderServer provider, params string[] options)
    {
        ToolResult set = AdminCommand.TryWithInput(
            Node, ProviderServer.Secret,
            [
                "sso", "set", "--tenant", tenant, "--issuer", provider.Issuer, "--client-id", "console",
                "--client-secret-stdin", .. options,
            ]);
        Assert.True(set.ExitCode == 0, set.Output);
        Node.Admin("sso", "test", "--tenant", tenant);
    }

    public void Dispose()
    {
        _provider?.Dispose();
        Node.Dispose();
        _workplace.Dispose();
    }

    private ProviderServer Connect()
    {
        string tenant = Node.Admin("tenant", "list").Split('\n').Select(line => line.Split('\t')[0])
            .First(name => !name.EndsWith(ProviderTests.OtherDomain, StringComparison.Ordinal));
        _provider = ProviderServer.StartOidcProvider(RedirectUriOf(tenant));
        Use(
            tenant,
            _provider,
            "--audience",
            "mail",
            "--mail-client-id",
            "desktop",
            "--mail-scope",
            "openid mail",
            "--required",
            "on");
        return _provider;
    }
}
