using System.Text;
using MailCluster.Admin.Accounts.AutoReplies;
using MailCluster.Admin.Calendars.Collections;
using MailCluster.Admin.Filters.Quarantine;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Calendars.Dav;
using MailCluster.Frontend.Tests.Support;
using MailKit;
using MailKit.Net.Imap;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace MailCluster.Frontend.Tests.Sharing;

/// <summary>Ann may write and send in the shared mailbox, through a group. Bob may only read.</summary>
[Collection(nameof(SqliteFeedbackNode))]
public sealed class TeamMailboxTests(SqliteFeedbackNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Folders_under_other_users_teach_by_their_roles_which_list_does_not_show()
    {
        var (d, info) = await AddTeamAsync();
        await node.AppendAsync($"{info}*ann@{d}", "Deleted Items", []);
        await node.AppendAsync($"{info}*ann@{d}", "INBOX", ["first", "second", "third"]);
        using var ann = await node.LogInAsync($"ann@{d}");
        var junk = await FolderAsync(ann, info, "Junk");
        Assert.False(junk.Attributes.HasFlag(FolderAttributes.Junk));
        await junk.RenameAsync(junk.ParentFolder!, "Unwanted", Cancelled);

        Assert.Empty(await MoveAsync("INBOX", "Trash"));
        Assert.Empty(await MoveAsync("INBOX", "Deleted Items"));
        Assert.Equal(["1"], await MoveAsync("INBOX", "Unwanted"));
        Assert.Equal(["2"], await MoveAsync("Unwanted", "INBOX"));
        await node.OkAsync($"junk learning {d} off");

        async Task<string[]> MoveAsync(string from, string to)
        {
            var folder = await FolderAsync(ann, info, from);
            await folder.OpenAsync(FolderAccess.ReadWrite, Cancelled);
            await folder.MoveToAsync([0], await FolderAsync(ann, info, to), Cancelled);
            return await node.SqlAsync(
                "SELECT CAST(kind AS text) FROM junk_lesson WHERE mailbox = $1",
                (await node.CallerAsync(info)).Account!.Value.Value);
        }
    }

    [Fact]
    public async Task The_trash_of_a_full_mailbox_takes_copies_of_only_its_own_messages()
    {
        var (d, info) = await AddTeamAsync();
        await node.AppendAsync($"{info}*ann@{d}", "INBOX", [new('x', 700)]);
        await node.AppendAsync($"ann@{d}", "INBOX", [new('y', 700)]);
        await node.OkAsync($"quota set {info} --storage 1000");
        using var ann = await node.LogInAsync($"ann@{d}");
        var (inbox, trash) = (await FolderAsync(ann, info, "INBOX"), await FolderAsync(ann, info, "Trash"));

        await ann.Inbox.OpenAsync(FolderAccess.ReadWrite, Cancelled);
        await Assert.ThrowsAsync<ImapCommandException>(() => ann.Inbox.CopyToAsync([0], trash, Cancelled));
        await inbox.OpenAsync(FolderAccess.ReadWrite, Cancelled);
        await inbox.CopyToAsync([0], trash, Cancelled);
    }

    [Fact]
    public async Task Only_a_member_who_may_write_sees_and_deletes_a_private_invitation()
    {
        var ((d, info), far) = (await AddTeamAsync(), node.AddSendingDomain());
        await node.OkAsync($"share add {info} bob@{d} --calendar default --level write");
        using var ann = node.DavOf($"ann@{d}");
        using var bob = node.DavOf($"bob@{d}");
        var calendar = Assert.Single(await ann.SharesAsync());
        const string Lines = "DTSTART:20400107T100000Z\nSUMMARY:Offer\nCLASS:PRIVATE";
        await node.SendAsync(
            $"kim@{far}", info,
            $"From: kim@{far}\nContent-Type: text/calendar; method=REQUEST\n\n"
            + DavClient.Event("offer", $"{Lines}\nORGANIZER:mailto:kim@{far}\nATTENDEE:mailto:{info}")
                .Replace("PRODID", "METHOD:REQUEST\r\nPRODID", StringComparison.Ordinal));
        await Until.TrueAsync(async () => (await ann.SyncAsync(calendar)).Members.Length > 0);
        var (whole, masked) =
            (await ann.SyncAsync(calendar), await bob.SyncAsync(Assert.Single(await bob.SharesAsync())));

        Assert.Contains("SUMMARY:Offer", await ann.GetAsync(whole["href"]), StringComparison.Ordinal);
        Assert.Contains("SUMMARY:Private", await bob.GetAsync(masked["href"]), StringComparison.Ordinal);
        Assert.NotEqual(whole["getetag"], masked["getetag"]);
        Assert.NotEqual(whole["sync-token"], masked["sync-token"]);
        Assert.Equal(403, (await bob.SendAsync("DELETE", masked["href"])).Status);
        Assert.Equal(204, (await ann.SendAsync("DELETE", whole["href"], "", "Schedule-Reply: F")).Status);
        var own = await ann.PutAsync($"{calendar}a.ics", DavClient.Event("a", Lines));
        await ann.PutAsync($"{calendar}a.ics", DavClient.Event("a"), $"If-Match: {own.Headers["ETag"]}");
    }

    [Fact]
    public async Task A_persons_private_events_stay_hidden_after_a_conversion_and_the_teams_do_not()
    {
        const string Private = "DTSTART:20400107T100000Z\nCLASS:PRIVATE\nSUMMARY:";
        var d = await node.AddTenantAsync();
        var far = node.AddSendingDomain();
        using var ann = node.DavOf($"ann@{d}");
        using var bob = node.DavOf($"bob@{d}");
        await bob.PutAsync($"/dav/calendars/bob@{d}/default/own.ics", DavClient.Event("own", Private + "Doctor"));
        await InviteAsync("lawyer", "Lawyer");
        await node.OkAsync($"shared-mailbox convert bob@{d}");
        await node.OkAsync($"shared-mailbox add-member bob@{d} ann@{d} --rights write");
        var calendar = Assert.Single(await ann.SharesAsync());

        await InviteAsync("lawyer", "Court\nSEQUENCE:1");
        await InviteAsync("offer", "Offer");
        await ann.PutAsync($"{calendar}team.ics", DavClient.Event("team", Private + "Party"));

        Assert.Contains("SUMMARY:Private", await ann.GetAsync($"{calendar}own.ics"), StringComparison.Ordinal);
        Assert.Equal(403, (await ann.SendAsync("DELETE", $"{calendar}own.ics")).Status);
        Assert.Contains("SUMMARY:Party", await ann.GetAsync($"{calendar}team.ics"), StringComparison.Ordinal);
        var ofMember = await ExportAsync(await node.CallerAsync($"ann@{d}"));
        Assert.Matches("(?s)Offer.*Party", ofMember);
        Assert.DoesNotMatch("Doctor|Court", ofMember);

        async Task InviteAsync(string uid, string summary)
        {
            var lines = $"{Private}{summary}\nORGANIZER:mailto:kim@{far}\nATTENDEE:mailto:bob@{d}";
            await node.SendAsync(
                $"kim@{far}", $"bob@{d}",
                $"From: kim@{far}\nContent-Type: text/calendar; method=REQUEST\n\n"
                + DavClient.Event(uid, lines).Replace("PRODID", "METHOD:REQUEST\r\nPRODID", StringComparison.Ordinal));
            await Until.TrueAsync(
                async () => (await ExportAsync(Caller.Host)).Contains(summary[..5], StringComparison.Ordinal));
        }

        async Task<string> ExportAsync(Caller caller)
        {
            using var body = new MemoryStream();
            var download = await node.Service<CollectionTransfers>()
                .ExportAsync(caller, $"bob@{d}", CollectionKinds.Calendars, "default", Cancelled);
            await download.Value!.ExecuteAsync(new DefaultHttpContext { Response = { Body = body } });
            return Encoding.UTF8.GetString(body.ToArray());
        }
    }

    [Fact]
    public async Task A_member_follows_the_digest_and_releases_the_teams_junk()
    {
        var ((d, info), far) = (await AddTeamAsync(), node.AddSendingDomain());
        var (ann, bob) = (await node.CallerAsync($"ann@{d}"), await node.CallerAsync($"bob@{d}"));
        var quarantine = node.Service<QuarantineOperations>();
        node.Dns.AddText($"_dmarc.{far}", "v=DMARC1; p=quarantine");
        await node.OkAsync($"quarantine set {d} --on");
        await node.SendAsync("a@forger.test", info, $"From: x@{far}\nSubject: Order\n\ntext");
        await node.OkAsync($"quarantine set {d} --digest on");
        await Until.TrueAsync(async () => await node.ReadAsync($"{info}*ann@{d}", "INBOX") is [_]);

        Assert.Contains(
            $"/user/quarantine?address=info%40{d}", (await node.ReadAsync($"{info}*ann@{d}", "INBOX"))[0].TextBody,
            StringComparison.Ordinal);
        var id = Assert.Single((await quarantine.SearchOfUserAsync(ann, info, "", default, Cancelled)).Value!.Items).Id;
        Assert.Equal(RefusalKind.Forbidden, (await quarantine.ReleaseOfUserAsync(bob, info, id, Cancelled))?.Kind);
        Assert.Null(await quarantine.ReleaseOfUserAsync(ann, info, id, Cancelled));
        await node.OkAsync($"junk learning {d} off");
    }

    [Fact]
    public async Task The_reply_needs_the_rights_to_write_and_send_and_the_switches_of_both()
    {
        var (d, info) = await AddTeamAsync();
        var (ann, bob) = (await node.CallerAsync($"ann@{d}"), await node.CallerAsync($"bob@{d}"));
        var replies = node.Service<ReplyOperations>();
        await node.OkAsync($"shared-mailbox add-member {info} bob@{d} --rights write");

        Assert.Equal(RefusalKind.Forbidden, await SetAsync(bob));
        Assert.Equal(RefusalKind.NotFound, await SetAsync(await node.CallerAsync($"postmaster@{d}")));
        foreach (var account in (string[])[info, ann.Name])
        {
            Assert.Null(await SetAsync(ann));
            await node.OkAsync($"user switches {account} --sending off");
            Assert.Equal(RefusalKind.Forbidden, await SetAsync(ann));
            Assert.Null(await replies.SwitchAsync(ann, info, isOn: false, Cancelled));
            await node.OkAsync($"user switches {account} --sending on");
        }

        Assert.Equal("Closed", (await replies.FindAsync(ann, info, Cancelled)).Value!.SavedText);
        Assert.Matches($"{ann.Name}.*reply.set", await node.OkAsync($"audit --tenant {d}"));
        await node.OkAsync($"shared-mailbox remove-member {info} $Sales");
        Assert.Equal(RefusalKind.NotFound, await SetAsync(ann));

        async Task<RefusalKind?> SetAsync(Caller caller) =>
            (await replies.SetAsync(caller, info, new("Closed"), Cancelled))?.Kind;
    }

    [Fact]
    public async Task A_member_adds_a_calendar_but_gets_no_secret_url()
    {
        var (d, info) = await AddTeamAsync();
        var (ann, bob) = (await node.CallerAsync($"ann@{d}"), await node.CallerAsync($"bob@{d}"));
        var collections = node.Service<CollectionOperations>();

        Assert.Null((await collections.AddAsync(ann, info, "calendars", new("Rota"), Cancelled)).Refusal);
        Assert.Null((await collections.PublishAsync(Caller.Host, info, "Rota", "full", Cancelled)).Refusal);

        var all = (await collections.ListAsync(ann, info, Cancelled)).Value!.Items;
        Assert.Null(Assert.Single(all.SelectMany(static one => one.Published)).Url);
        Assert.True((await collections.PublishAsync(ann, info, "Rota", "full", Cancelled)).IsRefused);
        Assert.NotNull(await collections.RemoveAsync(bob, info, "calendars", "Rota", Cancelled));
        await node.OkAsync($"user switches {info} --dav off");
        Assert.True((await collections.ListAsync(ann, info, Cancelled)).IsRefused);
    }

    private static Task<IMailFolder> FolderAsync(ImapClient client, string owner, string name) =>
        client.GetFolderAsync($"Other Users/{owner}/{name}", Cancelled);

    private async Task<(string Domain, string Mailbox)> AddTeamAsync()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"group add Sales ann@{d} --tenant {d}");
        await node.OkAsync($"shared-mailbox add info@{d}");
        await node.OkAsync($"shared-mailbox add-member info@{d} $Sales --rights write,send");
        await node.OkAsync($"shared-mailbox add-member info@{d} bob@{d} --rights read");
        return (d, $"info@{d}");
    }
}
