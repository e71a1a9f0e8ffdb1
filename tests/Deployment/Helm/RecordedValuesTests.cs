using MailCluster.Deployment.Documents;
using MailCluster.Deployment.Kubernetes;
using MailCluster.Testing.Recorded;
using Xunit;

namespace MailCluster.Deployment.Helm;

/// <summary>Renders the values files in tests/Recorded/chart, and compares that with each release's chart.</summary>
[Trait("Group", "kubernetes")]
public sealed class RecordedValuesTests
{
    private static readonly RecordedScript Script = new(Repository.Root, "chart");

    public static TheoryData<string> Parts => [.. Script.Parts];

    [Theory]
    [MemberData(nameof(Parts))]
    public async Task Released_values_give_their_recorded_objects(string part)
    {
        if (RecordedScript.ReleaseToRecord is { } release)
        {
            await RecordAsync(part, release);
            return;
        }

        var calls = Script.CallsOf(part);
        var actual = await RenderAsync(Chart.Folder, calls);

        var problems = Script.Compare(part, actual);
        Assert.True(problems.Length == 0, problems);

        // No release has a result for the newest files, so the chart must accept them.
        var newest = Script.Releases.Last();
        Assert.All(actual.Where((_, at) => !calls[at].IsKnownTo(newest)), result => Assert.Equal(0, result.Status));
    }

    [Fact]
    public void Every_value_of_the_chart_is_in_a_recorded_file()
    {
        var used = Script.Calls.SelectMany(call => YamlText.Document(File.ReadAllText(FileOf(call))).Keys());
        Assert.Empty(Chart.Defaults.Keys().Except(used));
    }

    [Fact]
    public void Every_release_with_recorded_calls_has_a_recorded_chart() =>
        Assert.Equal(new RecordedScript(Repository.Root, "calls").Releases, Script.Releases);

    [Fact]
    public void Every_allowed_difference_has_its_call_and_its_line_in_the_changelog() =>
        Assert.Empty(Script.FindUnjustifiedDifferences());

    private static async Task RecordAsync(string part, Version release)
    {
        if (!Script.IsRecorded(part, release))
        {
            var chart = Environment.GetEnvironmentVariable("MAILCLUSTER_RECORD_CHART")!;
            Script.Save(part, release, await RenderAsync(chart, Script.CallsOf(part, release)));
        }
    }

    private static async Task<List<CallResult>> RenderAsync(string chart, List<ScriptCall> calls)
    {
        var version = YamlText.Document(Repository.Read(Path.Combine(chart, "Chart.yaml")))["appVersion"].Text();
        List<CallResult> results = [];
        foreach (var call in calls)
        {
            string[] arguments =
                ["template", "mail", chart, "--namespace", "mail", "--no-hooks", "--values", FileOf(call)];
            var helm = await Tool.RunAsync(KubernetesTool.Prepare("helm", KubernetesTool.NoCluster, arguments), null);

            // The words of a refusal belong to Helm, and change with its version.
            var objects = helm.ExitCode == 0 ? YamlText.Documents(helm.Output) : [];
            results.Add(new(call.Name, helm.ExitCode, RenderedObjects.Lines(objects, version)));
        }

        return results;
    }

    private static string FileOf(ScriptCall call) => Path.Combine(Script.Folder, "values", call.Text);
}
