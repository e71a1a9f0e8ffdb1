using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.WebConsole;

/// <summary>Does a host administrator's daily tasks in Chromium, and counts the pages that each one loads.</summary>
[Trait("Group", "console")]
public sealed class ConsoleTaskTests(ConsoleSite site) : IClassFixture<ConsoleSite>
{
    private const int PageLoadsMax = 5;
    private const string Domain = "florist.example";
    private const string User = $"desk1@{Domain}";

    [Fact]
    [Trait("Tier", "drill")]
    public async Task Each_daily_task_takes_at_most_five_page_loads_from_the_overview()
    {
        using Workplace workplace = new();
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        ConsoleBrowser host = await ConsoleBrowser.OfAsync(browser, await site.AddTenantAsync(), Who.Host);
        await host.SetLookAsync(isNarrow: false, isDark: false);
        int loads = 0;
        host.Page.Response += (_, loaded) =>
        {
            // A part that htmx replaces counts as a page, and a redirect does not.
            if (loaded.Response is { Ok: true, Request.ResourceType: ResourceType.Document or ResourceType.Fetch })
            {
                Interlocked.Increment(ref loads);
            }
        };

        Func<ConsoleBrowser, Task>[] tasks = [AddCustomerAsync, AddTenUsersAsync, FindLostMessageAsync, ContainAsync];
        foreach (Func<ConsoleBrowser, Task> task in tasks)
        {
            await host.GoAsync("/overview");
            Volatile.Write(ref loads, 0);
            await task(host);
            TestContext.Current.TestOutputHelper?.WriteLine($"{task.Method.Name}: {loads} page loads");
            Assert.InRange(Volatile.Read(ref loads), 2, PageLoadsMax);
            Assert.Empty(await host.InspectAsync($"Task-{task.Method.Name}"));
        }
    }

    [Fact]
    public async Task A_whole_address_opens_its_user_although_it_is_part_of_another_address()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        site.Node.Admin("user", "add", $"m{tenant.User}");
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);

        Answer answer = await admin.GetAsync($"/search?find={tenant.User}");

        Assert.Matches(@"^/console/user\?\w+=alice", answer.Location);
    }

    [Fact]
    public async Task Menus_fit_a_laptop_screen_and_no_object_has_more_than_five_tabs()
    {
        using Workplace workplace = new();
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        ConsoleTenant tenant = await site.AddTenantAsync();
        ConsoleBrowser host = await ConsoleBrowser.OfAsync(browser, tenant, Who.Host);
        foreach (ConsoleBrowser window in new[] { host, await ConsoleBrowser.OfAsync(browser, tenant, Who.User) })
        {
            await window.SetLookAsync(isNarrow: false, isDark: false);
            Assert.Equal(0, await window.Page.EvaluateFunctionAsync<int>(
                "(menu = document.querySelector('.menu nav')) => menu.scrollHeight - menu.clientHeight"));
        }

        foreach (string page in new[] { "/user?address={user}", "/domain?domain={domain}", "/tenant?tenant={tenant}" })
        {
            await host.GoAsync(tenant.Fill(page));
            Assert.InRange((await host.Page.QuerySelectorAllAsync(".tabs a")).Length, 2, 5);
        }
    }

    [Fact]
    public async Task The_tenant_field_is_a_list_and_with_many_tenants_suggests_names()
    {
        using Workplace workplace = new();
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        ConsoleTenant tenant = await site.AddTenantAsync();
        ConsoleBrowser host = await ConsoleBrowser.OfAsync(browser, tenant, Who.Host);
        await host.GoAsync("/domains/new");
        Assert.Contains(tenant.Name, await host.TextAsync("select[name=tenant]"), StringComparison.Ordinal);
        for (int number = 0; number < 200; number++)
        {
            await site.ApiAsync(HttpMethod.Post, "tenants", new { name = $"Branch {number}" });
        }

        await host.GoAsync("/domains/new");
        string suggestion = $"datalist [value='{tenant.Name}']";
        Assert.Null(await host.Page.QuerySelectorAsync(suggestion));
        await host.Page.TypeAsync("input[name=tenant]", "tenant");

        Assert.NotNull(await host.Page.WaitForSelectorAsync(suggestion));
    }

    private async Task AddCustomerAsync(ConsoleBrowser host)
    {
        await host.FollowAsync("Add customer");
        await host.SubmitAsync("add", ("name", "Florist"), ("domain", Domain), ("administrator", $"it@{Domain}"));

        using ConsoleClient admin = await AcceptAsync(await host.TextAsync(".copy code"));
        Assert.Contains(Domain, (await admin.GetAsync("/domains")).Text, StringComparison.Ordinal);
    }

    private async Task AddTenUsersAsync(ConsoleBrowser host)
    {
        await host.FollowAsync("Add users");
        await host.SubmitAsync(
            "add", ("people", string.Join('\n', Enumerable.Range(1, 10).Select(n => $"Desk {n} <desk{n}@{Domain}>"))));

        string[] links = await host.Page.EvaluateExpressionAsync<string[]>(
            "[...document.querySelectorAll('td .copy code')].map(link => link.textContent)");
        Assert.Equal(10, links.Distinct().Count());
        using ConsoleClient user = await AcceptAsync(links[0]);
        Assert.Equal(0, Maildrop.Count(site.Node.Pop3, User, ConsoleTenant.Password));
    }

    private async Task FindLostMessageAsync(ConsoleBrowser host)
    {
        string content = """if address "from" "billing@supplier.example" { discard; }""";
        await site.ApiAsync(HttpMethod.Put, $"users/{User}/sieve/cleanup", new { content, activate = true });
        ConsoleMail.Deliver(site.Node, User, "billing@supplier.example");
        ConsoleMail.Deliver(site.Node, User);
        Until.True(
            () => site.ApiAsync("trace?event=removed").GetAwaiter().GetResult().GetProperty("items").EnumerateArray()
                .Any(),
            "the script has run");

        await host.FollowAsync("Message trace");
        await host.Page.TypeAsync("[name=from]", "supplier.example");
        await host.Page.TypeAsync("[name=to]", $"{User}\n");
        await host.Page.WaitForFunctionAsync("() => document.querySelectorAll('.message').length == 1");
        await host.Page.ClickAsync(".message summary");

        Assert.Matches($"(?s)Discarded for {User}.*cleanup", await host.TextAsync(".timeline"));
    }

    private async Task ContainAsync(ConsoleBrowser host)
    {
        using Dialogue intruder = Dialogue.Pop3(site.Node.Pop3, User, ConsoleTenant.Password);

        await Task.WhenAll(host.Page.WaitForNavigationAsync(), host.Page.TypeAsync("[name=find]", $"{User}\n"));
        await host.ConfirmAsync("contain");

        await host.ExpectAsync("The account is contained.");
        intruder.Expect("-ERR");
        intruder.ExpectEnd();
        ConsoleMail.Deliver(site.Node, User);
    }

    /// <summary>Chooses a password by an invitation link, in the invited person's own browser.</summary>
    private async Task<ConsoleClient> AcceptAsync(string link)
    {
        ConsoleClient client = new(site.Url);
        string page = $"/invitation{new Uri(link).Query}", password = Uri.EscapeDataString(ConsoleTenant.Password);
        await client.GetAsync(page);
        Assert.Equal(303, (await client.PostAsync(page, "accept", $"password={password}&repeated={password}")).Status);
        return client;
    }
}
