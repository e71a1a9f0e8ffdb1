using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using MailCluster.Frontend.Tests.Access.SingleSignOn;
using MailCluster.Frontend.Tests.Calendars.Collections;
using MailCluster.Frontend.Tests.Outbound.Dkim;
using Xunit;

namespace MailCluster.Frontend.Tests.Admin;

/// <summary>Tests how the API handles malformed requests and unusual names.</summary>
public sealed class AdminRequestTests(AdminRequestTests.Fixture fixture) : IClassFixture<AdminRequestTests.Fixture>
{
    private const string Ann = "ann@json.test";

    private static readonly string[] Replacements =
        ["null", "[null]", "[[]]", "{}", "7", "-1", "1e99", "true", "\"\"", "\"\\u0000\"", "\"\\ud800\""];

    /// <summary>A valid body, with every field, for each route that takes JSON.</summary>
    private static readonly (string Method, string Path, string Body)[] Requests =
    [
        ("POST", "tenants", """{"name":"t","totalStorage":"1G","maxUsers":"1","dmarc":"junk","searchIndex":true}"""),
        ("PATCH", "tenants/t", """{"suspended":false,"totalStorage":"1G","maxUsers":"1","dmarc":"junk"}"""),
        ("POST", "domains", """{"name":"more.test","tenant":"t"}"""),
        ("POST", "users", """{"address":"bob@json.test","password":"x","hash":null}"""),
        ("PUT", $"users/{Ann}/password", """{"password":"x","hash":null}"""),
        ("PUT", $"users/{Ann}/suspension", """{"suspended":false}"""),
        ("POST", $"users/{Ann}/app-passwords", """{"name":"phone"}"""),
        ("POST", $"users/{Ann}/collections/calendars", """{"displayName":"Work","name":"w","color":"#336699"}"""),
        ("PUT", $"users/{Ann}/reply", """{"text":"x","subject":"x","from":"2026-01-01T00:00:00Z","until":null}"""),
        ("PATCH", $"users/{Ann}/reply", """{"enabled":false}"""),
        ("PUT", $"users/{Ann}/language", """{"language":"en"}"""),
        ("PUT", "tenants/t/language", """{"language":"en"}"""),
        ("PUT", $"users/{Ann}/name", """{"name":"Ann Lee"}"""),
        ("PUT", "login-names/web1", """{"address":"ann@json.test"}"""),
        ("POST", "imports/login-names", """{"names":[{"name":"w","address":"a@json.test","line":1}],"dryRun":true}"""),
        ("PUT", "default-login-domain", """{"domain":""}"""),
        ("POST", "shared-mailboxes", """{"address":"team@json.test","name":"Team"}"""),
        ("PATCH", "shared-mailboxes/team@json.test", """{"copySent":true}"""),
        ("PUT", $"shared-mailboxes/team@json.test/members/{Ann}", """{"read":true,"write":true,"send":true}"""),
        ("POST", $"users/{Ann}/shares", """
            {"kind":"folder","name":"INBOX","grantee":"anyone","level":"read","rights":null,"subfolders":true}
            """),
        ("POST", "customers", """{"name":"c","domain":"c.test","administrator":"it","password":"long enough"}"""),
        ("POST", "user-access", """{"users":["bob@json.test"],"access":"password","validHours":1}"""),
        ("POST", "user-changes", """{"users":["bob@json.test"],"action":"resume"}"""),
        ("PUT", $"users/{Ann}/forwarding", """{"targets":["bob@json.test"],"keepsCopy":true,"replaces":true}"""),
        ("PUT", $"users/{Ann}/sieve/a", SieveRoles.Script),
        ("PUT", "tenants/t/sieve/a", SieveRoles.Script),
        ("PUT", "sieve/a", SieveRoles.Script),
        ("POST", $"users/{Ann}/sieve/test", SieveRoles.Test),
        ("POST", "tenants/t/sieve/test", SieveRoles.Test),
        ("POST", "sieve/test", SieveRoles.Test),
        ("POST", "aliases", """{"address":"info@json.test","targets":["ann@json.test"],"warnings":["x"]}"""),
        ("POST", "imports", """
            {"users":[{"address":"cy@json.test","password":"{PLAIN}x","suspended":false,"line":1}],"tenant":"json.test",
             "aliases":[{"address":"all@json.test","targets":["ann@json.test"],"line":2}],"dryRun":true}
            """),
        ("POST", $"mailboxes/{Ann}/inventory/digests", """{"numbers":[1],"content":true}"""),
        ("POST", $"mailboxes/{Ann}/messages/known", """{"keys":["a"]}"""),
        ("POST", $"mailboxes/{Ann}/folders", """{"folders":[{"name":"A","specialUse":"x","isSubscribed":true}]}"""),
        ("POST", $"mailboxes/{Ann}/folders/ended", """{"folders":[1]}"""),
        ("POST", $"mailboxes/{Ann}/pass/changes", """
            {"renames":[{"folder":99,"name":"B"}],"subscriptions":[{"name":"B","isSubscribed":false}],
             "flags":[{"number":1,"modSeq":1,"flags":"seen","keywords":["a"]}],"marks":[{"key":"k","note":"n"}],
             "moves":[{"message":{"number":1,"modSeq":1,"flags":"","keywords":["a"]},"folder":1,"uidValidity":0,"uid":0,
               "mark":{"key":"a","formerKey":"b"}}],"deletions":[{"number":1,"modSeq":1,"key":"k"}],
             "metadata":[{"folder":1,"name":"/private/comment","value":"YQ=="}]}
            """),
        ("POST", $"users/{Ann}/old-mail/server", OldMailRoles.Query),
        ("POST", $"users/{Ann}/old-mail/test", OldMailRoles.Login),
        ("POST", $"users/{Ann}/old-mail", OldMailRoles.Login),
        ("POST", "old-mail", """
            {"accounts":[{"address":"ann@json.test","password":"x","oldAddress":"ann@old.test","user":"ann",
              "server":"imap.old.test","line":2}],"dryRun":true}
            """),
        ("POST", "imports/logins", """{"users":[{"address":"ann@json.test","suspended":true,"line":1}]}"""),
        ("POST", $"mailboxes/{Ann}/pass/corrections", """
            {"folder":1,"messages":[{"number":1,"arrived":"2026-01-01T00:00:00Z","uniqueId":"a"}]}
            """),
        ("POST", $"mailboxes/{Ann}/pass/uids", """{"folder":1,"uidValidity":7,"numbers":[1],"uids":[1]}"""),
        ("POST", $"mailboxes/{Ann}/removed/restore", """{"since":"2026-01-01T00:00:00Z","messages":["A"]}"""),
        ("POST", "administrators", """{"name":"root","password":"long enough","role":"help-desk","tenant":"t"}"""),
        ("PUT", "administrators/put", """{"password":"long enough","role":"help-desk","tenant":"t"}"""),
        ("PUT", "administrators/root/password", """{"password":"long enough"}"""),
        ("PUT", "administrators/root/user", """{"user":"none"}"""),
        ("POST", "tokens", """{"name":"k","tenant":"t","scope":"read","expires":"2999-01-01T00:00:00Z","role":null}"""),
        ("PUT", "tenants/t/recovery", """{"allowed":true}"""),
        ("PUT", "domains/example.test/routing", """{"routing":"local"}"""),
        ("PUT", "domains/example.test/gateway", """{"networks":["192.0.2.0/24"]}"""),
        ("PUT", "default-routing", """{"routing":"auto"}"""),
        ("PUT", "domains/example.test/setup/old-mail", """{"state":"skipped"}"""),
        ("PUT", $"users/{Ann}/recovery", RecoveryRoles.Address),
        ("PUT", "administrators/root/recovery", RecoveryRoles.Address),
        ("POST", $"users/{Ann}/invitation", RecoveryRoles.Invitation),
        ("POST", "administrators/root/invitation", RecoveryRoles.Invitation),
        ("PUT", "tenants/t/second-factor", """{"required":false}"""),
        ("PUT", "domains/none.test/keys/mail", $$"""{"privateKey":"{{DkimKeyTextTests.Seed}}"}"""),
        ("PUT", "domains/none.test/dkim", """{"algorithms":["ed25519"],"rotationDays":90}"""),
        ("PUT", "pools/json", """{"addresses":[{"address":"127.0.0.9","heloName":"out.json.test"}]}"""),
        ("PUT", "plans/json", PlanRoles.Plan),
        ("PATCH", "plans/json", PlanRoles.Plan),
        ("PUT", $"users/{Ann}/plan", """{"plan":"none"}"""),
        ("PATCH", "sending", """{"forwardPool":"none","arcSealing":"on","arcDomain":"json.test"}"""),
        ("PATCH", "sending/tenants/t", """{"tenantRecipientsPerDay":"9","hideClientAddress":"off"}"""),
        ("PATCH", "sending/domains/json.test", """{"pool":"json"}"""),
        ("PATCH", $"sending/users/{Ann}", """{"userRecipientsPerHour":"9","userRecipientsPerDay":"none"}"""),
        ("PATCH", "sending/destinations/far.test", """{"destinationConnections":"9"}"""),
        ("PUT", "domains/json.test/mta-sts", """{"mode":"none"}"""),
        ("POST", "tenants/t/senders", """{"action":"block","senders":["bulk.test"]}"""),
        ("POST", $"users/{Ann}/senders", """{"action":"allow","senders":["a@far.test"]}"""),
        ("PUT", "tenants/t/quarantine", """{"enabled":false,"keepFor":"7d","users":true,"digest":false}"""),
        ("PUT", "tenants/t/junk-learning", """{"enabled":true}"""),
        ("POST", "webhooks", """{"url":"http://127.0.0.1:9/","events":["mail.held"],"tenant":null}"""),
        ("PATCH", "login-provider?tenant=t", ProviderRoles.Settings),
        ("POST", "login-provider/unlink", """{"name":"ann@json.test"}"""),
        ("PATCH", "webhooks/1", """{"enabled":false}"""),
        ("PUT", "tenants/t/address-book", HomeRoles.Off),
        ("PUT", "tenants/t/throttle", ThrottleRoles.Slowdown),
        ("PUT", $"users/{Ann}/throttle", ThrottleRoles.Slowdown),
        ("PUT", "tenants/t/lock", LifecycleRoles.Message),
        ("PUT", $"users/{Ann}/lock", LifecycleRoles.Message),
        ("PATCH", "tenants/t/switches", SwitchRoles.Change),
        ("PATCH", $"users/{Ann}/switches", SwitchRoles.Change),
        ("PATCH", "tenants/t/expiry", MailboxRoles.Expiry),
        ("PUT", "tenants/t/archive", MailboxRoles.Archive),
        ("POST", "tenants/json.test/groups", """
            {"name":"g","address":"g@json.test","writers":"tenant","members":["ann@json.test"]}
            """),
        ("POST", "tenants/json.test/groups/g/preview", """{"address":"h@json.test"}"""),
        ("POST", "tenants/json.test/groups/g/members/preview", """{"remove":["ann@json.test"]}"""),
        ("PATCH", "tenants/json.test/groups/g", """{"name":"G","address":"g@json.test","writers":"members"}"""),
        ("PATCH", "tenants/json.test/groups/g/members", """{"add":["bob@json.test"],"remove":["ann@json.test"]}"""),
        ("PUT", "tenants/t/trace", """{"subjects":false}"""),
        ("POST", "domains/json.test/relay/test", """{"recipient":"old"}"""),
        ("PUT", "domains/json.test/relay", """{"hosts":["127.0.0.1:2"],"tls":"required"}"""),
        ("PUT", "domains/json.test/relay/trust", """{"networks":["192.0.2.1"]}"""),
        ("POST", "protocol-logs", """{"user":null,"client":"192.0.2.1","for":"1m"}"""),
        ("POST", "doors", """
            {"domains":["json.test"],"force":true,"door":{"imap":"127.0.0.1:2","pop3":"127.0.0.1:2",
             "sieve":"127.0.0.1:2","tlsName":"old.test","clientAddress":"none","keepPasswords":true,"maxConnections":5,
             "pins":["00112233445566778899aabbccddeeff00112233445566778899aabbccddeeff"]}}
            """),
        ("POST", "doors/remove", """{"domains":["json.test"],"force":true}"""),
        ("POST", "moves", """{"state":"none","users":["ann@json.test"],"force":false}"""),
        ("PUT", "tenants/put", """{"suspended":false,"totalStorage":"1G","maxUsers":"1","searchIndex":true}"""),
        ("PUT", "domains/put.test", """{"tenant":"put"}"""),
        ("PUT", "users/put@json.test", """{"password":"x","hash":null,"suspended":false}"""),
        ("PUT", "aliases/put@put.test", """{"targets":["ann@json.test"]}"""),
        ("PUT", "quotas/tenants/put", """{"storage":"1G"}"""),
        ("PUT", "quotas/domains/put.test", """{"storage":"1G"}"""),
        ("PUT", "quotas/mailboxes/put@json.test", """{"storage":"1G","warning":"90","retention":"30"}"""),
        ("POST", "users/put@json.test/rename", """{"name":"PUT@json.test","keepAlias":true}"""),
        ("POST", "domains/put.test/rename", """{"name":"PUT.test","keepAlias":true}"""),
        ("POST", "domains/put.test/move", """{"tenant":"put"}"""),
        ("POST", "tenants/put/rename", """{"name":"PUT"}"""),
        ("POST", "restores/preview", """{"backup":"b","tenant":"put","noRevive":true}"""),
        ("POST", "tenants/none/export", """{"passphrase":"a long passphrase","format":"mbox","passwords":false}"""),
        ("POST", "mailboxes/none@json.test/export", """{"passphrase":"a long passphrase"}"""),
        ("POST", "tenants/json.test/settings/import", """
            {"entries":[{"domain":"json.test","user":"ann","tables":{"account":[{"display_name":"A"}]}}],
             "domains":["json.test"],"trust":true,"dryRun":true,"export":"e"}
            """),
        ("POST", "moves/domain/json.test/settings", """
            {"changes":[{"feature":"aliases","table":"alias_target","key":"m","digest":null,
             "rows":[{"local_part":"other","position":"0","target":"ann@json.test"}]}],"trust":true}
            """),
        ("POST", "users/ann@json.test/move/items", """{"kind":1,"name":"default","items":["a.ics"]}"""),
        ("POST", "users/ann@json.test/move/collections", """
            {"kind":1,"name":"default","properties":{"a":"b"},"delete":["a"],"put":[{"name":"b","data":"",
             "index":{"uid":"u","component":"VEVENT"},"isScheduled":false,"properties":{"a":"b"}}]}
            """),
        ("POST", "restores", """{"backup":"b","tenant":"put","mailbox":null}"""),
        ("POST", "tenants/t/directory/test", """{"user":"ann@json.test","password":"x"}"""),
        ("POST", "tenants/t/directory/sync", """{"dryRun":true,"confirm":1,"relink":false}"""),
        ("PUT", "tenants/json.test/directory", """
            {"servers":["ldap.json.test"],"domain":"json.test","baseDn":"o=x","bindDn":"x","bindPassword":"x",
             "caCertificates":"","userFilter":"a=b","groupFilter":"a=b","mailAttribute":"mail","aliasAttributes":["a"],
             "interval":"off","suspendLimit":1,"keepLocalUsers":true}
            """),
        ("PATCH", "quotas/tenants/t", """{"storage":"1G"}"""),
        ("PATCH", "quotas/domains/json.test", """{"storage":"1G"}"""),
        ("PATCH", $"quotas/mailboxes/{Ann}", """{"storage":"1G","warning":"90","retention":"30"}"""),
        ("PUT", "domains/json.test/publishing", """{"enabled":false,"replace":["mx"]}"""),
        ("PUT", "domains/json.test/key-delegation", """{"enabled":false}"""),
        ("PUT", "name-server", PublishingRoles.Server),
        ("PUT", "password-rule", """{"minLength":8}"""),
    ];

