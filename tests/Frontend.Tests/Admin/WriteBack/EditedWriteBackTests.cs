using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Admin.Operations;
using Xunit;

namespace MailCluster.Frontend.Tests.Admin.WriteBack;

/// <summary>
/// Reads a resource, edits it and writes it back. In the rows, an apostrophe stands for a quotation mark, and ~ for the
/// name of the tenant and its domain. An edit is merged into the response, and setup requests are separated by "|".
/// </summary>
[Trait("Tier", "full")]
public sealed class EditedWriteBackTests(WriteBackHost host) : IClassFixture<WriteBackHost>, IAsyncLifetime
{
    private const string Small = "PUT plans/s {'maxUsers':'5','totalStorage':'1G'}|PATCH tenants/~ {'plan':'s'}";
    private const string Large = "PUT plans/large {'maxUsers':'20','maxDomains':'3'}";
    private const string Reply = "PUT users/ann@~/reply {'text':'Away.','until':'2999-01-01T00:00:00Z'}";
    private const string Script = "PUT users/ann@~/sieve/a {'content':'keep;','activate':true}";
    private const string Forwarding = "PUT users/ann@~/forwarding {'targets':['bob@~']}";
    private const string Relay = "PUT domains/~/relay {'hosts':['127.0.0.1:2'],'tls':'required'}";

    private const string Month = "PUT quotas/tenants/~ {'retention':'30'}";
    private const string Latin = "PUT users/ann@~/sieve/a {'content':'','bytes':'IyDkDQprZWVwOw=='}";

    private const string Directory = "PUT tenants/~/directory "
        + "{'servers':['ldaps://ldap.~'],'bindDn':'cn=a','bindPassword':'b','baseDn':'o=x','suspendLimit':4}";

    private const string NameServer =
        "PUT name-server {'address':'127.0.0.1:9','keyName':'k','algorithm':'hmac-sha256','secret':'c2VjcmV0'}";

