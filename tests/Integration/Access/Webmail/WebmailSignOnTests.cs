using System.Text.Json.Nodes;
using MailCluster.Integration.Access.SingleSignOn;
using MailCluster.Integration.Support;
using MailCluster.Integration.WebConsole;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.Access.Webmail;

/// <summary>Opens the real Roundcube through the console and oidc-provider.</summary>
[Trait("Group", "sso")]
public sealed class WebmailSignOnTests(WebmailSite site) : IClassFixture<WebmailSite>
{
    [Fact]
    public async Task A_visitor_of_webmail_reaches_the_inbox_with_single_sign_on()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        string[] set = ["sso", "set", "--tenant", tenant.Name, "--client-id", "console"];
        string view = site.Node.Admin([.. set, "--issuer", "https://id.test", "--json"]);
        string callback = ((string)JsonNode.Parse(view)!["redirectUri"]!).Split("/console")[1];
        using ProviderServer provider = ProviderServer.StartOidcProvider(site.ConsoleUrl + callback);
        ToolResult connected = AdminCommand.TryWithInput(
            site.Node, ProviderServer.Secret,
            [.. set, "--issuer", provider.Issuer, "--client-secret-stdin", "--required", "on"]);
        Assert.True(connected.ExitCode == 0, connected.Output);
        using Workplace workplace = new();
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        ConsoleBrowser window = await ConsoleBrowser.OpenAsync(browser, site.ConsoleUrl);

        await window.Page.GoToAsync(site.Address.ToString());
        await window.FollowAsync("Use single sign-on");
        await window.Page.TypeAsync("input[name=name]", tenant.User + "\n");
        await (await window.Page.WaitForSelectorAsync("input[name=login]")).TypeAsync(tenant.User + "\n");

        await WebmailSite.WaitForTaskAsync(window, "mail");
        Assert.Equal(tenant.User, await window.TextAsync(".username"));
    }
}
