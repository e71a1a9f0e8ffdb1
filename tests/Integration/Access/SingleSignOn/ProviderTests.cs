using System.Buffers.Text;
using MailCluster.Integration.Support;
using MailCluster.Integration.WebConsole;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.Access.SingleSignOn;

/// <summary>Real clients log in through real providers.</summary>
[Trait("Group", "sso")]
public sealed class ProviderTests(SignOnSite site) : IClassFixture<SignOnSite>
{
    internal const string OtherDomain = "other.test";

    private Node Node => site.Node;

    [Fact]
    public async Task Chromium_logs_in_through_oidc_provider_and_Thunderbird_with_the_add_on_from_there()
    {
        Tool.RequireRoot();
        Tool.Require("thunderbird", "ip", "python3");
        using Workplace workplace = new();
        Node.Deliver(1, "Subject: by token\r\n\r\nText\r\n");
        int providerPort = site.Provider.Port;
        await using (IBrowser browser = await Chromium.StartAsync(workplace))
        {
            ConsoleBrowser window = await BeginAsync(browser, Node.User(1));
            await (await window.Page.WaitForSelectorAsync("input[name=login]")).TypeAsync(Node.User(1));
            await Task.WhenAll(window.Page.WaitForNavigationAsync(), window.Page.ClickAsync("#login"));
            await window.ExpectAsync("download this add-on");
            await window.PhotographAsync("clients-with-add-on");
            byte[] addOn = Convert.FromBase64String(await window.Page.EvaluateFunctionAsync<string>(
                "async () => (await (await fetch(document.querySelector('[href*=thund]').href)).bytes()).toBase64()"));
            await File.WriteAllBytesAsync(workplace.File("login.xpi"), addOn, TestContext.Current.CancellationToken);
        }

        ToolResult result = Tool.TryInHome(
            "python3", workplace.Folder, "-B",
            Path.Combine(Programs.Root, "tests/Integration/Support/thunderbird_tokens.py"), workplace.File("profile"),
            workplace.File("login.xpi"), Node.User(1), $"{Node.Endpoint("imaps").Port}", $"{providerPort}");

        Assert.True(result.Output == "by token\n", result.Output);
    }

    [Fact]
    public async Task Chromium_logs_in_through_Glewlwyd()
    {
        const string Person = $"ann@{OtherDomain}";
        using Workplace workplace = new();
        Node.Admin("domain", "add", OtherDomain);
        Node.Admin("user", "add", Person);
        using ProviderServer glewlwyd =
            await ProviderServer.StartGlewlwydAsync(workplace, site.RedirectUriOf(OtherDomain), Person, "a password");
        site.Use(OtherDomain, glewlwyd, "--address-claim", "email");
        await using IBrowser browser = await Chromium.StartAsync(workplace);

        ConsoleBrowser window = await BeginAsync(browser, Person);
        await (await window.Page.WaitForSelectorAsync("#username")).ClickAsync(new() { Count = 3 });
        await window.Page.Keyboard.TypeAsync("person");
        await window.Page.TypeAsync("#password", "a password\n");
        await (await window.Page.WaitForSelectorAsync("xpath///button[contains(., 'Continue')]")).ClickAsync();

        await window.Page.WaitForSelectorAsync("main .facts");
        Assert.Contains(Person, await window.TextAsync(), StringComparison.Ordinal);
        Assert.Equal(403, await window.GoAsync("/login/callback/1?code=old&state=old"));
        await window.PhotographAsync("login-callback");
    }

