using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Actors.Jobs;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Shared;
using MailCluster.Testing;
using MailKit;
using MimeKit;
using Xunit;

namespace MailCluster.Frontend.Tests.Jmap;

/// <summary>A node whose JMAP submissions follow its second submission listener, which has low limits.</summary>
public abstract class SendingNode(bool isCluster) : ManagedNode(isCluster)
{
    protected override void Configure(Dictionary<string, string> settings)
    {
        (settings["Jmap:Enabled"], settings["Jmap:AllowPlainHttp"]) = ("true", "true");
        (settings["Jmap:SubmissionBinding"], settings["Outbound:Enabled"]) = ("strict", "true");
        foreach (var (key, value) in new Dictionary<string, string>
        {
            ["Name"] = "strict", ["Role"] = "Submission", ["Endpoint"] = "127.0.0.1:0", ["MaxMessageSize"] = "400000",
            ["MaxRecipientsPerMessage"] = "3", ["MessageRateLimit"] = "12", ["MessageRateSource"] = "User",
        })
        {
            settings[$"Smtp:Bindings:2:{key}"] = value;
        }
    }
}

public sealed class SqliteSendingNode() : SendingNode(isCluster: false);

public sealed class PostgresSendingNode() : SendingNode(isCluster: true);

public sealed class SqliteJmapSendingTests(SqliteSendingNode node)
    : SendingSuite(node), IClassFixture<SqliteSendingNode>
{
    [Theory]
    [InlineData("INSERT ON jmap_submission", "destroyed")]
    [InlineData("INSERT ON jmap_journal", "destroyed")]
    [InlineData("INSERT ON tombstone", "notDestroyed")]
    public async Task A_store_failure_after_the_mail_was_accepted_is_not_a_method_error(string write, string outcome)
    {
        var responses = await SubmitWithFailingAsync(write);

        Assert.Equal(["EmailSubmission/set", "Email/set"], responses.Select(one => (string)one![0]!));
        Assert.NotNull(responses[0]![1]!["created"]);
        Assert.NotNull(responses[1]![1]![outcome]);
    }
}

public sealed class PostgresJmapSendingTests(PostgresSendingNode node)
    : SendingSuite(node), IClassFixture<PostgresSendingNode>;

/// <summary>Submissions, identities, vacation responses, scripts and quotas. Each test has its own tenant.</summary>
public abstract partial class SendingSuite(ManagedNode node) : IAsyncLifetime
{
    private string _d = "";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private JmapClient Ann { get; set; } = null!;

    public async ValueTask InitializeAsync() => Ann = await ConnectAsync($"ann@{_d = await node.AddTenantAsync()}");

    public ValueTask DisposeAsync()
    {
        Ann?.Dispose();
        GC.SuppressFinalize(this);
        return default;
    }

    [Fact]
    public async Task A_submission_reaches_all_recipients_without_bcc_and_delivery_fields()
    {
        var body = string.Concat(Enumerable.Repeat(".a line with a dot\r\n", 15_000));
        var email = await DraftAsync(
            $"Delivered-To: old@{_d}\r\nX-Original-To: old@{_d}\r\nFrom: ann@{_d}\r\nTo: Team: ann@{_d}, ANN@{_d};\r\n"
            + $"Cc:\r\nBcc: bob@{_d}", body);

        var sent = await SubmitAsync(email);

        Same(Envelope($"ann@{_d}", $"ann@{_d}", $"bob@{_d}"), sent["envelope"]);
        Same("final", sent["undoStatus"]);
        Same((await ListAsync("Email", new { ids = new[] { email } }))[0]!["threadId"], sent["threadId"]);
        using var copy = await ReceiveAsync("bob");
        Assert.Equal(body, copy.TextBody!.ReplaceLineEndings("\r\n"));
        Assert.Empty(copy.Bcc);
        Assert.NotNull(copy.MessageId);
        Assert.DoesNotContain(copy.Headers, field => field.Value == $"old@{_d}");
        Assert.Matches(@"^from \[127.0.0.1\].*with HTTP\s", copy.Headers["Received"]);
        Has($"bob@{_d}", await node.OkAsync($"trace --id {Id(sent)[1..]}"));
    }

