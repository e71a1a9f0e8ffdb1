using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.WebConsole;

[Trait("Group", "console")]
public sealed class ConsoleSharingTests(ConsoleSite site) : IClassFixture<ConsoleSite>
{
    [Fact]
    public async Task A_user_shares_a_folder_and_a_calendar_and_takes_the_folder_back()
    {
        (ConsoleTenant tenant, ConsoleTenant other) = (await site.AddTenantAsync(), await site.AddTenantAsync());
        await site.ApiAsync(
            HttpMethod.Post, $"users/{tenant.User}/collections/calendars",
            new { displayName = ConsoleSite.Markup, name = "work" });
        await using IBrowser browser = await Chromium.StartAsync(site.Workplace);
        ConsoleBrowser user = await ConsoleBrowser.OfAsync(browser, tenant, Who.User);

        await user.FollowAsync("Sharing");
        Assert.DoesNotContain(other.User, await user.TextAsync("select[name=grantee]"), StringComparison.Ordinal);
        site.Node.Admin("tenant", "address-book", tenant.Name, "off");
        await user.FollowAsync("Sharing");
        site.Node.Admin("tenant", "address-book", tenant.Name, "on");

        // Without the address book, the page has a text field instead of the list.
        await user.SubmitAsync("folder", ("name", "Sent"), ("grantee", other.User));
        await user.ExpectAsync($"The tenant has no user or group {other.User}");
        Assert.Empty(await user.InspectAsync("sharing-refused"));
        await user.SubmitAsync("folder", ("grantee", tenant.Colleague), ("level", "write"));
        await user.SubmitAsync(
            "collection", ("collection", "calendars/work"), ("grantee", "anyone"), ("level", "busy"));
        await user.ExpectAsync(ConsoleSite.Markup);
        Assert.Empty(await user.InspectAsync("sharing-of-a-user"));
        Assert.Equal($"{tenant.User}\tfolder\tSent\twrite\t-\n{tenant.User}\tcalendar\twork\tbusy\t-\n", Received());

        await user.ConfirmAsync("remove");
        await user.ExpectAsync("The share has ended.");
        Assert.Equal($"{tenant.User}\tcalendar\twork\tbusy\t-\n", Received());

        string Received() => site.Node.Admin("share", "list", tenant.Colleague, "--received");
    }

    [Fact]
    public async Task A_large_tenant_gets_suggestions_and_rights_appear_in_words()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        for (int number = 100; number <= 300; number++)
        {
            await site.ApiAsync(
                HttpMethod.Post, tenant.Fill("tenants/{tenant}/groups"), new { name = $"Shop{number}" });
        }

        site.Node.Admin("share", "add", tenant.User, "$Shop100", "--folder", "INBOX", "--rights", "lrs");
        await using IBrowser browser = await Chromium.StartAsync(site.Workplace);
        ConsoleBrowser user = await ConsoleBrowser.OfAsync(browser, tenant, Who.User);

        await user.FollowAsync("Sharing");
        await user.ExpectAsync("Shop100 (group)");
        await user.ExpectAsync("Read, mark as read");
        await user.Page.TypeAsync("input[list]", "shop300");
        await user.Page.WaitForSelectorAsync("datalist option[value='$Shop300']");
        Assert.Empty(await user.InspectAsync("sharing-in-a-large-tenant"));

        site.Node.Admin("user", "switches", tenant.User, "--sharing", "off");
        await user.FollowAsync("Sharing");
        await user.ExpectAsync("has turned sharing off");
        await user.PhotographAsync("sharing-turned-off");
    }

    [Fact]
    public async Task The_host_adds_a_group_whose_members_keep_their_share_when_it_is_renamed()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        await using IBrowser browser = await Chromium.StartAsync(site.Workplace);
        ConsoleBrowser host = await ConsoleBrowser.OfAsync(browser, tenant, Who.Host);

        await host.FollowAsync("Users");
        await host.FollowAsync("Groups");
        await host.ExpectAsync("Show groups");
        await host.GoAsync(tenant.Fill("/groups?tenant={tenant}"));
        Assert.Empty(await host.InspectAsync("groups-of-the-host"));
        await host.SubmitAsync("add", ("name", "sales"), ("members", tenant.Colleague));
        site.Node.Admin("share", "add", tenant.User, "$sales", "--folder", "INBOX");
        await host.SubmitAsync("save", ("name", "trade"));
        await host.ExpectAsync("enter $trade");

        Assert.Equal("folder\tINBOX\t$trade\tread\n", site.Node.Admin("share", "list", tenant.User));
        Assert.NotEmpty(site.Node.Admin("share", "list", tenant.Colleague, "--received"));
        await host.ConfirmAsync("leave");
        Assert.Empty(site.Node.Admin("share", "list", tenant.Colleague, "--received"));
    }

    [Fact]
    [Trait("Tier", "drill")]
    public async Task An_administrator_converts_a_user_and_the_new_member_finds_the_login_name()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        await using IBrowser browser = await Chromium.StartAsync(site.Workplace);
        ConsoleBrowser admin = await ConsoleBrowser.OfAsync(browser, tenant, Who.Admin);

        await admin.GoAsync($"/user?address={tenant.Colleague}");
        await admin.FollowAsync("Shared mailbox");
        Assert.Empty(await admin.InspectAsync("members-of-a-personal-mailbox"));
        await admin.ConfirmAsync("convert");
        await admin.SubmitAsync("member", ("member", tenant.User));
        await admin.ExpectAsync("Read, write and send");
        await admin.GoAsync($"/user/password?address={tenant.Colleague}");
        await admin.ExpectAsync("A shared mailbox has no password");
        Assert.Empty(await admin.InspectAsync("password-of-a-shared-mailbox"));
        await admin.GoAsync($"/user?address={tenant.Colleague}");
        Assert.Empty(await admin.InspectAsync("summary-of-a-shared-mailbox"));
        await admin.FollowAsync("Users");
        await admin.ExpectAsync("Shared mailbox");
        Assert.Empty(await admin.InspectAsync("users-with-a-shared-mailbox"));

        ConsoleBrowser user = await ConsoleBrowser.OfAsync(browser, tenant, Who.User);
        await user.FollowAsync("Sharing");
        await user.FollowAsync("Shared with you");
        await user.ExpectAsync($"{tenant.Colleague}*{tenant.User}");
        Assert.Empty(await user.InspectAsync("received-by-a-user"));

        foreach (string page in (string[])["calendars", "quarantine"])
        {
            await user.GoAsync($"/user/{page}?address={tenant.Colleague}");
            await user.ExpectAsync($"Shared mailbox {tenant.Colleague}");
            await user.PhotographAsync($"{page}-of-a-team");
        }

        await user.FollowAsync("Shared with you");
        await user.FollowAsync("Automatic reply");
        await user.SubmitAsync("save", ("text", "We are closed."));
        Assert.Empty(await user.InspectAsync("reply-of-a-team"));
        Assert.Contains("We are closed.", site.Node.Admin("user", "reply", tenant.Colleague), StringComparison.Ordinal);
        Assert.Equal(404, await user.GoAsync($"/user/forwarding?address={tenant.Colleague}"));
    }
}
