using System.Diagnostics;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using MailCluster.Integration.Support;
using MailCluster.LoadTest;
using MailCluster.LoadTest.Results;
using MailCluster.LoadTest.Scenarios;
using Xunit;

namespace MailCluster.Integration.LoadCommand;

/// <summary>Two generators play one scenario against a real node, and "load-merge" judges them as one run.</summary>
[Collection(nameof(Alone))]
[Trait("Group", "load")]
public sealed class LoadMergeTests(ITestOutputHelper output) : IDisposable
{
    private const int Users = 6;

    private static readonly Scenario Scenario = ScenarioFile.Parse(
        """
        {
          "name": "parts", "duration": "2s",
          "users": { "count": 6, "make": false, "name": "user{0:0000}", "domain": "example.test", "password": "pass{0:0000}" },
          "sizes": { "source": "none", "histogram": [[2000, 1]] },
          "clients": [{ "kind": "inbound", "name": "mx", "arrivals": { "process": "even", "rate": 20 } }],
          "thresholds": [{ "errors": 0 }]
        }
        """,
        "parts");

    private readonly Workplace _workplace = new();

    public void Dispose() => _workplace.Dispose();

    [Fact]
    public async Task The_merged_check_finds_a_planted_loss_and_the_report_agrees_with_the_terminal()
    {
        using Node node = Node.Start(new NodeSettings(_workplace) { SeedUsers = Users });
        LoadResult[] parts = await Task.WhenAll(PlayAsync(0), PlayAsync(1));
        long sent = parts.Sum(part => part.Operations[0].Done);
        Assert.All(parts, part => Assert.InRange(part.Operations[0].Done, 1, sent - 1));

        ToolResult good = Run("load-merge", "1.json", "0.json", "--result", "good.json", "--report", "good.html");
        Assert.Equal(0, good.ExitCode);
        Assert.Contains($"GREEN: {sent} messages acknowledged", good.Output, StringComparison.Ordinal);
        string[] cells = Regex.Match(good.Output, "^mx\t.*", RegexOptions.Multiline).Value.Split('\t');
        Assert.Contains(string.Join("</td><td>", cells[..7]), Read("good.html"), StringComparison.Ordinal);

        // The result of a generator that crashed is missing, but its ledger still counts.
        string finding = DeleteMessage(node, parts[1].Run);
        ToolResult crashed = Run("load-merge", "0.json", "--ledger", "1.ledger", "--settling", "1ms");
        Assert.Equal(1, crashed.ExitCode);
        Assert.Contains("Part 1 has no result.", crashed.Output, StringComparison.Ordinal);

        ToolResult bad = Run(
            "load-merge", "0.json", "1.json", "--settling", "1ms", "--result", "bad.json", "--junit", "bad.xml");
        Assert.Equal(1, bad.ExitCode);
        Assert.Contains(finding, bad.Output, StringComparison.Ordinal);
        Assert.Single(XDocument.Parse(Read("bad.xml")).Descendants("failure"));

        ToolResult compared = Run("load-compare", "good.json", "bad.json", "--report", "change.html");
        Assert.Equal(0, compared.ExitCode);
        Assert.Contains($"mx\tper s\t{cells[5]}\t{cells[5]}\t0.0 %", compared.Output, StringComparison.Ordinal);
        Assert.Contains("id=\"comparison\"", Read("change.html"), StringComparison.Ordinal);

        Assert.Equal(64, Run("load-merge", "0.json", "1.json", "--no-check", "--result", "1.ledger").ExitCode);
        File.Delete(_workplace.File("1.ledger"));
        Assert.Equal(69, Run("load-merge", "0.json", "1.json").ExitCode);
    }

    private async Task<LoadResult> PlayAsync(int index)
    {
        LoadWishes options = new()
        {
            Scenario = Scenario,
            Part = new RunPart(index, 2),
            LedgerPath = _workplace.File($"{index}.ledger"),
            ReadyFiles = [_workplace.File("ready")],
        };
        LoadResult result = await LoadRun.RunAsync(options, TestContext.Current.CancellationToken);

        // A busy machine may start one part late, which is not the subject here.
        ResultFile.Write(_workplace.File($"{index}.json"), result with { Started = DateTimeOffset.UnixEpoch });
        return result;
    }

    /// <summary>Deletes a message of the run behind its generator's back, and returns the expected finding.</summary>
    private static string DeleteMessage(Node node, string run)
    {
        Match FirstMark(int user) => Regex.Match(
            node.Mailbox(user).FirstOrDefault()?.Text ?? "", $@"X-MailCluster-Load: {run} (\d+)");

        int user = Enumerable.Range(1, Users).First(user => FirstMark(user).Success);
        string number = FirstMark(user).Groups[1].Value;
        using Dialogue dialogue = Dialogue.Pop3(node.Pop3, Node.User(user), Node.Password(user));
        dialogue.Ask("DELE 1", "+OK");
        dialogue.Ask("QUIT", "+OK");
        return $"Lost: {Node.User(user)}: message {number} was acknowledged";
    }

    private string Read(string name) => File.ReadAllText(_workplace.File(name));

    private ToolResult Run(params string[] arguments)
    {
        ToolResult result = Tool.Try(
            new ProcessStartInfo(Programs.MailCluster, arguments) { WorkingDirectory = _workplace.Folder }, null);
        output.WriteLine(result.Output);
        return result;
    }
}
