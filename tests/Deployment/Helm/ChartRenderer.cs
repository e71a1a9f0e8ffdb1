using System.Diagnostics;
using System.Text.Json.Nodes;
using MailCluster.Deployment.Documents;
using Xunit;

namespace MailCluster.Deployment.Helm;

/// <summary>
/// Produces the output of <c>helm template mailcluster deploy/helm/mailcluster --values FILE</c>. Distributions do not
/// package Helm, but they do package its engine, Go's text/template with sprig, which render.go uses.
/// </summary>
public sealed class ChartRenderer : IAsyncLifetime
{
    internal const string Folder = "deploy/helm/mailcluster";

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("mailcluster-chart-");

    private string Program => Path.Combine(_directory.FullName, "render");

    public async ValueTask InitializeAsync()
    {
        // Debian installs sprig in the GOPATH layout that predates Go modules.
        var source = Repository.PathOf("tests/Deployment/Helm/render.go");
        ProcessStartInfo build = new("go", ["build", "-o", Program, source]);
        build.Environment["GO111MODULE"] = "off";
        build.Environment["GOPATH"] = "/usr/share/gocode";
        build.Environment["GOCACHE"] = Path.Combine(_directory.FullName, "cache");
        var result = await Tool.RunAsync(build, null);
        Assert.True(result.ExitCode == 0, result.Output);
    }

    public ValueTask DisposeAsync()
    {
        _directory.Delete(recursive: true);
        return ValueTask.CompletedTask;
    }

    internal static JsonObject Values(string more)
    {
        var values = YamlText.Document(Repository.Read($"{Folder}/values.yaml"));
        Merge(values, more.Length == 0 ? [] : YamlText.Document(more));
        return values;
    }

    /// <param name="values">The content of a --values file. Values that it omits keep the chart's defaults.</param>
    internal async Task<ToolResult> TryAsync(string values)
    {
        var chart = YamlText.Document(Repository.Read($"{Folder}/Chart.yaml"));
        var data = new JsonObject
        {
            ["Values"] = Values(values),
            ["Release"] = new JsonObject
            {
                ["Name"] = "mailcluster", ["Namespace"] = "mailcluster", ["Service"] = "Helm",
            },
            ["Chart"] = new JsonObject
            {
                ["Name"] = chart["name"].Text(), ["Version"] = chart["version"].Text(),
                ["AppVersion"] = chart["appVersion"].Text(),
            },
        };
        return await Tool.RunAsync(
            new ProcessStartInfo(Program, [Repository.PathOf(Folder)]), data.ToJsonString());
    }

    internal async Task<IReadOnlyList<JsonObject>> RenderAsync(string values)
    {
        var result = await TryAsync(values);
        Assert.True(result.ExitCode == 0, result.Output);
        return YamlText.Documents(result.Output);
    }

    /// <summary>
    /// Merges values as Helm does: mappings are merged recursively, and otherwise the later value wins.
    /// </summary>
    private static void Merge(JsonObject into, JsonObject more)
    {
        foreach (var (key, value) in more)
        {
            if (value is JsonObject inner && into[key] is JsonObject existing)
            {
                Merge(existing, inner);
            }
            else
            {
                into[key] = value?.DeepClone();
            }
        }
    }
}
