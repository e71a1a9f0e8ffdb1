using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using MailCluster.Integration.Support;
using MailCluster.Integration.WebConsole;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.Access.Webmail;

/// <summary>Opens the real Roundcube through the console, and tests the ticket and the session's password.</summary>
[Trait("Group", "browsers")]
public sealed class WebmailLoginTests(WebmailSite site) : IClassFixture<WebmailSite>
{
    private const string Verifier = "the verifier";
    private const string NewPassword = "a new and long password";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_invited_user_sends_mail_and_a_used_ticket_a_new_password_and_a_suspension_keep_the_user_out()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        string ann = $"ann@{tenant.Domain}";
        await site.Console.ApiAsync(HttpMethod.Put, $"tenants/{tenant.Name}/second-factor", new { required = true });
        string recipient = (await site.Console.AddTenantAsync()).User;
        string invited = site.Node.Admin("user", "add", ann, "--invite", "--name", "Ann Lee");
        using Workplace workplace = new();
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        ConsoleBrowser window = await ConsoleBrowser.OpenAsync(browser, site.ConsoleUrl);
        string ticketUrl = "";
        window.Page.Request += (_, sent) =>
            ticketUrl = sent.Request.Url.Contains("_ticket=", StringComparison.Ordinal) ? sent.Request.Url : ticketUrl;

        await window.GoAsync("/invitation?code=" + invited.Split("?code=")[1][..40]);
        await window.SubmitAsync("accept", ("password", ConsoleTenant.Password), ("repeated", ConsoleTenant.Password));
        await window.Page.GoToAsync(site.Address.ToString());
        await window.FollowAsync("Set up an app");
        string secret = SecondFactorTests.SecretOf(await window.TextAsync());
        await window.SubmitAsync("app", ("code", SecondFactorTests.CodeOf(secret)));
        string recovery = await window.TextAsync(".recovery-codes code");
        await window.FollowAsync("I have saved them");
        await WaitForInboxAsync(window);
        await new Roundcube(window.Page).SendAsync(recipient, "Hello from webmail", "text");
        await window.PhotographAsync("webmail-inbox");

        Assert.StartsWith(WebmailSite.Provider, await window.Page.GetTitleAsync(), StringComparison.Ordinal);
        Assert.NotNull(await window.Page.QuerySelectorAsync("#toolbar-menu a.junk"));
        Assert.NotNull(await window.Page.QuerySelectorAsync("#toolbar-menu a.archive"));
        await window.Page.WaitForFunctionAsync("() => document.querySelector('#logo[src*=mailcluster]').naturalWidth");
        Until.True(
            () => AskImap(recipient, ConsoleTenant.Password, "STATUS INBOX (MESSAGES)")
                .Contains("(MESSAGES 1)", StringComparison.Ordinal),
            "the message is delivered");

        ConsoleBrowser other = await ConsoleBrowser.OpenAsync(browser, site.ConsoleUrl);
        await other.Page.GoToAsync(ticketUrl);
        await other.Page.WaitForFunctionAsync("() => document.body.innerText.includes('This login was used')");
        await other.PhotographAsync("webmail-used-ticket");

        site.Node.Admin("user", "passwd", ann, "--password", NewPassword);
        await window.Page.ReloadAsync();
        await window.ExpectAsync("Your inbox opens after the login");
        Assert.Empty(await window.InspectAsync("webmail-login"));
        await window.SubmitAsync("login", ("name", ann), ("password", NewPassword));
        await window.SubmitAsync("code", ("code", recovery));
        await WaitForInboxAsync(window);

