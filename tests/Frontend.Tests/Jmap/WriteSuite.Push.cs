using System.Buffers.Text;
using System.Net;
using System.Net.ServerSentEvents;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Frontend.Tests.RoundTrips;
using MailCluster.Jmap.Push;
using MailCluster.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace MailCluster.Frontend.Tests.Jmap;

public sealed class PostgresWriteTests(PostgresWriteNodes nodes) : WriteSuite(nodes), IClassFixture<PostgresWriteNodes>
{
    [Fact]
    public async Task A_drain_ends_the_streams_and_the_next_owner_sends_the_outstanding_push()
    {
        using var ann = await Nodes.NewUserAsync();
        var owner = Nodes.All.First(node => WriteNodes.Owns(node, ann));
        using var there = await WriteNodes.ConnectAsync(owner, ann.Address, JmapNode.Password);
        Assert.True(JsonNode.DeepEquals(ann.Session["capabilities"], there.Session["capabilities"]));
        await SubscribeAsync(ann, "drain");
        (Nodes.Push.NextStatus["drain"], Nodes.Push.NextRetryAfter["drain"]) = (429, "3600");
        await ImportAsync(ann);
        var refused = await Nodes.Push.NextAsync("drain");
        using Events ending = await Events.OpenAsync(there), staying = await Events.OpenAsync(ann);

        Nodes.All.Remove(owner);
        await owner.Node.Services.GetRequiredService<IHost>().StopAsync(TestContext.Current.CancellationToken);
        await owner.DisposeAsync();
        Assert.Null(await ending.NextAsync());
        Assert.Equal(refused.Body, (await Nodes.Push.NextAsync("drain")).Body);
        await Nodes.AddNodeAsync();
        await ImportAsync(ann);
        Assert.Equal(await StateAsync(ann, "Email"), (string?)(await staying.ChangedAsync(ann))["Email"]);
        Assert.NotEqual(refused.Body, (await Nodes.Push.NextAsync("drain")).Body);
    }
}

/// <summary>This part tests event streams and push subscriptions.</summary>
public abstract partial class WriteSuite
{
    private const string Subscriptions = "SELECT count(*) FROM push_subscription WHERE account = $1";

    // These are the receiver's keys in RFC 8291 §5.
    private const string Auth = "BTBZMqHH6r4Tts7J_aSIgg";
    private const string P256dh =
        "BCVxsr7N_eNgVRqvHtD0zTZsEc6-VV-JvLexhqUzORcxaOzi6-AYWXvTBHm4bjyPjs7Vd8pZGH6SRpkNtoIAiw4";

