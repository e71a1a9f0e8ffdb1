using System.Collections.Concurrent;
using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.Manual;

/// <summary>The whole manual, as a reader's browser shows it.</summary>
[Trait("Group", "browsers")]
public sealed class SiteTests : IDisposable
{
    private const int PhoneWidth = 390;

    private static readonly (string Question, string Page)[] Questions =
    [
        ("how do I restore a single mailbox?", "backup.html"),
        ("mail is stuck in the queue", "queue.html"),
        ("migrate from dovecot", "moving.html"),
        ("rotate dkim key", "dkim.html"),
        ("let's encrypt certificate", "tls.html"),
        ("add a node to the cluster", "cluster.html"),
        ("change the database password", "postgresql.html"),
        ("account is sending spam, password stolen", "switches.html"),
        ("set mailbox quota", "tenants.html"),
        ("roll back an upgrade", "upgrading.html"),
        ("Imap.MaxMessageSize", "configuration.html"),
    ];

    private static readonly string[] WidePages =
        ["index.html", "getting-started.html", "configuration.html", "commands/user.html", "routes/tenants.html"];

    private readonly Workplace _workplace = new();

    public void Dispose() => _workplace.Dispose();

    /// <summary>One test does all of this, because the build and the search's index take long.</summary>
    [Fact]
    public async Task The_site_answers_questions_fits_a_phone_and_loads_nothing_from_elsewhere()
    {
        await using ManualSite site = await ManualSite.StartAsync(_workplace);
        await using IBrowser browser = await Chromium.StartAsync(_workplace);
        await using IPage page = await browser.NewPageAsync();
        page.DefaultTimeout = 240_000;
        ConcurrentBag<string> requests = [];
        page.Request += (_, sent) => requests.Add(sent.Request.Url);

        await page.GoToAsync($"{site.Url}glossary.html");
        foreach ((string question, string expected) in Questions)
        {
            string[] found = await SearchAsync(page, question);
            Assert.True(found.Contains(site.Url + expected), $"\"{question}\" finds {string.Join(", ", found)}");
        }

        await page.SetViewportAsync(new ViewPortOptions { Width = PhoneWidth, Height = 844 });
        foreach (string name in WidePages)
        {
            Assert.True((await page.GoToAsync(site.Url + name)).Ok, name);
            int width = await page.EvaluateExpressionAsync<int>("document.documentElement.scrollWidth");
            Assert.True(width <= PhoneWidth, $"{name} is {width} pixels wide");
        }

        Assert.Contains($"{site.Url}search/search_index.json", requests);
        Assert.All(requests.Where(url => !url.StartsWith("data:", StringComparison.Ordinal)),
            url => Assert.StartsWith(site.Url, url, StringComparison.Ordinal));
    }

    /// <summary>Returns the addresses of the first three pages that the search lists.</summary>
    private static async Task<string[]> SearchAsync(IPage page, string question)
    {
        const string Results = "document.querySelectorAll('.md-search-result__item')";
        const string Enter = """
            text => {
                const field = document.querySelector('.md-search__input');
                field.value = text;
                field.focus();
                field.dispatchEvent(new KeyboardEvent('keyup'));
            }
            """;

        // Typing would search for each prefix. Emptying the field first keeps the last question's results out.
        await page.EvaluateFunctionAsync(Enter, "");
        await page.WaitForExpressionAsync($"{Results}.length == 0");
        await page.EvaluateFunctionAsync(Enter, question);
        await page.WaitForExpressionAsync($"{Results}.length >= 3");
        return await page.EvaluateExpressionAsync<string[]>(
            $"[...{Results}].slice(0, 3).map(item => item.querySelector('a')).map(a => a.origin + a.pathname)");
    }
}
