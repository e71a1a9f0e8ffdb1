using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.WebConsole;

[Trait("Group", "console")]
public sealed class ConsoleOnboardingTests(ConsoleSite site) : IClassFixture<ConsoleSite>
{
    private const string Chosen = "password=words+of+my+own&repeated=words+of+my+own";

    [Fact]
    public async Task A_temporary_password_opens_only_the_page_that_replaces_it()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient user = await ConsoleClient.OfAsync(tenant, Who.User);

        // Without a temporary password, this form changes nothing: the login below still works.
        await user.PostAsync("/login/new-password", "change", Chosen);
        await site.ApiAsync(
            HttpMethod.Post, "user-changes", new { users = new[] { tenant.User }, action = "require-change" });
        Assert.True((await user.GetAsync("/user")).IsSentToLogin);
        await user.LogInAsync(tenant.User);

        Answer[] answers =
        [
            await user.GetAsync("/user"), await user.GetAsync("/account/second-factor"),
            await user.PostAsync("/user/app-passwords", "add", "name=Phone"),
        ];
        Assert.All(answers, answer => Assert.Equal("/console/login/new-password", answer.Location.Split('?')[0]));
        Assert.Equal(422, (await user.PostAsync("/login/new-password", "change", "password=1&repeated=1")).Status);
        await user.PostAsync("/login/new-password", "change", Chosen);
        Assert.Equal(200, (await user.GetAsync("/user")).Status);
    }

    [Fact]
    public async Task Selected_users_get_links_and_an_invited_user_sets_up_a_rule_and_a_reply()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        await site.ApiAsync(HttpMethod.Put, $"users/{tenant.User}/name", new { name = ConsoleSite.Markup });
        await using IBrowser browser = await Chromium.StartAsync(site.Workplace);
        ConsoleBrowser window = await ConsoleBrowser.OfAsync(browser, tenant, Who.Admin);

        await window.GoAsync("/users?sort=name");
        await window.ExpectAsync(ConsoleSite.Markup);
        await window.Page.ClickAsync("#all");
        await window.SubmitAsync("review", ("action", "invitation"));
        Assert.Empty(await window.InspectAsync("users-review"));
        await window.SubmitAsync("apply");
        Assert.Empty(await window.InspectAsync("users-access"));
        string link = await window.TextAsync(".copy code");
        string file = site.Workplace.File("access.csv");
        await window.Page.Client.SendAsync(
            "Page.setDownloadBehavior", new { behavior = "allow", downloadPath = Path.GetDirectoryName(file) });
        await window.Page.ClickAsync("[download]");
        Until.True(
            () => File.Exists(file) && File.ReadAllText(file).Contains(link, StringComparison.Ordinal),
            "the download has the link");

        string page = link.Replace(site.Url, "", StringComparison.Ordinal);
        using ConsoleClient scanner = new(site.Url);
        Assert.Equal(200, (await scanner.GetAsync(page)).Status);
        await window.GoAsync(page);
        await window.SubmitAsync("accept", ("password", "words of my own"), ("repeated", "words of my own"));
        await window.ExpectAsync("Set up a mail client");
        Assert.Equal(404, (await scanner.PostAsync(page, "accept", Chosen)).Status);

        await window.GoAsync("/user/filters/rule");
        foreach (int list in (int[])[1, 1, 1, 1, 2])
        {
            await window.Page.ClickAsync($"fieldset:nth-of-type({list}) [data-add-row]");
        }

        await window.Page.ClickAsync("[data-remove-row]");
        await window.SubmitAsync(
            "save", ("name", "Many"), ("value1", "a"), ("value2", "b"), ("value3", "c"), ("value4", "d"),
            ("folder", "Archive"), ("then1", "copy"));
        await window.ExpectAsync("Enter a mail address.");
        await window.PhotographAsync("rule-rows");
        await window.SubmitAsync("save", ("target1", tenant.Colleague));
        await window.ExpectAsync("“c” and Sender contains “d”");
        await window.ExpectAsync($"Move to Archive. Send a copy to {tenant.Colleague}.");

        await window.Page.EmulateTimezoneAsync("Asia/Tokyo");
        await window.GoAsync("/user/reply");
        await window.SubmitAsync("save", ("text", "Back soon."), ("last", "2099-01-04"));
        await window.SubmitAsync("remove");
        await window.SubmitAsync("save");
        Assert.Equal(
            new DateTimeOffset(2099, 1, 5, 0, 0, 0, TimeSpan.FromHours(9)),
            (await site.ApiAsync($"users/{tenant.User}/reply")).GetProperty("until").GetDateTimeOffset());

        await site.ApiAsync(
            HttpMethod.Post, "user-changes", new { users = new[] { tenant.User }, action = "require-change" });
        await window.LogInAsync(tenant.User, "words of my own");
        await window.ExpectAsync("Choose a new password");
        Assert.Empty(await window.InspectAsync("new-password"));
    }
}
