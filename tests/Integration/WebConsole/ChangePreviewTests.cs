using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.WebConsole;

[Trait("Group", "console")]
public sealed class ChangePreviewTests(ConsoleSite site) : IClassFixture<ConsoleSite>
{
    [Fact]
    public async Task The_console_names_references_before_it_renames_moves_or_removes()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        ConsoleTenant buyer = await site.AddTenantAsync();
        site.Node.Admin("alias", "add", $"payroll@{tenant.Domain}", tenant.User);
        await tenant.LoginOfAsync(Who.Admin);
        using Workplace workplace = new();
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        ConsoleBrowser host = await ConsoleBrowser.OfAsync(browser, tenant, Who.Host);

        await host.GoAsync(tenant.Fill("/domain/rename?domain={domain}"));
        await host.SubmitAsync("rename", ("name", "renamed.test"), ("alias", ""));
        await host.ExpectAsync($"Aliases: payroll@{tenant.Domain}.");
        Assert.Empty(await host.InspectAsync("Preview-rename"));
        await host.SubmitAsync("rename");
        await host.ExpectAsync("The domain was renamed.");
        Assert.Equal("0", site.Sql($"SELECT count(*) FROM domain WHERE name = '{tenant.Domain}'").Trim());

        await host.GoAsync("/domain/rename?domain=renamed.test");
        await host.SubmitAsync("move", ("tenant", buyer.Name));
        await host.ExpectAsync("Nothing has been changed yet.");
        await host.SubmitAsync("move");
        await host.ExpectAsync($"The domain belongs to {buyer.Name}.");

        await host.GoAsync("/user?address=alice@renamed.test");
        await host.Page.EvaluateExpressionAsync(
            "document.querySelector('[data-action=remove]').parentElement.showPopover()");
        await host.ExpectAsync("Aliases: payroll@renamed.test.");
        Assert.Empty(await host.InspectAsync("Preview-remove"));
        await host.SubmitAsync("remove");
        await host.ExpectAsync("was removed. Warning: Aliases: payroll@renamed.test.");
    }
}
