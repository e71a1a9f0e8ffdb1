using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Actors.Jobs;
using MailCluster.Jmap.Core;
using MailCluster.Storage.Stores;
using MailCluster.Testing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Jmap;

public sealed class SqliteWriteTests(SqliteWriteNodes nodes) : WriteSuite(nodes), IClassFixture<SqliteWriteNodes>
{
    [Fact]
    public async Task A_trial_restore_takes_no_subscription_and_pauses_the_sender()
    {
        await using var trial = new SqliteWriteNodes { IsTrial = true };
        await trial.InitializeAsync();
        using var ann = await trial.NewUserAsync();
        Assert.Equal("forbidden", (string?)(await CreateSubscriptionAsync(ann, $"'url':'{trial.Push.Url}/a'"))["type"]);
        Assert.Contains(
            trial.All[0].Node.Services.GetRequiredService<JobRunner>().Statuses,
            status => status is { Job.Name: "jmap-push", State: JobState.Paused });
    }
}

/// <summary>This part tests Email/set, import and copy. JSON is written with ' for " and with ( ) for braces.</summary>
public abstract partial class WriteSuite(WriteNodes nodes)
{
    private const string Letter = "Subject: hello\r\n\r\nText\r\n";
    private const string LastModSeq = "SELECT max(highest_modseq) FROM folder WHERE mailbox = $1";

    protected WriteNodes Nodes => nodes;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Keywords_are_patched_or_replaced_and_Imap_sees_them()
    {
        using var ann = await nodes.NewUserAsync();
        var id = await ImportAsync(ann);
        var before = await StateAsync(ann, "Email");
        var set = await SetAsync(ann, $"'update':('{id}':('keywords/$Seen':true,'keywords/$forwarded':true))");
        Assert.Equal((before, await StateAsync(ann, "Email")), ((string)set["oldState"]!, (string)set["newState"]!));
        using var imap = await nodes.ImapAsync(ann);
        await imap.ImapAsync("EXAMINE INBOX");
        Assert.Matches(@"FETCH .*\\Seen.*\$Forwarded", await imap.ImapAsync("FETCH 1 FLAGS"));

        Assert.Null(await UpdateAsync(ann, id, "'keywords/$FORWARDED':null,'keywords/a~1b':true"));
        Assert.Equal("F1 | $seen a/b", await ShowAsync(ann, id));
        var whole = (await ann.CallAsync("Email/get", new { ids = (string[])[id] }))["list"]![0]!.DeepClone();
        whole["keywords"] = new JsonObject { ["$flagged"] = true };
        await ann.CallAsync("Email/set", new { update = new JsonObject { [id] = whole } });
        Assert.Equal("F1 | $flagged", await ShowAsync(ann, id));
    }

    [Fact]
    public async Task A_keyword_may_have_255_characters_and_null_removes_it()
    {
        using var ann = await nodes.NewUserAsync();
        var (id, word) = (await ImportAsync(ann), new string('k', 255));
        Assert.Null(await UpdateAsync(ann, id, $"'keywords':('{word}':true,'$seen':true)"));
        Assert.Equal("invalidProperties", await UpdateAsync(ann, id, $"'keywords/{word}k':true"));
        Assert.Equal("invalidProperties", await UpdateAsync(ann, id, "'keywords':('$seen':0)"));
        Assert.Equal("invalidProperties", await UpdateAsync(ann, id, "'mailboxIds/F1':false"));
        Assert.Null(await UpdateAsync(ann, id, "'keywords/$seen':null"));
        Assert.Equal($"F1 | {word}", await ShowAsync(ann, id));
    }

    [Theory]
    [InlineData("'keywords/$seen':false,'keywords/other':false", "F1 F2 | x")]
    [InlineData("'keywords':('$seen':false,'x':null,'y':true)", "F1 F2 | y")]
    [InlineData("'keywords':[]", "F1 F2 | ")]
    [InlineData("'mailboxIds/F1':false", "F2 | $seen x")]
    [InlineData("'mailboxIds':('F1':false,'F3':true)", "F3 | $seen x")]
    public async Task False_removes_a_keyword_or_a_Mailbox(string patch, string expected)
    {
        using var ann = await nodes.NewUserAsync();
        var id = await ImportAsync(ann, "'F1':true,'F2':true");
        await UpdateAsync(ann, id, "'keywords':('$seen':true,'x':true)");
        Assert.Null(await UpdateAsync(ann, id, patch));
        Assert.Equal(expected, await ShowAsync(ann, id));
    }

