using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using MailCluster.Integration.WebConsole;
using Xunit;

namespace MailCluster.Integration.Filters.Sieve;

/// <summary>A console, a Roundcube with the shipped settings, and one with its own Out of Office.</summary>
public sealed class WebmailRulesSite : IAsyncDisposable
{
    private readonly Workplace _ofShipped = new();
    private readonly Workplace _ofPlain = new();

    public WebmailRulesSite() => Site = new(static settings =>
    {
        settings.Root["Sieve"] = JsonNode.Parse("""{ "Bindings": [{ "Name": "sieve", "Endpoint": "127.0.0.1:0" }] }""");
        settings.Root["Accounts"]!["TrustedNetworks"] = new JsonArray("127.0.0.1");
        settings.Root["Discovery"] = new JsonObject { ["HostName"] = "mail.provider.test" };
        settings.Root["Console"] = new JsonObject { ["WebmailUrl"] = "https://webmail.provider.test/" };
    });

    internal ConsoleSite Site { get; }

    private RoundcubeServer? Shipped { get; set; }

    private RoundcubeServer? Plain { get; set; }

    public async ValueTask DisposeAsync()
    {
        Shipped?.Dispose();
        Plain?.Dispose();
        await Site.DisposeAsync();
        _ofShipped.Dispose();
        _ofPlain.Dispose();
    }

    internal Task<RoundcubeForms> OpenShippedAsync(string user) => OpenAsync(user, Shipped ??= Start(_ofShipped, $"""
        putenv('MAILCLUSTER_HOST=127.0.0.1');
        putenv('MAILCLUSTER_VERIFY_TLS=false');
        putenv('MAILCLUSTER_IMAPS_PORT={Site.Node.Endpoint("imaps").Port}');
        putenv('MAILCLUSTER_SIEVE_PORT={Site.Node.Endpoint("sieve").Port}');
        putenv('MAILCLUSTER_WEB_URL=http://{Site.Node.Endpoint("web")}');
        include '{Programs.Root}/deploy/helm/mailcluster/files/roundcube.php';
        """));

    internal Task<RoundcubeForms> OpenPlainAsync(string user) =>
        OpenAsync(user, Plain ??= Start(_ofPlain, "$config['managesieve_vacation'] = 1;"));

    private static async Task<RoundcubeForms> OpenAsync(string user, RoundcubeServer server)
    {
        RoundcubeForms forms = new(server.Address);
        await forms.LogInAsync(user, ConsoleTenant.Password);
        return forms;
    }

    private RoundcubeServer Start(Workplace workplace, string more) => new(
        workplace, Site.Node.Endpoint("imaps"), Site.Node.Endpoint("submission"), Site.Node.Endpoint("sieve"), more);
}

/// <summary>The console and webmail show the same out-of-office reply and the same rules.</summary>
[Trait("Group", "sieve")]
public sealed partial class WebmailRulesTests(WebmailRulesSite shared) : IClassFixture<WebmailRulesSite>
{
    private const string Rule = "field0=subject&test0=contains&value0=invoice&then=file&folder=Archive";
    private const string Vacation =
        "vacation_status=on&vacation_subject=Away&vacation_reason=Back+on+Monday.&vacation_interval=7";

    private readonly ConsoleSite _site = shared.Site;

    [Fact]
    public async Task Webmail_shows_the_rules_of_the_console_and_changes_neither_them_nor_the_reply()
    {
        ConsoleTenant tenant = await _site.AddTenantAsync();
        using ConsoleClient console = await ConsoleClient.OfAsync(tenant, Who.User);
        await console.PostAsync("/user/filters/rule", "save", $"name={Uri.EscapeDataString("<b>Büro")}&{Rule}");
        string before = await ContentAsync(tenant, "console");
        using RoundcubeForms webmail = await shared.OpenShippedAsync(tenant.User);

        string filters = await webmail.SieveAsync("");
        string reply = await webmail.SieveAsync("-vacation");
        await webmail.SieveAsync("-vacation", $"{Vacation}&vacation_action=keep");
        await webmail.AddFilterAsync("Mine", "hello");
        await webmail.SieveAsync("-saveraw&_framed=1", "_set=console&rawsetcontent=discard%3B");
        await webmail.SieveAsync("-action&_remote=1", "_act=deact&_set=console");

        Assert.Contains("<li>&lt;b&gt;Büro</li>", filters, StringComparison.Ordinal);
        Assert.Contains("\"https://mail.provider.test/console/user/filters\"", filters, StringComparison.Ordinal);
        Assert.Contains("\"https://mail.provider.test/console/user/reply\"", reply, StringComparison.Ordinal);
        Assert.Contains("_action=folders", reply, StringComparison.Ordinal);
        Assert.DoesNotContain("vacation_status", reply, StringComparison.Ordinal);
        Assert.Equal(["console*"], await NamesAsync(tenant));
        Assert.Equal(before, await ContentAsync(tenant, "console"));
    }