    private string _name = "";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _name = await host.Node.AddTenantAsync();

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    /// <param name="expected">Fields of the next response. By default, they are those of the edit.</param>
    [Theory]
    [InlineData(Small, "tenants/~", "{'dmarc':'refuse'}", "{'dmarc':'refuse','inherited':{'maxUsers':'5'}}")]
    [InlineData(Small, "tenants/~", "{'maxUsers':7}", "{'maxUsers':7,'inherited':{'totalStorage':'1073741824'}}")]
    [InlineData(Small, "tenants/~", "{'maxUsers':null}")]
    [InlineData(Small, "tenants/~", "{'totalOctets':5368709120}")]
    [InlineData(Small, "tenants/~", "{'totalStorage':'2G'}", "{'totalOctets':2147483648}")]
    [InlineData(Small, "tenants/~", "{'inherited':{'maxUsers':null}}")]
    [InlineData(Small, "tenants/~", "{'plan':null}", "{'plan':null,'maxUsers':null}")]
    [InlineData(Small + "|" + Large, "tenants/~", "{'plan':'large'}", "{'maxUsers':20,'maxDomains':3}")]
    [InlineData("PATCH tenants/~ {'suspended':true}", "tenants/~", "{'dmarc':'none'}", "{'suspended':true}")]
    [InlineData("", "users/ann@~", "{'name':'Änn'}")]
    [InlineData("PUT users/ann@~/name {'name':'Ann'}", "users/ann@~", "{'name':null}")]
    [InlineData("PUT users/ann@~ {'suspended':true}", "users/ann@~", "{'name':'A'}", "{'name':'A','suspended':true}")]
    [InlineData("PUT users/ann@~ {'suspended':true}", "users/ann@~/suspension", "{'suspended':false}")]
    [InlineData("", "users/ann@~", "{'password':'plum kettle orbit'}", "{'canLogIn':true}")]
    [InlineData("PUT aliases/a@~ {'targets':['ann@~']}", "aliases/a@~", "{'targets':['bob@~','ann@~']}")]
    [InlineData(
        Small, "quotas/mailboxes/ann@~", "{'storage':{'value':5000000}}",
        "{'storage':{'value':5000000,'from':'mailbox'},'warning':{'from':'configuration'}}")]
    [InlineData("PUT quotas/domains/~ {'storage':'1G'}", "quotas/domains/~", "{'storage':{'value':null}}")]
    [InlineData(
        "PUT quotas/domains/~ {'storage':'1G','warning':'70'}", "quotas/domains/~", "{'storage':'inherit'}",
        "{'storage':{'from':'configuration'},'warning':{'value':70}}")]
    [InlineData(Large, "plans/large", "{'sending':{'userRecipientsPerDay':'9'},'maxDomains':null,'off':['dav']}")]
    [InlineData("", "tenants/~/lock", "{'locked':true,'message':'Pay.'}")]
    [InlineData("", "tenants/~/termination", "{'terminated':true}")]
    [InlineData("", "users/ann@~/containment", "{'contained':true}")]
    [InlineData("", "tenants/~/second-factor", "{'required':true}")]
    [InlineData("", "tenants/~/recovery", "{'allowed':false}")]
    [InlineData("", "tenants/~/language", "{'language':'de'}")]
    [InlineData("", "tenants/~/junk-learning", "{'enabled':false}")]
    [InlineData("", "tenants/~/archive", "{'address':'bob@~'}")]
    [InlineData("", "users/ann@~/reply", "{'text':'Away.'}")]
    [InlineData(Reply, "users/ann@~/reply", "{'subject':'Out'}")]
    [InlineData(Reply, "users/ann@~/reply", "{'text':''}", "{'text':'','savedText':'Away.'}")]
    [InlineData(Forwarding, "users/ann@~/forwarding", "{'keepsCopy':true}")]
    [InlineData(Script, "users/ann@~/sieve/a", "{'content':'stop;'}", "{'content':'stop;','active':true}")]
    [InlineData(Script, "users/ann@~/sieve/a", "{'content':'stop;','active':false}")]
    [InlineData("PUT tenants/~/sieve/a {'content':'keep;'}", "tenants/~/sieve/a", "{'active':true}")]
    [InlineData(Relay, "domains/~/relay", "{'tls':'verified'}")]
    [InlineData("", "domains/~/routing", "{'routing':'local'}")]
    [InlineData("", "domains/~/mta-sts", "{'mode':'none'}")]
    [InlineData("", "domains/~/dkim", "{'rotationDays':90}")]
    [InlineData(Directory, "tenants/~/directory", "{'settings':{'intervalSeconds':3600,'keepLocalUsers':true}}")]
    [InlineData(Directory, "tenants/~/directory", "{'settings':{'baseDn':null,'suspendLimit':null}}")]
    [InlineData(NameServer, "name-server", "{'publishProved':true}")]
    [InlineData("DELETE password-rule", "password-rule", "{'minLength':10,'enforced':true}")]
    [InlineData("", "tenants/~", "{'suspended':true}")]
    [InlineData(Month, "quotas/domains/~", "{'retention':{'value':60}}")]
    [InlineData(Month, "quotas/domains/~", "{'retention':{'value':null}}")]
    [InlineData(Month, "quotas/domains/~", "{'retention':'7d'}", "{'retention':{'value':7}}")]
    [InlineData(Latin, "users/ann@~/sieve/a", "{'activate':true}", "{'active':true}")]
    public async Task An_edit_takes_effect_and_its_repetition_changes_nothing(
        string setup, string path, string edit, string? expected = null)
    {
        var body = await ReadAndEditAsync(setup, path, edit);

        var answer = await PutAsync(path, body);

        Assert.True(answer.IsSuccess, $"{body}: {answer}");
        await AssertHasAsync(path, expected ?? edit);
        var stored = await host.ReadStoreAsync();
        var repeated = await PutAsync(path, body);
        Assert.True(repeated.IsSuccess, $"{body}: {repeated}");
        Assert.Equal(stored, await host.ReadStoreAsync());
    }

