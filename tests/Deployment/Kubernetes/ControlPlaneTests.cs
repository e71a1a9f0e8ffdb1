using MailCluster.Deployment.Documents;
using MailCluster.Deployment.Helm;
using Xunit;

namespace MailCluster.Deployment.Kubernetes;

/// <summary>Applies the manifests and the chart to a real control plane. Each test has its own namespace.</summary>
[Trait("Group", "kubernetes")]
public sealed class ControlPlaneTests(ControlPlane plane) : IClassFixture<ControlPlane>
{
    private const string Fixed = "autoscaling: { enabled: false }\n";

    [Theory]
    [InlineData("k8s/overlays/dev", "mailcluster-dev", "1")]
    [InlineData("k8s/overlays/prod", "mailcluster", "3")]
    [InlineData("tests/Deployment/Kubernetes/AllComponents", "components", "3")]
    public async Task An_overlay_passes_strict_validation_and_its_pods_are_admitted(
        string overlay, string space, string pods)
    {
        await plane.KubectlAsync($"apply --kustomize {overlay} --validate=strict --warnings-as-errors");

        await plane.WaitForAsync(Replicas(space, "status"), pods);
    }

    [Fact]
    public async Task The_chart_with_every_option_passes_strict_validation_and_a_typo_does_not()
    {
        const string Apply = "apply --namespace mailcluster --dry-run=server --validate=strict --filename -";
        await plane.KubectlAsync("apply --filename k8s/base/namespace.yaml");
        var rendered = (await Chart.TryAsync(Chart.Everything).OutputAsync())
            .Replace("name: \"mailcluster\"", "name: strict", StringComparison.Ordinal)
            .Replace("name: mailcluster-", "name: strict-", StringComparison.Ordinal);

        await plane.KubectlAsync($"{Apply} --warnings-as-errors", rendered);
        var typo = await plane.RunAsync(
            "kubectl", Apply, rendered.Replace("tolerations:", "toleration:", StringComparison.Ordinal));

        Assert.Contains("unknown field", typo.Output, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_load_generators_pass_strict_validation_and_the_restricted_profile()
    {
        await plane.KubectlAsync("apply --filename k8s/base/namespace.yaml");

        var applied = await plane.KubectlAsync(
            "apply --kustomize k8s/load --dry-run=server --validate=strict --warnings-as-errors");

        Assert.Contains("job.batch/mailcluster-load created", applied, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Rspamd_passes_strict_validation_and_has_the_settings_that_init_writes()
    {
        await plane.KubectlAsync("apply --filename k8s/base/namespace.yaml");
        var rendered = (await Chart.TryAsync("rspamd: { enabled: true }").OutputAsync())
            .Replace("name: \"mailcluster\"", "name: rspamd", StringComparison.Ordinal);

        await plane.KubectlAsync(
            "apply --namespace mailcluster --dry-run=server --validate=strict --warnings-as-errors --filename -",
            rendered.Replace(" name: mailcluster-", " name: rspamd-", StringComparison.Ordinal));

        Assert.Contains("http://mailcluster-rspamd:11334", rendered, StringComparison.Ordinal);
        Assert.Equal(
            Repository.Read("src/Frontend/Commands/Init/rspamd.conf.override"),
            Repository.Read("deploy/helm/mailcluster/files/rspamd.conf.override"));
    }

    [Fact]
    public async Task Webmail_passes_strict_validation_and_its_networks_are_trusted()
    {
        const string Values = "webmail: { enabled: true, host: webmail.example.net, podNetworks: [10.244.0.0/16] }";
        await plane.KubectlAsync("apply --filename k8s/base/namespace.yaml");
        var rendered = (await Chart.TryAsync(Values).OutputAsync())
            .Replace("name: \"mailcluster\"", "name: webmail", StringComparison.Ordinal);

        await plane.KubectlAsync(
            "apply --namespace mailcluster --dry-run=server --validate=strict --warnings-as-errors --filename -",
            rendered.Replace(" name: mailcluster-", " name: webmail-", StringComparison.Ordinal));

        Assert.Contains("kind: Deployment", rendered, StringComparison.Ordinal);
        Assert.Contains("upload_max_filesize=25M", rendered, StringComparison.Ordinal);
        Assert.Matches("TrustedNetworks[^:]*:[^:]*10[.]244[.]0[.]0/16", rendered);
        Assert.Contains(
            "webmail.podNetworks must", (await Chart.TryAsync("webmail: { enabled: true }")).Output,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Without_a_metrics_adapter_the_autoscaler_only_enforces_its_bounds()
    {
        await plane.HelmAsync("bounds", "autoscaling: { minReplicas: 4 }").OutputAsync();
        await plane.WaitForAsync(Replicas("bounds"), "4");

        await plane.HelmAsync("bounds", "autoscaling: { minReplicas: 2 }").OutputAsync();
        await plane.WaitForAsync(
            "get --namespace bounds hpa mailcluster "
                + "--output jsonpath={.status.conditions[?(@.type==\"ScalingActive\")].reason}",
            "FailedGetPodsMetric");
        Assert.Equal("4", await plane.KubectlAsync(Replicas("bounds")));

        await plane.HelmAsync("bounds", "autoscaling: { minReplicas: 2, maxReplicas: 2 }").OutputAsync();
        await plane.WaitForAsync(Replicas("bounds"), "2");
    }

    [Theory]
    [InlineData("version", "image: { tag: 0.5.0 }", "{}")]
    [InlineData("skipped", "image: { tag: 0.6.0 }", "{}")]
    [InlineData("skipped-one", "image: { tag: 0.7.0 }", "{}")]
    [InlineData("skipped-nine", "image: { tag: 0.8.0 }", "{}")]
    [InlineData("links", Fixed, Fixed + "links: { secretName: links }")]
    public async Task A_change_that_needs_a_full_stop_is_refused_until_the_printed_commands_have_run(
        string space, string before, string after)
    {
        await plane.HelmAsync(space, before).OutputAsync();
        await plane.WaitForAsync(Replicas(space, "status"), "3");

        var refused = await plane.HelmAsync(space, after);
        Assert.NotEqual(0, refused.ExitCode);
        var commands = refused.Output.Split('\n', StringSplitOptions.TrimEntries)
            .Where(line => line.StartsWith("kubectl ", StringComparison.Ordinal)).ToList();
        Assert.Equal(2, commands.Count);
        foreach (var command in commands)
        {
            await plane.KubectlAsync(command["kubectl ".Length..]);
        }

        await plane.WaitForAsync(Replicas(space, "status"), "0");
        var isHelm3 = (await plane.RunAsync("helm", "version --short").OutputAsync()).StartsWith(
            "v3", StringComparison.Ordinal);
        await plane.HelmAsync(space, after, isHelm3 ? "" : "--force-conflicts").OutputAsync();
        if (refused.Output.Split("start the nodes: kubectl ") is [_, var start])
        {
            await plane.KubectlAsync(start.Trim());
        }

        await plane.WaitForAsync(
            $"get --namespace {space} pods --output jsonpath={{.items[*].metadata.labels.controller-revision-hash}}",
            string.Join(' ', Enumerable.Repeat(await RevisionAsync(space), 3)));
    }

    [Theory]
    [InlineData("chart")]
    [InlineData("overlay")]
    public async Task With_one_node_per_host_the_third_pod_stays_pending_on_two_machines(string source)
    {
        var manifests = source == "chart"
            ? await Chart.RenderAsync("oneNodePerHost: true") : await Manifests.OfOverlayAsync("prod");
        await plane.KubectlAsync($"create namespace {source}");
        await plane.KubectlAsync($"create --namespace {source} serviceaccount mailcluster");
        await plane.KubectlAsync("apply --filename -", Machine("a") + Machine("b"));

        // The pods have no volume claim, because nothing here would provide a volume.
        manifests.Pod["volumes"]!.AsArray().Add(YamlText.Document("{ name: data, emptyDir: {} }"));
        var pod = manifests.Set["spec"]!["template"]!;
        (pod["apiVersion"], pod["kind"], pod["metadata"]!["generateName"]) = ("v1", "Pod", "node-");
        await plane.KubectlAsync(
            $"create --namespace {source} --filename -", string.Concat(Enumerable.Repeat(pod.ToJsonString(), 3)));

        var pods = $"get --namespace {source} pods --output jsonpath=";
        await plane.WaitForAsync(pods + "{.items[*].status.conditions[*].reason}", "Unschedulable");
        await plane.WaitForAsync(
            pods + "{.items[*].status.conditions[?(@.status==\"True\")].type}", "PodScheduled PodScheduled");
        Assert.Equal(["a", "b"], (await plane.KubectlAsync(pods + "{.items[*].spec.nodeName}")).Split(' ').Order());
    }

    private static string Machine(string name) => $$"""
        ---
        apiVersion: v1
        kind: Node
        metadata: { name: {{name}}, labels: { kubernetes.io/hostname: {{name}} } }
        status: { allocatable: { cpu: "64", memory: 256Gi, pods: "100" } }

        """;

    private static string Replicas(string space, string part = "spec") =>
        $"get --namespace {space} statefulset mailcluster --output jsonpath={{.{part}.replicas}}";

    private async Task<string> RevisionAsync(string space)
    {
        await plane.WaitForAsync(Replicas(space, "status"), "3");
        return await plane.KubectlAsync(
            $"get --namespace {space} statefulset mailcluster --output jsonpath={{.status.updateRevision}}");
    }
}
