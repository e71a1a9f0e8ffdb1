using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration;

/// <summary>Follows the first steps of a developer who has just cloned the repository.</summary>
[Trait("Group", "packages")]
public sealed partial class NewUserTests
{
    [Fact]
    [Trait("Tier", "drill")]
    public void Run_sh_builds_and_serves_and_the_lines_it_prints_send_and_read_a_message()
    {
        Tool.Require("curl");
        using Workplace workplace = new();
        NodeSettings settings = new(workplace)
        {
            Command = ["bash", Checkout(workplace)],
            SeedUsers = 0,
            LongestStart = TimeSpan.FromMinutes(12), // it builds, beside another test
        };
        settings.Root["Node"]!.AsObject().Remove("DataDirectory");
        settings.Pop3.Remove("LoginType");
        string passwords;
        using (Node node = Node.Start(settings))
        {
            passwords = Passwords(node);
            Tool.Run("sh", "-c", LineBelow(node, "Send a message:"));
            Assert.Contains("It works.", Tool.Run("sh", "-c", LineBelow(node, "Read it:")), StringComparison.Ordinal);
            node.Interrupt();
            Assert.Equal(0, node.WaitForExit());
        }

        using Node again = Node.Start(settings);
        Assert.Equal(passwords, Passwords(again));
        Assert.Contains("It works.", Tool.Run("sh", "-c", LineBelow(again, "Read it:")), StringComparison.Ordinal);
        Assert.Equal(0, again.Stop());
    }

    [Fact]
    public void A_node_starts_without_a_configuration_file()
    {
        string output = Tool.Run(Programs.MailCluster, "check-config");
        Assert.DoesNotContain("cannot", output, StringComparison.OrdinalIgnoreCase);
        Assert.Contains("serve", Tool.Run(Programs.MailCluster, "--help"), StringComparison.Ordinal);
    }

    /// <summary>Copies the source files without any build output.</summary>
    private static string Checkout(Workplace workplace)
    {
        string folder = workplace.File("checkout");
        foreach (string file in Directory.EnumerateFiles(Programs.Root, "*", SearchOption.TopDirectoryOnly)
            .Concat(Directory.EnumerateFiles(Path.Combine(Programs.Root, "src"), "*", SearchOption.AllDirectories)))
        {
            string relative = Path.GetRelativePath(Programs.Root, file);
            if (!relative.Split('/').Any(part => part is "bin" or "obj"))
            {
                string copy = Path.Combine(folder, relative);
                Directory.CreateDirectory(Path.GetDirectoryName(copy)!);
                File.Copy(file, copy);
            }
        }

        return Path.Combine(folder, "run.sh");
    }

    private static string LineBelow(Node node, string heading)
    {
        // This is the last line of the instructions.
        node.WaitForLog("Ctrl-C stops it.");
        string[] lines = [.. node.LogUpToNow().Split('\n').Select(line => line.Trim())];
        int at = Array.IndexOf(lines, heading);
        return lines[at + 1];
    }

    private static string Passwords(Node node)
    {
        node.WaitForLog("Read it:");
        string text = string.Join('\n', Password().Matches(node.LogUpToNow()).Select(match => match.Value));
        Assert.Contains("alice@example.test", text, StringComparison.Ordinal);
        Assert.Contains("bob@example.test", text, StringComparison.Ordinal);
        return text;
    }

    [GeneratedRegex(@"(alice|bob)@example\.test\W+[A-Za-z0-9]{12,}")]
    private static partial Regex Password();
}
