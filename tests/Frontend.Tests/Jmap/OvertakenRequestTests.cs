using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Actors.Mailboxes.Access;
using MailCluster.Actors.Mailboxes.JmapIndex;
using MailCluster.Jmap;
using MailCluster.Jmap.Core;
using MailCluster.Shared.Sasl;
using MailCluster.Testing;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Xunit;
using static MailCluster.Frontend.Tests.Jmap.IndexedMailbox;
using static MailCluster.Testing.JmapClient;

namespace MailCluster.Frontend.Tests.Jmap;

/// <summary>Runs the calls of one request without HTTP, so that another client can write between them.</summary>
[Collection(nameof(SqliteIndexNode))]
public sealed class OvertakenRequestTests(SqliteIndexNode node)
{
    [Theory]
    [InlineData("STORE 1 +FLAGS (\\Seen)", """{"update": {"EMAIL": {"keywords/$seen": true}}}""", "updated")]
    [InlineData("MOVE 1 Archive", """{"update": {"EMAIL": {"mailboxIds/F1": null}}}""", "updated")]
    [InlineData("STORE 1 +FLAGS (\\Deleted)", """{"destroy": ["EMAIL"]}""", "destroyed")]
    public async Task Later_calls_see_the_change_that_left_Email_set_nothing_to_write(
        string command, string sameChange, string list)
    {
        using var box = await AddAsync(node);
        var id = await box.AppendAsync(Reply(1));
        var request = await BeginRequestAsync(box);
        var sinceState = (string?)(await CallAsync(request, "Email/get", """{"ids": []}"""))["state"];
        await box.ImapAsync(command);

        var set = await CallAsync(request, "Email/set", sameChange.Replace("EMAIL", id, StringComparison.Ordinal));
        var changes = await CallAsync(request, "Email/changes", new { sinceState });
        var inbox = await CallAsync(request, "Mailbox/get", """{"ids": ["F1"]}""");

        Assert.Equal([id], Texts(changes[list]));
        Assert.Equal(0, (int)inbox["list"]![0]!["unreadEmails"]!);
        Assert.Equal((null, (string?)changes["newState"]), ((string?)set["oldState"], (string?)set["newState"]));
    }

    [Fact]
    public async Task IfInState_fails_if_another_client_has_made_the_same_change()
    {
        using var box = await AddAsync(node);
        var id = await box.AppendAsync(Reply(1));
        var request = await BeginRequestAsync(box);
        var ifInState = (await CallAsync(request, "Email/get", """{"ids": []}"""))["state"];
        await box.ImapAsync("STORE 1 +FLAGS (\\Seen)");

        var response = await RunAsync(request, "Email/set", new { ifInState, update = MarkRead(id) });

        Assert.Equal("stateMismatch", (string?)response.Arguments["type"]);
    }

    [Theory]
    [InlineData("MOVE 1:2 Work", "2 0 2 0")]
    [InlineData("COPY 1 Work;STORE 1 +FLAGS (\\Deleted)", "1 0 1 0")]
    public async Task An_update_finds_an_Email_that_was_moved_to_a_new_Mailbox(string commands, string counts)
    {
        using var box = await AddAsync(node);
        var update = MarkRead(await box.AppendAsync(Reply(1)), await box.AppendAsync(Reply(2)));
        var request = await BeginRequestAsync(box);
        await box.ImapAsync(["CREATE Work", .. commands.Split(';')]);

        var set = await CallAsync(request, "Email/set", new { update });

        Assert.Null(set["notUpdated"]?.ToJsonString());
        Assert.Equal(counts, await box.CountAsync("Work"));
    }

