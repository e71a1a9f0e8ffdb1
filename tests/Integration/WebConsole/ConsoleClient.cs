using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.WebConsole;

/// <param name="Location">The target of a redirect, or an empty string.</param>
internal sealed record Answer(int Status, string Location, string Html, Dictionary<string, string> Headers)
{
    /// <summary>The page with its character references decoded.</summary>
    public string Text => WebUtility.HtmlDecode(Html);

    public override string ToString() => $"{Status} {Location} {Text.Split("<h1>")[^1].Split('<')[0]}";

    public bool IsSentToLogin =>
        Status == 303 && Location.Split('?')[0].Equals("/console/login", StringComparison.Ordinal);
}

/// <summary>A browser without scripts: it keeps cookies and sends forms, but does not follow redirects.</summary>
internal sealed partial class ConsoleClient : IDisposable
{
    private readonly HttpClient _http;

    public ConsoleClient(string url)
    {
        Url = url;
        _http = new(new SocketsHttpHandler { CookieContainer = Cookies, AllowAutoRedirect = false, UseProxy = false })
        {
            Timeout = Tool.Longest, // an import hashes thousands of passwords, beside other tests
        };
    }

    /// <summary>The console's address. Cookies ignore the port, so it can be changed to another node's.</summary>
    public string Url { get; set; }

    public CookieContainer Cookies { get; } = new();

    /// <summary>The antiforgery token of the last page that had one.</summary>
    public string Token { get; set; } = "";

    public static async Task<ConsoleClient> OfAsync(ConsoleTenant tenant, Who who)
    {
        ConsoleClient client = new(tenant.Site.Url);
        await (who == Who.Anonymous ? client.GetAsync("/login") : client.LogInAsync(await tenant.LoginOfAsync(who)));
        return client;
    }

    public void Accept(string languages) => _http.DefaultRequestHeaders.AcceptLanguage.ParseAdd(languages);

    public async Task<Answer> TryLogInAsync(string name, string password, string page = "/login")
    {
        await GetAsync("/login");
        return await PostAsync(
            page, "login", $"name={Uri.EscapeDataString(name)}&password={Uri.EscapeDataString(password)}");
    }

    public async Task<Answer> LogInAsync(string name, string password = ConsoleTenant.Password)
    {
        Answer answer = await TryLogInAsync(name, password);
        Assert.True(answer.Status == 303, $"The login of {name} failed with {answer.Status}:\n{answer.Text}");
        return await GetAsync("/logout");
    }

    public Task<Answer> GetAsync(string page) => SendAsync(HttpMethod.Get, page, null);

    /// <param name="fields">The form, already encoded. The token is added.</param>
    public Task<Answer> PostAsync(string page, string action, string fields = "") => PostAsync(
        page, action,
        new StringContent(
            $"token={Uri.EscapeDataString(Token)}&{fields}", Encoding.UTF8, "application/x-www-form-urlencoded"));

    /// <summary>Sends a file in the field "file", and the other fields of the encoded form.</summary>
    public Task<Answer> UploadAsync(string page, string action, byte[] file, string fields = "")
    {
        MultipartFormDataContent form = new()
        {
            { new StringContent(Token), "token" }, { new ByteArrayContent(file), "file", "users.csv" },
        };
        foreach (string[] field in fields.Split('&', StringSplitOptions.RemoveEmptyEntries)
            .Select(one => one.Split('=')))
        {
            form.Add(new StringContent(Uri.UnescapeDataString(field[1])), field[0]);
        }

        return PostAsync(page, action, form);
    }

    public Task<Answer> PostAsync(string page, string action, HttpContent content) =>
        SendAsync(HttpMethod.Post, $"{page}{(page.Contains('?') ? '&' : '?')}do={action}", content);

    public void Dispose() => _http.Dispose();

    [GeneratedRegex("name=\"token\" value=\"([^\"]+)\"")]
    private static partial Regex TokenField();

    private async Task<Answer> SendAsync(HttpMethod method, string page, HttpContent? content)
    {
        using HttpRequestMessage request = new(method, Url + page) { Content = content };
        using HttpResponseMessage response = await _http.SendAsync(request, TestContext.Current.CancellationToken);
        string html = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        Token = TokenField().Match(html) is { Success: true } found ? found.Groups[1].Value : Token;
        return new(
            (int)response.StatusCode, response.Headers.Location?.OriginalString ?? "", html,
            response.Headers.ToDictionary(header => header.Key, header => string.Join('\n', header.Value)));
    }
}
