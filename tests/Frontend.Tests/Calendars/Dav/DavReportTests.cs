using Xunit;
using static MailCluster.Frontend.Tests.Calendars.Dav.DavClient;

namespace MailCluster.Frontend.Tests.Calendars.Dav;

[Collection(nameof(DavNode))]
public sealed class DavReportTests(DavNode node)
{
    private const string Tokyo = "BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VTIMEZONE\nTZID:Asia/Tokyo\nBEGIN:STANDARD\n"
        + "DTSTART:19700101T000000\nTZOFFSETFROM:+0900\nTZOFFSETTO:+0900\nEND:STANDARD\nEND:VTIMEZONE\nEND:VCALENDAR\n";

    [Fact]
    public async Task Sync_reports_changes_and_removals_in_pages_and_refuses_a_foreign_token()
    {
        using var ann = await node.NewUserAsync();
        Task<DavAnswer> SyncAsync(string token, string more = "", string? path = null) => ann.ReportAsync(
            path ?? ann.Book, "sync-collection",
            $"<sync-token>{token}</sync-token><sync-level>1</sync-level>{more}<prop><getetag/></prop>");
        var empty = await SyncAsync("");
        foreach (var name in (string[])["a", "b", "c"])
        {
            await ann.PutAsync(ann.Book + name, Card(name));
        }

        var first = await SyncAsync(empty["sync-token"], "<limit><nresults>2</nresults></limit>");
        var second = await SyncAsync(first["sync-token"]);
        await ann.SendAsync("DELETE", $"{ann.Book}a");
        await ann.PutAsync($"{ann.Book}b", Card("b", "FN:Changed"));
        var third = await SyncAsync(second["sync-token"]);

        Assert.Equal(
            ["", "a b default:507", "c", "a:404 b"], new[] { empty, first, second, third }.Select(x => x.Members));
        Assert.Equal(third["sync-token"], (await ann.FindAsync(ann.Book, "<sync-token/>"))["sync-token"]);
        Assert.Equal("", (await SyncAsync(third["sync-token"])).Members);
        Assert.Equal("b c", (await SyncAsync("")).Members);
        Assert.Equal("403 valid-sync-token", (await SyncAsync("data:,1")).Outcome);
        Assert.Equal("403 valid-sync-token", (await SyncAsync(third["sync-token"], path: ann.Calendar)).Outcome);
        Assert.Equal("403 supported-report", (await SyncAsync("", path: ann.Principal)).Outcome);
    }

    [Fact]
    public async Task A_calendar_query_tests_times_texts_parameters_and_alarms()
    {
        using var ann = await WithEventsAsync();
        static string Events(string tests) => $"<C:comp-filter name='VEVENT'>{tests}</C:comp-filter>";
        static string Property(string name, string tests) =>
            Events($"<C:prop-filter name='{name}'>{tests}</C:prop-filter>");
        static string Range(string start, string end) => $"<C:time-range start='2030{start}00Z' end='2030{end}00Z'/>";
        Task<DavAnswer> QueryAsync(string filter, string more = "") => ann.ReportAsync(
            ann.Calendar, "C:calendar-query",
            $"<prop><getetag/></prop><C:filter><C:comp-filter name='VCALENDAR'>{filter}</C:comp-filter></C:filter>"
            + more);
        (string Filter, string Result)[] cases =
        [
            ("", "floating single task weekly"), ("<C:comp-filter name='VTODO'/>", "task"),
            (Events("<C:is-not-defined/>"), "task"), (Events(Range("0107T0000", "0110T0000")), "single weekly"),
            (Events(Range("0701T0800", "0701T0801")), "weekly"), (Events(Range("0701T0900", "0708T0800")), ""),
            (Events("<C:time-range end='20300108T000000Z'/>"), "weekly"),
            (Events($"<C:comp-filter name='VALARM'>{Range("0108T0000", "0108T2300")}</C:comp-filter>"), "single"),
            (Property("summary", "<C:text-match>LUNCH, w</C:text-match>"), "single"),
            (Property("SUMMARY", "<C:text-match collation='i;octet'>LUNCH</C:text-match>"), ""),
            (Property("SUMMARY", "<C:text-match negate-condition='yes'>lunch</C:text-match>"), "weekly"),
            (Property("SUMMARY", "<C:is-not-defined/>"), "floating"),
            (Property("DTSTART", "<C:param-filter name='TZID'><C:text-match>berlin</C:text-match></C:param-filter>"),
                "weekly"),
            (Property("DTEND", Range("0109T1300", "0109T1301")), "single"),
            (Property("SUMMARY", Range("0101T0000", "0102T0000")), "403 valid-filter"),
            (Events(Events("")), "403 valid-filter"), (Events(Range("0102T0000", "0101T0000")), "403 valid-filter"),
            (Property("UID", "<C:text-match collation='other'>a</C:text-match>"), "403 supported-collation"),
        ];

        foreach (var (filter, result) in cases)
        {
            var answer = await QueryAsync(filter);
            Assert.Equal((filter, result), (filter, answer.Status == 207 ? answer.Members : answer.Outcome));
        }

        var night = Events(Range("0201T0000", "0201T0200"));
        Assert.Equal("", (await QueryAsync(night)).Members);
        Assert.Equal("floating", (await QueryAsync(night, $"<C:timezone>{Tokyo}</C:timezone>")).Members);
        await ann.SetAsync(ann.Calendar, $"<C:calendar-timezone>{Tokyo}</C:calendar-timezone>");
        Assert.Equal("floating", (await QueryAsync(night)).Members);
    }

