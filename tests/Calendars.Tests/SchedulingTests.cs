using MailCluster.Actors.Scheduling;
using MailCluster.Calendars.Content;
using MailCluster.Calendars.Dates;
using MailCluster.Calendars.Scheduling;
using Xunit;
using static MailCluster.Calendars.Tests.Samples;

namespace MailCluster.Calendars.Tests;

[Trait("Requirement", "EX07-RFC-2446")]
public sealed class SchedulingTests : MeetingCalendars
{
    [Fact]
    public void An_answer_reaches_the_organizer_and_survives_a_new_title_but_not_a_new_time()
    {
        Assert.Empty(Of(First).Master!.Children);
        Assert.Equal(["REPLY host Applied"], Send(Answer(First, "ACCEPTED")));
        Assert.Empty(Edit(First, meeting => meeting.Master!.Add(new Component("VALARM"))));
        Assert.Empty(Edit(Host, meeting => meeting.Master!.Set("TRANSP", "TRANSPARENT")));
        Assert.Equal("ACCEPTED NEEDS-ACTION", Answers(Host));

        Assert.Equal(2, Send(Edit(Host, meeting => meeting.Master!.Set("SUMMARY", "Budget"))).Count);
        Assert.Equal(("Budget", "ACCEPTED NEEDS-ACTION"), (Of(First).Master!.Text("SUMMARY"), Answers(First)));

        Send(Edit(Host, meeting => meeting.Master!.Set("DURATION", "PT2H")));
        Assert.All([Host, First], user => Assert.Equal("NEEDS-ACTION NEEDS-ACTION", Answers(user)));
        Assert.Equal(1, Of(First).Master!.Sequence);
        Assert.Single(Of(First).Master!.Children);
    }

    [Fact]
    public void Messages_that_arrive_out_of_order_change_nothing()
    {
        var (accepted, declined) = (Answer(First, "ACCEPTED"), Answer(First, "DECLINED"));
        Assert.Equal(["REPLY host Applied", "REPLY host Outdated"], Send([.. declined, .. accepted]));
        Assert.Equal("DECLINED NEEDS-ACTION", Answers(Host));

        var late = Answer(Second, "ACCEPTED");
        var renamed = Edit(Host, meeting => meeting.Master!.Set("SUMMARY", "Old"));
        Send(Edit(Host, meeting => meeting.Master!.Set("SUMMARY", "New")));
        Assert.Equal(["REQUEST first Outdated", "REQUEST second Outdated"], Send(renamed));
        var moved = Edit(Host, meeting => meeting.Master!.Set("DURATION", "PT2H"));
        Assert.Equal(["REPLY host Outdated"], Send(late));

        Assert.Equal(["CANCEL first Applied", "CANCEL second Applied"], Send(Save(Host, null)));
        Assert.Equal(["REQUEST first Outdated", "REQUEST second Outdated"], Send(moved));
        Assert.True(Of(First).Master!.IsCancelled);
        Assert.Empty(Save(First, null));
    }

    [Fact]
    public void Replies_for_the_series_and_for_an_instance_are_ordered_separately()
    {
        const string Instance = "RECURRENCE-ID:20260112T090000Z|";
        Assert.Equal(SchedulingResult.Applied, Reply(First, 5, "ACCEPTED"));
        Assert.Equal(SchedulingResult.Applied, Reply(Second, 5, "ACCEPTED"));

        Assert.Equal(SchedulingResult.Applied, Reply(First, 3, "DECLINED", Instance));
        Assert.Equal(SchedulingResult.Applied, Reply(Second, 3, "TENTATIVE", Instance));
        Assert.Empty(Edit(Host, meeting => meeting.Items[SecondWeek]
            .Edit("ATTENDEE", line => line.WithoutServerParameters())));
        Assert.Equal(SchedulingResult.Outdated, Reply(First, 2, "TENTATIVE", Instance));
        Assert.Equal(SchedulingResult.Outdated, Reply(First, 4, "TENTATIVE"));
        Assert.Equal(("ACCEPTED ACCEPTED", "DECLINED TENTATIVE"), (Answers(Host), Answers(Host, SecondWeek)));

        SchedulingResult Reply(string from, int day, string answer, string id = "") => Receive(Host, from, Calendar(
            "METHOD:REPLY",
            Event($"DTSTAMP:2026010{day}T000000Z|{id}{Organizer}|ATTENDEE;PARTSTAT={answer}:mailto:{from}")));
    }

