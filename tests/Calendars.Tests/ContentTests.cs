using System.Text;
using MailCluster.Calendars.Cards;
using MailCluster.Calendars.Content;
using Xunit;
using static MailCluster.Calendars.Tests.Samples;

namespace MailCluster.Calendars.Tests;

public sealed class ContentTests
{
    private const string Start = "DTSTART:20260105T100000Z";

    [Theory]
    [Trait("Requirement", "EX07-RFC-2445")]
    [InlineData("\r\n")]
    [InlineData("\n")]
    [InlineData("\r")]
    public void Editing_one_line_keeps_all_other_bytes(string end)
    {
        var text = ("\uFEFFbegin:vcalendar|VERSION:2.0|BEGIN:VEVENT|uid:one|" + Start + "|SUMMARY:Gr\u00FC|\tn\\, ok||"
            + "BEGIN:VALARM|END:VALARM|ATTENDEE;cn=\"Doe; J:\";PARTSTAT=NEEDS-ACTION:mailto:j@example.com|X-A;B=:|"
            + "END:VEVENT|END:VCALENDAR").Replace("|", end, StringComparison.Ordinal);
        var calendar = Parse(Encoding.UTF8.GetBytes(text));
        Assert.Equal(text, calendar.Root.ToString());
        Assert.Equal("Gr\u00FCn, ok", calendar.Master!.Text("SUMMARY"));
        Assert.Equal("Doe; J:", calendar.Master.Line("ATTENDEE")!.Parameter("CN"));

        calendar.Master.Edit("ATTENDEE", line => line.WithParameter("PARTSTAT", "ACCEPTED"));

        Assert.Equal(
            text.Replace(
                $"NEEDS-ACTION:mailto:j@example.com{end}", "ACCEPTED:mailto:j@example.com\r\n",
                    StringComparison.Ordinal),
            calendar.Root.ToString());
    }

