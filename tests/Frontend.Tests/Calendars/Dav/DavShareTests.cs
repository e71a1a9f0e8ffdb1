using MailCluster.Shared.Sharing;
using Xunit;
using static MailCluster.Frontend.Tests.Calendars.Dav.DavClient;

namespace MailCluster.Frontend.Tests.Calendars.Dav;

/// <summary>Ann shares, and Bob reads or writes. The class has its own node, because of grants to anyone.</summary>
public sealed class DavShareTests(DavNode node) : IClassFixture<DavNode>
{
    private const string Denied = "403 need-privileges";
    private const string Times = "DTSTART:20300107T100000Z\nDURATION:PT1H";
    private const string Alarm = "BEGIN:VALARM\nACTION:DISPLAY\nDESCRIPTION:Ring\nTRIGGER:-PT5M\nEND:VALARM";
    private const string Range = "start='20300101T000000Z' end='20300201T000000Z'";
    private const string Color = "<calendar-color xmlns='http://apple.com/ns/ical/'";
    private const string Reading = "read read-free-busy read-acl read-current-user-privilege-set";

    [Fact]
    public async Task A_share_keeps_its_url_when_it_is_renamed_and_ends_when_it_is_deleted()
    {
        using var ann = await node.NewUserAsync();
        using var bob = await node.NewUserAsync();
        var (work, job) = ($"{ann.Home}work/", $"{ann.Home}job/");
        await ann.SendAsync("MKCALENDAR", work);
        await ann.PutAsync($"{work}a.ics", Event("a"));
        var tags = new List<string> { await HomeTagAsync() };
        var shared = await node.ShareAsync(work, bob, AccessRights.Reader);
        tags.Add(await HomeTagAsync());

        Assert.Equal("201", await ann.TransferAsync("MOVE", work, job));
        await ann.SendAsync("MKCALENDAR", work);

        Assert.Equal([shared], await bob.SharesAsync());
        Assert.Equal(Event("a"), await bob.GetAsync($"{shared}a.ics"));
        Assert.Equal(Denied, await bob.GetAsync($"{job}a.ics"));
        Assert.Equal(ann.Principal, (await bob.FindAsync(shared, "<owner/>"))["owner"]);
        await ann.SendAsync("DELETE", job);
        await ann.SendAsync("MKCALENDAR", job);
        Assert.Empty(await bob.SharesAsync());
        Assert.Equal([tags[0], tags[1]], tags.Append(await HomeTagAsync()).Distinct());

        async Task<string> HomeTagAsync() => (await bob.FindAsync(bob.Home, "<S:getctag/>"))["getctag"];
    }

    [Fact]
    public async Task Without_the_right_every_request_gets_the_answer_for_a_missing_collection()
    {
        using var ann = await node.NewUserAsync();
        using var bob = await node.NewUserAsync();
        using var stranger = await node.NewUserAsync(domain: "example.net");
        await ann.PutAsync($"{ann.Calendar}a.ics", Event("a"));
        var name = (await node.ShareAsync(ann.Calendar, bob, AccessRights.Writer)).Split('/')[^2];
        await node.GrantAsync(ann.Calendar, bob.Address, AccessRights.Writer & ~AccessRights.Lookup);

        foreach (var user in new[] { bob, stranger })
        {
            await user.PutAsync($"{user.Calendar}own.ics", Event("own"));
            await user.SendAsync("MKCALENDAR", $"{user.Home}own/");
            var answers = await TryAllAsync(user, $"{user.Home}{name}/");
            Assert.Equal(await TryAllAsync(user, $"{user.Home}shared~999999~1/"), answers);
            Assert.DoesNotContain(answers, static answer => answer.StartsWith("20", StringComparison.Ordinal));
            Assert.Empty(await user.SharesAsync());
        }

        Assert.Equal("a.ics default", (await ann.FindAsync(ann.Calendar, "", "1")).Members);

        static async Task<string[]> TryAllAsync(DavClient user, string path) =>
        [
            .. new[]
            {
                await user.SendAsync("GET", $"{path}a.ics"), await user.SendAsync("PUT", $"{path}a.ics", Event("a")),
                await user.SendAsync("DELETE", $"{path}a.ics"), await user.SendAsync("DELETE", path),
                await user.FindAsync(path, "", "1"), await user.SetAsync(path, "<displayname>x</displayname>"),
                await user.SyncAsync(path), await user.SendAsync("MKCALENDAR", path),
                await user.ReportAsync(path, "C:free-busy-query", $"<C:time-range {Range}/>"),
                await user.SendAsync("COPY", $"{path}a.ics", "", $"Destination: {user.Calendar}a.ics"),
                await user.SendAsync("MOVE", $"{user.Calendar}own.ics", "", $"Destination: {path}a.ics"),
                await user.SendAsync("MOVE", $"{user.Home}own/", "", $"Destination: {path}", "Overwrite: F"),
            }.Select(static answer => $"{answer.Status} {answer.Text}"),
            (await user.ReportAsync(user.Home, "C:calendar-multiget", $"<href>{path}a.ics</href>")).Members,
        ];
    }

