using System.Net.Sockets;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using MailCluster.Integration.WebConsole;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration;

/// <summary>Runs what "./run.sh --webmail" runs after its build.</summary>
[Trait("Group", "sieve")]
public sealed partial class DemoWebmailTests
{
    [Fact]
    public void Missing_packages_are_named_before_the_build()
    {
        Tool.Require("dpkg-query");
        using Workplace workplace = new();

        ToolResult result = Tool.Try(
            "env", null, $"DPKG_ADMINDIR={workplace.Folder}", "bash", $"{Programs.Root}/run.sh", "--webmail");

        Assert.Equal(1, result.ExitCode);
        Assert.Matches("apt-get install .*roundcube-core roundcube-plugins roundcube-sqlite3", result.Output);
    }

    [Fact]
    public async Task One_click_on_the_first_page_opens_the_inbox_and_Roundcube_ends_with_the_node()
    {
        Tool.Require("php", "setpriv");
        Assert.SkipUnless(Directory.Exists("/usr/share/roundcube"), "roundcube-core is not installed");
        using Workplace workplace = new();
        NodeSettings settings = new(workplace)
        {
            Command =
            [
                "env", "MailCluster__Sieve__Bindings__0__Endpoint=127.0.0.1:0",
                $"{Programs.Root}/deploy/local-webmail.sh", Programs.MailCluster, workplace.DataDirectory,
            ],
            SeedUsers = 1,
        };
        settings.Root["Web"] = JsonNode.Parse("""{ "Bindings": [{ "Endpoint": "127.0.0.1:0", "Tls": "None" }] }""");
        settings.Root["Imap"] = JsonNode.Parse(
            """{ "Bindings": [{ "Name": "imaps", "Endpoint": "127.0.0.1:0", "Tls": "Implicit" }] }""");
        using Node node = Node.Start(settings);
        node.WaitForLog("Ctrl-C stops it.");
        Uri webmail = new(PrintedAddress().Match(node.LogUpToNow()).Groups[1].Value);
        ConsoleMail.Deliver(node, Node.User(1));
        await using IBrowser browser = await Chromium.StartAsync(workplace);
        ConsoleBrowser window = await ConsoleBrowser.OpenAsync(browser, ConsoleSite.UrlOf(node));

        await window.LogInAsync(Node.User(1), Node.Password(1));
        await window.FollowAsync("Open webmail");

        await window.Page.WaitForSelectorAsync("#messagelist tr.message");
        Assert.Contains("Your order", await window.TextAsync("#messagelist"), StringComparison.Ordinal);
        Assert.StartsWith(webmail.ToString(), window.Page.Url, StringComparison.Ordinal);
        Assert.Equal(0, node.Stop());
        Until.True(() => IsClosed(webmail), "PHP has ended");
    }

    [GeneratedRegex(@"Open webmail as one of them: (\S+)")]
    private static partial Regex PrintedAddress();

    private static bool IsClosed(Uri address)
    {
        try
        {
            using TcpClient client = new("127.0.0.1", address.Port);
            return false;
        }
        catch (SocketException)
        {
            return true;
        }
    }
}
