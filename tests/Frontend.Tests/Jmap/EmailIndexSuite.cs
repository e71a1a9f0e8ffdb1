using System.Text.Json.Nodes;
using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Actors.Mailboxes.JmapIndex;
using MailCluster.Shared.Mailboxes.Emails;
using MailCluster.Shared.Sharing;
using MailCluster.Testing;
using Xunit;
using static MailCluster.Frontend.Tests.Jmap.IndexedMailbox;
using static MailCluster.Testing.JmapClient;

namespace MailCluster.Frontend.Tests.Jmap;

[Collection(nameof(SqliteIndexNode))]
public sealed class SqliteEmailIndexTests(SqliteIndexNode node) : EmailIndexSuite(node);

public sealed class PostgresEmailIndexTests(PostgresIndexNode node)
    : EmailIndexSuite(node), IClassFixture<PostgresIndexNode>
{
    [Fact]
    public async Task Two_nodes_count_each_moving_message_once_and_see_every_acknowledged_move()
    {
        using var box = await AddAsync(Node);
        await box.ImapAsync($"APPEND INBOX {string.Join(' ', Enumerable.Range(0, 40).Select(Reply).Select(Literal))}");
        await using var second = await Node.StartAsync("b");
        using var other = await ConnectAsync(second, box.Ann.Address);
        for (var moved = 0; moved < 40; moved += 2)
        {
            await Task.WhenAll(
                box.ImapAsync("MOVE 1 Trash", "MOVE 1 Junk"), CheckAsync(box.Ann, moved), CheckAsync(other, moved));
        }

        static async Task CheckAsync(JmapClient client, int moved)
        {
            var folders = (await client.CallAsync("Mailbox/get"))["list"]!.AsArray();
            Assert.Equal(40, folders.Sum(one => (int)one!["totalThreads"]!));
            Assert.InRange(40 - (int)folders[0]!["totalEmails"]!, moved, moved + 2);
        }
    }
}

/// <summary>Checks that threads, counts and changes follow what other protocols do to a mailbox.</summary>
public abstract class EmailIndexSuite(IndexNode node)
{
    private static readonly string[] s_types = ["Email", "Thread", "Mailbox"];
    private static readonly string[] s_folders = ["INBOX", "Archive", "Trash", "Work"];

    private static readonly string[] s_queries =
    [
        "{}", "{'filter':{'inMailbox':'F1'},'collapseThreads':true,'calculateTotal':true}",
        "{'filter':{'inMailbox':'F1','notKeyword':'$seen'},'sort':[{'property':'receivedAt'}]}",
        "{'filter':{'inMailboxOtherThan':['F1']},'sort':[{'property':'subject'}],'calculateTotal':true}",
        "{'filter':{'inMailbox':'F1'},'sort':[{'property':'someInThreadHaveKeyword','keyword':'work'}]}",
        "{'collapseThreads':true,'sort':[{'property':'hasKeyword','keyword':'work','isAscending':false}]}",
    ];

    protected IndexNode Node => node;

    [Fact]
    [Trait("Tier", "full")]
    public async Task The_owner_and_a_reader_of_two_folders_follow_random_imap_commands()
    {
        var seed = TestSeed.Get();
        TestContext.Current.TestOutputHelper!.WriteLine($"Seed {seed}");
        using var box = await AddAsync(node);
        await box.ImapAsync(
            "CREATE Work", $"SETACL INBOX {box.Bob.Address} lr", $"SETACL Archive {box.Bob.Address} lr");
        var (random, topics) = (new Random(seed), new Dictionary<string, int>());
        CachingClient[] clients = [new(box.Ann, box.Account), new(box.Bob, box.Account)];
        for (var step = 0; step < 150; step++)
        {
            await ChangeAsync(box, random, topics);
            if (clients.ElementAtOrDefault(random.Next(8)) is not { } client)
            {
                continue;
            }

            await Assert.AllAsync(s_types, type => client.FollowAsync(type, random.Next(1, 5)));
            await Assert.AllAsync(s_queries, query => client.FollowQueryAsync("Email", query));
            await client.FollowQueryAsync("Mailbox", "{'filter':{'isSubscribed':true},'sort':[{'property':'name'}]}");
            await CompareCountsAsync(box, topics);
        }
    }

