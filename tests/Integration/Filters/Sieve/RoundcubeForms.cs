using System.Net;
using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Filters.Sieve;

/// <summary>Sends Roundcube's forms without a browser, also those that its pages no longer offer.</summary>
internal sealed partial class RoundcubeForms(Uri address) : IDisposable
{
    private readonly HttpClient _http = new(new SocketsHttpHandler { UseProxy = false }) { Timeout = Tool.Longest };
    private string _token = "";

    public async Task LogInAsync(string user, string password)
    {
        await SendAsync("", null);
        string page = await SendAsync(
            "_task=login", $"_action=login&_user={Uri.EscapeDataString(user)}&_pass={Uri.EscapeDataString(password)}");
        Assert.Contains("\"task\":\"mail\"", page, StringComparison.Ordinal);
    }

    /// <param name="action">The end of the action's name, and further parameters.</param>
    /// <param name="form">The encoded fields, or null for a GET request.</param>
    public Task<string> SieveAsync(string action, string? form = null) =>
        SendAsync($"_task=settings&_action=plugin.managesieve{action}", form);

    /// <summary>Saves a filter that flags messages with this subject.</summary>
    public Task<string> AddFilterAsync(string name, string subject, string query = "") => SieveAsync(
        $"-save&_framed=1{query}",
        $"_fid=&_name={Uri.EscapeDataString(name)}&_enabled=1&_join=allof&_header[0]=subject&_rule_op[0]=contains"
        + $"&_rule_target[0][]={subject}&_action_type[0]=addflag&_action_flags[0][]=%5CFlagged");

    public void Dispose() => _http.Dispose();

    [GeneratedRegex("\"request_token\":\"(\\w+)\"")]
    private static partial Regex Token();

    private async Task<string> SendAsync(string query, string? form)
    {
        using HttpRequestMessage request = new(form is null ? HttpMethod.Get : HttpMethod.Post, $"{address}?{query}");
        if (form is not null)
        {
            request.Content =
                new StringContent($"_token={_token}&{form}", Encoding.UTF8, "application/x-www-form-urlencoded");
        }

        using HttpResponseMessage response = await _http.SendAsync(request, TestContext.Current.CancellationToken);
        string page = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        Assert.True(response.StatusCode == HttpStatusCode.OK, $"{query}: {response.StatusCode}\n{page}");
        if (Token().Match(page) is { Success: true } match)
        {
            _token = match.Groups[1].Value;
        }

        return page;
    }
}