    [Fact]
    public void A_late_message_about_one_instance_does_not_undo_a_newer_series()
    {
        var cancelled = Edit(Host, meeting => meeting.Master!.Add("EXDATE", "20260119T090000Z"));
        Send(Edit(Host, meeting => meeting.Master!.Remove("EXDATE")));

        Assert.Equal(["CANCEL first Outdated", "CANCEL second Outdated"], Send(cancelled));
        var moved = Event($"DTSTAMP:20260101T000100Z|RECURRENCE-ID:20260112T090000Z|DTSTART:20260113T150000Z|{Both}");
        Assert.Equal(SchedulingResult.Outdated, Receive(First, Host, Calendar("METHOD:REQUEST", moved)));
        Assert.Single(Of(First).Items);
    }

    [Fact]
    public void Only_the_participant_concerned_can_change_an_event()
    {
        var before = new Dictionary<string, byte[]>(Stored);

        Assert.All(
            [
                Receive(Host, Second, "REPLY", $"{Organizer}|ATTENDEE;PARTSTAT=ACCEPTED:mailto:{First}"),
                Receive(Host, "x@example.org", "REPLY", $"{Organizer}|ATTENDEE;PARTSTAT=ACCEPTED:mailto:x@example.org"),
                Receive(First, Second, "REPLY", $"{Organizer}|ATTENDEE;PARTSTAT=ACCEPTED:mailto:{Second}"),
                Receive(First, Second, "CANCEL", $"{Both}|SEQUENCE:9"),
                Receive(First, Second, "REQUEST", $"{Weekly}|ORGANIZER:mailto:{Second}|ATTENDEE:mailto:{First}"),
                Receive(First, Host, "CANCEL", $"{Organizer}|ATTENDEE:mailto:{Second}|SEQUENCE:9"),
                Receive("x@example.org", Host, "REQUEST", $"{Weekly}|{Both}"),
            ],
            result => Assert.Equal(SchedulingResult.Unauthorized, result));
        Assert.Equal(before, Stored);

        var changed = Of(First);
        changed.Master!.Set("DURATION", "PT3H");
        Assert.True(AttendeeChange.IsForbidden(Of(First), changed));
        Assert.False(AttendeeChange.IsForbidden(Of(First), Of(First)));
    }

    [Fact]
    public void One_instance_can_be_declined_moved_and_cancelled()
    {
        var stale = Of(Host).Calendar;
        Send(Edit(First, meeting => meeting.Master!.Add("EXDATE", "20260112T090000Z")));
        Assert.Equal(["REPLY host Applied"], Send(Answer(Second, "ACCEPTED")));
        Assert.Empty(Save(Host, stale, keepsAnswers: true));
        Assert.Equal(("NEEDS-ACTION ACCEPTED", "DECLINED ACCEPTED"), (Answers(Host), Answers(Host, SecondWeek)));

        Send(Edit(Host, meeting =>
            meeting.Items[SecondWeek].Set(CalendarTime.Utc(Time("20260113T15")).ToLine("DTSTART"))));
        Assert.Equal("0105T0900 0113T1500 0119T0900", Starts(Of(Second).Calendar, Range("20260101", "20260120")));
        Assert.Equal(
            ("NEEDS-ACTION ACCEPTED", "NEEDS-ACTION NEEDS-ACTION"), (Answers(Second), Answers(Second, SecondWeek)));

        Assert.Equal(
            ["CANCEL first Applied", "CANCEL second Applied"],
            Send(Edit(Host, meeting => meeting.Master!.Add("EXDATE", "20260119T090000Z"))));
        Assert.Equal(
            [Time("20260119T09")], Of(Second).Items.Where(item => item.Value.IsCancelled).Select(item => item.Key));
        Assert.Equal(
            SchedulingResult.Unknown,
            Receive(Host, First, "REPLY", $"RECURRENCE-ID:20260114T090000Z|{Organizer}|ATTENDEE:mailto:{First}"));
    }

    [Fact]
    public void A_request_for_one_instance_keeps_the_rest_of_the_series()
    {
        Assert.Equal(
            SchedulingResult.Applied,
            Receive(First, Host, "REQUEST", $"RECURRENCE-ID:20260112T090000Z|DTSTART:20260113T150000Z|{Both}"));

        Assert.Equal("0105T0900 0113T1500 0119T0900", Starts(Of(First).Calendar, Range("20260101", "20260120")));
    }

