using System.Net;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MimeKit;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.WebConsole;

[Trait("Group", "console")]
public sealed class ConsoleRecoveryTests(ConsoleRecoveryTests.Provider provider)
    : IClassFixture<ConsoleRecoveryTests.Provider>
{
    private const string HostName = "mail.provider.test";
    private const string Chosen = "drei grüne Wörter";

    private ConsoleSite Site => provider.Site;

    [Fact]
    public async Task A_user_resets_a_password_in_German_on_a_phone()
    {
        ConsoleTenant tenant = await Site.AddTenantAsync();
        Receiver home = Site.Hosts.Add("zuhause.example");
        using ConsoleClient laptop = await ConsoleClient.OfAsync(tenant, Who.User);
        const string Form = "address=alice@zuhause.example&current=";
        Assert.Equal(422, (await laptop.PostAsync("/account/recovery", "set", Form + "wrong")).Status);
        await laptop.PostAsync("/account/recovery", "set", tenant.Fill(Form + "{password}"));
        Assert.Equal(303, (await laptop.PostAsync(PageIn((await NextAsync(home)).TextBody), "confirm")).Status);
        await using IBrowser browser = await Chromium.StartAsync(Site.Workplace);
        ConsoleBrowser phone = await ConsoleBrowser.OpenAsync(browser, Site.Url);
        await phone.SetLookAsync(isNarrow: true, isDark: false);
        await phone.Page.SetExtraHttpHeadersAsync(new() { ["Accept-Language"] = "de-DE,de;q=0.9,en;q=0.8" });

        await phone.GoAsync("/login");
        await phone.FollowAsync("Passwort vergessen?");
        await ExpectAsync("Link senden", "request");
        await phone.SubmitAsync("request", ("name", tenant.User));
        await ExpectAsync("ist ein Link dorthin unterwegs", "sent");
        using MimeMessage mail = await NextAsync(home);
        Assert.Equal("Setzen Sie Ihr Passwort zurück", mail.Subject);
        Assert.Contains("eine Stunde", mail.TextBody, StringComparison.Ordinal);
        await phone.GoAsync(PageIn(mail.TextBody));
        await ExpectAsync("Neues Passwort", "form");
        await phone.SubmitAsync("reset", ("password", Chosen), ("repeated", Chosen));
        await ExpectAsync("Sie können sich jetzt damit anmelden", "done");
        await phone.SubmitAsync("login", ("name", tenant.User), ("password", Chosen));

        await phone.GoAsync("/account/recovery");
        await ExpectAsync("lautet alice@zuhause.example", "address");
        Assert.True((await laptop.GetAsync("/user")).IsSentToLogin);
        Assert.Equal(404, await phone.GoAsync(PageIn(mail.TextBody)));
        await ExpectAsync("Neuen Link anfordern", "used");

        async Task ExpectAsync(string text, string step)
        {
            await phone.ExpectAsync(text);
            await phone.PhotographAsync($"german-reset-{step}");
            Assert.Empty(await phone.AuditAsync());
        }
    }

    [Fact]
    public async Task A_reset_hides_who_exists_and_is_signed_by_the_host_and_keeps_the_second_factor()
    {
        ConsoleTenant tenant = await Site.AddTenantAsync();
        await Site.AddTenantAsync("Provider", "provider.test");
        await Site.ApiAsync(HttpMethod.Post, "domains/provider.test/keys");
        Site.Sql("UPDATE signing_key SET is_active = 1");
        Receiver home = Site.Hosts.Add("home.example");
        await Site.ApiAsync(HttpMethod.Put, $"users/{tenant.User}/recovery", new { address = "alice@home.example" });
        using ConsoleClient client = await ConsoleClient.OfAsync(tenant, Who.Anonymous);
        using ConsoleClient owner = await ConsoleClient.OfAsync(tenant, Who.User);
        await owner.PostAsync(PageIn((await NextAsync(home)).TextBody), "confirm");
        await Site.ApiAsync(HttpMethod.Put, $"tenants/{tenant.Name}/second-factor", new { required = true });

        foreach (string name in (string[])["nobody@nowhere.test", tenant.Colleague, tenant.User])
        {
            Answer answer = await client.PostAsync("/recovery", "request", $"name={name}");
            Assert.Equal((303, "/console/recovery?sent=1", ""), (answer.Status, answer.Location, answer.Html));
        }

        using MimeMessage mail = await NextAsync(home);
        Assert.Equal("postmaster@provider.test", mail.From.Mailboxes.Single().Address);
        Assert.Contains("d=provider.test", mail.Headers[HeaderId.DkimSignature], StringComparison.Ordinal);
        await client.PostAsync(PageIn(mail.TextBody), "reset", "password=other+words&repeated=other+words");
        Assert.True((await client.GetAsync("/user")).IsSentToLogin);
        await client.LogInAsync(tenant.User, "other words");
        Assert.Contains("/second-step", (await client.GetAsync("/user")).Location, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_owner_of_a_mistyped_address_cannot_confirm_it()
    {
        ConsoleTenant tenant = await Site.AddTenantAsync();
        Receiver typo = Site.Hosts.Add("typo.example");
        await Site.ApiAsync(HttpMethod.Put, $"users/{tenant.User}/recovery", new { address = "alice@typo.example" });
        string page = PageIn((await NextAsync(typo)).TextBody);
        using ConsoleClient client = new(Site.Url);

        Answer anonymous = await client.GetAsync(page);
        Assert.True(anonymous.IsSentToLogin);
        await client.LogInAsync(tenant.Colleague);
        Assert.Equal(403, (await client.PostAsync(page, "confirm")).Status);

        Answer login = await client.TryLogInAsync(
            tenant.User, ConsoleTenant.Password, anonymous.Location["/console".Length..]);
        Assert.Equal("/console" + page, login.Location);
        Assert.Equal(200, (await client.GetAsync(page)).Status);
    }

    [Fact]
    public async Task A_login_link_works_from_another_site_and_keeps_the_second_factor()
    {
        ConsoleTenant tenant = await Site.AddTenantAsync();
        await using IBrowser browser = await Chromium.StartAsync(Site.Workplace);
        ConsoleBrowser window = await ConsoleBrowser.OfAsync(browser, tenant, Who.User);
        string page = await LinkAsync($"administrators/{await tenant.LoginOfAsync(Who.Admin)}");
        using HttpClient checker = new();
        using HttpRequestMessage head = new(HttpMethod.Head, Site.Url + page);
        (await checker.SendAsync(head, TestContext.Current.CancellationToken)).Dispose();

        // A data: URL is cross-site to every server.
        await window.Page.GoToAsync($"data:text/html,<a href='{Site.Url}{page}&next=/console/users'>Open</a>");
        await window.FollowAsync("Open");

        await window.ExpectAsync(tenant.Colleague);
        using ConsoleClient other = new(Site.Url);
        Assert.Equal(404, (await other.GetAsync(page)).Status);
        await Site.ApiAsync(HttpMethod.Put, $"tenants/{tenant.Name}/second-factor", new { required = true });
        await other.GetAsync(await LinkAsync($"users/{tenant.User}"));

        // The node sees plain HTTP here, as it does behind a proxy that does not pass the scheme on.
        Cookie session = other.Cookies.GetAllCookies()["mailcluster_session"]!;
        Assert.True(session.Secure);
        session.Secure = false;
        Assert.Contains("/second-step", (await other.GetAsync("/user")).Location, StringComparison.Ordinal);
    }

    /// <summary>Returns the link's path below the console. The link must have the configured name.</summary>
    private static string PageIn(string? text)
    {
        Uri link = new(text!.Split('\n').Single(line => line.Contains("?code=", StringComparison.Ordinal)).Trim());
        Assert.Equal(("https", HostName), (link.Scheme, link.Host));
        return link.PathAndQuery["/console".Length..];
    }

    private static async Task<MimeMessage> NextAsync(Receiver receiver)
    {
        Until.True(() => !receiver.Taken.IsEmpty, "a message");
        using MemoryStream bytes = new(receiver.Dequeue()!.Octets);
        return await MimeMessage.LoadAsync(bytes, TestContext.Current.CancellationToken);
    }

    private async Task<string> LinkAsync(string person) =>
        PageIn((await Site.ApiAsync(HttpMethod.Post, $"{person}/login-link")).GetProperty("link").GetString());

    public sealed class Provider : IAsyncDisposable
    {
        internal ConsoleSite Site { get; } = new(settings =>
        {
            settings.Root["Outbound"]!["HostName"] = HostName;
            settings.Root["Discovery"] = new JsonObject { ["HostName"] = HostName };
        });

        public ValueTask DisposeAsync() => Site.DisposeAsync();
    }
}