    [Fact]
    public async Task A_first_login_takes_its_address_from_the_UserInfo_of_Glewlwyd()
    {
        const string Domain = $"an{OtherDomain}";
        const string Person = $"ann@{Domain}";
        Tool.Require("curl");
        using Workplace workplace = new();
        Node.Admin("domain", "add", Domain);
        Node.Admin("user", "add", Person);
        string redirectUri = site.RedirectUriOf(Domain);
        using ProviderServer glewlwyd =
            await ProviderServer.StartGlewlwydAsync(workplace, redirectUri, Person, "a password");
        site.Use(Domain, glewlwyd, "--address-claim", "email", "--audience", "mail", "--other-audience", "openid");
        string token = await glewlwyd.GetGlewlwydTokenAsync(redirectUri, "a password");

        string folders = Tool.Run(
            "curl", "-sSk", "--noproxy", "*", "-u", $"{Person}:", "--oauth2-bearer", token,
            $"imaps://{Node.Endpoint("imaps")}/");

        Assert.DoesNotContain((byte)'@', Base64Url.DecodeFromChars(token.Split('.')[1]));
        Assert.Contains("INBOX", folders, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Roundcube_reads_and_sends_with_an_opaque_token()
    {
        using Workplace workplace = new();
        Node.Deliver(2, "Subject: opaque\r\n\r\nText\r\n");
        string issuer = site.Provider.Issuer;
        using RoundcubeServer server = new(workplace, Node.Endpoint("imaps"), Node.Endpoint("submission"), more: $"""
            $config += [
                'oauth_provider' => 'generic', 'oauth_provider_name' => 'Example', 'oauth_login_redirect' => true,
                'oauth_client_id' => 'roundcube', 'oauth_client_secret' => 'roundcube secret',
                'oauth_auth_uri' => '{issuer}/auth', 'oauth_token_uri' => '{issuer}/token',
                'oauth_scope' => 'openid email mail', 'oauth_auth_parameters' => ['login_hint' => '{Node.User(2)}'],
            ];
            """);
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        IPage page = (await browser.PagesAsync())[0];
        page.DefaultTimeout = page.DefaultNavigationTimeout = 90_000;

        await page.GoToAsync(server.Address.ToString());
        await page.WaitForSelectorAsync("#messagelist tr.message");

        Roundcube roundcube = new(page);
        Assert.Equal(["opaque"], await roundcube.ListAsync("INBOX"));
        await roundcube.SendAsync(Node.User(2), "sent with a token", "Text");
        Assert.Contains("sent with a token", await roundcube.ListAsync("Sent"));
    }

    [Fact]
    public async Task Msmtp_sends_and_curl_reads_with_a_token()
    {
        Tool.Require("msmtp", "curl");
        (string user, string token) = (Node.User(3), await site.Provider.GetTokenAsync(Node.User(3)));
        foreach (string mechanism in (string[])["xoauth2", "oauthbearer"])
        {
            ToolResult sent = Tool.Try(
                "msmtp", $"Subject: {mechanism}\n\nText\n", "--file=/dev/null", "--host=127.0.0.1",
                $"--port={Node.Endpoint("submission").Port}", "--tls=on", "--tls-certcheck=off", $"--auth={mechanism}",
                $"--user={user}", $"--passwordeval=echo {token}", $"--from={user}", user);
            Assert.True(sent.ExitCode == 0, sent.Output);
        }

        string[] curl = ["-sSk", "--noproxy", "*", "-u", $"{user}:", "--oauth2-bearer"];
        string imap = $"imaps://{Node.Endpoint("imaps")}/INBOX;UID=1";
        Assert.Contains("Subject: xoauth2", Tool.Run("curl", [.. curl, token, imap]), StringComparison.Ordinal);
        Assert.Contains(
            "Subject: oauthbearer", Tool.Run("curl", [.. curl, token, $"pop3s://{Node.Pop3s}/2"]),
            StringComparison.Ordinal);
        Assert.Equal(67, Tool.Try("curl", null, [.. curl, token[..^4] + "AAAA", imap]).ExitCode);
        Assert.DoesNotContain(token.Split('.')[1], Node.LogUpToNow(), StringComparison.Ordinal);
    }

    /// <summary>Asks for a page of the console, and chooses single sign-on at its login.</summary>
    private async Task<ConsoleBrowser> BeginAsync(IBrowser browser, string address)
    {
        ConsoleBrowser window = await ConsoleBrowser.OpenAsync(browser, site.Console);
        await window.GoAsync("/user/clients");
        await window.FollowAsync("Use single sign-on");
        await window.Page.TypeAsync("input[name=name]", address + "\n");
        return window;
    }
}
