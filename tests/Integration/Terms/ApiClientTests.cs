using System.Diagnostics;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using MailCluster.Testing.Dns;
using Xunit;

namespace MailCluster.Integration.Terms;

/// <summary>Generates a client from a running node's document, and runs examples/billing-client with it.</summary>
[Trait("Group", "operations")]
public sealed class ApiClientTests
{
    private static readonly string Example = Path.Combine(Programs.Root, "examples/billing-client");

    [Fact]
    public async Task The_generated_client_compiles_and_plays_a_customers_life()
    {
        Tool.Require("node", "npm");
        using Workplace workplace = new();
        string project = CopyExample(workplace);
        await using LoopbackDns dns = new();
        NodeSettings settings = new(workplace);
        settings.Root["Outbound"] = new JsonObject { ["Resolvers"] = new JsonArray(dns.EndPoint.ToString()) };
        settings.Root["Web"] = JsonNode.Parse("""{ "Bindings": [{ "Name": "web", "Endpoint": "127.0.0.1:0" }] }""");
        using Node node = Node.Start(settings);
        string token = File.ReadAllText(Path.Combine(workplace.DataDirectory, "admin.token")).Trim();

        Npm("generate");
        File.Copy(Path.Combine(Programs.Root, "tests/Integration/Terms/api-types.ts"), $"{project}/api-types.ts");
        Npm("check");
        string output = Npm("start");

        Assert.Matches(@"Publish: \S+\.smith\.example TXT ""\S+""", output);
        Assert.Contains("The plan is full", output, StringComparison.Ordinal);
        Assert.Contains("A new order is refused", output, StringComparison.Ordinal);
        Assert.Contains("Locked: Invoice 77 is overdue.", output, StringComparison.Ordinal);
        Assert.Matches("Warning: .*c1042", output);
        Assert.Matches(@"Usage on \d{4}-\d\d-\d\d: 2 users", output);
        Assert.Matches(@"Login link: https://\S+/console/", output);
        Assert.Equal("small", (string?)JsonNode.Parse(node.Admin("tenant", "show", "c1042", "--json"))!["plan"]);
        Assert.Empty(Maildrop.Read(node.Pop3, "ann@smith.example", "plum kettle orbit"));
        Assert.Empty(Maildrop.Read(node.Pop3, "bob@smith.example", "cedar pocket lantern"));
        Assert.Equal(
            [
                "tenant.add", "tenant.change", "tenant.lock", "tenant.unlock", "tenant.change", "tenant.terminate",
                "tenant.reinstate",
            ],
            await TenantActionsAsync(node, token));

        string Npm(string script)
        {
            ProcessStartInfo start = new("npm", ["run", "--silent", script]) { WorkingDirectory = project };
            start.Environment["MAILCLUSTER_ADMIN_URL"] = node.Http.ToString();
            start.Environment["MAILCLUSTER_ADMIN_TOKEN"] = token;
            start.Environment["no_proxy"] = "127.0.0.1";
            start.Environment["npm_config_update_notifier"] = "false";
            ToolResult result = Tool.Try(start, null);
            Assert.True(result.ExitCode == 0, $"npm run {script}:\n{result.Output}");
            return result.Output;
        }
    }

    [Fact]
    public void The_example_bypasses_no_type_check() => Assert.DoesNotMatch(
        @"\bany\b|\bas\b|@ts-|[\w)\]]![^=]",
        string.Join('\n', File.ReadLines($"{Example}/billing.ts").Where(IsCode)));

    private static bool IsCode(string line) =>
        !line.TrimStart().StartsWith('/') || line.Contains("@ts-", StringComparison.Ordinal);

    /// <summary>tests/install-tools.sh has installed the packages of the lock file.</summary>
    private static string CopyExample(Workplace workplace)
    {
        string hash = Convert.ToHexStringLower(SHA256.HashData(File.ReadAllBytes($"{Example}/package-lock.json")));
        string packages = Tool.RequireFolder($"billing-client-{hash[..12]}");
        string project = Directory.CreateDirectory(workplace.File("client")).FullName;
        foreach (string name in (string[])["package.json", "tsconfig.json", "billing.ts"])
        {
            File.Copy($"{Example}/{name}", $"{project}/{name}");
        }

        Directory.CreateSymbolicLink($"{project}/node_modules", $"{packages}/node_modules");
        return project;
    }

    /// <summary>Returns the audited changes of the tenant itself, oldest first.</summary>
    private static async Task<IEnumerable<string>> TenantActionsAsync(Node node, string token)
    {
        using HttpClient http = new() { BaseAddress = node.Http };
        http.DefaultRequestHeaders.Authorization = new("Bearer", token);
        string page = await http.GetStringAsync(
            "admin/v1/audit?action=tenant&target=c1042", TestContext.Current.CancellationToken);
        return JsonNode.Parse(page)!["items"]!.AsArray().Select(entry => (string)entry!["action"]!).Reverse();
    }
}