    [Fact]
    public async Task A_thread_needs_a_shared_id_and_subject_and_is_never_merged()
    {
        using var box = await AddAsync(node);
        var reply = await box.AppendAsync("Subject: RE: [list] Lunch  plan\r\nIn-Reply-To: <a@x>\r\n\r\n", day: 2);
        var apart = await box.AppendAsync("Subject: Lunch plan\r\nMessage-ID: <b@x>\r\n\r\n");
        var before = await ListThreadsAsync(box);
        var first = await box.AppendAsync("Subject: =?utf-8?q?Lunch_plan?=\r\nMessage-ID: <a@x>\r\n\r\n", "Sent");
        var bridge = await box.AppendAsync("Subject: Fwd: Lunch plan\r\nReferences: <b@x> <a@x>\r\n\r\n", day: 3);
        var other = await box.AppendAsync("Subject: Invoice\r\nReferences: <a@x>\r\n\r\n");
        string[] bare = [await box.AppendAsync("\r\nno header"), await box.AppendAsync("\r\nno header")];

        var after = await ListThreadsAsync(box);
        Assert.Equal([$"{first} {reply} {bridge}", apart, other, .. bare], after.Keys.ToHashSet());
        Assert.Equal((before[reply], before[apart]), (after[$"{first} {reply} {bridge}"], after[apart]));
    }

    [Fact]
    public async Task Changes_that_are_larger_than_a_step_keep_threads_and_counts()
    {
        using var box = await AddAsync(node);
        foreach (var some in Enumerable.Range(0, 1100).Chunk(50))
        {
            await box.ImapAsync(
                $"APPEND INBOX {string.Join(' ', some.Select(n => Literal(Reply(n < 250 ? 0 : n / 10))))}");
        }

        // The first topic exceeds the size of a thread.
        Assert.All(
            await Task.WhenAll(box.CountAsync("inbox"), box.CountAsync("inbox")),
            counts => Assert.Equal("1100 1100 87 87", counts));
        var (threads, sinceState) = (await ListThreadsAsync(box), await StateAsync(box.Ann, box, "Thread"));
        Assert.Equal(1100, (await box.QueryAsync(new { filter = new { notKeyword = "$seen" } })).Length);
        await box.ImapAsync("STORE 2:* +FLAGS.SILENT (\\Seen)");
        Assert.Equal("1100 1 87 1", await box.CountAsync("inbox"));
        await box.ImapAsync("CREATE Work", "COPY 1:* Work", "MOVE 1:* Archive");
        Assert.Equal(("0 0 0 0", "1100 1 87 1"), (await box.CountAsync("inbox"), await box.CountAsync("Work")));
        await box.ImapAsync("DELETE Work");
        Assert.Equal(threads, await ListThreadsAsync(box));
        Assert.Equal("||", Describe(await box.Ann.CallAsync("Thread/changes", new { sinceState })));
        var all = await box.QueryAsync("{}");
        Assert.Equal(all[1050..1053], await box.QueryAsync(new { anchor = all[1051], anchorOffset = -1, limit = 3 }));
    }

    [Fact]
    public async Task A_query_notices_that_the_deleted_flag_has_gone_to_another_message()
    {
        using var box = await AddAsync(node);
        var (first, second) = (await box.AppendAsync(Reply(1), flags: "\\Deleted"), await box.AppendAsync(Reply(2)));
        Assert.Equal([second], await box.QueryAsync("{}"));
        await box.ImapAsync("STORE 1 -FLAGS (\\Deleted)", "STORE 2 +FLAGS (\\Deleted)");
        Assert.Equal([first], await box.QueryAsync("{}"));
    }

