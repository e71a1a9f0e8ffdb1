using System.Globalization;
using MailCluster.Calendars.Dates;
using Xunit;
using static MailCluster.Calendars.Tests.Samples;

namespace MailCluster.Calendars.Tests;

[Trait("Requirement", "EX07-RFC-2445")]
public sealed class RecurrenceTests
{
    private const string NewYork = "TZID=America/New_York";

    /// <summary>The dates are written as "year and month: days". A final "..." means that the series goes on.</summary>
    [Theory]
    [InlineData("DAILY;COUNT=10", "199709:2-11")]
    [InlineData("DAILY;UNTIL=19971224T000000Z", "199709:2-30 199710:1-31 199711:1-30 199712:1-23")]
    [InlineData("DAILY;INTERVAL=2", "199709:2,4,6,8,10,12,14,16,18,20,22,24,26,28,30 199710:2,4,6 ...")]
    [InlineData("DAILY;INTERVAL=10;COUNT=5", "199709:2,12,22 199710:2,12")]
    [InlineData("YEARLY;UNTIL=20000131T140000Z;BYMONTH=1;BYDAY=SU,MO,TU,WE,TH,FR,SA",
        "199801:1-31 199901:1-31 200001:1-31")]
    [InlineData("DAILY;UNTIL=20000131T140000Z;BYMONTH=1", "199801:1-31 199901:1-31 200001:1-31")]
    [InlineData("WEEKLY;COUNT=10", "199709:2,9,16,23,30 199710:7,14,21,28 199711:4")]
    [InlineData("WEEKLY;UNTIL=19971224T000000Z",
        "199709:2,9,16,23,30 199710:7,14,21,28 199711:4,11,18,25 199712:2,9,16,23")]
    [InlineData("WEEKLY;INTERVAL=2;WKST=SU",
        "199709:2,16,30 199710:14,28 199711:11,25 199712:9,23 199801:6,20 199802:3,17 ...")]
    [InlineData("WEEKLY;UNTIL=19971007T000000Z;WKST=SU;BYDAY=TU,TH", "199709:2,4,9,11,16,18,23,25,30 199710:2")]
    [InlineData("WEEKLY;COUNT=10;WKST=SU;BYDAY=TU,TH", "199709:2,4,9,11,16,18,23,25,30 199710:2")]
    [InlineData("WEEKLY;INTERVAL=2;UNTIL=19971224T000000Z;WKST=SU;BYDAY=MO,WE,FR",
        "199709:1,3,5,15,17,19,29 199710:1,3,13,15,17,27,29,31 199711:10,12,14,24,26,28 199712:8,10,12,22")]
    [InlineData("WEEKLY;INTERVAL=2;COUNT=8;WKST=SU;BYDAY=TU,TH", "199709:2,4,16,18,30 199710:2,14,16")]
    [InlineData("MONTHLY;COUNT=10;BYDAY=1FR",
        "199709:5 199710:3 199711:7 199712:5 199801:2 199802:6 199803:6 199804:3 199805:1 199806:5")]
    [InlineData("MONTHLY;UNTIL=19971224T000000Z;BYDAY=1FR", "199709:5 199710:3 199711:7 199712:5")]
    [InlineData("MONTHLY;INTERVAL=2;COUNT=10;BYDAY=1SU,-1SU",
        "199709:7,28 199711:2,30 199801:4,25 199803:1,29 199805:3,31")]
    [InlineData("MONTHLY;COUNT=6;BYDAY=-2MO", "199709:22 199710:20 199711:17 199712:22 199801:19 199802:16")]
    [InlineData("MONTHLY;BYMONTHDAY=-3", "199709:28 199710:29 199711:28 199712:29 199801:29 199802:26 ...")]
    [InlineData("MONTHLY;COUNT=10;BYMONTHDAY=2,15", "199709:2,15 199710:2,15 199711:2,15 199712:2,15 199801:2,15")]
    [InlineData("MONTHLY;COUNT=10;BYMONTHDAY=1,-1",
        "199709:30 199710:1,31 199711:1,30 199712:1,31 199801:1,31 199802:1")]
    [InlineData("MONTHLY;INTERVAL=18;COUNT=10;BYMONTHDAY=10,11,12,13,14,15", "199709:10-15 199903:10-13")]
    [InlineData("MONTHLY;INTERVAL=2;BYDAY=TU",
        "199709:2,9,16,23,30 199711:4,11,18,25 199801:6,13,20,27 199803:3,10,17,24,31 ...")]
    [InlineData("YEARLY;COUNT=10;BYMONTH=6,7",
        "199706:10 199707:10 199806:10 199807:10 199906:10 199907:10 200006:10 200007:10 200106:10 200107:10")]
    [InlineData("YEARLY;INTERVAL=2;COUNT=10;BYMONTH=1,2,3",
        "199703:10 199901:10 199902:10 199903:10 200101:10 200102:10 200103:10 200301:10 200302:10 200303:10")]
    [InlineData("YEARLY;INTERVAL=3;COUNT=10;BYYEARDAY=1,100,200",
        "199701:1 199704:10 199707:19 200001:1 200004:9 200007:18 200301:1 200304:10 200307:19 200601:1")]
    [InlineData("YEARLY;BYDAY=20MO", "199705:19 199805:18 199905:17 ...")]
    [InlineData("YEARLY;BYWEEKNO=20;BYDAY=MO", "199705:12 199805:11 199905:17 ...")]
    [InlineData("YEARLY;BYMONTH=3;BYDAY=TH", "199703:13,20,27 199803:5,12,19,26 199903:4,11,18,25 ...")]
    [InlineData("YEARLY;BYDAY=TH;BYMONTH=6,7,8", "199706:5,12,19,26 199707:3,10,17,24,31 199708:7,14,21,28 "
        + "199806:4,11,18,25 199807:2,9,16,23,30 199808:6,13,20,27 199906:3,10,17,24 ...")]
    [InlineData("MONTHLY;BYDAY=FR;BYMONTHDAY=13|EXDATE;" + NewYork + ":19970902T090000",
        "199802:13 199803:13 199811:13 199908:13 200010:13 ...", "19970902")]
    [InlineData("MONTHLY;BYDAY=SA;BYMONTHDAY=7,8,9,10,11,12,13",
        "199709:13 199710:11 199711:8 199712:13 199801:10 199802:7 199803:7 199804:11 199805:9 199806:13 ...")]
    [InlineData("YEARLY;INTERVAL=4;BYMONTH=11;BYDAY=TU;BYMONTHDAY=2,3,4,5,6,7,8", "199611:5 200011:7 200411:2 ...")]
    [InlineData("MONTHLY;COUNT=3;BYDAY=TU,WE,TH;BYSETPOS=3", "199709:4 199710:7 199711:6")]
    [InlineData("MONTHLY;BYDAY=MO,TU,WE,TH,FR;BYSETPOS=-2",
        "199709:29 199710:30 199711:27 199712:30 199801:29 199802:26 199803:30 ...")]
    [InlineData("WEEKLY;INTERVAL=2;COUNT=4;BYDAY=TU,SU;WKST=MO", "199708:5,10,19,24")]
    [InlineData("WEEKLY;INTERVAL=2;COUNT=4;BYDAY=TU,SU;WKST=SU", "199708:5,17,19,31")]
    [InlineData("MONTHLY;BYMONTHDAY=15,30;COUNT=5", "200701:15,30 200702:15 200703:15,30")]
    public void The_examples_of_RFC_5545_give_their_dates(string rule, string dates, string? start = null)
    {
        var expected = (
            from month in dates.Split(' ')
            where month != "..."
            from days in month[7..].Split(',')
            let ends = days.Split('-').Select(day => int.Parse(day, CultureInfo.InvariantCulture)).ToArray()
            from day in Enumerable.Range(ends[0], ends[^1] - ends[0] + 1)
            select Time($"{month[..6]}01T09").AddDays(day - 1)).ToList();
        start ??= expected[0].ToString("yyyyMMdd", CultureInfo.InvariantCulture);
        var calendar = Parse(Event($"DTSTART;{NewYork}:{start}T090000|RRULE:FREQ={rule}"));

        var end = dates.EndsWith("...", StringComparison.Ordinal) ? expected[^1].AddDays(1) : DateTime.MaxValue;
        Assert.Equal(expected, LocalStarts(calendar, new(DateTime.MinValue, end)));
        Assert.All(expected, day => Assert.Equal([day], LocalStarts(calendar, new(day, day.AddDays(1)))));
        Assert.InRange(TimeRange.UnixSeconds(expected[^1].AddHours(5)), calendar.First, calendar.Last);
    }

