using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing.Dns;
using Xunit;

namespace MailCluster.Integration.WebConsole;

/// <summary>A node with a console, and a DNS server for it on loopback. The tests of one class share it.</summary>
public sealed class ConsoleSite : IAsyncDisposable
{
    /// <summary>
    /// A remote domain whose server defers all mail. Its reply to html@ contains <see cref="Markup"/>.
    /// </summary>
    internal const string BusyDomain = "busy.example";

    /// <summary>Text that must never become an element of a page.</summary>
    internal const string Markup = "<img/src=x/onerror=alert(1)>\"'&lt;";

    private static int s_tenants;

    private readonly HttpClient _api = new();
    private readonly Workplace _workplace = new();
    private readonly OtherHosts _hosts = NewHosts();
    private readonly NodeCluster? _cluster;
    private readonly Node? _single;

    public ConsoleSite()
        : this(_ => { })
    {
    }

    internal ConsoleSite(Action<NodeSettings> change)
    {
        NodeSettings settings = new(_workplace) { SeedUsers = 0 };
        Configure(settings);
        change(settings);
        _single = Node.Start(settings);
        Authorize(Path.Combine(_workplace.DataDirectory, "admin.token"));
    }

    /// <summary>Starts a cluster on PostgreSQL instead of a single node.</summary>
    internal ConsoleSite(int nodes, Action<NodeSettings>? change = null)
    {
        _cluster = NodeCluster.Start(
            nodes, users: 0,
            settings =>
            {
                // The browser competes with the nodes for the CPU, which must not cost them their leases.
                settings.Root[nameof(Cluster)]!["LeaseDuration"] = "00:00:10";
                Configure(settings);
                change?.Invoke(settings);
            },
            isLoopback: true);
        Authorize((string)_cluster.Settings(1).Root["Http"]!["AdminTokenFile"]!);
    }

    internal LoopbackDns Dns => _hosts.Dns;

    internal OtherHosts Hosts => _hosts;

    internal Workplace Workplace => _workplace;

    internal NodeCluster Cluster => _cluster!;

    /// <summary>The single node, or a running node of the cluster.</summary>
    internal Node Node => _single ?? _cluster!.Any(0)!;

    /// <summary>The address of the console, without a slash at its end.</summary>
    internal string Url => UrlOf(Node);

    internal static string UrlOf(Node node) => $"http://{node.Endpoint("web")}/console";

    /// <summary>Adds a tenant with a domain and two users. Without a name, it gets a new one.</summary>
    internal async Task<ConsoleTenant> AddTenantAsync(string? name = null, string? domain = null)
    {
        string number = Interlocked.Increment(ref s_tenants).ToString("D4", CultureInfo.InvariantCulture);
        ConsoleTenant tenant = new(this, name ?? $"Tenant {number}", domain ?? $"tenant{number}.test");
        await ApiAsync(HttpMethod.Post, "domains", new { name = tenant.Domain, tenant = tenant.Name });
        foreach (string address in (string[])[tenant.User, tenant.Colleague])
        {
            await ApiAsync(HttpMethod.Post, "users", new { address, password = ConsoleTenant.Password });
        }

        return tenant;
    }

    /// <summary>Calls the admin API with the token file, and expects success.</summary>
    /// <param name="path">The path below /admin/v1/.</param>
    internal async Task<JsonElement> ApiAsync(HttpMethod method, string path, object? body = null)
    {
        using HttpRequestMessage request = new(method, new Uri(Node.Http, $"admin/v1/{path}"));
        request.Content = body is null ? null : JsonContent.Create(body);
        using HttpResponseMessage response = await _api.SendAsync(request, TestContext.Current.CancellationToken);
        string text = await response.Content.ReadAsStringAsync(TestContext.Current.CancellationToken);
        Assert.True(response.IsSuccessStatusCode, $"{method} {path}: {response.StatusCode} {text}");
        return JsonElement.Parse(text.Length == 0 ? "null" : text);
    }

    internal Task<JsonElement> ApiAsync(string path) => ApiAsync(HttpMethod.Get, path);

    /// <summary>Runs SQL on the single node's store.</summary>
    internal string Sql(string statements) => Tool.Run(
        "sqlite3", "-cmd", ".timeout 30000", Directory.GetFiles(_workplace.DataDirectory, "*.db").Single(), statements)
        .Trim();

    /// <summary>Copies the single node's store into the directory from which the console restores.</summary>
    internal void BackUp(string name) =>
        Sql($".backup '{Path.Combine(Directory.CreateDirectory(_workplace.File("backups")).FullName, name)}'");

    public ValueTask DisposeAsync()
    {
        _single?.Dispose();
        _cluster?.Dispose();
        _api.Dispose();
        _hosts.Dispose();
        _workplace.Dispose();
        return ValueTask.CompletedTask;
    }

    private static OtherHosts NewHosts()
    {
        OtherHosts hosts = new();
        hosts.Add(BusyDomain, command => ValueTask.FromResult(
            !command.StartsWith("RCPT", StringComparison.OrdinalIgnoreCase) ? null
            : command.Contains("<html@", StringComparison.Ordinal) ? $"451 4.7.1 {Markup}"
            : "451 4.7.1 Greylisted, please try again later"));
        return hosts;
    }

    private void Authorize(string tokenFile) =>
        _api.DefaultRequestHeaders.Authorization = new("Bearer", File.ReadAllText(tokenFile).Trim());

    private void Configure(NodeSettings settings)
    {
        settings.Root["Web"] = JsonNode.Parse("""{ "Bindings": [{ "Endpoint": "127.0.0.1:0", "Tls": "None" }] }""");
        settings.Root["Jmap"] = new JsonObject { ["Enabled"] = true };
        settings.Root["Import"] = new JsonObject { ["Enabled"] = true };
        settings.Root["Imap"] = JsonNode.Parse(
            """{ "Bindings": [{ "Name": "imaps", "Endpoint": "127.0.0.1:0", "Tls": "Implicit" }] }""");
        settings.Root["Restore"] = new JsonObject { ["Directory"] = _workplace.File("backups") };
        settings.Root["Reports"] = new JsonObject { ["Read"] = true };
        settings.Root["Accounts"] = new JsonObject { ["MaxLogonDelay"] = "00:00:00" };

        // The CA's name has no address, so names are checked but nothing is ordered.
        settings.Root["Acme"] = new JsonObject { ["DirectoryUrl"] = "https://ca.invalid/directory" };
        _hosts.Connect(settings);
        settings.Root["Outbound"]!["RetryAfter"] = "01:00:00";
        settings.Root["Outbound"]!["MaxRetryAfter"] = "01:00:00";
    }
}