    [Fact]
    public async Task Calendar_data_is_returned_in_part_or_expanded_and_busy_times_are_listed()
    {
        using var ann = await WithEventsAsync();
        const string Spring = "start='20300325T000000Z' end='20300402T000000Z'";
        Task<DavAnswer> GetAsync(string name, string form) => ann.ReportAsync(
            ann.Calendar, "C:calendar-multiget",
            $"<prop><C:calendar-data>{form}</C:calendar-data></prop><href>{ann.Calendar}{name}</href>"
            + "<href>gone</href>");

        var part = await GetAsync(
            "single",
            "<C:comp name='VCALENDAR'><C:comp name='VEVENT'><C:prop name='UID'/><C:prop name='SUMMARY' novalue='yes'/>"
            + "</C:comp></C:comp>");
        var expanded = (await GetAsync("weekly", $"<C:expand {Spring}/>"))["calendar-data"];
        var limited = (await GetAsync("weekly", $"<C:limit-recurrence-set {Spring}/>"))["calendar-data"];
        var endless = await GetAsync("weekly", "<C:expand start='20300101T000000Z' end='99990101T000000Z'/>");
        var busy = await ann.ReportAsync(ann.Calendar, "C:free-busy-query", $"<C:time-range {Spring}/>");

        Assert.Equal("gone:404 single", part.Members);
        Assert.Equal(
            "BEGIN:VCALENDAR BEGIN:VEVENT UID:single SUMMARY: END:VEVENT END:VCALENDAR ",
            part["calendar-data"].ReplaceLineEndings(" "));
        Assert.Equal(["DTSTART:20300325T090000Z", "DTSTART:20300401T080000Z"], Lines(expanded, "DTSTART"));
        Assert.Empty(Lines(expanded, "RRULE").Concat(Lines(limited, "RECURRENCE-ID")));
        Assert.Single(Lines(limited, "RRULE"));
        Assert.Equal("403 max-instances", endless.Outcome);
        Assert.Equal(
            ["20300325T090000Z/20300325T100000Z", "20300401T080000Z/20300401T090000Z"],
            Lines(busy.Text, "FREEBUSY").Select(static line => line.Split(':')[1]));
    }

    [Fact]
    [Trait("Requirement", "EX07-RFC-2426")]
    public async Task An_address_book_query_matches_limits_and_selects()
    {
        using var ann = await node.NewUserAsync();
        await ann.PutAsync($"{ann.Book}a", Card("a", "FN:Émile Zola\nitem1.EMAIL;TYPE=home,pref:emile@example.org"));
        await ann.PutAsync($"{ann.Book}b", Card("b", $"FN:Anna Zola\nTEL:123\nNOTE:{new string('x', 200_000)}"));
        static string Text(string name, string text, string type = "contains") =>
            $"<A:prop-filter name='{name}'><A:text-match match-type='{type}'>{text}</A:text-match></A:prop-filter>";
        Task<DavAnswer> QueryAsync(string filter, string test = "anyof", string more = "", string data = "") =>
            ann.ReportAsync(
                ann.Book, "A:addressbook-query",
                $"<prop><A:address-data>{data}</A:address-data></prop><A:filter test='{test}'>{filter}</A:filter>"
                + more);

        Assert.Equal("a b", (await QueryAsync("")).Members);
        Assert.Equal("a", (await QueryAsync(Text("FN", "e\u0301MILE", "starts-with"))).Members);
        Assert.Equal(
            "a b", (await QueryAsync(Text("EMAIL", ".org", "ends-with") + Text("TEL", "123", "equals"))).Members);
        Assert.Equal("b", (await QueryAsync(Text("FN", "zola") + Text("TEL", "2"), "allof")).Members);
        Assert.Equal(
            "b", (await QueryAsync("<A:prop-filter name='EMAIL'><A:is-not-defined/></A:prop-filter>")).Members);
        var preferred = await QueryAsync(
            "<A:prop-filter name='EMAIL'><A:param-filter name='TYPE'><A:text-match match-type='equals'>PREF"
            + "</A:text-match></A:param-filter></A:prop-filter>",
            data: "<A:prop name='FN'/>");
        Assert.Equal("BEGIN:VCARD\r\nFN:Émile Zola\r\nEND:VCARD\r\n", preferred["address-data"]);
        Assert.Matches(
            "^[ab] default:507$",
            (await QueryAsync("", more: "<A:limit><A:nresults>1</A:nresults></A:limit>")).Members);
    }

    private static IEnumerable<string> Lines(string data, string name) =>
        data.Split("\r\n").Where(line => line.StartsWith(name, StringComparison.Ordinal));

    private async Task<DavClient> WithEventsAsync()
    {
        var ann = await node.NewUserAsync();
        await ann.PutAsync($"{ann.Calendar}weekly", Event(
            "weekly",
            "DTSTART;TZID=Europe/Berlin:20300107T100000\nDURATION:PT1H\nRRULE:FREQ=WEEKLY\nSUMMARY:Team\nEND:VEVENT\n"
            + "BEGIN:VEVENT\nUID:weekly\nDTSTAMP:20300101T000000Z\nRECURRENCE-ID:20300114T090000Z\n"
            + "DTSTART:20300115T090000Z\nSUMMARY:Moved"));
        await ann.PutAsync($"{ann.Calendar}single", Event(
            "single",
            "DTSTART:20300109T120000Z\nDURATION:PT1H\nSUMMARY:Lunch\\, with Bob\n"
            + "BEGIN:VALARM\nACTION:DISPLAY\nDESCRIPTION:Soon\nTRIGGER:-P1D\nEND:VALARM"));
        await ann.PutAsync($"{ann.Calendar}floating", Event("floating", "DTSTART:20300201T100000"));
        await ann.PutAsync($"{ann.Calendar}task", Event("task", "SUMMARY:Lunch", "VTODO"));
        return ann;
    }
}
