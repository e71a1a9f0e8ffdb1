using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MailCluster.Actors.Translations;
using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.WebConsole;

/// <summary>The host's language is a pseudo-language, which puts each text between marks and adds markup.</summary>
[Trait("Group", "console")]
public sealed partial class ConsoleLanguageTests : IAsyncDisposable
{
    /// <summary>Names, the test data, and the stored reason of a quarantined message.</summary>
    private static readonly string[] Untranslated =
    [
        "Example Mail", "English", "Deutsch", "Work phone", "Laptop", "Calendar", "Contacts", "Work",
        "Family", "Archive", "Drafts", "Junk", "Sent", "Trash", "old", "webmail", "console",
        $"You won {ConsoleSite.Markup}", "the user's list blocks bulk.example",
    ];

    private readonly Workplace _workplace = new();
    private readonly ConsoleSite _site;

    public ConsoleLanguageTests()
    {
        string folder = Directory.CreateDirectory(_workplace.File("languages")).FullName;
        File.WriteAllLines(Path.Combine(folder, "qps.po"),
        [
            "msgid \"\"\nmsgstr \"Plural-Forms: nplurals=1; plural=0;\"",
            .. from entry in LanguageCatalog.German.Entries
               where entry.Id.Any(char.IsLetter)
               let id = entry.Id.Replace("\"", "\\\"", StringComparison.Ordinal)
               let keyword = entry.PluralId is null ? "msgstr" : $"msgid_plural \"{entry.PluralId}\"\nmsgstr[0]"
               select $"msgid \"{id}\"\n{keyword} \"«{id}'\\\"<u>»\"",
        ]);
        _site = new(settings => settings.Root["Console"] = new JsonObject
        {
            ["Language"] = "qps",
            ["LanguageDirectory"] = folder,
            ["ProviderName"] = "Example Mail",
            ["WebmailUrl"] = "https://webmail.example.test/",
            ["SupportUrl"] = "mailto:help@example.test",
            ["LegalUrl"] = "https://example.test/legal",
        });
    }

    private static IEnumerable<PageRow> Rows => PageTable.Selected.Where(row => row.Allowed.HasFlag(Who.User));

    [Fact]
    public async Task A_users_pages_and_the_answers_to_their_forms_have_only_translated_text()
    {
        ConsoleTenant tenant = await PrepareAsync();
        using ConsoleClient user = await ConsoleClient.OfAsync(tenant, Who.User);
        using ConsoleClient anonymous = await ConsoleClient.OfAsync(tenant, Who.Anonymous);
        Dictionary<string, string> found = [];
        foreach (PageRow row in Rows.Append(new("/missing", Who.User)).Append(new("/tenants", Who.User)))
        {
            ConsoleClient client = row.Allowed.HasFlag(Who.Anonymous) ? anonymous : user;
            Collect(row, await client.GetAsync(tenant.Fill(row.Url)));

            // The other forms would change the login.
            foreach (FormRow form in row.Forms.Where(form => form.Allowed.HasFlag(Who.User) && form.File is null
                && row.Path.StartsWith("/user", StringComparison.Ordinal)))
            {
                Answer answer = await client.PostAsync(tenant.Fill(row.Url), form.Action, tenant.Fill(form.Fields));
                Collect(row, answer.Status != 303 ? answer
                    : await client.GetAsync(answer.Location["/console".Length..]));
            }
        }

        foreach ((string page, string action, string fields) in ((string, string, string)[])
        [
            ("/user/forwarding", "save", "targets=7"), ("/user/reply", "save", ""), ("/user/app-passwords", "add", ""),
            ("/user/senders", "add", "verdict=block&senders=%40%40"), ("/user/filters/rule", "save", ""),
            ("/user/filters/script", "save", "script=keep%3B"), ("/user/language", "save", "language=7"),
            ("/account/password", "change", tenant.Fill("current={password}&password=7&repeated=7")),
        ])
        {
            Answer answer = await user.PostAsync(page, action, fields);
            Assert.InRange(answer.Status, 400, 499);
            Collect(new(page, Who.User), answer);
        }

        Assert.Equal(["Plain text"], Unmarked("<p title=\"Plain text\">«Marked <a>text</a>»</p>"));
        Assert.True(found.Count == 0, string.Join('\n', found.Select(one => $"{one.Value}: {one.Key}")));

        void Collect(PageRow row, Answer answer)
        {
            Assert.False(answer.IsSentToLogin && !row.Allowed.HasFlag(Who.Anonymous), row.Url);
            string html = answer.Html.StartsWith("<!DOCTYPE", StringComparison.Ordinal) ? answer.Html : "";
            Assert.DoesNotContain("<u>", html, StringComparison.Ordinal);

            // The rows of the audit log have the API's names of fields.
            foreach (string text in Unmarked(row.Path == "/audit" ? html.Split("<tbody>")[0] : html))
            {
                found[text] = row.Path;
            }
        }
    }