    [Fact]
    public async Task A_reader_changes_only_the_own_name_color_and_order()
    {
        using var ann = await node.NewUserAsync();
        using var bob = await node.NewUserAsync();
        const string Asked = $"<displayname/>{Color}/><X:order/>";
        await ann.PutAsync($"{ann.Calendar}a.ics", Event("a"));
        await ann.SetAsync(ann.Calendar, $"{Color}>#111111</calendar-color><X:order>1</X:order>");
        await bob.SendAsync("MKCALENDAR", $"{bob.Home}own/");
        var shared = await node.ShareAsync(ann.Calendar, bob, AccessRights.Reader);
        Assert.Equal($"Calendar ({ann.Address})|#111111|", await ValuesAsync(bob, shared));

        await bob.SetAsync(
            shared, $"<displayname>Boss</displayname>{Color}>#222222</calendar-color><X:order>7</X:order>");

        Assert.Equal("Boss|#222222|7", await ValuesAsync(bob, shared));
        Assert.Equal("Calendar|#111111|1", await ValuesAsync(ann, ann.Calendar));
        Assert.Equal(507, (await bob.SetAsync(shared, $"<X:big>{new string('x', 20_000)}</X:big>")).Status);
        Assert.Equal("403", (await bob.SetAsync($"{shared}a.ics", "<X:note>x</X:note>")).StatusOf("note"));
        Assert.Equal(Reading, await bob.PrivilegesAsync(shared));
        Assert.Equal(Denied, (await bob.SendAsync("PUT", $"{shared}b.ics", Event("b"))).Outcome);
        Assert.Equal(Denied, (await bob.SendAsync("DELETE", $"{shared}a.ics")).Outcome);
        Assert.Equal(Denied, await bob.TransferAsync("MOVE", $"{shared}a.ics", $"{bob.Calendar}a.ics"));
        Assert.Equal(Denied, await bob.TransferAsync("MOVE", shared, $"{bob.Home}mine/"));
        Assert.Equal("403", await bob.TransferAsync("MOVE", $"{bob.Home}own/", shared));
        Assert.Equal("404", await bob.GetAsync($"{bob.Calendar}a.ics"));
        Assert.Equal("a.ics default", (await ann.FindAsync(ann.Calendar, "", "1")).Members);

        static async Task<string> ValuesAsync(DavClient user, string path) =>
            await user.FindAsync(path, Asked) is var found
                ? $"{found["displayname"]}|{found["calendar-color"]}|{found["order"]}" : "";
    }