    // The first example has its UNTIL in local time, which the RFC's erratum 3883 corrects.
    [Theory]
    [InlineData("HOURLY;INTERVAL=3;UNTIL=19970902T210000Z", 180, 3, 1)]
    [InlineData("MINUTELY;INTERVAL=15;COUNT=6", 15, 6, 1)]
    [InlineData("MINUTELY;INTERVAL=90;COUNT=4", 90, 4, 1)]
    [InlineData("DAILY;BYHOUR=9,10,11,12,13,14,15,16;BYMINUTE=0,20,40", 20, 24, 2)]
    [InlineData("MINUTELY;INTERVAL=20;BYHOUR=9,10,11,12,13,14,15,16", 20, 24, 2)]
    public void The_examples_of_RFC_5545_within_a_day_give_their_times(string rule, int minutes, int count, int days)
    {
        var calendar = Parse(Event($"DTSTART;{NewYork}:19970902T090000|RRULE:FREQ={rule}"));

        Assert.Equal(
            from day in Enumerable.Range(0, days)
            from step in Enumerable.Range(0, count)
            select Time("19970902T09").AddDays(day).AddMinutes(step * minutes),
            LocalStarts(calendar, Range("19970101", "19970904")));
    }

    [Theory]
    [InlineData("Europe/Berlin")]
    [InlineData("europe/berlin")]
    [InlineData("W. Europe Standard Time")]
    [InlineData("Customized Time Zone")]
    [InlineData("/mozilla.org/20050126_1/Europe/Berlin")]
    [InlineData("\"(UTC+01:00) Amsterdam, Berlin, Bern, Rome, Stockholm, Vienna\"")]
    [InlineData("(GMT+01.00) Sarajevo/Warsaw/Zagreb")]
    public void A_weekly_event_keeps_its_local_time_when_the_clocks_change(string zone)
    {
        var calendar = Parse(CustomZone, Event($"DTSTART;TZID={zone}:20200105T100000|RRULE:FREQ=WEEKLY"));

        Assert.Equal("0322T0900 0329T0800", Starts(calendar, Range("20260320", "20260401")));
        Assert.Equal("1018T0800 1025T0900", Starts(calendar, Range("20261015", "20261030")));
    }

