using System.Globalization;
using System.Net;
using System.Xml.Linq;
using MailCluster.Deployment.Documents;
using Xunit;

namespace MailCluster.Deployment.Kubernetes;

/// <summary>
/// Checks that everything the Kubernetes objects refer to exists in the program, the image or another object.
/// </summary>
[Trait("Group", "kubernetes")]
public sealed class ReferenceTests
{
    public static TheoryData<string> Names => Manifests.Overlays;

    [Theory]
    [MemberData(nameof(Names))]
    public async Task The_program_takes_the_configuration_and_opens_the_ports_of_the_container(string name)
    {
        var overlay = await Manifests.OfOverlayAsync(name);
        var options = ProgramOptions.Load(overlay.Configuration, overlay.Environment());
        var ports = options.Ports().ToDictionary(
            pair => pair.Key == "gateway" ? "smtp" : pair.Key, pair => pair.Value);

        Assert.Equal(ports.OrderBy(pair => pair.Key), overlay.Ports.OrderBy(pair => pair.Key));
        Assert.Equal("10.1.2.3:7000", options.Node.AdvertisedAddress);
        Assert.StartsWith("mailcluster-0", options.Node.Name, StringComparison.Ordinal);
        Assert.Equal(Frontend.Options.StoreKind.PostgreSql, options.Store.Kind);
        Assert.Contains("mailcluster-database", options.Store.ConnectionString, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Only_the_readiness_probe_depends_on_the_database(string name)
    {
        var container = (await Manifests.OfOverlayAsync(name)).Container;

        Assert.Equal("/health/live", container["startupProbe"]!["httpGet"]!["path"].Text());
        Assert.Equal("/health/live", container["livenessProbe"]!["httpGet"]!["path"].Text());
        Assert.Equal("/health/ready", container["readinessProbe"]!["httpGet"]!["path"].Text());
    }

    [Fact]
    public async Task The_ipv6_component_moves_every_listener_and_the_advertised_address_to_ipv6()
    {
        var manifests = new Manifests(await Kustomization.BuildAsync("tests/Deployment/Kubernetes/AllComponents"));
        var options = manifests.Options("fd00::5");

        Assert.Equal("[fd00::5]:7000", options.Node.AdvertisedAddress);
        Assert.Equal(manifests.Ports.Values.Order(), options.Ports().Values.Order());
        Assert.All(options.Listeners.SelectMany(listener => listener.Endpoints),
            endpoint => Assert.Equal(IPAddress.IPv6Any, endpoint.Address));
        Assert.DoesNotContain("$(", options.Node.Name, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Every_variable_is_a_key_of_the_program_or_used_by_a_later_one(string name)
    {
        var entries = (await Manifests.OfOverlayAsync(name)).Container["env"].Items().Select(
            entry => (Name: entry["name"].Text(), Value: entry["value"].Text())).ToList();
        for (var index = 0; index < entries.Count; index++)
        {
            var variable = entries[index].Name;
            Assert.True(
                ProgramOptions.KeyOf(variable) is not null
                    || entries.Skip(index + 1).Any(entry => entry.Value.Contains($"$({variable})",
                        StringComparison.Ordinal)),
                $"{variable} is no key of the configuration and no later variable uses it");
        }

        // A variable must be defined before it is referenced, or Kubernetes leaves the reference unexpanded.
        Assert.DoesNotContain((await Manifests.OfOverlayAsync(name)).Environment(), pair =>
            pair.Value.Contains("$(", StringComparison.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Services_lead_to_ports_of_the_pod(string name)
    {
        var overlay = await Manifests.OfOverlayAsync(name);
        var labels = overlay.Set["spec"]!["template"]!["metadata"]!["labels"]!.AsObject();
        Assert.Equal(3, overlay.Of("Service").Count());
        foreach (var service in overlay.Of("Service"))
        {
            Assert.All(service["spec"]!["selector"]!.AsObject(),
                pair => Assert.Equal(pair.Value.Text(), labels[pair.Key].Text()));
            Assert.All(service["spec"]!["ports"].Items(), port =>
                Assert.Contains(port["targetPort"].Text(), overlay.Ports.Keys));
            Assert.All(service["spec"]!["ports"].Items(), port => Assert.Equal(
                port["name"].Text() switch
                {
                    "smtp" => 25, "submission" => 587, "submissions" => 465, "pop3" => 110, "pop3s" => 995,
                    "imap" => 143, "imaps" => 993, "sieve" => 4190, "links" => 7000, "web" => 443, "redirect" => 80,
                    var other => throw new NotSupportedException(other),
                }, port["port"]!.GetValue<int>()));
            if (service["spec"]!["clusterIP"]?.Text() != "None")
            {
                Assert.Equal("Local", service["spec"]!["externalTrafficPolicy"].Text());
            }
        }

        Assert.Contains(overlay.Of("Service"), service =>
            Manifests.NameOf(service) == overlay.Set["spec"]!["serviceName"].Text()
            && service["spec"]!["clusterIP"].Text() == "None");
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Selectors_of_budget_policy_autoscaler_and_spread_find_the_pods(string name)
    {
        var overlay = await Manifests.OfOverlayAsync(name);
        var labels = overlay.Set["spec"]!["template"]!["metadata"]!["labels"]!;
        var selectors = overlay.Of("PodDisruptionBudget").Select(item => item["spec"]!["selector"]!)
            .Concat(overlay.Of("NetworkPolicy").Select(item => item["spec"]!["podSelector"]!))
            .Concat(overlay.Pod["topologySpreadConstraints"].Items().Select(item => item["labelSelector"]!))
            .Append(overlay.Set["spec"]!["selector"]!);
        Assert.All(selectors, selector => Assert.All(
            selector["matchLabels"]!.AsObject(), pair => Assert.Equal(pair.Value.Text(), labels[pair.Key].Text())));
        foreach (var target in overlay.Of("HorizontalPodAutoscaler").Select(item => item["spec"]!["scaleTargetRef"]!))
        {
            Assert.Equal(overlay.Set["apiVersion"].Text(), target["apiVersion"].Text());
            Assert.Equal(overlay.Set["kind"].Text(), target["kind"].Text());
            Assert.Equal(Manifests.NameOf(overlay.Set), target["name"].Text());
            // A replica count in the StatefulSet would override the autoscaler on every apply.
            Assert.Null(overlay.Set["spec"]!["replicas"]);
        }
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task The_network_policy_opens_mail_ports_to_all_and_restricts_the_others(string name)
    {
        var overlay = await Manifests.OfOverlayAsync(name);
        var spec = Assert.Single(overlay.Of("NetworkPolicy"))["spec"]!;
        var open = spec["ingress"].Items().Where(rule => rule["from"] is null)
            .SelectMany(rule => rule["ports"].Items()).Select(port => port["port"].Text());
        var guarded = spec["ingress"].Items().Where(rule => rule["from"] is not null)
            .SelectMany(rule => rule["ports"].Items()).Select(port => port["port"].Text());

        Assert.Equal(["Egress", "Ingress"], spec["policyTypes"].Items().Select(item => item.Text()).Order());
        Assert.Equal(
            ["imap", "imaps", "pop3", "pop3s", "redirect", "sieve", "smtp", "submission", "submissions", "web"],
            open.Order());
        Assert.Equal(["http", "links"], guarded.Order());
        Assert.All(open.Concat(guarded), port => Assert.Contains(port, overlay.Ports.Keys));
        Assert.All(spec["egress"].Items(), rule => Assert.NotNull(rule["to"]));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task Mounted_volumes_exist_and_configured_paths_are_mounted(string name)
    {
        var overlay = await Manifests.OfOverlayAsync(name);
        var volumes = overlay.Pod["volumes"].Items().ToDictionary(volume => volume["name"].Text());
        var claims = overlay.Set["spec"]!["volumeClaimTemplates"].Items().Select(claim =>
            Manifests.NameOf(claim.AsObject()));
        var mounts = overlay.Container["volumeMounts"].Items().ToDictionary(
            mount => mount["mountPath"].Text(), mount => mount["name"].Text());

        Assert.Equal(volumes.Keys.Concat(claims).Order(), mounts.Values.Order());
        Assert.All(volumes.Values.Where(volume => volume["configMap"] is not null), volume => Assert.Contains(
            overlay.Of("ConfigMap"), map => Manifests.NameOf(map) == volume["configMap"]!["name"].Text()));
        var documentation = Repository.Read("docs/kubernetes.md");
        Assert.All(SecretsOf(overlay), secret => Assert.Contains($"`{secret}`", documentation,
            StringComparison.Ordinal));

        var options = ProgramOptions.Load(overlay.Configuration, overlay.Environment());
        var files = options.Tls.Certificates.SelectMany(pair => new[] { pair.CertificateFile, pair.KeyFile })
            .Concat([options.Cluster.CertificateFile, options.Cluster.KeyFile, options.Cluster.CaFile])
            .Append(options.Node.DataDirectory).Append(overlay.Container["args"].Items().Last().Text());
        Assert.All(files.OfType<string>(), file => Assert.Contains(
            mounts.Keys, path => file == path || file.StartsWith(path + "/", StringComparison.Ordinal)));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task The_termination_grace_period_exceeds_the_drain_timeout(string name)
    {
        var overlay = await Manifests.OfOverlayAsync(name);
        var options = ProgramOptions.Load(overlay.Configuration, overlay.Environment());
        var command = overlay.Container["lifecycle"]!["preStop"]!["exec"]!["command"].Items().Select(item =>
            item.Text());
        Assert.Equal(["sleep", "15"], command);

        var grace = TimeSpan.FromSeconds(overlay.Pod["terminationGracePeriodSeconds"]!.GetValue<int>());
        Assert.InRange(
            grace, options.Node.DrainTimeout + TimeSpan.FromSeconds(15 + 30),
                options.Node.DrainTimeout + TimeSpan.FromMinutes(2));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task The_pod_satisfies_the_restricted_security_profile(string name)
    {
        var overlay = await Manifests.OfOverlayAsync(name);
        var pod = overlay.Pod["securityContext"]!;
        var container = overlay.Container["securityContext"]!;
        Assert.True(pod["runAsNonRoot"]!.GetValue<bool>());
        Assert.Equal("RuntimeDefault", pod["seccompProfile"]!["type"].Text());
        Assert.False(container["allowPrivilegeEscalation"]!.GetValue<bool>());
        Assert.True(container["readOnlyRootFilesystem"]!.GetValue<bool>());
        Assert.Equal("ALL", Assert.Single(container["capabilities"]!["drop"].Items()).Text());
        Assert.All(overlay.Pod["volumes"].Items(), volume => Assert.Contains(
            Assert.Single(volume.Keys(), key => key != "name"), new[] { "configMap", "secret", "emptyDir" }));
        Assert.False(overlay.Pod["automountServiceAccountToken"]!.GetValue<bool>());
        Assert.All(overlay.Of("ServiceAccount"), account => Assert
            .False(account["automountServiceAccountToken"]!.GetValue<bool>()));
        Assert.Contains(overlay.Of("ServiceAccount"),
            account => Manifests.NameOf(account) == overlay.Pod["serviceAccountName"].Text());
        Assert.Equal("restricted",
            Assert.Single(overlay.Of("Namespace"))["metadata"]!["labels"]!["pod-security.kubernetes.io/enforce"]
                .Text());
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task The_image_has_the_version_of_the_program(string name)
    {
        var version = XDocument.Parse(Repository.Read("Directory.Build.props")).Descendants("Version").Single().Value;

        Assert.EndsWith($"mailcluster:{version}", (await Manifests.OfOverlayAsync(name)).Container["image"].Text(),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_metric_of_the_autoscaler_is_served_by_the_rule_of_the_adapter()
    {
        var scaler = Assert.Single((await Manifests.OfOverlayAsync("prod")).Of("HorizontalPodAutoscaler"));
        var metric = Assert.Single(scaler["spec"]!["metrics"].Items())["pods"]!["metric"]!["name"].Text();
        var rule = Assert.Single(
            YamlText.Document(Repository.Read("deploy/prometheus/adapter.yml"))["rules"]!["custom"].Items(),
            one => one["name"]!["as"].Text() == metric);

        Assert.StartsWith(metric + "{", rule["seriesQuery"].Text(), StringComparison.Ordinal);
        Assert.Contains($"| `{metric}` | gauge |", Repository.Read("docs/metrics.md"), StringComparison.Ordinal);
        Assert.True(long.Parse(
            scaler["spec"]!["metrics"]![0]!["pods"]!["target"]!["averageValue"].Text(),
                CultureInfo.InvariantCulture) > 0);
        Assert.InRange(scaler["spec"]!["minReplicas"]!.GetValue<int>(), 3,
            scaler["spec"]!["maxReplicas"]!.GetValue<int>());
    }

    private static IEnumerable<string> SecretsOf(Manifests overlay) => overlay.Container["env"].Items()
        .Select(entry => entry["valueFrom"]?["secretKeyRef"]?["name"].Text())
        .Concat(overlay.Pod["volumes"].Items().Select(volume =>
            volume["secret"]?["secretName"].Text())).OfType<string>();
}
