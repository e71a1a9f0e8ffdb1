using System.Text.Json;
using MailCluster.Actors.Collections;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Domains.Certificates;
using Xunit;

namespace MailCluster.Frontend.Tests.Outbound.Webhooks;

[Collection(nameof(SqliteFeedbackNode))]
public sealed class SqliteWebhookTests(SqliteFeedbackNode node) : WebhookSuite(node);

[Collection(nameof(PostgresFeedbackNode))]
public sealed class PostgresWebhookTests(PostgresFeedbackNode node) : WebhookSuite(node)
{
    [Fact]
    public async Task An_event_whose_node_stops_while_sending_it_is_sent_by_the_next_node()
    {
        await using var first = new PostgresFeedbackNode();
        await using var receiver = await EventReceiver.StartAsync("127.0.0.1");
        await first.InitializeAsync();
        receiver.Answer = context => NeverAsync(context.RequestAborted);
        await first.OkAsync($"webhook add {receiver.Url}");
        await first.OkAsync("domain add moved.test");
        var interrupted = await receiver.NextAsync();
        receiver.Answer = _ => Task.FromResult(200);

        await first.ReplaceAsync("b");

        var repeated = await receiver.NextAsync();
        Assert.Equal(
            (interrupted.Headers["webhook-id"], interrupted.Body), (repeated.Headers["webhook-id"], repeated.Body));
    }
}

