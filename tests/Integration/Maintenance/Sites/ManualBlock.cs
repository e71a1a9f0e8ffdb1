using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Maintenance.Sites;

/// <summary>Finds blocks of shell commands in the manual.</summary>
internal static partial class ManualBlock
{
    /// <summary>Returns the only block under the heading that contains the text, without its indentation.</summary>
    public static string Find(string page, string heading, string text)
    {
        string content = File.ReadAllText(Path.Combine(Programs.Root, "docs", page));
        string section = content.Split($"# {heading}\n")[1].Split("\n##")[0];
        Match block = Assert.Single(
            Block().Matches(section), each => each.Value.Contains(text, StringComparison.Ordinal));
        int indentation = block.Groups[1].Length;
        string[] lines = block.Groups[2].Value.TrimEnd().Split('\n');
        return string.Concat(lines.Select(line => line[indentation..] + "\n"));
    }

    [GeneratedRegex(@"^( *)```sh\n(.*?)^ *```", RegexOptions.Multiline | RegexOptions.Singleline)]
    private static partial Regex Block();
}
