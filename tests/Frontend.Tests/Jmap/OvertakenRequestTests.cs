using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Actors.Sharing;
using MailCluster.Jmap;
using MailCluster.Jmap.Core;
using MailCluster.Shared.Sasl;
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
        var changes = await CallAsync(request, "Email/changes", JsonSerializer.Serialize(new { sinceState }));
        var inbox = await CallAsync(request, "Mailbox/get", """{"ids": ["F1"]}""");

        Assert.Equal([id], Texts(changes[list]));
        Assert.Equal(0, (int)inbox["list"]![0]!["unreadEmails"]!);
        Assert.Equal((null, (string?)changes["newState"]), ((string?)set["oldState"], (string?)set["newState"]));
    }

    [Fact]
    public async Task An_update_of_an_Email_that_was_moved_to_a_new_Mailbox_finds_it()
    {
        using var box = await AddAsync(node);
        var id = await box.AppendAsync(Reply(1));
        var request = await BeginRequestAsync(box);
        await CallAsync(request, "Mailbox/get", "{}");
        await box.ImapAsync("CREATE Work", "MOVE 1 Work");

        var set = await CallAsync(request, "Email/set", $$"""{"update": {"{{id}}": {"keywords/$seen": true} } }""");

        Assert.Null(set["notUpdated"]?.ToJsonString());
        Assert.Equal("1 0 1 0", await box.CountAsync("Work"));
    }

    private async Task<JmapRequest> BeginRequestAsync(IndexedMailbox box)
    {
        var tenant = await node.SqlAsync("SELECT CAST(tenant AS text) FROM account WHERE id = $1", box.Number);
        var user = new SaslIdentity(new(box.Number), new(int.Parse(tenant.Single(), null)), box.Ann.Address);
        return new(new DefaultHttpContext(), user, node.Service<AccessDependencies>(), node.Service<EmailIndexer>())
        {
            Using = [Capability.Mail],
        };
    }

    private async Task<JsonObject> CallAsync(JmapRequest request, string method, string json)
    {
        var arguments = JsonNode.Parse(json)!.AsObject();
        arguments["accountId"] = request.Primary.Id;
        var runner = node.Service<JmapFeatures>().GetRequiredService<CallRunner>();
        var response = Assert.Single(await runner.RunAsync(request, [new(method, arguments, "0")]));
        Assert.True(response.Name == method, response.Arguments.ToJsonString());
        return response.Arguments;
    }
}