    [Theory]
    [InlineData("", "tenants/~", "{'name':'other','dmarc':'none'}", 409, "name")]
    [InlineData("", "tenants/~", "{'locked':true}", 409, "locked")]
    [InlineData("", "tenants/~", "{'maxUser':5}", 400, "maxUser")]
    [InlineData("", "tenants/~", "{'maxUsers':0}", 400, "number of users")]
    [InlineData("", "users/ann@~", "{'mustChangePassword':true}", 409, "mustChangePassword")]
    [InlineData("", "domains/~", "{'tenant':'other'}", 409, "moveDomain")]
    [InlineData("", "tenants/~/lock", "{'locked':'no'}", 400, "true or false")]
    [InlineData("", "quotas/domains/~", "{'storage':{'valeu':1}}", 400, "storage.valeu")]
    [InlineData("", "domains/~/routing", "{'gatewayNetworks':['192.0.2.1']}", 409, "gatewayNetworks")]
    [InlineData("PUT tenants/~/throttle {}", "tenants/~/throttle", "{'items':[]}", 409, "items")]
    [InlineData("DELETE password-rule", "password-rule", "{'minLength':12}", 400, "enforced")]
    [InlineData(NameServer, "name-server", "{'address':'127.0.0.1:7'}", 400, "secret")]
    [InlineData(Directory, "tenants/~/directory", "{'settings':{'bindDn':'cn=b'}}", 400, "password")]
    [InlineData("PUT users/ann@~ {'suspended':true}", "users/ann@~", "{'suspended':false}", 409, "/suspension")]
    [InlineData("PUT users/ann@~/lock {'message':'Pay.'}", "users/ann@~/lock", "{'locked':false}", 409, "DELETE")]
    [InlineData("PUT tenants/~/termination", "tenants/~/termination", "{'terminated':false}", 409, "DELETE")]
    [InlineData("PUT users/ann@~/containment", "users/ann@~/containment", "{'contained':false}", 409, "DELETE")]
    [InlineData("PUT tenants/~/archive {'address':'bob@~'}", "tenants/~/archive", "{'address':null}", 409, "DELETE")]
    [InlineData(Forwarding, "users/ann@~/forwarding", "{'targets':[]}", 409, "DELETE")]
    [InlineData(Relay, "domains/~/relay", "{'hosts':[]}", 409, "DELETE")]
    [InlineData(
        "PUT password-rule {'minLength':10}", "password-rule", "{'minLength':8,'enforced':false}", 409, "DELETE")]
    [InlineData("", "users/ann@~", "{'suspended':true}", 409, "/suspension")]
    [InlineData("PATCH tenants/~ {'suspended':true}", "tenants/~", "{'suspended':false}", 409, "PATCH")]
    [InlineData("", "tenants/~", "{'dmarc':null}", 400, "dmarc")]
    [InlineData(Month, "quotas/domains/~", "{'retention':{'value':7}}", 409, "30d")]
    [InlineData(Month, "quotas/domains/~", "{'retention':{'value':'7d'}}", 409, "30d")]
    [InlineData("", "quotas/domains/~", "{'retention':{'value':3650}}", 409, "30d")]
    [InlineData("", "tenants/~/termination", "{'terminated':'false'}", 400, "true or false")]
    [InlineData("", "tenants/~/termination", "{'terminated':0}", 400, "true or false")]
    [InlineData("", "users/ann@~/containment", "{'contained':0}", 400, "true or false")]
    [InlineData(Latin, "users/ann@~/sieve/a", "{'content':'bad','active':true,'unchecked':true}", 400, "script")]
    [InlineData(
        Reply + "|PATCH users/ann@~/reply {'enabled':false}", "users/ann@~/reply", "{'subject':'A'}", 400, "is off")]
    public async Task An_edit_that_cannot_take_effect_is_refused(
        string setup, string path, string edit, int status, string reason)
    {
        var body = await ReadAndEditAsync(setup, path, edit);
        var stored = await host.ReadStoreAsync();

        var answer = await PutAsync(path, body);

        Assert.Equal(status, answer.Status);
        Assert.Contains(reason, answer.Body, StringComparison.Ordinal);
        Assert.Equal(stored, await host.ReadStoreAsync());
    }

    /// <summary>These differences come from a client's own types, or have arisen since the GET.</summary>
    [Theory]
    [InlineData("", "tenants/~", "{'locked':false,'plan':null,'domains':7}")]
    [InlineData(Small, "tenants/~", "{'maxUsers':2,'inherited':{'maxUsers':'2'}}")]
    [InlineData("", "quotas/mailboxes/ann@~", "{'usedOctets':77,'usedPercent':1}")]
    [InlineData(Reply, "users/ann@~/reply", "{'until':'2999-01-01T01:00:00.000+01:00'}")]
    [InlineData(Latin, "users/ann@~/sieve/a", "{'activate':false}")]
    public async Task Another_spelling_or_an_outdated_figure_is_not_an_edit(string setup, string path, string edit)
    {
        var body = await ReadAndEditAsync(setup, path, edit);
        var stored = await host.ReadStoreAsync();

        var answer = await PutAsync(path, body);

        Assert.True(answer.IsSuccess, $"{body}: {answer}");
        Assert.Equal(stored, await host.ReadStoreAsync());
    }

