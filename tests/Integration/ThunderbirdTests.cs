using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration;

/// <summary>
/// The node and Thunderbird share a network namespace that has only loopback, and a hosts file of their own.
/// </summary>
[Trait("Group", "certificates")]
public sealed class ThunderbirdTests
{
    /// <summary>Each domain offers one way to find its settings, and unhosted.test leads here by mistake.</summary>
    private static readonly string[] Names =
        ["autoconfig.first.test", "second.test", "autodiscover.third.test", "autoconfig.unhosted.test"];

    [Fact]
    [Trait("Requirement", "EX07-RFC-2616")]
    public void Thunderbird_finds_its_settings_from_the_address_alone()
    {
        Tool.RequireRoot();
        Tool.Require("thunderbird", "unshare", "nsenter", "ip", "openssl", "python3");
        using Workplace workplace = new();
        using Node node = Node.Start(SettingsIn(workplace));
        string[] inside = ["--target", $"{node.ProcessId}", "--net", "--mount"];
        foreach (string domain in (string[])["first.test", "second.test", "third.test"])
        {
            Tool.Run(
                "nsenter", [.. inside, Programs.MailCluster, "domain", "add", domain, "--config", node.Configuration]);
        }

        ToolResult found = Tool.TryInHome(
            "nsenter", workplace.Folder,
            [
                .. inside, "python3", Path.Combine(Programs.Root, "tests/Integration/Support/thunderbird.py"),
                workplace.File("profile"), workplace.File("ca.pem"), "ann@first.test", "bob@second.test",
                "eve@third.test", "joe@unhosted.test",
            ]);

        static string Settings(string user) =>
            $"imap mail.provider.test 993 SSL {user}, smtp mail.provider.test 587 STARTTLS {user}\n";
        Assert.Equal(
            Settings("ann@first.test") + Settings("bob@second.test") + Settings("eve@third.test") + "nothing\n",
            found.Output);
    }

    private static NodeSettings SettingsIn(Workplace workplace)
    {
        string[] request = ["req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes"];
        (string ca, string caKey) = (workplace.File("ca.pem"), workplace.File("ca.key"));
        (string certificate, string key) = (workplace.File("web.pem"), workplace.File("web.key"));
        Tool.Run("openssl", [.. request, "-subj", "/CN=Test CA", "-keyout", caKey, "-out", ca]);
        Tool.Run(
            "openssl",
            [
                .. request, "-subj", "/CN=web", "-CA", ca, "-CAkey", caKey, "-keyout", key, "-out", certificate,
                "-addext", "basicConstraints=CA:FALSE", "-addext", $"subjectAltName=DNS:{string.Join(",DNS:", Names)}",
            ]);
        workplace.Write("hosts", $"127.0.0.1 localhost {string.Join(' ', Names)}\n");
        NodeSettings settings = new(workplace)
        {
            SeedUsers = 0,
            Wrapper =
            [
                "unshare", "--net", "--mount", "--propagation", "private", "sh", "-c",
                "ip link set lo up && mount --bind hosts /etc/hosts && exec \"$@\"", "sh",
            ],
        };
        settings.Root["Http"]!["Endpoint"] = "127.0.0.1:8080";
        settings.Root["Web"] = JsonNode.Parse("""{ "Bindings": [ { "Endpoint": "127.0.0.1:443" } ] }""");
        settings.Root["Tls"] = JsonNode.Parse(
            $$"""{ "Certificates": [ { "CertificateFile": "{{certificate}}", "KeyFile": "{{key}}" } ] }""");
        settings.Root["Discovery"] = JsonNode.Parse(
            """{ "HostName": "mail.provider.test", "Imap": { "Port": 993 }, "Submission": { "Port": 587 } }""");
        return settings;
    }
}