    [Theory]
    [InlineData("America/New_York:20071104T013000", "1104T0530")]
    [InlineData("America/New_York:20070311T023000", "0311T0730")]
    [InlineData("Customized Time Zone:20261025T023000", "1025T0030")]
    [InlineData("Customized Time Zone:20260329T023000", "0329T0130")]
    [InlineData("Customized Time Zone:20260329T030000", "0329T0100")]
    [InlineData("GMT+0200:20260101T120000", "0101T1000")]
    [InlineData("\"(UTC-05:00) Eastern Time (US & Canada)\":20260701T120000", "0701T1600")]
    [InlineData("\"tzone://Microsoft/Utc\":20260701T120000", "0701T1200")]
    public void A_local_time_gives_the_instant_that_RFC_5545_prescribes(string start, string utc) =>
        Assert.Equal(utc, Starts(Parse(CustomZone, Event($"DTSTART;TZID={start}")), TimeRange.All));

    [Fact]
    public void An_hourly_rule_passes_a_change_of_the_clocks() => Assert.Equal(
        "0328T2300 0329T0000 0329T0100 0329T0200",
        Starts(Parse(Event("DTSTART;TZID=Europe/Berlin:20000101T000000|RRULE:FREQ=HOURLY")),
            Range("20260328T23", "20260329T03")));

    [Fact]
    public void Dates_exclusions_and_overrides_change_the_series()
    {
        var calendar = Parse(
            Event("DTSTART:20260105T100000Z|DURATION:PT1H|RRULE:FREQ=DAILY;COUNT=6|EXDATE:20260106T100000Z"
                + "|RDATE;VALUE=PERIOD:20260101T080000Z/PT5H"),
            Event("RECURRENCE-ID;TZID=Europe/Berlin:20260107T110000|DTSTART:20260201T100000Z"),
            Event("RECURRENCE-ID;RANGE=THISANDFUTURE:20260109T100000Z|DTSTART:20260109T150000Z"));

        Assert.Equal("0101T0800 0105T1000 0108T1000 0109T1500 0110T1500 0201T1000", Starts(calendar, TimeRange.All));
        Assert.Equal("0101T0800", Starts(calendar, Range("20260101T12", "20260102")));
        Assert.Equal(2, calendar.LimitRecurrenceSet(Range("20260107", "20260108")).Children.Count);
        Assert.Single(calendar.LimitRecurrenceSet(Range("20260105", "20260106")).Children);
    }