    [Theory]
    [InlineData("Email/get", "ids", "id", "list")]
    [InlineData("Thread/get", "ids", "threadId", "list")]
    [InlineData("SearchSnippet/get", "emailIds", "id", "list")]
    [InlineData("Email/parse", "blobIds", "blobId", "parsed")]
    public async Task A_read_finds_an_Email_that_was_moved_to_a_new_Mailbox(
        string method, string argument, string property, string result)
    {
        using var box = await AddAsync(node);
        await box.AppendAsync(Reply(1));
        var id = (string)(await box.Ann.CallAsync("Email/get"))["list"]![0]![property]!;
        var request = await BeginRequestAsync(box);
        await box.ImapAsync("CREATE Work", "MOVE 1 Work");

        var found = await CallAsync(request, method, $$"""{"{{argument}}": ["{{id}}"]}""");

        Assert.Contains($"\"{id}\"", found[result]?.ToJsonString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Email")]
    [InlineData("Thread")]
    public async Task The_state_of_a_full_listing_does_not_cover_mail_that_it_lacks(string type)
    {
        using var box = await AddAsync(node);
        await box.AppendAsync(Reply(1));
        var request = await BeginRequestAsync(box);
        await box.ImapAsync("CREATE Work", "MOVE 1 Work", $"APPEND INBOX {Literal(Reply(2))}");

        var all = await CallAsync(request, $"{type}/get", "{}");
        var changes = await box.Ann.CallAsync($"{type}/changes", new { sinceState = all["state"] });

        Assert.Equal(2, all["list"]!.AsArray().Count + Texts(changes["created"]).Length);
    }

    [Fact]
    public async Task Query_changes_keep_the_order_if_an_earlier_result_leaves_during_the_request()
    {
        using var box = await AddAsync(node);
        await box.AppendAsync(Reply(1), day: 3);
        var (kept, filter) = (await box.AppendAsync(Reply(2), day: 2), new { notKeyword = "$seen" });
        var first = await box.Ann.CallAsync("Email/query", new { filter });
        var (cached, sinceQueryState) = (Texts(first["ids"]).ToList(), first["queryState"]);
        var oldest = await box.AppendAsync(Reply(3), day: 1);
        var request = await BeginRequestAsync(box);
        await box.ImapAsync("STORE 1 +FLAGS (\\Seen)");

        Apply(await CallAsync(request, "Email/queryChanges", new { filter, sinceQueryState }));
        Apply(await box.Ann.CallAsync("Email/queryChanges", new { filter, sinceQueryState }));

        Assert.Equal([kept, oldest], cached);

        void Apply(JsonNode changes)
        {
            sinceQueryState = changes["newQueryState"];
            cached.RemoveAll(Texts(changes["removed"]).Contains);
            foreach (var added in changes["added"]!.AsArray())
            {
                cached.Insert((int)added!["index"]!, (string)added["id"]!);
            }
        }
    }

    [Theory]
    [InlineData("""{"filter": {"subject": "topic"}}""")]
    [InlineData("""{"filter": {"notKeyword": "$seen"}}""")]
    public async Task A_search_finds_an_Email_that_was_moved_to_a_new_Mailbox(string query)
    {
        using var box = await AddAsync(node);
        var id = await box.AppendAsync(Reply(1));
        var request = await BeginRequestAsync(box);
        await box.ImapAsync("CREATE Work", "MOVE 1 Work");

        Assert.Equal([id], Texts((await CallAsync(request, "Email/query", query))["ids"]));
    }

    [Fact]
    public async Task A_copy_finds_an_original_that_was_moved_to_a_new_Mailbox()
    {
        using var box = await AddAsync(node);
        await node.AppendAsync(box.Bob.Address, "Open", ["open"]);
        await node.OkAsync($"share add {box.Bob.Address} {box.Ann.Address} --folder INBOX --level write");
        var copy = new { id = await box.AppendAsync(Reply(1)), mailboxIds = new { F1 = true } };
        var request = await BeginRequestAsync(box);
        await box.ImapAsync("CREATE Work", "MOVE 1 Work");

        var result = await CallAsync(
            request, "Email/copy",
            new { accountId = box.Bob.AccountId, fromAccountId = box.Account, create = new { copy } });

        Assert.Equal(copy.id, (string?)result["created"]?["copy"]?["id"]);
    }

    [Fact]
    public async Task Destroying_an_Email_includes_its_copy_in_a_new_Mailbox()
    {
        using var box = await AddAsync(node);
        string[] destroy = [await box.AppendAsync(Reply(1))];
        var request = await BeginRequestAsync(box);
        await box.ImapAsync("CREATE Work", "COPY 1 Work");

        await CallAsync(request, "Email/set", new { destroy });

        Assert.Empty(await box.QueryAsync("{}"));
    }

    [Theory]
    [InlineData("", false)]
    [InlineData("\\Seen", true)]
    public async Task A_write_to_a_hidden_folder_does_not_show_in_the_old_state(string flags, bool hasOldState)
    {
        using var box = await AddAsync(node);
        await box.ImapAsync($"SETACL INBOX {box.Bob.Address} lrs");
        foreach (var command in (string[])["NOOP", $"APPEND Sent {Literal(Reply(2))}"])
        {
            var update = MarkRead(await box.AppendAsync(Reply(1), flags: flags));
            var request = await BeginRequestAsync(box, box.Bob);
            await box.ImapAsync(command);

            var set = await CallAsync(request, "Email/set", new { accountId = box.Account, update });

            Assert.Single(set["updated"]!.AsObject());
            Assert.Equal(hasOldState, set["oldState"] is not null);
        }
    }

    [Fact]
    public async Task IfFromInState_fails_if_the_original_changes_before_it_is_read()
    {
        using var box = await AddAsync(node);
        await box.ImapAsync($"SETACL INBOX {box.Bob.Address} lr");
        var copy = new { id = await box.AppendAsync(Reply(1)), mailboxIds = new { F1 = true } };
        var ifFromInState = (await box.Bob.CallAsync("Email/get", new { accountId = box.Account }))["state"];
        var request = await BeginRequestAsync(box, box.Bob);
        await box.ImapAsync("STORE 1 +FLAGS (\\Flagged)");

        var response = await RunAsync(
            request, "Email/copy", new { fromAccountId = box.Account, ifFromInState, create = new { copy } });

        Assert.Equal("stateMismatch", (string?)response.Arguments["type"]);
    }

    private static Dictionary<string, JsonObject> MarkRead(params string[] ids) =>
        ids.ToDictionary(id => id, _ => new JsonObject { ["keywords/$seen"] = true });

    /// <summary>Returns a request whose first call has read Ann's account.</summary>
    private async Task<JmapRequest> BeginRequestAsync(IndexedMailbox box, JmapClient? client = null)
    {
        client ??= box.Ann;
        var tenant = await node.SqlAsync("SELECT CAST(tenant AS text) FROM account WHERE id = $1", box.Number);
        var user = new SaslIdentity(
            new(Ids.Account(client.AccountId)!.Value.Value), new(int.Parse(tenant.Single(), null)), client.Address);
        var request = new JmapRequest(
            new DefaultHttpContext(), user, node.Service<AccessDependencies>(), node.Service<EmailIndexer>())
        {
            Using = [Capability.Mail],
        };
        await CallAsync(request, "Mailbox/get", new { accountId = box.Account });
        return request;
    }

    private async Task<JsonObject> CallAsync(JmapRequest request, string method, object arguments)
    {
        var response = await RunAsync(request, method, arguments);
        Assert.True(response.Name == method, response.Arguments.ToJsonString());
        return response.Arguments;
    }

    private async Task<Invocation> RunAsync(JmapRequest request, string method, object arguments)
    {
        var json = JsonNode.Parse(arguments as string ?? JsonSerializer.Serialize(arguments))!.AsObject();
        json["accountId"] ??= request.Primary.Id;
        var runner = node.Service<JmapFeatures>().GetRequiredService<CallRunner>();
        return Assert.Single(await runner.RunAsync(request, [new(method, json, "0")]));
    }
}