    [Fact]
    public async Task A_query_notices_a_swapped_deleted_flag_after_hundreds_of_other_flag_changes()
    {
        using var box = await AddAsync(node);
        await box.ImapAsync($"APPEND Sent {string.Join(' ', Enumerable.Range(3, 300).Select(Reply).Select(Literal))}");
        var (first, second) = (await box.AppendAsync(Reply(1), flags: "\\Deleted"), await box.AppendAsync(Reply(2)));
        var inbox = new { filter = new { inMailbox = "F1" } };
        Assert.Equal([second], await box.QueryAsync(inbox));
        await box.ImapAsync("SELECT Sent", "STORE 1:* +FLAGS (\\Seen)", "SELECT INBOX");
        await box.ImapAsync("STORE 1 -FLAGS (\\Deleted)", "STORE 2 +FLAGS (\\Deleted)");
        Assert.Equal([first], await box.QueryAsync(inbox));
    }

    [Fact]
    public async Task A_readers_states_hide_their_positions_and_where_new_mail_came_from()
    {
        using var box = await AddAsync(node);
        await box.ImapAsync($"SETACL Archive {box.Bob.Address} lr");
        await box.AppendAsync(Reply(1));
        var before = await OpenAsync();
        await box.ImapAsync("MOVE 1 Archive");
        var after = await OpenAsync();

        Assert.NotEqual(before.DeliveryState, after.DeliveryState);
        Assert.Equal(after.EmailState, await StateAsync(box.Bob, box, "Email"));
        Assert.Equal("cannotCalculateChanges", await box.Bob.ErrorAsync(
            "Email/changes", new { accountId = box.Account, sinceState = $"{after.Scope}-{after.EmailModSeq}" }));

        async Task<MailAccount> OpenAsync()
        {
            await box.CountAsync("inbox");
            var store = node.Service<IEmailIndexStore>();
            return new(
                store, new(box.Number), (await store.ReadAsync(new(box.Number), new(box.Number)))!,
                new(new(box.Number), box.Ann.Address, AccessRights.None, ""),
                new Dictionary<SharedPart, AccessRights> { [SharedPart.Folder("Archive")] = AccessRights.Reader });
        }
    }

    [Fact]
    public async Task Any_keyword_of_a_readable_copy_filters_and_pins_an_email()
    {
        using var box = await AddAsync(node);
        var (marked, newer) = (await box.AppendAsync(Reply(1)), await box.AppendAsync(Reply(2), day: 2));
        await box.ImapAsync($"SETACL INBOX {box.Bob.Address} lr", "COPY 1 Archive", "SELECT Archive");
        await box.ImapAsync([.. Enumerable.Range(0, 7).Select(tens =>
            $"STORE 1 +FLAGS (\\Flagged {string.Join(' ', Enumerable.Range(10 * tens, 10).Select(n => $"K{n}"))})")]);
        foreach (var keyword in (string[])["$flagged", "k0", "k62", "k69", "unknown", "\0"])
        {
            object[] sort = [new { property = "hasKeyword", keyword, isAscending = false }];
            var (filter, has) = (new { inMailbox = "F1", hasKeyword = keyword }, keyword[0] is '$' or 'k');
            Assert.Equal(has ? [marked] : [], await box.QueryAsync(new { filter }));
            Assert.Equal(has ? [marked, newer] : [newer, marked], await box.QueryAsync(new { sort }));
            var shared = await box.Bob.CallAsync("Email/query", new { accountId = box.Account, sort });
            Assert.Equal([newer, marked], Texts(shared["ids"]));
        }
    }

