using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using MailCluster.Shared.Mailboxes.Emails;
using Xunit;
using static MailCluster.Frontend.Tests.Jmap.IndexedMailbox;
using static MailCluster.Testing.JmapClient;

namespace MailCluster.Frontend.Tests.Jmap;

/// <summary>Checks the arguments of the methods that read Mailboxes and query Emails. JSON uses ' for ".</summary>
[Collection(nameof(SqliteIndexNode))]
public sealed class MailQueryTests(SqliteIndexNode node)
{
    [Fact]
    public Task Each_condition_selects_its_emails() => AssertQueriesAsync(
        "{'filter':{%}}", ("", "dcba"), ("'inMailbox':'F1'", "cba"), ("'inMailbox':'unknown'", ""),
        ("'inMailboxOtherThan':['F1']", "da"), ("'inMailboxOtherThan':[]", "dcba"),
        ("'before':'2024-03-02T12:00:00Z'", "a"), ("'after':'2024-03-02T12:00:00Z'", "dcb"), ("'minSize':18", "dcba"),
        ("'maxSize':18", ""), ("'maxSize':19", "d"), ("'hasKeyword':'WORK'", "a"), ("'notKeyword':'$seen'", "dc"),
        ("'allInThreadHaveKeyword':'$seen'", "ba"), ("'allInThreadHaveKeyword':'work'", ""),
        ("'someInThreadHaveKeyword':'work'", "ba"), ("'noneInThreadHaveKeyword':'work'", "dc"),
        ("'hasAttachment':true", "c"), ("'hasAttachment':false", "dba"), ("'from':'ärger'", "b"), ("'to':'x@'", "a"),
        ("'cc':'carol'", "b"), ("'bcc':'dee'", "b"), ("'subject':'LUNCH'", "ba"), ("'body':'lunch'", ""),
        ("'body':'fox red'", "ba"), (@"'body':'\'red fox\''", "a"), ("'body':'span'", ""), ("'text':'zoe fox'", "a"),
        ("'text':'urgent'", ""), ("'text':''", "dcba"), ("'header':['x-tag']", "a"), ("'header':['X-Tag','urg']", "a"),
        ("'header':['X-Tag','no']", ""), ("'header':['Message-ID','<a@x>']", "a"),
        ("'operator':'OR','conditions':[{'from':'zoe'},{'maxSize':19}]", "da"),
        ("'operator':'NOT','conditions':[{'from':'zoe'},{'maxSize':19}]", "cb"),
        ("'operator':'NOT','conditions':[{'inMailbox':'F1'}]", "d"), ("'operator':'NOT','conditions':[{}]", ""),
        ("'operator':'AND','conditions':[{'inMailbox':'F1'},{'inMailbox':'ARCHIVE'}]", "a"),
        ("'text':'lun* fox*'", "ba"), ("'after':'2024-03-04T00:00:00.000Z','notKeyword':'$seen'", "d"),
        ("'operator':'OR','conditions':[{'hasKeyword':'work'},{'notKeyword':'$seen'}]", "dca"),
        ("'operator':'OR','conditions':[]", ""), ("'operator':'AND','conditions':[]", "dcba"),
        ($"'text':'{string.Join(' ', Enumerable.Range(0, 65))}'", "invalidArguments"),
        ("'header':[]", "invalidArguments"), ("'minSize':-1", "invalidArguments"), ("'colour':1", "unsupportedFilter"));

    [Fact]
    public Task Times_limit_both_orders_and_the_total() => AssertQueriesAsync(
        "{'calculateTotal':true,'filter':{%}", ("'inMailbox':'F1','before':'2024-03-02T12:00:00.0001Z'}", "ba2"),
        ("'after':'2024-03-02T12:00:00Z','before':'2024-03-04T12:00:00Z'},'sort':[{'property':'receivedAt'}]", "bc2"),
        ("'operator':'NOT','conditions':[{'after':'2024-03-02T12:00:00Z','before':'2024-03-04T12:00:00Z'}]}", "da2"),
        ("'operator':'AND','conditions':[{'after':'2024-03-04T00:00:00Z'},{'after':'2024-03-01T00:00:00Z'}]}", "d1"));

    [Fact]
    public Task Each_comparator_sorts() => AssertQueriesAsync(
        "{'sort':[{'property':%}]}", ("'receivedAt'", "abcd"), ("'size'", "dcab"), ("'from'", "dbca"), ("'to'", "dcab"),
        ("'subject','isAscending':false", "dbac"), ("'subject'},{'property':'receivedAt'", "cabd"),
        ("'sentAt'", "bacd"),
        ("'hasKeyword','keyword':'work','isAscending':false", "adcb"),
        ("'someInThreadHaveKeyword','keyword':'work','isAscending':false},{'property':'size'", "abdc"),
        ("'allInThreadHaveKeyword','keyword':'$seen'},{'property':'receivedAt'", "cdab"),
        ("'hasKeyword'", "invalidArguments"), ("'id'", "unsupportedSort"));