    [Fact]
    public async Task German_fits_a_phone_and_the_users_choice_comes_before_the_browser_and_the_tenant()
    {
        ConsoleTenant tenant = await PrepareAsync();
        await _site.ApiAsync(HttpMethod.Put, tenant.Fill("tenants/{tenant}/language"), new { language = "en" });
        await using IBrowser browser = await Chromium.StartAsync(_workplace);
        ConsoleBrowser window = await ConsoleBrowser.OpenAsync(browser, _site.Url);
        await window.Page.SetExtraHttpHeadersAsync(new() { ["Accept-Language"] = "ja,(,en;q=0.5,de-AT;q=0.8" });
        await window.SetLookAsync(isNarrow: true, isDark: false);
        List<string> problems = [];

        await MeasureAsync(isAnonymous: true);
        await window.LogInAsync(tenant.User, "wrong");
        await window.ExpectAsync("Der Name oder das Passwort ist falsch.");
        Assert.Equal("Impressum", await window.TextAsync("a[href='https://example.test/legal']"));
        problems.AddRange(await window.AuditAsync());
        await window.LogInAsync(tenant.User);
        await MeasureAsync(isAnonymous: false);

        Assert.True(problems.Count == 0, string.Join('\n', problems));
        using ConsoleClient plain = await ConsoleClient.OfAsync(tenant, Who.User);
        Assert.Contains("lang=\"en\"", (await plain.GetAsync("/user")).Html, StringComparison.Ordinal);
        await window.GoAsync("/user/reply");
        await window.ExpectAsync("Betreff (optional)");
        await window.GoAsync("/user/language");
        await window.SubmitAsync("save", ("language", "qps"));
        await window.ExpectAsync("«The language was saved.");
        using ConsoleClient administrator = await ConsoleClient.OfAsync(tenant, Who.Admin);
        Assert.DoesNotContain('«', (await administrator.GetAsync(tenant.Fill("/user?address={user}"))).Text);

        async Task MeasureAsync(bool isAnonymous)
        {
            foreach (PageRow row in Rows.Where(row => row.IsShown && row.Allowed.HasFlag(Who.Anonymous) == isAnonymous))
            {
                await window.GoAsync(tenant.Fill(row.Url));
                string look = await window.Page.EvaluateFunctionAsync<string>("""
                    () => document.documentElement.lang + [...document.querySelectorAll("html, .card, dt, .button")]
                      .filter(one => one.scrollWidth > one.clientWidth + 1)
                      .map(one => ` overflows: ${one.innerText.slice(0, 60)}`).join("")
                    """);
                problems.AddRange(look == "de" ? [] : [$"{row.Url}: {look}"]);
                await window.PhotographAsync($"German{row.Path.Replace('/', '-')}");
            }
        }
    }

    [Fact]
    public async Task Mail_follows_the_browser_of_the_last_login_unless_the_user_has_chosen()
    {
        ConsoleTenant tenant = await _site.AddTenantAsync();
        string path = $"users/{tenant.User}/language";

        Assert.Equal(("", "de"), await LogInAsync("de-DE,en;q=0.5"));
        Assert.Equal(("", "de"), await LogInAsync("ja"));

        // A browser that agrees with the host does not hide the tenant's later choice.
        Assert.Equal(("", "qps"), await LogInAsync("qps"));
        await _site.ApiAsync(HttpMethod.Put, tenant.Fill("tenants/{tenant}/language"), new { language = "en" });
        Assert.Equal(("", "en"), await LogInAsync("ja"));

        await _site.ApiAsync(HttpMethod.Put, path, new { language = "qps" });
        Assert.Equal(("qps", "qps"), await LogInAsync("de"));
        await _site.ApiAsync(HttpMethod.Put, path, new { language = "" });
        Assert.Equal(("", "de"), await LogInAsync("ja"));

        async Task<(string? Chosen, string? OfMail)> LogInAsync(string languages)
        {
            using ConsoleClient client = new(_site.Url);
            client.Accept(languages);
            await client.LogInAsync(tenant.User);
            JsonElement view = await _site.ApiAsync(path);
            return (view.GetProperty("language").GetString(), view.GetProperty("inEffect").GetString());
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _site.DisposeAsync();
        _workplace.Dispose();
    }

    private static IEnumerable<string> Unmarked(string html)
    {
        string text = WebUtility.HtmlDecode(Markup().Replace(
            html, tag => string.Concat(Shown().Matches(tag.Value).Select(one => $"\n{one.Groups[1].Value}")) + "\n"));
        while (Marked().IsMatch(text))
        {
            text = Marked().Replace(text, "\n");
        }

        return text.Split('\n', StringSplitOptions.TrimEntries)
            .Where(line => Word().IsMatch(line) && !Untranslated.Contains(line.TrimStart(':', '·', ' ')));
    }

    /// <summary>Matches a tag, or a whole element that holds data.</summary>
    [GeneratedRegex("""(?s)<(code|pre|textarea|bdi|select(?=[^>]*name="zone"))\b.*?</\1>|<[^>]*>""")]
    private static partial Regex Markup();

    [GeneratedRegex(""" (?:aria-label|title|placeholder|data-label|alt)="([^"]*)""")]
    private static partial Regex Shown();

    [GeneratedRegex("«[^«»]*»")]
    private static partial Regex Marked();

    /// <summary>Addresses, units and abbreviations are not words.</summary>
    [GeneratedRegex(@"(?<![^\s(])[A-Za-z][a-z]+(?=[.,:;?)]*(\s|$))")]
    private static partial Regex Word();

    private async Task<ConsoleTenant> PrepareAsync()
    {
        ConsoleTenant tenant = await _site.AddTenantAsync();
        foreach (Func<ConsoleTenant, Task>? prepare in Rows.Select(row => row.Prepare).Distinct())
        {
            await (prepare?.Invoke(tenant) ?? Task.CompletedTask);
        }

        return tenant;
    }
}