    [Theory]
    [InlineData(Small + "|PATCH tenants/~ {'suspended':true,'maxUsers':'9'}", "tenants/~", "{'name':'~'}")]
    [InlineData("", "tenants/~/termination", "{'terminated':false}")]
    [InlineData("", "users/ann@~/containment", "{'Contained':false}")]
    [InlineData("", "users/ann@~/lock", "{'locked':false}")]
    [InlineData("", "tenants/~/termination", "{'restorableUntil':null}")]
    [InlineData("", "users/ann@~/containment", "{'forwarding':[],'filters':[],'queued':[],'shares':0}")]
    public async Task Fields_that_a_client_drops_stay_as_they_are(string setup, string path, string body)
    {
        await ArrangeAsync(setup);
        var stored = await host.ReadStoreAsync();

        var answer = await PutAsync(path, Fill(body));

        Assert.True(answer.IsSuccess, $"{answer}");
        Assert.Equal(stored, await host.ReadStoreAsync());
    }

    /// <param name="meanwhile">The requests between the GET and the PUT.</param>
    [Theory]
    [InlineData("", "tenants/~/termination", "PUT tenants/~/termination", 409)]
    [InlineData("", "tenants/~/lock", "PUT tenants/~/lock {}", 409)]
    [InlineData("", "users/ann@~/containment", "PUT users/ann@~/containment", 409)]
    [InlineData("", "users/ann@~/forwarding", Forwarding, 409)]
    [InlineData("", "users/ann@~", "PUT users/ann@~/suspension {'suspended':true}", 409)]
    [InlineData("PATCH tenants/~ {'suspended':true}", "users/ann@~", "PATCH tenants/~ {'suspended':false}", 409)]
    [InlineData(Month, "quotas/mailboxes/ann@~", "PUT quotas/tenants/~ {'retention':'none'}", 200)]
    [InlineData(Month, "quotas/domains/~", "PUT quotas/tenants/~ {'retention':'3650'}", 200)]
    [InlineData("", "quotas/domains/~", "PUT quotas/tenants/~ {'storage':'1G','retention':'30'}", 200)]
    [InlineData(Month, "quotas/tenants/~", "PUT quotas/tenants/~ {'retention':'3650'}", 409)]
    public async Task A_stale_copy_changes_nothing(string setup, string path, string meanwhile, int status)
    {
        var body = await ReadAndEditAsync(setup, path, "{}");
        await ArrangeAsync(meanwhile);
        var stored = await host.ReadStoreAsync();

        var answer = await PutAsync(path, body);

        Assert.Equal(status, answer.Status);
        Assert.Equal(stored, await host.ReadStoreAsync());
    }

    [Fact]
    public async Task A_null_recovery_address_does_not_remove_the_confirmed_one()
    {
        var path = $"users/ann@{_name}/recovery";
        var (_, ann) = await host.CallersOfAsync($"ann@{_name}");
        await host.Node.SqlAsync(
            "INSERT INTO recovery_address (owner, address, holder) VALUES ($1, 'ann@far.test', 0)",
            ann.Account!.Value.Value);
        var body = await ReadAndEditAsync("", path, "{'address':null}");
        var stored = await host.ReadStoreAsync();

        var answer = await PutAsync(path, body);

        Assert.Equal(409, answer.Status);
        Assert.Equal(stored, await host.ReadStoreAsync());
    }

    [Fact]
    public async Task An_edit_of_a_stale_quota_leaves_the_retention_inherited()
    {
        const string Path = "quotas/mailboxes/ann@~";
        var body = await ReadAndEditAsync(Month, Path, "{'storage':{'value':5000000}}");
        await ArrangeAsync("PUT quotas/tenants/~ {'retention':'none'}");

        await PutAsync(Path, body);

        await AssertHasAsync(Path, "{'storage':{'value':5000000},'retention':{'value':null,'from':'tenant'}}");
    }

    [Theory]
    [InlineData("users/ann@~/reply", "{'text':'Away.','subject':'Out'}")]
    [InlineData("domains/~/dkim", "{'rotationDays':90}")]
    [InlineData("tenants/~/second-factor", "{'required':true}")]
    [InlineData("tenants/~/recovery", "{'allowed':false}")]
    public async Task A_response_can_be_copied_to_another_object(string path, string settings)
    {
        var body = await ReadAndEditAsync($"PUT {path} {settings}", path, "{}");
        _name = await host.Node.AddTenantAsync();

        var answer = await PutAsync(path, body);

        Assert.True(answer.IsSuccess, $"{body}: {answer}");
        await AssertHasAsync(path, settings);
    }

