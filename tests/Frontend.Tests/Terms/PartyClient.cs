using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Frontend.Tests.Access.SingleSignOn;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Frontend.Tests.Support;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms;

/// <summary>An administrator who uses the API, the commands and the console. False means a refusal.</summary>
internal sealed class PartyClient(SignOnNode node, string who, string tokenFile) : IDisposable
{
    private readonly HttpClient _api = node.Running.Client(File.ReadAllText(tokenFile).Trim());
    private readonly HttpClient _browser = new(new SocketsHttpHandler { AllowAutoRedirect = false, UseProxy = false });
    private string _formToken = "";

    public string Who => who;

    /// <summary>The output of the last command, with its warnings.</summary>
    public string Output { get; private set; } = "";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public static async Task<PartyClient> OfTenantAsync(SignOnNode node, string tenant)
    {
        var file = Path.Combine(Directory.CreateDirectory(node.NewPath()).FullName, "token");
        await File.WriteAllTextAsync(file, (await node.RunAsync($"token add own --tenant {tenant}")).Output, Cancelled);
        return new(node, "tenant", file);
    }

    public async Task LogInAsync(string name)
    {
        await OpenAsync("login");
        Assert.True(await PostAsync("login?do=login", $"name={name}&password={ManagedNode.Password}"));
        await OpenAsync("logout");
    }

    public async Task<string> OpenAsync(string page)
    {
        var html = await _browser.GetStringAsync(new Uri(node.Web, $"/console/{page}"), Cancelled);
        _formToken = html.Split("name=\"token\" value=\"")[1].Split('"')[0];
        return html;
    }

    public async Task<bool> PostAsync(string page, string fields = "")
    {
        using var form = new StringContent(
            $"token={Uri.EscapeDataString(_formToken)}&{fields}", Encoding.UTF8, "application/x-www-form-urlencoded");
        using var answer = await _browser.PostAsync(new Uri(node.Web, $"/console/{page}"), form, Cancelled);
        return IsDone(answer);
    }

    /// <param name="body">JSON with single quotes.</param>
    public async Task<bool> SendAsync(string method, string path, string body = "")
    {
        using var request = new HttpRequestMessage(new(method), UrlOf(path))
        {
            Content = new StringContent(body.Replace('\'', '"'), Encoding.UTF8, "application/json"),
        };
        using var answer = await _api.SendAsync(request, Cancelled);
        return IsDone(answer);
    }

    public async Task<JsonNode> GetAsync(string path) =>
        JsonNode.Parse(await _api.GetStringAsync(UrlOf(path), Cancelled))!;

    public async Task<bool> RunAsync(string line)
    {
        var run = await CommandRun.AsPersonAsync(
            null, [.. line.Split(' '), "--url", node.Running.Url.ToString(), "--token-file", tokenFile]);
        Output = run.Output + run.Error;
        return run.Code == 0;
    }

    public void Dispose()
    {
        _api.Dispose();
        _browser.Dispose();
    }

    private static bool IsDone(HttpResponseMessage answer)
    {
        Assert.True((int)answer.StatusCode is < 400 or 403 or 409, $"{answer.RequestMessage}: {answer.StatusCode}");
        return (int)answer.StatusCode < 400;
    }

    private Uri UrlOf(string path) => new(new Uri(node.Running.Url, "/admin/v1/"), path);
}
