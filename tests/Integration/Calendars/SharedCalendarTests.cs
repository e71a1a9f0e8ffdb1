using System.Text.RegularExpressions;
using MailCluster.Integration.Support;
using Xunit;

namespace MailCluster.Integration.Calendars;

/// <summary>Real clients use shared calendars and address books, and the tenant's address book, on one node.</summary>
[Trait("Group", "calendars")]
public sealed partial class SharedCalendarTests
{
    [Fact]
    [Trait("Tier", "drill")]
    public async Task Thunderbird_and_vdirsyncer_use_shares_at_each_level()
    {
        using Workplace workplace = new();
        CalendarClients.MakeCertificate(workplace);
        NodeSettings settings = new(workplace) { SeedUsers = 2 };
        CalendarClients.Configure(settings, workplace);
        using Node node = Node.Start(settings);
        CalendarUser owner = new(node, 1);
        using CalendarClients clients = new(workplace, node.Endpoint("web").Port, 2) { UsesShares = true };
        owner.Put("open", Event("open", "BEGIN:VALARM\r\nACTION:AUDIO\r\nTRIGGER:-PT5M\r\nEND:VALARM"));
        owner.Put("doctor", Event("doctor", "CLASS:PRIVATE"));
        Share(node, "--calendar", "write");
        Share(node, "--contacts", "write");

        Assert.Equal("events: Private bird open; cards: bird", await clients.ThunderbirdAsync(2, "bird"));
        Assert.Equal(
            "calendars: writable writable; books: writable writable read-only; "
            + $"directory: {Node.User(1)} {Node.User(2)}",
            await clients.ThunderbirdAsync(0, "discover"));
        clients.Vdirsyncer();
        Assert.Equal(["11:00 Private", "11:00 bird", "11:00 open"], clients.KhalDay());
        Assert.Single(Directory.GetFiles(clients.Folder("vcf")));
        Assert.Equal(2, Directory.GetFiles(clients.Folder("vcf", "tenant~*")).Length);
        string file = Path.Combine(clients.Folder("ics"), "open.ics");
        File.WriteAllText(file, Event("open", "LOCATION:Hall"));
        clients.Vdirsyncer();
        Assert.Matches("(?s)LOCATION:Hall.*TRIGGER:-PT5M", owner.Get("open"));

        Share(node, "--calendar", "busy");
        Share(node, "--contacts", "read");

        Assert.Equal("events: Busy Busy Busy", await clients.ThunderbirdAsync(3, "Busy?"));
        Assert.StartsWith(
            "calendars: writable read-only; books: writable read-only read-only;",
            await clients.ThunderbirdAsync(0, "discover"), StringComparison.Ordinal);
        clients.Vdirsyncer();
        Assert.Equal(["11:00 Busy", "11:00 Busy", "11:00 Busy"], clients.KhalDay());
    }

    /// <summary>The writer's client names the writer as the organizer.</summary>
    [Fact]
    public void A_writer_invites_and_answers_for_the_owner_under_the_own_sending_limit()
    {
        using InvitationHosts hosts = new();
        Node home = hosts.Home;
        CalendarUser owner = new(home, 1), writer = new(home, 2);
        CalendarUser friend = new(hosts.Other, "friend@other.test", "friend's");
        Share(home, "--calendar", "write");
        string listing = writer.Send("PROPFIND", "calendars/~/", null, ("Depth", "1")).Body;
        string shared =
            "calendars/~/" + SharedName().Match(listing).Value.Replace("~", "%7E", StringComparison.Ordinal);

        Put("trip", CalendarUser.Meeting("trip", writer.Address, [friend.Address]));
        friend.Answer("trip", "ACCEPTED");

        owner.WaitFor("trip", friend.Address, "PARTSTAT=ACCEPTED");
        friend.WaitFor("trip", "ORGANIZER", $"SENT-BY=\"mailto:{writer.Address}\"", $":mailto:{owner.Address}");
        string mail = friend.Mail(1).Single().Text;
        Assert.All(
            [$"From: {owner.Address}", $"Sender: {writer.Address}", "dkim=pass"],
            text => Assert.Contains(text, mail, StringComparison.Ordinal));

        friend.Put("visit", CalendarUser.Meeting("visit", friend.Address, [owner.Address]));
        Put("visit", owner.WaitFor("visit", "ATTENDEE").Replace("NEEDS-ACTION", "DECLINED", StringComparison.Ordinal));
        friend.WaitFor("visit", owner.Address, "PARTSTAT=DECLINED");

        // The limit is 20 recipients. The writer has used 2 of them, and the owner none.
        string[] crowd = [.. Enumerable.Range(0, 19).Select(number => $"guest{number}@other.test")];
        Put("party", CalendarUser.Meeting("party", owner.Address, crowd));
        Until.True(
            () => home.Admin("trace", "--address", writer.Address)
                .Contains("held: the sender", StringComparison.Ordinal),
            "the writer's invitations are held", state: () => home.Admin("trace"));
        owner.Put("own", CalendarUser.Meeting("own", owner.Address, [friend.Address, .. crowd]));
        friend.WaitFor("own", "ORGANIZER");

        home.Admin("user", "switches", writer.Address, "--sending", "off");
        Put("off", CalendarUser.Meeting("off", owner.Address, [friend.Address]));
        owner.WaitFor("off", friend.Address, "SCHEDULE-STATUS=5.1");

        void Put(string uid, string data) =>
            Assert.InRange(writer.Send("PUT", $"{shared}/{uid}.ics", data).Status, 201, 204);
    }

    internal static string Event(string title, string lines) =>
        $"BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:test\r\nBEGIN:VEVENT\r\nUID:{title}\r\nDTSTAMP:20260101T000000Z\r\n"
        + $"SUMMARY:{title}\r\nDTSTART:20300107T100000Z\r\nDURATION:PT1H\r\n{lines}\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n";

    private static void Share(Node node, string kind, string level) =>
        node.Admin("share", "add", Node.User(1), Node.User(2), kind, "default", "--level", level);

    [GeneratedRegex("shared~[0-9~]+")]
    private static partial Regex SharedName();
}
