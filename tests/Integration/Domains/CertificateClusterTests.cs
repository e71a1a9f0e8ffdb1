using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Domains;

[Trait("Group", "certificates")]
[Collection(nameof(Alone))]
[Trait("Tier", "drill")]
public sealed class CertificateClusterTests
{
    private const string Name = "mail.customer.test";
    private const string Ordered = $"Ordered a certificate for {Name}";

    [Fact]
    public async Task A_new_domain_gets_its_certificate_although_the_node_that_ordered_it_is_killed()
    {
        using Pebble pebble = new();
        pebble.Point("127.0.0.1", Name);

        // The CA's validations wait in this listener's backlog, so the order stays open until the node is dead.
        using TcpListener port80 = new(IPAddress.Loopback, 0);
        port80.Start();
        pebble.Start(((IPEndPoint)port80.LocalEndpoint).Port, 1);
        using NodeCluster cluster = NodeCluster.Start(3, users: 0, isLoopback: true, configure: settings =>
        {
            pebble.Configure(settings);
            settings.Root["Acme"]!["Addresses"] = new JsonArray("127.0.0.1");
            settings.Root["Web"] = JsonNode.Parse("""
                { "Bindings": [{ "Name": "plain", "Endpoint": "127.0.0.1:0", "Tls": "None", "RedirectToHttps": true }] }
                """);
        }, lease: Lease.Short);
        int[] all = [1, 2, 3];

        cluster.Admin(1, "domain", "add", "customer.test");
        Until.True(
            () => port80.Pending() && all.Any(HasOrdered), "the CA validates the name",
            state: () => cluster.Admin(1, "certificate", "list"));
        int orderer = all.Single(HasOrdered);
        cluster.Kill(orderer);
        Node[] survivors = [.. all.Where(node => node != orderer).Select(node => cluster[node])];

        // Pebble fetches each challenge three times, and all three must succeed.
        for (int fetch = 0; fetch < 3; fetch++)
        {
            await PassOnAsync(port80, survivors[fetch % 2].Endpoint("plain"));
        }

        Until.True(
            () => survivors.Any(node => node.LogUpToNow().Contains("Obtained a certificate", StringComparison.Ordinal))
                && survivors.All(node => pebble.TrustedSerial(node.Pop3s, Name) is not null),
            "both other nodes serve the certificate", state: () => survivors[0].Admin("certificate", "list"));
        Assert.All(survivors, node => Assert.DoesNotContain(Ordered, node.LogUpToNow(), StringComparison.Ordinal));
        cluster.StartNode(orderer);
        Assert.Single(all.Select(node => pebble.TrustedSerial(cluster[node].Pop3s, Name)).Distinct());

        bool HasOrdered(int node) => cluster[node].LogUpToNow().Contains(Ordered, StringComparison.Ordinal);
    }

    /// <summary>Passes one connection on to a node, until the node or the CA closes it.</summary>
    private static async Task PassOnAsync(TcpListener listener, IPEndPoint node)
    {
        using CancellationTokenSource end =
            CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        end.CancelAfter(TimeSpan.FromSeconds(60));
        using TcpClient from = await listener.AcceptTcpClientAsync(end.Token);
        using TcpClient to = new(node.AddressFamily);
        await to.ConnectAsync(node, end.Token);
        await Task.WhenAny(
            from.GetStream().CopyToAsync(to.GetStream(), end.Token),
            to.GetStream().CopyToAsync(from.GetStream(), end.Token));
    }
}