    [Theory]
    [InlineData("'mailboxIds':()", "invalidProperties")]
    [InlineData("'mailboxIds/F1':null", "invalidProperties")]
    [InlineData("'mailboxIds/F999':true", "invalidProperties")]
    [InlineData("'keywords/a b':true", "invalidProperties")]
    [InlineData("'keywords/a':1", "invalidProperties")]
    [InlineData("'keywords/a':'false'", "invalidProperties")]
    [InlineData("'subject':'other'", "invalidProperties")]
    [InlineData("'size':null", "invalidProperties")]
    [InlineData("'colour':1", "invalidProperties")]
    [InlineData("'keywords':()", "invalidPatch")]
    public async Task A_refused_update_changes_nothing_and_does_not_stop_the_next(string patch, string error)
    {
        using var ann = await nodes.NewUserAsync();
        var (bad, good) = (await ImportAsync(ann), await ImportAsync(ann));
        var set = await SetAsync(
            ann, $"'update':('{bad}':('keywords/x':true,{patch}),'{good}':('keywords/x':true)),'destroy':['none']");
        Assert.Equal((error, "notFound"), (ErrorOf(set, bad), ErrorOf(set, "none")));
        Assert.Equal(("F1 | ", "F1 | x"), (await ShowAsync(ann, bad), await ShowAsync(ann, good)));
    }

    [Fact]
    public async Task Five_hundred_Emails_in_two_folders_are_added_moved_and_destroyed_in_one_commit_each()
    {
        using var ann = await nodes.NewUserAsync();
        var blob = await ann.UploadAsync(Encoding.ASCII.GetBytes(Letter));
        await ImportAsync(ann);
        var before = await NumberAsync(ann, LastModSeq);
        var emails = Enumerable.Range(0, 500)
            .Select(n => $"'c{n}':('blobId':'{blob}','mailboxIds':('F1':true,'F2':true))");
        var made = await CallAsync(ann, "Email/import", $"'emails':({string.Join(',', emails)})");
        string[] ids = [.. made["created"]!.AsObject().Select(one => (string)one.Value!["id"]!).Distinct()];
        var moves = ids.Select((id, n) => $"'{id}':('mailboxIds':('F3':true),'keywords/k{n % 70}':true)");
        await SetAsync(ann, $"'update':({string.Join(',', moves)})");
        Assert.Equal("F3 | k69", await ShowAsync(ann, ids[69]));

        var gone = await ann.CallAsync("Email/set", new { destroy = ids });
        Assert.Equal(500, gone["destroyed"]!.AsArray().Count);
        Assert.Equal(before + 3, await NumberAsync(ann, LastModSeq));
        Assert.Equal(
            Letter.Length, await NumberAsync(ann, "SELECT CAST(sum(octets) AS bigint) FROM folder WHERE mailbox = $1"));
        Assert.Equal(500, await NumberAsync(ann, "SELECT count(*) FROM message WHERE mailbox = -$1"));
        Assert.Equal(1500, await NumberAsync(ann, "SELECT tombstones FROM mailbox WHERE id = $1"));
    }

    [Fact]
    public async Task A_keyword_of_one_copy_stays_when_the_Email_leaves_that_folder()
    {
        using var ann = await nodes.NewUserAsync();
        var id = await ImportAsync(ann, "'F1':true,'F2':true");
        using var imap = await nodes.ImapAsync(ann);
        await imap.ImapAsync("SELECT INBOX");
        await imap.ImapAsync(@"STORE 1 +FLAGS (\Flagged)");
        Assert.Null(await UpdateAsync(ann, id, "'mailboxIds/F1':null"));
        Assert.Equal("F2 | $flagged", await ShowAsync(ann, id));
    }

    [Fact]
    public async Task Simultaneous_updates_lose_neither_the_Email_nor_a_keyword()
    {
        using var ann = await nodes.NewUserAsync();
        for (var round = 0; round < 10; round++)
        {
            var id = await ImportAsync(ann, "'F1':true,'F2':true");
            Assert.Equal([null, "invalidProperties"], (await Task.WhenAll(
                UpdateAsync(ann, id, "'mailboxIds/F1':null"), UpdateAsync(ann, id, "'mailboxIds/F2':null"))).Order());
            await Task.WhenAll(
                UpdateAsync(ann, id, "'mailboxIds':('F3':true)"), UpdateAsync(ann, id, "'keywords/x':true"));
            Assert.Equal("F3 | x", await ShowAsync(ann, id));
        }
    }

    [Theory]
    [InlineData("Email")]
    [InlineData("Mailbox")]
    public async Task Only_one_of_the_simultaneous_calls_with_the_same_ifInState_succeeds(string type)
    {
        using var ann = await nodes.NewUserAsync();
        var id = await ImportAsync(ann);
        for (var round = 0; round < 5; round++)
        {
            var state = await StateAsync(ann, type);
            var results = await Task.WhenAll(Enumerable.Range(4 * round, 4).Select(n => ann.ErrorAsync(
                $"{type}/set", Json($"'ifInState':'{state}',"
                + (type == "Email" ? $"'update':('{id}':('keywords/k{n}':true))"
                    : $"'create':('c':('name':'n{n}'))")))));
            Assert.Equal(3, results.Count(result => result == "stateMismatch"));
            Assert.Equal("stateMismatch", await ann.ErrorAsync($"{type}/set", new { ifInState = state }));
        }
    }

