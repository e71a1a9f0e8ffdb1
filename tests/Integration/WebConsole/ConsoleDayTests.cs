using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.WebConsole;

[Trait("Group", "console")]
[Collection(nameof(Serial))]
public sealed class ConsoleDayTests
{
    [Fact]
    [Trait("Tier", "drill")]
    public async Task Each_role_gets_through_its_day_on_a_single_node()
    {
        await using ConsoleSite site = new();
        await using IBrowser browser = await Chromium.StartAsync(site.Workplace);
        ConsoleDay day = await ConsoleDay.BeginAsync(browser, await site.AddTenantAsync());

        await day.WorkAsync();

        Assert.DoesNotContain("The console page", site.Node.LogUpToNow(), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "drill")]
    public async Task On_three_nodes_the_day_goes_on_after_a_kill_and_a_drain_and_an_outage_changes_nothing()
    {
        await using ConsoleSite site = new(nodes: 3);
        await using IBrowser browser = await Chromium.StartAsync(site.Workplace);
        ConsoleTenant tenant = await site.AddTenantAsync();
        ConsoleDay day = await ConsoleDay.BeginAsync(browser, tenant);
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);

        // Everybody has logged in at the first node, which also made the token of the administrator's open form.
        site.Cluster.Kill(1);
        site.Cluster.WaitUntilBalanced(via: 2);
        admin.Url = ConsoleSite.UrlOf(site.Cluster[3]);
        Answer added = await admin.PostAsync("/aliases/new", "add", tenant.Fill("address=a@{domain}&targets={user}"));
        Assert.Equal("/console/aliases", added.Location);
        foreach (Who who in (Who[])[Who.Host, Who.Admin, Who.HelpDesk, Who.User])
        {
            day[who].Url = ConsoleSite.UrlOf(site.Cluster[who == Who.HelpDesk ? 3 : 2]);
        }

        ConsoleBrowser host = day[Who.Host];
        await host.GoAsync("/cluster");
        await host.ExpectAsync("2 of 3");
        await day.InspectAsync(host, "cluster");
        await day.WorkAsync();

        await host.GoAsync("/cluster");

        // The table refreshes itself until a dialog is open, so finding and clicking the button must be one step.
        await host.Page.EvaluateFunctionAsync(
            """
            name => [...document.querySelectorAll('tbody tr')].find(row => row.innerText.includes(name))
                .querySelector('[popovertarget]').click()
            """, NodeCluster.NameOf(3));
        await Task.WhenAll(host.Page.WaitForNavigationAsync(), host.Page.ClickAsync(":popover-open .primary"));
        await host.ExpectAsync($"{NodeCluster.NameOf(3)} is draining.");
        Assert.Equal(0, site.Cluster[3].WaitForExit());
        await host.ExpectAsync("1 of 3");

        admin.Url = site.Url;
        await ExpectOutageAsync(site, admin, tenant);
    }

    private static async Task ExpectOutageAsync(ConsoleSite site, ConsoleClient admin, ConsoleTenant tenant)
    {
        site.Cluster.Database.Stop();
        Answer[] answers = await Task.WhenAll(
            admin.GetAsync("/users"), admin.PostAsync(tenant.Fill("/user?address={user}"), "remove"));
        Assert.All(answers, answer => Assert.Equal(503, answer.Status));
        Assert.All(answers, answer => Assert.Contains("Nothing was changed", answer.Text, StringComparison.Ordinal));
        Assert.Equal(200, (await admin.GetAsync("/assets/console.css")).Status);

        site.Cluster.Database.Start();
        Until.True(
            () => admin.GetAsync(tenant.Fill("/user?address={user}")).GetAwaiter().GetResult().Status == 200,
            "the session works again, and the user is still there");
    }
}