    [Fact]
    public async Task A_readers_counts_include_the_unread_copies_of_shared_folders_only()
    {
        using var box = await AddAsync(node);
        await box.AppendAsync(Reply(1), flags: "\\Seen");
        await box.ImapAsync(
            $"SETACL INBOX {box.Bob.Address} lr", $"SETACL Sent {box.Bob.Address} lr", "COPY 1 Sent", "COPY 1 Archive");
        var (client, state) = (new CachingClient(box.Bob, box.Account), await StateAsync(box.Bob, box, "Mailbox"));
        await box.ImapAsync("SELECT Archive", "STORE 1 FLAGS ()");
        Assert.Equal(state, await StateAsync(box.Bob, box, "Mailbox"));
        foreach (var (flags, counts) in new[] { ("\\Seen", "1 0 1 0"), ("", "1 1 1 1"), ("\\Draft", "1 0 1 0") })
        {
            await box.ImapAsync("SELECT Sent", $"STORE 1 FLAGS ({flags})");
            await client.FollowAsync("Mailbox", maxChanges: 1);
            var folders = (await box.Bob.CallAsync("Mailbox/get", new { accountId = box.Account }))["list"]!.AsArray();
            Assert.Equal([counts, counts], folders.Select(one => CountsOf(one!)));
        }
    }

    [Fact]
    public async Task Lost_tombstones_cause_a_rescan_and_keep_states_valid()
    {
        using var box = await AddAsync(node);
        var (removed, flagged) = (await box.AppendAsync(Reply(1)), await box.AppendAsync(Reply(1)));
        await box.AppendAsync(Reply(2));
        var sinceState = await StateAsync(box.Ann, box, "Email");
        await box.ImapAsync("STORE 2 +FLAGS (\\Seen)", "STORE 1 +FLAGS (\\Deleted)", "EXPUNGE");
        await node.SqlAsync("DELETE FROM tombstone WHERE mailbox = $1", box.Number);

        Assert.Equal($"|{flagged}|{removed}", Describe(await box.Ann.CallAsync("Email/changes", new { sinceState })));
        Assert.Equal("2 1 2 1", await box.CountAsync("inbox"));
    }

    [Fact]
    public async Task An_import_that_changes_uids_keeps_the_emails()
    {
        using var box = await AddAsync(node);
        await box.ImapAsync($"APPEND Archive {Literal(Reply(1))} {Literal(Reply(2))}");
        var (threads, archive) = (await ListThreadsAsync(box), await box.Ann.FolderAsync("archive"));
        var adopt = new Shared.Mailboxes.Folders.MailboxChange.AdoptUids(
            MailCluster.Jmap.Core.Ids.Folder(archive)!.Value, new(4711), new(50));
        await node.Service<AccessDependencies>().Folders.ChangeAsync(new(box.Number), adopt, []);

        Assert.Equal(threads, await ListThreadsAsync(box));
        Assert.Equal(2, (await node.SqlAsync(
            "SELECT '' FROM email_row WHERE mailbox = $1 AND gone = 0 AND uid >= 50", box.Number)).Length);
    }

    [Fact]
    public async Task Restored_mail_returns_with_its_ids()
    {
        using var box = await AddAsync(node);
        var id = await box.AppendAsync(Reply(1));
        var threads = await ListThreadsAsync(box);
        await box.ImapAsync("STORE 1 +FLAGS (\\Deleted)", "EXPUNGE");
        var sinceState = await StateAsync(box.Ann, box, "Email");
        await node.OkAsync($"mailbox restore {box.Ann.Address}");

        Assert.Equal($"{id}||", Describe(await box.Ann.CallAsync("Email/changes", new { sinceState })));
        Assert.Equal(threads, await ListThreadsAsync(box));
    }

