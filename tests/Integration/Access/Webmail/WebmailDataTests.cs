using System.Net;
using MailCluster.Integration.WebConsole;
using Xunit;

namespace MailCluster.Integration.Access.Webmail;

/// <summary>Tests whose rows the real Roundcube opens, and what its own form says.</summary>
[Trait("Group", "browsers")]
public sealed class WebmailDataTests(WebmailFormSite site) : IClassFixture<WebmailFormSite>
{
    private const string Contact = "lawyer@far.test";

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_rename_keeps_the_data_and_a_successor_starts_empty_by_either_login(bool isByForm)
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        string renamed = $"renamed@{tenant.Domain}";
        await AddContactAsync(tenant.User);
        site.Sql($"UPDATE identities SET signature = 'Regards' WHERE email = '{tenant.User}'");

        site.Node.Admin("user", "rename", tenant.User, renamed, "--no-alias");
        AddUser(tenant.User);

        Assert.False(await KnowsContactAsync(tenant.User, isByForm));
        Assert.True(await KnowsContactAsync(renamed, isByForm));
        Assert.Equal($"{renamed}||Regards", IdentitiesOf(renamed));
        Assert.Equal($"{tenant.User}||", IdentitiesOf(tenant.User));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task The_rows_of_a_removed_user_are_set_aside_and_return_with_the_user(bool isFromEarlierVersion)
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        await AddContactAsync(tenant.User);
        if (isFromEarlierVersion)
        {
            MakeOld(tenant);
        }

        site.Node.Admin("user", "remove", tenant.User, "--yes");
        AddUser(tenant.User);
        Assert.False(await KnowsContactAsync(tenant.User));

