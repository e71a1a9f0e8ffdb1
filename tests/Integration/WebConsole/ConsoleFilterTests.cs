using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.WebConsole;

[Trait("Group", "sieve")]
public sealed class ConsoleFilterTests(ConsoleSite site) : IClassFixture<ConsoleSite>
{
    [Fact]
    public async Task A_user_edits_rules_and_scripts_and_the_script_of_the_webmail_stays_as_it_is()
    {
        const string Webmail = "# rule:[mine]\r\nkeep;\r\n";
        ConsoleTenant tenant = await site.AddTenantAsync();
        string scripts = $"users/{tenant.User}/sieve";
        await site.ApiAsync(HttpMethod.Put, $"{scripts}/roundcube", new { content = Webmail, activate = true });
        await using IBrowser browser = await Chromium.StartAsync(site.Workplace);
        ConsoleBrowser user = await ConsoleBrowser.OfAsync(browser, tenant, Who.User);

        await user.FollowAsync("Filters");
        foreach ((string name, string folder) in ((string, string)[])[(ConsoleSite.Markup, "Later"),
            ("Bills", "Bills")])
        {
            await user.FollowAsync("Add a rule");
            await user.SubmitAsync("save", ("name", name), ("field0", "subject"), ("value0", "invoice"));
            await user.ExpectAsync("Enter the name of a folder");
            await user.SubmitAsync("save", ("target", folder), ("read", "on"));
        }

        await user.ExpectAsync(ConsoleSite.Markup);
        await user.ExpectAsync("The script “roundcube” is active");
        await user.SubmitAsync("raise");
        await user.SubmitAsync("activate");
        Assert.Empty(await user.InspectAsync("filters-with-rules"));
        string message = site.Workplace.Write("bill.eml", "From: a@far.test\nSubject: Your invoice\n\ntext\n");
        Assert.Equal(
            "fileinto\tBills\tcreates the folder; flags \\Seen\n",
                site.Node.Admin("sieve", "test", tenant.User, message));

        await user.FollowAsync("roundcube");
        await user.SubmitAsync("save", ("name", "roundcube"), ("script", "discard;"));
        await user.ExpectAsync("Another program wrote the script with this name");
        await user.SubmitAsync("save", ("name", "own"), ("script", "keep;\n\nfileinto \"X\";\nstop;"));
        await user.ExpectAsync("Line 3: ");
        Assert.Equal("fileinto \"X\";", (await user.TextAsync(".lines .wrong")).Trim());
        Assert.Empty(await user.InspectAsync("filters-script-error"));
        await user.SubmitAsync("save", ("script", "keep;"));
        await user.FollowAsync("own");
        await user.SubmitAsync("save", ("script", "stop;"));
        await user.ExpectAsync("The script was saved.");

        Assert.StartsWith("stop;", await ContentAsync("own"), StringComparison.Ordinal);
        Assert.Equal(Webmail, await ContentAsync("roundcube"));

        async Task<string?> ContentAsync(string name) =>
            (await site.ApiAsync($"{scripts}/{name}")).GetProperty("content").GetString();
    }
}