    [Fact]
    public async Task Pruning_deletes_old_rows_and_links_and_ends_older_states()
    {
        using var box = await AddAsync(node);
        await box.AppendAsync(Reply(1));
        await box.AppendAsync(Reply(2));
        var sinceState = await StateAsync(box.Ann, box, "Email");
        await node.SqlAsync("UPDATE email_index SET gone_rows = 20000 WHERE mailbox = $1", box.Number);
        await box.ImapAsync("STORE 1 +FLAGS (\\Deleted)");

        Assert.Equal("cannotCalculateChanges", await box.Ann.ErrorAsync("Email/changes", new { sinceState }));
        Assert.Single(await node.SqlAsync("SELECT '' FROM email_row WHERE mailbox = $1", box.Number));
        Assert.Single(await node.SqlAsync("SELECT '' FROM thread_link WHERE mailbox = $1", box.Number));
        sinceState = await StateAsync(box.Ann, box, "Email");
        var id = await box.AppendAsync(Reply(1));
        Assert.Equal($"{id}||", Describe(await box.Ann.CallAsync("Email/changes", new { sinceState })));
    }

    [Fact]
    public async Task A_step_is_refused_if_another_node_has_written_it()
    {
        using var box = await AddAsync(node);
        await box.AppendAsync(Reply(1));
        await box.CountAsync("inbox");
        await box.ImapAsync("STORE 1 +FLAGS (\\Seen)");
        var store = node.Service<IEmailIndexStore>();
        var head = (await store.ReadAsync(new(box.Number), new(box.Number)))!.Head;
        var step = new IndexStep(
            head, head.Index, (await store.ReadDeltaAsync(new(box.Number), new(box.Number), head)).Delta);
        await box.CountAsync("inbox");

        Assert.False(await store.WriteAsync(new(box.Number), step.Apply(mayRescan: true), step));
        Assert.Equal("1 0 1 0", await box.CountAsync("inbox"));
    }

    [Fact]
    public async Task Nothing_that_a_reader_sees_depends_on_a_hidden_folder()
    {
        using var box = await AddAsync(node);
        var accountId = box.Account;
        Assert.Equal("accountNotFound", await box.Bob.ErrorAsync("Mailbox/get", new { accountId }));
        await box.ImapAsync("CREATE a/b", $"SETACL a/b {box.Bob.Address} lr", $"SETACL Sent {box.Bob.Address} l");
        var shown = await box.AppendAsync(Reply(1), "a/b", "\\Seen");
        var sinceState = await StateAsync(box.Bob, box, "Email");
        (string, object)[] calls =
        [
            .. s_types.Select(type => ($"{type}/get", (object)new { accountId })),
            ("Email/changes", new { accountId, sinceState }),
            ("Email/query", new { accountId, filter = new { inMailbox = "F1" }, calculateTotal = true }),
            ("Email/query", new { accountId, filter = new { noneInThreadHaveKeyword = "secret", text = "topic" } }),
        ];
        var before = await box.Bob.SendAsync(calls);
        Assert.Equal(["Sent", "a/b"], before[2]![1]!["list"]!.AsArray().Select(one => (string?)one!["name"]));
        Assert.Equal([shown], Texts(before[5]![1]!["ids"]));

        await box.ImapAsync("COPY 1 INBOX", "SELECT INBOX", "STORE 1 FLAGS (secret)", "CREATE c", "DELETE Junk");
        await box.ImapAsync("DELETE a", "UNSUBSCRIBE Sent");
        string[] ids = [await box.AppendAsync(Reply(1)), await box.AppendAsync(Reply(2), "Sent")];
        Assert.Equal(before.ToJsonString(), (await box.Bob.SendAsync(calls)).ToJsonString());
        Assert.Equal(ids, Texts((await box.Bob.CallAsync("Email/get", new { accountId, ids }))["notFound"]));
        Assert.Equal(ids, Texts((await box.Bob.CallAsync("Email/get", new { ids }))["notFound"]));
        ids = [(await ListThreadsAsync(box))[ids[1]]];
        Assert.Equal(ids, Texts((await box.Bob.CallAsync("Thread/get", new { accountId, ids }))["notFound"]));

        await box.ImapAsync($"SETACL a/b {box.Bob.Address} l");
        Assert.Equal(
            "cannotCalculateChanges", await box.Bob.ErrorAsync("Email/changes", new { accountId, sinceState }));
        Assert.Empty(Texts((await box.Bob.CallAsync("Email/query", new { accountId }))["ids"]));
    }

