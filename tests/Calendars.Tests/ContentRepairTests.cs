using System.Text;
using MailCluster.Actors.Collections;
using MailCluster.Calendars.Cards;
using MailCluster.Calendars.Files;
using MailCluster.Calendars.Scheduling;
using MailCluster.Shared;
using Xunit;
using static MailCluster.Calendars.Tests.Samples;

namespace MailCluster.Calendars.Tests;

public sealed class ContentRepairTests
{
    private const string Start = "DTSTART:20260105T100000Z";

    /// <summary>Each character of the lines stands for one byte.</summary>
    [Theory]
    [InlineData("utf-8", "SUMMARY:First\vSecond", "First\nSecond")]
    [InlineData("utf-8", "SUMMARY;X-A=\u0001:Caf\u00C3\n \u00A9", "Café")]
    [InlineData("utf-8", "SUMMARY:Caf\u00E9", "Café")]
    [InlineData("utf-8", "SUMMARY:Caf\u00C3\u00A9\u0080", "Café")]
    [InlineData("iso-8859-1", "SUMMARY:Caf\u00C3\u00A9", "Café")]
    [InlineData("windows-1251", "SUMMARY:\u00C8\u00E2\u00E0\u00ED", "Иван")]
    [InlineData("iso-2022-jp", "SUMMARY:\u001B$B2q5D\u001B(B", "会議")]
    [InlineData("utf-8", "SUMMARY:a|X-APPLE-STRUCTURED-LOCATION;X-TITLE=\"Mill Lane 1\nTown\":geo:48.1,11.5", "a")]
    public void An_invitation_is_repaired_like_an_import_and_gets_crlf(string charset, string lines, string title)
    {
        var calendar = $"BEGIN:VCALENDAR|METHOD:REQUEST|{Event($"{Start}|{lines}")}|END:VCALENDAR|A list's footer|";
        var mail = $"From: a@example.com\r\nContent-Type: text/calendar; charset={charset}\r\n\r\n"
            + calendar.Replace('|', '\n');

        var data = InvitationMail.Read(Encoding.Latin1.GetBytes(mail)).Calendar!;

        Assert.Equal(title, Parse(data, isMessage: true).Master!.Text("SUMMARY"));
        Assert.DoesNotMatch("(?<!\r)\n", Encoding.UTF8.GetString(data));
    }

    [Theory]
    [InlineData("BEGIN:VCALENDAR|METHOD:REQUEST|{new}|END:VCALENDAR", true)]
    [InlineData("BEGIN:VCALENDAR|METHOD:CANCEL|{new}|END:VCALENDAR", false)]
    [InlineData("{new}", true)]
    [InlineData("BEGIN:VCALENDAR|{old}|{new}|END:VCALENDAR", true)]
    [InlineData("BEGIN:VCALENDAR|{new}|END:VCALENDAR|BEGIN:VCALENDAR|{old}|END:VCALENDAR", true)]
    [InlineData($"BEGIN:VCALENDAR|BEGIN:VEVENT|{Start}|SUMMARY:New|END:VEVENT|END:VCALENDAR", true)]
    public void An_item_that_an_import_stores_can_be_stored_by_a_client(string text, bool isStored)
    {
        var data = Bytes(text.Replace("{old}", Event($"{Start}|SUMMARY:Old"), StringComparison.Ordinal)
            .Replace("{new}", Event($"{Start}|SUMMARY:New|SEQUENCE:1"), StringComparison.Ordinal));

        var imported = ImportFile.Open(data, CollectionKind.Calendar, null, 0).Single().Items.Last();

        Assert.Equal(isStored, imported.Problem is null);
        Assert.Equal(isStored, CalendarObject.TryParse(ContentRepair.Calendar(data, null), out var calendar, out _));
        Assert.Equal(
            (imported.Index?.Uid, isStored ? "New" : null), (calendar?.Uid, calendar?.Master!.Text("SUMMARY")));
    }

    [Theory]
    [InlineData(Start + "|just text")]
    [InlineData(Start + "|BEGIN:VALARM")]
    [InlineData(Start + "|END:VEVENT")]
    public void Input_that_an_import_skips_is_not_repaired(string lines) =>
        Assert.Null(ContentRepair.Calendar(Calendar(Event(lines)), null));

    [Theory]
    [InlineData("=D0=9C=D0=B8=D1=80=80", null, "Мир")]
    [InlineData("=D0=9C=D0=B8=D1=80=D0", "utf-8", "Мир")]
    [InlineData("M=C3=BCller=80", null, "Müller")]
    [InlineData("=D0=9C=FF=D1=80", "windows-1251", "М\uFFFDр")]
    public void A_card_with_a_stray_byte_is_imported_with_a_warning(string value, string? charset, string text)
    {
        var data =
            Bytes($"BEGIN:VCARD|VERSION:2.1|FN:Kim|ORG;CHARSET=UTF-8;ENCODING=QUOTED-PRINTABLE:{value}|END:VCARD");

        var file = ImportFile.Open(data, CollectionKind.AddressBook, charset, 0).Single();

        var imported = Assert.Single(file.Items).Data;
        Assert.Equal(text, AddressCard.Load(imported).Root.Text("ORG"));
        Assert.Contains("not UTF-8", Assert.Single(file.Warnings), StringComparison.Ordinal);
        Assert.Equal(imported, ContentRepair.Card(data, charset));
    }

    [Theory]
    [InlineData(true, "X-APPLE-STRUCTURED-LOCATION;VALUE=URI;X-TITLE=Bar\\; Grill;;X-A=:geo:1,2")]
    [InlineData(true, "ATTENDEE;cn=Doe; John;RSVP:mailto:j@example.com|x-Mixed-Case:a, b; \\c ")]
    [InlineData(true, "SUMMARY;CHARSET=utf-8:Café|LOCATION;CHARSET=ISO-8859-1;ENCODING=8BIT:Hall")]
    [InlineData(false, "FN:|N;CHARSET=UTF-8:Müller;;;;|TEL;CELL;type=pref:1|item1.X-ABLabel:_$!<Other>!$_")]
    public void Import_and_export_leave_each_line_as_it_was(bool isCalendar, string lines)
    {
        var data = isCalendar
            ? Calendar(Event($"{Start}|{lines}"))
            : Bytes($"BEGIN:VCARD|VERSION:3.0|UID:one|{lines}|END:VCARD");
        var collection = Collection.Defaults(new MailboxId(1))[isCalendar ? 1 : 2];

        var item = ImportFile.Open(data, collection.Kind, null, 0).Single().Items.Single();

        Assert.Contains(
            Encoding.UTF8.GetString(Bytes(lines)),
            Encoding.UTF8.GetString(new CollectionFile(collection).Add(item.Data!)), StringComparison.Ordinal);
    }

    [Fact]
    public void A_new_answer_leaves_the_other_parameters_as_they_were() => Assert.Equal(
        "ATTENDEE;cn=Doe; John;PARTSTAT=ACCEPTED:mailto:j@example.com",
        Parse(Event($"{Start}|ATTENDEE;cn=Doe; John:mailto:j@example.com")).Master!.Line("ATTENDEE")!
            .WithAnswer("ACCEPTED").ToString());
}
