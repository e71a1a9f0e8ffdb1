using System.Text.Json.Nodes;
using MailCluster.Integration.Outbound;
using MailCluster.Integration.Sharing;
using MailCluster.Integration.Support;
using MailKit.Security;
using Xunit;

namespace MailCluster.Integration.Access;

[Trait("Group", "operations")]
public sealed class MasterLoginTests(TeamNode node) : IClassFixture<TeamNode>
{
    [Fact]
    public void A_master_opens_the_mailboxes_of_the_tenant_and_the_owner_sees_it()
    {
        const string Both = "bob@m.test*ann@m.test";
        node.AddTeam("m.test");
        node.AddTeam("foreign.test");
        node.Api.Receive("bob@m.test", NodeApi.Letter("someone@first.test"));
        Assert.StartsWith("-ERR [AUTH]", node.TryPop3(Both), StringComparison.Ordinal);

        node.Running.Admin("master-login", "grant", "ann@m.test");

        Assert.Equal("ann@m.test\n", node.Running.Admin("master-login", "list", "m.test"));
        Assert.Equal("test", Assert.Single(node.Read(new SaslMechanismScramSha256(Both, TeamNode.Password))).Subject);
        Assert.Equal(0, node.SieveConnect(Both, "--list").ExitCode);
        Assert.StartsWith("535", node.TrySmtp(Both), StringComparison.Ordinal);
        Assert.StartsWith("-ERR [AUTH]", node.TryPop3("bob@foreign.test*ann@m.test"), StringComparison.Ordinal);
        Assert.StartsWith("-ERR [AUTH]", node.TryPop3(Both, "wrong"), StringComparison.Ordinal);
        using Dialogue pop3 = node.Pop3(Both);
        pop3.Ask("DELE 1", "+OK");

        JsonNode[] logins = node.Audit("m.test", "user.master-login");
        Assert.Equal(3, logins.Length);
        Assert.All(logins, entry => Assert.Equal(Both, $"{entry["target"]}*{entry["actor"]}"));
        Assert.Single(node.Audit("m.test", "master-login.grant"));
        Assert.Contains(
            "pop3\t127.0.0.1\tann@m.test", node.Running.Admin("user", "logins", "bob@m.test"),
            StringComparison.Ordinal);

        node.Running.Admin("master-login", "revoke", "ann@m.test");
        pop3.Expect("-ERR Access to the mailbox was withdrawn");
        Assert.Single(node.Api.Mailbox("bob@m.test"));
    }

    [Fact]
    public void The_help_desk_cannot_grant_a_master_login_or_take_one_over()
    {
        node.AddTeam("desk.test");
        JsonNode made = node.Api.Call("POST", "tokens", new { name = "a", tenant = "desk.test", role = "help-desk" })!;
        NodeApi desk = new(node.Running, (string)made["token"]!);
        object password = new { password = "another long password" };
        Assert.Equal(403, desk.Try("PUT", "users/bob@desk.test/master-login").Status);
        Assert.Equal(409, node.Api.Try("PUT", "users/info@desk.test/master-login").Status);

        node.Api.AsTenant("desk.test").Call("PUT", "users/ann@desk.test/master-login");

        desk.Call("PUT", "users/bob@desk.test/password", password);
        Assert.Equal(403, desk.Try("PUT", "users/ann@desk.test/password", password).Status);
        Assert.Equal(403, desk.Try("POST", "users/ann@desk.test/app-passwords", new { name = "a" }).Status);
        Assert.Equal(403, desk.Try("DELETE", "users/ann@desk.test/second-factor").Status);
        JsonNode access =
            desk.Call("POST", "user-access", new { users = (string[])["ann@desk.test"], access = "password" })!;
        Assert.Single(access["skipped"]!.AsArray());
        Assert.StartsWith("+OK", node.TryPop3("ann@desk.test"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_move_to_another_tenant_ends_the_sessions_and_the_master_login()
    {
        node.AddTeam("old.test");
        node.AddTeam("new.test");
        node.Api.AddDomain("moving.test", "old.test");
        node.Api.Call("PUT", "users/ann@old.test/master-login");
        node.Api.Call("PUT", "users/ann@moving.test/master-login");
        using Dialogue pop3 = node.Pop3("bob@moving.test*ann@old.test");

        node.Running.Admin("domain", "move", "moving.test", "new.test");

        pop3.Expect("-ERR Access to the mailbox was withdrawn");
        Assert.StartsWith("-ERR [AUTH]", node.TryPop3("bob@new.test*ann@moving.test"), StringComparison.Ordinal);
    }
}