    [Fact]
    public async Task A_stream_reports_the_types_that_Smtp_Imap_and_Jmap_change()
    {
        using var ann = await nodes.NewUserAsync();
        using var events = await Events.OpenAsync(ann, "types=Email,EmailDelivery,Mailbox,VacationResponse");
        using var smtp = new LineClient(nodes.All[0], "gateway");
        await smtp.ReadAsync("220 ");
        await smtp.AskAsync("EHLO client.test", "250 ");
        await smtp.AskAsync($"MAIL FROM:<>\r\nRCPT TO:<{ann.Address}>\r\nDATA", "354");
        await smtp.AskAsync(Letter + ".", "250");
        await ExpectAsync("Email", "EmailDelivery", "Mailbox");
        using var imap = await nodes.ImapAsync(ann);
        await imap.ImapAsync("CREATE Work");
        await ExpectAsync("Mailbox");
        await imap.ImapAsync("SELECT INBOX");
        await imap.ImapAsync("MOVE 1 Work");
        await ExpectAsync("Email", "Mailbox");

        async Task ExpectAsync(params string[] types)
        {
            var changed = await events.ChangedAsync(ann);
            Assert.Equal(types, changed.Select(one => one.Key).Order());
            Assert.Equal(await StateAsync(ann, types[^1]), (string?)changed[types[^1]]);
        }
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_stream_closes_after_a_state_and_resumes_from_its_last_event_id()
    {
        using var ann = await nodes.NewUserAsync();
        using var first = await Events.OpenAsync(ann, "types=*&closeafter=state&ping=0");
        await ImportAsync(ann);
        ann.Http.DefaultRequestHeaders.Add("Last-Event-ID", (await first.NextAsync())!.Value.EventId);
        Assert.Null(await first.NextAsync());

        using var current = await Events.OpenAsync(ann, "types=*&closeafter=no&ping=1");
        var ping = (await current.NextAsync())!.Value;
        Assert.Equal(("ping", """{"interval":1}""", null), (ping.EventType, ping.Data, ping.EventId));
        await ImportAsync(ann);
        using var behind = await Events.OpenAsync(ann);
        Assert.Equal(await StateAsync(ann, "Email"), (string?)(await behind.ChangedAsync(ann))["Email"]);
    }

    [Fact]
    public async Task A_stream_follows_a_new_share_and_is_silent_about_hidden_folders()
    {
        using JmapClient ann = await nodes.NewUserAsync(), bob = await nodes.NewUserAsync();
        await ImportAsync(ann);
        using var events = await Events.OpenAsync(bob);
        await ShareAsync(ann, bob, "lr");
        await events.ChangedAsync(ann);
        await ImportAsync(ann, "'F2':true");
        await ImportAsync(bob);
        await events.ChangedAsync(bob);
        await ImportAsync(ann);
        Assert.NotNull((await events.ChangedAsync(ann))["EmailDelivery"]);
    }

    [Theory]
    [InlineData("PUT", "password", "'password':'another long password'", 0)]
    [InlineData("PUT", "suspension", "'suspended':true", 0)]
    [InlineData("PUT", "lock", "'message':'Please pay.'", 0)]
    [InlineData("PATCH", "switches", "'off':['jmap']", 0)]
    [InlineData("DELETE", "sessions", "", 1)]
    [Trait("Tier", "full")]
    public async Task Streams_and_subscriptions_end_with_their_login(string method, string path, string body, int left)
    {
        using var ann = await nodes.NewUserAsync();
        await SubscribeAsync(ann, path);
        using var events = await Events.OpenAsync(ann);
        var sessions = JsonNode.Parse(await nodes.AdminAsync("GET", $"users/{ann.Address}/sessions"))!["items"]!;
        Assert.Equal("jmap", (string?)Assert.Single(sessions.AsArray())!["protocol"]);
        await nodes.AdminAsync(method, $"users/{ann.Address}/{path}", JsonNode.Parse(Json(body)));
        Assert.Null(await events.NextAsync());
        await Until.TrueAsync(async () => await NumberAsync(ann, Subscriptions) == left);
    }

    [Fact]
    public async Task Streams_and_subscriptions_are_limited()
    {
        using var ann = await nodes.NewUserAsync();
        var open = await Task.WhenAll(Enumerable.Range(0, 32).Select(_ => Events.OpenAsync(ann, "types=Email")));
        var refusal = await Assert.ThrowsAsync<HttpRequestException>(() => Events.OpenAsync(ann));
        Assert.Equal(HttpStatusCode.TooManyRequests, refusal.StatusCode);
        Array.ForEach(open, events => events.Dispose());

        var many = Enumerable.Range(1, 121).Select(n => $"'c{n}':('deviceClientId':'d','url':'{nodes.Push.Url}/many')");
        var set = await CallAsync(ann, "PushSubscription/set", $"'create':({string.Join(',', many)})");
        Assert.Equal((null, "overQuota"), (ErrorOf(set, "c32"), ErrorOf(set, "c33")));
        Assert.Contains("rateLimit", set.ToJsonString(), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_verified_subscription_gets_each_change_once_until_its_service_says_it_is_gone()
    {
        using var ann = await nodes.NewUserAsync();
        await CreateSubscriptionAsync(ann, $"'url':'{nodes.Push.Url}/unverified'");
        await nodes.Push.NextAsync("unverified");
        await SubscribeAsync(ann, "phone");
        nodes.Push.NextStatus["phone"] = 429;
        await ImportAsync(ann);
        await ExpectAsync();
        await ExpectAsync();
        nodes.Push.NextStatus["phone"] = 410;
        await ImportAsync(ann);
        await ExpectAsync();
        await Until.TrueAsync(async () => await NumberAsync(ann, Subscriptions) == 1);
        Assert.Equal((0, 0), (nodes.Push.CountUnread("phone"), nodes.Push.CountUnread("unverified")));

        async Task ExpectAsync() => Assert.Equal(
            Json($"'@type':'StateChange','changed':('{ann.AccountId}':('Email':'{await StateAsync(ann, "Email")}'))"),
            (await nodes.Push.NextAsync("phone")).Json.ToJsonString());
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_slow_service_delays_no_other_device_and_then_gets_the_latest_state()
    {
        using var ann = await nodes.NewUserAsync();
        await SubscribeAsync(ann, "slow");
        await SubscribeAsync(ann, "fast");
        var answer = new TaskCompletionSource();
        nodes.Push.Delays["slow"] = answer.Task;
        await ImportAsync(ann);
        await Task.WhenAll(nodes.Push.NextAsync("slow"), nodes.Push.NextAsync("fast"));
        await ImportAsync(ann);
        var latest = await nodes.Push.NextAsync("fast");
        Assert.Equal(0, nodes.Push.CountUnread("slow"));
        answer.SetResult();
        Assert.Equal(latest.Body, (await nodes.Push.NextAsync("slow")).Body);
    }

    [Fact]
    public async Task A_subscription_belongs_to_its_app_password_and_hides_its_secrets()
    {
        using var ann = await nodes.NewUserAsync();
        var own = await SubscribeAsync(ann, "main");
        var made = await nodes.AdminAsync("POST", $"users/{ann.Address}/app-passwords", new { name = "tablet" });
        using var app =
            await WriteNodes.ConnectAsync(nodes.All[0], ann.Address, (string)JsonNode.Parse(made)!["password"]!);
        var id = (string)(await CreateSubscriptionAsync(app, $"'url':'{nodes.Push.Url}/app'"))["id"]!;
        Assert.Equal("notFound", await UpdateAsync(app, own, "'types':null"));
        Assert.Equal("invalidProperties", await UpdateAsync(app, id, "'verificationCode':'wrong'"));
        Assert.Equal("invalidProperties", await UpdateAsync(app, id, $"'url':'{nodes.Push.Url}/other'"));
        Assert.Equal("forbidden", await app.ErrorAsync("PushSubscription/get", Json("'properties':['url']")));
        var set = await CallAsync(app, "PushSubscription/set", $"'update':('{id}':('expires':'2999-01-01T00:00:00Z'))");
        Assert.Equal(
            Json($"'list':[('id':'{id}','deviceClientId':'d','verificationCode':null,"
                + $"'expires':'{set["updated"]![id]!["expires"]}','types':null)],'notFound':[]"),
            (await app.CallAsync("PushSubscription/get")).ToJsonString());

        await nodes.AdminAsync("DELETE", $"users/{ann.Address}/app-passwords/tablet");
        await Until.TrueAsync(async () => await NumberAsync(ann, Subscriptions) == 1);
        Assert.Null(await UpdateAsync(ann, own, "'types':null"));
        Assert.Equal(1, await NumberAsync(ann, Subscriptions));
    }

    [Fact]
    public async Task A_subscription_needs_an_allowed_https_url_and_valid_keys()
    {
        using var ann = await nodes.NewUserAsync();
        var url = $"'url':'{nodes.Push.Url}/refused'";
        (string Fields, string Property)[] cases =
        [
            ($"'url':'{nodes.Push.ForbiddenUrl}/refused'", "url"),
            (url.Replace("https", "http", StringComparison.Ordinal), "url"),
            ($"{url},'verificationCode':'mine'", "verificationCode"),
            ($"{url},'expires':'2001-01-01T00:00:00Z'", "expires"),
            ($"{url},'keys':('p256dh':'{P256dh.Replace('V', 'W')}','auth':'{Auth}')", "keys"),
        ];
        foreach (var (fields, property) in cases)
        {
            Assert.Equal([property], JmapClient.Texts((await CreateSubscriptionAsync(ann, fields))["properties"]));
        }
    }

    [Fact]
    public async Task A_message_is_encrypted_and_signed_with_the_key_of_the_session()
    {
        using var ann = await nodes.NewUserAsync();
        await CreateSubscriptionAsync(
            ann, $"'url':'{nodes.Push.Url}/keys','keys':('p256dh':'{P256dh}=','auth':'{Auth}==')");
        var (headers, body) = await nodes.Push.NextAsync("keys");
        Assert.Equal(("aes128gcm", "86400"), (headers["Content-Encoding"], headers["TTL"]));
        Assert.Equal([0, 0, 16, 0, 65, 4], body[16..22]);

        var key = (string)ann.Session["capabilities"]!["urn:ietf:params:jmap:webpush-vapid"]!["applicationServerKey"]!;
        var parts = headers["Authorization"].Split('=', '.', ',');
        Assert.Equal(("vapid t", key), (parts[0], parts[^1]));
        Assert.Equal(nodes.Push.Url, (string?)JsonNode.Parse(Base64Url.DecodeFromChars(parts[2]))!["aud"]);
        var point = Base64Url.DecodeFromChars(key);
        using var signer = ECDsa.Create(
            new ECParameters { Curve = ECCurve.NamedCurves.nistP256, Q = new() { X = point[1..33], Y = point[33..] } });
        Assert.True(signer.VerifyData(
            Encoding.ASCII.GetBytes($"{parts[1]}.{parts[2]}"), Base64Url.DecodeFromChars(parts[3]),
            HashAlgorithmName.SHA256));
    }

    [Fact]
    public void The_encryption_gives_the_example_of_Rfc_8291()
    {
        var expected = Base64Url.DecodeFromChars(
            "DGv6ra1nlYgDCS1FRnbzlwAAEABBBP4z9KsN6nGRTbVYI_c7VJSPQTBtkgcy27mlmlMoZIIgDll6e3vCYLocInmYWAmS6Tlz"
            + "AC8wEqKK6PBru3jl7A_yl95bQpu6cVPTpK4Mqgkf1CXztLVBSt2Ks3oZwbuwXPXLWyouBWLVWGNWQexSgSxsj_Qulcy4a-fN");
        using var sender = ECDiffieHellman.Create(new ECParameters
        {
            Curve = ECCurve.NamedCurves.nistP256,
            D = Base64Url.DecodeFromChars("yfWPiYE-n46HLnH0KqZOF1fJJU3MYrct3AELtAQ-oRw"),
        });
        Assert.Equal(expected, PushEncryption.Parse(P256dh, Auth)!.Encrypt(
            [.. "When I grow up, I want to be a watermelon"u8], sender, expected[..16]));
    }

    /// <summary>Returns the id of a verified subscription to Emails.</summary>
    protected async Task<string> SubscribeAsync(JmapClient user, string device)
    {
        await CreateSubscriptionAsync(user, $"'url':'{nodes.Push.Url}/{device}','types':['Email']");
        var verification = (await nodes.Push.NextAsync(device)).Json;
        var id = (string)verification["pushSubscriptionId"]!;
        Assert.Null(await UpdateAsync(user, id, $"'verificationCode':'{verification["verificationCode"]}'"));
        return id;
    }

    protected static async Task<JsonNode> CreateSubscriptionAsync(JmapClient user, string fields)
    {
        var set = await CallAsync(user, "PushSubscription/set", $"'create':('c':('deviceClientId':'d',{fields}))");
        return (set["created"] ?? set["notCreated"])!["c"]!;
    }

    private protected sealed class Events(Stream stream) : IDisposable
    {
        private readonly IAsyncEnumerator<SseItem<string>> _items =
            SseParser.Create(stream).EnumerateAsync(Token).GetAsyncEnumerator(Token);

        public static async Task<Events> OpenAsync(JmapClient user, string query = "types=*&closeafter=no&ping=0") =>
            new(await user.Http.GetStreamAsync($"/jmap/events?{query}", Token));

        /// <summary>Returns null at the end. It gives up before the stream's periodic check could help.</summary>
        public async Task<SseItem<string>?> NextAsync() =>
            await _items.MoveNextAsync().AsTask().WaitAsync(TimeSpan.FromSeconds(45), Token) ? _items.Current : null;

        /// <summary>Returns the states of the next event, which must concern only this user's account.</summary>
        public async Task<JsonObject> ChangedAsync(JmapClient owner)
        {
            var changed = JsonNode.Parse((await NextAsync())!.Value.Data)!["changed"]!.AsObject();
            Assert.Equal([owner.AccountId], changed.Select(one => one.Key));
            return changed[0]!.AsObject();
        }

        public void Dispose() => stream.Dispose();
    }
}
