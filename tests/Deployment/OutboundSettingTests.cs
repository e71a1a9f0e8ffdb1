using System.Text.RegularExpressions;
using MailCluster.Deployment.Documents;
using Xunit;

namespace MailCluster.Deployment;

/// <summary>Outbound delivery is off by default, so every way to deploy a node has to show the setting.</summary>
public sealed class OutboundSettingTests
{
    [Theory]
    [InlineData("deploy/debian/mailcluster.json")]
    [InlineData("deploy/compose/mailcluster.json")]
    [InlineData("k8s/base/mailcluster.json")]
    public void A_configuration_file_has_the_value_that_turns_delivery_on(string file)
    {
        var shipped = Repository.Read(file);
        var edited = shipped.Replace("\"Enabled\": false", "\"Enabled\": true", StringComparison.Ordinal);
        KeyValuePair<string, string>[] singleNode = [new("MailCluster__Store__Kind", "Sqlite")];

        Assert.False(ProgramOptions.Load(shipped, singleNode).Outbound.IsOn);
        Assert.True(ProgramOptions.Load(edited, singleNode).Outbound.IsOn);
    }

    [Fact]
    public void The_compose_file_has_the_variables_ready_to_uncomment()
    {
        var variables = Regex.Matches(Repository.Read("docker-compose.yml"), "# (MailCluster__Outbound__\\w+): \"?([\\w.]+)")
            .Select(match => KeyValuePair.Create(match.Groups[1].Value, match.Groups[2].Value));

        Assert.True(ProgramOptions.Load("{}", variables).Outbound.IsOn);
    }

    [Fact]
    public void The_values_of_the_chart_have_the_setting() => Assert.False(
        Helm.Chart.Defaults["configuration"]!["Outbound"]!["Enabled"]!.GetValue<bool>());
}
