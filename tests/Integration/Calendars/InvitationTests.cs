using System.Text;
using MailCluster.Integration.Support;
using Xunit;
using static MailCluster.Integration.Calendars.CalendarUser;

namespace MailCluster.Integration.Calendars;

/// <summary>Scheduling with the real program. Each test has users of its own.</summary>
[Trait("Group", "calendars")]
public sealed class InvitationTests(InvitationHosts hosts) : IClassFixture<InvitationHosts>
{
    private const string Outside = "boss@spf.test";

    private Node Home => hosts.Home;

    [Fact]
    [Trait("Requirement", "EX07-RFC-2446")]
    [Trait("Requirement", "EX07-RFC-2447")]
    [Trait("Requirement", "OFFINT-03")]
    public void An_invitation_to_another_host_is_accepted_and_the_answer_shows_in_the_organizers_event()
    {
        CalendarUser organizer = new(Home, 1), friend = new(hosts.Other, "friend@other.test", "friend's");

        organizer.Put("trip", Meeting("trip", organizer.Address, [friend.Address]));
        organizer.WaitFor("trip", friend.Address, "SCHEDULE-STATUS=1.1");
        friend.Answer("trip", "ACCEPTED");

        string accepted = organizer.WaitFor("trip", friend.Address, "PARTSTAT=ACCEPTED", "SCHEDULE-STATUS=2.0");
        string invitation = friend.Mail(1).Single().Text;
        Assert.Contains("dkim=pass", invitation, StringComparison.Ordinal);
        Assert.Contains("method=REQUEST", invitation, StringComparison.Ordinal);
        Assert.Contains("Subject: Accepted:", organizer.Mail(1).Single().Text, StringComparison.Ordinal);
        WaitForTrace(1, "calendar updated: reply ACCEPTED recorded");

        organizer.Put("trip", Replace(accepted, "END:VEVENT", "EXDATE:20600112T090000Z\r\nEND:VEVENT"));
        Assert.Equal(
            [false, false, true],
            friend.WaitFor("trip", "RECURRENCE-ID", "20600112T100000").Split("BEGIN:VEVENT")
                .Select(part => part.Contains("STATUS:CANCELLED", StringComparison.Ordinal)));
        organizer.Delete("trip");
        Until.True(() => friend.Get("trip").Split("STATUS:CANCELLED").Length == 3, "the whole series is cancelled");
    }

    [Fact]
    [Trait("Requirement", "EX07-RFC-2446")]
    public void Colleagues_get_invitations_see_each_others_answers_and_show_their_busy_times()
    {
        CalendarUser organizer = new(Home, 2), first = new(Home, 3), second = new(Home, 4);
        Home.Admin("alias", "add", "Second@example.test", second.Address);
        Home.Admin("domain", "add", "tenant.test", "--tenant", "another");
        string[] attendees = [first.Address, "SECOND@example.test", "nobody@example.test", "postmaster@tenant.test"];

        organizer.Put("team", Meeting("team", organizer.Address, attendees));
        first.Answer("team", "ACCEPTED");

        second.WaitFor("team", first.Address, "PARTSTAT=ACCEPTED");
        organizer.WaitFor("team", "nobody@", "SCHEDULE-STATUS=3.7");
        organizer.WaitFor("team", "SECOND@", "SCHEDULE-STATUS=1.2");
        Assert.Equal((1, 1, 1), (organizer.InboxItems(), second.InboxItems(), second.Mail(1).Count));
        Assert.Contains("mailto:second@example.test", second.Addresses(), StringComparison.OrdinalIgnoreCase);

        string query = Replace(
            Replace(Meeting("query", organizer.Address, attendees, "REQUEST"), "VEVENT", "VFREEBUSY"),
            "DURATION:PT1H", "DTEND:20600106T000000Z");
        string busy = organizer.Send("POST", "calendars/~/outbox/", query).Body;
        Assert.Contains("FBTYPE=BUSY:20600105T090000Z/20600105T100000Z", busy, StringComparison.Ordinal);
        Assert.Contains("FBTYPE=BUSY-TENTATIVE:20600105T090000Z/20600105T100000Z", busy, StringComparison.Ordinal);
        Assert.Equal(3, busy.Split("3.7;").Length);
        Assert.DoesNotContain("Café", busy, StringComparison.Ordinal);
        AssertRefused("valid-organizer", first.Send("POST", "calendars/~/outbox/", query));

        string path = "calendars/~/default/team.ics";
        AssertRefused(
            "allowed-attendee-scheduling-object-change",
            first.Send("PUT", path, Replace(first.Get("team"), "PT1H", "PT2H")));
        second.Delete("team");
        organizer.WaitFor("team", "SECOND@", "PARTSTAT=DECLINED");
    }