    [Fact]
    public async Task Each_refusal_has_its_error_type_and_sends_nothing()
    {
        var (ann, bob, far) = ($"ann@{_d}", $"bob@{_d}", $"bob@{await node.AddTenantAsync()}");
        var email = await DraftAsync($"From: {ann}");

        Same("noRecipients", (await SubmitAsync(email))["type"]);
        Same(3, (await SubmitAsync(email, Envelope(ann, bob, bob, bob, bob)))["maxRecipients"]);
        foreach (var bad in (string[])
        [
            $"nobody@{_d}", "bob", $"{bob}> NOTIFY=NEVER", "a b@far.test", "a@b\r\nDATA",
            $"{bob}\uFF1E\u3000ORCPT\uFF1Drfc822\uFF1Bx", $"{bob}\uFF1E\u3000ORCPT\uFF1Drfc822\uFF1Bx\uFF20y",
        ])
        {
            Same(new[] { bad }, (await SubmitAsync(email, Envelope(ann, bob, bad)))["invalidRecipients"]);
        }

        Same("forbiddenMailFrom", (await SubmitAsync(email, Envelope(bob, bob, far)))["type"]);
        Same("forbiddenFrom", (await SubmitAsync(await DraftAsync($"From: {bob}\r\nTo: {bob}, {far}")))["type"]);
        Same("forbiddenMailFrom", (await SubmitAsync(email, Envelope(bob, bob)))["type"]);
        Same("forbiddenFrom", (await SubmitAsync(await DraftAsync($"From: {bob}\r\nTo: {bob}")))["type"]);
        Same("invalidEmail", (await SubmitAsync(await DraftAsync($"To: {bob}\r\nstray\r\nBcc: {far}")))["type"]);
        var twoAuthors = await SubmitAsync(await DraftAsync($"From: {ann}, {bob}\r\nTo: {bob}"));
        Same(new JsonArray("invalidEmail", new JsonArray("from")), Pick(twoAuthors, "type", "properties"));
        var large = await DraftAsync($"To: {bob}", string.Concat(Enumerable.Repeat("12345678\r\n", 40_000)));
        Same(new JsonArray("tooLarge", 400_000), Pick(await SubmitAsync(large), "type", "maxSize"));
        var delayed = Envelope(ann, bob);
        delayed["mailFrom"]!["parameters"] = new JsonObject { ["HOLDFOR"] = "60" };
        Same(new JsonArray("envelope"), (await SubmitAsync(email, delayed))["properties"]);
        using var other = await ConnectAsync(bob);
        var foreign = new { identityId = Id((await ListAsync("Identity"))[0]), emailId = email };
        var refused = await other.CallAsync("EmailSubmission/set", new { create = new { k = foreign } });
        Same(new JsonArray("identityId", "emailId"), refused["notCreated"]!["k"]!["properties"]);
        foreach (var switches in (string[])["--sending off", "--sending on --smtp off"])
        {
            await node.OkAsync($"user switches {ann} {switches}");
            Same("forbiddenToSend", (await SubmitAsync(email, Envelope(ann, bob)))["type"]);
        }

        Assert.Empty(await node.DescribeAsync(bob));
        Assert.Empty(await ListAsync("EmailSubmission"));
        Has("not one of yours", await node.OkAsync($"trace --address {far}"));
    }

    [Fact]
    public async Task The_listeners_message_rate_and_the_users_sending_limit_apply()
    {
        await node.OkAsync($"sending set --user ann@{_d} --user-per-hour 1");
        var email = await DraftAsync($"From: ann@{_d}\r\nTo: bob@{_d}\r\nSubject: Grüße");
        var envelope = Envelope($"ann@{_d}", "a@bücher.test", "jörg@far.test");
        envelope["mailFrom"]!["parameters"] = new JsonObject { ["ENVID"] = "a +b", ["size"] = "1" };

        var body = new BodyId(Convert.ToInt64(Id(await SubmitAsync(email, envelope))[1..], 16));
        var one = new { identityId = Id((await ListAsync("Identity"))[0]), emailId = email };
        var many = await Ann.CallAsync(
            "EmailSubmission/set", new { create = Enumerable.Range(0, 30).ToDictionary(n => $"k{n}", _ => one) });

        Assert.Equal(
            ["a@xn--bcher-kva.test a +b", "jörg@far.test a +b"],
            await node.SqlAsync("SELECT recipient || ' ' || envid FROM spool WHERE body = $1 ORDER BY 1", body.Value));
        Has("held", await node.OkAsync($"trace --id {body.Value:X}"));
        Same("rateLimit", many["notCreated"]!["k29"]!["type"]);
    }

