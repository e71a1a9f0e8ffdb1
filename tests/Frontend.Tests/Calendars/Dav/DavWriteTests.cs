using System.Text;
using Xunit;
using static MailCluster.Frontend.Tests.Calendars.Dav.DavClient;

namespace MailCluster.Frontend.Tests.Calendars.Dav;

[Collection(nameof(DavNode))]
public sealed class DavWriteTests(DavNode node)
{
    [Fact]
    [Trait("Requirement", "EX07-RFC-4918")]
    [Trait("Requirement", "EX07-RFC-2445")]
    public async Task An_item_keeps_its_bytes_and_obeys_conditional_headers()
    {
        using var ann = await node.NewUserAsync();
        var path = $"{ann.Calendar}caf%C3%A9%20%25%2F.ics";
        var data = Event("a", "dtstart:20300107T100000Z\nX-OWN;x=\"1\":<&>\n ]]> é");
        async Task<int> StatusAsync(string method, string header) =>
            (await ann.SendAsync(method, path, method == "PUT" ? data : "", header)).Status;

        var tag = (await ann.PutAsync(path, data, "If-None-Match: *")).Headers["ETag"];

        var read = await ann.SendAsync("GET", path);
        var listed = await ann.FindAsync(ann.Calendar, "<getetag/><C:calendar-data/><sync-token/>", "1");
        Assert.Equal((data, tag), (read.Text, read.Headers["ETag"]));
        Assert.Equal((path, data), (listed.All("href").Last().Value, listed.All("calendar-data").Last().Value));
        Assert.Equal(read.Headers["Content-Length"], (await ann.SendAsync("HEAD", path)).Headers["Content-Length"]);
        Assert.Equal(304, await StatusAsync("GET", $"If-None-Match: \"0\", W/{tag}"));
        Assert.Equal(304, await StatusAsync("GET", $"If-Modified-Since: {read.Headers["Last-Modified"]}"));
        Assert.Equal(412, await StatusAsync("PUT", "If-None-Match: *"));
        Assert.Equal(412, await StatusAsync("PUT", $"If-Match: W/{tag}"));
        Assert.Equal(412, await StatusAsync("PUT", $"If: (Not [{tag}])"));
        Assert.Equal(400, await StatusAsync("PUT", "If: ("));
        Assert.Equal(204, await StatusAsync("PUT", $"If: <{ann.Calendar}> (<{listed["sync-token"]}>)"));
        Assert.Equal(412, await StatusAsync("PUT", $"If: <{ann.Calendar}> (<{listed["sync-token"]}>)"));
        Assert.Equal(412, await StatusAsync("DELETE", $"If-Match: {tag}"));
        tag = (await ann.SendAsync("GET", path)).Headers["ETag"];
        var race = await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => StatusAsync("PUT", $"If-Match: {tag}")));
        Assert.Equal([204, 412, 412, 412, 412, 412, 412, 412], race.Order());
        Assert.Equal(204, await StatusAsync("DELETE", "If-Match: *"));
        Assert.Equal(412, await StatusAsync("PUT", "If-Match: *"));
    }

    [Fact]
    public async Task Bad_items_get_the_precondition_that_the_RFC_names()
    {
        using var ann = await node.NewUserAsync();
        await ann.PutAsync($"{ann.Calendar}first.ics", Event("taken"));
        await ann.PutAsync($"{ann.Book}first.vcf", Card("taken"));
        const string Start = "DTSTART:20300107T100000Z\n";
        var crowd = string.Join('\n', Enumerable.Range(0, 3000).Select(n => $"ATTENDEE:mailto:p{n}@example.org"));
        (string Parent, string Data, string Outcome)[] cases =
        [
            (ann.Calendar, "hello", "403 valid-calendar-data"),
            (ann.Calendar, Card("a"), "403 valid-calendar-data"),
            (ann.Calendar, Event("a", "DTSTART:20300230T100000Z"), "403 valid-calendar-data"),
            (ann.Calendar, Event("a", Start + "RRULE:FREQ=SECONDLY"), "403 max-instances"),
            (ann.Calendar, Event("a", Start + crowd), "403 max-attendees-per-instance"),
            (ann.Calendar, Event("a").Replace("VERSION", "METHOD:CANCEL\r\nVERSION", StringComparison.Ordinal),
                "403 valid-calendar-object-resource"),
            (ann.Calendar, Event("taken"), "403 no-uid-conflict"),
            (ann.Book, Card("taken"), "403 no-uid-conflict"),
            (ann.Book, Event("a"), "403 valid-address-data"),
            (ann.Book, Card("a", $"PHOTO:{new string('A', 11 << 20)}"), "403 max-resource-size"),
            ($"{ann.Home}missing/", Event("a"), "409"), ($"{ann.Home}inbox/", Event("a"), "403"),
            (ann.Home, Event("a"), "403"),
        ];

        foreach (var (parent, data, outcome) in cases)
        {
            Assert.Equal(outcome, (await ann.SendAsync("PUT", $"{parent}new", data)).Outcome);
        }

        var path = $"{ann.Calendar}new";
        Assert.Equal($"{ann.Calendar}first.ics", (await ann.SendAsync("PUT", path, Event("taken")))["href"]);
        Assert.Equal(
            "403 valid-calendar-data",
            (await ann.SendAsync("PUT", path, Encoding.Latin1.GetBytes(Event("a", Start + "SUMMARY:Èâàí")))).Outcome);
        Assert.Equal(
            "403 supported-calendar-data",
            (await ann.SendAsync("PUT", path, Event("a"), "Content-Type: text/html")).Outcome);
        Assert.Equal("default first.ics", (await ann.FindAsync(ann.Calendar, "", "1")).Members);
    }

    [Fact]
    [Trait("Requirement", "EX07-W3C-XML10")]
    public async Task XML_is_read_in_its_encoding_and_entities_or_deep_nesting_are_refused()
    {
        using var ann = await node.NewUserAsync();
        const string Find = "<propfind xmlns='DAV:'><prop><displayname/></prop></propfind>";
        string[] refused =
        [
            "<!DOCTYPE a [<!ENTITY b 'c'>]>" + Find, Find[..^3], "<propfind xmlns='DAV:'/>", "<a:propfind/>",
            Find.Replace("displayname", "xmlns:a", StringComparison.Ordinal),
            "<?xml version='1.0' encoding='unknown'?>" + Find,
            Find.Replace("<displayname/>", string.Concat(Enumerable.Repeat("<a>", 9000))
                + string.Concat(Enumerable.Repeat("</a>", 9000)), StringComparison.Ordinal),
        ];

        foreach (var body in refused)
        {
            Assert.Equal(400, (await ann.SendAsync("PROPFIND", ann.Calendar, body, "Depth: 0")).Status);
        }

        Assert.Equal(413, (await ann.SendAsync("PROPFIND", ann.Calendar, new byte[1 << 20], "Depth: 0")).Status);
        byte[] wide = [.. Encoding.Unicode.Preamble, .. Encoding.Unicode.GetBytes(Find)];
        Assert.Equal("Calendar", (await ann.SendAsync("PROPFIND", ann.Calendar, wide, "Depth: 0"))["displayname"]);
    }

    [Fact]
    [Trait("Requirement", "EX07-RFC-4918")]
    public async Task Properties_are_stored_all_or_none()
    {
        using var ann = await node.NewUserAsync();
        const string Apple = "xmlns='http://apple.com/ns/ical/'";
        await ann.PutAsync($"{ann.Book}a.vcf", Card("a"));

        await ann.SetAsync(
            ann.Calendar,
            $"<displayname xml:lang='fr'>Été &amp; co</displayname><calendar-color {Apple}>#FF0000FF</calendar-color>"
            + $"<calendar-order {Apple}>2</calendar-order><X:mixed>a<X:b c='d'> </X:b>e</X:mixed><none xmlns=''/>");
        await ann.SetAsync($"{ann.Book}a.vcf", "<X:note>on a card</X:note>");
        await ann.SetAsync($"/dav/addressbooks/{ann.Address}/", "<S:me-card><href>a.vcf</href></S:me-card>");
        var refused = await ann.SetAsync(ann.Calendar, "<displayname>no</displayname><getetag>1</getetag>");
        var large = await ann.SetAsync(ann.Calendar, $"<X:large>{new string('x', 70_000)}</X:large>");
        await ann.XmlAsync(
            "PROPPATCH", ann.Calendar, "propertyupdate", "<remove><prop><none xmlns=''/></prop></remove>");

        Assert.Equal(("424", "403"), (refused.StatusOf("displayname"), refused.StatusOf("getetag")));
        Assert.Equal("507", large.StatusOf("large"));
        large = await ann.SetAsync($"{ann.Book}a.vcf", $"<X:large>{new string('x', 5000)}</X:large>");
        Assert.Equal("507", large.StatusOf("large"));
        var all = await ann.SendAsync("PROPFIND", ann.Calendar, "", "Depth: 0");
        Assert.Equal("resourcetype displayname getetag calendar-color calendar-order mixed", all.NamesIn("prop"));
        Assert.Equal(
            ("Été & co", "#FF0000FF", "2", "a e"),
            (all["displayname"], all["calendar-color"], all["calendar-order"], all["mixed"]));
        Assert.Equal("fr", all.All("displayname").Single().FirstAttribute!.Value);
        Assert.Equal("on a card", (await ann.FindAsync($"{ann.Book}a.vcf", "<X:note/>"))["note"]);
        Assert.Equal("a.vcf", (await ann.FindAsync($"/dav/addressbooks/{ann.Address}", "<S:me-card/>"))["me-card"]);
        Assert.Equal("404", (await ann.FindAsync(ann.Home, "<S:me-card/>")).StatusOf("me-card"));
        Assert.Equal("", (await ann.XmlAsync("PROPFIND", ann.Calendar, "propfind", "<propname/>"))["getctag"]);
    }

    [Fact]
    public async Task Collections_are_created_moved_and_deleted_and_items_move_between_them()
    {
        using var ann = await node.NewUserAsync();
        var (tasks, book) = ($"{ann.Home}tasks/", $"/dav/addressbooks/{ann.Address}/office/");
        async Task<string> MakeAsync(string method, string path, string properties) => (await ann.XmlAsync(
            method, path, method == "MKCOL" ? "mkcol" : "C:mkcalendar", $"<set><prop>{properties}</prop></set>"))
            .Outcome;
        async Task<string> SendAsync(string method, string from, string to, string overwrite = "T") =>
            (await ann.SendAsync(method, from, "", $"Destination: https://host.test{to}", $"Overwrite: {overwrite}"))
            .Outcome;
        const string BookType = "<resourcetype><collection/><A:addressbook/></resourcetype>";
        const string Set = "C:supported-calendar-component-set";

        Assert.Equal("403 valid-calendar-data", await MakeAsync("MKCALENDAR", tasks, "<C:calendar-timezone/>"));
        Assert.Equal("207", await MakeAsync("MKCALENDAR", tasks, "<getetag/>"));
        Assert.Equal("403", await MakeAsync("MKCOL", tasks, BookType));
        Assert.Equal("201", await MakeAsync("MKCALENDAR", tasks, $"<{Set}><C:comp name='VTODO'/></{Set}>"));
        Assert.Equal("403 resource-must-be-null", await MakeAsync("MKCALENDAR", tasks, ""));
        Assert.Equal("403 calendar-collection-location-ok", await MakeAsync("MKCALENDAR", $"{tasks}inner/", ""));
        Assert.Equal("201", await MakeAsync("MKCOL", book, BookType));
        Assert.Equal("405 resource-must-be-null", await MakeAsync("MKCOL", book, BookType));
        await ann.PutAsync($"{ann.Calendar}event", Event("event"));
        await ann.PutAsync($"{ann.Calendar}task", Event("task", "SUMMARY:task", "VTODO"));

        Assert.Equal("403 supported-calendar-component", await SendAsync("MOVE", $"{ann.Calendar}event", $"{tasks}a"));
        Assert.Equal("403 valid-address-data", await SendAsync("MOVE", $"{ann.Calendar}event", $"{book}a"));
        Assert.Equal("403 no-uid-conflict", await SendAsync("COPY", $"{ann.Calendar}task", $"{ann.Calendar}copy"));
        Assert.Equal("201", await SendAsync("COPY", $"{ann.Calendar}task", $"{tasks}a"));
        Assert.Equal("412", await SendAsync("MOVE", $"{ann.Calendar}task", $"{tasks}a", "F"));
        Assert.Equal("204", await SendAsync("MOVE", $"{ann.Calendar}task", $"{tasks}a"));
        Assert.Equal("201", await SendAsync("MOVE", $"{tasks}a", $"{tasks}b"));
        Assert.Equal("201", await SendAsync("MOVE", tasks, $"{ann.Home}todo/"));
        Assert.Equal("b todo", (await ann.FindAsync($"{ann.Home}todo/", "", "1")).Members);
        Assert.Equal("default event", (await ann.FindAsync(ann.Calendar, "", "1")).Members);
        Assert.Equal("204", (await ann.SendAsync("DELETE", $"{ann.Home}todo/")).Outcome);
        Assert.Equal("404", (await ann.SendAsync("GET", $"{ann.Home}todo/b")).Outcome);
        Assert.Equal("403 default-calendar-needed", (await ann.SendAsync("DELETE", ann.Calendar)).Outcome);
    }

    [Fact]
    public async Task Text_that_XML_cannot_carry_does_not_break_a_listing()
    {
        using var ann = await node.NewUserAsync();
        var calendar = $"{ann.Home}a%EF%BF%BE/";
        var data = Encoding.Latin1.GetBytes(Event("a", "DTSTART:20300107T100000Z\nSUMMARY:caf\u00C3\n \u00A9"));
        await ann.SendAsync("MKCALENDAR", calendar);
        await ann.SendAsync("PUT", $"{calendar}a", data);

        var listed = await ann.FindAsync(calendar, "<displayname/><C:calendar-data/>", "1");

        Assert.Equal("a\uFFFD", listed["displayname"]);
        Assert.Contains("SUMMARY:café\r\n", listed.All("calendar-data").Last().Value, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_zero_duration_next_to_an_end_is_ignored()
    {
        using var ann = await node.NewUserAsync();
        const string Times = "DTSTART:20300107T100000Z\nDTEND:20300107T110000Z\nDURATION:";

        await ann.PutAsync($"{ann.Calendar}a", Event("a", Times + "PT0S"));
        var refused = await ann.SendAsync("PUT", $"{ann.Calendar}b", Event("b", Times + "PT2H"));

        var busy = await ann.ReportAsync(
            ann.Calendar, "C:free-busy-query", "<C:time-range start='20300107T000000Z' end='20300108T000000Z'/>");
        Assert.Contains("20300107T100000Z/20300107T110000Z", busy.Text, StringComparison.Ordinal);
        Assert.Equal("403 valid-calendar-data", refused.Outcome);
    }

    [Fact]
    public async Task The_quota_is_shown_and_enforced()
    {
        using var ann = await node.NewUserAsync();
        await node.AdminAsync("PATCH", $"quotas/mailboxes/{ann.Address}", new { storage = "100000" });
        await ann.PutAsync($"{ann.Book}a", Card("a"));

        var quota = await ann.FindAsync(ann.Book, "<quota-used-bytes/><quota-available-bytes/>");
        var refused = await ann.SendAsync("PUT", $"{ann.Book}b", Card("b", $"NOTE:{new string('x', 100_000)}"));

        Assert.Equal($"{Card("a").Length}", quota["quota-used-bytes"]);
        Assert.Equal($"{100_000 - Card("a").Length}", quota["quota-available-bytes"]);
        Assert.Equal("507 quota-not-exceeded", refused.Outcome);
    }

    [Fact]
    public async Task A_meeting_has_a_schedule_tag_and_the_outbox_answers_with_busy_times()
    {
        using var ann = await node.NewUserAsync();
        using var bob = await node.NewUserAsync();
        var people = $"ORGANIZER:mailto:{ann.Address}\nATTENDEE:mailto:{bob.Address}";
        var (path, meeting) = ($"{ann.Calendar}m", Event("m", $"DTSTART:20300301T100000Z\n{people}"));
        await bob.PutAsync($"{bob.Calendar}a", Event("a", "DTSTART:20300107T100000Z\nDURATION:PT1H"));
        var question = Event("q", $"DTSTART:20300107T000000Z\nDTEND:20300108T000000Z\n{people}", "VFREEBUSY")
            .Replace("VERSION", "METHOD:REQUEST\r\nVERSION", StringComparison.Ordinal);

        var stored = await ann.PutAsync(path, meeting);
        var busy = await ann.SendAsync("POST", $"{ann.Home}outbox/", question, "Content-Type: text/calendar");
        var forged = await bob.SendAsync("POST", $"{bob.Home}outbox/", question, "Content-Type: text/calendar");

        Assert.DoesNotContain("ETag", stored.Headers.Keys);
        Assert.Equal(stored.Headers["Schedule-Tag"], (await ann.FindAsync(path, "<C:schedule-tag/>"))["schedule-tag"]);
        Assert.Equal(412, (await ann.SendAsync("PUT", path, meeting, "If-Schedule-Tag-Match: \"1\"")).Status);
        await ann.PutAsync(path, meeting, $"If-Schedule-Tag-Match: {stored.Headers["Schedule-Tag"]}");
        await ann.SendAsync("MKCALENDAR", $"{ann.Home}other/");
        var second = await ann.SendAsync("COPY", path, "", $"Destination: {ann.Home}other/m");
        Assert.Equal(("403 unique-scheduling-object-resource", path), (second.Outcome, second["href"]));
        Assert.Equal($"mailto:{bob.Address}", busy["recipient"]);
        Assert.Contains("20300107T100000Z/20300107T110000Z", busy["calendar-data"], StringComparison.Ordinal);
        Assert.Equal("403 valid-organizer", forged.Outcome);
    }
}
