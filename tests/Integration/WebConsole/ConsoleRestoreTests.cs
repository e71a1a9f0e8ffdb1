using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.WebConsole;

[Trait("Group", "console")]
public sealed class ConsoleRestoreTests(ConsoleSite site) : IClassFixture<ConsoleSite>
{
    [Fact]
    public async Task A_restore_shows_the_removed_users_first_and_leaves_them_out_by_default()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        site.BackUp("nightly.db");
        await site.ApiAsync(HttpMethod.Delete, $"users/{tenant.Colleague}");
        await using IBrowser browser = await Chromium.StartAsync(site.Workplace);
        ConsoleBrowser host = await ConsoleBrowser.OfAsync(browser, tenant, Who.Host);
        await host.GoAsync("/restores");

        await host.SubmitAsync("preview", ("backup", "nightly.db"), ("kind", "tenant"), ("name", tenant.Name));

        await host.ExpectAsync($"user {tenant.Colleague}");
        Assert.Empty(await host.InspectAsync("restore-preview"));
        Assert.Equal(0, (await site.ApiAsync("restores")).GetProperty("items").GetArrayLength());
        await host.SubmitAsync("start");
        await host.ExpectAsync("Left removed");
        Assert.DoesNotContain(
            tenant.Colleague, site.Node.Admin("user", "list", tenant.Domain), StringComparison.Ordinal);
    }
}