    [Theory]
    [Trait("Requirement", "EX07-RFC-2445")]
    [InlineData("DTSTART:20260230T100000Z", "valid-calendar-data", "20260230")]
    [InlineData(Start + "|RRULE:FREQ=YEARLY;BYMONTH=2;BYMONTHDAY=30", "valid-calendar-data", "matches no date")]
    [InlineData(Start + "|RRULE:FREQ=SECONDLY;BYMONTH=2;BYMONTHDAY=30", "valid-calendar-data", "matches no date")]
    [InlineData(Start + "|RRULE:FREQ=DAILY;BYMONTH=2;BYMONTHDAY=30", "valid-calendar-data", "matches no date")]
    [InlineData(Start + "|RRULE:FREQ=SECONDLY", "max-instances", "in a year")]
    [InlineData(Start + "|RRULE:FREQ=MINUTELY", "max-instances", "in a year")]
    [InlineData(Start + "|RRULE:FREQ=SECONDLY;INTERVAL=2;BYSECOND=1", "max-instances", "instances")]
    [InlineData(Start + "|RRULE:FREQ=DAILY;COUNT=2000000000", "max-instances", "COUNT")]
    [InlineData(Start + "|RRULE:FREQ=DAILY;INTERVAL=0", "valid-calendar-data", "RRULE")]
    [InlineData(Start + "|RRULE:RSCALE=HEBREW;FREQ=YEARLY", "valid-calendar-data", "unsupported")]
    [InlineData("DTSTART;TZID=Nowhere:20260105T100000", "valid-calendar-data", "Nowhere")]
    [InlineData("DTSTART;TZID=\"(UTC+01:00) Nowhere\":20260105T100000", "valid-calendar-data", "Nowhere")]
    [InlineData(Start + "|DTEND:20260105T090000Z", "valid-calendar-data", "ends before")]
    [InlineData("SUMMARY:no start", "valid-calendar-data", "DTSTART")]
    [InlineData(Start + "|just text", "valid-calendar-data", "just text")]
    [InlineData(Start + "|BEGIN:VALARM", "valid-calendar-data", "no END")]
    [InlineData(Start + "|END:VEVENT|BEGIN:VEVENT|UID:two|" + Start, "valid-calendar-object-resource", "same type")]
    [InlineData(Start + "|END:VEVENT|BEGIN:VEVENT|UID:one|" + Start, "valid-calendar-object-resource", "same UID")]
    [InlineData(Start + "|END:VEVENT|METHOD:PUBLISH|BEGIN:VEVENT", "valid-calendar-object-resource", "METHOD")]
    public void Bad_data_is_refused_with_its_precondition(string lines, string precondition, string cause)
    {
        Assert.False(CalendarObject.TryParse(Calendar(Event(lines)), out _, out var problem));
        Assert.Equal(precondition, problem.Precondition);
        Assert.Contains(cause, problem.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Thousands_of_attendees_deep_nesting_and_other_charsets_are_refused()
    {
        var text = Encoding.UTF8.GetString(Calendar(Event($"{Start}|SUMMARY:Gr\u00FCn")));
        var attendees = string.Concat(Enumerable.Range(0, 5000).Select(n => $"|ATTENDEE:mailto:a{n}@example.com"));
        var nested = string.Concat(Enumerable.Range(0, 50_000).Select(n => $"|BEGIN:X-{n}"));

        Assert.Equal("max-attendees-per-instance", Problem(Calendar(Event(Start + attendees))).Precondition);
        Assert.Contains("nested", Problem(Calendar(Event(Start + nested))).Message, StringComparison.Ordinal);
        Assert.Contains("UTF-16", Problem(Encoding.Unicode.GetBytes(text)).Message, StringComparison.Ordinal);
        Assert.Contains("not in UTF-8", Problem(Encoding.Latin1.GetBytes(text)).Message, StringComparison.Ordinal);

        static ContentProblem Problem(byte[] data)
        {
            Assert.False(CalendarObject.TryParse(data, out _, out var problem));
            return problem;
        }
    }

    [Fact]
    [Trait("Requirement", "EX07-RFC-2426")]
    public void A_card_is_validated_and_its_text_is_decoded_for_searches()
    {
        var data = Bytes("BEGIN:VCARD|VERSION:3.0|UID:one|FN:Doe\\, Jane|item1.EMAIL;TYPE=work:j@example.com"
            + "|N;CHARSET=ISO-8859-1;ENCODING=QUOTED-PRINTABLE:M=FCl=|ler;Jane|X-ABDATE:1980|END:VCARD");

        Assert.True(AddressCard.TryParse(data, out var card, out _));
        Assert.Equal(data, card.Root.ToBytes());
        Assert.Equal("Doe, Jane", card.Find("fn").Single().Text);
        Assert.Equal("M\u00FCller;Jane", card.Find("N").Single().Text);
        Assert.Equal("1980", card.Find("X-ABDate").Single().Text);
        Assert.Equal("work", card.Find("EMAIL").Single().Line.Parameter("TYPE"));
        Assert.Empty(card.Find("item2.EMAIL"));
        Assert.False(AddressCard.TryParse(Bytes("BEGIN:VCARD|VERSION:3.0|FN:x|END:VCARD"), out _, out var problem));
        Assert.Equal("valid-address-data", problem.Precondition);
        Assert.False(AddressCard.TryParse(Bytes("BEGIN:VCARD|VERSION:2.1|UID:x|END:VCARD"), out _, out problem));
        Assert.Equal("supported-address-data", problem.Precondition);
    }

    [Fact]
    public void Random_text_survives_writing_and_reading()
    {
        string[] pieces = ["a", " ", "\\", ";", ",", ":", "\"", "^", "n", "\n", "\u00FC", "\U0001F4C5", "END:VCARD"];
        var random = new Random(Seed);
        for (var run = 0; run < 1000; run++)
        {
            var text = string.Concat(random.GetItems(pieces, random.Next(120)));
            var data = new Component("VCARD").Add(ContentLine.CreateText("NOTE", text).WithParameter("X", text))
                .ToBytes();

            var line = ContentReader.Parse(data).Single().Lines.Single();
            Assert.True(line.Text == text && line.Parameter("X") == text, $"MAILCLUSTER_SEED={Seed}: run {run}");
            Assert.All(Encoding.Latin1.GetString(data).Split("\r\n"), part => Assert.InRange(part.Length, 0, 75));
        }
    }

    [Fact]
    [Trait("Tier", "full")]
    public void Mutated_data_is_refused_or_else_kept_unchanged_and_can_be_queried()
    {
        var sample = Encoding.UTF8.GetString(Calendar(
            CustomZone,
            Event("DTSTART;TZID=Customized Time Zone:20260105T100000|DURATION:PT1H|RRULE:FREQ=WEEKLY;BYDAY=MO"
                + "|EXDATE:20260112T090000Z|RDATE:20260301T100000Z/P1D|BEGIN:VALARM|TRIGGER:-PT5M|END:VALARM"),
            Event("RECURRENCE-ID;RANGE=THISANDFUTURE:20260119T090000Z|DTSTART:20260120T100000|DTEND:20260121")));
        (string Old, string New)[] edits =
        [
            ("2026", "9999"), ("2026", "0001"), ("1601", "9999"), ("WEEKLY", "YEARLY"), ("WEEKLY", "HOURLY"),
            ("BYDAY=", "INTERVAL=2147483647;BYDAY="), ("BYDAY=", "COUNT=300;BYDAY="), ("BYDAY=", "BYSETPOS=9;BYDAY="),
            ("PT", "P520000WT"), ("PT", "-PT"), (":", ";TZID=x:"), (":", "\""), ("\r\n", "\n \n"), ("\r\n", ""),
            ("T100000", ""), ("Z", ""), ("+0", "-2"), ("VEVENT", "VTODO"), ("0", "9"), ("1", ","), ("=", ";"),
        ];
        var (random, accepted) = (new Random(Seed), 0);
        for (var run = 0; run < 600; run++)
        {
            var text = sample;
            foreach (var (old, replacement) in random.GetItems(edits, random.Next(1, 5)))
            {
                var at = text.IndexOf(old, random.Next(text.Length), StringComparison.Ordinal);
                text = at < 0 ? text : string.Concat(text.AsSpan(0, at), replacement, text.AsSpan(at + old.Length));
            }

            var failure = Record.Exception(() => accepted += Query(Encoding.UTF8.GetBytes(text)));
            Assert.True(failure is null or CalendarLimitException, $"MAILCLUSTER_SEED={Seed}: {failure}\n{text}");
        }

        Assert.InRange(accepted, 60, 570);

        static int Query(byte[] data)
        {
            if (!CalendarObject.TryParse(data, out var calendar, out _))
            {
                return 0;
            }

            Assert.Equal(data, calendar.Root.ToBytes());
            foreach (var range in new[] { Range("20260101", "20260201"), Range("99991201", "99991231") })
            {
                calendar.Expand(range);
                calendar.LimitRecurrenceSet(range);
                _ = calendar.Components.SelectMany(item => item.Children).Any(alarm => calendar.Overlaps(alarm, range));
                Assert.True(!calendar.Overlaps(range)
                    || (calendar.First <= range.EndSeconds && calendar.Last >= range.StartSeconds));
            }

            return 1;
        }
    }
}
