using System.Text.Json.Nodes;
using MailCluster.Admin.Commands;
using MailCluster.Deployment.Documents;
using MailCluster.Deployment.Helm;
using MailCluster.Frontend.Commands;
using MailCluster.LoadTest.Scenarios;
using Xunit;

namespace MailCluster.Deployment.Kubernetes;

/// <summary>Checks that the load generators of k8s/load fit the program, the manifests and the chart.</summary>
[Trait("Group", "kubernetes")]
public sealed class LoadJobTests
{
    private const string Folder = "k8s/load";

    [Fact]
    public async Task All_parts_run_at_once_and_none_runs_twice()
    {
        var job = (await JobAsync())["spec"]!;
        var parts = Generator(job["template"]!)["env"].Items().Single(entry => entry["name"].Text() == "PARTS");

        Assert.Equal("Indexed", job["completionMode"].Text());
        Assert.Equal(job["completions"]!.ToString(), job["parallelism"]!.ToString());
        Assert.Equal(job["completions"]!.ToString(), parts["value"].Text());
        Assert.Equal(0, job["backoffLimit"]!.GetValue<int>());
        Assert.Equal("Never", job["template"]!["spec"]!["restartPolicy"].Text());
    }

    [Fact]
    public async Task The_program_accepts_the_arguments_and_the_scenario()
    {
        var generator = Generator((await JobAsync())["spec"]!["template"]!);
        var arguments = generator["args"].Items().Select(argument => argument.Text()
            .Replace("$(PART)", "1", StringComparison.Ordinal)
            .Replace("$(PARTS)", "2", StringComparison.Ordinal)
            .Replace("$(START_AT)", "2030-01-01T00:00:00Z", StringComparison.Ordinal)).ToArray();
        var root = CommandLine.Make(new Terminal(TextReader.Null, TextWriter.Null, TextWriter.Null, false));

        Assert.Empty(root.Parse(arguments).Errors);
        Assert.DoesNotContain(arguments, argument => argument.Contains('$', StringComparison.Ordinal));
        Assert.Equal(0, ScenarioFile.Read(Repository.PathOf($"{Folder}/scenario.json")).Sources.Addresses);
    }

    [Fact]
    public async Task The_generators_have_the_image_of_the_production_overlay()
    {
        var image = (await Manifests.OfOverlayAsync("prod")).Container["image"].Text();
        var containers = (await JobAsync())["spec"]!["template"]!["spec"]!["containers"].Items();

        Assert.All(containers, container => Assert.Equal(image, container["image"].Text()));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_targets_exist_and_the_policies_let_the_generators_reach_them(bool isChart)
    {
        var cluster = isChart ? await Chart.RenderAsync("{}") : await Manifests.OfOverlayAsync("prod");
        var nodes = cluster.Set["spec"]!["template"]!;
        var generators = (await JobAsync())["spec"]!["template"]!;
        var policies = (await Kustomization.BuildAsync(Folder)).Where(item => item["kind"].Text() == "NetworkPolicy")
            .Select(policy => policy["spec"]!).ToArray();
        var target = JsonNode.Parse(
            Repository.Read($"{Folder}/scenario.json"),
            documentOptions: new() { CommentHandling = System.Text.Json.JsonCommentHandling.Skip })!["targets"]![0]!;

        var published = cluster.Of("Service").SelectMany(service => service["spec"]!["ports"].Items()
            .Select(port => $"{Manifests.NameOf(service)}:{port["port"]}")).ToArray();
        Assert.All(
            target.AsObject().Where(entry => entry.Key != "admin"),
            entry => Assert.Contains(entry.Value.Text(), published));
        Assert.Equal(
            $"http://{Manifests.NameOf(cluster.Set)}-0.{cluster.Set["spec"]!["serviceName"]}:{cluster.Ports["http"]}",
            target["admin"].Text());

        var egress = Assert.Single(policies, policy => Selects(policy, generators))["egress"]![0]!;
        Assert.True(Selects(egress["to"]![0]!, nodes));
        var ingress = Assert.Single(Assert.Single(policies, policy => Selects(policy, nodes))["ingress"].Items());
        Assert.True(Selects(Assert.Single(ingress["from"].Items()), generators));
        Assert.Equal("http", Assert.Single(ingress["ports"].Items())["port"].Text());
        Assert.DoesNotContain(cluster.Of("Service"), service => HasLabels(generators, service["spec"]!["selector"]!));
    }

    private static async Task<JsonObject> JobAsync() =>
        Assert.Single(await Kustomization.BuildAsync(Folder), item => item["kind"].Text() == "Job");

    private static JsonNode Generator(JsonNode pod) =>
        pod["spec"]!["containers"].Items().Single(container => container["name"].Text() == "generator");

    private static bool Selects(JsonNode peer, JsonNode pod) => HasLabels(pod, peer["podSelector"]!["matchLabels"]!);

    private static bool HasLabels(JsonNode pod, JsonNode labels) =>
        labels.AsObject().All(label => JsonNode.DeepEquals(label.Value, pod["metadata"]!["labels"]![label.Key]));
}