    [Fact]
    public void A_range_without_an_end_can_be_tested_against_a_series_without_an_end()
    {
        const string Daily = "DTSTART:20260105T100000Z|RRULE:FREQ=DAILY";
        var weekdays = Parse(Event($"{Daily}|EXRULE:FREQ=WEEKLY;BYDAY=SA,SU"));
        var moved = Parse(
            Event(Daily), Event("RECURRENCE-ID;RANGE=THISANDFUTURE:20260109T100000Z|DTSTART:20260109T150000Z"));

        Assert.Equal("0109T1000 0112T1000", Starts(weekdays, Range("20260109", "20260113")));
        Assert.All([weekdays, moved], each => Assert.True(each.Overlaps(new(Time("20300101"), DateTime.MaxValue))));
    }

    [Fact]
    public void An_expansion_has_times_in_utc_and_no_rules()
    {
        var calendar = Parse(CustomZone, Event("DTSTART;TZID=Customized Time Zone:20260322T100000"
            + "|DTEND;TZID=Customized Time Zone:20260322T110000|RRULE:FREQ=WEEKLY"));

        Assert.Equal(
            Calendar(Event("DTSTART:20260329T080000Z|DTEND:20260329T090000Z|RECURRENCE-ID:20260329T080000Z")),
            calendar.Expand(Range("20260325", "20260401")).ToBytes());
        Assert.Throws<CalendarLimitException>(() => calendar.Expand(TimeRange.All));
    }

    [Fact]
    public void A_random_rule_gives_the_same_instances_in_a_window_as_from_its_start()
    {
        string[] frequencies = ["HOURLY", "DAILY", "WEEKLY", "MONTHLY", "YEARLY"];
        string[] parts =
        [
            "INTERVAL=2", "INTERVAL=7", "BYDAY=MO,SU", "BYDAY=-1FR", "BYMONTH=1,2,12", "BYMONTHDAY=-1,30", "WKST=SU",
            "BYSETPOS=1,-1", "BYSETPOS=2", "BYWEEKNO=1,53", "BYYEARDAY=-1,60", "BYHOUR=0,23", "COUNT=40",
        ];
        var random = new Random(Seed);
        for (var run = 0; run < 400; run++)
        {
            var text = $"FREQ={random.GetItems(frequencies, 1)[0]};"
                + string.Join(';', random.GetItems(parts, random.Next(4)));
            var start = CalendarTime.Utc(Time("20240101T09").AddDays(random.Next(366)));
            var from = start.Local.AddHours(random.Next(24 * 1000));
            var to = from.AddDays(random.Next(400));
            var rule = RepeatRule.Parse(text);

            var all = rule?.Between(start, start.Local, to.AddDays(400), new(long.MaxValue)) ?? [];
            Assert.True(
                all.Where(time => time >= from && time <= to)
                    .SequenceEqual(rule?.Between(start, from, to, new()) ?? []),
                $"MAILCLUSTER_SEED={Seed}: {text} from {start} in {from:s} to {to:s}");
        }
    }

    [Theory]
    [InlineData("20260105T230000Z", "20260106T230000Z", "20260108T230000Z")]
    [InlineData("20260105T183000Z", "20260106T183000Z", "20260108T183000Z")]
    [InlineData("20260105T110000Z", "20260106T110000Z", "20260108T110000Z")]
    [InlineData("20260106T100000Z", "20260107T100000Z", "20260109T100000Z")]
    [InlineData("20260106T000000Z", "20260107T000000Z", "20260109T235959Z")]
    [InlineData("20260106T230000", "20260107T230000", "20260109T225959Z")]
    public void An_all_day_series_reads_local_midnight_in_UTC_as_that_day(string excluded, string moved, string until)
    {
        var calendar = Parse(
            Event($"DTSTART;VALUE=DATE:20260105|RRULE:FREQ=DAILY;UNTIL={until}|EXDATE:{excluded}"),
            Event($"RECURRENCE-ID:{moved}|DTSTART;VALUE=DATE:20260120"));

        Assert.Equal("0105T0000 0108T0000 0109T0000 0120T0000", Starts(calendar, TimeRange.All));
    }

    private static List<DateTime> LocalStarts(CalendarObject calendar, TimeRange range) =>
    [
        .. calendar.Instances(calendar.Master!, range)
            .Select(instance => calendar.FindZone("America/New_York")!.ToLocal(instance.Start)).Order(),
    ];
}