    [Fact]
    public void An_attendee_learns_only_of_the_instances_that_include_them()
    {
        Send(Edit(Host, meeting => meeting.Put(SecondWeek, meeting.Derive(SecondWeek)!)
            .Edit("ATTENDEE", line => line.Address == Second ? line.WithValue("mailto:guest@example.org") : line)));

        Assert.Equal("0112T0900", Starts(Of("guest@example.org").Calendar, TimeRange.All));
        Assert.True(Of(Second).Items[SecondWeek].IsCancelled);
        Assert.Null(Of(Second).Items[SecondWeek].Attendee("guest@example.org"));
        Assert.Contains(
            "CANCEL second Applied",
            Send(Edit(Host, meeting => meeting.Master!.RemoveLines(line => line.Address == Second))));
        Assert.False(Of(First).Master!.IsCancelled);
    }

    [Fact]
    public void Deleting_an_invitation_declines_it_and_the_schedule_agent_is_respected()
    {
        Assert.Equal(["REPLY host Applied"], Send(Save(First, null)));
        Assert.Equal("DECLINED NEEDS-ACTION", Answers(Host));
        Assert.Equal(["REQUEST first Applied"], Send(EditAttendee(First, Participants.ForceSend, "REQUEST")));
        Assert.Equal(["CANCEL second Applied"], Send(EditAttendee(Second, "SCHEDULE-AGENT", "CLIENT")));

        List<ItipMessage> EditAttendee(string address, string name, string value) => Edit(Host, meeting =>
            meeting.Master!.Edit("ATTENDEE", line => line.Address == address ? line.WithParameter(name, value) : line));
    }

    [Fact]
    [Trait("Requirement", "EX07-RFC-2447")]
    public void The_mail_has_seven_bits_and_a_title_cannot_add_a_header_field()
    {
        var message = Edit(Host, meeting => meeting.Master!.Set("SUMMARY", "Gr\u00FCn\\nBcc: x@example.org")).Single();

        var data = InvitationMail.Write(message, Host, [First], false, DateTimeOffset.UnixEpoch);

        using var mail = MimeKit.MimeMessage.Load(new MemoryStream(data), TestContext.Current.CancellationToken);
        Assert.True(System.Text.Ascii.IsValid(data));
        Assert.Equal("Updated invitation: Gr\u00FCn Bcc: x@example.org", mail.Subject);
        Assert.Empty(mail.Bcc);
        Assert.Contains("Monday, 5 January 2026, 10:00", mail.TextBody, StringComparison.Ordinal);
        Assert.Equal("REQUEST", mail.BodyParts.Last().ContentType.Parameters["method"]);
        Assert.False(InvitationMail.IsMailable("a@example.org>\r\nRCPT TO:<b"));
    }

    [Fact]
    public void The_mail_is_in_the_authors_language_and_keeps_the_title()
    {
        var message = Edit(Host, meeting => meeting.Master!.Set("SUMMARY", "Save")).Single();
        var german = new Actors.Translations.LanguageCatalog("de").Choose();

        var data = InvitationMail.Write(message, Host, [First], false, DateTimeOffset.UnixEpoch, language: german);

        using var mail = MimeKit.MimeMessage.Load(new MemoryStream(data), TestContext.Current.CancellationToken);
        Assert.Equal("Aktualisierte Einladung: Save", mail.Subject);
        Assert.Contains("Wann: 05.01.2026, 10:00", mail.TextBody, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Subject: a long header, which is longer than the scanner's tail\r\nContent-Type: text/calendar", true)]
    [InlineData("--b\nCONTENT-TYPE:\r\n\tTEXT/CALENDAR; method=REPLY\r\n\r\nBEGIN:VCALENDAR and so on and on", true)]
    [InlineData("Content-Type: text/plain\r\n\r\nThe type is text/calendar, see https://example.com/calendar", false)]
    public void A_calendar_part_is_found_however_the_message_is_split(string message, bool isFound) =>
        Assert.All(Enumerable.Range(1, message.Length), size =>
        {
            var scanner = default(Shared.Mime.CalendarPartScanner);
            foreach (var piece in Bytes(message).Chunk(size))
            {
                scanner.Add(piece);
            }

            Assert.Equal(isFound, scanner.IsFound);
        });
}
