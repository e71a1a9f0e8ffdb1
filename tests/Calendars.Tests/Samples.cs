using System.Globalization;
using System.Text;
using MailCluster.Calendars.Dates;
using Xunit;

namespace MailCluster.Calendars.Tests;

/// <summary>Builds calendar data from lines that are separated by "|".</summary>
internal static class Samples
{
    /// <summary>The rules of Central Europe as Outlook writes them, under a name that no database has.</summary>
    public const string CustomZone = "BEGIN:VTIMEZONE|TZID:Customized Time Zone|BEGIN:STANDARD|DTSTART:16010101T030000"
        + "|TZOFFSETFROM:+0200|TZOFFSETTO:+0100|RRULE:FREQ=YEARLY;INTERVAL=1;BYDAY=-1SU;BYMONTH=10|END:STANDARD"
        + "|BEGIN:DAYLIGHT|DTSTART:16010101T020000|TZOFFSETFROM:+0100|TZOFFSETTO:+0200"
        + "|RRULE:FREQ=YEARLY;INTERVAL=1;BYDAY=-1SU;BYMONTH=3|END:DAYLIGHT|END:VTIMEZONE";

    public static int Seed { get; } = TestSeed.Get(5545);

    public static byte[] Bytes(string lines) =>
        Encoding.UTF8.GetBytes(lines.Replace("|", "\r\n", StringComparison.Ordinal) + "\r\n");

    public static string Event(string lines, string kind = "VEVENT") => $"BEGIN:{kind}|UID:one|{lines}|END:{kind}";

    public static byte[] Calendar(params string[] components) =>
        Bytes($"BEGIN:VCALENDAR|VERSION:2.0|PRODID:test|{string.Join('|', components)}|END:VCALENDAR");

    public static CalendarObject Parse(params string[] components) => Parse(Calendar(components));

    public static CalendarObject Parse(byte[] data, bool isMessage = false)
    {
        Assert.True(CalendarObject.TryParse(data, isMessage, out var calendar, out var problem), problem?.Message);
        return calendar;
    }

    /// <summary>Reads a UTC time. The time of day may be shortened or left out.</summary>
    public static DateTime Time(string text) =>
        CalendarTime.Parse(text.Length == 8 ? text : text.PadRight(15, '0'))!.Value.Local;

    public static TimeRange Range(string start, string end) => new(Time(start), Time(end));

    public static string Starts(CalendarObject calendar, TimeRange range) => string.Join(' ', calendar.Components
        .SelectMany(item => calendar.Instances(item, range)).Select(instance => instance.Start).Order()
        .Select(start => start.ToString("MMdd'T'HHmm", CultureInfo.InvariantCulture)));
}
