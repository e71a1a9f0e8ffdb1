using System.IO.Compression;
using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Calendars;
using MailCluster.Calendars.Cards;
using MailCluster.Calendars.Files;
using MailCluster.Shared;
using Xunit;

namespace MailCluster.Frontend.Tests.Calendars.Collections;

public sealed class ImportFileTests
{
    /// <summary>Has a zone that only the file defines, a series in two places, and an event without a UID.</summary>
    public const string Outlook = """
        BEGIN:VCALENDAR
        PRODID:-//Microsoft Corporation//Outlook 16.0 MIMEDIR//EN
        VERSION:2.0
        METHOD:PUBLISH
        X-WR-CALNAME:Büro
        BEGIN:VEVENT
        UID:series
        RECURRENCE-ID;TZID="Customized Time Zone":20260309T090000
        DTSTART;TZID="Customized Time Zone":20260309T110000
        SUMMARY:Moved
        TRANSP:TRANSPARENT
        END:VEVENT
        BEGIN:VTIMEZONE
        TZID:Customized Time Zone
        BEGIN:STANDARD
        DTSTART:16010101T000000
        TZOFFSETFROM:+0300
        TZOFFSETTO:+0300
        END:STANDARD
        END:VTIMEZONE
        BEGIN:VEVENT
        DTSTART:20260401T100000Z
        DTSTAMP:20260101T000000Z
        CLASS:PRIVATE
        SUMMARY;LANGUAGE=de:Zahnarzt Dr. Mü
        	ller
        END:VEVENT
        BEGIN:VEVENT
        UID:series
        DTSTART;TZID="Customized Time Zone":20260302T090000
        RRULE:FREQ=WEEKLY;COUNT=3
        SUMMARY:Team
        ORGANIZER;CN="Ann Café":mailto:ann@DOMAIN
        ATTENDEE;RSVP=TRUE:mailto:bob@DOMAIN
        BEGIN:VALARM
        TRIGGER:-PT15M
        ACTION:DISPLAY
        END:VALARM
        END:VEVENT
        END:VCALENDAR

        """;

    private static readonly Encoding Western = CodePagesEncodingProvider.Instance.GetEncoding(1252)!;

    [Fact]
    public void A_calendar_gives_the_same_items_in_every_encoding_and_with_any_line_ends()
    {
        var clean = Read(Encoding.UTF8.GetBytes(Outlook.ReplaceLineEndings("\r\n")));

        Assert.Equal(["Team", "Zahnarzt Dr. Müller"], clean.Select(item => item.Label));
        Assert.Equal(new DateTimeOffset(2026, 3, 2, 6, 0, 0, TimeSpan.Zero), clean[0].Index!.First);
        Assert.Equal(
            ["VTIMEZONE", "VEVENT", "VEVENT"], CalendarObject.Load(clean[0].Data).Root.Children.Select(c => c.Name));
        Assert.DoesNotContain("METHOD", Text(clean[0]), StringComparison.Ordinal);
        Encoding[] encodings = [Encoding.UTF8, Encoding.Unicode, Encoding.BigEndianUnicode, Encoding.UTF32, Western];
        foreach (var (encoding, end) in encodings.SelectMany(_ => (string[])["\n", "\r", "\r\r\n"], (a, b) => (a, b)))
        {
            var text = encoding.GetBytes(Outlook.ReplaceLineEndings(end) + "\u001A");
            Assert.Equal(clean.Select(Text), Read(text).Select(Text));
            Assert.Equal(clean.Select(Text), Read([.. encoding.Preamble, .. text]).Select(Text));
        }

        Assert.Equal(clean.Select(Text), Read(Encoding.UTF8.GetBytes(Outlook.ReplaceLineEndings("  \n"))).Select(Text));
        var later = Read(Encoding.UTF8.GetBytes(Outlook.Replace("STAMP:2026", "STAMP:2027", StringComparison.Ordinal)));
        Assert.Equal(clean[1].Index!.Uid, later[1].Index!.Uid);
    }