    [Fact]
    public async Task The_console_lists_the_rules_of_webmail_whose_editor_leaves_an_inactive_console_script_alone()
    {
        ConsoleTenant tenant = await _site.AddTenantAsync();
        using ConsoleClient console = await ConsoleClient.OfAsync(tenant, Who.User);
        await console.PostAsync("/user/filters/rule", "save", $"name=Invoices&{Rule}");
        await console.PostAsync("/user/filters", "deactivate");
        string before = await ContentAsync(tenant, "console");
        using RoundcubeForms webmail = await shared.OpenShippedAsync(tenant.User);

        await webmail.SieveAsync("");
        await webmail.AddFilterAsync("Greetings", "hello");
        await webmail.AddFilterAsync("Stray", "hello", "&_set=console");

        Assert.Matches("(?s)Rules from webmail.*Greetings", (await console.GetAsync("/user/filters")).Text);
        Assert.Contains("Greetings", await webmail.SieveAsync(""), StringComparison.Ordinal);
        Assert.Equal(["console", "roundcube*"], await NamesAsync(tenant));
        Assert.Equal(before, await ContentAsync(tenant, "console"));
    }

    [Fact]
    public async Task A_look_at_the_filters_of_webmail_does_not_keep_the_first_rule_of_the_console_from_working()
    {
        ConsoleTenant tenant = await _site.AddTenantAsync();
        using RoundcubeForms webmail = await shared.OpenShippedAsync(tenant.User);
        await webmail.SieveAsync("");
        Assert.Equal(["roundcube*"], await NamesAsync(tenant));
        using ConsoleClient console = await ConsoleClient.OfAsync(tenant, Who.User);

        Assert.DoesNotMatch("have no effect", (await console.GetAsync("/user/filters")).Text);
        await console.PostAsync("/user/filters/rule", "save", $"name=Invoices&{Rule}");

        Assert.Equal(["console*", "roundcube"], await NamesAsync(tenant));
    }

    [Fact]
    public async Task The_console_shows_and_ends_an_Out_of_Office_of_Roundcube_and_keeps_its_script_and_rules()
    {
        ConsoleTenant tenant = await _site.AddTenantAsync();
        using RoundcubeForms earlier = await shared.OpenPlainAsync(tenant.User);
        await earlier.SieveAsync("");
        await earlier.AddFilterAsync("Greetings", "hello");
        await earlier.SieveAsync(
            "-vacation", $"{Vacation}&vacation_action=discard&vacation_datefrom=2020-01-01&vacation_dateto=2037-01-01");
        string before = await ContentAsync(tenant, "roundcube");
        string message = _site.Workplace.Write("hello.eml", $"From: a@far.test\nTo: {tenant.User}\nSubject: hello\n\n.\n");
        Assert.Contains("vacation", _site.Node.Admin("sieve", "test", tenant.User, message), StringComparison.Ordinal);
        using ConsoleClient console = await ConsoleClient.OfAsync(tenant, Who.User);
        using ConsoleClient desk = await ConsoleClient.OfAsync(tenant, Who.HelpDesk);

        Assert.Equal("On", StateOn(await console.GetAsync("/user")));
        Assert.Equal("On", StateOn(await desk.GetAsync($"/user?address={tenant.User}")));
        Assert.Equal("Set", StateOn(await desk.GetAsync($"/user/contain?address={tenant.User}")));
        Assert.Contains("Back on Monday.", (await console.GetAsync("/user/reply")).Text, StringComparison.Ordinal);
        Assert.StartsWith(
            "The script roundcube sends", _site.Node.Admin("user", "reply", tenant.User), StringComparison.Ordinal);
        Assert.Equal(303, (await console.PostAsync("/user/reply", "remove")).Status);

        Assert.Equal("Off", StateOn(await console.GetAsync("/user")));
        Assert.Matches(@"\Akeep\t[^\n]*\\Flagged\n\z", _site.Node.Admin("sieve", "test", tenant.User, message));
        Assert.Equal(["roundcube", "roundcube-2*"], await NamesAsync(tenant));
        Assert.Equal(before, await ContentAsync(tenant, "roundcube"));
        using RoundcubeForms webmail = await shared.OpenShippedAsync(tenant.User);
        string filters = await webmail.SieveAsync("");
        Assert.Contains("Greetings", filters, StringComparison.Ordinal);
        Assert.Matches("class=\"disabled\"[^\n]*Out of Office", filters);
    }