    [Fact]
    public Task Windows_and_totals_apply_after_collapsing() => AssertQueriesAsync(
        "{'collapseThreads':true,%}", ("'limit':1,'calculateTotal':true", "d3"), ("'position':-2", "cb"),
        ("'filter':{'inMailbox':'F1'},'limit':0,'calculateTotal':true", "2"), ("'position':3", ""),
        ("'filter':{'inMailbox':'F1'},'position':-1", "b"), ("'sort':[{'property':'receivedAt'}]", "acd"),
        ("'anchor':'@c','anchorOffset':-5,'limit':3,'position':2", "dcb"), ("'anchor':'@a'", "anchorNotFound"),
        ("'anchor':'@d','anchorOffset':1,'limit':1,'calculateTotal':true", "c3"));

    [Fact]
    public async Task Query_changes_obey_their_limits()
    {
        using var box = await AddAsync(node);
        await box.AppendAsync(Reply(1), day: 2);
        var upToId = await box.AppendAsync(Reply(2), day: 5);
        var sinceQueryState = (await box.Ann.CallAsync("Email/query"))["queryState"];
        await box.AppendAsync(Reply(3), day: 3);
        var newest = await box.AppendAsync(Reply(4), day: 7);
        await box.ImapAsync("STORE 1 +FLAGS (\\Deleted)");

        Assert.Equal(
            "tooManyChanges", await box.Ann.ErrorAsync("Email/queryChanges", new { sinceQueryState, maxChanges = 2 }));
        var changes = await box.Ann.CallAsync("Email/queryChanges", new { sinceQueryState, upToId, maxChanges = 1 });
        Assert.Equal(newest, (string?)Assert.Single(changes["added"]!.AsArray())!["id"]);
    }

    [Theory]
    [InlineData("Mailbox")]
    [InlineData("Thread")]
    [InlineData("Email")]
    public async Task Invalid_states_and_those_of_another_account_or_history_are_refused(string type)
    {
        using var box = await AddAsync(node);
        var state = (string)(await box.Ann.CallAsync($"{type}/get"))["state"]!;
        string[] others =
            ["", "0", "_", $"{state}9", $"{state}-", $"{(await box.Bob.CallAsync($"{type}/get"))["state"]}"];
        await Assert.AllAsync(others, AssertRefusedAsync);
        await node.SqlAsync("INSERT INTO history (number, id) SELECT max(number) + 1, 'later' FROM history");
        await AssertRefusedAsync(state);
        await node.SqlAsync("DELETE FROM history WHERE id = 'later'");

        async Task AssertRefusedAsync(string sinceState) =>
            Assert.Equal("cannotCalculateChanges", await box.Ann.ErrorAsync($"{type}/changes", new { sinceState }));
    }

    [Fact]
    public async Task New_own_and_shared_mailboxes_get_their_roles()
    {
        using var box = await AddAsync(node);
        await node.OkAsync($"shared-mailbox add info@{box.Domain}");
        await node.OkAsync($"shared-mailbox add-member info@{box.Domain} {box.Bob.Address}");
        var accounts = (await box.Bob.ConnectAsync()).Session["accounts"]!.AsObject();
        Assert.Equal(2, accounts.Count);
        foreach (var (accountId, _) in accounts)
        {
            var folders = (await box.Bob.CallAsync("Mailbox/get", new { accountId }))["list"]!.AsArray();
            Assert.Equal("inbox archive drafts junk sent trash", string.Join(' ', folders.Select(one => one!["role"])));
            Assert.All(
                folders, one => Assert.True((bool)one!["isSubscribed"]! && (bool)one["myRights"]!["mayAddItems"]!));
        }
    }

    [Fact]
    public async Task Mailbox_changes_say_whether_only_counts_have_changed()
    {
        using var box = await AddAsync(node);
        var sinceState = (await box.Ann.CallAsync("Mailbox/get"))["state"];
        await box.AppendAsync(Reply(1));
        var changes = await box.Ann.CallAsync("Mailbox/changes", new { sinceState });
        Assert.Equal(("F1", 4), (Texts(changes["updated"]).Single(), Texts(changes["updatedProperties"]).Length));
        await box.ImapAsync("RENAME Junk Spam");
        changes = await box.Ann.CallAsync("Mailbox/changes", new { sinceState });
        Assert.Equal(2, Texts(changes["updated"]).Length);
        Assert.Null(changes["updatedProperties"]);
    }

    [Fact]
    public async Task Only_the_last_200_deleted_folders_are_remembered()
    {
        using var box = await AddAsync(node);
        var names = Enumerable.Range(1, 201).Select(depth => string.Join('/', Enumerable.Repeat('a', depth))).ToList();
        await box.ImapAsync($"CREATE {names[^1]}");
        var old = (await box.Ann.CallAsync("Mailbox/get"))["state"];
        await box.ImapAsync($"DELETE {names[^1]}");
        var sinceState = (await box.Ann.CallAsync("Mailbox/get"))["state"];
        await box.ImapAsync([.. names.SkipLast(1).Reverse().Select(name => $"DELETE {name}")]);

        Assert.Equal("cannotCalculateChanges", await box.Ann.ErrorAsync("Mailbox/changes", new { sinceState = old }));
        Assert.Equal(200, Texts((await box.Ann.CallAsync("Mailbox/changes", new { sinceState }))["destroyed"]).Length);
    }