    [Fact]
    public void Python_caldav_invites_and_accepts_from_the_scheduling_inbox() => Assert.Equal(
        "ACCEPTED 1\n",
        Tool.Run(
            "/usr/bin/python3", "-W", "ignore",
            Path.Combine(Programs.Root, "tests/Integration/Support/caldav_invitation.py"),
            $"https://{Home.Endpoint("web")}/dav/", Node.User(14), Node.Password(14),
            Node.User(15), Node.Password(15)));

    [Fact]
    public void Deleting_a_calendar_cancels_its_meetings_and_a_uid_has_only_one_organizer()
    {
        CalendarUser organizer = new(Home, 5), attendee = new(Home, 6);
        string meeting = Meeting("side", organizer.Address, [attendee.Address]);
        Assert.Equal(201, organizer.Send("MKCALENDAR", "calendars/~/side/").Status);
        Assert.Equal(201, organizer.Send("PUT", "calendars/~/side/a.ics", meeting).Status);
        attendee.WaitFor("side", "SUMMARY:Café");

        AssertRefused(
            "unique-scheduling-object-resource",
            organizer.Send("PUT", "calendars/~/default/a.ics", Meeting("side", attendee.Address, [organizer.Address])));
        Assert.Equal(204, organizer.Send("DELETE", "calendars/~/side/").Status);

        attendee.WaitFor("side", "STATUS:CANCELLED");
    }

    [Fact]
    public void Invitations_above_the_sending_limit_are_held_and_thousands_of_attendees_are_refused()
    {
        CalendarUser organizer = new(Home, 7), colleague = new(Home, 8);
        string[] crowd = [.. Enumerable.Range(0, 3000).Select(number => $"guest{number}@crowd.test")];

        AssertRefused(
            "max-attendees-per-instance",
            organizer.Send("PUT", "calendars/~/default/all.ics", Meeting("all", organizer.Address, crowd)));
        organizer.Put("many", Meeting("many", organizer.Address, [colleague.Address, .. crowd[..999]]));

        // The message is larger than the part of a body that is stored in its own row.
        colleague.WaitFor("many", "guest998@");
        Assert.EndsWith("--\r\n", colleague.Mail(1).Single().Text, StringComparison.Ordinal);
        WaitForTrace(7, "held: the sender has exceeded the recipient limit");
    }

