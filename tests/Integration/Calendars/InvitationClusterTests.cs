using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Calendars;

[Trait("Group", "calendars")]
[Collection(nameof(SharedCluster))]
public sealed class InvitationClusterTests(SharedCluster shared)
{
    /// <summary>The users' mailboxes are on different nodes, and each user connects to the other's node.</summary>
    [Fact]
    public void An_invitation_and_its_answer_cross_nodes()
    {
        NodeCluster cluster = shared.Cluster;
        int near = shared.TakeUser(), home = cluster.HomeOf(near);
        int far = shared.TakeUsers(20).First(user => cluster.HomeOf(user) != home);
        CalendarUser organizer = new(cluster[cluster.HomeOf(far)], near), attendee = new(cluster[home], far);
        cluster.Admin(1, "alias", "add", "Chair@example.test", organizer.Address);
        string[] attendees = [attendee.Address, .. Enumerable.Range(0, 999).Select(n => $"nobody{n}@example.test")];

        organizer.Put("far", CalendarUser.Meeting("far", "chair@example.test", attendees));
        attendee.Answer("far", "ACCEPTED");

        organizer.WaitFor("far", attendee.Address, "PARTSTAT=ACCEPTED");
        Assert.EndsWith("--\r\n", attendee.Mail(1).Single().Text, StringComparison.Ordinal);
        Assert.Contains("mailto:chair@example.test", organizer.Addresses(), StringComparison.OrdinalIgnoreCase);
    }
}
