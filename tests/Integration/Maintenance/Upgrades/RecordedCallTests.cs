using MailCluster.Integration.Support;
using MailCluster.Storage.Upgrades;
using MailCluster.Testing.Recorded;
using Xunit;

namespace MailCluster.Integration.Maintenance.Upgrades;

/// <summary>Replays the script in tests/Recorded/calls, and compares it with the results of each release.</summary>
[Trait("Group", "upgrades")]
public sealed class RecordedCallTests
{
    public static TheoryData<string> Parts => [.. Script.Parts];

    private static RecordedScript Script => CallPlayer.Script;

    [Theory]
    [MemberData(nameof(Parts))]
    public void Released_calls_have_their_recorded_results_and_effects(string part)
    {
        if (RecordedScript.ReleaseToRecord is { } release)
        {
            Record(part, release);
            return;
        }

        List<ScriptCall> calls = Script.CallsOf(part);
        List<CallResult> actual = Play(part, calls, Programs.MailCluster, isRecording: false);
        string problems = Script.Compare(part, actual);
        Assert.True(problems.Length == 0, problems);

        // No release has a result for the newest calls, so they must succeed.
        Version newest = Script.Releases.Last();
        Assert.All(
            actual.Where((_, at) => !calls[at].IsKnownTo(newest)),
            result => Assert.True(result.Status is 0 or (>= 200 and < 300), $"{result.Call} = {result.Status}"));
    }

    [Fact]
    public void Every_filter_has_kept_some_of_the_recorded_output() => Assert.Empty(
        from release in Script.Releases
        from part in Script.Parts
        from pair in Script.CallsOf(part, release).Zip(Script.ResultsOf(part, release))
        let filter = CallLine.Parse(pair.First.Text).Filter
        where filter is not null && $"{filter}" != "^$" && pair.Second.Output.Count == 0
        select $"{release}: {pair.First.Name}");

    [Fact]
    public void The_previous_release_is_recorded() =>
        Assert.Contains(Version.Parse(Release.Previous.Name), Script.Releases);

    [Fact]
    public void Every_allowed_difference_has_its_call_and_its_line_in_the_changelog() =>
        Assert.Empty(Script.FindUnjustifiedDifferences());

    private static void Record(string part, Version release)
    {
        if (!Script.IsRecorded(part, release))
        {
            string program = Environment.GetEnvironmentVariable("MAILCLUSTER_RECORD_PROGRAM")!;
            Script.Save(part, release, Play(part, Script.CallsOf(part, release), program, isRecording: true));
        }
    }

    private static List<CallResult> Play(string part, List<ScriptCall> calls, string program, bool isRecording)
    {
        using PartPlayer player = new(part, program, isRecording);
        List<CallResult> results = [];
        try
        {
            foreach (ScriptCall call in calls)
            {
                results.Add(player.Play(call));
            }
        }
        finally
        {
            // The file shows what a new call does, and what has led to an "await" without a match.
            string folder = Directory.CreateDirectory(Path.Combine(Programs.Root, "TestResults/calls")).FullName;
            File.WriteAllLines(Path.Combine(folder, $"{part}.txt"), ResultFile.Format(part, results));
        }

        return results;
    }
}
