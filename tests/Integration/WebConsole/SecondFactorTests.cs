using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.WebConsole;

/// <summary>
/// Sets up and uses second factors in Chromium, with codes from oathtool and a virtual authenticator.
/// </summary>
[Trait("Group", "console")]
public sealed class SecondFactorTests(ConsoleSite site) : IClassFixture<ConsoleSite>
{
    /// <summary>The code of the next time step is valid too, and is newer than the present one.</summary>
    internal static string CodeOf(string secret, bool isNext = false) =>
        Tool.Run("oathtool", "--totp", "--base32", "--now", isNext ? "now + 30 seconds" : "now", secret).Trim();

    internal static string SecretOf(string page) => Regex.Match(page, @"\b[A-Z2-7]{32}\b").Value;

    [Fact]
    public async Task A_user_with_a_required_factor_sets_up_an_app_and_uses_each_code_once()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        await site.ApiAsync(HttpMethod.Put, $"tenants/{tenant.Name}/second-factor", new { required = true });
        using Workplace workplace = new();
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        ConsoleBrowser window = await ConsoleBrowser.OfAsync(browser, tenant, Who.User);
        await window.GoAsync("/audit");
        await window.ExpectAsync("requires a second factor");
        List<string> problems = await window.InspectAsync("second-factor-required");
        await window.FollowAsync("Set up an app");
        string secret = SecretOf(await window.TextAsync());
        await window.SubmitAsync("app", ("code", "12345"));
        await window.ExpectAsync("The code is wrong");
        problems.AddRange(await window.InspectAsync("second-factor-app"));
        await window.SubmitAsync("app", ("code", CodeOf(secret)));
        string recovery = await window.TextAsync(".recovery-codes code");
        problems.AddRange(await window.InspectAsync("second-factor-codes"));
        string copied = await window.Page.EvaluateExpressionAsync<string>(
            "new Promise((done) => { navigator.clipboard.writeText = done; "
            + "document.querySelector('button[data-copy]').click(); })");
        Assert.Equal((10, recovery), (copied.Split('\n').Length, copied.Split('\n')[0]));

        foreach (string code in (string[])[CodeOf(secret, isNext: true), recovery])
        {
            await LogInAgainAsync(window, tenant.User);
            await window.SubmitAsync("code", ("code", code));
            await window.GoAsync("/audit");
            await window.ExpectAsync("second-factor.add");

            await LogInAgainAsync(window, tenant.User);
            await window.SubmitAsync("code", ("code", code));
            await window.ExpectAsync(code == recovery ? "unused recovery code" : "already used");
        }