    [Fact]
    public async Task A_large_import_with_bare_line_feeds_gets_the_date_of_its_last_hop()
    {
        using var ann = await nodes.NewUserAsync();
        var text = "Received: by b;\n Tue, 3 Mar 2020 10:00:00 +0100\nReceived: by a; Mon, 2 Mar 2020 10:00:00 +0100\n"
            + "Subject: Grüße\n\n" + string.Concat(Enumerable.Repeat("one line\n", 40_000));
        var email = (await CallAsync(ann, "Email/get", $"'ids':['{await ImportAsync(ann, text: text)}']"))["list"]![0]!;
        Assert.Equal(("2020-03-03T09:00:00Z", "Grüße"), ((string)email["receivedAt"]!, (string)email["subject"]!));
        using var blob = await ann.DownloadAsync((string)email["blobId"]!);
        var expected = Encoding.UTF8.GetBytes(text.ReplaceLineEndings("\r\n"));
        Assert.Equal(expected, await blob.Content.ReadAsByteArrayAsync(Token));
        Assert.Equal(expected.Length, (int)email["size"]!);
        Assert.Equal("invalidEmail", await ImportAsync(ann, text: "This is no message."));
        Assert.Equal("invalidProperties", await ImportAsync(ann, folders: ""));
    }

    [Fact]
    public async Task A_draft_is_created_in_a_new_Mailbox_and_updated_by_its_creation_id()
    {
        using var ann = await nodes.NewUserAsync();
        var responses = await ann.SendAsync(
            ("Mailbox/set", Json("'create':('box':('name':'Ideas'))")),
            ("Email/set", Json(
                $"'ifInState':'{await StateAsync(ann, "Email")}','create':('d':('mailboxIds':('#box':true),"
                + "'subject':'Hi','keywords':('$draft':true))),"
                + "'update':('#d':('mailboxIds/#box':null,'mailboxIds/F1':true))")),
            ("Email/get", Json("'ids':['#d'],'properties':['blobId','threadId','size']")));
        var created = responses[1]![1]!["created"]!["d"]!;
        Assert.True(JsonNode.DeepEquals(created, responses[2]![1]!["list"]![0]), responses.ToJsonString());
        Assert.Equal("F1 | $draft", await ShowAsync(ann, (string)created["id"]!));
    }

    [Fact]
    public async Task A_full_mailbox_refuses_new_copies_but_allows_moves_and_the_Trash()
    {
        using var ann = await nodes.NewUserAsync("100K");
        var blob = await ann.UploadAsync(Encoding.ASCII.GetBytes(Letter + new string('x', 70_000)));
        var email = $"('blobId':'{blob}','mailboxIds':('F1':true))";
        var made = await CallAsync(ann, "Email/import", $"'emails':('a':{email},'b':{email})");
        Assert.Equal("overQuota", ErrorOf(made, "b"));
        var (id, sent) = ((string)made["created"]!["a"]!["id"]!, await ann.FolderAsync("sent"));
        Assert.Equal("overQuota", await UpdateAsync(ann, id, $"'mailboxIds/{sent}':true,'keywords/x':true"));
        Assert.Null(await UpdateAsync(ann, id, $"'mailboxIds':('{sent}':true)"));
        Assert.Equal($"{sent} | ", await ShowAsync(ann, id));
        Assert.Null(await UpdateAsync(ann, id, $"'mailboxIds/{await ann.FolderAsync("trash")}':true"));
    }

    [Fact]
    public async Task Moves_to_and_from_Junk_teach_the_filter()
    {
        using var ann = await nodes.NewUserAsync();
        var (id, other) = (await ImportAsync(ann), await ImportAsync(ann, $"'{await ann.FolderAsync("sent")}':true"));
        await UpdateAsync(ann, id, $"'mailboxIds':('{await ann.FolderAsync("junk")}':true)");
        Assert.Equal(1, await NumberAsync(ann, "SELECT kind FROM junk_lesson WHERE mailbox = $1"));
        await SetAsync(ann, $"'update':('{id}':('mailboxIds':('F1':true)),'{other}':('mailboxIds':('F1':true)))");
        Assert.Equal(2, await NumberAsync(ann, "SELECT kind FROM junk_lesson WHERE mailbox = $1"));
        Assert.Equal("F1 | ", await ShowAsync(ann, other));
    }