    [Theory]
    [InlineData("users/{user}", "vacation \"Text\";", "On")]
    [InlineData("users/{user}", "include \"other\";", "On")]
    [InlineData("users/{user}", "if header :is \"subject\" \"order\"\n{\nvacation \"Text\";\n}", "On for some messages")]
    [InlineData("users/{user}", "if currentdate :value \"ge\" \"year\" \"2999\" { vacation \"Text\"; }", "Scheduled")]
    [InlineData("users/{user}", "if currentdate :value \"le\" \"year\" \"2001\" { vacation \"Text\"; }", "Off")]
    [InlineData("tenants/{tenant}", "vacation \"Secret\";", "On")]
    [InlineData("tenants/{tenant}", "if header :is \"to\" \"info\" { vacation \"Secret\"; }", "Off")]
    public async Task A_reply_of_any_other_script_is_shown_and_stays_when_the_users_own_is_turned_off(
        string owner, string commands, string state)
    {
        const string Require = "require [\"date\", \"include\", \"relational\", \"vacation\"];\n";
        ConsoleTenant tenant = await _site.AddTenantAsync();
        string scripts = tenant.Fill($"{owner}/sieve");
        await _site.ApiAsync(HttpMethod.Put, $"{scripts}/other", new { content = Require + "vacation \"Text\";" });
        await _site.ApiAsync(HttpMethod.Put, $"{scripts}/main", new { content = Require + commands, activate = true });
        using ConsoleClient console = await ConsoleClient.OfAsync(tenant, Who.User);

        await console.PostAsync("/user/reply", "remove");

        string page = (await console.GetAsync("/user/reply")).Text;
        Assert.Equal(state != "Off", page.Contains("A filter still has an automatic reply", StringComparison.Ordinal));
        Assert.DoesNotContain("Secret", page, StringComparison.Ordinal);
        Assert.Equal(state, StateOn(await console.GetAsync("/user")));
    }

    [Fact]
    public async Task A_users_first_page_begins_with_webmail_and_shows_one_server_for_each_direction()
    {
        ConsoleTenant tenant = await _site.AddTenantAsync();
        using ConsoleClient user = await ConsoleClient.OfAsync(tenant, Who.User);
        using ConsoleClient german = await ConsoleClient.OfAsync(tenant, Who.User);
        using ConsoleClient administrator = await ConsoleClient.OfAsync(tenant, Who.Admin);
        german.Accept("de");

        string page = (await user.GetAsync("/user")).Text;

        Assert.Matches("(?s)href=\"/console/webmail\".*Open webmail.*Set up your phone.*Storage used", page);
        string[] parts = page.Split("<details");
        Assert.Matches(@"(?s)IMAP, port \d+, SSL/TLS.*SMTP, port \d+, SSL/TLS", parts[0]);
        Assert.DoesNotMatch("POP3|STARTTLS", parts[0]);
        Assert.Matches("(?s)POP3.*STARTTLS", parts[1]);
        Assert.Matches("(?s)Webmail öffnen.*Smartphone einrichten", (await german.GetAsync("/user")).Text);
        Assert.DoesNotMatch("Open webmail", (await administrator.GetAsync($"/user?address={tenant.User}")).Text);
    }

    [GeneratedRegex(@"<dt>Out of office</dt><dd>\s*<a [^>]*>([^<]*)")]
    private static partial Regex ReplyState();

    private static string StateOn(Answer page) => ReplyState().Match(page.Html).Groups[1].Value;

    private async Task<string> ContentAsync(ConsoleTenant tenant, string name) =>
        (await _site.ApiAsync($"users/{tenant.User}/sieve/{name}")).GetProperty("content").GetString()!;

    /// <summary>The name of the active script ends with an asterisk.</summary>
    private async Task<string[]> NamesAsync(ConsoleTenant tenant)
    {
        JsonElement scripts = (await _site.ApiAsync($"users/{tenant.User}/sieve")).GetProperty("items");
        return
        [
            .. scripts.EnumerateArray().Select(static one =>
                one.GetProperty("name").GetString() + (one.GetProperty("active").GetBoolean() ? "*" : "")),
        ];
    }
}