    [Theory]
    [InlineData((int)AccessRights.Lookup, "PUBLIC")]
    [InlineData((int)AccessRights.Reader, "CONFIDENTIAL")]
    [InlineData((int)AccessRights.Writer, "PRIVATE")]
    [InlineData((int)AccessRights.Writer, "x-unknown")]
    public async Task Hidden_details_appear_in_no_answer_and_match_no_search(int rights, string kind)
    {
        using var ann = await node.NewUserAsync();
        using var bob = await node.NewUserAsync();
        var data = Event("a", $"{Times}\nRRULE:FREQ=DAILY;COUNT=2\nCLASS:{kind}\nSUMMARY:secret\nX-A:secret\n{Alarm}")
            .Replace("PRODID", "X-WR-CALNAME:secret\r\nPRODID", StringComparison.Ordinal);
        await ann.PutAsync($"{ann.Calendar}a.ics", data);
        await ann.SetAsync($"{ann.Calendar}a.ics", "<X:note>secret</X:note>");
        var shared = await node.ShareAsync(ann.Calendar, bob, (AccessRights)rights);
        const string Data = "<prop><C:calendar-data/><X:note/></prop>";

        Assert.Equal("201", await bob.TransferAsync("COPY", $"{shared}a.ics", $"{bob.Calendar}copy.ics"));
        var seen = await bob.GetAsync($"{shared}a.ics");
        string[] answers =
        [
            seen, await bob.GetAsync($"{bob.Calendar}copy.ics"), (await bob.SyncAsync(shared, "", Data)).Text,
            (await bob.FindAsync(shared, "<C:calendar-data/><X:note/>", "1")).Text,
            (await bob.ReportAsync(shared, "C:calendar-multiget", $"{Data}<href>{shared}a.ics</href>")).Text,
            (await QueryAsync(bob, shared, "", $"<prop><C:calendar-data><C:expand {Range}/></C:calendar-data></prop>"))
                .Text,
        ];

        Assert.All(answers, static answer => Assert.Matches("DTSTART:20300107T100000Z", answer));
        Assert.All(answers, static answer => Assert.DoesNotMatch("secret|VALARM", answer));
        var sizes = await bob.FindAsync(shared, "<getcontentlength/>", "1");
        Assert.Equal(seen.Length, (int)sizes.All("getcontentlength").Last());
        foreach (var filter in new[]
        {
            "<C:prop-filter name='SUMMARY'><C:text-match>secret</C:text-match></C:prop-filter>",
            "<C:prop-filter name='X-A'/>", "<C:comp-filter name='VALARM'/>",
        })
        {
            Assert.Equal("a.ics", (await QueryAsync(ann, ann.Calendar, filter)).Members);
            Assert.Equal("", (await QueryAsync(bob, shared, filter)).Members);
            Assert.Equal("", (await QueryAsync(bob, bob.Home, filter)).Members);
        }

        Assert.Equal(Reading, await bob.PrivilegesAsync($"{shared}a.ics"));
        Assert.Equal(Denied, (await bob.SendAsync("PUT", $"{shared}a.ics", Event("a"))).Outcome);
        Assert.Equal(Denied, (await bob.SendAsync("DELETE", $"{shared}a.ics")).Outcome);
        Assert.Equal(Denied, await bob.TransferAsync("MOVE", $"{shared}a.ics", $"{shared}b.ics"));
        Assert.Equal(Denied, await bob.TransferAsync("MOVE", $"{bob.Calendar}copy.ics", $"{shared}a.ics"));
        Assert.Equal(data, await ann.GetAsync($"{ann.Calendar}a.ics"));
    }

    [Fact]
    public async Task A_change_of_level_invalidates_the_token_and_the_etags()
    {
        using var ann = await node.NewUserAsync();
        using var bob = await node.NewUserAsync();
        await ann.PutAsync($"{ann.Calendar}a.ics", Event("a", $"{Times}\nSUMMARY:Plan"));
        await ann.PutAsync($"{ann.Calendar}task.ics", Event("task", "SUMMARY:Plan", "VTODO"));
        var shared = await node.ShareAsync(ann.Calendar, bob, AccessRights.Reader);
        var read = await bob.SyncAsync(shared);
        var tag = (await bob.SendAsync("GET", $"{shared}a.ics")).Headers["ETag"];

        await node.GrantAsync(ann.Calendar, bob.Address, AccessRights.Lookup);

        Assert.Equal("403 valid-sync-token", (await bob.SyncAsync(shared, read["sync-token"])).Outcome);
        var busy = await bob.SyncAsync(shared);
        Assert.Equal(("a.ics task.ics", "a.ics"), (read.Members, busy.Members));
        Assert.Equal(200, (await bob.SendAsync("GET", $"{shared}a.ics", "", $"If-None-Match: {tag}")).Status);
        Assert.Equal("404", await bob.GetAsync($"{shared}task.ics"));
        Assert.Equal(busy["sync-token"], (await bob.FindAsync(shared, "<sync-token/>"))["sync-token"]);
        await ann.PutAsync($"{ann.Calendar}a.ics", Event("a", $"{Times}\nTRANSP:TRANSPARENT"));
        Assert.Equal("a.ics:404", (await bob.SyncAsync(shared, busy["sync-token"])).Members);
        await node.GrantAsync(ann.Calendar, bob.Address, AccessRights.Writer);
        Assert.Equal("403 valid-sync-token", (await bob.SyncAsync(shared, busy["sync-token"])).Outcome);
        Assert.Equal("403 valid-sync-token", (await bob.SyncAsync(shared, "data:,-write")).Outcome);
        Assert.Equal($"{Reading} write write-properties write-content bind unbind", await bob.PrivilegesAsync(shared));
    }

