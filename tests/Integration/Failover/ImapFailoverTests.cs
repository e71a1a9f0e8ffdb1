using System.Text.Json.Nodes;
using MailCluster.Integration.Support;
using PuppeteerSharp;
using Xunit;

namespace MailCluster.Integration.Failover;

/// <summary>
/// Runs eight real clients against three nodes. The node that has their connections and owns their mailboxes is killed
/// while each client is in the middle of a message.
/// </summary>
[Collection(nameof(Alone))]
[Trait("Group", "failover")]
[Trait("Tier", "drill")]
public sealed class ImapFailoverTests(ITestOutputHelper output) : IDisposable
{
    private const int Nodes = 3;

    private readonly List<Desk> _desks = [];
    private string? _tlsDirectory;

    private string Certificate => $"{_tlsDirectory}/cert.pem";

    [Fact]
    public async Task Real_clients_double_and_lose_nothing_when_their_node_is_killed_while_they_sync()
    {
        Tool.Require("mbsync", "offlineimap", "getmail", "curl", "mutt", "script", "python3");
        int clients = Sync.All.Count + 1;
        using Workplace workplace = new();
        await using IBrowser browser = await Chromium.StartAsync(workplace);

        // With this many users, some node owns a mailbox for each client.
        using NodeCluster cluster = NodeCluster.Start(
            Nodes, Nodes * clients, Configure, isLoopback: true, lease: Lease.Short);
        IGrouping<int, int> users =
            Enumerable.Range(1, cluster.Users).GroupBy(cluster.HomeOf).MaxBy(home => home.Count())!;
        int[] order = [.. Enumerable.Range(1, Nodes).OrderBy(node => node != users.Key)];
        Node[] nodes = [.. order.Select(node => cluster[node])];
        _desks.AddRange(users.Take(clients).Select(user => new Desk(nodes, Certificate, user)));
        Sync[] syncs = [.. Sync.All.Zip(_desks, (prepare, desk) => prepare(desk))];
        Desk webmail = _desks[^1];
        webmail.Deliver(2);
        cluster.WaitUntilDelivered();

        using Balancer submission = new(nodes.Select(node => node.Endpoint("submission")));
        using RoundcubeServer server = new(workplace, webmail.Imaps, submission.Endpoint);
        Roundcube roundcube = await Roundcube.LogInAsync(browser, server.Address, webmail.User);
        Assert.Equal(NumberedMail.Body(1), (await roundcube.ReadAsync("message 1")).Trim());
        await roundcube.MoveAsync("Archive");

        // After three quarters, the programs that sync both ways have fetched some messages and stored some.
        _desks.ForEach(desk => desk.Balancer.StallAfter(
            desk == webmail ? NumberedMail.Octets / 2 : NumberedMail.Octets * NumberedMail.Count * 3 / 4));
        Task<string> reading = roundcube.ReadAsync("message 2");
        Task<ToolResult>[] running = [.. syncs.Select(StartAsync)];
        Until.True(() => _desks.All(desk => desk.Balancer.HasStalled), "each client is in the middle of a message");
        Assert.DoesNotContain<Task>([reading, .. running], client => client.IsCompleted);
        cluster.Kill(users.Key);

        // Some clients give up and others reconnect. Then each user tries once more.
        await Task.WhenAll([reading, .. running]);
        cluster.WaitUntilBalanced(order[1]);
        Assert.All(await Task.WhenAll(syncs.Select(StartAsync)), run => Assert.True(run.ExitCode == 0, run.Output));
        Assert.All(syncs, sync => sync.AssertDone());
        await AssertWebmailGoesOnAsync(roundcube, webmail, cluster);
    }

    public void Dispose() => _desks.ForEach(desk => desk.Dispose());

    private static async Task AssertWebmailGoesOnAsync(Roundcube roundcube, Desk desk, NodeCluster cluster)
    {
        await roundcube.ReloadAsync();
        Assert.Equal(NumberedMail.Body(2), (await roundcube.ReadAsync("message 2")).Trim());
        await roundcube.MoveAsync("Archive");
        await roundcube.SendAsync(Node.User(desk.User), "afterwards", "hello");
        cluster.WaitUntilDelivered();
        Assert.Equal(["afterwards"], await roundcube.ListAsync("Sent"));
        Assert.Equal(["afterwards"], await roundcube.ListAsync("INBOX"));
        Assert.Equal(["message 2", "message 1"], await roundcube.ListAsync("Archive"));
        Assert.Equal(["message 1"], await roundcube.SearchAsync(NumberedMail.Body(1)[..20]));
    }

    /// <summary>Runs the client on its own thread, because the call blocks until the client exits.</summary>
    private Task<ToolResult> StartAsync(Sync sync) => Task.Factory.StartNew(
        () =>
        {
            ToolResult result = sync.Run();
            output.WriteLine($"{sync.Program}: exit code {result.ExitCode}\n{result.Output}");
            return result;
        },
        TestContext.Current.CancellationToken, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Nodes behind one address share one certificate, which the first node creates at startup.</summary>
    private void Configure(NodeSettings settings)
    {
        ImapNode.Configure(settings);
        if (_tlsDirectory is null)
        {
            _tlsDirectory = Path.Combine(settings.Workplace.DataDirectory, "tls");
            return;
        }

        JsonObject files = new() { ["CertificateFile"] = Certificate, ["KeyFile"] = $"{_tlsDirectory}/key.pem" };
        settings.Root["Tls"] = new JsonObject { ["Certificates"] = new JsonArray(files) };
    }
}
