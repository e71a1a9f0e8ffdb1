using System.Text;
using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Integration.WebConsole;

[Trait("Group", "console")]
public sealed partial class ConsoleInputTests(ConsoleSite site) : IClassFixture<ConsoleSite>
{
    private const string Markup = ConsoleSite.Markup;

    [Fact]
    public async Task Names_subjects_and_remote_replies_that_contain_html_stay_text()
    {
        ConsoleTenant tenant = await site.AddTenantAsync(Markup);
        await ConsoleMail.QueueAsync(tenant, "html");
        await site.ApiAsync(HttpMethod.Post, $"users/{tenant.User}/app-passwords", new { name = Markup });
        await site.ApiAsync(
            HttpMethod.Put, $"users/{tenant.User}/reply", new { subject = Markup, text = "</textarea>" + Markup });
        using ConsoleClient host = await ConsoleClient.OfAsync(tenant, Who.Host);
        using ConsoleClient outsider = new(site.Url);
        List<Answer> answers = [await outsider.TryLogInAsync(Markup, "guess")];
        foreach (string page in (string[])
        [
            "/tenants?q=img", "/tenant?tenant={tenant}", "/tenant/limits?tenant={tenant}", "/usage?tenant={tenant}",
            "/domains?q={domain}", "/users?q={domain}",
            "/users?q={tenant}", "/user?address={tenant}", "/queue", "/queue/message?id={entry}", "/trace",
            "/user/app-passwords?address={user}", "/user/reply?address={user}",
        ])
        {
            answers.Add(await host.GetAsync(tenant.Fill(page)));
        }

        string heading = Markup.Replace("\"", "\"\"", StringComparison.Ordinal);
        answers.Add(await host.UploadAsync(
            "/users/import", "preview", Encoding.UTF8.GetBytes($"address,\"{heading}\"\na@{tenant.Domain},1\n")));

        // The next page shows a message with the tenant's name.
        await host.PostAsync(tenant.Fill("/tenant/limits?tenant={tenant}"), "resume");
        answers.Add(await host.GetAsync("/cluster"));

        Assert.All(answers, answer => Assert.Contains(Markup, answer.Text, StringComparison.Ordinal));
        Assert.All(answers, answer => Assert.DoesNotContain("<img/", answer.Html, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("/tenant/expiry?tenant={tenant}", "save", "trash", "4w", "28 days")]
    [InlineData("/tenant/archive?tenant={tenant}", "save", "archive", "{user}", "{user}")]
    [InlineData("/user?address={user}", "limits", "storage", "5000001+bytes", "5000001 bytes")]
    public async Task A_saved_value_is_shown_in_its_form_and_an_empty_field_removes_it(
        string page, string action, string field, string typed, string shown)
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);
        page = tenant.Fill(page);
        shown = $"value=\"{shown.Replace("{user}", tenant.User, StringComparison.Ordinal)}\"";

        await admin.PostAsync(page, action, tenant.Fill($"{field}={typed}"));
        Assert.Contains(shown, (await admin.GetAsync(page)).Text, StringComparison.Ordinal);

        await admin.PostAsync(page, action, $"{field}=");
        Assert.DoesNotContain(shown, (await admin.GetAsync(page)).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_token_of_another_login_and_a_missing_one_give_a_clear_page()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);
        using ConsoleClient user = await ConsoleClient.OfAsync(tenant, Who.User);
        foreach (string token in (string[])[user.Token, "", "damaged"])
        {
            admin.Token = token;
            Answer answer = await admin.PostAsync(tenant.Fill("/user?address={user}"), "remove");

            Assert.Equal(400, answer.Status);
            Assert.Contains("The form has expired", answer.Text, StringComparison.Ordinal);
        }

        Assert.Equal(200, (await user.GetAsync("/user")).Status);
    }