    [Fact]
    public async Task A_writers_edit_keeps_the_owners_alarms_and_cannot_make_an_event_private()
    {
        using var ann = await node.NewUserAsync();
        using var bob = await node.NewUserAsync();
        const string Series = $"{Times}\nRRULE:FREQ=DAILY";
        await ann.PutAsync($"{ann.Calendar}a.ics", Event("a", $"{Series}\nX-MOZ-LASTACK:20300101T000000Z\n{Alarm}"));
        var shared = await node.ShareAsync(ann.Calendar, bob, AccessRights.Writer);
        var seen = await bob.SendAsync("GET", $"{shared}a.ics");
        Assert.Equal(Event("a", Series), seen.Text);

        var written = await bob.PutAsync(
            $"{shared}a.ics",
            Event(
                "a",
                $"{Series}\nSUMMARY:New\n{Alarm.Replace("Ring", "Other", StringComparison.Ordinal)}\nEND:VEVENT\n"
                + $"BEGIN:VEVENT\nUID:a\nDTSTAMP:20300101T000000Z\nRECURRENCE-ID:20300107T100000Z\n{Times}"),
            $"If-Match: {seen.Headers["ETag"]}");

        Assert.DoesNotContain("ETag", written.Headers.Keys);
        var stored = await ann.GetAsync($"{ann.Calendar}a.ics");
        Assert.Matches("(?s)SUMMARY:New.*X-MOZ-LASTACK.*Ring.*RECURRENCE-ID.*Ring", stored);
        Assert.DoesNotContain("Other", stored, StringComparison.Ordinal);
        Assert.Equal(
            412, (await bob.SendAsync("PUT", $"{shared}a.ics", seen.Text, $"If-Match: {seen.Headers["ETag"]}")).Status);
        Assert.Equal(
            Denied, (await bob.SendAsync("PUT", $"{shared}a.ics", Event("a", $"{Times}\nCLASS:PRIVATE"))).Outcome);
        Assert.Equal("201", await bob.TransferAsync("MOVE", $"{shared}a.ics", $"{shared}b.ics"));
        Assert.Equal(stored, await ann.GetAsync($"{ann.Calendar}b.ics"));
    }

    [Fact]
    public async Task Cards_move_between_an_own_and_a_shared_address_book()
    {
        using var ann = await node.NewUserAsync();
        using var bob = await node.NewUserAsync();
        await node.GrantAsync(ann.Book, bob.Address, AccessRights.Lookup);
        Assert.Empty(await bob.SharesAsync(isContacts: true));
        var shared = await node.ShareAsync(ann.Book, bob, AccessRights.Writer);
        await bob.PutAsync($"{bob.Book}c.vcf", Card("c"));

        Assert.Equal("201", await bob.TransferAsync("MOVE", $"{bob.Book}c.vcf", $"{shared}c.vcf"));
        Assert.Equal((Card("c"), "404"), await CardsAsync());
        Assert.Equal("201", await bob.TransferAsync("MOVE", $"{shared}c.vcf", $"{bob.Book}c.vcf"));
        Assert.Equal(("404", Card("c")), await CardsAsync());
        Assert.Empty(await bob.SharesAsync());
        Assert.Equal("404", await bob.GetAsync($"{bob.Home}{shared.Split('/')[^2]}/"));

        async Task<(string, string)> CardsAsync() =>
            (await ann.GetAsync($"{ann.Book}c.vcf"), await bob.GetAsync($"{bob.Book}c.vcf"));
    }

    [Fact]
    public async Task A_readers_delete_ends_an_own_grant_and_only_hides_a_common_one()
    {
        using var ann = await node.NewUserAsync(domain: "example.net");
        using var bob = await node.NewUserAsync(domain: "example.net");
        using var eve = await node.NewUserAsync(domain: "example.net");
        var work = $"{ann.Home}work/";
        await ann.SendAsync("MKCALENDAR", work);
        await ann.PutAsync($"{work}a.ics", Event("a"));
        var shared = await node.ShareAsync(work, bob, AccessRights.Writer);
        await node.GrantAsync(work, Grantee.Anyone, AccessRights.Reader);

        Assert.Equal(204, (await bob.SendAsync("DELETE", shared)).Status);

        Assert.Empty(await bob.SharesAsync());
        Assert.Equal(Event("a"), await eve.GetAsync($"{Assert.Single(await eve.SharesAsync())}a.ics"));
        await node.AdminAsync("DELETE", $"users/{bob.Address}/hidden-collections");
        Assert.Equal(Reading, await bob.PrivilegesAsync(shared));
        await bob.SendAsync("DELETE", shared);
        Assert.Equal(shared, await node.ShareAsync(work, bob, AccessRights.Reader));
        await node.GrantAsync(work, Grantee.Anyone, AccessRights.None);
    }

