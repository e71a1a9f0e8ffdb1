using System.Text.Json.Nodes;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>Keeps the tests that share a fixture's node from depending on each other.</summary>
internal sealed class FixtureState : IDisposable
{
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

    private readonly Node _node;
    private readonly string _tokenFile;
    private readonly SharedState _watch;
    private string[] _last = [];

    /// <summary>Fails each test that leaves the node's configuration or the host's sending settings changed.</summary>
    public FixtureState(Node node, NodeSettings settings)
    {
        _node = node;
        _tokenFile = (string?)settings.Root["Http"]?["AdminTokenFile"]
            ?? Path.Combine(settings.Workplace.DataDirectory, "admin.token");
        _watch = new(DescribeAsync);
        if (TestContext.Current.Test is not null)
        {
            // The test that has started the node must not leave a change either.
            _watch.RememberAsync().GetAwaiter().GetResult();
        }
    }

    /// <summary>
    /// Real clients all connect from 127.0.0.1, so the failed logins of one test would count against the next.
    /// A fixture whose subject is that limit sets it.
    /// </summary>
    public static void LiftSharedLimits(NodeSettings settings)
    {
        JsonNode accounts = settings.Root["Accounts"] ??= new JsonObject();
        accounts.AsObject().TryAdd("MaxLogonFailuresPerSource", null);
    }

    public void Dispose() => _watch.Dispose();

    private async Task<string[]> DescribeAsync()
    {
        if (_node.HasExited)
        {
            return _last;
        }

        using HttpRequestMessage request = new(HttpMethod.Get, new Uri(_node.Http, "admin/v1/sending"));
        request.Headers.Authorization = new("Bearer", (await File.ReadAllTextAsync(_tokenFile)).Trim());
        using HttpResponseMessage response = await Http.SendAsync(request);
        string sending = await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
        _last = [sending, .. await File.ReadAllLinesAsync(_node.Configuration)];
        return _last;
    }
}