    /// <summary>These routes take the response of their GET, and ignore any other body.</summary>
    private static readonly (string Method, string Path, string Body)[] OptionalBodies =
    [
        ("PUT", "tenants/missing/termination", """{"terminated":false,"restorableUntil":null}"""),
        ("PUT", "users/missing@json.test/containment", """{"contained":false,"hasReply":false}"""),
        ("PUT", "users/missing@json.test/send-as/a@far.test", """{"address":"a@far.test","isInEffect":true}"""),
    ];

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Tier", "full")]
    public async Task Null_or_a_wrong_type_anywhere_in_any_body_is_never_a_server_error()
    {
        await AddAnnAsync();
        using var client = fixture.Running.Client();
        var document = await client.GetFromJsonAsync<JsonNode>("/openapi/v1.json", Cancelled);
        Assert.Equal(
            document!["paths"]!.AsObject().SelectMany(path => path.Value!.AsObject())
                .Count(operation => operation.Value!["requestBody"]?["content"]?["application/json"] is not null),
            Requests.Length + OptionalBodies.Length);

        foreach (var (method, path, valid) in OptionalBodies)
        {
            foreach (var body in Variants(JsonNode.Parse(valid)).SelectMany(
                variant => Replacements.Select(value => variant.Replace("\"?\"", value, StringComparison.Ordinal))))
            {
                var (status, detail) = await SendAsync(method, path, body);
                Assert.True(status < 500, $"{path} {body}: {status} {detail}");
            }
        }

        foreach (var (method, path, valid) in Requests)
        {
            Assert.NotEqual(400, (await SendAsync(method, path, valid)).Status);
            foreach (var body in Variants(JsonNode.Parse(valid)).SelectMany(
                variant => Replacements.Select(value => variant.Replace("\"?\"", value, StringComparison.Ordinal))))
            {
                var (status, detail) = await SendAsync(method, path, body);
                var hasNullElement = body.Contains("[null]", StringComparison.Ordinal);
                Assert.True(hasNullElement ? status == 400 : status < 500, $"{path} {body}: {status} {detail}");
            }
        }

        Assert.Equal(204, (await SendAsync("DELETE", "password-rule", "")).Status);
        Assert.Equal(204, (await SendAsync("DELETE", "name-server", "")).Status);
    }