    [Fact]
    public async Task Only_an_original_recipient_may_have_a_value_in_utf8()
    {
        // The limit holds the message in the queue, so that its rows can be read.
        await node.OkAsync($"sending set --user ann@{_d} --user-per-hour 1");
        var email = await DraftAsync($"From: ann@{_d}");
        var envelope = Envelope($"ann@{_d}", "a@far.test", "b@far.test");

        // As xtext, U+4E30 would become "+4E30", which means "N30".
        envelope["mailFrom"]!["parameters"] = new JsonObject { ["ENVID"] = "utf-8;\u4E30" };
        Same(new JsonArray("envelope"), (await SubmitAsync(email, envelope))["properties"]);

        envelope["mailFrom"]!["parameters"] = new JsonObject { ["ENVID"] = "utf-8;a+b" };
        envelope["rcptTo"]![0]!["parameters"] = new JsonObject { ["orcpt"] = "utf-8;\u4E30@far.test" };
        var body = Convert.ToInt64(Id(await SubmitAsync(email, envelope))[1..], 16);
        Assert.Equal(["utf-8;a+b"], await node.SqlAsync("SELECT DISTINCT envid FROM spool WHERE body = $1", body));
    }

    [Fact]
    public async Task Records_can_be_queried_followed_and_destroyed_but_not_cancelled()
    {
        var since = await StateAsync("EmailSubmission");
        string[] emails = [await DraftAsync($"To: bob@{_d}"), await DraftAsync($"To: bob@{_d}")];
        string[] ids = [Id(await SubmitAsync(emails[0])), Id(await SubmitAsync(emails[1]))];
        var sort = new[] { new { property = "sentAt" } };

        var first = await Ann.CallAsync("EmailSubmission/changes", new { sinceState = since, maxChanges = 1 });
        Same(new object[] { ids[..1], true }, Pick(first, "created", "hasMoreChanges"));
        Same(ids, (await Ann.CallAsync("EmailSubmission/query", new { sort }))["ids"]);
        var filter = new { emailIds = emails[1..], undoStatus = "final", after = "2020-01-01T00:00:00Z" };
        Same(ids[1..], (await Ann.CallAsync("EmailSubmission/query", new { filter }))["ids"]);
        Same("cannotUnsend", (await UpdateAsync("EmailSubmission", ids[0], new { undoStatus = "canceled" }))!["type"]);
        Assert.Null(await DestroyAsync("EmailSubmission", ids[0]));
        var changes =
            await Ann.CallAsync("EmailSubmission/queryChanges", new { sort, sinceQueryState = first["newState"] });
        Same(new object[] { ids[..1], new[] { new { id = ids[1], index = 0 } } }, Pick(changes, "removed", "added"));

        await node.SqlAsync("UPDATE jmap_submission SET sent = sent - 7 * 86400000 WHERE id = $1", ids[1]);
        await node.Service<IEnumerable<Job[]>>().SelectMany(jobs => jobs).Single(job => job.Name == "expired-records")
            .Batch("", Cancelled);
        Assert.Empty(await ListAsync("EmailSubmission"));
    }