    [Theory]
    [Trait("Requirement", "EX07-RFC-2447")]
    [InlineData("proven", Outside, Outside, "", "", "calendar updated: invitation added")]
    [InlineData("unproven", "boss@open.test", "boss@open.test", "", "", "not updated: the sender is not verified")]
    [InlineData("unaligned", Outside, "boss@open.test", "", "", "not updated: the sender is not verified")]
    [InlineData("junk", "boss@strict.test", "boss@strict.test", "", "", "not updated: the message is junk")]
    [InlineData("forged", Outside, Outside, "mailto:boss@", "mailto:chief@", "the sender is not the organizer")]
    [InlineData("broken", Outside, Outside, "20600105", "20600230", "the calendar part is invalid: DTSTART")]
    [InlineData("secondly", Outside, Outside, "WEEKLY", "SECONDLY", "the calendar part is invalid: The rule")]
    [InlineData("published", Outside, Outside, "METHOD:REQUEST", "METHOD:PUBLISH", "is not an invitation")]
    public void Only_a_proven_and_valid_invitation_enters_the_calendar_but_each_is_delivered(
        string uid, string sender, string from, string old, string replacement, string reason)
    {
        string data = Meeting(uid, from, [Node.User(9)], "REQUEST");
        data = old.Length == 0 ? data : Replace(data, old, replacement);

        Send(Dialogue.Smtp(Home.Smtp), sender, 9, Mail(from, uid, data));

        Assert.Contains("delivered", WaitForTrace(9, reason, $"{uid}@spf.test"), StringComparison.Ordinal);
        Assert.Equal(uid == "proven", new CalendarUser(Home, 9).Get(uid).Contains("Café", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_login_proves_only_the_users_own_reply_and_an_older_reply_is_ignored()
    {
        CalendarUser organizer = new(Home, 10);
        (string attendee, string other) = (Node.User(11), Node.User(12));
        organizer.Put("vote", Meeting("vote", organizer.Address, [attendee, other]));

        Reply(12, "login1", "DECLINED", "20260105");
        WaitForTrace(10, "the sender is not verified");
        Reply(11, "login2", "TENTATIVE", "20260103");
        Reply(11, "login3", "DECLINED", "20260102");

        WaitForTrace(10, "the calendar already has a newer version");
        organizer.WaitFor("vote", attendee, "PARTSTAT=TENTATIVE");
        using HttpClient http = new();
        Assert.Matches(
            """mailcluster_scheduling_received_total\{result="outdated"\} 1""",
            await http.GetStringAsync(new Uri(Home.Http, "metrics"), TestContext.Current.CancellationToken));

        void Reply(int user, string id, string answer, string day) => Send(
            Submission.LogIn(Home, user), Node.User(user), 10,
            Mail(attendee, id, Replace(
                Replace(Meeting("vote", organizer.Address, [attendee], "REPLY"), "NEEDS-ACTION", answer),
                "20260101", day)));
    }

    [Fact]
    public void An_invitation_that_a_filter_discards_or_files_as_junk_stays_out_of_the_calendar()
    {
        Activate(13, """
            require "fileinto";
            if header :is "subject" "dropped" { discard; }
            elsif header :is "subject" "spam" { fileinto "Junk"; }
            else { fileinto "Archive"; }
            """);
        CalendarUser user = new(Home, 13);

        foreach (string uid in new[] { "dropped", "spam", "filed" })
        {
            string data = Meeting(uid, Outside, [user.Address], "REQUEST");
            Send(Dialogue.Smtp(Home.Smtp), Outside, 13, Mail(Outside, uid, data));
        }

        user.WaitFor("filed", "UID:filed");
        WaitForTrace(13, "calendar not updated: a filter did not keep the message");
        WaitForTrace(13, "calendar not updated: the message is junk");
        Assert.Equal(("", ""), (user.Get("dropped"), user.Get("spam")));
    }

    private static string Replace(string text, string old, string replacement) =>
        text.Replace(old, replacement, StringComparison.Ordinal);

    private static void AssertRefused(string precondition, (int Status, string Body) response)
    {
        Assert.Contains(precondition, response.Body, StringComparison.Ordinal);
        Assert.Equal(403, response.Status);
    }

    /// <summary>Like Teams, this sends no attachment. The calendar part is in Latin-1, after a long text.</summary>
    private static string Mail(string from, string id, string calendar) =>
        $"From: {from}\r\nSubject: {id}\r\nMessage-ID: <{id}@spf.test>\r\nMIME-Version: 1.0\r\n"
        + "Content-Type: multipart/alternative; boundary=b\r\n\r\n--b\r\n\r\n"
        + string.Concat(Enumerable.Repeat("Join the meeting.\r\n", 5000))
        + $"--b\r\nContent-Type: text/calendar; charset=iso-8859-1\r\n\r\n{calendar}--b--\r\n";

    private static void Send(Dialogue dialogue, string sender, int user, string message)
    {
        using (dialogue)
        {
            Sending.Envelope(dialogue, sender, "", Node.User(user));
            Sending.ByDots(dialogue, Encoding.Latin1.GetBytes(message));
            dialogue.Ask("QUIT", "221");
        }
    }

    /// <summary>Installs a Sieve script through ManageSieve.</summary>
    private void Activate(int user, string script)
    {
        using Dialogue dialogue = Dialogue.Connect(Home.Endpoint("sieve"));
        ExpectOk();
        ExpectOk("STARTTLS");
        dialogue.UpgradeToTls();
        ExpectOk();
        ExpectOk($"AUTHENTICATE \"PLAIN\" \"{Submission.Words(user)}\"");
        ExpectOk($"PUTSCRIPT \"main\" {{{script.Length}+}}\r\n{script}");
        ExpectOk("SETACTIVE \"main\"");

        void ExpectOk(string? command = null)
        {
            dialogue.Send(command is null ? "" : command + "\r\n");
            string line;
            do
            {
                line = dialogue.ReadLine();
            }
            while (line.StartsWith('"'));
            Assert.StartsWith("OK", line, StringComparison.Ordinal);
        }
    }

    /// <summary>Returns the line of the user's trace that has this reason.</summary>
    private string WaitForTrace(int user, string reason, string? messageId = null)
    {
        string[] filter = messageId is null ? ["--address", Node.User(user)] : ["--message-id", messageId];
        string trace = "";
        Until.True(
            () => (trace = Home.Admin(["trace", .. filter])).Contains(reason, StringComparison.Ordinal),
            $"\"{reason}\" in the trace", state: () => trace);
        return trace.Split('\n').First(line => line.Contains(reason, StringComparison.Ordinal));
    }
}
