using MailCluster.Actors.Jobs;
using MailCluster.Admin.Terms.Usage;
using MailCluster.Frontend.Tests.Support;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms.Plans;

/// <summary>Outbound delivery is off, so remote mail stays in the queue.</summary>
public sealed class StorageWarningTests(SqliteNode node) : IClassFixture<SqliteNode>
{
    [Theory]
    [InlineData("tenant-admin", 0, 1)]
    [InlineData("tenant-admin", 1, 0)]
    [InlineData("help-desk", 0, 0)]
    [Trait("Tier", "full")]
    public async Task An_administrator_without_a_mailbox_is_warned_of_a_full_tenant_at_the_recovery_address(
        string role, long forbidsRecovery, int warnings)
    {
        await node.Service<JobRunner>().DisposeAsync();
        var d = await node.AddTenantAsync();
        await node.OkAsync($"admin add boss-{d} --tenant {d} --role {role} --password", ManagedNode.Password);
        await node.SqlAsync(
            "INSERT INTO recovery_address (owner, address, holder) SELECT -id, $2, 0 FROM administrator "
            + "WHERE name = $1", $"boss-{d}", $"home@far.{d}");
        await node.SqlAsync("UPDATE tenant SET forbids_recovery = $2 WHERE name = $1", d, forbidsRecovery);
        await node.OkAsync($"tenant set {d} --total-storage 0");

        await node.Service<StorageWarnings>().CreateJob().Batch("", TestContext.Current.CancellationToken);

        Assert.Equal(
            warnings, (await node.SqlAsync("SELECT '' FROM spool WHERE recipient = $1", $"home@far.{d}")).Length);
    }
}
