using MailCluster.Frontend.Options;
using MailCluster.Frontend.WarmUp;
using Xunit;

namespace MailCluster.Frontend.Tests.WarmUp;

public sealed class ScratchNodeTests : IDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("mailcluster-test-");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Delete(recursive: true);

    /// <summary>A client throws at any other reply than it expects, and the gateway enforces DMARC.</summary>
    [Fact]
    [Trait("Tier", "full")]
    public async Task The_clients_of_the_warm_up_succeed_with_every_user_and_only_its_own_directory_is_removed()
    {
        var settings = RecommendedSettings.Switches.Select(
            static one => KeyValuePair.Create(one.Key.Replace('.', ':'), (string?)"true"));
        var values = new ConfigurationValues(ConfigurationValues.None.ByPath.AddRange(settings));
        var real = ConfigurationLoader.LoadValues(values, _directory.FullName).Options;
        await File.WriteAllTextAsync(Path.Combine(_directory.FullName, "admin.token"), "", Token);
        await using var dns = new ScratchDns();
        await using var remote = new ScratchRemoteServer();
        await using (var node = await ScratchNode.StartAsync(real, dns, remote.Port, TimeProvider.System, Token))
        {
            var clients = new WarmUpClients(node, remote);
            for (var round = 0; round <= ScratchNode.Users; round++)
            {
                await clients.PlayRoundAsync(round, Token);
            }
        }

        Assert.Equal(["admin.token", ScratchNode.DirectoryName], ListDirectory());
        ScratchNode.RemoveFiles(real);
        Assert.Equal(["admin.token"], ListDirectory());
    }

    private IEnumerable<string> ListDirectory() =>
        _directory.GetFileSystemInfos().Select(static entry => entry.Name).Order(StringComparer.Ordinal);
}
