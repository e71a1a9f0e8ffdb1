using MailCluster.Deployment.Documents;
using MailCluster.Deployment.Kubernetes;
using MailCluster.Frontend.Wiring;
using Xunit;

namespace MailCluster.Deployment.Helm;

/// <summary>Checks that the services, the network policy and client discovery follow the listeners.</summary>
[Trait("Group", "kubernetes")]
public sealed class ListenerTests
{
    private static readonly int[] UsualPorts = [25, 80, 110, 143, 443, 465, 587, 993, 995, 4190];

    [Theory]
    [InlineData("listeners: { gateway: { ProxyProtocolFrom: [10.0.0.0/24] } }")]
    [InlineData("listeners: { gateway: { endpoint: '0.0.0.0:3525' } }")]
    [InlineData("listeners: { extra: { protocol: Imap, Endpoint: '0.0.0.0:3143' } }")]
    [InlineData("listeners: { pop3: { enabled: false }, redirect: { enabled: false } }", 110, 80)]
    [InlineData("environment: { MailCluster__Imap__Bindings__0__Endpoint: '0.0.0.0:3143' }")]
    [InlineData("configuration: { Smtp: { Bindings: [{ Name: gateway, Endpoint: '0.0.0.0:2525' }] } }", 465, 587)]
    [InlineData("configuration: { Smtp: { Bindings: [{ name: mx, endpoint: '0.0.0.0:2525' }] } }", 465, 587)]
    [InlineData("configuration: { Smtp: { Bindings: [{ Name: smtp, Endpoint: '0.0.0.0:2526' }] } }", 465, 587)]
    [InlineData("configuration: { Imap: { Bindings: [{ Name: imap, Endpoint: '0.0.0.0:2993' }] } }")]
    [InlineData("listeners: { gateway: { SenderChecks: Off } }")]
    [InlineData("configuration: { Smtp: { Bindings: [] }, Pop3: { Bindings: [] } }", 25, 465, 587, 110, 995)]
    public async Task A_port_is_published_and_allowed_only_if_it_has_a_listener(string values, params int[] closed)
    {
        var manifests = await Chart.RenderAsync(values);
        var published = manifests.Of("Service").Where(one => one["spec"]!["type"] is not null)
            .SelectMany(one => one["spec"]!["ports"].Items())
            .ToDictionary(port => port["port"]!.GetValue<int>(), port => port["targetPort"].Text());
        var allowed = Assert.Single(manifests.Of("NetworkPolicy"))["spec"]!["ingress"]![0]!["ports"].Items();

        Assert.Equal(UsualPorts.Except(closed), published.Keys.Order());
        Assert.Equal(published.Values.Order(), allowed.Select(port => port["port"].Text()).Order());
        Assert.All(
            published.Values, name => Assert.Contains(manifests.Ports[name], manifests.Options().Ports().Values));
        Assert.All(manifests.Of("Service"), one => Assert.NotEmpty(one["spec"]!["ports"].Items()));
    }

    [Fact]
    public async Task The_example_of_the_manual_changes_closes_and_adds_a_listener()
    {
        var example = Repository.Read("docs/helm.md").Split("```yaml\nlisteners:")[1].Split("```")[0];
        var manifests = await Chart.RenderAsync($$"""
            listeners:{{example}}
            services: { loadBalancerClass: example.net/lb, loadBalancerSourceRanges: { clients: [192.0.2.0/24] } }
            """);
        var options = manifests.Options();
        var services = manifests.Of("Service").ToDictionary(Manifests.NameOf, one => one["spec"]!);
        var added = services["mailcluster-clients"]["ports"].Items().Single(port => port["port"].Text() == "588");

        Assert.Equal([1, 0, 0, 0], options.Smtp.Bindings.Select(one => one.ProxyProtocolFrom.Length));
        Assert.Equal("pop3s", Assert.Single(options.Pop3.Bindings).Name);
        Assert.Equal(options.Ports()["devices"], manifests.Ports[added["targetPort"].Text()]);
        Assert.Equal("30025", services["mailcluster-mx"]["ports"]![0]!["nodePort"].Text());
        Assert.Equal("example.net/lb", services["mailcluster-mx"]["loadBalancerClass"].Text());
        Assert.Null(services["mailcluster-mx"]["loadBalancerSourceRanges"]);
        Assert.Single(services["mailcluster-clients"]["loadBalancerSourceRanges"].Items());
    }

    [Fact]
    public async Task Clients_are_told_only_about_published_ports()
    {
        var manifests = await Chart.RenderAsync("""
            listeners: { imaps: { servicePort: 1993 }, submissions: { enabled: false } }
            configuration: { Pop3: { Bindings: [] } }
            """);

        Assert.Equal([1993, 587], PublicServices.Of(manifests.Options()).Servers.Select(one => one.Port));
    }

    [Fact]
    public async Task The_check_has_the_nodes_settings_but_no_sidecar_and_no_selector_finds_it()
    {
        var all = new Manifests(YamlText.Documents(await Chart.TryAsync("""
            extraContainers: [{ name: resolver, image: unbound }]
            initContainers: [{ name: proxy, image: proxy, restartPolicy: Always }]
            podLabels: { sidecar.istio.io/inject: true, app.kubernetes.io/name: mailcluster }
            check: { podLabels: { sidecar.istio.io/inject: false } }
            """).OutputAsync()));
        var pod = Assert.Single(all.Of("Job"))["spec"]!["template"]!;
        var container = Assert.Single(pod["spec"]!["containers"].Items());

        Assert.Equal(["mailcluster", "resolver"], all.Pod["containers"].Items().Select(one => one["name"].Text()));
        Assert.Equal(all.Pod["containers"]![0]!["env"]!.ToJsonString(), container["env"]!.ToJsonString());
        Assert.Equal(all.Configuration, pod["metadata"]!["annotations"]!["mailcluster/configuration"].Text());
        Assert.Equal("mailcluster-job", pod["metadata"]!["labels"]!["app.kubernetes.io/name"].Text());
        Assert.Equal("false", pod["metadata"]!["labels"]!["sidecar.istio.io/inject"].Text());
        Assert.Single(pod["spec"]!["initContainers"].Items());
        Assert.Null(pod["spec"]!["serviceAccountName"]);
    }
}
