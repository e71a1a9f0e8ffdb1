using MailCluster.Admin.Commands;
using MailCluster.Frontend.Tests.Management;
using MailCluster.Import;
using MailCluster.Import.Moves;
using Xunit;

namespace MailCluster.Frontend.Tests.Import;

[Collection(nameof(SqliteNode))]
public sealed class ClusterSharesTests(SqliteNode node)
{
    [Fact]
    public async Task A_grant_that_the_new_cluster_refuses_fails_the_pass_and_is_named()
    {
        await using var old = new SqliteNode();
        await old.InitializeAsync();
        var d = await node.AddTenantAsync();
        await node.OkAsync($"shared-mailbox add desk@{d}");
        await old.OkAsync($"domain add {d}");
        await old.OkAsync($"user add ann@{d}");
        await old.OkAsync($"user add desk@{d}");
        await old.OkAsync($"share add ann@{d} desk@{d} --folder INBOX");
        using AdminClient target = Connect(node), source = Connect(old);
        var shares = new ClusterShares(target, source, new ImportReport($"ann@{d}", "old", DryRun: false));

        var fault = await Assert.ThrowsAsync<CommandException>(
            () => shares.RunAsync(TestContext.Current.CancellationToken));

        Assert.Contains($"desk@{d} on INBOX could not be carried over", fault.Message, StringComparison.Ordinal);
        Assert.Contains("is a shared mailbox", fault.Message, StringComparison.Ordinal);
    }

    private static AdminClient Connect(ManagedNode managed) =>
        new(managed.Running.Url, File.ReadAllText(managed.Running.TokenFile).Trim());
}
