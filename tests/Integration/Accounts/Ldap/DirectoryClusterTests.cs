using MailCluster.Integration.Support;
using MailCluster.Testing.Dns;
using Xunit;

namespace MailCluster.Integration.Accounts.Ldap;

[Trait("Group", "directories")]
[Collection(nameof(Serial))]
[Trait("Tier", "drill")]
public sealed class DirectoryClusterTests
{
    [Fact]
    public async Task One_node_runs_the_scheduled_sync_and_every_node_checks_passwords()
    {
        await using LoopbackDns dns = new();
        using DirectoryAuthority authority = new();
        using Workplace place = new();
        using Slapd slapd = new(authority, "example", Slapd.User("ann", "ann@example.test"));
        using NodeCluster cluster = NodeCluster.Start(
            2, 1, settings => DirectoryNode.Configure(settings, dns), isLoopback: true);
        cluster.Admin(1, "domain", "add", "staff.test", "--tenant", "staff");
        slapd.Change(Slapd.User("bob", "bob@staff.test"));

        cluster.Admin(
            1, "directory", "set", "--tenant", "staff", "--domain", "example.test", "--server", slapd.Url, "--interval",
            "1m", "--bind-dn", Slapd.Reader, "--bind-password-file", place.Write("password", Slapd.ReaderPassword),
            "--ca-file", place.Write("ca.pem", authority.Pem));

        Until.True(
            () => Syncs() > 0, "a node has synced", TimeSpan.FromMinutes(3),
            state: () => cluster[1].LogForFailure() + cluster[2].LogForFailure());
        Assert.All(
            (int[])[1, 2],
            node => Assert.Equal("OK", DirectoryNode.Login(cluster[node], "bob@staff.test", "bob-secret")));
        Assert.Equal(1, Syncs());
        Assert.Contains(
            "no changes", cluster.Admin(2, "directory", "sync", "--tenant", "staff"), StringComparison.Ordinal);

        int Syncs() =>
            (cluster[1].LogUpToNow() + cluster[2].LogUpToNow()).AsSpan().Count("Synced the directory of tenant staff");
    }
}
