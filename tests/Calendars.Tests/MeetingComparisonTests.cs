using MailCluster.Calendars.Scheduling;
using Xunit;
using static MailCluster.Calendars.Tests.Samples;

namespace MailCluster.Calendars.Tests;

/// <summary>Which changes send mail, reset answers, or are refused to an attendee.</summary>
public sealed class MeetingComparisonTests : MeetingCalendars
{
    private const string Berlin = "DTSTART;TZID=Europe/Berlin:20260105T100000|DURATION:PT1H";
    private const string Rule = $"{Berlin}|RRULE:FREQ=";

    [Theory]
    [InlineData("CATEGORIES:Slow payers|COLOR:red|X-APPLE-TRAVEL-START:home|X-MOZ-LASTACK:20260101T000000Z")]
    [InlineData("TRANSP:TRANSPARENT|X-MICROSOFT-CDO-BUSYSTATUS:OOF|X-CALENDARSERVER-ATTENDEE-COMMENT:late")]
    public void Personal_properties_send_no_mail_and_are_never_in_a_message(string lines)
    {
        Assert.Empty(Save(Host, Version($"{Weekly}|{lines}")));

        List<ItipMessage> later = [.. Save(Host, Version($"{Weekly}|{lines}|LOCATION:Hall")), .. Save(Host, null)];

        Assert.Equal(["REQUEST", "CANCEL"], later.Select(message => message.Method));
        Assert.All(later, message => Assert.All(lines.Split('|'), line =>
            Assert.DoesNotContain(line, message.Calendar.ToString(), StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("CLASS:PUBLIC|PRIORITY:0|STATUS:CONFIRMED|DESCRIPTION:|LOCATION;LANGUAGE=en: ", false)]
    [InlineData("SEQUENCE:7|X-MICROSOFT-CDO-APPT-SEQUENCE:7", false)]
    [InlineData($"ATTENDEE;ROLE=CHAIR:mailto:{Host}", false)]
    [InlineData($"ATTENDEE;CN=First;ROLE=REQ-PARTICIPANT;CUTYPE=INDIVIDUAL;RSVP=TRUE:mailto:{First}", false)]
    [InlineData($"ATTENDEE;ROLE=OPT-PARTICIPANT:mailto:{First}", true)]
    [InlineData("X-GOOGLE-CONFERENCE:https://meet.example.com/a", true)]
    [InlineData("X-APPLE-STRUCTURED-LOCATION:geo:1,2", true)]
    [InlineData("PRIORITY:1", true)]
    [InlineData("STATUS:TENTATIVE", true)]
    public void Any_change_but_a_default_value_sends_mail_and_replies_still_count(string lines, bool isSent)
    {
        Assert.Equal(isSent ? 2 : 0, Send(Save(Host, Version($"{Weekly}|{lines}"))).Count);
        Assert.Equal(["REPLY host Applied"], Send(Answer(Second, "ACCEPTED")));
    }

    [Theory]
    [InlineData(Weekly, $"{Rule}WEEKLY;BYDAY=MO;WKST=SU;INTERVAL=1", "None")]
    [InlineData($"{Rule}WEEKLY;BYDAY=MO,FR", $"{Rule}DAILY;BYDAY=FR,MO", "None")]
    [InlineData($"{Rule}WEEKLY;COUNT=3", $"{Rule}WEEKLY;UNTIL=20260120T225959Z", "None")]
    [InlineData($"{Rule}DAILY;COUNT=3653", $"{Rule}DAILY;UNTIL=20360105", "None")]
    [InlineData($"{Rule}WEEKLY;COUNT=2", $"{Berlin}|RDATE:20260112T090000Z", "None")]
    [InlineData($"{Rule}MONTHLY;BYDAY=1MO", $"{Rule}MONTHLY;BYDAY=MO;BYSETPOS=1", "None")]
    [InlineData($"{Rule}YEARLY", $"{Rule}YEARLY;BYMONTH=1;BYMONTHDAY=5", "None")]
    [InlineData($"{Rule}WEEKLY|EXDATE:20260113T090000Z", $"{Rule}WEEKLY", "None")]
    [InlineData(Berlin, "DTSTART:20260105T090000Z|DTEND:20260105T100000Z", "None")]
    [InlineData($"{Rule}WEEKLY", $"{Rule}WEEKLY;INTERVAL=2", "Fewer")]
    [InlineData($"{Rule}DAILY", $"{Rule}DAILY;UNTIL=20700101", "Fewer")]
    [InlineData($"{Rule}DAILY;UNTIL=20700101", $"{Rule}DAILY;UNTIL=20700102", "Other")]
    [InlineData($"{Rule}WEEKLY;COUNT=3", $"{Rule}WEEKLY;UNTIL=20260301", "Other")]
    [InlineData($"{Rule}WEEKLY", "DTSTART:20260105T090000Z|DURATION:PT1H|RRULE:FREQ=WEEKLY", "Other")]
    [InlineData("DTSTART:20260105T000000Z|DURATION:P1D", "DTSTART;VALUE=DATE:20260105", "Other")]
    [Trait("Tier", "full")]
    public void Times_and_rules_are_compared_by_their_instances(string before, string after, string change)
    {
        Send(Save(Host, Version(before)));
        Send(Answer(First, "ACCEPTED"));

        Assert.Equal(change == "Other", AttendeeChange.IsForbidden(Of(First), new(Version(after))));
        Assert.Equal(change == "None" ? 0 : 2, Send(Save(Host, Version(after), keepsAnswers: true)).Count);
        Assert.All([Host, First], user =>
            Assert.Equal(change == "Other" ? "NEEDS-ACTION NEEDS-ACTION" : "ACCEPTED NEEDS-ACTION", Answers(user)));
    }

    [Fact]
    public void Nothing_is_sent_if_the_meeting_is_over_before_and_after_the_change()
    {
        Send(Save(Host, Version($"{Rule}WEEKLY;COUNT=2")));
        Now = Time("20260112T0930");
        Assert.Single(Answer(First, "ACCEPTED"));
        Now = Time("20260112T1001");

        Assert.Empty(Answer(First, "DECLINED"));
        Assert.Empty(Save(Second, null));
        Assert.Empty(Save(Host, null));
        Assert.Empty(Save(Host, Version($"{Rule}WEEKLY;COUNT=2")));
        Assert.Single(Save(Host, Version($"{Rule}WEEKLY;COUNT=3")));
        Assert.Single(Save(Host, Version(Berlin)));
    }

    [Theory]
    [InlineData("VEVENT", "DTSTART;VALUE=DATE:20251231", 1)]
    [InlineData("VEVENT", "DTSTART;VALUE=DATE:20251230", 0)]
    [InlineData("VTODO", "DUE:20251201T000000Z", 1)]
    [InlineData("VTODO", "DUE:20251201T000000Z|STATUS:COMPLETED", 0)]
    [InlineData("VTODO", "DUE:20190101T000000Z", 0)]
    [InlineData("VTODO", "SUMMARY:No date", 1)]
    public void An_overdue_task_and_a_day_that_lasts_somewhere_are_not_over(string kind, string lines, int sent)
    {
        Stored.Clear();
        Assert.Equal(sent, Save(Host, Parse(Event($"{lines}|{Both}", kind))).Count);
    }

    private static CalendarObject Version(string lines) => Parse(CustomZone, Event($"SUMMARY:Plan|{Both}|{lines}"));
}
