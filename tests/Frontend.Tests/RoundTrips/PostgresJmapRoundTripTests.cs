using System.Text.Json.Nodes;
using MailCluster.Actors.Storage;
using MailCluster.Jmap.Core;
using MailCluster.Messages;
using MailCluster.Messages.Stored;
using MailCluster.Testing;
using Xunit;
using static MailCluster.Frontend.Tests.Jmap.IndexedMailbox;

namespace MailCluster.Frontend.Tests.RoundTrips;

/// <summary>Checks JMAP's budgets of round trips, in a mailbox with 60 threads that has an index.</summary>
public sealed class PostgresJmapRoundTripTests(CountedNode node) : IClassFixture<CountedNode>, IAsyncLifetime
{
    private JmapClient _client = null!;
    private LineClient _imap = null!;
    private JsonArray _screen = [];

    private string Newest => (string)_screen[1]![1]!["ids"]![0]!;

    public async ValueTask InitializeAsync()
    {
        var user = $"u0@{await node.AddDomainAsync()}";
        (_imap, _client) = (await node.ImapAsync(user), await node.JmapAsync(user));
        var messages = string.Join(' ', Enumerable.Range(0, 60).Select(Reply).Select(Literal));
        await _imap.ImapAsync($"APPEND INBOX {messages}");
        await _imap.ImapAsync($"APPEND Sent {messages}");
        await _imap.ImapAsync("SELECT INBOX");
        await _client.CallAsync("Mailbox/get");
    }

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        _imap.Dispose();
        return default;
    }

    [Fact]
    public Task The_first_screen_keeps_its_budget_without_cached_previews() => node.AssertAtMostAsync(6, ShowAsync);

    [Theory]
    [InlineData("NOOP", 3)]
    [InlineData("STORE 60 +FLAGS (\\Seen)", 5)]
    [InlineData("MOVE 60 Trash", 7)]
    [InlineData("APPEND INBOX {21+}\r\nMessage-ID: <a@x>\r\n\r\n", 7)]
    public async Task The_first_screen_also_indexes_and_parses_what_is_new(string command, int budget)
    {
        await ShowAsync();
        await _imap.ImapAsync(command);
        await node.AssertAtMostAsync(budget, ShowAsync);
    }

    [Fact]
    public async Task The_first_screen_keeps_its_budget_after_deliveries_if_old_previews_are_not_in_memory()
    {
        await CacheInStoreAsync();
        var text = string.Concat(Enumerable.Repeat("A line of text\r\n", 4000));
        for (var topic = 0; topic < 10; topic++)
        {
            await node.SendAsync(Reply(100 + (topic / 2)) + text, _client.Address);
        }

        await Until.TrueAsync(async () =>
            (await _imap.ImapAsync("STATUS INBOX (MESSAGES)")).Contains("MESSAGES 70", StringComparison.Ordinal));
        await node.AssertAtMostAsync(8, ShowAsync);
    }

    [Fact]
    public async Task Changes_with_nothing_new_take_one_round_trip()
    {
        await ShowAsync();
        await node.AssertAtMostAsync(1, async () => Assert.All(
            await _client.SendAsync(
                ("Mailbox/changes", new { sinceState = _screen[0]![1]!["state"] }),
                ("Email/changes", new { sinceState = _screen[2]![1]!["state"] }),
                ("Thread/changes", new { sinceState = _screen[3]![1]!["state"] })),
            answer => Assert.Empty(answer![1]!["updated"]!.AsArray())));
    }

    [Theory]
    [InlineData("NOOP")]
    [InlineData("STORE 1 +FLAGS (\\Deleted)")]
    public async Task Opening_and_flagging_do_not_wait_for_earlier_flags_to_be_indexed(string command)
    {
        await _imap.ImapAsync(command);
        await ShowAsync();
        string[] ids = [Newest];
        foreach (var keyword in (string[])["$seen", "$flagged", "work"])
        {
            var update = new JsonObject { [Newest] = new JsonObject { [$"keywords/{keyword}"] = true } };
            await node.AssertAtMostAsync(3, () => _client.CallAsync("Email/set", new { update }));
            await node.AssertAtMostAsync(3, async () => Assert.NotNull(
                (await _client.CallAsync("Email/get", new { ids, fetchAllBodyValues = true }))
                    ["list"]![0]!["keywords"]![keyword]));
        }
    }

    [Fact]
    public async Task An_update_with_nothing_to_write_reads_the_account_once()
    {
        await ShowAsync();
        var update = new JsonObject { [Newest] = new JsonObject { ["keywords/$seen"] = null } };
        await node.AssertAtMostAsync(2, () => _client.CallAsync("Email/set", new { update }));
    }

    [Fact]
    public async Task A_list_reads_what_another_node_has_cached_in_one_round_trip()
    {
        var ids = await CacheInStoreAsync();

        await node.AssertAtMostAsync(2, () => ListAsync("keywords", "size", "blobId"));
        await node.AssertAtMostAsync(3, async () => Assert.Equal(
            Enumerable.Repeat("cached", 120),
            (await ListAsync("subject", "preview"))["list"]!.AsArray().Select(one => (string)one!["preview"]!)));

        Task<JsonNode> ListAsync(params string[] properties) => _client.CallAsync("Email/get", new { ids, properties });
    }

    [Fact]
    public async Task Opening_a_message_with_an_attachment_reads_its_body_once()
    {
        await _imap.ImapAsync("APPEND INBOX " + Literal(
            "Content-Type: multipart/mixed; boundary=b\r\n\r\n--b\r\n\r\nHello\r\n--b\r\nContent-Type: a/b\r\n"
            + "Content-Transfer-Encoding: base64\r\n\r\n"
            + Convert.ToBase64String(new byte[1 << 20], Base64FormattingOptions.InsertLineBreaks) + "\r\n--b--\r\n"));
        var ids = (await _client.CallAsync("Email/query", new { filter = new { minSize = 1 << 20 } }))["ids"];

        foreach (var budget in (int[])[4, 3])
        {
            await node.AssertAtMostAsync(budget, async () => Assert.Equal(
                "Hello",
                (string?)(await _client.CallAsync("Email/get", new { ids, fetchAllBodyValues = true }))
                    ["list"]![0]!["bodyValues"]!["1"]!["value"]));
        }
    }

    [Theory]
    [InlineData("Identity", 5)]
    [InlineData("EmailSubmission", 3)]
    [InlineData("VacationResponse", 3)]
    [InlineData("SieveScript", 3)]
    [InlineData("Quota", 2)]
    public async Task Unchanged_settings_are_read_within_their_budget(string type, int budget)
    {
        await _client.CallAsync($"{type}/get");
        await node.AssertAtMostAsync(budget, () => _client.CallAsync($"{type}/get"));
    }

    [Fact]
    public async Task A_submission_with_its_record_keeps_its_budget()
    {
        await _imap.ImapAsync("APPEND INBOX " + Literal($"To: {_client.Address}\r\n\r\n"));
        var emailId = (await _client.CallAsync("Email/query"))["ids"]![0];
        var identityId = (await _client.CallAsync("Identity/get"))["list"]![0]!["id"];
        var k = new { identityId, emailId };

        await node.AssertAtMostAsync(14, async () =>
            Assert.Null((await _client.CallAsync("EmailSubmission/set", new { create = new { k } }))["notCreated"]));
    }

    private static Dictionary<string, object> Get(string resultOf, string name, string path, string properties) =>
        new() { ["#ids"] = new { resultOf, name, path }, ["properties"] = properties.Split() };

    private async Task<string[]> CacheInStoreAsync()
    {
        var ids = JmapClient.Texts((await _client.CallAsync("Email/query"))["ids"]);
        var head = CachedForm.Of(MessageHead.Of("Subject: cached\r\n\r\n"u8.ToArray()));
        var outline = CachedForm.Of(new MessageOutline { Preview = "cached" });
        var entries = ids.Select(id => Ids.Email(id)!.Value).SelectMany(body =>
            new CachedOctets[] { new(body, CachedText.Envelope, head), new(body, CachedText.Outline, outline) });
        await node.Service<IMessageCache>().WriteAsync([.. entries], TestContext.Current.CancellationToken);
        return ids;
    }

    /// <summary>Sends the request of RFC 8621 §4.10, after a Mailbox/get.</summary>
    private async Task ShowAsync()
    {
        const string listed = "threadId mailboxIds keywords hasAttachment from subject receivedAt size preview";
        var filter = new { inMailbox = "F1" };
        _screen = await _client.SendAsync(
            ("Mailbox/get", "{}"),
            ("Email/query", new { filter, collapseThreads = true, limit = 50, calculateTotal = true }),
            ("Email/get", Get("1", "Email/query", "/ids", "threadId")),
            ("Thread/get", Get("2", "Email/get", "/list/*/threadId", "emailIds")),
            ("Email/get", Get("3", "Thread/get", "/list/*/emailIds", listed)));
        Assert.InRange(_screen[4]![1]!["list"]!.AsArray().Count, 99, 100);
    }
}
