using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Calendars;

[Trait("Group", "calendars")]
[Collection(nameof(Alone))]
public sealed class SharedCalendarClusterTests
{
    /// <summary>The rights change on the node of the owner's mailbox, and the client uses the other node.</summary>
    [Fact]
    public void A_grant_and_its_removal_apply_at_once_on_another_node()
    {
        using Workplace workplace = new();
        CalendarClients.MakeCertificate(workplace);
        using NodeCluster cluster = NodeCluster.Start(
            2, 3, settings => CalendarClients.Configure(settings, workplace), isLoopback: true);
        int near = cluster.HomeOf(1), far = 3 - near;
        CalendarUser owner = new(cluster[near], 1), guest = new(cluster[near], 3);
        string[] share = [owner.Address, Node.User(2), "--calendar", "default"];
        using CalendarClients clients = new(workplace, cluster[far].Endpoint("web").Port, 2) { UsesShares = true };
        owner.Put("open", SharedCalendarTests.Event("open", "CLASS:PUBLIC"));

        cluster.Admin(near, ["share", "add", .. share, "--level", "write"]);
        clients.Vdirsyncer();
        Assert.Equal(["11:00 open"], clients.KhalDay());
        File.WriteAllText(
            Path.Combine(clients.Folder("ics"), "plan.ics"),
            CalendarUser.Meeting("plan", Node.User(2), [guest.Address])
                .Replace("RRULE:FREQ=WEEKLY\r\n", "", StringComparison.Ordinal));
        clients.Vdirsyncer();
        guest.WaitFor("plan", "ORGANIZER", "SENT-BY", owner.Address);
        Until.True(
            () => cluster.Admin(near, "trace", "--address", Node.User(2))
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
