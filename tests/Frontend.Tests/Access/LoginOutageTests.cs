using System.Net;
using System.Net.Sockets;
using System.Text;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Storage.Stores;
using Xunit;

namespace MailCluster.Frontend.Tests.Access;

public sealed class PlainLoginNode() : ManagedNode(isCluster: false)
{
    protected override void Configure(Dictionary<string, string> settings) =>
        settings["Imap:LoginType"] = "PlainTextLogin";
}

/// <summary>Tests logins while single statements of the store fail.</summary>
public sealed class LoginOutageTests(PlainLoginNode node) : IClassFixture<PlainLoginNode>
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_master_login_that_cannot_be_audited_fails_temporarily()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"master-login grant bob@{d}");

        await WhileRefusedAsync("INSERT ON audit", () => AssertUnavailableAsync($"ann@{d}*bob@{d}"));

        using var master = await node.LogInAsync($"ann@{d}*bob@{d}");
    }

    [Theory]
    [InlineData("account")]
    [InlineData("share")]
    public async Task A_members_login_fails_temporarily_while_a_table_cannot_be_read(string table)
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"shared-mailbox add info@{d}");
        await node.OkAsync($"shared-mailbox add-member info@{d} bob@{d}");

        await BetweenAsync(
            $"ALTER TABLE {table} RENAME TO hidden", $"ALTER TABLE hidden RENAME TO {table}",
            () => AssertUnavailableAsync($"info@{d}*bob@{d}"));

        using var member = await node.LogInAsync($"info@{d}*bob@{d}");
    }

    [Fact]
    public async Task A_token_reads_although_its_use_cannot_be_recorded()
    {
        using var client = node.Running.Client((await node.RunAsync("token add reader")).Output.Trim());

        await WhileRefusedAsync("UPDATE ON api_token", async () =>
            Assert.Equal(HttpStatusCode.OK, (await client.GetAsync("/admin/v1/tenants", Cancelled)).StatusCode));
    }

    /// <summary>MailKit does not tell a temporary failure from a wrong password.</summary>
    private async Task AssertUnavailableAsync(string login)
    {
        using var client = new TcpClient(TestClient.EndPoint);
        await client.ConnectAsync(node.Running.Node.Listeners.First(one => one.Binding == "imap").Endpoint, Cancelled);
        using var replies = new StreamReader(client.GetStream());
        await replies.ReadLineAsync(Cancelled);
        await client.GetStream()
            .WriteAsync(Encoding.ASCII.GetBytes($"a LOGIN \"{login}\" \"{ManagedNode.Password}\"\r\n"), Cancelled);
        Assert.StartsWith("a NO [UNAVAILABLE]", await replies.ReadLineAsync(Cancelled), StringComparison.Ordinal);
    }

    private Task WhileRefusedAsync(string change, Func<Task> check) => BetweenAsync(
        $"CREATE TRIGGER outage BEFORE {change} BEGIN SELECT RAISE(ABORT, 'disk error'); END", "DROP TRIGGER outage",
        check);

    private async Task BetweenAsync(string fault, string repair, Func<Task> check)
    {
        var engine = node.Service<ISqlEngine>();
        await engine.WriteAsync(session => session.RunAsync(fault), Cancelled);
        try
        {
            await check();
        }
        finally
        {
            await engine.WriteAsync(session => session.RunAsync(repair), Cancelled);
        }
    }
}
