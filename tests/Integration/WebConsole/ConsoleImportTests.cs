using System.Text;
using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Integration.WebConsole;

[Trait("Group", "console")]
public sealed partial class ConsoleImportTests(ConsoleSite site) : IClassFixture<ConsoleSite>
{
    private const string Page = "/users/import";

    [Theory]
    [InlineData("utf-8", "address,password\nzoë@D,pässword\n")]
    [InlineData("utf-8", "\uFEFFUsers of D\r\n\r\nE-Mail;Password\r\nzoë@D;\"pässword\"\r\n")]
    [InlineData("utf-16", "\uFEFFAddress\tPassword\r\nzoë@D\tpässword\r\n")]
    [InlineData("utf-8", "zoë@D:{PLAIN}pässword::::::\n")]
    public async Task A_file_as_programs_save_it_is_previewed_and_imported_only_when_confirmed(
        string encoding, string text)
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);
        byte[] file = Encoding.GetEncoding(encoding)
            .GetBytes(text.Replace("D", tenant.Domain, StringComparison.Ordinal));

        Answer preview = await admin.UploadAsync(Page, "preview", file);

        Assert.Contains($"zoë@{tenant.Domain}", preview.Text, StringComparison.Ordinal);
        Assert.DoesNotContain("pässword", preview.Text, StringComparison.Ordinal);
        Assert.Equal(2, await UsersOfAsync(tenant));
        Assert.Equal("/console/users", (await admin.PostAsync(Page, "import", FormOf(preview))).Location);
        using ConsoleClient user = new(site.Url);
        await user.LogInAsync($"zoë@{tenant.Domain}", "pässword");
    }

    [Theory]
    [InlineData("shop:alice@D\n")]
    [InlineData("shop@D alice@D\n")]
    [InlineData("Alias;Target\nshop@D;alice@D\n")]
    public async Task A_file_of_aliases_adds_no_user(string text)
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);
        string fields = $"aliases=on&domain={tenant.Domain}";
        byte[] file = Encoding.UTF8.GetBytes(text.Replace("D", tenant.Domain, StringComparison.Ordinal));

        Answer preview = await admin.UploadAsync(Page, "preview", file, fields);

        Assert.Contains("name=\"aliases\" value=\"on\"", preview.Html, StringComparison.Ordinal);
        Assert.Equal(
            "/console/aliases", (await admin.PostAsync(Page, "import", $"{FormOf(preview)}&{fields}")).Location);
        Assert.Equal(2, await UsersOfAsync(tenant));
        Assert.Equal(
            $"alice@{tenant.Domain}",
            (await site.ApiAsync($"aliases/shop@{tenant.Domain}")).GetProperty("targets")[0].GetString());
    }

    [Theory]
    [InlineData("", null)]
    [InlineData("other=on", "home@far.test")]
    public async Task Another_programs_recovery_column_counts_only_on_request(string fields, string? recovery)
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient host = await ConsoleClient.OfAsync(tenant, Who.Host);
        string text = $"Email,Plan,Recovery Email\nann@{tenant.Domain},Business Mail,home@far.test\n";

        Answer preview = await host.UploadAsync(Page, "preview", Encoding.UTF8.GetBytes(text), fields);
        Answer done = await host.PostAsync(Page, "import", $"{FormOf(preview)}&{fields}");

        Assert.Contains("the column Plan is ignored", preview.Text, StringComparison.Ordinal);
        Assert.Equal(recovery is null, preview.Text.Contains("upload the file again with", StringComparison.Ordinal));
        Assert.Equal(recovery is not null, preview.Html.Contains("\"other\" value=\"on\"", StringComparison.Ordinal));
        Assert.Equal("/console/users", done.Location);
        Assert.Equal(
            recovery, (await site.ApiAsync($"users/ann@{tenant.Domain}/recovery")).GetProperty("address").GetString());
    }

    [Theory]
    [InlineData("", "the file is empty")]
    [InlineData("address\nzo\u00EB@D\n", "line 2 is not UTF-8")]
    [InlineData("PK\u0003\u0004", "it is a workbook")]
    [InlineData("address\nann@D\nno domain\n", "Line 3: no domain has no domain; enter a default domain")]
    [InlineData("address\nann@D\nalice@D\n", "Line 3:")]
    [InlineData("address\nann@D\nann@not-proved.test\n", "Line 3:")]
    public async Task A_file_with_an_error_names_it_and_cannot_be_confirmed(string text, string error)
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);

        Answer answer = await admin.UploadAsync(
            Page, "preview", Encoding.Latin1.GetBytes(text.Replace("D", tenant.Domain, StringComparison.Ordinal)));

        Assert.Contains(error, answer.Text, StringComparison.Ordinal);
        Assert.DoesNotMatch(Content(), answer.Html);
        Assert.Equal(2, await UsersOfAsync(tenant));
    }

    [Theory]
    [InlineData(9, 413, "at most a file of 8 MiB")]
    [InlineData(40, 413, "at most a file of 8 MiB")]
    [InlineData(7, 422, "at most 20,000 users")]
    public async Task An_oversized_upload_gets_a_clear_page(int mebibytes, int status, string error)
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);
        string rows = string.Concat(Enumerable.Repeat("a@bb.cc\n", mebibytes * 1024 * 1024 / 8));

        Answer answer = await admin.UploadAsync(Page, "preview", Encoding.UTF8.GetBytes("address\n" + rows));

        Assert.Equal(status, answer.Status);
        Assert.Contains(error, answer.Text, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "drill")]
    public async Task The_largest_import_works_and_nobody_else_can_confirm_its_preview()
    {
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);
        using ConsoleClient other = await ConsoleClient.OfAsync(await site.AddTenantAsync(), Who.Admin);

        // The API takes only 1,000 passwords in clear text.
        IEnumerable<string> rows = Enumerable.Range(0, 20_000)
            .Select(number => $"u{number}@{tenant.Domain},{(number <= 1000 ? $"secret-{number}" : "")}\n");
        Answer preview = await admin.UploadAsync(
            Page, "preview", Encoding.UTF8.GetBytes("address,password\n" + string.Concat(rows)));

        Assert.Equal(409, (await other.PostAsync(Page, "import", FormOf(preview))).Status);
        Assert.Equal(2, await UsersOfAsync(tenant));
        Assert.Equal(303, (await admin.PostAsync(Page, "import", FormOf(preview))).Status);
        Assert.Equal(20_002, await UsersOfAsync(tenant));
    }

    [Fact]
    [Trait("Tier", "drill")]
    public async Task A_running_import_reports_its_percentage_only_to_whoever_started_it()
    {
        const string Progress = $"{Page}?progress=1";
        ConsoleTenant tenant = await site.AddTenantAsync();
        using ConsoleClient admin = await ConsoleClient.OfAsync(tenant, Who.Admin);
        using ConsoleClient host = await ConsoleClient.OfAsync(tenant, Who.Host);
        IEnumerable<string> rows = Enumerable.Range(0, 3000).Select(number => $"u{number}@{tenant.Domain},secret-1\n");
        Answer preview = await admin.UploadAsync(
            Page, "preview", Encoding.UTF8.GetBytes("address,password\n" + string.Concat(rows)));
        Assert.Contains($"data-progress=\"/console{Progress}\"", preview.Text, StringComparison.Ordinal);

        Task<Answer> import = admin.PostAsync(Page, "import", FormOf(preview));
        string percent = "";
        while (percent is "" or "0" && !import.IsCompleted)
        {
            percent = (await admin.GetAsync(Progress)).Text;
        }

        Assert.Matches("^[1-9][0-9]?$", percent);
        Assert.Empty((await host.GetAsync(Progress)).Text);
        Assert.Equal(303, (await import).Status);
        Assert.Empty((await admin.GetAsync(Progress)).Text);
    }

    private static string FormOf(Answer preview) =>
        $"content={Uri.EscapeDataString(Content().Match(preview.Text).Groups[1].Value)}";

    [GeneratedRegex("name=\"content\" value=\"([^\"]+)\"")]
    private static partial Regex Content();

    private async Task<int> UsersOfAsync(ConsoleTenant tenant) =>
        (await site.ApiAsync(tenant.Fill("totals?tenant={tenant}"))).GetProperty("users").GetInt32();
}
