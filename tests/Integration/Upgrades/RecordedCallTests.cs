using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Upgrades;

/// <summary>Replays a script of the previous release. With MAILCLUSTER_RECORD=1, that release records it.</summary>
[Trait("Group", "upgrades")]
public sealed class RecordedCallTests
{
    [Fact]
    public void Released_calls_have_their_recorded_results_and_effects()
    {
        if (Environment.GetEnvironmentVariable("MAILCLUSTER_RECORD") == "1")
        {
            File.WriteAllLines(CallPlayer.Script, Play(Programs.Previous));
        }

        string[] recorded = [.. Facts(File.ReadLines(CallPlayer.Script))];
        string[] actual = [.. Facts(Play(Programs.MailCluster))];

        Assert.NotEmpty(recorded);
        string missing = string.Join('\n', recorded.Except(actual));
        Assert.True(missing.Length == 0, $"Recorded:\n{missing}\nNow:\n{string.Join('\n', actual.Except(recorded))}");
    }

    private static List<string> Play(string program)
    {
        using Workplace workplace = new();
        using OtherHosts hosts = new();
        NodeSettings settings = new(workplace) { Program = program };
        UpgradeWitness.Configure(settings, hosts);
        using Node node = Node.Start(settings);
        CallPlayer player = new(node, settings) { IsRecording = program == Programs.Previous };
        List<string> lines = [];
        foreach (string line in File.ReadLines(CallPlayer.Script).Where(line => line is not ['=' or '|', ..]))
        {
            lines.Add(line);
            lines.AddRange(CallPlayer.IsCall(line) ? player.Play(line) : []);
        }

        return lines;
    }

    /// <summary>Returns each status, line of text and JSON value, together with its call.</summary>
    private static List<string> Facts(IEnumerable<string> lines)
    {
        List<string> facts = [];
        int calls = 0;
        string call = "";
        foreach (string line in lines)
        {
            if (CallPlayer.IsCall(line))
            {
                call = $"{++calls}. {line}";
            }
            else if (line is ['|', ' ', '{', ..])
            {
                facts.AddRange(Values(call, JsonNode.Parse(line[2..])));
            }
            else if (line is ['=' or '|', ..])
            {
                facts.Add($"{call} {line}");
            }
        }

        return facts;
    }

    private static IEnumerable<string> Values(string path, JsonNode? node) => node switch
    {
        JsonObject fields => fields.SelectMany(field => Values($"{path} {field.Key}", field.Value)),
        JsonArray items => items.SelectMany((item, at) => Values($"{path}[{at}]", item))
            .Append($"{path} has {items.Count} items"),
        _ => [$"{path} = {node?.ToJsonString()}"],
    };
}