    [Theory]
    [InlineData(Reply, "users/ann@~/reply", "until")]
    [InlineData("PUT users/ann@~/reply {'text':'A','timeZone':'Europe/Berlin'}", "users/ann@~/reply", "timeZone")]
    [InlineData("PUT domains/~/dkim {'rotationDays':90}", "domains/~/dkim", "rotationDays")]
    public async Task A_field_that_is_deleted_from_a_reply_or_DKIM_settings_is_cleared(
        string setup, string path, string field)
    {
        var body = JsonNode.Parse(await ReadAndEditAsync(setup, path, "{}"))!.AsObject();
        Assert.True(body.Remove(field));

        await PutAsync(path, body.ToJsonString());

        await AssertHasAsync(path, $"{{'{field}':null}}");
    }

    [Fact]
    public async Task A_tenant_is_not_erased_by_a_body_that_says_it_is_not_terminated()
    {
        var answer = await PutAsync("tenants/~/termination?forGood=true", Fill("{'terminated':false}"));

        Assert.Equal(400, answer.Status);
        await AssertHasAsync("tenants/~/termination", "{'terminated':false}");
    }

    [Theory]
    [InlineData("{'isInEffect':false}")]
    [InlineData("{'isInEffect':true,'note':'x'}")]
    public async Task A_send_as_grant_accepts_any_body(string body)
    {
        await ArrangeAsync("PUT users/ann@~/send-as/bob@~");

        Assert.Equal(204, (await PutAsync("users/ann@~/send-as/bob@~", Fill(body))).Status);
    }

    [Fact]
    public async Task A_route_without_a_request_type_ignores_a_body_that_is_too_large()
    {
        using var client = host.Node.Running.Client();
        using var socket = new TcpClient(TestClient.EndPoint);
        await socket.ConnectAsync(client.BaseAddress!.Host, client.BaseAddress.Port, Cancelled);
        var head = $"PUT /admin/v1/users/ann@{_name}/send-as/bob@{_name} HTTP/1.1\r\nHost: localhost\r\n"
            + $"Authorization: {client.DefaultRequestHeaders.Authorization}\r\nContent-Length: 9000000\r\n\r\n";

        await socket.GetStream().WriteAsync(Encoding.ASCII.GetBytes(head), Cancelled);

        using var reader = new StreamReader(socket.GetStream());
        Assert.Equal("HTTP/1.1 204 No Content", await reader.ReadLineAsync(Cancelled));
    }

    [Fact]
    public async Task A_long_containment_report_does_not_contain_the_user()
    {
        var body = await ReadAndEditAsync("", "users/ann@~/containment", "{}");

        var answer = await PutAsync("users/ann@~/containment", body.PadRight(300_000));

        Assert.Equal(204, answer.Status);
        await AssertHasAsync("users/ann@~/containment", "{'contained':false}");
    }

