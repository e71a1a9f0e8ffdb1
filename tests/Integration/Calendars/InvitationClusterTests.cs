using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Calendars;

[Trait("Group", "calendars")]
[Collection(nameof(Alone))]
public sealed class InvitationClusterTests
{
    /// <summary>The users' mailboxes are on different nodes, and each user connects to the other's node.</summary>
    [Fact]
    public void An_invitation_and_its_answer_cross_nodes()
    {
        using NodeCluster cluster = NodeCluster.Start(2, 30, InvitationHosts.AddWebListener, isLoopback: true);
        int far = Enumerable.Range(2, 29).First(user => cluster.HomeOf(user) != cluster.HomeOf(1));
        CalendarUser organizer = new(cluster[cluster.HomeOf(far)], 1), attendee = new(cluster[cluster.HomeOf(1)], far);
        cluster.Admin(1, "alias", "add", "Chair@example.test", organizer.Address);
        string[] attendees = [attendee.Address, .. Enumerable.Range(0, 999).Select(n => $"nobody{n}@example.test")];

        organizer.Put("far", CalendarUser.Meeting("far", "chair@example.test", attendees));
        attendee.Answer("far", "ACCEPTED");

        organizer.WaitFor("far", attendee.Address, "PARTSTAT=ACCEPTED");
        Assert.EndsWith("--\r\n", attendee.Mail(1).Single().Text, StringComparison.Ordinal);
        Assert.Contains("mailto:chair@example.test", organizer.Addresses(), StringComparison.OrdinalIgnoreCase);
    }
}
