using MailCluster.Actors.Collections;
using MailCluster.Actors.Scheduling;
using MailCluster.Calendars.Dates;
using MailCluster.Calendars.Scheduling;
using Xunit;
using static MailCluster.Calendars.Tests.Samples;

namespace MailCluster.Calendars.Tests;

/// <summary>Updates that arrive in another order, or by another way.</summary>
public sealed class MeetingOrderTests : MeetingCalendars
{
    [Fact]
    public void A_reply_without_an_organizer_is_recorded_only_in_the_organizers_event()
    {
        const string Reply = $"ATTENDEE;PARTSTAT=ACCEPTED:mailto:{First}";

        Assert.Equal(SchedulingResult.Unauthorized, Receive(Host, Second, "REPLY", Reply));
        Assert.Equal(SchedulingResult.Unauthorized, Receive(Second, First, "REPLY", Reply));
        Assert.Equal(SchedulingResult.Unauthorized, Receive(Second, First, "CANCEL", "STATUS:CANCELLED|SEQUENCE:1"));
        Assert.Equal(SchedulingResult.Applied, Receive(Host, First, "REPLY", Reply));
        Assert.Equal("ACCEPTED NEEDS-ACTION", Answers(Host));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_meeting_that_is_deleted_and_stored_again_within_a_second_takes_place(bool isReversed)
    {
        Send(Answer(First, "ACCEPTED"));
        Step = TimeSpan.Zero;
        var copy = Of(Host).Calendar;

        List<ItipMessage> messages = [.. Save(Host, null), .. Save(Host, copy)];
        Send(isReversed ? [messages[1], messages[0]] : messages);

        Assert.Equal([1, 2], messages.Select(message => message.Sequence));
        Assert.False(Of(First).Master!.IsCancelled);
        Assert.All([Host, First], user => Assert.Equal("NEEDS-ACTION NEEDS-ACTION", Answers(user)));
        Assert.Equal(["REPLY host Applied"], Send(Answer(First, "ACCEPTED")));
    }

    [Fact]
    public void Changes_within_a_second_keep_their_order()
    {
        Step = TimeSpan.Zero;
        var removed = Edit(Host, meeting => meeting.Master!.RemoveLines(line => line.Address == Second));
        var added = Edit(Host, meeting => meeting.Master!.Add("ATTENDEE", $"mailto:{Second}"));
        Send([.. added, .. removed]);
        Assert.False(Of(Second).Master!.IsCancelled);
        Assert.NotNull(Of(First).Master!.Attendee(Second));

        var copy = Of(First).Calendar;
        List<ItipMessage> replies = [.. Save(First, null), .. Save(First, copy)];
        Assert.Equal(["REPLY host Applied", "REPLY host Outdated"], Send([replies[1], replies[0]]));
        Assert.Equal("NEEDS-ACTION NEEDS-ACTION", Answers(Host));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_cancellation_that_overtakes_its_invitation_is_applied_to_it(bool isOneInstance)
    {
        var request = Edit(Host, meeting => meeting.Master!.Set("SUMMARY", "Late"));
        var cancel = isOneInstance
            ? Edit(Host, meeting => meeting.Master!.Add("EXDATE", "20260112T090000Z"))
            : Save(Host, null);
        Stored.Remove(First);

        Assert.Contains("CANCEL first Unknown", Send([.. cancel, .. request]));

        Assert.Equal(
            [isOneInstance ? SecondWeek : Meeting.MasterId],
            Of(First).Items.Where(item => item.Value.IsCancelled).Select(item => item.Key));
    }

    [Fact]
    public void A_cancellation_with_the_same_number_and_stamp_also_applies_to_a_late_invitation()
    {
        Stored.Remove(First);

        Receive(First, Host, "CANCEL", $"{Both}|STATUS:CANCELLED");
        Receive(First, Host, "REQUEST", $"{Weekly}|{Both}");

        Assert.True(Of(First).Master!.IsCancelled);
    }

    [Fact]
    public void A_cancellation_that_arrives_again_does_not_cancel_the_revived_meeting()
    {
        var cancel = Save(Host, null);
        Send(cancel);
        Assert.Equal(SchedulingResult.Applied, Receive(First, Host, "REQUEST", $"{Weekly}|{Both}|SEQUENCE:0"));

        Assert.Contains("CANCEL first Outdated", Send(cancel));
        Assert.False(Of(First).Master!.IsCancelled);
    }

    [Theory]
    [InlineData("DESCRIPTION:Agenda", 3)]
    [InlineData("ATTENDEE:mailto:third@example.org", 3)]
    [InlineData("X-MOZ-RECEIVED-SEQUENCE:3", 3)]
    [InlineData("CATEGORIES:Mine", 0)]
    public void The_reply_to_an_update_that_is_applied_by_hand_has_its_number(string lines, int sequence)
    {
        var attendees = $"ATTENDEE;PARTSTAT=ACCEPTED:mailto:{First}|ATTENDEE:mailto:{Second}";
        var update = $"DTSTAMP:20260102T000000Z|SEQUENCE:3|{Weekly}|SUMMARY:Plan|{Organizer}|{attendees}|{lines}";

        Assert.Equal(sequence, Assert.Single(Save(First, Parse(CustomZone, Event(update)))).Sequence);
    }

    [Fact]
    public void Only_the_organizer_can_cancel_in_advance_and_the_notes_are_bounded()
    {
        Stored.Remove(First);
        Receive(First, Second, "CANCEL", $"{Both}|SEQUENCE:9");
        Receive(First, Second, "CANCEL", $"ORGANIZER:mailto:{Second}|ATTENDEE:mailto:{First}|SEQUENCE:9");
        Send(Edit(Host, meeting => meeting.Master!.Set("SUMMARY", "On")));
        Assert.False(Of(First).Master!.IsCancelled);

        for (var number = 0; number < 2 * MeetingNotes.MaxNotesOfKind; number++)
        {
            Receive(First, Host, Calendar("METHOD:CANCEL", $"BEGIN:VEVENT|UID:{number}|{Both}|END:VEVENT"));
        }

        Assert.Equal(MeetingNotes.MaxNotesOfKind, CollectionsOf(First)[(int)Collection.InboxId].Properties.Count);
    }

    [Fact]
    public void An_update_that_the_attendee_applies_by_hand_is_stored_and_outdates_earlier_mail()
    {
        Send(Answer(First, "ACCEPTED"));
        Edit(First, meeting => meeting.Master!.Add("CATEGORIES", "Mine").Add("EXDATE", "20260112T090000Z"));
        var earlier = Edit(Host, meeting => meeting.Master!.Set("LOCATION", "Room 1"));
        var edited = Of(First);
        edited.Master!.Set("LOCATION", "Mine").Set("DTSTAMP", "20260102T000000Z");

        Assert.True(AttendeeChange.IsForbidden(Of(First), edited));
        Assert.True(AttendeeChange.IsForbidden(Of(First), new(Update("20251231"))));
        Assert.False(AttendeeChange.IsForbidden(Of(First), new(Update("20260102"))));
        Assert.Empty(Save(First, Update("20260102")));

        Assert.Contains("REQUEST first Outdated", Send(earlier));
        Assert.Equal(("Room 2", "Mine"), (Of(First).Master!.Text("LOCATION"), Of(First).Master!.Text("CATEGORIES")));
        Assert.Equal(("ACCEPTED NEEDS-ACTION", SecondWeek), (Answers(First), Of(First).Excluded().Single()));

        Stored.Remove(Second);
        Save(Second, Update("20260102"));
        Assert.Contains("REQUEST second Outdated", Send(earlier));

        static CalendarObject Update(string day) =>
            Parse(CustomZone, Event($"DTSTAMP:{day}T000000Z|{Weekly}|SUMMARY:Plan|LOCATION:Room 2|{Both}"));
    }

    [Fact]
    public void An_attendees_own_changes_survive_an_update_unless_the_organizer_changes_the_same()
    {
        string[] names = ["CATEGORIES", "COLOR", "CLASS", "DESCRIPTION", "X-OWN"];
        Send(Answer(First, "ACCEPTED"));
        Send(Edit(First, meeting => Array.ForEach(names, name => meeting.Master!.Add(name, "PRIVATE"))));
        Send(Edit(First, meeting => meeting.Master!.Add("EXDATE", "20260112T090000Z")));

        Send(Edit(Host, meeting => meeting.Master!.Set("SUMMARY", "Budget").SetSequence(4)));
        Assert.All(names, name => Assert.Equal("PRIVATE", Of(First).Master!.Text(name)));
        Assert.Equal("ACCEPTED NEEDS-ACTION", Answers(First));
        Assert.Equal("0105T0900 0119T0900", Starts(Of(First).Calendar, Range("20260101", "20260120")));

        Send(Edit(Host, meeting =>
        {
            meeting.Master!.Set("DESCRIPTION", "Agenda");
            meeting.Items[SecondWeek].Set(CalendarTime.Utc(Time("20260113T15")).ToLine("DTSTART"));
        }));
        Assert.Equal(("Agenda", "PRIVATE"), (Of(First).Master!.Text("DESCRIPTION"), Of(First).Master!.Text("X-OWN")));
        Assert.Equal("0105T0900 0113T1500 0119T0900", Starts(Of(First).Calendar, Range("20260101", "20260120")));
        Assert.Empty(Of(First).Excluded());
    }

    [Fact]
    public void A_meeting_that_the_attendee_has_deleted_comes_back_as_declined_until_it_is_moved()
    {
        Assert.Single(Save(First, null));

        Send(Edit(Host, meeting => meeting.Master!.Set("SUMMARY", "Crossed")));
        Assert.Equal("DECLINED NEEDS-ACTION", Answers(First));

        Assert.Empty(Save(First, null));
        Send(Edit(Host, meeting => meeting.Master!.Set("DURATION", "PT2H")));
        Assert.Equal("NEEDS-ACTION NEEDS-ACTION", Answers(First));
    }

    [Fact]
    public void An_attendee_can_bring_back_only_the_instances_that_they_have_deleted()
    {
        Send(Edit(Host, meeting => meeting.Master!.Add("EXDATE", "20260119T090000Z").Set("SUMMARY", "Fewer")));
        Send(Answer(First, "ACCEPTED"));
        Send(Edit(First, meeting => meeting.Master!.Add("EXDATE", "20260112T090000Z")));
        var restored = Of(First);

        restored.Include(restored.Master!, new HashSet<DateTime> { SecondWeek });
        Assert.False(AttendeeChange.IsForbidden(Of(First), restored));
        Assert.Equal(["REPLY host Applied"], Send(Save(First, restored.Calendar)));
        Assert.Equal("ACCEPTED NEEDS-ACTION", Answers(Host, SecondWeek));

        restored.Master!.Remove("EXDATE");
        Assert.True(AttendeeChange.IsForbidden(Of(First), restored));
    }
}
