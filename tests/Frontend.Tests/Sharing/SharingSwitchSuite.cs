using MailCluster.Admin.Operations;
using MailCluster.Admin.Sharing.Shares;
using MailCluster.Frontend.Tests.Calendars.Dav;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Shared.Accounts;
using MailKit;
using MailKit.Net.Imap;
using Xunit;

namespace MailCluster.Frontend.Tests.Sharing;

[Collection(nameof(SqliteFeedbackNode))]
public sealed class SqliteSharingSwitchTests(SqliteFeedbackNode node) : SharingSwitchSuite(node);

[Collection(nameof(PostgresFeedbackNode))]
public sealed class PostgresSharingSwitchTests(PostgresFeedbackNode node) : SharingSwitchSuite(node);

/// <summary>Tests with whom a user can share, and whom a user can find.</summary>
public abstract class SharingSwitchSuite(FeedbackNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Without_sharing_grants_are_refused_and_have_no_effect_but_members_stay()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"shared-mailbox add info@{d}");
        await node.OkAsync($"shared-mailbox add-member info@{d} bob@{d}");
        await node.OkAsync($"share add ann@{d} bob@{d} --folder INBOX --rights lra");
        await node.OkAsync($"share add ann@{d} anyone --calendar default");
        using var ann = await node.LogInAsync($"ann@{d}");
        using var bob = await node.LogInAsync($"bob@{d}");
        using var calendars = node.DavOf($"bob@{d}");
        var shared = await bob.GetFolderAsync($"Other Users/ann@{d}/INBOX", Cancelled);

        await node.OkAsync($"tenant switches {d} --sharing off");

        var gone = await Assert.ThrowsAsync<ImapCommandException>(
            () => shared.StatusAsync(StatusItems.Count, Cancelled));
        Assert.Equal("There is no such mailbox", gone.ResponseText);
        Assert.Single(await calendars.SharesAsync());
        Assert.Equal("Sharing is turned off", await GrantAsync(ann.Inbox, $"bob@{d}"));
        Assert.Equal("Sharing is turned off", await GrantAsync(ann.Inbox, $"nobody@{d}"));
        var inConsole = await node.Service<ShareOperations>().AddAsync(
            await node.CallerAsync($"ann@{d}"), $"ann@{d}", new("calendar", "default", $"bob@{d}"), Cancelled);
        Assert.Equal("Sharing is off", inConsole?.Title);
        Assert.Contains(
            "has no effect", await node.OkAsync($"share add ann@{d} bob@{d} --contacts default"),
            StringComparison.Ordinal);
        await node.OkAsync($"share remove ann@{d} anyone --calendar default");
        await node.OkAsync($"shared-mailbox add-member info@{d} ann@{d}");

        await node.OkAsync($"user switches ann@{d} --sharing on");
        await shared.StatusAsync(StatusItems.Count, Cancelled);
        Assert.Equal("Sharing is turned off", await GrantAsync(shared, "anyone"));
        Assert.Equal("", await GrantAsync(ann.Inbox, "anyone"));
    }

    [Fact]
    public async Task A_grantee_who_may_only_list_a_folder_reads_neither_its_rights_nor_its_metadata()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"share add ann@{d} bob@{d} --folder INBOX --rights l");
        using var bob = await node.LogInAsync($"bob@{d}");
        var shared = await bob.GetFolderAsync($"Other Users/ann@{d}/INBOX", Cancelled);

        await Assert.ThrowsAsync<ImapCommandException>(() => shared.GetAccessControlListAsync(Cancelled));
        await Assert.ThrowsAsync<ImapCommandException>(
            () => shared.GetMetadataAsync(MetadataTag.SharedComment, Cancelled));
        Assert.NotEqual("", await GrantAsync(shared, $"bob@{d}"));

        await node.OkAsync($"share add ann@{d} bob@{d} --folder INBOX --rights lra");
        Assert.NotEmpty(await shared.GetAccessControlListAsync(Cancelled));
        Assert.Null(await shared.GetMetadataAsync(MetadataTag.SharedComment, Cancelled));
    }

    [Fact]
    public async Task Without_the_address_book_only_an_administrator_shares_with_anyone()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"tenant address-book {d} off");
        using var ann = await node.LogInAsync($"ann@{d}");
        var caller = await node.CallerAsync($"ann@{d}");

        Assert.StartsWith("Only an administrator", await GrantAsync(ann.Inbox, "Anyone"), StringComparison.Ordinal);
        Assert.NotNull(await node.Service<ShareOperations>()
            .AddAsync(caller, caller.Name, new("calendar", "default", "anyone"), Cancelled));
        Assert.Empty(await ChoicesAsync(caller, caller.Name));
        Assert.Equal("", await GrantAsync(ann.Inbox, $"bob@{d}"));

        await node.OkAsync($"share add ann@{d} anyone --folder INBOX --level write");
        Assert.Equal("", await GrantAsync(ann.Inbox, "anyone"));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_hidden_user_looks_unknown_in_every_search(bool isWholeTenant)
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"group add Sales bob@{d} --tenant {d}");
        var (caller, hidden) = (await node.CallerAsync($"ann@{d}"), $"bob@{d}");
        using var imap = await node.LogInAsync(caller.Name);
        using var ann = node.DavOf(caller.Name);
        using var bob = node.DavOf(hidden);
        var token = (await ann.SyncAsync(BookOf(ann)))["sync-token"];
        Assert.Equal("book search principal busy list removal", await FindAsync(ann, hidden));

        await node.OkAsync($"{(isWholeTenant ? $"tenant switches {d}" : $"user switches {hidden}")} --visible off");

        Assert.Equal("", await FindAsync(ann, hidden));
        Assert.Equal(await GrantAsync(imap.Inbox, $"nobody@{d}"), await GrantAsync(imap.Inbox, hidden));
        Assert.Equal(isWholeTenant, await GrantAsync(imap.Inbox, "$Sales") != "");
        Assert.Equal(isWholeTenant, await GrantAsync(imap.Inbox, "anyone") != "");
        Assert.Equal(isWholeTenant, (await ann.SyncAsync(BookOf(ann))).Members == "");
        Assert.Contains(
            isWholeTenant ? "valid-sync-token" : "404 Not Found", (await ann.SyncAsync(BookOf(ann), token)).Text,
            StringComparison.Ordinal);
        Assert.Equal("principal busy removal", await FindAsync(bob, hidden));
        Assert.Equal([hidden, "$Sales", "anyone"], await ChoicesAsync(Caller.Host, caller.Name));

        await node.OkAsync($"share add {hidden} ann@{d} --calendar default --level busy");
        Assert.Equal("principal busy", await FindAsync(ann, hidden));
        await node.OkAsync($"share add ann@{d} {hidden} --folder INBOX --level write");
        Assert.Equal("", await GrantAsync(imap.Inbox, hidden));
    }

    [Fact]
    public async Task Plans_hide_users_and_synchronized_address_books_follow()
    {
        var d = await node.AddTenantAsync();
        using var ann = node.DavOf($"ann@{d}");
        await node.OkAsync($"plan set {d} --off visible");
        await node.OkAsync($"plan set u.{d} --on visible");
        await node.OkAsync($"user plan ann@{d} u.{d}");
        foreach (var (line, isVisible) in new[]
        {
            ($"tenant set {d} --plan {d}", false), ($"user plan bob@{d} u.{d}", true),
            ($"plan set u.{d} --on none", false), ($"plan set {d} --off none", true),
            ($"plan set {d} --off visible", false), ($"tenant switches {d} --visible on", true),
        })
        {
            var token = (await ann.SyncAsync(BookOf(ann)))["sync-token"];
            await node.OkAsync(line);
            Assert.Matches(isVisible ? "^book search principal busy" : "^$", await FindAsync(ann, $"bob@{d}"));
            Assert.Matches("valid-sync-token|href", (await ann.SyncAsync(BookOf(ann), token)).Text);
        }
    }

    [Fact]
    public async Task The_choices_of_a_large_tenant_are_bounded_and_can_be_searched()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"group add Sales bob@{d} --tenant {d}");
        await node.Running.Node.Store.Directory.AddAccountsAsync(
            d, [.. Enumerable.Range(100, 210).Select(static n => ($"u{n}", (ScramKeys?)null))], Cancelled);
        var ann = await node.CallerAsync($"ann@{d}");

        var first = (await node.Service<GranteeSearch>().FindAsync(ann, ann.Name, null, Cancelled)).Value!;

        Assert.Equal((GranteeSearch.ChoicesMax, false), (first.Items.Count, first.IsComplete));
        Assert.Equal([$"u309@{d}", "anyone"], await ChoicesAsync(ann, ann.Name, "U309"));
        Assert.Equal(["$Sales", "anyone"], await ChoicesAsync(ann, ann.Name, "$SAL"));
        Assert.Empty(await ChoicesAsync(ann, ann.Name, "\0"));
    }

    [Fact]
    public async Task A_change_that_leaves_a_grant_without_l_is_answered_with_a_warning()
    {
        var d = await node.AddTenantAsync();
        using var ann = await node.LogInAsync($"ann@{d}");
        var alerts = 0;
        ann.Alert += (_, _) => alerts++;

        await ann.Inbox.AddAccessRightsAsync("Bob", new("r"), Cancelled);
        Assert.Equal(1, alerts);
        await ann.Inbox.AddAccessRightsAsync("bob", new("l"), Cancelled);
        await ann.Inbox.AddAccessRightsAsync("bob", new("s"), Cancelled);
        Assert.Equal(1, alerts);
        await ann.Inbox.RemoveAccessRightsAsync("bob", new("l"), Cancelled);
        Assert.Equal(2, alerts);
        Assert.Contains(
            "has no effect", await node.OkAsync($"share add ann@{d} bob@{d} --folder INBOX --rights r"),
            StringComparison.Ordinal);
    }

    private static string BookOf(DavClient user) => $"/dav/addressbooks/{user.Address}/tenant~directory/";

    /// <summary>Returns the text of the refusal, which is empty if there is none.</summary>
    private static async Task<string> GrantAsync(IMailFolder folder, string grantee) =>
        await Record.ExceptionAsync(() => folder.SetAccessRightsAsync(grantee, new("lr"), Cancelled)) is { } refusal
            ? Assert.IsType<ImapCommandException>(refusal).ResponseText : "";

    private async Task<string[]> ChoicesAsync(Caller caller, string owner, string? text = null) =>
    [
        .. (await node.Service<GranteeSearch>().FindAsync(caller, owner, text, Cancelled)).Value!.Items
            .Select(static one => one.Identifier),
    ];

    /// <summary>Names the ways in which a user can tell that the address exists.</summary>
    private async Task<string> FindAsync(DavClient user, string address)
    {
        var caller = await node.CallerAsync(user.Address);
        var book = await user.SyncAsync(BookOf(user), "", "<prop><A:address-data/></prop>");
        var search = await user.ReportAsync(
            "/dav/principals/", "principal-property-search",
            $"<property-search><prop><displayname/></prop><match>{address}</match></property-search><prop/>", "0");
        var query = DavClient.Event(
            "q", $"DTSTART:20300107T100000Z\nDTEND:20300108T100000Z\nORGANIZER:mailto:{user.Address}\n"
            + $"ATTENDEE:mailto:{address}", "VFREEBUSY");
        var busy = await user.SendAsync(
            "POST", $"{user.Home}outbox/",
            query.Replace("PRODID", "METHOD:REQUEST\r\nPRODID", StringComparison.Ordinal),
            "Content-Type: text/calendar");
        var removal = await node.Service<ShareOperations>()
            .RemoveAsync(caller, user.Address, new("folder", "Sent", address), Cancelled);
        (string Way, bool Finds)[] ways =
        [
            ("book", book.All("address-data").Any(card => card.Value.Contains(address, StringComparison.Ordinal))),
            ("search", search.Members == address),
            ("principal", (await user.FindAsync($"/dav/principals/{address}/", "<displayname/>")).Status != 404),
            ("busy", busy["request-status"] != "3.7;Invalid calendar user"),
            ("list", (await ChoicesAsync(caller, user.Address)).Contains(address)),
            ("removal", removal!.Title != "No such user or group"),
        ];
        return string.Join(' ', ways.Where(static one => one.Finds).Select(static one => one.Way));
    }
}
