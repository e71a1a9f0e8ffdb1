using MailCluster.Calendars.Dates;
using Xunit;
using static MailCluster.Calendars.Tests.Samples;

namespace MailCluster.Calendars.Tests;

public sealed class TimeRangeTests
{
    /// <summary>The range is 10:00 to 12:00 UTC on 5 January, and "@" stands for that day.</summary>
    [Theory]
    [InlineData("VEVENT", "DTSTART:@090000Z|DTEND:@100000Z", false)]
    [InlineData("VEVENT", "DTSTART:@090000Z|DURATION:PT1H1S", true)]
    [InlineData("VEVENT", "DTSTART:@100000Z", true)]
    [InlineData("VEVENT", "DTSTART:@120000Z|DURATION:PT1H", false)]
    [InlineData("VEVENT", "DTSTART;VALUE=DATE:20260105", true)]
    [InlineData("VEVENT", "DTSTART;VALUE=DATE:20260104", false)]
    [InlineData("VEVENT", "DTSTART;VALUE=DATE:19600101|DTEND;VALUE=DATE:19600106|RRULE:FREQ=YEARLY", true)]
    [InlineData("VTODO", "DTSTART:@090000Z|DURATION:PT1H", true)]
    [InlineData("VTODO", "DTSTART:@090000Z|DUE:@100000Z", false)]
    [InlineData("VTODO", "DTSTART:@120000Z|DUE:@120000Z", true)]
    [InlineData("VTODO", "DTSTART:@120000Z", false)]
    [InlineData("VTODO", "DUE:@120000Z", true)]
    [InlineData("VTODO", "DUE:@100000Z", false)]
    [InlineData("VTODO", "CREATED:@080000Z|COMPLETED:@090000Z", false)]
    [InlineData("VTODO", "CREATED:@080000Z|COMPLETED:@130000Z", true)]
    [InlineData("VTODO", "COMPLETED:@120000Z", true)]
    [InlineData("VTODO", "CREATED:@120000Z", false)]
    [InlineData("VTODO", "SUMMARY:some day", true)]
    [InlineData("VJOURNAL", "DTSTART;VALUE=DATE:20260105", true)]
    [InlineData("VJOURNAL", "SUMMARY:undated", false)]
    [InlineData("VFREEBUSY", "DTSTART:@080000Z|DTEND:@100000Z", true)]
    [InlineData("VFREEBUSY", "FREEBUSY:@080000Z/PT2H", false)]
    [InlineData("VFREEBUSY", "FREEBUSY:@080000Z/PT2H,@110000Z/@113000Z", true)]
    public void A_component_overlaps_by_the_tables_of_RFC_4791(string kind, string lines, bool overlaps)
    {
        var calendar = Parse(Event(lines.Replace("@", "20260105T", StringComparison.Ordinal), kind));
        var range = Range("20260105T10", "20260105T12");

        Assert.Equal(overlaps, calendar.Overlaps(range));
        Assert.True(!overlaps || (calendar.First <= range.EndSeconds && calendar.Last >= range.StartSeconds));
    }

    [Theory]
    [InlineData("TRIGGER:-PT3H", true)]
    [InlineData("TRIGGER;RELATED=END:-PT3H", false)]
    [InlineData("TRIGGER:-PT6H|REPEAT:1|DURATION:PT1H", false)]
    [InlineData("TRIGGER:-PT6H|REPEAT:2|DURATION:PT1H", true)]
    [InlineData("TRIGGER;VALUE=DATE-TIME:20260105T100000Z", true)]
    public void An_alarm_overlaps_if_it_triggers_in_the_range(string lines, bool overlaps)
    {
        var calendar = Parse(
            Event($"DTSTART:20251201T140000Z|DURATION:PT1H|RRULE:FREQ=WEEKLY|BEGIN:VALARM|{lines}|END:VALARM"));

        Assert.Equal(overlaps, calendar.Overlaps(calendar.Master!.Children[0], Range("20260105T10", "20260105T12")));
        Assert.True(calendar.Overlaps(calendar.Master, "DTEND", Range("20260105T15", "20260105T16")));
        Assert.False(calendar.Overlaps(calendar.Master, "DTSTART", Range("20260105T15", "20260105T16")));
    }

    [Fact]
    public void A_floating_time_lies_in_the_zone_of_the_query()
    {
        var calendar = Parse(Event("DTSTART:20260701T120000"));
        calendar.FloatingZone = CalendarZone.FromCalendar(System.Text.Encoding.UTF8.GetString(Calendar(CustomZone)));

        Assert.Equal("0701T1000", Starts(calendar, TimeRange.All));
    }

    [Fact]
    public void Busy_times_are_joined_and_leave_out_free_events()
    {
        var busy = new FreeBusy(Range("20260105T09", "20260106"));
        foreach (var lines in new[]
        {
            "DTSTART:20260101T080000Z|RRULE:FREQ=DAILY", "DTSTART:20260105T100000Z",
            "DTSTART:20260105T130000Z|STATUS:TENTATIVE", "DTSTART:20260105T160000Z|STATUS:CANCELLED",
            "DTSTART:20260105T160000Z|TRANSP:TRANSPARENT", "DTSTART:20260105T160000Z|ATTENDEE;PARTSTAT=DECLINED:me",
        })
        {
            busy.Add(Parse(Event($"{lines}|DURATION:PT2H")), line => line.Value == "me");
        }

        Assert.Equal(
            [
                "FREEBUSY;FBTYPE=BUSY:20260105T090000Z/20260105T120000Z",
                "FREEBUSY;FBTYPE=BUSY-TENTATIVE:20260105T130000Z/20260105T150000Z",
            ],
            busy.ToCalendar(DateTimeOffset.UnixEpoch).Children[0].All("FREEBUSY").Select(line => line.ToString()));
    }
}