    [Fact]
    public async Task A_shared_calendar_counts_only_in_its_owners_busy_times()
    {
        using var ann = await node.NewUserAsync();
        using var bob = await node.NewUserAsync();
        await ann.PutAsync($"{ann.Calendar}a.ics", Event("a", Times));
        var shared = await node.ShareAsync(ann.Calendar, bob, AccessRights.Lookup);

        Assert.Contains("20300107T100000Z/20300107T110000Z", await BusyAsync(shared), StringComparison.Ordinal);
        Assert.DoesNotContain("FBTYPE", await BusyAsync(bob.Home), StringComparison.Ordinal);
        Assert.Equal(
            "transparent",
            (await bob.FindAsync(shared, "<C:schedule-calendar-transp/>")).NamesIn("schedule-calendar-transp"));

        async Task<string> BusyAsync(string path) =>
            (await bob.ReportAsync(path, "C:free-busy-query", $"<C:time-range {Range}/>")).Text;
    }

    [Fact]
    public async Task A_full_owner_and_a_suspended_owner_are_named_in_the_refusal()
    {
        using var ann = await node.NewUserAsync();
        using var bob = await node.NewUserAsync();
        var shared = await node.ShareAsync(ann.Calendar, bob, AccessRights.Writer);
        await node.AdminAsync("PATCH", $"quotas/mailboxes/{ann.Address}", new { storage = "1M" });
        var large = Event("a", $"{Times}\nDESCRIPTION:{new string('x', 2 << 20)}");

        var full = await bob.SendAsync("PUT", $"{shared}a.ics", large);

        Assert.Equal("507 quota-not-exceeded", full.Outcome);
        Assert.Contains("The owner's mailbox is full", full.Text, StringComparison.Ordinal);
        Assert.Equal($"{1 << 20}", (await bob.FindAsync(shared, "<quota-available-bytes/>"))["quota-available-bytes"]);
        await node.AdminAsync("PUT", $"users/{ann.Address}/suspension", new { suspended = true });
        var refused = await bob.SyncAsync(shared);
        Assert.Equal(403, refused.Status);
        Assert.Contains($"{ann.Address} is suspended", refused.Text, StringComparison.Ordinal);
        Assert.Empty(await bob.SharesAsync());
        await node.AdminAsync("PUT", $"users/{ann.Address}/suspension", new { suspended = false });
        Assert.Equal([shared], await bob.SharesAsync());
    }

    [Fact]
    public async Task A_writer_cannot_copy_a_meeting_of_a_calendar_that_is_not_shared()
    {
        using var ann = await node.NewUserAsync();
        using var bob = await node.NewUserAsync();
        await ann.SendAsync("MKCALENDAR", $"{ann.Home}secret/");
        await ann.PutAsync($"{ann.Home}secret/m.ics", Meeting("m", ann));
        await bob.PutAsync($"{bob.Calendar}own.ics", Meeting("own", bob));
        var shared = await node.ShareAsync(ann.Calendar, bob, AccessRights.Writer);

        foreach (var data in new[] { Meeting("m", ann), Event("m"), Meeting("own", bob) })
        {
            var answer = await bob.SendAsync("PUT", $"{shared}m.ics", data);
            Assert.Equal("403 unique-scheduling-object-resource", answer.Outcome);
            Assert.DoesNotContain("secret", answer.Text, StringComparison.Ordinal);
        }

        // Thunderbird moves a meeting by storing it in the other calendar first.
        var other = await node.ShareAsync($"{ann.Home}secret/", bob, AccessRights.Writer);
        await bob.PutAsync($"{shared}m.ics", Meeting("m", ann));
        Assert.Equal(204, (await bob.SendAsync("DELETE", $"{other}m.ics")).Status);

        static string Meeting(string uid, DavClient organizer) =>
            Event(uid, $"{Times}\nORGANIZER:mailto:{organizer.Address}\nATTENDEE:mailto:nobody@example.org");
    }

    [Theory]
    [InlineData("shared~1~2")]
    [InlineData("tenant~directory")]
    public async Task An_own_collection_cannot_take_a_reserved_name(string name)
    {
        using var ann = await node.NewUserAsync();

        var answer = await ann.SendAsync("MKCALENDAR", $"{ann.Home}{name}/");

        Assert.Equal((403, true), (answer.Status, answer.Text.Contains("reserved", StringComparison.Ordinal)));
        Assert.Equal(201, (await ann.SendAsync("MKCALENDAR", $"{ann.Home}{name}~x/")).Status);
    }

    private static Task<DavAnswer> QueryAsync(DavClient user, string path, string filter, string asked = "<prop/>") =>
        user.ReportAsync(
            path, "C:calendar-query",
            $"{asked}<C:filter><C:comp-filter name='VCALENDAR'><C:comp-filter name='VEVENT'>{filter}"
            + "</C:comp-filter></C:comp-filter></C:filter>", "infinity");
}
