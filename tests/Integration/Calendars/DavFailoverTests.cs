using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Calendars;

[Trait("Group", "calendars")]
[Collection(nameof(Alone))]
[Trait("Tier", "drill")]
public sealed class DavFailoverTests
{
    /// <summary>The killed node both owns the mailbox and has the clients' connections.</summary>
    [Fact]
    public async Task Clients_keep_their_events_and_sync_tokens_when_one_of_three_nodes_is_killed()
    {
        using Workplace workplace = new();
        CalendarClients.MakeCertificate(workplace);
        using NodeCluster cluster = NodeCluster.Start(
            3, 1, settings => CalendarClients.Configure(settings, workplace), isLoopback: true, lease: Lease.Short);
        int owner = cluster.HomeOf(1);
        int[] others = [.. Enumerable.Range(1, 3).Where(node => node != owner)];
        using Balancer balancer = new(others.Prepend(owner).Select(node => cluster[node].Endpoint("web")));
        using CalendarClients clients = new(workplace, balancer.Endpoint.Port, 1);
        clients.Vdirsyncer();
        clients.Khal("new", "-a", "synced", "2030-01-07", "08:00", "09:00", "khal1");
        clients.Vdirsyncer();
        Assert.Equal("events: bird1 khal1; cards: bird1", await clients.ThunderbirdAsync(1, "bird1"));
        string[] before = clients.Python("sync", "python1").TrimEnd().Split(' ');
        Assert.Equal(["bird1", "khal1", "python1"], before[1..]);

        cluster.Kill(owner);
        cluster.WaitUntilBalanced(others[0]);

        Assert.Equal(["python2"], clients.Python("sync", "python2", before[0]).TrimEnd().Split(' ')[1..]);
        clients.Khal("new", "-a", "synced", "2030-01-07", "08:00", "09:00", "khal2");
        clients.Vdirsyncer();
        Assert.Equal(
            "events: bird1 bird2 khal1 khal2 python1 python2; cards: bird1 bird2",
            await clients.ThunderbirdAsync(5, "bird2"));
        clients.Vdirsyncer();
        Assert.Equal(
            ["08:00 khal1", "08:00 khal2", "10:00 python1", "10:00 python2", "11:00 bird1", "11:00 bird2"],
            clients.KhalDay());
    }
}
