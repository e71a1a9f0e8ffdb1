using System.Net;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using MailCluster.Integration.WebConsole;
using Xunit;

namespace MailCluster.Integration.Access.Webmail;

/// <summary>Uses Roundcube as a browser without scripts does. It follows redirects.</summary>
internal sealed partial class WebmailClient(WebmailSite site, CookieContainer? cookies = null) : IDisposable
{
    private readonly HttpClient _http =
        new(new SocketsHttpHandler { CookieContainer = cookies ?? new(), UseProxy = false }) { Timeout = Tool.Longest };

    private string _token = "";

    public string Page { get; private set; } = "";

    public bool IsInInbox => Page.Contains("\"task\":\"mail\"", StringComparison.Ordinal);

    /// <summary>Logs in with Roundcube's own form.</summary>
    public static async Task<WebmailClient> ByFormAsync(
        WebmailSite site, string user, string password = ConsoleTenant.Password)
    {
        WebmailClient client = new(site);
        await client.AskAsync("_form=1");
        await client.AskAsync("_task=login", ("_action", "login"), ("_user", user), ("_pass", password));
        return client;
    }

    /// <summary>Logs in to the console, and opens webmail from there.</summary>
    public static async Task<WebmailClient> ByConsoleAsync(WebmailSite site, string user)
    {
        using ConsoleClient console = new(site.ConsoleUrl);
        await console.LogInAsync(user);
        return await OpenAsync(site, console);
    }

    /// <summary>Opens webmail in the browser that is logged in to the console.</summary>
    public static async Task<WebmailClient> OpenAsync(WebmailSite site, ConsoleClient console)
    {
        WebmailClient client = new(site, console.Cookies);
        await client.SendAsync(new($"{site.ConsoleUrl}/webmail"), null);
        Assert.True(client.IsInInbox, client.Page);
        return client;
    }

    public Task<string> AskAsync(string query, params (string Name, string Value)[] form)
    {
        var fields = form.Append((Name: "_token", Value: _token)).ToDictionary(one => one.Name, one => one.Value);
        return SendAsync(new(site.Address, $"?{query}"), form is [] ? null : new FormUrlEncodedContent(fields));
    }

    public async Task AddContactAsync(string address)
    {
        await AskAsync(
            "_task=addressbook&_action=save&_framed=1",
            ("_firstname", "Contact"), ("_email[]", address), ("_subtype_email[]", "home"));
        Assert.True(await KnowsAsync(address), "The contact was not saved.");
    }

    /// <summary>Returns whether typing the start of the address completes it. The client must be logged in.</summary>
    public async Task<bool> KnowsAsync(string address)
    {
        string answer = await AskAsync("_task=mail&_action=autocomplete&_remote=1", ("_search", address[..4]));
        Assert.Contains("ksearch_query_results", answer, StringComparison.Ordinal);
        return answer.Contains(address, StringComparison.Ordinal);
    }

    public void Dispose() => _http.Dispose();

    [GeneratedRegex("\"request_token\":\"(\\w+)\"")]
    private static partial Regex Token();

    private async Task<string> SendAsync(Uri url, HttpContent? form)
    {
        using HttpRequestMessage request = new(form is null ? HttpMethod.Get : HttpMethod.Post, url) { Content = form };
        using HttpResponseMessage response = await _http.SendAsync(request, TestContext.Current.CancellationToken);
        Page = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        _token = Token().Match(Page) is { Success: true } found ? found.Groups[1].Value : _token;
        return Page;
    }
}