    [Fact]
    public async Task Only_a_jmap_request_writes_the_index()
    {
        using var box = await AddAsync(node);
        await box.AppendAsync(Reply(1));
        const string rows =
            "SELECT '' FROM email_index WHERE mailbox = $1 UNION ALL SELECT '' FROM email_row WHERE mailbox = $1";
        Assert.Empty(await node.SqlAsync(rows, box.Number));
        await box.CountAsync("inbox");
        Assert.Equal(2, (await node.SqlAsync(rows, box.Number)).Length);
    }

    private static string Describe(JsonNode changes) =>
        string.Join('|', "created updated destroyed".Split().Select(list => string.Join(' ', Texts(changes[list]))));

    private static async Task<string> StateAsync(JmapClient client, IndexedMailbox box, string type) =>
        (string)(await client.CallAsync(
        $"{type}/get", new { accountId = box.Account, ids = new JsonArray() }))["state"]!;

    /// <summary>Maps the Emails of each thread to its id.</summary>
    private static async Task<Dictionary<string, string>> ListThreadsAsync(IndexedMailbox box) =>
        (await box.Ann.CallAsync("Thread/get"))["list"]!.AsArray()
            .ToDictionary(one => string.Join(' ', Texts(one!["emailIds"])), one => (string)one!["id"]!);

    private static async Task ChangeAsync(IndexedMailbox box, Random random, Dictionary<string, int> topics)
    {
        var folder = Pick(["INBOX", .. s_folders]);
        var (count, topic) = ((await box.ListAsync(folder)).Length, random.Next(8));
        if (count == 0 || random.Next(5) == 0)
        {
            topics[await box.AppendAsync(Reply(topic), folder, Pick("", "\\Seen"), random.Next(1, 9))] = topic;
            return;
        }

        var some = $"{random.Next(count) + 1},{random.Next(count) + 1}";
        var store = $"STORE {some} {Pick("+", "-", "")}FLAGS ({Pick("\\Seen", "\\Deleted", "\\Draft", "Work")})";
        await box.ImapAsync(Pick(
            store, store, store, store, $"COPY {some} {Pick(s_folders)}", $"MOVE {some} {Pick(s_folders)}", "EXPUNGE",
            Pick("UNSELECT;DELETE Work;CREATE Work", $"UNSELECT;RENAME Work w{random.Next()};CREATE Work"),
            $"{Pick("", "UN")}SUBSCRIBE {folder}", $"SETACL INBOX {box.Bob.Address} {Pick("lr", "lrs")}").Split(';'));

        string Pick(params string[] choices) => choices[random.Next(choices.Length)];
    }

    private static async Task CompareCountsAsync(IndexedMailbox box, Dictionary<string, int> topics)
    {
        var folders = (await box.Ann.CallAsync("Mailbox/get"))["list"]!.AsArray();
        List<(JsonNode Folder, string Id, string Line)> rows = [];
        foreach (var folder in folders)
        {
            rows.AddRange((await box.ListAsync((string)folder!["name"]!)).Where(row => !Has(row.Line, "Deleted"))
                .Select(row => (folder, row.Id, row.Line)));
        }

        foreach (var folder in folders)
        {
            var all = rows.Where(row => row.Folder == folder).Select(row => row.Id).ToHashSet();
            var unread = all.Where(id => rows.Exists(row => row.Id == id && !Has(row.Line, "Seen"))
                && !rows.Exists(row => row.Id == id && Has(row.Line, "Draft"))).ToHashSet();
            Assert.Equal($"{all.Count} {unread.Count} {Threads(all)} {Threads(unread)}", CountsOf(folder!));
        }

        int Threads(HashSet<string> ids) => ids.DistinctBy(id => topics[id]).Count();

        static bool Has(string line, string flag) => line.Contains(flag, StringComparison.Ordinal);
    }
}
