using MailCluster.Shared.Sharing;
using Xunit;
using static MailCluster.Frontend.Tests.Calendars.Dav.DavClient;

namespace MailCluster.Frontend.Tests.Calendars.Dav;

[Collection(nameof(DavNode))]
public sealed class DavInvitationTests(DavNode node)
{
    private const string Choice = "schedule-default-calendar-URL";

    [Fact]
    public async Task Invitations_go_into_the_chosen_calendar_until_it_is_deleted()
    {
        using var ann = await node.NewUserAsync();
        using var bob = await node.NewUserAsync();
        var (inbox, work) = ($"{bob.Home}inbox/", $"{bob.Home}work/");
        await bob.SendAsync("MKCALENDAR", work);
        await ann.SendAsync("MKCALENDAR", $"{ann.Home}work/");

        foreach (var wrong in new[] { $"{ann.Home}work/", inbox, bob.Book, $"{bob.Home}missing/" })
        {
            Assert.Equal("403", await ChooseAsync(wrong));
        }

        Assert.Equal("200", await ChooseAsync(work));
        await ann.PutAsync($"{ann.Calendar}m", Meeting(ann, bob, "Plan"));

        await WaitForAsync(bob, $"{work}m.ics", "SUMMARY:Plan");
        Assert.Equal(work, await ChosenAsync());
        await node.AdminAsync("PUT", $"users/{bob.Address}/collections/calendars/default/invitations");
        Assert.Equal(bob.Calendar, await ChosenAsync());
        await ChooseAsync(work);
        await bob.SendAsync("DELETE", work);
        Assert.Equal(bob.Calendar, await ChosenAsync());

        async Task<string> ChooseAsync(string href) =>
            (await bob.SetAsync(inbox, $"<C:{Choice}><href>{href}</href></C:{Choice}>")).StatusOf(Choice);
        async Task<string> ChosenAsync() => (await bob.FindAsync(inbox, $"<C:{Choice}/>"))[Choice];
    }

    [Fact]
    public async Task A_writer_cancels_with_the_owners_right_to_a_group_and_needs_the_owners_switch()
    {
        using var ann = await node.NewUserAsync();
        using var bob = await node.NewUserAsync();
        using var cat = await node.NewUserAsync();
        var (address, members) = ("directors@example.org", new[] { ann.Address, cat.Address });
        await node.AdminAsync(
            "POST", "tenants/ours/groups", new { name = "Directors", members, address, writers = "members" });
        var shared = await node.ShareAsync(ann.Calendar, bob, AccessRights.Writer);
        await ann.PutAsync(
            $"{ann.Calendar}m.ics", Meeting(ann, cat, "Plan").Replace(cat.Address, address, StringComparison.Ordinal));
        await WaitForAsync(cat, $"{cat.Calendar}m.ics", "SUMMARY:Plan");

        Assert.Equal(204, (await bob.SendAsync("DELETE", $"{shared}m.ics")).Status);

        await WaitForAsync(cat, $"{cat.Calendar}m.ics", "STATUS:CANCELLED");
        await node.AdminAsync("PATCH", $"users/{ann.Address}/switches", new { off = (string[])["dav"] });
        Assert.Equal(403, (await bob.SendAsync("PUT", $"{shared}n.ics", Event("n"))).Status);
        Assert.Empty(await bob.SharesAsync());
    }

    [Fact]
    public async Task A_full_name_is_text_in_the_principal_and_in_an_invitation()
    {
        const string name = "A; \"<b>\"";
        using var ann = await node.NewUserAsync();
        using var bob = await node.NewUserAsync();
        await node.AdminAsync("PUT", $"users/{ann.Address}/name", new { name });

        await ann.PutAsync($"{ann.Calendar}m.ics", Meeting(ann, bob, "Plan"));

        await WaitForAsync(bob, $"{bob.Calendar}m.ics", "CN=\"A; ^'<b>^'\"");
        Assert.Equal(name, (await bob.FindAsync(ann.Principal, "<displayname/>"))["displayname"]);
        var found = await bob.ReportAsync(
            "/dav/principals/", "principal-property-search",
            "<property-search><prop><displayname/></prop><match>a;</match></property-search>"
            + "<prop><displayname/></prop>", "0");
        Assert.Equal(name, found["displayname"]);
    }

    [Fact]
    public async Task A_meeting_moves_by_put_and_delete_without_mail_and_gets_updates_meanwhile()
    {
        using var ann = await node.NewUserAsync();
        using var bob = await node.NewUserAsync();
        await ann.PutAsync($"{ann.Calendar}m.ics", Meeting(ann, bob, "Plan"));
        await CopyAsync(bob, await WaitForAsync(bob, $"{bob.Calendar}m.ics", "SUMMARY:Plan"));
        await CopyAsync(ann, Meeting(ann, bob, "Plan"));
        await ann.SendAsync("DELETE", $"{ann.Calendar}m.ics");

        await ann.PutAsync($"{ann.Home}work/m.ics", Meeting(ann, bob, "Budget"));

        await WaitForAsync(bob, $"{bob.Calendar}m.ics", "SUMMARY:Budget");
        await bob.SendAsync("DELETE", $"{bob.Calendar}m.ics");
        var moved = await WaitForAsync(bob, $"{bob.Home}work/m.ics", "SUMMARY:Budget");
        await bob.PutAsync(
            $"{bob.Home}work/m.ics", moved.Replace("ATTENDEE", "ATTENDEE;PARTSTAT=ACCEPTED", StringComparison.Ordinal));
        await WaitForAsync(ann, $"{ann.Home}work/m.ics", "PARTSTAT=ACCEPTED");
        Assert.Equal((1, 2), (await MessagesAsync(ann), await MessagesAsync(bob)));

        static async Task CopyAsync(DavClient user, string data)
        {
            await user.SendAsync("MKCALENDAR", $"{user.Home}work/");
            await user.PutAsync($"{user.Home}work/m.ics", data, "If-None-Match: *");
        }

        static async Task<int> MessagesAsync(DavClient user) =>
            (await user.FindAsync($"{user.Home}inbox/", "", "1")).All("response").Count() - 1;
    }

    private static string Meeting(DavClient organizer, DavClient attendee, string title) => Event(
        "m",
        $"DTSTART:20600301T100000Z\nSUMMARY:{title}\nORGANIZER:mailto:{organizer.Address}\n"
        + $"ATTENDEE:mailto:{attendee.Address}");

    private static async Task<string> WaitForAsync(DavClient user, string path, string text)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        var data = "";
        for (var attempt = 0; attempt < 1200 && !data.Contains(text, StringComparison.Ordinal); attempt++)
        {
            await timer.WaitForNextTickAsync(TestContext.Current.CancellationToken);
            data = (await user.SendAsync("GET", path)).Text.Replace("\r\n ", "", StringComparison.Ordinal);
        }

        Assert.Contains(text, data, StringComparison.Ordinal);
        return data;
    }
}
