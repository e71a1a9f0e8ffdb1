using System.Net;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Integration.WebConsole;
using PuppeteerSharp;

namespace MailCluster.Integration.Access.Webmail;

/// <summary>
/// A console at localhost, and Roundcube with the shipped settings at 127.0.0.1. Browsers take them for two sites.
/// </summary>
public class WebmailSite : IAsyncDisposable
{
    public const string Provider = "Example <Post>";

    private readonly Workplace _workplace = new();
    private readonly RoundcubeServer _server;

    public WebmailSite()
        : this(isLogin: true)
    {
    }

    protected WebmailSite(bool isLogin)
    {
        // Each side needs the other's port, so Roundcube reads the node's from a file that is written later.
        IPEndPoint unused = new(IPAddress.Loopback, 1);
        _server = new(_workplace, unused, unused, more: $"eval(file_get_contents('{_workplace.File("shipped")}'));");
        Console = new(settings =>
        {
            settings.Root["Sieve"] = JsonNode.Parse("""{ "Bindings": [{ "Endpoint": "127.0.0.1:0" }] }""");
            settings.Root["Accounts"]!["TrustedNetworks"] = new JsonArray("127.0.0.1");
            settings.Root["SingleSignOn"] = JsonNode.Parse(
                """{ "AllowedNetworks": ["127.0.0.1/32"], "Timeout": "00:01:00" }""");
            settings.Root[nameof(Console)] = new JsonObject
            {
                ["ProviderName"] = Provider,
                ["WebmailUrl"] = Address.ToString(),
                ["WebmailLogin"] = isLogin,
            };
        });
        Configure();
    }

    internal ConsoleSite Console { get; }

    internal Node Node => Console.Node;

    internal Uri Address => _server.Address;

    internal string ConsoleUrl => $"http://localhost:{Node.Endpoint("web").Port}/console";

    /// <summary>Waits until Roundcube has loaded one of its tasks.</summary>
    internal static async Task WaitForTaskAsync(ConsoleBrowser window, string task) =>
        await window.Page.WaitForFunctionAsync(
            "task => window.rcmail?.loaded && rcmail.env.task == task && !rcmail.busy && jQuery.active == 0",
            new WaitForFunctionOptions { PollingInterval = 50 }, task);

    /// <summary>Replaces Roundcube's settings.</summary>
    /// <param name="variables">Further variables, such as "ERASE_USERS=true".</param>
    internal void Configure(params string[] variables)
    {
        string[] all =
        [
            "HOST=127.0.0.1", "VERIFY_TLS=false", $"IMAPS_PORT={Node.Endpoint("imaps").Port}",
            $"SUBMISSIONS_PORT={Node.Endpoint("submissions").Port}", $"WEB_URL=http://{Node.Endpoint("web")}",
            $"CONSOLE_URL={ConsoleUrl}", .. variables,
        ];
        File.WriteAllText(
            _workplace.File("shipped"),
            string.Concat(all.Select(variable => $"putenv('MAILCLUSTER_{variable}');"))
            + $"include '{Programs.Root}/deploy/helm/mailcluster/files/roundcube.php';");
    }

    /// <summary>Runs SQL on Roundcube's database.</summary>
    internal string Sql(string statements) =>
        Tool.Run("sqlite3", "-cmd", ".timeout 30000", _workplace.File("database"), statements).Trim();

    public async ValueTask DisposeAsync()
    {
        _server.Dispose();
        await Console.DisposeAsync();
        _workplace.Dispose();
        GC.SuppressFinalize(this);
    }
}

/// <summary>A site without the setting WebmailLogin, where Roundcube shows its own form.</summary>
public sealed class WebmailFormSite() : WebmailSite(isLogin: false);
