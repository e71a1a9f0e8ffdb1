using System.Text.Json.Nodes;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Frontend.Tests.Jmap;

/// <summary>This part tests the Email/set that creates a draft and destroys its last version.</summary>
public abstract partial class WriteSuite
{
    [Theory]
    [InlineData("'colour':1", "invalidProperties")]
    [InlineData("'attachments':[('blobId':'U1')]", "blobNotFound")]
    [InlineData("'attachments':[('blobId':'LARGE')]", "overQuota")]
    public async Task A_refused_save_keeps_drafts_but_destroys_other_Emails(string fields, string error)
    {
        using var ann = await nodes.NewUserAsync("100K");
        var byKeyword = IdOf(await SaveAsync(ann, "'subject':'a'"));
        var byFolder = await ImportAsync(ann, $"'{await ann.FolderAsync("drafts")}':true");
        var other = await ImportAsync(ann);
        fields = fields.Replace("LARGE", await ann.UploadAsync(new byte[100_000]), StringComparison.Ordinal);

        var set = await SaveAsync(ann, fields, byKeyword, byFolder, other);

        Assert.Equal((error, "forbidden"), (ErrorOf(set, "d"), ErrorOf(set, byKeyword)));
        Assert.Equal(new[] { byKeyword, byFolder }.Order(), await ListEmailsAsync(ann));
    }

    [Fact]
    public async Task The_quota_counts_the_old_draft_as_free_only_if_it_goes_in_the_same_commit()
    {
        using var ann = await nodes.NewUserAsync("100K");
        var file = $"'attachments':[('blobId':'{await ann.UploadAsync(new byte[50_000])}')]";
        var first = IdOf(await SaveAsync(ann, file));
        var before = await NumberAsync(ann, LastModSeq);

        var second = IdOf(await SaveAsync(ann, $"{file},'subject':'longer'", first));
        var repeated = await SaveAsync(ann, file, first);
        var mixed = await SetAsync(ann, $"'create':('d':{Draft(file)},'bad':()),'destroy':['{second}']");

        Assert.Equal(("overQuota", "overQuota"), (ErrorOf(repeated, "d"), ErrorOf(mixed, "d")));
        Assert.Equal([second], await ListEmailsAsync(ann));
        Assert.Equal(before + 1, await NumberAsync(ann, LastModSeq));
    }

    [Fact]
    public async Task Simultaneous_saves_both_succeed_and_only_one_destroys_the_old_draft()
    {
        using var ann = await nodes.NewUserAsync();
        var file = $"'attachments':[('blobId':'{await ann.UploadAsync(new byte[100_000])}')]";
        var old = IdOf(await SaveAsync(ann, file));

        var saves = await Task.WhenAll(SaveAsync(ann, file, old), SaveAsync(ann, file, old));

        Assert.Equal([null, "notFound"], saves.Select(set => ErrorOf(set, old)).Order());
        Assert.Equal(saves.Select(IdOf).Order(), await ListEmailsAsync(ann));
    }

    [Fact]
    public async Task A_draft_holds_any_recipient_but_is_sent_only_to_a_valid_one()
    {
        using var ann = await nodes.NewUserAsync();
        var identityId = (await ann.CallAsync("Identity/get"))["list"]![0]!["id"];
        var own = ann.Address;
        string?[] valid = [$"Lee, Kim <{own}>;", $"\"Zoë\" <mailto:{own}>", $"{own} <{own}>", $"\u00A0{own}\r\n"];
        string?[] invalid =
        [
            null, "", "<", "Kim <kim@", $"{own}>, <{own}", $"b@x.test, Kim <{own}>", $"a\r\nBcc: {own}", "a\0\"\\",
            new('ä', 2000), $"a{new string(' ', 2000)}b", $"b＠x.test, Kim <{own}>", $"{own[..^1]}ｇ..",
        ];
        foreach (var email in valid.Concat(invalid))
        {
            object[] from = [new { email = own }];
            var d = new { mailboxIds = new { F2 = true }, from, to = from.Prepend(new { email }) };
            var emailId = IdOf(await ann.CallAsync("Email/set", new { create = new { d } }));
            var stored = (await CallAsync(ann, "Email/get", $"'ids':['{emailId}']"))["list"]![0]!;
            var s = new { identityId, emailId };
            var sent = await ann.CallAsync("EmailSubmission/set", new { create = new { s } });

            Assert.Equal(own, (string?)stored["to"]!.AsArray()[^1]!["email"]);
            Assert.Null(stored["bcc"]);
            Assert.True(valid.Contains(email) == ErrorOf(sent, "s") is null, $"{email}: {sent}");
        }
    }

    [Theory]
    [InlineData("Email/set", "'create':('d':('mailboxIds':('F1':true),'attachments':[('blobId':'U1')]))", true)]
    [InlineData("Email/set", "'ifInState':'old','create':('d':('mailboxIds':('F1':true)))", true)]
    [InlineData("Email/set", "'accountId':'gone','create':('d':('mailboxIds':('F1':true)))", true)]
    [InlineData("Email/set", "'#ifInState':(),'create':('d':('mailboxIds':('F1':true)))", true)]
    [InlineData("Email/set", "'create':[('mailboxIds':('F1':true))]", true)]
    [InlineData("Email/import", "'emails':('d':('mailboxIds':('F1':true),'blobId':'U1'))", true)]
    [InlineData("Email/import", "'emails':('d':('mailboxIds':('F1':true),'blobId':'BLOB'))", false)]
    [InlineData("Email/set", "'create':('d':('mailboxIds':('F1':true)))", false)]
    public async Task A_later_call_destroys_the_old_draft_only_if_the_new_one_was_saved(
        string method, string save, bool isKept)
    {
        using var ann = await nodes.NewUserAsync();
        var old = IdOf(await SaveAsync(ann, "'subject':'a'"));
        save = save.Replace("BLOB", $"B{old[1..]}", StringComparison.Ordinal);

        await ann.SendAsync((method, Json(save)), ("Email/set", Json($"'destroy':['{old}']")));

        Assert.Equal(isKept, Assert.Single(await ListEmailsAsync(ann)) == old);
    }