    [Theory]
    [InlineData("aliases", """{"address":"a@x.test","targets":["b@x.test",null]}""", "\"targets\" contains null")]
    [InlineData("imports", """{"users":[],"aliases":[{"address":"a","targets":[null]}]}""", "$.aliases[0]")]
    [InlineData("aliases", """{"address":7,"targets":[]}""", "The value at $.address has the wrong type")]
    [InlineData("imports", """{"users":{},"aliases":[]}""", "The value at $.users has the wrong type")]
    public async Task The_error_names_the_place_in_the_body(string path, string body, string expected)
    {
        var (status, detail) = await SendAsync("POST", path, body);

        Assert.Equal(400, status);
        Assert.Contains(expected, detail, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("application/json; charset=\"UTF-8\"", 204)]
    [InlineData("application/json; charset=unknown", 415)]
    public async Task A_quoted_charset_is_accepted_and_an_unknown_one_is_refused(string type, int status)
    {
        await AddAnnAsync();

        Assert.Equal(
            status, (await SendAsync("PUT", $"users/{Ann}/suspension", """{"suspended":false}""", type)).Status);
    }

    [Theory]
    [InlineData("trace?since=0001-01-01T00:00:00Z&until=9999-12-31T00:00:00Z", 200)]
    [InlineData("reports/daily?day=9999-12-31", 400)]
    [InlineData("reports/daily?day=0001-01-01", 400)]
    [InlineData("usage?tenant=a%00b", 400)]
    [InlineData("trace/messages?after=9223372036854775807-0-2147483647", 200)]
    [InlineData("trace/messages?event=sent", 400)]
    [InlineData("trace?messageId=%3C%3E", 400)]
    public async Task An_extreme_query_value_is_not_a_server_error(string path, int status) =>
        Assert.Equal(status, (await SendAsync("GET", path, "")).Status);

    [Theory]
    [InlineData("tenants", "name", "A/B 100%2F?#é")]
    [InlineData("tenants", "name", "50%41")]
    [InlineData("domains", "name", "bücher.test")]
    [InlineData("users", "address", "a/b%41?#@json.test")]
    [InlineData("aliases", "address", "*@json.test")]
    [InlineData("aliases", "address", "c/d+é@json.test")]
    public async Task The_location_of_a_new_resource_can_be_fetched_and_deleted(string path, string field, string name)
    {
        await AddAnnAsync();
        using var client = fixture.Running.Client();
        var body = new JsonObject { [field] = name };
        if (path is "users" or "aliases")
        {
            body.Add(path == "users" ? new("password", "x") : new("targets", new JsonArray(Ann)));
        }

        using var created = await client.PostAsJsonAsync($"/admin/v1/{path}", body, Cancelled);

        var location = created.Headers.Location;
        Assert.Equal(name, (string?)(await client.GetFromJsonAsync<JsonNode>(location, Cancelled))![field]);
        Assert.Equal(HttpStatusCode.NoContent, (await client.DeleteAsync(location, Cancelled)).StatusCode);
        Assert.Equal(HttpStatusCode.NotFound, (await client.GetAsync(location, Cancelled)).StatusCode);
    }

    [Fact]
    public async Task The_location_of_a_new_app_password_lists_it()
    {
        await AddAnnAsync();
        await SendAsync("POST", "users", """{"address":"x/y@json.test","password":"x"}""");
        using var client = fixture.Running.Client();

        using var created = await client.PostAsJsonAsync(
            "/admin/v1/users/x%2Fy@json.test/app-passwords", new { name = "tablet" }, Cancelled);

        Assert.Contains(
            "tablet", await client.GetStringAsync(created.Headers.Location, Cancelled), StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Every_route_that_changes_something_refuses_a_narrowing_parameter_that_it_does_not_have()
    {
        using var client = fixture.Running.Client();
        var document = await client.GetFromJsonAsync<JsonNode>("/openapi/v1.json", Cancelled);
        foreach (var (path, method, operation, name) in
            from path in document!["paths"]!.AsObject()
            from operation in path.Value!.AsObject()
            where operation.Key != "get"
            from name in (string[])["tenant", "Domain", "user", "dryRun"]
            select (path.Key["/admin/v1/".Length..], operation.Key.ToUpperInvariant(), operation.Value!, name))
        {
            var isDocumented = (operation["parameters"]?.AsArray() ?? []).Any(one => (string?)one!["in"] == "query"
                && name.Equals((string?)one["name"], StringComparison.OrdinalIgnoreCase));
            var type = operation["requestBody"]?["content"]?.AsObject().First().Key ?? "application/json";

            var (status, detail) = await SendAsync(method, $"{path}?{name}=x", "", type);

            Assert.True(
                isDocumented != (status == 400 && detail.Contains("no query parameter", StringComparison.Ordinal)),
                $"{method} {path}?{name}: {status} {detail}");
        }
    }

    /// <summary>Returns one copy of the document per value, with that value replaced by "?".</summary>
    private static IEnumerable<string> Variants(JsonNode? value) => (value switch
    {
        JsonArray items => Variants(items[0]).Select(item => $"[{item}]"),
        JsonObject members => members.SelectMany(member => Variants(member.Value).Select(variant =>
        {
            var copy = members.DeepClone();
            copy[member.Key] = JsonNode.Parse(variant);
            return copy.ToJsonString();
        })),
        _ => [],
    }).Append("\"?\"");

    private async Task AddAnnAsync()
    {
        await SendAsync("POST", "domains", """{"name":"json.test"}""");
        await SendAsync("POST", "users", $$"""{"address":"{{Ann}}","password":"x"}""");
    }

    private async Task<(int Status, string Detail)> SendAsync(
        string method, string path, string body, string type = "application/json")
    {
        using var client = fixture.Running.Client();
        using var request = new HttpRequestMessage(new HttpMethod(method), $"/admin/v1/{path}");
        request.Content = new ByteArrayContent(Encoding.UTF8.GetBytes(body));
        request.Content.Headers.Add("Content-Type", type);
        using var answer = await client.SendAsync(request, Cancelled);
        return ((int)answer.StatusCode, answer.IsSuccessStatusCode
            || !(await answer.Content.ReadFromJsonAsync<JsonElement>(Cancelled)).TryGetProperty("detail", out var text)
            ? "" : text.GetString()!);
    }

    /// <summary>These tests call every route, so they also change the settings of the host.</summary>
    public sealed class Fixture : IAsyncLifetime
    {
        public RunningNode Running { get; } = new() { MayChangeHost = true };

        public ValueTask InitializeAsync() => Running.InitializeAsync();

        public ValueTask DisposeAsync() => Running.DisposeAsync();
    }
}