    [Theory]
    [InlineData("'filter':{'hasAnyRole':false}", "a B c/d xa m")]
    [InlineData("'filter':{'role':null},'sortAsTree':true", "B a c/d m xa")]
    [InlineData("'filter':{'role':null,'parentId':null}", "B m")]
    [InlineData("'filter':{'name':'A','isSubscribed':false}", "a xa")]
    [InlineData("'filter':{'name':'A'},'filterAsTree':true", "Archive Drafts Trash")]
    [InlineData("'filter':{'role':'inbox'}", "INBOX")]
    [InlineData("'filter':{'parentId':'unknown'}", "")]
    public async Task Mailboxes_are_filtered_and_sorted(string arguments, string expected)
    {
        using var box = await AddAsync(node);
        await box.ImapAsync(
            "CREATE m/xa", "CREATE B/c/d", "CREATE B/a", "DELETE B/c",
            $"SETMETADATA m ({AccountFolder.SortOrderEntry} \"7\")");
        var query = $"{{{arguments},'sort':[{{'property':'sortOrder'}},{{'property':'name'}}]}}".Replace('\'', '"');
        var ids = (await box.Ann.CallAsync("Mailbox/query", query))["ids"];
        var folders = (await box.Ann.CallAsync("Mailbox/get", new { ids }))["list"]!.AsArray();
        Assert.Equal(expected, string.Join(' ', folders.Select(one => one!["name"])));
    }

    [Fact]
    public void The_stored_form_of_an_indexed_folder_is_frozen()
    {
        ReadOnlySpan<IndexedFolder> folder =
        [
            new(
                Id: new(1), UidNext: new(2), Deleted: 3, Rows: 4, Counts: new(5, 6, 7, 8),
                LocalCounts: new(Emails: 9, UnreadEmails: 10, Threads: 11, UnreadThreads: 12), Fingerprint: 13,
                Created: 14, Changed: 15, CountsChanged: 16, LocalCountsChanged: 17, Gone: 18, RowsChanged: 19,
                Added: 20, Delivered: 21, Floor: 22, Mixed: 23),
        ];
        Assert.Equal(
            string.Concat(Enumerable.Range(1, 23).Select(value => $"{value:X2}".PadRight(value <= 12 ? 8 : 16, '0'))),
            Convert.ToHexString(MemoryMarshal.AsBytes(folder)));
    }

    /// <summary>The Emails a to d arrive in this order. A result is their letters and the total, or an error.</summary>
    private async Task AssertQueriesAsync(string frame, params (string Part, string Expected)[] cases)
    {
        using var box = await AddAsync(node);
        List<string> ids =
        [
            await box.AppendAsync(
                "From: Zoe <a@x>\r\nTo: x@y\r\nSubject: Lunch\r\nMessage-ID: <a@x>\r\nX-Tag: urgent\r\n"
                + "Date: 1 Jan 2020 10:00 +0000\r\n\r\nThe red fox\r\n", flags: "\\Seen Work"),
            await box.AppendAsync(
                "From: =?utf-8?q?=C3=84rger?= <z@x>\r\nTo: y@y\r\nCc: carol@y\r\nBcc: dee@y\r\nSubject: Re: Lunch\r\n"
                + "In-Reply-To: <a@x>\r\nDate: 1 Jan 2020 11:00 +0200\r\nContent-Type: text/html\r\n\r\n"
                + "<span>The fox is red</span>\r\n", flags: "\\Seen", day: 2),
            await box.AppendAsync("From: m@x\r\nSubject: bill\r\nContent-Type: application/pdf\r\n\r\nPDF\r\n", day: 3),
            await box.AppendAsync("Subject: Note \r\n\r\n", "Archive", day: 4),
        ];
        await box.AppendAsync(Reply(1), flags: "\\Deleted");
        await box.ImapAsync("COPY 1 Archive", "COPY 1 INBOX");
        var archive = await box.Ann.FolderAsync("archive");
        await Assert.AllAsync(cases, async one =>
        {
            var query = new System.Text.StringBuilder(frame).Replace("%", one.Part).Replace('\'', '"')
                .Replace("ARCHIVE", archive).Replace("@a", ids[0]).Replace("@c", ids[2]).Replace("@d", ids[3]);
            var answer = (await box.Ann.SendAsync(("Email/query", query.ToString())))[0]![1]!;
            var letters = Texts(answer["ids"] ?? new JsonArray()).Select(id => (char)('a' + ids.IndexOf(id)));
            Assert.Equal(one.Expected, $"{string.Concat(letters)}{answer["total"]}{answer["type"]}");
        });
    }
}
