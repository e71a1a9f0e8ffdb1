using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using MailCluster.Deployment.Documents;
using MailCluster.Deployment.Kubernetes;
using Xunit;

namespace MailCluster.Deployment.Helm;

/// <summary>
/// Checks that the chart produces the same objects as the overlays under k8s/, so their tests cover the chart too.
/// </summary>
public sealed partial class ChartTests(ChartRenderer chart) : IClassFixture<ChartRenderer>
{
    private const string Prod = """
        image: { repository: registry.example.net/mail/mailcluster }
        hostDomain: mx.example.net
        tls: { secretName: mailcluster-tls }
        links: { secretName: mailcluster-links }
        autoscaling: { maxReplicas: 24 }
        oneNodePerHost: true
        resources: { requests: { cpu: "4", memory: 4Gi }, limits: { memory: 8Gi } }
        """;

    private const string Dev = """
        autoscaling: { enabled: false }
        replicas: 1
        podDisruptionBudget: { enabled: false }
        minReadySeconds: 0
        services: { type: NodePort }
        resources: { requests: { cpu: 100m, memory: 256Mi }, limits: { memory: 1Gi } }
        environment: { MailCluster__Log__Level: Debug }
        """;

    private static readonly JsonDocumentOptions WithComments = new() { CommentHandling = JsonCommentHandling.Skip };

    [Theory]
    [InlineData("prod", Prod)]
    [InlineData("dev", Dev)]
    public async Task It_gives_the_objects_of_the_overlay(string overlay, string values)
    {
        var expected = new Overlay(overlay).Objects.Where(item => item["kind"].Text() != "Namespace");

        AssertSame(expected, await chart.RenderAsync(values));
    }

    [Theory]
    [InlineData("PodMonitor", "pods")]
    [InlineData("ServiceMonitor", "service")]
    public async Task It_gives_the_monitor_that_the_operator_of_prometheus_takes(string kind, string folder)
    {
        var expected = Kustomization.Build(Repository.PathOf($"k8s/monitoring/{folder}"));
        var all = await chart.RenderAsync($"monitoring: {{ monitor: {kind}, labels: {{ release: prometheus }} }}");
        var found = all.Where(item => item["kind"].Text().EndsWith("Monitor", StringComparison.Ordinal)
            || Overlay.NameOf(item) == "mailcluster-metrics").ToList();

        AssertSame(expected, found);
        var monitor = Assert.Single(found, item => item["kind"].Text() == kind);
        Assert.Equal("prometheus", monitor["metadata"]!["labels"]!["release"].Text());

        // The monitor selects an existing object and uses the job name that the alerts expect.
        var selected = monitor["spec"]!["selector"]!["matchLabels"]!.AsObject();
        var source = kind == "PodMonitor"
            ? all.Single(item => item["kind"].Text() == "StatefulSet")["spec"]!["template"]!
            : found.Single(item => item["kind"].Text() == "Service");
        var labels = source["metadata"]!["labels"]!;
        Assert.All(selected, pair => Assert.Equal(pair.Value.Text(), labels[pair.Key].Text()));
        Assert.Equal("mailcluster", labels[monitor["spec"]!["jobLabel"].Text()].Text());
    }

    [Theory]
    [InlineData("monitoring: { monitor: Podmonitor }", "PodMonitor, ServiceMonitor or empty")]
    [InlineData("database: { secretName: \"\" }", "database.secretName names the secret")]
    public async Task A_value_that_leads_nowhere_is_refused_by_its_name(string values, string said)
    {
        var result = await chart.TryAsync(values);

        Assert.NotEqual(0, result.ExitCode);
        Assert.Contains(said, result.Output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_key_that_the_chart_does_not_have_is_refused_by_its_schema()
    {
        var schema = JsonSchema.Load($"{ChartRenderer.Folder}/values.schema.json");
        var values = ChartRenderer.Values("");
        Assert.Equal([], schema.Check(values, schema.Root));
        var planted = 0;
        foreach (var section in values.Select(pair => pair.Value).OfType<JsonObject>().Append(values).ToList())
        {
            if (section == values["resources"] || section == values["configuration"]
                || section == values["environment"])
            {
                continue;
            }

            foreach (var key in section.Keys().ToList())
            {
                var value = section[key];
                section.Remove(key);
                section[key + "x"] = value;
                Assert.NotEmpty(schema.Check(values, schema.Root));
                section.Remove(key + "x");
                section[key] = value;
                planted++;
            }
        }

        Assert.InRange(planted, 40, 200);
    }

    [Fact]
    public void It_has_the_version_of_the_program()
    {
        var version = XDocument.Parse(Repository.Read("Directory.Build.props")).Descendants("Version").Single().Value;
        var file = YamlText.Document(Repository.Read($"{ChartRenderer.Folder}/Chart.yaml"));

        Assert.Equal((version, version), (file["version"].Text(), file["appVersion"].Text()));
    }

    private static void AssertSame(IEnumerable<JsonObject> expected, IEnumerable<JsonObject> found)
    {
        var theirs = expected.ToDictionary(NameOf, item => Canonical(Bare(item))!.ToJsonString());
        var ours = found.ToDictionary(NameOf, item => Canonical(Bare(item))!.ToJsonString());
        Assert.Equal(theirs.Keys.Order(), ours.Keys.Order());
        Assert.All(theirs, pair => Assert.Equal(pair.Value, ours[pair.Key]));
    }

    private static string NameOf(JsonObject item) =>
        $"{item["kind"]} {Hash().Replace(Overlay.NameOf(item), "")}";

    /// <summary>Strips the fields that Helm or kustomize add automatically.</summary>
    private static JsonObject Bare(JsonObject item)
    {
        var bare = item.DeepClone().AsObject();
        bare["metadata"] = new JsonObject { ["name"] = Hash().Replace(Overlay.NameOf(item), "") };
        if (bare["data"]?["mailcluster.json"] is { } configuration)
        {
            bare["data"] = JsonNode.Parse(configuration.Text(), documentOptions: WithComments);
        }

        bare["spec"]?["template"]?["metadata"]?["annotations"]?.AsObject().Remove("checksum/configuration");
        return bare;
    }

    /// <summary>Sorts keys and unordered lists, and drops the labels that distinguish releases.</summary>
    private static JsonNode? Canonical(JsonNode? node) => node switch
    {
        JsonObject members => new JsonObject(members.OrderBy(pair => pair.Key, StringComparer.Ordinal)
            .Where(pair => pair.Key != "app.kubernetes.io/instance").Select(pair => KeyValuePair.Create(
                pair.Key, pair.Key is "env" or "volumes" or "volumeMounts" or "topologySpreadConstraints"
                    ? Sorted((JsonArray)pair.Value!) : Canonical(pair.Value)))),
        JsonArray items => new JsonArray([.. items.Select(Canonical)]),
        JsonValue value when value.GetValueKind() == JsonValueKind.String => Hash().Replace(value.Text(), ""),
        _ => node?.DeepClone(),
    };

    private static JsonArray Sorted(JsonArray items) => new(
        [.. items.Select(Canonical).OrderBy(item => item!.ToJsonString(), StringComparer.Ordinal)]);

    /// <summary>Matches the content hash that kustomize appends to a ConfigMap's name.</summary>
    [GeneratedRegex("(?<=^mailcluster-config)-[a-z0-9]{10}$")]
    private static partial Regex Hash();
}