    [Fact]
    public void A_vcard_2_1_becomes_a_3_0_with_all_its_properties()
    {
        var file = Western.GetBytes("""
            BEGIN:VCARD
            VERSION:2.1
            N;CHARSET=Windows-1252:Müller;Jörg;;Dr.
            ORG:Smith, Jones;Sales
            TEL;WORK;VOICE:+1 555
            LABEL;WORK;ENCODING=QUOTED-PRINTABLE:Main St. 1=0D=0A=
            K=F6ln; Mitte=0D=0A=

            NOTE;CHARSET=UTF-8;QUOTED-PRINTABLE:=D0=98=D0=
            =B2=D0=B0=D0=BD C:\temp
            PHOTO;TYPE=JPEG;ENCODING=BASE64:
             AAAA
                BBBB

            X-MS-SPOUSE:Eva
            END:VCARD
            """);

        var card = AddressCard.Load(Assert.Single(Read(file, CollectionKind.AddressBook)).Data).Root;

        Assert.Equal(
            [
                "VERSION:3.0", "N:Müller;Jörg;;Dr.", @"ORG:Smith\, Jones;Sales", "TEL;TYPE=WORK;TYPE=VOICE:+1 555",
                @"LABEL;TYPE=WORK:Main St. 1\nKöln\; Mitte\n", @"NOTE:Иван C:\\temp",
                "PHOTO;TYPE=JPEG;ENCODING=b:AAAABBBB", "X-MS-SPOUSE:Eva", "FN:Dr. Jörg Müller",
            ],
            card.Lines.Where(line => line.Name != "UID").Select(line => line.ToString()));
    }

    [Fact]
    public void Text_in_another_code_page_is_skipped_until_its_character_set_is_named()
    {
        var file = CodePagesEncodingProvider.Instance.GetEncoding(1251)!
            .GetBytes("BEGIN:VCARD\nVERSION:3.0\nFN:Иван Петров\nEND:VCARD\n");

        Assert.Contains("character set", Read(file, CollectionKind.AddressBook)[0].Problem, StringComparison.Ordinal);
        Assert.Equal("Иван Петров", Read(file, CollectionKind.AddressBook, "cp1251")[0].Label);
    }

    [Fact]
    public void A_broken_item_is_named_and_does_not_affect_the_others()
    {
        var items = Read(Encoding.UTF8.GetBytes("""
            BEGIN:VCALENDAR
            BEGIN:VEVENT
            SUMMARY:no end
            BEGIN:VEVENT
            SUMMARY:no zone
            DTSTART;TZID=Nowhere:20260101T100000
            END:VEVENT
            BEGIN:VTODO
            UID:1
            SUMMARY:good
            END:VTODO
            BEGIN:VTODO
            UID:1
            SUMMARY:same UID
            END:VTODO
            BEGIN:VTODO
            UID:1
            SUMMARY:good
            END:VTODO
            END:VCALENDAR
            """));

        Assert.Equal(
            [("no end", 2, false), ("no zone", 4, false), ("same UID", 12, false), ("good", 8, true)],
            items.Select(item => (item.Label, item.Line, item.Problem is null)));
    }

