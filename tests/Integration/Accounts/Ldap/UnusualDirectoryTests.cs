using System.Text.Json;
using MailCluster.Integration.Support;
using MailCluster.Testing;
using Xunit;
using static MailCluster.Integration.Accounts.Ldap.ScriptedDirectory;

namespace MailCluster.Integration.Accounts.Ldap;

/// <summary>A node with a short timeout, for the tests of servers that do not answer.</summary>
public sealed class ImpatientDirectoryNode() : DirectoryNode(loginCacheTime: "00:00:00", timeout: "00:00:05");

[Trait("Group", "directories")]
public sealed class UnusualDirectoryTests(ImpatientDirectoryNode node) : IClassFixture<ImpatientDirectoryNode>
{
    [Fact]
    public void An_empty_password_never_reaches_a_server_that_would_accept_it()
    {
        using ScriptedDirectory server = Connect("empty");
        Assert.Equal("OK", node.Login("ann@empty.test", "anything"));

        Assert.NotEqual("OK", node.Login("ann@empty.test", ""));
        JsonElement test = node.Call(
            HttpMethod.Post, "tenants/empty/directory/test", new { user = "ann@empty.test", password = "" });

        Assert.Contains("An empty password is never accepted", test.GetRawText(), StringComparison.Ordinal);
        Assert.DoesNotContain("", server.Passwords);
    }

    [Fact]
    public void Referrals_are_reported_and_not_followed_and_a_partial_result_changes_nothing()
    {
        using ScriptedDirectory server = Connect("referral");
        using ScriptedDirectory other = new(node.Authority);
        Func<string[], IEnumerable<byte[]>> users = server.Search;

        server.Search = attributes => [.. users(attributes), Reference(other.Url)];
        Assert.Contains(
            $"{other.Url}: The referral was not", node.Sync("referral").GetRawText(), StringComparison.Ordinal);
        server.Search = _ => [Result(10, other.Url)];
        Assert.Contains($"was referred to {other.Url}", node.Problem("referral"), StringComparison.Ordinal);
        Assert.Equal("UNAVAILABLE", node.Login("ann@referral.test", "anything"));
        server.Search = attributes => attributes.Contains("uid") ? [User("bob", "referral"), Result(4)] : [];
        Assert.Contains("cut short", node.Problem("referral"), StringComparison.Ordinal);

        Assert.Equal(
            ("250", "550", 0), (node.Rcpt("ann@referral.test"), node.Rcpt("bob@referral.test"), other.Connections));
    }

    [Fact]
    public async Task A_silent_directory_gets_few_connections_and_delays_no_other_tenant()
    {
        using ScriptedDirectory silent = Connect("silent");
        using ScriptedDirectory healthy = Connect("healthy");
        int before = silent.Connections;
        silent.IsSilent = true;

        Task<string[]> logins = Task.WhenAll(Enumerable.Range(0, 40).Select(_ => Task.Factory.StartNew(
            () => node.Login("ann@silent.test", "anything"), TestContext.Current.CancellationToken,
            TaskCreationOptions.LongRunning, TaskScheduler.Default)));
        Until.True(() => silent.Connections > before, "logins wait for the directory");
        Assert.Equal("OK", node.Login("ann@healthy.test", "anything"));
        Assert.Equal("250", node.Rcpt("ann@silent.test"));

        Assert.All(await logins, result => Assert.Equal("UNAVAILABLE", result));
        Assert.InRange(silent.Connections - before, 1, 20);
        Assert.Contains("did not answer within 5 s", node.Problem("silent"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_server_that_only_accepts_connections_is_passed_over()
    {
        using SilentPort silent = new(connects: true);
        using ScriptedDirectory second = Connect("failover");
        node.Set("failover", new { servers = new[] { $"ldaps://127.0.0.1:{silent.Port}", second.Url } });
        Assert.Equal("OK", node.Login("ann@failover.test", "anything"));
    }

    [Fact]
    public void A_server_outside_the_allowed_networks_gets_no_connection_by_address_name_or_SRV()
    {
        using ScriptedDirectory server = new(node.Authority, "127.0.0.2");
        node.Dns.Add("ldap.guard.test", "127.0.0.2");
        node.Dns.AddService("_ldap._tcp.guard.test", 0, 0, server.Port, "ldap.guard.test");
        const string Message = "127.0.0.2 (loopback) is not allowed";

        node.Connect("guard");
        Assert.Contains(Message, node.Problem("guard"), StringComparison.Ordinal);
        node.Set("guard", new { servers = new[] { $"ldaps://ldap.guard.test:{server.Port}" } });
        Assert.Contains(Message, node.Problem("guard"), StringComparison.Ordinal);
        Assert.Contains(
            Message, node.Command(null, "directory", "set", "--tenant", "guard", "--server", server.Url).Output,
            StringComparison.Ordinal);

        Assert.Equal(0, server.Connections);
    }

    [Fact]
    public void Members_that_come_in_ranges_are_all_read()
    {
        using ScriptedDirectory server = Connect("ranges");
        server.Search = attributes => attributes switch
        {
            ["member;range=1-*"] => [Entry("cn=all", "member;range=1-1: uid=bob")],
            ["member;range=2-*"] => [Entry("cn=all", "member;range=2-*: uid=cat")],
            ["member", ..] => [Entry("cn=all", "mail: all@ranges.test", "member;range=0-0: uid=ann")],
            _ when attributes.Contains("uid") => [User("ann", "ranges"), User("bob", "ranges"), User("cat", "ranges")],
            _ => [],
        };

        node.Sync("ranges");

        Assert.Equal(["ann@ranges.test", "bob@ranges.test", "cat@ranges.test"], node.Targets("all@ranges.test"));
    }

    private static byte[] User(string name, string tenant) =>
        Entry($"uid={name}", $"entryUUID: id-{name}", $"mail: {name}@{tenant}.test");

    /// <summary>Connects a tenant to a new server that has the user ann, and syncs it.</summary>
    private ScriptedDirectory Connect(string tenant)
    {
        ScriptedDirectory server = new(node.Authority)
        {
            Search = attributes => attributes.Contains("nsAccountLock") ? [User("ann", tenant)] : [],
        };
        node.Connect(tenant, server.Url);
        Assert.Equal("", node.Problem(tenant));
        return server;
    }
}