    [Fact]
    public async Task Only_one_of_several_submissions_with_the_same_state_is_sent()
    {
        var k = new { identityId = Id((await ListAsync("Identity"))[0]), emailId = await DraftAsync($"To: bob@{_d}") };
        var arguments = new { create = new { k }, ifInState = await StateAsync("EmailSubmission") };

        var results =
            await Task.WhenAll(Enumerable.Range(0, 4).Select(_ => Ann.ErrorAsync("EmailSubmission/set", arguments)));

        Assert.Equal(3, results.Count(result => result == "stateMismatch"));
        Assert.Single(await ListAsync("EmailSubmission"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Mail_of_a_shared_mailbox_is_filed_once_and_a_refused_draft_stays(bool isMovedByClient)
    {
        var accountId = await ShareAsync("read,write,send");
        await node.OkAsync($"shared-mailbox set info@{_d} --copy-sent on");
        var identityId = Id(Assert.Single(await ListAsync("Identity", new { accountId })));
        var good = await DraftAsync($"From: info@{_d}\r\nTo: bob@{_d}", account: accountId);
        var bad = await DraftAsync($"From: info@{_d}", account: accountId);
        var inMailbox = await Ann.FolderAsync("sent", accountId);
        var move = new { mailboxIds = new JsonObject { [inMailbox] = true } };
        string[] both = ["#good", "#bad"];

        var responses = await Ann.SendAsync(("EmailSubmission/set", new
        {
            accountId,
            create = new { good = new { identityId, emailId = good }, bad = new { identityId, emailId = bad } },
            onSuccessUpdateEmail = isMovedByClient ? both.ToDictionary(id => id, _ => move) : null,
            onSuccessDestroyEmail = isMovedByClient ? null : both,
        }));

        Assert.Equal(["EmailSubmission/set 0", "Email/set 0"], responses.Select(one => $"{one![0]} {one[2]}"));
        await Until.TrueAsync(
            async () => await node.SqlAsync("SELECT '' FROM spool WHERE sender = $1", $"info@{_d}") is []);
        var sent = await Ann.CallAsync("Email/query", new { accountId, filter = new { inMailbox } });
        Assert.Equal(isMovedByClient, Assert.Single(JmapClient.Texts(sent["ids"])) == good);
        var others = new { inMailboxOtherThan = new[] { inMailbox } };
        Same(new[] { bad }, (await Ann.CallAsync("Email/query", new { accountId, filter = others }))["ids"]);
    }

    [Fact]
    public async Task A_user_without_smtp_sends_only_if_jmap_is_turned_on_explicitly()
    {
        var email = await DraftAsync($"To: bob@{_d}");
        await node.OkAsync($"tenant switches {_d} --smtp off");
        Same("forbiddenToSend", (await SubmitAsync(email))["type"]);

        await node.OkAsync($"user switches ann@{_d} --imap off --jmap on");

        Same("final", (await SubmitAsync(email))["undoStatus"]);
    }

    [Fact]
    public async Task A_call_whose_objects_all_fail_keeps_the_state()
    {
        foreach (var type in (string[])["Identity", "EmailSubmission", Vacation, "SieveScript"])
        {
            var ifInState = await StateAsync(type);
            var set = await Ann.CallAsync($"{type}/set", new { ifInState, create = new { k = new { bad = 1 } } });
            Same(ifInState, set["newState"]);
        }
    }

    [Fact]
    public async Task A_failure_of_a_later_submission_does_not_hide_a_sent_one()
    {
        var a = new { identityId = Id((await ListAsync("Identity"))[0]), emailId = await DraftAsync($"To: bob@{_d}") };
        var create = new { a, b = a with { identityId = "other" } };

        await node.SqlAsync("ALTER TABLE jmap_identity RENAME TO away");
        var set = (await Ann.SendAsync(("EmailSubmission/set", new { create })))[0]![1]!;
        await node.SqlAsync("ALTER TABLE away RENAME TO jmap_identity");

        Same("final", set["created"]?["a"]?["undoStatus"]);
        Has("server", (string)set["notCreated"]!["b"]!["type"]!);
    }

    /// <summary>Sends and destroys a draft while a trigger of SQLite refuses one kind of write.</summary>
    protected async Task<JsonArray> SubmitWithFailingAsync(string write)
    {
        var k = new { identityId = Id((await ListAsync("Identity"))[0]), emailId = await DraftAsync($"To: bob@{_d}") };
        await node.SqlAsync($"CREATE TRIGGER failing BEFORE {write} BEGIN SELECT RAISE(ABORT, 'failing'); END");
        var responses = await Ann.SendAsync(
            ("EmailSubmission/set", new { create = new { k }, onSuccessDestroyEmail = new JsonArray("#k") }));
        await node.SqlAsync("DROP TRIGGER failing");
        return responses;
    }

    private static string Id(JsonNode? one) =>
        (string?)one?["id"] ?? throw new InvalidOperationException(one?.ToJsonString());

    private static void Has(string part, string text) => Assert.Contains(part, text, StringComparison.Ordinal);

    private static void Same(object? expected, JsonNode? actual) =>
        Assert.Equal(JsonSerializer.Serialize(expected), JsonSerializer.Serialize(actual));

    private static JsonArray Pick(JsonNode? one, params string[] names) =>
        [.. names.Select(name => one![name]?.DeepClone())];

    private static JsonObject Envelope(string from, params string[] to)
    {
        return new() { ["mailFrom"] = Address(from), ["rcptTo"] = new JsonArray([.. to.Select(Address)]) };

        static JsonObject Address(string email) => new() { ["email"] = email, ["parameters"] = null };
    }

    private Task<JmapClient> ConnectAsync(string login) => new JmapClient(
        new($"http://{node.Running.Node.Listeners.First(one => one.Binding == "web").Endpoint}"), login,
        ManagedNode.Password).ConnectAsync();

    /// <summary>Makes Ann a member of a new shared mailbox, and returns its account.</summary>
    private async Task<string> ShareAsync(string rights, string name = "info")
    {
        await node.OkAsync($"shared-mailbox add {name}@{_d}");
        await node.OkAsync($"shared-mailbox add-member {name}@{_d} ann@{_d} --rights {rights}");
        return (await Ann.ConnectAsync()).Session["accounts"]!.AsObject().Last().Key;
    }

    private async Task<string> DraftAsync(string header, string body = "Hello.\r\n", string? account = null)
    {
        var blobId = await Ann.UploadAsync(Encoding.UTF8.GetBytes($"{header}\r\n\r\n{body}"), account: account);
        var k = new { blobId, mailboxIds = new JsonObject { [await Ann.FolderAsync("drafts", account)] = true } };
        var set = await Ann.CallAsync("Email/import", new { accountId = account ?? Ann.AccountId, emails = new { k } });
        return Id(set["created"]?["k"] ?? set);
    }

    private async Task<MimeMessage> ReceiveAsync(string user)
    {
        using var client = await node.LogInAsync($"{user}@{_d}");
        await client.Inbox.OpenAsync(FolderAccess.ReadOnly, Cancelled);
        await Until.TrueAsync(async () =>
        {
            await client.NoOpAsync(Cancelled);
            return client.Inbox.Count > 0;
        });
        return await client.Inbox.GetMessageAsync(0, Cancelled);
    }

    private async Task<JsonNode> SubmitAsync(string emailId, JsonObject? envelope = null) => await CreateAsync(
        "EmailSubmission", new { identityId = Id((await ListAsync("Identity"))[0]), emailId, envelope });

    private async Task<JsonArray> ListAsync(string type, object? arguments = null) =>
        (await Ann.CallAsync($"{type}/get", arguments))["list"]!.AsArray();

    private async Task<string> StateAsync(string type) => (string)(await Ann.CallAsync($"{type}/get"))["state"]!;

    /// <summary>Returns the created object or the error.</summary>
    private async Task<JsonNode> CreateAsync(string type, object k)
    {
        var set = await Ann.CallAsync($"{type}/set", new { create = new { k } });
        return (set["created"] ?? set["notCreated"])!["k"]!;
    }

    /// <summary>Returns the error, or null.</summary>
    private async Task<JsonNode?> UpdateAsync(string type, string id, object patch, string? account = null) =>
        (await Ann.CallAsync(
            $"{type}/set",
            new { accountId = account ?? Ann.AccountId, update = new Dictionary<string, object> { [id] = patch } }))
        ["notUpdated"]?[id];

    private async Task<string?> DestroyAsync(string type, string id) =>
        (string?)(await Ann.CallAsync($"{type}/set", new { destroy = new[] { id } }))["notDestroyed"]?[id]!["type"];
}