    [Theory]
    [InlineData("X-ADDRESS=Main St 1\nBerlin;X-APPLE-RADIUS=70:geo:52.5,13.4")]
    [InlineData("X-APPLE-ABUID=\"a\"::;X-TITLE=Main St 1\n10115 Berlin\nGermany:geo:52.5,13.4")]
    [InlineData("X-TITLE=\"Main St 1\n10115 Berlin\":")]
    public void A_map_position_with_raw_line_breaks_is_left_out_with_a_warning(string parameters)
    {
        var text = $"BEGIN:VEVENT\nUID:a\nLOCATION:Home\nX-APPLE-STRUCTURED-LOCATION;VALUE=URI;{parameters}\n"
            + "DTSTART:20260101T100000Z\nEND:VEVENT\n";

        var file = ImportFile.Open(Encoding.UTF8.GetBytes(text), CollectionKind.Calendar, null, 0).Single();

        Assert.Equal(
            ["UID", "LOCATION", "DTSTART"],
            CalendarObject.Load(Assert.Single(file.Items).Data).Master!.Lines.Select(line => line.Name));
        Assert.Contains("map positions", Assert.Single(file.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void An_unreadable_file_in_an_archive_is_skipped_and_the_later_ones_are_read()
    {
        using var archive = new MemoryStream();
        using (var zip = new ZipArchive(archive, ZipArchiveMode.Create))
        {
            foreach (var (name, text) in new[] { ("a.ics", "\r\n"), ("b.ics", Outlook) })
            {
                using var entry = new StreamWriter(zip.CreateEntry(name).Open());
                entry.Write(text);
            }
        }

        Assert.Equal(
            [("the whole file", false), ("Team", true), ("Zahnarzt Dr. Müller", true)],
            Read(archive.ToArray()).Select(item => (item.Label, item.Problem is null)));
    }

    [Fact]
    public void An_empty_calendar_is_exported_with_a_component_and_imports_as_empty()
    {
        var file = new CollectionFile(Collection.Defaults(new MailboxId(1))[1]);

        byte[] export = [.. file.Begin(), .. file.End()];

        Assert.Equal("VTIMEZONE", Assert.Single(CalendarObject.Load(export).Root.Children).Name);
        Assert.Empty(Read(export));
    }

    [Theory]
    [InlineData("", "empty")]
    [InlineData("Subject,Start Date\r\nLunch,1/2/2026", "CSV")]
    [InlineData("BEGIN:VCARD\nEND:VCARD", "as contacts")]
    [InlineData("BEGIN:VCALENDAR\nVERSION:1.0\nBEGIN:VEVENT\nEND:VEVENT\nEND:VCALENDAR", "vCalendar 1.0")]
    [InlineData("PK\u0003\u0004broken", "damaged")]
    public void A_file_of_another_kind_is_refused_with_the_reason(string text, string reason) => Assert.Contains(
        reason, Assert.Throws<ImportFileException>(() => Read(Encoding.UTF8.GetBytes(text))).Message,
        StringComparison.Ordinal);

    [Fact]
    public void Mutated_files_are_read_or_refused_without_another_exception()
    {
        var random = new Random(TestSeed.Get());
        for (var round = 0; round < 500; round++)
        {
            var file = Encoding.UTF8.GetBytes(
                round % 2 == 0 ? Outlook : Outlook.Replace("VEVENT", "VCARD", StringComparison.Ordinal));
            for (var edit = 0; edit < 4; edit++)
            {
                file[random.Next(file.Length)] = "\n\r :;=\"\\\0Ã"u8[random.Next(11)];
            }

            var failure = Record.Exception(() => Read(file, (CollectionKind)(1 + (round % 2))));
            Assert.True(failure is null or ImportFileException, $"round {round}: {failure}");
        }
    }

    [Fact]
    public void An_export_keeps_two_zones_of_the_same_name_apart()
    {
        var other = Outlook.Replace("+0300", "-0500", StringComparison.Ordinal)
            .Replace("UID:series", "UID:other", StringComparison.Ordinal);
        FileItem[] items = [Read(Encoding.UTF8.GetBytes(Outlook))[0], Read(Encoding.UTF8.GetBytes(other))[0]];
        var file = new CollectionFile(Collection.Defaults(new MailboxId(1))[1]);

        byte[] export = [.. file.Begin(), .. file.Add(items[0].Data!), .. file.Add(items[1].Data!), .. file.End()];

        Assert.Equal(items.Select(item => item.Index), Read(export).Select(item => item.Index));
    }

    private static string Text(FileItem item) => item.Problem ?? Encoding.UTF8.GetString(item.Data!);

    private static FileItem[] Read(
        byte[] file, CollectionKind kind = CollectionKind.Calendar, string? charset = null) =>
        [.. ImportFile.Open(file, kind, charset, 1 << 20).SelectMany(one => one.Items)];
}