        site.Node.Admin("user", "suspend", ann);
        await window.Page.GoToAsync($"{site.Address}?_task=addressbook");
        await window.SubmitAsync("login", ("name", ann), ("password", NewPassword));
        await window.ExpectAsync("The name or the password is wrong");
    }

    [Fact]
    public async Task A_temporary_password_leads_to_the_wanted_page_in_the_browsers_zone_and_a_logout_ends_both_sides()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        string ann = $"ann@{tenant.Domain}";
        site.Node.Admin("user", "add", ann, "--must-change", "--password", ConsoleTenant.Password);
        using Workplace workplace = new();
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        ConsoleBrowser window = await ConsoleBrowser.OpenAsync(browser, site.ConsoleUrl);
        await window.Page.EmulateTimezoneAsync("Asia/Tokyo");

        await window.Page.GoToAsync($"{site.Address}?_task=addressbook");
        await window.SubmitAsync("login", ("name", ann), ("password", ConsoleTenant.Password));
        await window.SubmitAsync("change", ("password", NewPassword), ("repeated", NewPassword));
        await WebmailSite.WaitForTaskAsync(window, "addressbook");
        await window.Page.GoToAsync($"{site.Address}?_task=settings&_action=plugin.password");
        Assert.Equal($"{site.ConsoleUrl}/account/password", window.Page.Url);
        await window.GoAsync("/webmail");
        await WaitForInboxAsync(window);
        Assert.Contains("Asia/Tokyo", SessionsOfRoundcube(), StringComparison.Ordinal);
        await Task.WhenAll(window.Page.WaitForNavigationAsync(), window.Page.ClickAsync("#taskmenu a.logout"));

        await window.ExpectAsync("Your inbox opens after the login");
        await window.GoAsync("/user");
        Assert.StartsWith($"{site.ConsoleUrl}/login", window.Page.Url, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_visitor_of_webmail_reaches_the_inbox_with_a_passkey()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        using Workplace workplace = new();
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        ConsoleBrowser window = await ConsoleBrowser.OpenAsync(browser, site.ConsoleUrl);
        await SecondFactorTests.AddAuthenticatorAsync(window);
        await window.LogInAsync(tenant.User);
        await window.GoAsync("/account/second-factor");
        await window.SubmitAsync("passkey", ("name", "Laptop"));
        await window.FollowAsync("I have saved them");
        await window.GoAsync("/logout");
        await window.SubmitAsync("logout");

        await window.Page.GoToAsync(site.Address.ToString());
        await window.SubmitAsync("login", ("name", tenant.User), ("password", ConsoleTenant.Password));
        await window.ExpectAsync("Confirm that it is you");
        await window.SubmitAsync("passkey");

        await WaitForInboxAsync(window);
        Assert.Equal(tenant.User, await window.TextAsync(".username"));
    }

    [Fact]
    public async Task A_ticket_needs_its_verifier_works_once_and_expires()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        using ConsoleClient console = await ConsoleClient.OfAsync(tenant, Who.User);
        string ticket = await TicketAsync(console);

        Assert.Equal(401, (await CallAsync("ticket", ("ticket", ticket), ("verifier", "another one"))).Status);
        Assert.Equal(400, (await CallAsync("ticket", ("ticket", ticket))).Status);
        Assert.Equal(401, (await CallAsync("ticket", ("ticket", "-"), ("verifier", Verifier))).Status);
        Assert.Equal(200, (await CallAsync("ticket", ("ticket", ticket), ("verifier", Verifier))).Status);
        Assert.Equal(401, (await CallAsync("ticket", ("ticket", ticket), ("verifier", Verifier))).Status);

        ticket = await TicketAsync(console);
        site.Console.Sql("UPDATE web_session SET webmail_ticket_expires = webmail_ticket_expires - 60000");
        Assert.Equal(401, (await CallAsync("ticket", ("ticket", ticket), ("verifier", Verifier))).Status);
    }

    [Fact]
    public async Task The_password_of_a_session_opens_only_its_users_mail_and_is_a_way_in_but_no_device()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        using ConsoleClient console = await ConsoleClient.OfAsync(tenant, Who.User);
        string password = await PasswordAsync(console);

        Assert.True(OpensImap(tenant.User, password));
        Assert.False(OpensImap(tenant.Colleague, password));
        Assert.Equal(HttpStatusCode.Forbidden, await StatusOfAsync("GET", "/.well-known/jmap", tenant.User, password));
        Assert.Equal(HttpStatusCode.MultiStatus, await StatusOfAsync("PROPFIND", "/dav/", tenant.User, password));
        using ConsoleClient other = new(site.Console.Url);
        Assert.Equal(422, (await other.TryLogInAsync(tenant.User, password)).Status);
        Assert.Equal(["webmail"], await WaysInAsync(tenant.User));
        Assert.Equal("", site.Console.Sql("SELECT app_passwords FROM account WHERE app_passwords IS NOT NULL"));
    }

    [Fact]
    public async Task A_session_of_single_sign_on_opens_the_mail_although_the_tenant_allows_no_password()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        using ConsoleClient console = await ConsoleClient.OfAsync(tenant, Who.User);
        string id = site.Console.Sql($"SELECT id FROM tenant WHERE name = '{tenant.Name}'");
        site.Console.Sql($"""
            INSERT INTO login_provider (tenant, issuer, client_id, subject_claim, is_required)
            VALUES ({id}, 'https://login.invalid', 'console', 'sub', 1);
            UPDATE account SET provider_subject = 'alice' WHERE tenant = {id} AND folded = 'alice';
            UPDATE web_session SET provider_subject = 'alice'
            WHERE login IN (SELECT id FROM account WHERE tenant = {id})
            """);

        // Any change makes the node read the user again.
        site.Node.Admin("user", "switches", tenant.User, "--pop3", "off");

        Assert.False(OpensImap(tenant.User, ConsoleTenant.Password));
        Assert.True(OpensImap(tenant.User, await PasswordAsync(console)));
    }

    [Theory]
    [InlineData("logout")]
    [InlineData("idle")]
    [InlineData("lifetime")]
    [InlineData("end-sessions")]
    [InlineData("password")]
    [InlineData("second factor")]
    [InlineData("suspension")]
    public async Task The_password_of_a_session_ends_with_the_console_session(string cause)
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        using ConsoleClient console = await ConsoleClient.OfAsync(tenant, Who.User);
        string password = await PasswordAsync(console);
        Assert.True(OpensImap(tenant.User, password));

        _ = cause switch
        {
            "logout" => (await console.PostAsync("/logout", "logout")).Location,
            "idle" => site.Console.Sql("UPDATE web_session SET seen = seen - 3600000"),
            "lifetime" => site.Console.Sql("UPDATE web_session SET created = created - 12 * 3600000"),
            "end-sessions" => site.Node.Admin("user", "end-sessions", tenant.User),
            "password" => site.Node.Admin("user", "passwd", tenant.User, "--password", NewPassword),
            "second factor" => site.Node.Admin("second-factor", "require", tenant.Name),
            _ => site.Node.Admin("user", "suspend", tenant.User),
        };

        Assert.False(OpensImap(tenant.User, password));
        Assert.Empty(await WaysInAsync(tenant.User));
    }

    [Fact]
    public async Task There_is_no_ticket_before_the_second_step_or_while_imap_is_turned_off()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        using ConsoleClient console = await ConsoleClient.OfAsync(tenant, Who.User);
        string password = await PasswordAsync(console);

        site.Node.Admin("user", "switches", tenant.User, "--imap", "off");
        Answer refused = await console.GetAsync(PageWithChallenge);
        Assert.Equal(403, refused.Status);
        Assert.Contains("turned off", refused.Text, StringComparison.Ordinal);
        Assert.False(OpensImap(tenant.User, password));

        site.Node.Admin("second-factor", "require", tenant.Name);
        Assert.StartsWith(
            "/console/login/second-step", (await console.GetAsync(PageWithChallenge)).Location,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_administrator_with_the_name_and_password_of_a_user_reaches_that_mailbox()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        site.Node.Admin("admin", "add", tenant.User, "--tenant", tenant.Name, "--password", ConsoleTenant.Password);
        using ConsoleClient console = new(site.Console.Url);
        await console.LogInAsync(tenant.User);

        string login = (await console.GetAsync(PageWithChallenge)).Location["/console".Length..];
        Assert.Contains("as an administrator", (await console.GetAsync(login)).Text, StringComparison.Ordinal);
        await console.PostAsync(
            login, "login", $"name={tenant.User}&password={Uri.EscapeDataString(ConsoleTenant.Password)}");

        Assert.True(OpensImap(tenant.User, await PasswordAsync(console)));
    }

    private static string PageWithChallenge =>
        $"/webmail?challenge={Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(Verifier)))}";

    private static Task WaitForInboxAsync(ConsoleBrowser window) => WebmailSite.WaitForTaskAsync(window, "mail");

    private string SessionsOfRoundcube() => string.Concat(site.Sql("SELECT vars FROM session").Split('\n')
        .Select(line => Encoding.UTF8.GetString(Convert.FromBase64String(line))));

    private async Task<string> TicketAsync(ConsoleClient console)
    {
        string location = (await console.GetAsync(PageWithChallenge)).Location;
        Assert.StartsWith($"{site.Address}?_ticket=", location, StringComparison.Ordinal);
        return location.Split('=')[1];
    }

    private async Task<string> PasswordAsync(ConsoleClient console)
    {
        var answer = await CallAsync("ticket", ("ticket", await TicketAsync(console)), ("verifier", Verifier));
        return JsonElement.Parse(answer.Body).GetProperty("password").GetString()!;
    }

    private async Task<(int Status, string Body)> CallAsync(string route, params (string Name, string Value)[] form)
    {
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        using FormUrlEncodedContent content = new(form.ToDictionary(field => field.Name, field => field.Value));
        using HttpResponseMessage response =
            await http.PostAsync(new Uri($"{site.Console.Url}/api/webmail/{route}"), content, Cancel);
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync(Cancel));
    }

    private async Task<HttpStatusCode> StatusOfAsync(string method, string path, string user, string password)
    {
        using HttpClient http = new(new SocketsHttpHandler { UseProxy = false });
        http.DefaultRequestHeaders.Add("X-Forwarded-For", "192.0.2.1");
        http.DefaultRequestHeaders.Add("X-Forwarded-Proto", "https");
        http.DefaultRequestHeaders.Authorization =
            new("Basic", Convert.ToBase64String(Encoding.UTF8.GetBytes($"{user}:{password}")));
        using HttpRequestMessage request = new(new(method), new Uri(new(site.Console.Url), path));
        request.Headers.Add("Depth", "0");
        using HttpResponseMessage response = await http.SendAsync(request, Cancel);
        return response.StatusCode;
    }

    private async Task<string[]> WaysInAsync(string user)
    {
        JsonElement page = await site.Console.ApiAsync($"users/{user}/ways-in");
        return [.. page.GetProperty("items").EnumerateArray().Select(way => way.GetProperty("kind").GetString()!)];
    }

    /// <summary>The node checks a login again before its first command.</summary>
    private bool OpensImap(string user, string password) =>
        AskImap(user, password, "NOOP").StartsWith("b OK", StringComparison.Ordinal);

    /// <summary>Returns the first line of the answer, or the refusal of the login.</summary>
    private string AskImap(string user, string password, string command)
    {
        using Dialogue imap = Dialogue.Connect(site.Node.Endpoint("imaps"), tls: true);
        imap.SendLine($"a LOGIN {user} \"{password}\"");
        string login = Enumerable.Range(0, 10).Select(_ => imap.ReadLine()).First(line => line[0] == 'a');
        if (!login.StartsWith("a OK", StringComparison.Ordinal))
        {
            return login;
        }

        imap.SendLine($"b {command}");
        return imap.ReadLine();
    }
}
