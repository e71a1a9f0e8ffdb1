using System.Text.RegularExpressions;
using MailCluster.Deployment.Documents;
using MailCluster.Deployment.Helm;
using MailCluster.Frontend.Options;
using MailCluster.Frontend.Wiring;
using Xunit;

namespace MailCluster.Deployment;

/// <summary>Compares each way to deploy a cluster with the settings that init recommends.</summary>
public sealed class RecommendedSettingTests
{
    internal static string[] ChartOptions =>
    [
        $"--set=listeners.gateway.SenderChecks={RecommendedSettings.GatewayChecks}",
        .. RecommendedSettings.Switches.Select(one => $"--set=configuration.{one.Key}=true"),
    ];

    [Theory]
    [InlineData("deploy/compose/mailcluster.json")]
    [InlineData("k8s/base/mailcluster.json")]
    public void A_configuration_file_has_the_recommended_settings(string file) =>
        AssertRecommended(ProgramOptions.Load(Repository.Read(file), [new("MailCluster__Store__Kind", "Sqlite")]));

    [Fact]
    [Trait("Group", "kubernetes")]
    public async Task The_manuals_installation_without_init_has_them_and_names_the_cluster()
    {
        var given = Regex.Matches(Repository.Read("docs/deployment.md"), @"(?m)^  --set (\S+)");
        var options = (await Chart.RenderAsync("{}", [.. given.Select(one => $"--set={one.Groups[1]}")])).Options();

        AssertRecommended(options);
        Assert.Equal(["mx.example.net"], PublicServices.Of(options).Exchangers);
    }

    [Fact]
    [Trait("Group", "kubernetes")]
    public async Task The_defaults_of_the_chart_refuse_no_mail_and_its_notes_name_each_missing_setting()
    {
        var options = (await Chart.RenderAsync("{}")).Options();
        var notes = (await Chart.NotesAsync("{}")).Replace("--set ", "--set=", StringComparison.Ordinal);

        Assert.All(options.Smtp.Bindings, one => Assert.Equal(SenderChecks.Off, one.SenderChecks));
        Assert.All(RecommendedSettings.Switches, one => Assert.False(one.IsOn(options), one.Key));
        Assert.All(ChartOptions, option => Assert.Contains(option, notes, StringComparison.Ordinal));
    }

    internal static void AssertRecommended(MailClusterOptions options)
    {
        Assert.Empty(RecommendedSettings.UncheckedGateways(options));
        Assert.All(RecommendedSettings.Switches, one => Assert.True(one.IsOn(options), one.Key));
    }
}