    [Theory]
    [InlineData("'subject':'b'", null, null)]
    [InlineData("'attachments':[('blobId':'U1')]", "forbidden", "blobNotFound")]
    public async Task A_save_that_first_destroys_the_old_draft_leaves_one_version(
        string fields, string? notDestroyed, string? notCreated)
    {
        using var ann = await nodes.NewUserAsync();
        var old = IdOf(await SaveAsync(ann, "'subject':'a'"));

        var responses = await ann.SendAsync(
            ("Email/set", Json($"'destroy':['{old}']")), ("Email/set", Json($"'create':('d':{Draft(fields)})")),
            ("Email/query", "{}"));

        var first = responses[0]![1]!;
        var second = responses[1]![1]!;
        Assert.Equal(["0", "1", "2"], responses.Select(one => (string)one![2]!));
        Assert.Equal((notDestroyed, notCreated), (ErrorOf(first, old), ErrorOf(second, "d")));
        Assert.Null(first["created"] ?? first["notCreated"] ?? second["destroyed"] ?? second["notDestroyed"]);
        Assert.Equal((string?)first["newState"], (string?)second["oldState"]);
        Assert.Equal([notCreated is null ? IdOf(second) : old], JmapClient.Texts(responses[2]![1]!["ids"]));
    }

    [Fact]
    public async Task A_refused_save_in_two_calls_with_empty_arguments_keeps_the_draft()
    {
        using var ann = await nodes.NewUserAsync();
        var old = IdOf(await SaveAsync(ann, "'subject':'a'"));
        var refused = Draft("'colour':1");

        await ann.SendAsync(
            ("Email/set", Json($"'create':(),'update':(),'destroy':['{old}']")),
            ("Email/set", Json($"'create':('d':{refused}),'update':(),'destroy':[]")));

        Assert.Equal([old], await ListEmailsAsync(ann));
    }

    [Fact]
    public async Task A_draft_with_an_empty_message_id_gets_a_new_one()
    {
        using var ann = await nodes.NewUserAsync();

        var id = IdOf(await SaveAsync(ann, "'messageId':['']"));

        Assert.NotNull((await CallAsync(ann, "Email/get", $"'ids':['{id}']"))["list"]![0]!["messageId"]);
    }

    [Fact]
    public async Task A_sent_draft_is_destroyed_although_another_save_was_refused()
    {
        using var ann = await nodes.NewUserAsync();
        var identity = (await ann.CallAsync("Identity/get"))["list"]![0]!["id"];
        var id = IdOf(await SaveAsync(ann, $"'from':[('email':'{ann.Address}')],'to':[('email':'{ann.Address}')]"));
        var send = $"'create':('s':('identityId':'{identity}','emailId':'{id}')),'onSuccessDestroyEmail':['#s']";

        await ann.SendAsync(("Email/set", Json("'create':('bad':())")), ("EmailSubmission/set", Json(send)));

        Assert.DoesNotContain(id, await ListEmailsAsync(ann));
    }

    /// <summary>Twake Mail did this (linagora/tmail-flutter#892).</summary>
    [Fact]
    public async Task A_new_draft_may_repeat_its_creation_id_as_its_id()
    {
        using var ann = await nodes.NewUserAsync();

        var id = IdOf(await SaveAsync(ann, "'id':'d'"));

        Assert.Equal([id], await ListEmailsAsync(ann));
    }

    /// <summary>See apache/james-project#1995, linagora/tmail-flutter#3810 and cyrusimap/cyrus-imapd#3151.</summary>
    [Fact]
    public async Task A_draft_can_repeat_a_part_of_one_that_an_earlier_call_has_destroyed()
    {
        using var ann = await nodes.NewUserAsync();
        var old = IdOf(await SaveAsync(ann, $"'attachments':[('blobId':'{await ann.UploadAsync(new byte[9])}')]"));
        var get = await CallAsync(ann, "Email/get", $"'ids':['{old}']");
        var draft = Draft($"'attachments':{get["list"]![0]!["attachments"]}");

        await SetAsync(ann, $"'destroy':['{old}']");
        var saved = await SetAsync(ann, $"'create':('d':{draft})");

        var changes = await CallAsync(ann, "Email/changes", $"'sinceState':'{get["state"]}'");
        Assert.Equal([IdOf(saved)], JmapClient.Texts(changes["created"]));
        Assert.Equal([old], JmapClient.Texts(changes["destroyed"]));
    }

    private static string Draft(string fields) => $"('mailboxIds':('F1':true),'keywords':('$draft':true),{fields})";

    private static Task<JsonNode> SaveAsync(JmapClient user, string fields, params string[] replaced) => SetAsync(
        user, $"'create':('d':{Draft(fields)}),'destroy':[{string.Join(',', replaced.Select(id => $"'{id}'"))}]");

    private static string IdOf(JsonNode save)
    {
        Assert.True(save["created"] is not null, save.ToJsonString());
        return (string)save["created"]!["d"]!["id"]!;
    }

    private static async Task<IEnumerable<string>> ListEmailsAsync(JmapClient user) =>
        JmapClient.Texts((await user.CallAsync("Email/query"))["ids"]).Order();
}