        site.Node.Admin("user", "rename", tenant.User, $"successor@{tenant.Domain}", "--no-alias");
        site.Node.Admin("user", "restore", tenant.User);
        Assert.True(await KnowsContactAsync(tenant.User));
        Assert.False(await KnowsContactAsync($"successor@{tenant.Domain}"));
    }

    [Fact]
    public async Task A_row_from_an_earlier_version_stays_with_its_user()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        await AddContactAsync(tenant.User);
        MakeOld(tenant);

        Assert.True(await KnowsContactAsync(tenant.User.ToUpperInvariant()));
    }

    [Fact]
    public async Task A_row_from_an_earlier_version_follows_a_rename_and_not_the_colleague_who_takes_the_address()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        await AddContactAsync(tenant.User);
        MakeOld(tenant);
        site.Console.Sql("UPDATE account SET added_at = NULL WHERE folded = 'bob'");

        site.Node.Admin("user", "rename", tenant.User, $"renamed@{tenant.Domain}", "--no-alias");
        site.Node.Admin("user", "rename", tenant.Colleague, tenant.User, "--no-alias");

        Assert.False(await KnowsContactAsync(tenant.User));
        Assert.True(await KnowsContactAsync($"renamed@{tenant.Domain}"));
        Assert.Equal($"renamed@{tenant.Domain}||", IdentitiesOf($"renamed@{tenant.Domain}"));
    }

    [Fact]
    public async Task A_successor_who_is_added_in_the_second_of_the_leavers_last_login_starts_empty()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        await AddContactAsync(tenant.User);
        MakeOld(tenant);
        site.Node.Admin("user", "remove", tenant.User, "--yes");
        AddUser(tenant.User);

        string removed = $"(SELECT at FROM audit WHERE action = 'user.remove' AND target = '{tenant.User}')";
        site.Console.Sql($"UPDATE account SET added_at = {removed} WHERE {IsUserOf(tenant)}");
        string second = site.Console.Sql($"SELECT datetime({removed} / 1000, 'unixepoch')");
        site.Sql($"UPDATE users SET last_login = '{second}' WHERE user_id = {RowOf(tenant.User)}");

        Assert.False(await KnowsContactAsync(tenant.User));
    }

    [Fact]
    public async Task A_row_from_an_earlier_version_follows_the_rename_of_its_domain()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        await AddContactAsync(tenant.User);
        MakeOld(tenant);

        site.Node.Admin("domain", "rename", tenant.Domain, $"new-{tenant.Domain}");

        Assert.True(await KnowsContactAsync($"alice@new-{tenant.Domain}"));
    }

    [Fact]
    public async Task The_signature_of_an_alias_follows_the_rename_of_its_domain()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        string renamed = $"new-{tenant.Domain}";
        site.Node.Admin("alias", "add", $"sales@{tenant.Domain}", tenant.User);
        await AddContactAsync(tenant.User);
        site.Sql($"UPDATE identities SET signature = 'Sales' WHERE email = 'sales@{tenant.Domain}'");

        site.Node.Admin("domain", "rename", tenant.Domain, renamed);

        Assert.True(await KnowsContactAsync($"alice@{renamed}"));
        Assert.Contains($"sales@{renamed}||Sales", IdentitiesOf($"alice@{renamed}"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("read,send", "info")]
    [InlineData("read", "alice")]
    public async Task The_login_to_a_shared_mailbox_has_an_identity_that_may_send(string rights, string sender)
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        string info = $"info@{tenant.Domain}";
        site.Node.Admin("shared-mailbox", "add", info);
        site.Node.Admin("shared-mailbox", "add-member", info, tenant.User, "--rights", rights);

        using WebmailClient client = await WebmailClient.ByFormAsync(site, $"{info}*{tenant.User}");

        Assert.True(client.IsInInbox, client.Page);
        Assert.Equal($"{sender}@{tenant.Domain}||", IdentitiesOf($"{info}*{tenant.User}"));
    }

    [Fact]
    public async Task The_console_opens_the_inbox_of_its_own_user_in_a_browser_that_another_user_has_left_open()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        await AddContactAsync(tenant.User);
        using ConsoleClient console = new(site.ConsoleUrl);
        await console.LogInAsync(tenant.User);
        using WebmailClient first = await WebmailClient.OpenAsync(site, console);
        foreach (Cookie cookie in console.Cookies.GetAllCookies())
        {
            cookie.Expired = !cookie.Name.StartsWith("roundcube", StringComparison.Ordinal);
        }

        await console.LogInAsync(tenant.Colleague);
        using WebmailClient second = await WebmailClient.OpenAsync(site, console);

        Assert.False(await second.KnowsAsync(Contact));
    }

    [Fact]
    public async Task A_row_that_is_older_than_its_account_is_adopted_on_request()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        await AddContactAsync(tenant.User);
        MakeOld(tenant);
        site.Console.Sql($"UPDATE account SET added_at = unixepoch() * 1000 WHERE {IsUserOf(tenant)}");

        await WithVariableAsync("ADOPT_USERS=true", async () => Assert.True(await KnowsContactAsync(tenant.User)));
    }

    [Fact]
    public async Task The_data_follows_a_domain_to_another_tenant()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        ConsoleTenant buyer = await site.Console.AddTenantAsync();
        await AddContactAsync(tenant.User);

        site.Node.Admin("domain", "move", tenant.Domain, buyer.Name, "--yes");

        Assert.True(await KnowsContactAsync(tenant.User));
    }

    [Fact]
    public async Task A_user_of_another_tenant_with_the_same_permanent_id_starts_empty()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        ConsoleTenant other = await site.Console.AddTenantAsync();
        site.Console.Sql($"UPDATE account SET permanent_id = 4711 WHERE {IsUserOf(tenant)} OR {IsUserOf(other)}");
        await AddContactAsync(tenant.User);

        Assert.False(await KnowsContactAsync(other.User));
    }

    [Fact]
    public async Task Only_the_job_deletes_rows_and_only_those_whose_erasure_the_node_confirms()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        string foreign = $"foreign@{tenant.Domain}";
        AddUser(foreign);
        foreach (string user in (string[])[tenant.User, tenant.Colleague, foreign])
        {
            await AddContactAsync(user);
        }

        site.Sql($"UPDATE filestore SET data = '999999-0123' WHERE user_id = {RowOf(foreign)}");
        site.Node.Admin("user", "remove", foreign, "--yes", "--for-good");
        site.Node.Admin("user", "remove", tenant.User, "--yes", "--for-good");
        site.Node.Admin("user", "remove", tenant.Colleague, "--yes");
        string owners = "SELECT u.username FROM contacts c LEFT JOIN users u ON u.user_id = c.user_id "
            + $"WHERE u.username IS NULL OR u.username LIKE '%@{tenant.Domain}' ORDER BY 1";
        using WebmailClient visitor = new(site);
        await visitor.AskAsync("");
        Assert.Equal($"{tenant.User}\n{tenant.Colleague}\n{foreign}", site.Sql(owners));

        await WithVariableAsync("ERASE_USERS=true", () => visitor.AskAsync(""));

        Assert.Equal($"{tenant.Colleague}\n{foreign}", site.Sql(owners));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Without_the_nodes_answer_a_row_stays_closed_and_other_logins_work(bool isFromEarlierVersion)
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        await AddContactAsync(tenant.User);
        if (isFromEarlierVersion)
        {
            await AddContactAsync((await site.Console.AddTenantAsync()).User);
            MakeOld(tenant);
        }

        await WithVariableAsync($"WEB_URL={site.Console.Url}/missing", async () =>
        {
            using WebmailClient known = await WebmailClient.ByFormAsync(site, tenant.User);
            using WebmailClient fresh = await WebmailClient.ByFormAsync(site, tenant.Colleague);
            Assert.False(known.IsInInbox);
            Assert.True(fresh.IsInInbox);
        });
    }

    [Fact]
    public async Task Name_aliases_and_language_follow_the_node_but_the_users_own_edits_stay()
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        string sales = $"sales@{tenant.Domain}";
        site.Node.Admin("user", "name", tenant.User, "Alice O'Neil");
        site.Node.Admin("alias", "add", sales, tenant.User);
        site.Node.Admin("user", "language", tenant.User, "de");

        using WebmailClient first = await WebmailClient.ByConsoleAsync(site, tenant.User);
        Assert.Contains("Posteingang", first.Page, StringComparison.Ordinal);
        Assert.Equal($"{tenant.User}|Alice O'Neil|\n{sales}|Alice O'Neil|", IdentitiesOf(tenant.User));

        site.Sql($"UPDATE identities SET name = 'Ali' WHERE email = '{tenant.User}'");
        site.Sql($"UPDATE users SET language = 'fr_FR' WHERE username = '{tenant.User}'");
        site.Node.Admin("alias", "remove", sales);
        using WebmailClient second = await WebmailClient.ByFormAsync(site, tenant.User);
        Assert.Contains("\"locale\":\"fr_FR\"", second.Page, StringComparison.Ordinal);
        Assert.Equal($"{tenant.User}|Ali|", IdentitiesOf(tenant.User));
    }

    [Theory]
    [InlineData("temporary")]
    [InlineData("second factor")]
    [InlineData("turned off")]
    public async Task The_form_explains_a_correct_password_that_it_cannot_use_but_not_a_wrong_one(string reason)
    {
        ConsoleTenant tenant = await site.Console.AddTenantAsync();
        string user = reason == "temporary" ? $"new@{tenant.Domain}" : tenant.User;
        site.Node.Admin(reason switch
        {
            "temporary" => ["user", "add", user, "--must-change", "--password", ConsoleTenant.Password],
            "second factor" => ["second-factor", "require", tenant.Name],
            _ => ["user", "switches", tenant.User, "--imap", "off"],
        });

        using WebmailClient right = await WebmailClient.ByFormAsync(site, user);
        using WebmailClient wrong = await WebmailClient.ByFormAsync(site, user, "wrong");

        Assert.False(right.IsInInbox);
        Assert.Contains(reason, right.Page, StringComparison.Ordinal);
        Assert.Contains($"{site.ConsoleUrl}/webmail", right.Page, StringComparison.Ordinal);
        Assert.Contains("Login failed", wrong.Page, StringComparison.Ordinal);
        Assert.DoesNotContain(reason, wrong.Page, StringComparison.Ordinal);
    }

    private static string IsUserOf(ConsoleTenant tenant) =>
        $"(folded = 'alice' AND domain = (SELECT id FROM domain WHERE name = '{tenant.Domain}'))";

    private static string RowOf(string user) =>
        $"(SELECT user_id FROM users WHERE username = '{user}' AND mail_host = '127.0.0.1')";

    /// <summary>Makes the user and the row look as version 0.9.0 has left them, a day ago.</summary>
    private void MakeOld(ConsoleTenant tenant)
    {
        site.Console.Sql($"UPDATE account SET added_at = NULL WHERE {IsUserOf(tenant)}");
        site.Sql($"""
            DELETE FROM filestore WHERE user_id = {RowOf(tenant.User)};
            UPDATE users SET last_login = datetime('now', '-1 day'), preferences = NULL
            WHERE user_id = {RowOf(tenant.User)}
            """);
    }

    private void AddUser(string user) => site.Node.Admin("user", "add", user, "--password", ConsoleTenant.Password);

    private string IdentitiesOf(string user) => site.Sql(
        $"SELECT email, name, signature FROM identities WHERE del = 0 AND user_id = {RowOf(user)} ORDER BY 1");

    private async Task WithVariableAsync(string variable, Func<Task> action)
    {
        site.Configure(variable);
        try
        {
            await action();
        }
        finally
        {
            site.Configure();
        }
    }

    private async Task AddContactAsync(string user)
    {
        using WebmailClient client = await WebmailClient.ByFormAsync(site, user);
        await client.AddContactAsync(Contact);
    }

    private async Task<bool> KnowsContactAsync(string user, bool isByForm = true)
    {
        Task<WebmailClient> login =
            isByForm ? WebmailClient.ByFormAsync(site, user) : WebmailClient.ByConsoleAsync(site, user);
        using WebmailClient client = await login;
        return await client.KnowsAsync(Contact);
    }
}