public abstract class WebhookSuite(FeedbackNode node)
{
    /// <summary>The only loopback address that the fixture lets tenants reach.</summary>
    private const string Allowed = "127.0.0.2";

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_tenant_gets_its_own_events_signed_and_the_host_gets_all()
    {
        var (domain, other) = (await node.AddTenantAsync(), await node.AddTenantAsync());
        var ann = $"ann@{domain}";
        await using var own = await EventReceiver.StartAsync(Allowed);
        await using var host = await EventReceiver.StartAsync("127.0.0.1");
        await node.OkAsync($"sending set --user {ann} --user-per-hour 1");
        await node.OkAsync($"quota set bob@{domain} --storage 100KiB");
        var (_, secret) = await AddAsync($"{own.Url}/hook --tenant {domain}");
        var (hostId, _) = await AddAsync($"{host.Url} --events account.changed");

        await node.OkAsync($"user add cy@{other}");
        await node.OkAsync($"user add cy@{domain}");
        var added = await own.NextAsync();
        await node.SendAsync(ann, "x@nowhere.test", $"From: {ann}\nMessage-ID: <1@a>\n\nsecret text", login: ann);
        var bounced = await own.NextAsync();
        await node.SendAsync(ann, "y@nowhere.test", $"From: {ann}\n\nsecret text", login: ann);
        var held = await own.NextAsync();
        await node.SendAsync(
            "a@far.test",
            $"bob@{domain}",
            "Subject: a\n\n" + string.Concat(Enumerable.Repeat(new string('x', 98) + "\n", 960)));
        var full = await own.NextAsync();

        Assert.Equal(("account.changed", "user.add", $"cy@{domain}"), (added.Type, added["action"], added["target"]));
        Assert.Contains(added["userId"], await node.OkAsync($"user show cy@{domain}"), StringComparison.Ordinal);
        Assert.Contains(added["tenantId"], await node.OkAsync($"tenant show {domain}"), StringComparison.Ordinal);
        Assert.Equal(("mail.bounced", "x@nowhere.test", ann), (bounced.Type, bounced["recipient"], bounced["user"]));
        Assert.Equal(("<1@a>", "limit"), (bounced["messageId"], held["reason"]));
        Assert.Equal(("mail.held", "1"), (held.Type, held["recipients"]));
        Assert.Equal(("quota.reached", $"bob@{domain}", "102400"), (full.Type, full["user"], full["limitOctets"]));
        Assert.All([added, bounced, held, full], one =>
        {
            Assert.Equal(domain, one["tenant"]);
            Assert.DoesNotContain("secret text", one.Body, StringComparison.Ordinal);
            new StandardWebhooks.StandardWebhook(secret).Verify(one.Body, HeadersOf(one));
        });
        Assert.Equal([other, domain], [(await host.NextAsync())["tenant"], (await host.NextAsync())["tenant"]]);
        await node.OkAsync($"webhook remove {hostId}");
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_failed_event_is_repeated_with_its_id_and_both_secrets_and_410_turns_the_webhook_off()
    {
        var domain = await node.AddTenantAsync();
        await using var receiver = await EventReceiver.StartAsync(Allowed);
        receiver.Answer = _ => Task.FromResult(500);
        var (id, old) = await AddAsync($"{receiver.Url} --tenant {domain}");
        var secret = (await node.OkAsync($"webhook rotate {id}")).Trim().Split(' ')[^1];

        await node.OkAsync($"user add cy@{domain}");
        var failed = await receiver.NextAsync();
        receiver.Answer = _ => Task.FromResult(410);
        var repeated = await receiver.NextAsync();

        Assert.Equal((failed.Headers["webhook-id"], failed.Body), (repeated.Headers["webhook-id"], repeated.Body));
        var signatures = repeated.Headers["webhook-signature"]!.Split(' ');
        Assert.Equal(2, signatures.Length);
        foreach (var (key, signature) in new[] { secret, old }.Zip(signatures))
        {
            repeated.Headers["webhook-signature"] = signature;
            new StandardWebhooks.StandardWebhook(key).Verify(repeated.Body, HeadersOf(repeated));
        }

        await UntilShownAsync(id, "off (The server answered 410 Gone.)");
        await node.RefusedAsync("turned off", $"webhook test {id}");
    }

    [Fact]
    public async Task Mail_that_is_deferred_for_long_causes_an_event()
    {
        var (domain, far) = (await node.AddTenantAsync(), node.AddSendingDomain());
        var ann = $"ann@{domain}";
        node.Dns.Add(far, "127.0.0.1");
        await using var receiver = await EventReceiver.StartAsync(Allowed);
        await AddAsync($"{receiver.Url} --tenant {domain}");
        await node.SendAsync(ann, $"x@{far}", $"From: {ann}\n\ntext", login: ann);

        var row = await node.SqlAsync(
            "UPDATE spool SET queued = queued - 86400000 WHERE sender = $1 RETURNING CAST(id AS text)", ann);
        await Until.TrueAsync(async () =>
        {
            await node.RunAsync($"queue retry {row[0]}");
            return receiver.Waiting > 0;
        });

        var late = await receiver.NextAsync();
        Assert.Equal(("mail.deferred", domain, $"x@{far}"), (late.Type, late["tenant"], late["recipient"]));
        await node.SqlAsync("DELETE FROM spool WHERE sender = $1 RETURNING ''", ann);
    }

    [Fact]
    public async Task A_failed_attempt_to_get_a_certificate_causes_an_event_for_the_tenant_of_the_domain()
    {
        var (domain, engine) = (await node.AddTenantAsync(), node.Service<ISqlEngine>());
        var (now, cancelled) = (TimeProvider.System.GetUtcNow(), TestContext.Current.CancellationToken);
        await using var receiver = await EventReceiver.StartAsync(Allowed);
        await AddAsync($"{receiver.Url} --tenant {domain}");
        await node.SqlAsync(
            "INSERT INTO certificate (domain, subject, folded, queue, due) SELECT id, name, folded, 0, 0 FROM domain "
            + "WHERE name = $1 RETURNING ''", domain);
        var claims = new CertificateClaims(engine);
        var row = await claims.ClaimAsync(CertificateQueue.Open, now, now.AddHours(1), cancelled);

        await claims.FinishAsync(row!, new(new(Failures: 1, Problem: "refused"), now.AddDays(1)), now, cancelled);

        var failed = await receiver.NextAsync();
        Assert.Equal(("certificate.failed", domain, "refused"), (failed.Type, failed["tenant"], failed["problem"]));
    }

    [Fact]
    public async Task Events_that_the_server_refuses_one_by_one_do_not_pause_the_webhook()
    {
        var domain = await node.AddTenantAsync();
        await using var receiver = await EventReceiver.StartAsync(Allowed);
        receiver.Answer = _ => Task.FromResult(400);
        var (id, _) = await AddAsync($"{receiver.Url} --tenant {domain}");

        await node.OkAsync($"webhook test {id}");

        await UntilShownAsync(id, "HTTP 400");
        Assert.Equal(["0"], await node.SqlAsync($"SELECT CAST(failures AS text) FROM webhook WHERE id = {id}"));
    }

    [Fact]
    public async Task A_server_that_does_not_answer_delays_no_other_webhook()
    {
        var domain = await node.AddTenantAsync();
        await using var silent = await EventReceiver.StartAsync(Allowed);
        await using var quick = await EventReceiver.StartAsync(Allowed);
        var answered = new TaskCompletionSource<int>();
        silent.Answer = _ => answered.Task;
        var (id, _) = await AddAsync($"{silent.Url} --tenant {domain}");
        await node.OkAsync($"webhook test {id}");
        await silent.NextAsync();

        await node.OkAsync($"webhook test {(await AddAsync($"{quick.Url} --tenant {domain}")).Id}");

        Assert.Equal("webhook.test", (await quick.NextAsync()).Type);
        answered.SetResult(200);
        await UntilShownAsync(id, "HTTP 200");
    }

    [Fact]
    public async Task A_tenant_reaches_no_internal_address_by_a_literal_a_name_or_a_redirect()
    {
        var domain = await node.AddTenantAsync();
        await using var inside = await EventReceiver.StartAsync("127.0.0.1");
        await using var redirecting = await EventReceiver.StartAsync(Allowed);
        redirecting.Answer = context =>
        {
            context.Response.Headers.Location = inside.Url;
            return Task.FromResult(307);
        };
        var port = new Uri(inside.Url).Port;
        node.Dns.Add($"inside.{domain}", "127.0.0.1");
        foreach (var host in (string[])["127.0.0.1", "2130706433", "0x7f.1", "[::ffff:127.0.0.1]", "[::1]"])
        {
            await node.RefusedAsync("public address", $"webhook add http://{host}:{port}/ --tenant {domain}");
        }

        var (named, _) = await AddAsync($"http://inside.{domain}:{port}/ --tenant {domain}");
        var (redirected, _) = await AddAsync($"{redirecting.Url} --tenant {domain}");
        await node.OkAsync($"webhook test {named}");
        await node.OkAsync($"webhook test {redirected}");

        await UntilShownAsync(named, "no public address");
        await UntilShownAsync(redirected, "HTTP 307");
        Assert.Equal(0, inside.Waiting);
        await node.RefusedAsync("port 80", $"webhook add http://{Allowed}:25/ --tenant {domain}");
        await node.RefusedAsync("http or https", $"webhook add file:///etc/passwd --tenant {domain}");
        await node.RefusedAsync("mail.bounced", $"webhook add {redirecting.Url} --events bounce --tenant {domain}");
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Events_have_both_names_of_a_rename_and_every_user_that_an_import_adds()
    {
        var (domain, file) = (await node.AddTenantAsync(), node.NewPath() + ".csv");
        string[] users = [.. Enumerable.Range(0, 501).Select(number => $"u{number}@{domain}")];
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        await File.WriteAllLinesAsync(
            file, ["address,password", .. users.Select(user => $"{user},")], TestContext.Current.CancellationToken);
        await using var receiver = await EventReceiver.StartAsync(Allowed);
        await AddAsync($"{receiver.Url} --tenant {domain}");

        await node.OkAsync($"user rename ann@{domain} lee@{domain}");
        Assert.Contains($"address ann@{domain} lee@{domain}", await ChangesAsync());
        await node.OkAsync($"user passwd bob@{domain} --password", "another long password");
        Assert.Empty(await ChangesAsync());
        await node.OkAsync($"import users {file} --tenant {domain}");
        string[] imported = [.. await ChangesAsync(), .. await ChangesAsync()];
        Assert.Equal(users.Select(user => $"user  {user}").Order(), imported.Order());

        async Task<IEnumerable<string>> ChangesAsync() => JsonElement.Parse((await receiver.NextAsync())["changes"])
            .EnumerateArray().Select(change => string.Join(' ', change.EnumerateObject().Select(one => one.Value)));
    }

    [Theory]
    [InlineData(500)]
    [InlineData(503)]
    [InlineData(0)]
    [Trait("Tier", "full")]
    public async Task Events_that_fail_or_get_no_answer_do_not_keep_a_later_one_waiting(int status)
    {
        var domain = await node.AddTenantAsync();
        await using var receiver = await EventReceiver.StartAsync(Allowed);
        var ended = new TaskCompletionSource<int>();
        receiver.Answer = _ => status == 0 ? ended.Task : Task.FromResult(status);
        var (id, _) = await AddAsync($"{receiver.Url} --tenant {domain}");
        await node.SqlAsync(
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 20) INSERT INTO webhook_event "
            + $"(webhook, tenant, type, data, created) SELECT id, tenant, 'mail.bounced', '{{}}', created "
            + $"FROM n, webhook WHERE id = {id}");

        await node.OkAsync($"user add cy@{domain}");

        await Until.TrueAsync(async () => (await receiver.NextAsync()).Type == "account.changed");
        Assert.Equal(["0"], await node.SqlAsync($"SELECT CAST(pauses AS text) FROM webhook WHERE id = {id}"));
        await node.OkAsync($"webhook remove {id}");
        ended.SetResult(200);
    }

    [Fact]
    public async Task A_server_that_cannot_be_reached_pauses_the_webhook()
    {
        var domain = await node.AddTenantAsync();
        var (id, _) = await AddAsync($"http://{Allowed}:{Testing.FreePort.Reserve()}/ --tenant {domain}");

        await node.OkAsync($"webhook test {id}");

        await UntilShownAsync(id, "Could not connect");
        Assert.Equal(["1"], await node.SqlAsync($"SELECT CAST(pauses AS text) FROM webhook WHERE id = {id}"));
    }

    protected static async Task<int> NeverAsync(CancellationToken aborted) =>
        await new TaskCompletionSource<int>().Task.WaitAsync(aborted);

    private static Microsoft.AspNetCore.Http.HeaderDictionary HeadersOf(ReceivedEvent received) =>
        new(received.Headers.AllKeys.ToDictionary(
            name => name, name => new Microsoft.Extensions.Primitives.StringValues(received.Headers[name])));

    private async Task<(string Id, string Secret)> AddAsync(string arguments)
    {
        var added = await node.JsonAsync($"webhook add {arguments}");
        return (added.GetProperty("id").GetString()!, added.GetProperty("secret").GetString()!);
    }

    private Task UntilShownAsync(string id, string text) => Until.TrueAsync(async () =>
        (await node.OkAsync($"webhook show {id}")).Contains(text, StringComparison.Ordinal));
}
