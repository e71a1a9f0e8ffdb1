using System.CommandLine;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using MailCluster.Admin.Commands;
using MailCluster.Frontend.Commands;
using Xunit;

namespace MailCluster.Frontend.Tests;

/// <summary>
/// Each names.txt in tests/Integration/Stored lists the commands, options, keys, metrics and routes that its release
/// added. For a new release, copy unreleased-names.txt, which this test writes beside the test program.
/// </summary>
public sealed class ReleasedNameTests(RunningNode node) : IClassFixture<RunningNode>
{
    [Fact]
    public async Task Every_released_command_option_key_metric_and_route_still_exists()
    {
        var stored = Path.Combine(RepositoryRoot.Find(), "tests/Integration/Stored");
        var released = Directory.GetDirectories(stored, "*.*.*")
            .SelectMany(folder => File.ReadLines(Path.Combine(folder, "names.txt"))).ToArray();
        using var client = node.Client();
        var api =
            JsonNode.Parse(await client.GetStringAsync("/openapi/v1.json", TestContext.Current.CancellationToken));
        var terminal = new Terminal(TextReader.Null, TextWriter.Null, TextWriter.Null, isInteractive: false);
        string[] current =
        [
            .. Names("command", CommandLine.Make(terminal), []),
            .. Documented("key", "configuration.md"),
            .. Documented("metric", "metrics.md"),
            .. from path in api!["paths"]!.AsObject()
               from method in path.Value!.AsObject()
               select $"route {method.Key.ToUpperInvariant()} {Regex.Replace(path.Key, "{[^}]*}", "{}")}",
        ];
        File.WriteAllLines(
            Path.Combine(AppContext.BaseDirectory, "unreleased-names.txt"),
            current.Except(released).Order(StringComparer.Ordinal));

        Assert.Contains("command user add --password-stdin", released);
        Assert.True(released.All(current.Contains), $"These are gone:\n{string.Join('\n', released.Except(current))}");
    }

    private static IEnumerable<string> Names(string path, Command command, Option[] inherited)
    {
        Option[] options = [.. inherited, .. command.Options];
        return
        [
            .. options.SelectMany(option => option.Aliases.Append(option.Name)).Select(name => $"{path} {name}"),
            .. from child in command.Subcommands
               from word in child.Aliases.Append(child.Name).Select(word => $"{path} {word}")
               from name in Names(word, child, [.. options.Where(option => option.Recursive)]).Append(word)
               select name,
        ];
    }

    /// <summary>Other tests compare these generated pages with the program.</summary>
    private static IEnumerable<string> Documented(string kind, string page) =>
        File.ReadLines(Path.Combine(RepositoryRoot.Find(), "docs", page))
            .Where(line => line.StartsWith("| `", StringComparison.Ordinal))
            .Select(line => $"{kind} {line.Split('`')[1]}");
}
