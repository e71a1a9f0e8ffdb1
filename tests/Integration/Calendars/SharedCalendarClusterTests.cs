using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Calendars;

[Trait("Group", "calendars")]
[Collection(nameof(SharedCluster))]
public sealed class SharedCalendarClusterTests(SharedCluster shared)
{
    /// <summary>The rights change on the node of the owner's mailbox, and the client uses another node.</summary>
    [Fact]
    public void A_grant_and_its_removal_apply_at_once_on_another_node()
    {
        NodeCluster cluster = shared.Cluster;
        int ann = shared.TakeUser(), bob = shared.TakeUser();
        int near = cluster.HomeOf(ann), far = 1 + (near % cluster.Count);
        CalendarUser owner = new(cluster[near], ann), guest = new(cluster[near], shared.TakeUser());
        string[] share = [owner.Address, Node.User(bob), "--calendar", "default"];
        using CalendarClients clients = new(shared.Files, cluster[far].Endpoint("web").Port, bob) { UsesShares = true };
        owner.Put("open", SharedCalendarTests.Event("open", "CLASS:PUBLIC"));

        cluster.Admin(near, ["share", "add", .. share, "--level", "write"]);
        clients.Vdirsyncer();
        Assert.Equal(["11:00 open"], clients.KhalDay());
        File.WriteAllText(
            Path.Combine(clients.Folder("ics"), "plan.ics"),
            CalendarUser.Meeting("plan", Node.User(bob), [guest.Address])
                .Replace("RRULE:FREQ=WEEKLY\r\n", "", StringComparison.Ordinal));
        clients.Vdirsyncer();
        guest.WaitFor("plan", "ORGANIZER", "SENT-BY", owner.Address);
        Until.True(
            () => cluster.Admin(near, "trace", "--address", Node.User(bob))
                .Contains("queued by the sender's calendar", StringComparison.Ordinal),
            "the trace names the writer", state: () => cluster.Admin(near, "trace"));

        cluster.Admin(near, ["share", "add", .. share, "--level", "busy"]);
        clients.Vdirsyncer();
        Assert.Equal(
            ["SUMMARY:Busy", "SUMMARY:Busy"],
            Directory.GetFiles(clients.Folder("ics")).SelectMany(File.ReadAllLines)
                .Where(line => line.StartsWith("SUMMARY", StringComparison.Ordinal)));

        cluster.Admin(near, ["share", "remove", .. share]);
        File.Delete(Path.Combine(clients.Folder("ics"), "open.ics"));
        Assert.Contains("Not Found", clients.TryVdirsyncer().Output, StringComparison.Ordinal);
        Assert.Contains("SUMMARY:open", owner.Get("open"), StringComparison.Ordinal);
    }
}
