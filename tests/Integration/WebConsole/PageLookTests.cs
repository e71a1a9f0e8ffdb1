using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.WebConsole;

/// <summary>Opens every page in Chromium. MAILCLUSTER_SCREENSHOTS names a directory for the screenshots.</summary>
[Trait("Group", "console")]
public sealed class PageLookTests(ConsoleSite site) : IClassFixture<ConsoleSite>
{
    [Fact]
    [Trait("Tier", "drill")]
    public async Task Every_page_passes_axe_and_fits_the_screen_wide_narrow_and_dark()
    {
        ConsoleTenant tenant = await site.AddTenantAsync("Example Ltd", "example.test");
        await Showcase.FillAsync(tenant);
        foreach (Func<ConsoleTenant, Task>? prepare in PageTable.Selected.Select(row => row.Prepare).Distinct())
        {
            await (prepare?.Invoke(tenant) ?? Task.CompletedTask);
        }

        using Workplace workplace = new();
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        List<string> problems = [];
        foreach (IGrouping<Who, PageRow> rows in PageTable.Selected.Where(row => row.IsShown).GroupBy(ViewerOf))
        {
            ConsoleBrowser window = await ConsoleBrowser.OfAsync(browser, tenant, rows.Key);
            foreach (PageRow row in rows)
            {
                int status = await window.GoAsync(tenant.Fill(row.Url));
                await window.Page.WaitForFunctionAsync("() => !document.querySelector('[hx-trigger=load]')");
                problems.AddRange(status == 200 ? [] : [$"{row.Url}: status {status}"]);
                problems.AddRange(await window.InspectAsync($"{rows.Key}{row.Path.Replace('/', '-')}"));
            }
        }

        Assert.True(problems.Count == 0, string.Join('\n', problems));
    }

    [Fact]
    public async Task The_audit_finds_a_field_without_a_label_and_an_inline_script()
    {
        using Workplace workplace = new();
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        ConsoleBrowser window = await ConsoleBrowser.OpenAsync(browser, site.Url);
        await window.GoAsync("/login");

        bool isBlocked = await window.Page.EvaluateFunctionAsync<bool>("""
            () => new Promise(resolve => {
              document.addEventListener("securitypolicyviolation", () => resolve(true));
              const script = Object.assign(document.createElement("script"), { text: "window.ran = true" });
              document.querySelector("main").append(document.createElement("input"), script);
              if (window.ran) { resolve(false); }
            })
            """);

        Assert.True(isBlocked);
        Assert.Contains(await window.AuditAsync(), problem => problem.StartsWith("label:", StringComparison.Ordinal));
    }

    /// <summary>A page is shown to its usual visitor: a row without placeholders to the user, if allowed.</summary>
    private static Who ViewerOf(PageRow row) => row.Viewer ?? ((Who[])[Who.Anonymous, Who.User, Who.Admin, Who.Host])
        .First(who => row.Allowed.HasFlag(who) && (who != Who.User || !row.Url.Contains('{')));
}
