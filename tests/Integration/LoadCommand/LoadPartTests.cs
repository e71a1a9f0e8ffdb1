using System.Diagnostics;
using System.Text.Json.Nodes;
using System.Xml.Linq;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.LoadCommand;

/// <summary>Runs "mailcluster load" as a pipeline does: in parts, with thresholds and with output files.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "load")]
public sealed class LoadPartTests(ITestOutputHelper output) : IDisposable
{
    private const string Scenario = """
        {
          "duration": "2s",
          "users": { "count": 8, "tenants": 2 },
          "sources": { "addresses": 10 },
          "clients": [
            { "kind": "submission", "arrivals": { "process": "even", "rate": 5.1 } },
            { "kind": "sync", "idle": "1ms", "arrivals": { "process": "even", "rate": 5.1 } }
          ],
          "thresholds": [{ "errors": 0 }, { "command": "RETR", "p99": "1m" }]
        }
        """;

    private readonly Workplace _workplace = new();

    public void Dispose() => _workplace.Dispose();

    [Fact]
    public async Task Two_parts_create_their_own_users_and_fail_only_a_threshold_without_data()
    {
        NodeSettings settings = new(_workplace);
        ImapNode.Configure(settings);
        using Node node = Node.Start(settings);
        _workplace.Write("scenario.json", Scenario);

        ToolResult[] parts = await Task.WhenAll(Task.Run(() => Play(0)), Task.Run(() => Play(1)));

        foreach ((int index, ToolResult part) in parts.Index())
        {
            output.WriteLine(part.Output);
            Assert.Equal(99, part.ExitCode);
            Assert.Contains("GREEN: 5 messages acknowledged", part.Output, StringComparison.Ordinal);
            Assert.Contains("submission\tAUTH\t5\t0\t", part.Output, StringComparison.Ordinal);
            Assert.Contains("sync\tSELECT\t5\t0\t", part.Output, StringComparison.Ordinal);
            Assert.Contains("FAILED: Threshold RETR p99", part.Output, StringComparison.Ordinal);
            Assert.Single(XDocument.Load(_workplace.File($"{index}.xml")).Descendants("failure"));
            JsonNode result = JsonNode.Parse(File.ReadAllText(_workplace.File($"{index}.json")))!["result"]!;
            Assert.Equal((index, 5), ((int)result["part"]!["index"]!, (int)result["verdict"]!["found"]!));
        }

        Assert.Equal(0, node.Stop());
    }

    [Theory]
    [InlineData("--part 2 --parts 2", "from 0 to 1")]
    [InlineData("--part 0 --parts 2 --find-capacity", "needs a single generator")]
    [InlineData("--result nowhere/result.json", "cannot be written")]
    [InlineData("--result scenario.json", "is named twice")]
    public void Wrong_options_are_refused_before_the_run(string options, string text)
    {
        _workplace.Write("scenario.json", Scenario);
        ToolResult result = Load(options);
        Assert.Equal(64, result.ExitCode);
        Assert.Contains(text, result.Output, StringComparison.Ordinal);
        Assert.Equal(Scenario, File.ReadAllText(_workplace.File("scenario.json")));
    }

    private ToolResult Play(int part) => Load(
        $"--part {part} --parts 2 --start-at 1s --result {part}.json --junit {part}.xml --ready-file ready",
        "--token-file", Path.Combine(_workplace.DataDirectory, "admin.token"));

    private ToolResult Load(string options, params string[] more) => Tool.Try(
        new ProcessStartInfo(Programs.MailCluster, ["load", "scenario.json", .. options.Split(' '), .. more])
        {
            WorkingDirectory = _workplace.Folder,
        }, null);
}