    [Fact]
    public async Task An_edit_is_audited_for_its_caller_and_warns_of_ignored_fields()
    {
        List<string> warnings = [];
        var (tenant, _) = await host.CallersOfAsync($"ann@{_name}");
        var caller = tenant with { OnWarning = warnings.Add };
        var path = $"quotas/mailboxes/ann@{_name}";
        var body = await ReadAndEditAsync("", path, "{'storage':{'value':5000000},'retention':{'from':'domain'}}");
        var audit = await host.ReadAuditAsync();

        var answer = await host.SendAsync(caller, "PUT", path, body);

        Assert.Equal(200, answer.Status);
        Assert.Equal(["tenant quota.set"], (await host.ReadAuditAsync()).Skip(audit.Length));
        Assert.Contains("retention.from", Assert.Single(warnings), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_password_that_is_added_to_a_user_is_set()
    {
        var body = await ReadAndEditAsync("", "users/ann@~", "{'password':'plum kettle orbit'}");

        Assert.Equal(200, (await PutAsync("users/ann@~", body)).Status);

        using var client = await host.Node.LogInAsync($"ann@{_name}", "plum kettle orbit");
        Assert.True(client.IsAuthenticated);
    }

    [Fact]
    public async Task An_edited_pool_keeps_its_other_addresses()
    {
        await ArrangeAsync("PUT pools/out {'addresses':[{'address':'127.0.0.8','heloName':'a.~'}]}");
        var pool = (await host.SendAsync("GET", "pools/out")).Json;
        pool["addresses"]!.AsArray().Add(JsonNode.Parse(Fill("{'address':'127.0.0.9','heloName':'b.~'}")));

        var answer = await PutAsync("pools/out", pool.ToJsonString());

        var addresses = answer.Json["addresses"]!.AsArray().Select(one => (string?)one!["address"]);
        Assert.Equal(["127.0.0.8", "127.0.0.9"], addresses);
    }

    [Theory]
    [InlineData("tenants/~/second-factor", "{'required':true}", "{'required':false}")]
    [InlineData("tenants/~/recovery", "{'allowed':false}", "{'allowed':true}")]
    [InlineData("users/ann@~/suspension", "{'suspended':true,'suspendedBy':null}", "{'suspended':false}")]
    public async Task An_ordinary_request_of_the_host_still_binds_the_tenant(string path, string set, string lift)
    {
        var (tenant, _) = await host.CallersOfAsync($"ann@{_name}");
        await host.ArrangeAsync(tenant, Fill($"PUT {path} {set}"));

        await ArrangeAsync($"PUT {path} {set}");

        await host.SendAsync(tenant, "PUT", Fill(path), Fill(lift));
        await AssertHasAsync(path, set.Replace(",'suspendedBy':null", "", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_tenant_cannot_raise_a_quota_or_read_another_tenant_by_writing_back()
    {
        var (tenant, _) = await host.CallersOfAsync($"ann@{_name}");
        var (other, _) = await host.CallersOfAsync($"ann@{await host.Node.AddTenantAsync()}");
        var path = $"quotas/mailboxes/ann@{_name}";
        var body = await ReadAndEditAsync("PUT quotas/tenants/~ {'storage':'1G'}", path, "{'storage':{'value':null}}");

        Assert.Equal(403, (await host.SendAsync(tenant, "PUT", path, body)).Status);
        Assert.Equal(404, (await host.SendAsync(other, "PUT", path, body)).Status);
    }

    [Fact]
    public async Task The_document_lets_each_PUT_take_the_response_of_its_GET()
    {
        using var client = host.Node.Running.Client();
        var document = await client.GetStringAsync(new Uri("/openapi/v1.json", UriKind.Relative), Cancelled);

        var paths = JsonNode.Parse(document)!["paths"]!.AsObject()
            .Where(path => path.Value!["get"] is not null && path.Value["put"] is not null).ToList();
        Assert.NotEmpty(paths);
        foreach (var (path, operations) in paths)
        {
            var response = operations!["get"]!["responses"]!["200"]!["content"]!["application/json"]!["schema"];
            var request = operations["put"]!["requestBody"]!["content"]!["application/json"]!["schema"]!;
            IEnumerable<JsonNode?> forms = request["anyOf"]?.AsArray() ?? (IEnumerable<JsonNode?>)[request];
            Assert.True(forms.Any(form => TypeOf(form) == TypeOf(response)), $"{path}: {request}");
        }

        // A type of both requests and responses may have a second, stricter schema for the responses.
        static string TypeOf(JsonNode? schema) =>
            schema!.ToJsonString().Replace("Output", "", StringComparison.Ordinal);
    }

    private static JsonNode Merge(JsonNode target, JsonNode edit)
    {
        foreach (var (name, value) in edit.AsObject())
        {
            if (value is JsonObject && target[name] is JsonObject inner)
            {
                Merge(inner, value);
            }
            else
            {
                target[name] = value?.DeepClone();
            }
        }

        return target;
    }

    private static void AssertHas(JsonNode? expected, JsonNode? actual, string response)
    {
        if (expected is not JsonObject fields)
        {
            Assert.True(JsonNode.DeepEquals(expected, actual), $"{expected} is missing from {response}");
            return;
        }

        foreach (var (name, value) in fields)
        {
            AssertHas(value, actual![name], response);
        }
    }

    private async Task AssertHasAsync(string path, string expected)
    {
        var read = await host.SendAsync("GET", Fill(path));
        AssertHas(JsonNode.Parse(Fill(expected)), read.Json, read.Body);
    }

    private string Fill(string text) => text.Replace('\'', '"').Replace("~", _name, StringComparison.Ordinal);

    private Task ArrangeAsync(string setup) =>
        host.ArrangeAsync(Caller.Host, Fill(setup).Split('|', StringSplitOptions.RemoveEmptyEntries));

    private Task<ApiAnswer> PutAsync(string path, string body) => host.SendAsync("PUT", Fill(path), body);

    private async Task<string> ReadAndEditAsync(string setup, string path, string edit)
    {
        await ArrangeAsync(setup);
        var read = await host.SendAsync("GET", Fill(path));
        Assert.True(read.IsSuccess, $"{read}");
        return Merge(read.Json, JsonNode.Parse(Fill(edit))!).ToJsonString();
    }
}
