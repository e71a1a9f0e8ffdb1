using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.WebConsole;

[Trait("Group", "console")]
public sealed class ConsoleSessionTests(ConsoleSite site) : IClassFixture<ConsoleSite>
{
    [Theory]
    [InlineData("password")]
    [InlineData("suspension")]
    [InlineData("tenant")]
    [InlineData("removal")]
    public async Task A_session_ends_for_good_when_its_user_changes(string change)
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient user = await ConsoleClient.OfAsync(tenant, Who.User);
        Assert.Equal(200, (await user.GetAsync("/user")).Status);

        foreach (bool suspended in (bool[])[true, false])
        {
            await (change switch
            {
                "password" => site.ApiAsync(
                    HttpMethod.Put, $"users/{tenant.User}/password", new { password = "other" }),
                "suspension" => site.ApiAsync(HttpMethod.Put, $"users/{tenant.User}/suspension", new { suspended }),
                "tenant" => site.ApiAsync(HttpMethod.Patch, $"tenants/{tenant.Name}", new { suspended }),
                _ when suspended => site.ApiAsync(HttpMethod.Delete, $"users/{tenant.User}"),
                _ => site.ApiAsync(HttpMethod.Post, $"users/{tenant.User}/restore"),
            });
        }

        Assert.True((await user.GetAsync("/user")).IsSentToLogin);
    }

    [Fact]
    public async Task A_copied_cookie_is_worthless_after_the_logout()
    {
        using ConsoleClient admin = await ConsoleClient.OfAsync(await site.AddTenantAsync(), Who.Admin);
        using ConsoleClient copy = new(site.Url);
        foreach (System.Net.Cookie cookie in admin.Cookies.GetAllCookies())
        {
            Assert.True(cookie.HttpOnly);
            copy.Cookies.Add(new System.Net.Cookie(cookie.Name, cookie.Value, cookie.Path, cookie.Domain));
        }

        Assert.Equal(200, (await copy.GetAsync("/users")).Status);
        await admin.PostAsync("/logout", "logout");

        Assert.True((await copy.GetAsync("/users")).IsSentToLogin);
    }

    [Fact]
    public async Task A_new_role_and_the_removal_of_an_administrator_apply_to_the_next_request()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);
        Assert.Equal(200, (await admin.GetAsync("/users/new")).Status);

        site.Sql($"UPDATE administrator SET role = 2 WHERE name = 'admin@{tenant.Domain}'");
        Assert.Equal(403, (await admin.GetAsync("/users/new")).Status);
        await site.ApiAsync(HttpMethod.Delete, $"administrators/admin@{tenant.Domain}");
        Assert.True((await admin.GetAsync("/users")).IsSentToLogin);
    }

    [Fact]
    public async Task Changing_the_password_needs_the_current_one_and_logs_out_only_the_other_browsers()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient here = await ConsoleClient.OfAsync(tenant, Who.User);
        using ConsoleClient elsewhere = await ConsoleClient.OfAsync(tenant, Who.User);
        const string New = "&password=another+one&repeated=another+one";

        Answer wrong = await here.PostAsync("/account/password", "change", "current=guess" + New);
        Assert.Equal(422, wrong.Status);
        Assert.DoesNotContain("another one", wrong.Text, StringComparison.Ordinal);
        Assert.Equal(200, (await elsewhere.GetAsync("/user")).Status);

        await here.PostAsync("/account/password", "change", tenant.Fill("current={password}") + New);
        Assert.Equal(200, (await here.GetAsync("/user")).Status);
        Assert.True((await elsewhere.GetAsync("/user")).IsSentToLogin);
    }

    [Theory]
    [InlineData("seen = seen - 3601000")]
    [InlineData("created = created - 43201000")]
    public async Task A_form_of_an_expired_session_changes_nothing_and_says_so(string ageing)
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);
        site.Sql($"UPDATE web_session SET {ageing}");

        Answer answer = await admin.PostAsync(tenant.Fill("/user?address={user}"), "remove");

        Assert.True(answer.IsSentToLogin);
        string login = answer.Location["/console".Length..];
        Assert.Contains("nothing was changed", (await admin.GetAsync(login)).Text, StringComparison.Ordinal);
        Answer back = await admin.TryLogInAsync(await tenant.LoginOfAsync(Who.Admin), ConsoleTenant.Password, login);
        Assert.Equal($"/console/user?address={tenant.User}", back.Location);
        Assert.Equal(200, (await admin.GetAsync(back.Location["/console".Length..])).Status);
    }

    [Theory]
    [InlineData("https://elsewhere.test/console/")]
    [InlineData("//elsewhere.test")]
    [InlineData("/console/..//elsewhere.test")]
    [InlineData("/console/\r\nSet-Cookie: a=b")]
    public async Task A_login_leads_only_to_pages_of_the_console(string next)
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient client = new(site.Url);

        Answer answer = await client.TryLogInAsync(
            tenant.User, ConsoleTenant.Password, $"/login?next={Uri.EscapeDataString(next)}");

        Assert.Equal("/console/", answer.Location);
    }

    [Fact]
    public async Task Failed_logins_in_the_console_and_by_pop3_count_against_one_limit()
    {
        await using ConsoleSite own = new(settings => settings.Root["Accounts"]!["MaxLogonFailuresPerUser"] = 4);
        ConsoleTenant tenant = await own.AddTenantAsync();
        using ConsoleClient client = new(own.Url);
        for (int attempt = 0; attempt < 2; attempt++)
        {
            Assert.Equal(422, (await client.TryLogInAsync(tenant.User, "guess")).Status);
            Assert.StartsWith("-ERR", LogInByPop3("guess"), StringComparison.Ordinal);
        }

        Answer refused = await client.TryLogInAsync(tenant.User, ConsoleTenant.Password);

        Assert.Equal(429, refused.Status);
        Assert.Contains("Too many failed logins", refused.Text, StringComparison.Ordinal);
        Assert.StartsWith("-ERR", LogInByPop3(ConsoleTenant.Password), StringComparison.Ordinal);
        Assert.Contains("console: wrong", (await own.ApiAsync("trace")).ToString(), StringComparison.Ordinal);

        string LogInByPop3(string password)
        {
            using Dialogue pop3 = Dialogue.Connect(own.Node.Pop3);
            pop3.Expect("+OK");
            pop3.Ask($"USER {tenant.User}", "+OK");
            return pop3.Ask($"PASS {password}");
        }
    }

    [Fact]
    public async Task The_console_is_loaded_at_its_first_request_and_shows_the_providers_name_and_logo()
    {
        const string Logo = "<svg xmlns=\"http://www.w3.org/2000/svg\"><circle r=\"9\"/></svg>";
        await using ConsoleSite own = new(settings =>
        {
            settings.HasOwnProcess = true;
            settings.Root["Console"] = new System.Text.Json.Nodes.JsonObject
            {
                ["ProviderName"] = "Post & Co", ["LogoFile"] = settings.Workplace.Write("logo.svg", Logo),
            };
        });
        await own.AddTenantAsync();
        Assert.DoesNotMatch(@"MailCluster\.Web\.dll|Components|Antiforgery", own.Node.MappedFiles());
        using ConsoleClient client = new(own.Url);

        Answer page = await client.GetAsync("/login");

        Assert.Contains("MailCluster.Web.dll", own.Node.MappedFiles(), StringComparison.Ordinal);
        Assert.Contains("<title>Log in · Post & Co</title>", page.Text, StringComparison.Ordinal);
        Assert.Equal(Logo, (await client.GetAsync("/assets/logo")).Html);
        Assert.StartsWith("default-src 'none';", page.Headers["Content-Security-Policy"], StringComparison.Ordinal);
        Assert.DoesNotContain("unsafe", page.Headers["Content-Security-Policy"], StringComparison.Ordinal);
        Assert.Contains("no-store", page.Headers["Cache-Control"], StringComparison.Ordinal);
    }
}