    [Theory]
    [InlineData("/nothing", 404)]
    [InlineData("/users?q=%00", 400)]
    [InlineData("/users?after=%F0%9F", 200)]
    [InlineData("/user", 404)]
    [InlineData("/user?address=@", 404)]
    [InlineData("/domain", 404)]
    [InlineData("/domains?q=%25_!", 200)]
    [InlineData("/queue?after=x", 422)]
    [InlineData("/queue?q=@", 200)]
    [InlineData("/queue/message?id=99999999999999999999", 404)]
    [InlineData("/trace?q=FFFFFFFFFFFFFFFFFF&hours=65535&event=x", 200)]
    [InlineData("/trace?q=%3C", 200)]
    [InlineData("/usage?month=May", 422)]
    public async Task A_damaged_address_gives_a_page_and_no_error_in_the_log(string page, int status)
    {
        using ConsoleClient host = await ConsoleClient.OfAsync(await site.AddTenantAsync(), Who.Host);

        Answer answer = await host.GetAsync(page);

        Assert.Equal(status, answer.Status);
        Assert.Contains("<h1>", answer.Html, StringComparison.Ordinal);
        Assert.DoesNotContain("The console page", site.Node.LogUpToNow(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("/users/new", "add", "address=no+address", "address", "no address")]
    [InlineData("/users/new", "add", "address={user}", "address", "{user}")]
    [InlineData("/users/new", "add", "address=a@unknown.test", "address", "a@unknown.test")]
    [InlineData("/aliases/new", "add", "address=a@{domain}&targets=nowhere", "targets", "nowhere")]
    [InlineData("/domains/new", "add", "domain=a..b", "domain", "a..b")]
    [InlineData("/domains/new", "add", "domain=a.test&tenant=Mistyped", "tenant", "Mistyped")]
    [InlineData("/tenants/new", "add", "name=N&storage=lots", "storage", "lots")]
    [InlineData("/tenants/new", "add", "name=N&storage=100", "storage", "100")]
    [InlineData("/tenant/limits?tenant={tenant}", "save", "storage=100&dmarc=junk", "storage", "100")]
    [InlineData("/tenant/expiry?tenant={tenant}", "save", "trash=30&junk=1+month", "junk", "1 month")]
    [InlineData("/tenant/archive?tenant={tenant}", "save", "archive=nowhere", "archive", "nowhere")]
    [InlineData("/user?address={user}", "limits", "storage=500", "storage", "500")]
    [InlineData("/user?address={user}", "limits", "warning=101", "warning", "101")]
    [InlineData("/user/forwarding?address={user}", "save", "targets=nowhere", "targets", "nowhere")]
    [InlineData("/user/reply?address={user}", "save", "text=x&first=2030-01-02&last=2030-01-01", "last", "2030-01-01")]
    public async Task An_error_appears_beside_its_field_and_the_input_is_kept(
        string page, string action, string form, string field, string typed)
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient host = await ConsoleClient.OfAsync(tenant, Who.Host);

        Answer answer = await host.PostAsync(tenant.Fill(page), action, tenant.Fill(form));

        Assert.InRange(answer.Status, 400, 499);
        string marked = Assert.Single(InvalidField().Matches(answer.Text)).Value;
        Assert.Contains($"name=\"{field}\"", marked, StringComparison.Ordinal);
        Assert.Contains(Uri.UnescapeDataString(tenant.Fill(typed)), marked, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Saving_limits_unchanged_keeps_their_exact_values()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        string path = $"quotas/mailboxes/{tenant.User}";
        await site.ApiAsync(HttpMethod.Patch, path, new { storage = "1000000001", retention = "45" });
        string before = (await site.ApiAsync(path)).ToString();
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);
        string page = tenant.Fill("/user?address={user}");
        using ConsoleClient host = await ConsoleClient.OfAsync(tenant, Who.Host);
        string form = string.Join('&', FilledField().Matches((await host.GetAsync(page)).Html)
            .Select(field => $"{field.Groups[2]}={Uri.EscapeDataString(field.Groups[1].Value)}"));

        Assert.Equal(303, (await host.PostAsync(page, "limits", form)).Status);
        Assert.Equal(303, (await admin.PostAsync(page, "limits")).Status);
        Assert.Equal(403, (await admin.PostAsync(page, "limits", "storage=none")).Status);
        Assert.Equal(before, (await site.ApiAsync(path)).ToString());
    }

    [Theory]
    [InlineData("/tenant/limits?tenant={tenant}", "quotas/tenants/{tenant}")]
    [InlineData("/domain/settings?domain={domain}", "quotas/domains/{domain}")]
    [InlineData("/user?address={user}", "quotas/mailboxes/{user}")]
    public async Task A_shorter_retention_time_is_saved_only_after_a_confirmation(string page, string path)
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient host = await ConsoleClient.OfAsync(tenant, Who.Host);
        (page, path) = (tenant.Fill(page), tenant.Fill(path));
        string before = (await site.ApiAsync(path)).ToString();

        Answer question = await host.PostAsync(page, "limits", "retention=30");

        Assert.Contains("once it is 30 days old", question.Text, StringComparison.Ordinal);
        Assert.Contains("name=\"shorten\"", question.Html, StringComparison.Ordinal);
        Assert.Equal(before, (await site.ApiAsync(path)).ToString());
        Assert.Equal(303, (await host.PostAsync(page, "limits", "retention=30&shorten=on")).Status);
        Assert.Equal(303, (await host.PostAsync(page, "limits", "retention=60")).Status);
        Assert.Equal(409, (await host.PostAsync(page, "limits", "retention=59")).Status);
        Assert.Equal(60, (await site.ApiAsync(path)).GetProperty("retention").GetProperty("value").GetInt32());
    }

    [Fact]
    public async Task Paging_shows_every_user_once()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        await site.ApiAsync(HttpMethod.Post, "imports", new
        {
            users = Enumerable.Range(0, 120)
                .Select(number => new { address = $"u{number}@{number % 3}.{tenant.Domain}" }),
            aliases = Array.Empty<object>(), tenant = tenant.Name,
        });
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);
        List<string> seen = [];
        for (string page = "/users?q=U"; page.Length > 0;)
        {
            string html = (await admin.GetAsync(page)).Text;
            seen.AddRange(UserLink().Matches(html).Select(link => link.Groups[1].Value));
            page = NextLink().Match(html).Groups[1].Value;
        }

        Assert.Equal((120, 120), (seen.Count, seen.Distinct().Count()));
    }

    [GeneratedRegex("""<(input|textarea)[^>]*aria-invalid="true"[^>]*>[^<]*(</textarea>)?\s*<p class="error""")]
    private static partial Regex InvalidField();

    [GeneratedRegex("""<input type="text" value="([^"]+)"[^>]* name="(\w+)"[^>]*>""")]
    private static partial Regex FilledField();

    [GeneratedRegex("""href="/console/user\?address=([^"]+)">""")]
    private static partial Regex UserLink();

    [GeneratedRegex("""rel="next" href="/console([^"]+)">""")]
    private static partial Regex NextLink();
}
