using MailCluster.Frontend.Tests.Support;
using MailCluster.Testing.Dns;
using MailKit.Net.Smtp;
using MailKit.Security;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms.Lifecycle;

/// <summary>A host that sends no remote mail.</summary>
[Collection(nameof(SqliteNode))]
public sealed class LocalHostTests(SqliteNode node)
{
    [Fact]
    public async Task A_held_forward_is_delivered_here_after_the_lock_wherever_the_mx_is()
    {
        var cancelled = TestContext.Current.CancellationToken;
        var d = await node.AddTenantAsync();
        var other = node.NewName();
        node.Dns.AddExchanger(other, 10, $"mx.{other}");
        node.Dns.Add($"mx.{other}", "192.0.2.1");
        await node.AddTenantAsync(other);
        await node.OkAsync($"alias add books@{d} ann@{other}");
        await node.OkAsync($"tenant lock {d}");
        using var client = new SmtpClient();
        var gateway = node.Running.Node.Listeners.First(static one => one.Binding == "gateway").Endpoint;
        client.LocalEndPoint = TestClient.EndPoint;
        await client.ConnectAsync("127.0.0.1", gateway.Port, SecureSocketOptions.None, cancelled);
        await LifecycleNode.SendAsync(client, "kim@far.test", $"books@{d}");
        Assert.Empty(await node.DescribeAsync($"ann@{other}"));

        await node.OkAsync($"tenant unlock {d}");

        await Until.TrueAsync(async () => await node.DescribeAsync($"ann@{other}") is [_]);
        Assert.Equal(0, node.Dns.Questions(other, DnsRecordType.Mx));
    }
}
