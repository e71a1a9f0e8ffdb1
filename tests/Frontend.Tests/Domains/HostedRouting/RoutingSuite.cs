using System.Net;
using System.Net.Sockets;
using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Domains.DomainClaims;
using MailCluster.Admin.Domains.HostedRouting;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Frontend.Tests.Terms.Lifecycle;
using MailCluster.Integration.Support;
using MailKit.Net.Smtp;
using MailKit.Security;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Domains.HostedRouting;

public sealed class SqliteRoutingTests(SqliteRoutingNode node) : RoutingSuite(node), IClassFixture<SqliteRoutingNode>;

public sealed class PostgresRoutingTests(PostgresRoutingNode node)
    : RoutingSuite(node), IClassFixture<PostgresRoutingNode>
{
    private readonly PostgresRoutingNode _node = node;

    [Fact]
    public async Task A_routing_that_one_node_has_set_applies_at_another()
    {
        var cancelled = TestContext.Current.CancellationToken;
        var d = await _node.AddTenantAsync();
        using var far = _node.MoveMx(d);
        await using var other = await _node.StartAsync("b");
        var directory = other.Node.Services.GetRequiredService<AccountDirectory>();
        var tenant = (await directory.FindTenantAsync(d, cancelled))!.Value;
        Assert.True(await directory.IsLocalAsync(d, tenant, cancelled));

        await _node.OkAsync($"domain routing {d} remote");
        await Until.TrueAsync(async () => !await directory.IsLocalAsync(d, tenant, cancelled));
        await _node.OkAsync($"domain routing {d} gateway");
        await Until.TrueAsync(async () => await directory.IsLocalAsync(d, default, cancelled));
    }
}

/// <summary>Tests the routings gateway and remote, and the mail of a domain that is just moving in.</summary>
public abstract partial class RoutingSuite(RoutingNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private RoutingOperations Routing => node.Service<RoutingOperations>();

    private static void Has(string expected, string text) => Assert.Contains(expected, text, StringComparison.Ordinal);

    private static async Task ArrivesAsync(Receiver server, params string[] recipients)
    {
        await Until.TrueAsync(() => Arrived().Count() >= recipients.Length);
        Assert.Equal(recipients.Order(StringComparer.Ordinal), Arrived().Order(StringComparer.Ordinal));

        IEnumerable<string> Arrived() => server.Taken.SelectMany(static mail => mail.Recipients);
    }

    private void PointHere(string domain)
    {
        node.Dns.Remove(domain);
        node.Dns.AddExchanger(domain, 10, "out.host.test");
    }

    /// <summary>Sends as a client in RelayFrom.</summary>
    private async Task RelayAsync(string to, string from = "www@sink.test", IPAddress? source = null)
    {
        using var client = new SmtpClient { LocalEndPoint = source is null ? TestClient.EndPoint : new(source, 0) };
        await client.ConnectAsync("127.0.0.1", node.At("relay").Port, SecureSocketOptions.None, Cancelled);
        await LifecycleNode.SendAsync(client, from, to);
    }

    /// <summary>Returns the reply to each RCPT of one transaction.</summary>
    private async Task<string[]> AskAsync(string listener, params string[] recipients)
    {
        using var tcp = new TcpClient(TestClient.EndPoint);
        await tcp.ConnectAsync(IPAddress.Loopback, node.At(listener).Port, Cancelled);
        using var reader = new StreamReader(tcp.GetStream());
        await using var writer = new StreamWriter(tcp.GetStream()) { NewLine = "\r\n", AutoFlush = true };
        _ = await reader.ReadLineAsync(Cancelled);
        string[] commands =
            ["HELO client.test", "MAIL FROM:<kim@sink.test>", .. recipients.Select(static to => $"RCPT TO:<{to}>")];
        List<string> replies = [];
        foreach (var command in commands)
        {
            await writer.WriteLineAsync(command);
            replies.Add((await reader.ReadLineAsync(Cancelled))!);
        }

        return [.. replies.TakeLast(recipients.Length)];
    }

    private async Task<string> OrderAsync()
    {
        var d = node.NewName();
        await node.OkAsync($"tenant add {d}");
        await node.OkAsync($"domain add {d} --tenant {d} --require-proof");
        return d;
    }

    /// <summary>Publishes the proof of an ordered domain, and adds the user ann.</summary>
    private async Task ProveAsync(string domain)
    {
        var claims = node.Service<DomainClaimOperations>();
        var claim = (await claims.FindAsync(Caller.Host, domain, null, Cancelled)).Value!;
        node.Dns.AddText(claim.RecordName, claim.RecordText);
        _ = await claims.VerifyAsync(Caller.Host, domain, null, Cancelled);
        await node.OkAsync($"user add ann@{domain} --password", ManagedNode.Password);
    }

    private async Task<Caller> AdministratorOfAsync(string domain)
    {
        var tenant = await node.Service<AccountDirectory>().FindTenantAsync(domain, Cancelled);
        return new(Role.TenantAdministrator, tenant, "boss");
    }

    private async Task<RoutingView> ViewAsync(string domain) =>
        (await Routing.FindAsync(Caller.Host, domain, Cancelled)).Value!;

    /// <summary>Waits until the user has that many messages, and returns their folders.</summary>
    private async Task<string[]> FoldersAsync(string user, int messages)
    {
        await node.WaitForMessagesAsync(user, messages);
        return [.. (await node.DescribeAsync(user)).Select(static line => line.Split(' ')[0])];
    }

    private async Task<SpoolRow[]> QueuedAsync(string domain) =>
        [.. await node.Service<ISpoolStore>().ListAsync(new(Domain: domain), default, 100, Cancelled)];

    private Task WaitForTraceAsync(string address, string text) => Until.TrueAsync(
        async () => (await node.OkAsync($"trace --address {address} --json")).Contains(text, StringComparison.Ordinal));

    private async Task SetScriptAsync(string user, string script) =>
        await node.OkAsync($"sieve put {user} --activate", await WriteAsync("main.sieve", script));

    private async Task<string> WriteAsync(string name, string text, Encoding? encoding = null)
    {
        var file = Path.Combine(Directory.CreateDirectory(node.NewPath()).FullName, name);
        await File.WriteAllTextAsync(file, text, encoding ?? new UTF8Encoding(), Cancelled);
        return file;
    }
}
