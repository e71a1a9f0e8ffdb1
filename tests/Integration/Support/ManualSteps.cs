using System.Text.RegularExpressions;
using Xunit;

namespace MailCluster.Integration.Support;

/// <summary>The mailcluster commands of one section of the manual, which a test must run in their order.</summary>
internal sealed partial class ManualSteps
{
    private readonly Queue<string> _commands;
    private readonly Dictionary<string, string> _examples;

    /// <param name="examples">Maps the manual's example values to the test's. They are replaced in this order.</param>
    public ManualSteps(string page, string heading, Dictionary<string, string> examples)
    {
        string section = File.ReadAllText(Path.Combine(Programs.Root, "docs", page))
            .Split($"# {heading}\n")[1].Split("\n## ")[0].Replace("\\\n", " ", StringComparison.Ordinal);
        _commands = new(section.Split('\n').Select(line => line.Split(" # ")[0].Trim())
            .Where(line => line.StartsWith("mailcluster ", StringComparison.Ordinal)));
        _examples = examples;
    }

    /// <summary>Runs the next command, which must begin with these words.</summary>
    /// <param name="more">Further options, which the manual mentions in its text.</param>
    public string Run(Node node, string beginning, params string[] more)
    {
        string command = _commands.Dequeue();
        Assert.StartsWith($"mailcluster {beginning} ", command, StringComparison.Ordinal);
        return node.Admin(
        [
            .. Word().Matches(command).Skip(1).Select(word => _examples.Aggregate(
                word.Value.Trim('\''), (text, pair) => text.Replace(pair.Key, pair.Value, StringComparison.Ordinal))),
            .. more,
        ]);
    }

    public void AssertDone() => Assert.Empty(_commands);

    [GeneratedRegex(@"'[^']*'|\S+")]
    private static partial Regex Word();
}