    [Fact]
    public async Task Rights_on_a_shared_folder_decide_and_hidden_copies_stay()
    {
        using JmapClient ann = await nodes.NewUserAsync(), bob = await nodes.NewUserAsync();
        var (id, hidden) = (await ImportAsync(ann, "'F1':true,'F2':true"), await ImportAsync(ann, "'F2':true"));
        await ShareAsync(ann, bob, "lrs");
        Assert.Null(await UpdateAsync(bob, id, "'keywords/$seen':true", ann));
        Assert.Equal("forbidden", await UpdateAsync(bob, id, "'keywords':('x':true)", ann));
        Assert.Equal("forbidden", await UpdateAsync(bob, id, "'keywords':('$flagged':true)", ann));
        Assert.Equal("invalidProperties", await UpdateAsync(bob, id, "'mailboxIds/F2':true", ann));
        Assert.Equal("notFound", await UpdateAsync(bob, hidden, "'keywords/$seen':true", ann));
        Assert.Equal(
            "forbidden", ErrorOf(await SetAsync(bob, $"'accountId':'{ann.AccountId}','destroy':['{id}']"), id));

        await ShareAsync(ann, bob, "lrste");
        var responses = await bob.SendAsync(("Email/copy", Json(
            $"'fromAccountId':'{ann.AccountId}','onSuccessDestroyOriginal':true,'create':("
            + $"'a':('id':'{id}','mailboxIds':('F3':true)),'b':('id':'{id}','mailboxIds':('F1':true)),"
            + $"'c':('id':'{hidden}','mailboxIds':('F1':true)))")));
        Assert.Equal(("alreadyExists", "notFound"), (ErrorOf(responses[0]![1]!, "b"), ErrorOf(responses[0]![1]!, "c")));
        Assert.Equal([id], JmapClient.Texts(responses[1]![1]!["destroyed"]));
        Assert.Equal(("F3 | $seen", "F2 | "), (await ShowAsync(bob, id), await ShowAsync(ann, id)));
        Assert.Equal(
            "fromAccountNotFound",
            await ann.ErrorAsync("Email/copy", Json($"'fromAccountId':'{bob.AccountId}','create':()")));
    }

    /// <summary>Returns the id of the Email, or the type of the error.</summary>
    protected static async Task<string> ImportAsync(JmapClient user, string folders = "'F1':true", string text = Letter)
    {
        var blob = await user.UploadAsync(Encoding.UTF8.GetBytes(text));
        var made =
            await CallAsync(user, "Email/import", $"'emails':('c':('blobId':'{blob}','mailboxIds':({folders})))");
        return ErrorOf(made, "c") ?? (string)made["created"]!["c"]!["id"]!;
    }

    protected static async Task<string> StateAsync(JmapClient user, string type) =>
        (string)(await CallAsync(user, $"{type}/get", "'ids':[]"))["state"]!;

    private static string Json(string fields) => $"({fields})".Replace('\'', '"').Replace('(', '{').Replace(')', '}');

    private static Task<JsonNode> CallAsync(JmapClient user, string method, string fields) =>
        user.CallAsync(method, Json(fields));

    private static Task<JsonNode> SetAsync(JmapClient user, string fields) => CallAsync(user, "Email/set", fields);

    private static string? ErrorOf(JsonNode set, string id) =>
        (string?)(set["notCreated"]?[id] ?? set["notUpdated"]?[id] ?? set["notDestroyed"]?[id])?["type"];

    /// <summary>Updates an object of any type, and returns the type of the error.</summary>
    private static async Task<string?> UpdateAsync(
        JmapClient user, string id, string patch, JmapClient? owner = null) =>
        ErrorOf(
            await CallAsync(
                user, id[0] switch { 'F' => "Mailbox/set", 'P' => "PushSubscription/set", _ => "Email/set" },
                $"'accountId':'{(owner ?? user).AccountId}','update':('{id}':({patch}))"),
            id);

    private static async Task<string> ShowAsync(JmapClient user, string id)
    {
        var email = (await CallAsync(user, "Email/get", $"'ids':['{id}']"))["list"]![0]!;
        return $"{Keys("mailboxIds")} | {Keys("keywords")}";

        string Keys(string name) => string.Join(' ', email[name]!.AsObject().Select(one => one.Key).Order());
    }

    private Task<string> ShareAsync(JmapClient owner, JmapClient user, string rights) => nodes.AdminAsync(
        "POST", $"users/{owner.Address}/shares",
        new { kind = "folder", name = "INBOX", grantee = user.Address, rights });

    private async Task<long> NumberAsync(JmapClient user, string sql) =>
        (await nodes.All[0].Node.Services.GetRequiredService<ISqlEngine>().ReadAsync(
            session => session.ListAsync(sql, row => row.Number(0), Ids.Account(user.AccountId)!.Value.Value), Token))
        .Single();
}
