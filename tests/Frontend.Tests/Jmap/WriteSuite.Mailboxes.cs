using System.Text.Json.Nodes;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Frontend.Tests.Jmap;

/// <summary>This part tests Mailbox/set.</summary>
public abstract partial class WriteSuite
{
    [Fact]
    public async Task A_tree_is_created_in_any_order_and_keeps_its_settings_when_it_moves()
    {
        using var ann = await nodes.NewUserAsync();
        var made = (await MailboxesAsync(
            ann,
            "'create':('c':('name':'Child','parentId':'#p','sortOrder':7),'p':('name':'Café'))"))["created"]!;
        var (parent, child) = ((string)made["p"]!["id"]!, (string)made["c"]!["id"]!);
        Assert.Equal((true, 0), ((bool)made["p"]!["isSubscribed"]!, (int)made["p"]!["totalEmails"]!));
        Assert.Equal("invalidProperties", await UpdateAsync(ann, parent, $"'parentId':'{child}'"));
        Assert.Null(
            await UpdateAsync(ann, parent, "'name':'Top','parentId':'F1','isSubscribed':false,'totalEmails':0"));

        Assert.Equal($"Child {parent}  7 true", await DescribeAsync(ann, child));
        Assert.Equal("Top F1  0 false", await DescribeAsync(ann, parent));
        using var imap = await nodes.ImapAsync(ann);
        var subscribed = await imap.ImapAsync("LSUB \"\" *");
        Assert.Contains("INBOX/Top/Child", subscribed, StringComparison.Ordinal);
        Assert.DoesNotContain("Caf", subscribed, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("'name':''", "name")]
    [InlineData("'name':'a/b'", "name")]
    [InlineData("'name':'a\\u0000'", "name")]
    [InlineData("'name':'Other Users'", "name")]
    [InlineData("'name':'a','parentId':'#c'", "parentId")]
    [InlineData("'name':'a','role':'trash'", "role")]
    [InlineData("'name':'a','role':'inbox'", "role")]
    [InlineData("'name':'a','sortOrder':2147483648", "sortOrder")]
    [InlineData("'name':'a','totalEmails':5", "totalEmails")]
    public async Task An_invalid_Mailbox_is_neither_created_nor_made_by_an_update(string fields, string property)
    {
        using var ann = await nodes.NewUserAsync();
        var sent = await ann.FolderAsync("sent");
        var set = await MailboxesAsync(ann, $"'create':('c':({fields})),'update':('{sent}':({fields}))");
        Assert.Equal([property], JmapClient.Texts(set["notCreated"]!["c"]!["properties"]));
        Assert.Equal([property], JmapClient.Texts(set["notUpdated"]![sent]!["properties"]));
        Assert.Equal((string?)set["oldState"], await StateAsync(ann, "Mailbox"));
    }

    [Fact]
    public async Task Mailboxes_swap_names_and_roles_and_a_new_one_replaces_a_destroyed_one()
    {
        using var ann = await nodes.NewUserAsync();
        var (sent, junk) = (await ann.FolderAsync("sent"), await ann.FolderAsync("junk"));
        var set = await MailboxesAsync(
            ann, $"'update':('{sent}':('name':'Junk','role':'junk'),'{junk}':('name':'Sent','role':'sent')),"
            + $"'create':('t':('name':'Trash','role':'trash')),'destroy':['{await ann.FolderAsync("trash")}']");
        Assert.Equal("Junk  junk 0 true", await DescribeAsync(ann, sent));
        Assert.Equal("Sent  sent 0 true", await DescribeAsync(ann, junk));
        Assert.Equal((string?)set["created"]!["t"]!["id"], await ann.FolderAsync("trash"));
        Assert.Equal("forbidden", await UpdateAsync(ann, "F1", "'name':'Other'"));
    }

    [Fact]
    public async Task A_Mailbox_is_destroyed_only_without_children_and_with_consent_for_its_Emails()
    {
        using var ann = await nodes.NewUserAsync();
        await UpdateAsync(ann, "F3", "'parentId':'F2'");
        var id = await ImportAsync(ann, "'F1':true,'F3':true");
        var set = await MailboxesAsync(ann, "'destroy':['F1','F2','F3','F99']");
        Assert.Equal(
            ("forbidden", "mailboxHasChild", "mailboxHasEmail", "notFound"),
            (ErrorOf(set, "F1"), ErrorOf(set, "F2"), ErrorOf(set, "F3"), ErrorOf(set, "F99")));

        // More messages than one commit may remove.
        using var imap = await nodes.ImapAsync(ann);
        await UpdateAsync(ann, "F2", "'name':'a'");
        await UpdateAsync(ann, "F3", "'name':'b'");
        await imap.ImapAsync("SELECT a/b");
        for (var doubling = 0; doubling < 10; doubling++)
        {
            await imap.ImapAsync("COPY 1:* a/b");
        }

        set = await MailboxesAsync(ann, "'destroy':['F2','F3'],'onDestroyRemoveEmails':true");
        Assert.Equal(["F2", "F3"], JmapClient.Texts(set["destroyed"]));
        Assert.Equal("F1 | ", await ShowAsync(ann, id));
    }

    [Fact]
    public async Task A_new_shared_Mailbox_inherits_the_grants_and_each_user_subscribes_alone()
    {
        using JmapClient ann = await nodes.NewUserAsync(), bob = await nodes.NewUserAsync();
        await ShareAsync(ann, bob, "lrk");
        var set = await MailboxesAsync(bob, $"'accountId':'{ann.AccountId}','create':('top':('name':'a'),"
            + "'sub':('name':'a','parentId':'F1'),'hidden':('name':'a','parentId':'F2'))");
        Assert.Equal(("forbidden", "invalidProperties"), (ErrorOf(set, "top"), ErrorOf(set, "hidden")));
        var id = (string)set["created"]!["sub"]!["id"]!;
        Assert.Equal("forbidden", await UpdateAsync(bob, id, "'name':'b'", ann));
        Assert.Equal("forbidden", await UpdateAsync(bob, id, "'role':'trash'", ann));
        Assert.Equal("notFound", await UpdateAsync(bob, "F2", "'sortOrder':1", ann));
        await UpdateAsync(ann, id, "'isSubscribed':true");
        await UpdateAsync(bob, id, "'isSubscribed':false", ann);
        Assert.Equal(
            ("a F1  0 true", "a F1  0 false"), (await DescribeAsync(ann, id), await DescribeAsync(bob, id, ann)));
    }

    [Fact]
    public async Task Names_are_normalized_and_a_duplicate_names_the_existing_Mailbox()
    {
        using var ann = await nodes.NewUserAsync();
        var set = await MailboxesAsync(
            ann, "'create':('a':('name':'e\u0301²'),'b':('name':'\u00E9²'),'c':('name':'inbox')),"
            + "'update':('F2':('name':'\u212B'),'F3':('name':'inbox'))");
        Assert.Equal("\u00E9² \u00C5", $"{set["created"]!["a"]!["name"]} {set["updated"]!["F2"]!["name"]}");
        Assert.All(["b", "c", "F3"], id => Assert.Equal("alreadyExists", ErrorOf(set, id)));
        Assert.Equal((string?)set["created"]!["a"]!["id"], (string?)set["notCreated"]!["b"]!["existingId"]);
    }

    [Fact]
    public async Task A_read_only_account_allows_only_changes_of_subscriptions()
    {
        using JmapClient ann = await nodes.NewUserAsync(), bob = await nodes.NewUserAsync();
        await ShareAsync(ann, bob, "lr");
        Assert.Equal("forbidden", await UpdateAsync(bob, "F1", "'isSubscribed':false,'sortOrder':3", ann));
        Assert.Null(await UpdateAsync(bob, "F1", "'isSubscribed':false", ann));
        Assert.EndsWith("0 false", await DescribeAsync(bob, "F1", ann), StringComparison.Ordinal);
        Assert.Equal(
            "accountReadOnly",
            await bob.ErrorAsync("Mailbox/set", Json($"'accountId':'{ann.AccountId}','destroy':['F1']")));
    }

    [Fact]
    public async Task Each_change_of_a_shared_commit_sees_the_earlier_ones()
    {
        using var ann = await nodes.NewUserAsync();
        var set = await MailboxesAsync(
            ann, "'create':('a':('name':'a','role':'important'),'b':('name':'b','role':'important'),"
            + "'c':('name':'b','sortOrder':4)),'update':('F2':('parentId':'F3','name':'x'),'F3':('name':'y'),"
            + "'F4':('parentId':'F5'),'F5':('parentId':'F4'),'F6':('name':'y'))");

        Assert.Equal(
            ("invalidProperties", "invalidProperties", "alreadyExists"),
            (ErrorOf(set, "b"), ErrorOf(set, "F5"), ErrorOf(set, "F6")));
        Assert.Equal("b   4 true", await DescribeAsync(ann, (string)set["created"]!["c"]!["id"]!));
        Assert.Equal("x F3 archive 0 true", await DescribeAsync(ann, "F2"));
        using var imap = await nodes.ImapAsync(ann);
        Assert.Matches(@"\\Important.* ""?a\b", await imap.ImapAsync("LIST (SPECIAL-USE) \"\" *"));
    }

    [Fact]
    public async Task Hundreds_of_Mailboxes_are_created_renamed_and_destroyed_with_few_reads_of_the_account()
    {
        const string indexWrites = "SELECT version FROM email_index WHERE mailbox = $1";
        using var ann = await nodes.NewUserAsync();
        var email = await ImportAsync(ann);
        var before = await NumberAsync(ann, indexWrites);
        var create = Enumerable.Range(0, 600)
            .ToDictionary(n => $"c{n}", n => new { name = $"n{n}", parentId = n < 10 ? null : $"#c{n % 10}" });

        var made = (await ann.CallAsync("Mailbox/set", new { create }))["created"]!.AsObject();
        var update = made.ToDictionary(one => (string)one.Value!["id"]!, one => new { name = one.Key });
        await UpdateAsync(ann, email, $"'mailboxIds':({string.Join(',', update.Keys.Select(id => $"'{id}':true"))})");
        Assert.Equal(600, (await ann.CallAsync("Mailbox/set", new { update }))["updated"]!.AsObject().Count);
        Assert.Equal($"c599 {made["c9"]!["id"]}  0 true", await DescribeAsync(ann, (string)made["c599"]!["id"]!));
        await ann.CallAsync("Mailbox/set", new { destroy = update.Keys.Skip(590), onDestroyRemoveEmails = true });
        await ann.CallAsync("Email/set", new { destroy = new[] { email } });
        await ann.CallAsync("Mailbox/set", new { destroy = update.Keys });

        Assert.Equal(6, (await ann.CallAsync("Mailbox/query"))["ids"]!.AsArray().Count);
        Assert.InRange(await NumberAsync(ann, indexWrites) - before, 3, 25);
    }

    private static Task<JsonNode> MailboxesAsync(JmapClient user, string fields) =>
        CallAsync(user, "Mailbox/set", fields);

    private static async Task<string> DescribeAsync(JmapClient user, string id, JmapClient? owner = null)
    {
        var found = await CallAsync(user, "Mailbox/get", $"'accountId':'{(owner ?? user).AccountId}','ids':['{id}']");
        var one = found["list"]![0]!;
        return $"{one["name"]} {one["parentId"]} {one["role"]} {one["sortOrder"]} {one["isSubscribed"]}";
    }
}