        problems.AddRange(await window.InspectAsync("second-step"));
        Assert.Empty(problems);
    }

    [Fact]
    public async Task An_administrator_logs_in_with_a_passkey_whose_answer_is_useless_in_another_session()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        string name = await tenant.LoginOfAsync(Who.Admin);
        using Workplace workplace = new();
        await using IBrowser browser = await Chromium.StartAsync(workplace);

        // WebAuthn does not accept an IP address as the name of a site.
        ConsoleBrowser window =
            await ConsoleBrowser.OpenAsync(
                browser, site.Url.Replace("127.0.0.1", "localhost", StringComparison.Ordinal));
        await AddAuthenticatorAsync(window);
        await window.LogInAsync(name);
        await window.GoAsync("/account/second-factor");
        await window.SubmitAsync("passkey", ("name", "<b>Laptop</b>"));
        await window.FollowAsync("I have saved them");
        await window.ExpectAsync("<b>Laptop</b>");
        Assert.Empty(await window.InspectAsync("second-factor-passkey"));

        await LogInAgainAsync(window, name);
        Assert.Empty(await window.InspectAsync("second-step-passkey"));
        string sent = "";
        window.Page.Request += (_, request) => sent = request.Request.PostData ?? sent;
        await window.SubmitAsync("passkey");
        await window.GoAsync("/tokens");
        await window.ExpectAsync("Create a token");

        Assert.Contains("authenticatorData", sent, StringComparison.Ordinal);
        using ConsoleClient other = new(site.Url);
        await other.LogInAsync(name);
        Answer replay = await other.PostAsync(
            "/login/second-step", "passkey", sent[sent.IndexOf("credential=", StringComparison.Ordinal)..]);
        Assert.Contains("was not accepted", replay.Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_password_alone_changes_no_factor_and_guessing_codes_is_stopped()
    {
        await using ConsoleSite own = new();
        ConsoleTenant tenant = await own.AddTenantAsync();
        using ConsoleClient owner = await ConsoleClient.OfAsync(tenant, Who.User);
        using ConsoleClient earlier = await ConsoleClient.OfAsync(tenant, Who.User);
        string secret = SecretOf((await owner.GetAsync("/account/second-factor?add=app")).Text);
        await owner.PostAsync("/account/second-factor", "app", $"secret={secret}&code={CodeOf(secret)}");

        Assert.Equal(200, (await owner.GetAsync("/audit")).Status);
        Assert.StartsWith(
            "/console/login/second-step", (await earlier.GetAsync("/audit")).Location, StringComparison.Ordinal);
        Assert.Equal(303, (await earlier.GetAsync("/account/second-factor")).Status);
        foreach (string action in (string[])["remove", "codes", "app"])
        {
            Assert.Equal(403, (await earlier.PostAsync("/account/second-factor", action, "id=totp")).Status);
        }

        int status = 422;
        for (int attempt = 0; attempt < 300 && status == 422; attempt++)
        {
            status = (await earlier.PostAsync("/login/second-step", "code", "code=wrong")).Status;
        }

        Assert.Equal(429, status);
        await own.ApiAsync(HttpMethod.Delete, $"users/{tenant.User}/second-factor");
        Assert.True((await owner.GetAsync("/audit")).IsSentToLogin);
    }

    [Fact]
    public async Task A_logged_in_browser_changes_factors_only_with_the_password_or_a_code()
    {
        const string Page = "/account/second-factor";
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient owner = await ConsoleClient.OfAsync(tenant, Who.User);
        string secret = SecretOf((await owner.GetAsync($"{Page}?add=app")).Text);
        string app = $"secret={secret}&code={CodeOf(secret)}";
        site.Sql("UPDATE web_session SET created = created - 301000");
        Assert.Equal(422, (await owner.PostAsync(Page, "app", app)).Status);
        Assert.Equal(200, (await owner.PostAsync(Page, "app", app + tenant.Fill("&current={password}"))).Status);

        foreach (string action in (string[])["remove", "codes", "app", "passkey"])
        {
            Answer refused = await owner.PostAsync(Page, action, "id=totp");
            Assert.Contains("confirm that it is you", refused.Text, StringComparison.Ordinal);
        }

        Assert.Equal(422, (await owner.PostAsync(Page, "remove", "id=totp&current=guess")).Status);
        Assert.Equal(200, (await owner.PostAsync(Page, "codes", tenant.Fill("current={password}"))).Status);
        await owner.PostAsync(Page, "remove", $"id=totp&current={CodeOf(secret, isNext: true)}");
        Assert.Contains("Set up an app", (await owner.GetAsync(Page)).Text, StringComparison.Ordinal);
    }

    /// <summary>Gives the window a device that creates and signs with passkeys.</summary>
    internal static async Task AddAuthenticatorAsync(ConsoleBrowser window)
    {
        await window.Page.Client.SendAsync("WebAuthn.enable");
        await window.Page.Client.SendAsync("WebAuthn.addVirtualAuthenticator", new
        {
            options = new
            {
                protocol = "ctap2", transport = "internal", hasResidentKey = true, hasUserVerification = true,
                isUserVerified = true,
            },
        });
    }

    private static async Task LogInAgainAsync(ConsoleBrowser window, string name)
    {
        await window.GoAsync("/logout");
        await window.SubmitAsync("logout");
        await window.LogInAsync(name);
        await window.ExpectAsync("Confirm that it is you");
    }
}
