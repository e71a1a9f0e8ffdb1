using MailCluster.Deployment.Documents;
using MailCluster.Deployment.Kubernetes;
using Xunit;

namespace MailCluster.Deployment.Helm;

/// <summary>Checks what the values under "webmail" give to the nodes and to Roundcube.</summary>
[Trait("Group", "kubernetes")]
public sealed class WebmailValueTests
{
    private const string Enabled = "enabled: true, podNetworks: [10.244.0.0/16]";
    private const string Ingress = "ingress: { enabled: true, hosts: [my.firm.test], trustedProxies: [10.244.0.0/16] }";

    [Fact]
    public async Task Without_the_new_values_Roundcube_keeps_its_form_and_deletes_nothing()
    {
        var manifests = await Chart.RenderAsync($"webmail: {{ {Enabled}, host: webmail.firm.test }}\n{Ingress}");

        Assert.DoesNotContain("Webmail", OfNodes(manifests).Configuration, StringComparison.Ordinal);
        Assert.DoesNotContain("MAILCLUSTER_ERASE_USERS", VariablesOf(manifests).Keys);
        Assert.DoesNotContain("MAILCLUSTER_CONSOLE_URL", VariablesOf(manifests).Keys);
    }

    [Theory]
    [InlineData("", "https://webmail.firm.test/")]
    [InlineData("configuration: { Console: { WebmailUrl: 'https://own.test/rc/' } }", "https://own.test/rc/")]
    [InlineData("configuration: { console: { webmailurl: 'https://own.test/rc/' } }", "https://own.test/rc/")]
    public async Task The_console_login_gives_the_nodes_the_address_of_webmail(string more, string url)
    {
        var manifests = await Chart.RenderAsync(
            $"webmail: {{ {Enabled}, host: webmail.firm.test, consoleLogin: true }}\n{more}");

        Assert.Equal(url, OfNodes(manifests).Options().Console.WebmailUrl);
        Assert.True(OfNodes(manifests).Options().Console.WebmailLogin);
    }

    [Fact]
    public async Task Roundcube_gets_the_erasure_and_the_console_behind_an_Ingress()
    {
        var variables = VariablesOf(await Chart.RenderAsync(
            $"webmail: {{ {Enabled}, host: webmail.firm.test, consoleLogin: true, eraseUsers: true }}\n{Ingress}"));

        Assert.Equal("true", variables["MAILCLUSTER_ERASE_USERS"]);
        Assert.Equal("https://my.firm.test/console", variables["MAILCLUSTER_CONSOLE_URL"]);
    }

    [Fact]
    public async Task The_console_login_without_an_address_is_refused() => Assert.Contains(
        "webmail.consoleLogin needs webmail.host",
        (await Chart.TryAsync($"webmail: {{ {Enabled}, consoleLogin: true }}")).Output, StringComparison.Ordinal);

    private static Manifests OfNodes(Manifests manifests) => new(
        [.. manifests.Objects.Where(item => !Manifests.NameOf(item).EndsWith("-webmail", StringComparison.Ordinal))]);

    private static Dictionary<string, string> VariablesOf(Manifests manifests) =>
        Assert.Single(manifests.Of("Deployment"))["spec"]!["template"]!["spec"]!["containers"]![0]!["env"].Items()
            .ToDictionary(variable => variable["name"].Text(), variable => variable["value"].Text());
}
