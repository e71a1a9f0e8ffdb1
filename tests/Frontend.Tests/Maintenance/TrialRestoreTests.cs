using MailCluster.Admin.Accounts.Ldap;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Commands.MasterKeys;
using MailCluster.Frontend.Tests.Domains.Certificates;
using MailCluster.Frontend.Tests.Setup;
using MailCluster.Testing.Dns;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Maintenance;

public sealed class TrialRestoreTests
{
    [Fact]
    public async Task A_trial_does_not_contact_the_certificate_authority()
    {
        await using var rig = await AcmeRig.StartAsync("Restore:Trial=true");
        await rig.RunAsync();
        Assert.Empty(rig.Ca.Requests);

        await rig.RestartAsync();
        await rig.RunAsync();
        Assert.NotEmpty(rig.Ca.Orders);
    }

    [Theory]
    [InlineData("Restore:Trial", true)]
    [InlineData("Store:Objects:ReadOnly", false)]
    public async Task A_trial_shows_in_health_and_refuses_syncs_but_adopting_a_bucket_does_not(string key, bool isTrial)
    {
        using var host = new TestHost();
        MasterKeyFiles.Create(host.MasterKeyFile);
        var bucket = Directory.CreateDirectory(Path.Combine(host.Root, "bucket"));
        await using var dns = new LoopbackDns();
        await using var node = new RunningNode
        {
            Resolver = dns.EndPoint,
            Settings =
            {
                [key] = "true", ["Store:MasterKeyFile"] = host.MasterKeyFile,
                ["Store:Objects:Directory"] = bucket.FullName,
            },
        };
        await node.InitializeAsync();
        using var client = node.Client();

        var health = await client.GetStringAsync("/health/ready", TestContext.Current.CancellationToken);
        var sync = await node.Node.Services.GetRequiredService<DirectorySync>()
            .RunAsync(Caller.Host, new(1), new(), isScheduled: false);

        Assert.Equal(isTrial, health.Contains("trial restore", StringComparison.Ordinal));
        Assert.Equal(isTrial, $"{sync.Refusal}".Contains("trial restore", StringComparison.Ordinal));
        Assert.Empty(bucket.GetFileSystemInfos());
    }
}
