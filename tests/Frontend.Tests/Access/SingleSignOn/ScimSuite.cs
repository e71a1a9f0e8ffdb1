using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Actors.Collections;
using Xunit;

namespace MailCluster.Frontend.Tests.Access.SingleSignOn;

[Collection(nameof(SqliteSignOnNode))]
public sealed class SqliteScimTests(SqliteSignOnNode node) : ScimSuite(node);

[Collection(nameof(PostgresSignOnNode))]
public sealed class PostgresScimTests(PostgresSignOnNode node) : ScimSuite(node);

/// <summary>In the bodies, an apostrophe stands for a quotation mark, and "@D" for "@" and the domain.</summary>
public abstract partial class ScimSuite(SignOnNode node) : IAsyncLifetime
{
    private readonly HttpClient _client = new() { BaseAddress = new(node.Web, "scim/v2/") };
    private string _domain = "";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => await UseTokenAsync(
        $"scim --scope scim --tenant {_domain = await node.AddTenantAsync()}");

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task Entra_creates_changes_and_deletes_a_user()
    {
        const string Cy = """
            {'schemas':['urn:ietf:params:scim:schemas:core:2.0:User'],'externalId':'e-1','userName':'Cy@D',
             'emails':[{'primary':true,'type':'work','value':'other@far.test'}],'roles':[],'active':true,
             'name':{'formatted':'Cy Öst','familyName':'Öst','givenName':'Cy'},
             'urn:ietf:params:scim:schemas:extension:enterprise:2.0:User':{'department':'Sales'}}
            """;
        Assert.Empty(await IdsAsync("Users?filter=userName eq 'cy@D'"));
        var id = (string)(await SendAsync(201, "POST Users", Cy))["id"]!;
        Assert.Equal("uniqueness", (string?)(await SendAsync(409, "POST Users", Cy))["scimType"]);
        Assert.Equal([id], await IdsAsync("Users?filter=UserName EQ 'CY@D'"));
        Assert.Equal([id], await IdsAsync("Users?filter=externalId eq 'e-1'"));
        Assert.Equal([id], await IdsAsync("Users?filter=displayName eq 'cy öst'"));

        const string Change = """
            {'Operations':[{'op':'Replace','path':'name.familyName','value':'West'},
             {'op':'Add','path':'emails[type eq \'work\'].value','value':'x@far.test'},
             {'op':'Replace','path':'userName','value':'cy.west@D'},{'op':'Replace','path':'active','value':'False'}]}
            """;
        var changed = await SendAsync(200, $"PATCH Users/{id}", Change);
        var audit = await node.OkAsync($"audit --tenant {_domain}");

        Assert.True(JsonNode.DeepEquals(changed, await SendAsync(200, $"PATCH Users/{id}", Change)));
        Assert.Equal(audit, await node.OkAsync($"audit --tenant {_domain}"));
        Assert.Equal(
            $"cy.west@{_domain} Cy West false", $"{changed["userName"]} {changed["displayName"]} {changed["active"]}");
        Assert.Contains($"Cy@{_domain}", await node.OkAsync($"alias list {_domain}"), StringComparison.Ordinal);
        var deleted = $"{{'Operations':[{{'op':'Replace','path':'userName','value':'{Guid.Empty:N}cy.west@D'}}]}}";
        Assert.True(JsonNode.DeepEquals(changed, await SendAsync(200, $"PATCH Users/{id}", deleted)));
        await SendAsync(204, $"DELETE Users/{id}");
        await SendAsync(404, $"DELETE Users/{id}");
        Assert.Empty(await IdsAsync("Users?filter=externalId eq 'e-1'"));
    }

    [Fact]
    public async Task A_user_whom_Okta_deactivates_loses_the_sessions_and_keeps_the_mail()
    {
        var ann = $"ann@{_domain}";
        await node.AppendAsync(ann, "Work", ["kept"]);
        var mail = await node.DescribeAsync(ann);
        using var session = await node.LogInAsync(ann);
        var id = (await IdsAsync("Users?filter=userName eq 'ann@D'&startIndex=1&count=100")).Single();

        // The name is refused, and the user is suspended all the same.
        await SendAsync(
            400, $"PATCH Users/{id}", "{'Operations':[{'op':'replace','value':{'userName':null,'active':false}}]}");

        await Until.TrueAsync(
            async () => await Record.ExceptionAsync(() => session.NoOpAsync(Cancelled)) != null);
        var back = await SendAsync(
            200, $"PUT Users/{id}",
            "{'userName':'ann@D','password':'ignored','active':true,'name':{'givenName':'Ann','familyName':'Lee'}}");
        Assert.Equal(("Ann Lee", null), ((string?)back["displayName"], back["password"]));
        Assert.Equal(mail, await node.DescribeAsync(ann));
    }

    [Fact]
    public async Task Groups_follow_both_dialects()
    {
        var (ann, bob) = (await IdOfAsync("ann"), await IdOfAsync("bob"));
        var body = $"{{'displayName':'Sales EU','externalId':'g-1','members':[{{'value':'{ann}'}}]}}";
        var id = (string)(await SendAsync(201, "POST Groups", body))["id"]!;
        await SendAsync(409, "POST Groups", body);
        var found = await SendAsync(200, "GET Groups?excludedAttributes=members&filter=displayName eq 'Sales EU'");
        Assert.Equal((id, null), ((string?)found["Resources"]![0]!["id"], found["Resources"]![0]!["members"]));

        foreach (var (operation, members) in ((string, string[])[])
        [
            ($"'op':'Add','path':'members','value':[{{'$ref':null,'value':'{bob}'}}]", [ann, bob]),
            ($"'op':'Add','path':'members','value':[{{'value':{bob}}}]", [ann, bob]),
            ($"'op':'Remove','path':'members','value':[{{'value':'{ann}'}},{{'value':'gone'}}]", [bob]),
            ($"'op':'replace','path':'members','value':[{{'value':'{ann}'}}]", [ann]),
            ($"'op':'replace','value':{{'id':'{id}','displayName':'Sales'}}", [ann]),
            ($"'op':'remove','path':'members[value eq \\'{bob}\\']'", [ann]),
            ($"'op':'remove','path':'members[value eq \\'{ann}\\']'", []),
        ])
        {
            await SendAsync(204, $"PATCH Groups/{id}", $"{{'Operations':[{{{operation}}}]}}");
            var group = await SendAsync(200, $"GET Groups/{id}");
            Assert.Equivalent(members, group["members"]!.AsArray().Select(one => (string)one!["value"]!), strict: true);
        }

        await SendAsync(200, $"PUT Groups/{id}", $"{{'displayName':'Team','members':[{{'value':'{bob}'}}]}}");
        Assert.Contains("bob@", await node.OkAsync($"group show Team --tenant {_domain}"), StringComparison.Ordinal);
        await SendAsync(204, $"DELETE Groups/{id}");
        await SendAsync(404, $"GET Groups/{id}");
    }

    [Fact]
    public async Task The_audit_log_names_a_group_address_that_a_change_closes()
    {
        var (ann, bob) = (await IdOfAsync("ann"), await IdOfAsync("bob"));
        await node.OkAsync($"group add Pay ann@{_domain} --tenant {_domain} --address pay@{_domain}");
        var id = (await IdsAsync("Groups"))[0];

        foreach (var members in (string[])[$"{{'value':'{bob}'}}", "", $"{{'value':'{ann}'}}"])
        {
            await SendAsync(200, $"PUT Groups/{id}", $"{{'displayName':'Pay','members':[{members}]}}");
        }

        await SendAsync(204, $"DELETE Users/{ann}");
        await SendAsync(204, $"DELETE Groups/{id}");

        Assert.Equal(
            ["group.members", "user.remove", "group.remove"],
            await node.SqlAsync(
                "SELECT action FROM audit WHERE changes LIKE $1 ORDER BY id", $"%Group addresses: pay@{_domain}%"));
    }

    [Fact]
    public async Task An_unknown_member_refuses_the_whole_request_and_a_removed_user_can_leave()
    {
        var (ann, bob) = (await IdOfAsync("ann"), await IdOfAsync("bob"));
        var group = $"Groups/{(await SendAsync(201, "POST Groups", "{'displayName':'Team'}"))["id"]}";
        var members = $"[{{'value':'{ann}'}},{{'value':'{bob}'}},{{'value':'987654321'}}]";

        await SendAsync(400, $"PUT {group}", $"{{'displayName':'Team','members':{members}}}");
        Assert.Empty((await SendAsync(200, $"GET {group}"))["members"]!.AsArray());
        await SendAsync(200, $"PUT {group}", TeamOf(ann, bob));
        await SendAsync(204, $"DELETE Users/{ann}");
        await SendAsync(
            204, $"PATCH {group}", $"{{'Operations':[{{'op':'remove','path':'members','value':{{'value':{ann}}}}}]}}");
        await node.OkAsync($"user restore ann@{_domain}");

        Assert.Equal(bob, (string?)(await SendAsync(200, $"GET {group}"))["members"]!.AsArray().Single()!["value"]);
    }

    [Fact]
    public async Task Filters_join_comparisons_with_and()
    {
        var (ann, bob) = (await IdOfAsync("ann"), await IdOfAsync("bob"));
        var group = (string)(await SendAsync(
            201, "POST Groups", $"{{'displayName':'R and D (]','members':[{{'value':'{ann}'}}]}}"))["id"]!;
        await SendAsync(201, "POST Groups", $"{{'displayName':'Other','members':[{{'value':'{bob}'}}]}}");
        await SendAsync(200, $"PATCH Users/{bob}", "{'Operations':[{'op':'replace','value':{'active':false}}]}");

        foreach (var (url, expected) in ((string, string)[])
        [
            ($"Groups?filter=id eq '{group}' and members eq '{ann}'", group),
            ($"Groups?filter=id eq '{group}' and members eq '{bob}'", ""),
            ($"Groups?filter=id eq {group} AND members[value eq '{ann}']", group),
            ($"Groups?filter=(members.value eq '{ann}') and (displayName eq 'r and d (]')", group),
            ($"Groups?filter=members eq '{ann}' and members eq '{bob}'", ""),
            ("Groups?filter=id eq 'unknown'", ""),
            ($"Users?filter=id eq '{ann}' and userName eq 'ann@D' and active eq true", ann),
            ($"Users?filter=id eq '{ann}' and userName eq 'bob@D'", ""),
            ($"Users?filter=id eq '{ann}' and manager eq '{bob}'", ""),
            ("Users?filter=active eq false", bob),
            ("Users?filter=emails[type eq 'work'].value eq 'ann@D'", ann),
            ("Users?filter=emails[type eq 'work'] eq 'ann@D'", ann),
            ("Users?filter=emails[type eq 'work' and value eq 'ann@D']", ann),
            ("Users?filter=emails[type eq 'home'].value eq 'ann@D'", ""),
        ])
        {
            Assert.Equal((url, expected), (url, string.Join(' ', await IdsAsync(url))));
        }

        foreach (var wrong in (string[])
        [
            "id eq '1' and", "(id eq '1'", "id eq '1')", "id eq '1", "id eq '\\", "id eq", "not (id eq '1')",
            "id eq '1' and title eq 'x'", "members[value eq '1' and value eq '2']", new('(', 2000),
            string.Join(" and ", Enumerable.Repeat("id eq '1'", 9)),
        ])
        {
            await SendAsync(400, $"GET Groups?filter={wrong}");
        }

        await SendAsync(204, $"DELETE Users/{ann}");
        Assert.Empty(await IdsAsync($"Groups?filter=members eq '{ann}'"));
        await InitializeAsync();
        Assert.Empty(await IdsAsync($"Groups?filter=members eq '{bob}'"));
    }

    [Fact]
    public async Task A_token_reaches_only_its_own_tenant()
    {
        var (ann, first) = (await IdOfAsync("ann"), _domain);
        var group = (await SendAsync(201, "POST Groups", "{'displayName':'Team'}"))["id"];
        await InitializeAsync();

        foreach (var request in (string[])[$"Users/{ann}", $"Groups/{group}"])
        {
            await SendAsync(404, $"GET {request}");
            await SendAsync(404, $"PATCH {request}", "{'Operations':[]}");
            await SendAsync(404, $"DELETE {request}");
        }

        Assert.Empty(await IdsAsync($"Users?filter=userName eq 'ann@{first}'"));
        await SendAsync(400, "POST Users", $"{{'userName':'ann@{first}'}}");
        await SendAsync(400, "POST Groups", $"{{'displayName':'Team','members':[{{'value':'{ann}'}}]}}");
        Assert.Empty(await IdsAsync("Groups"));
        await UseTokenAsync($"reader --tenant {_domain} --scope read");
        await SendAsync(403, $"PATCH Users/{await IdOfAsync("ann")}", "{'Operations':[]}");
        await UseTokenAsync($"host-{_domain}");
        await SendAsync(403, "GET Users");
        _client.DefaultRequestHeaders.Authorization = new("Bearer", "wrong");
        await SendAsync(401, "GET Users");
    }

    [Fact]
    public async Task Pages_list_each_user_once_and_bad_requests_get_SCIM_errors()
    {
        var all = await IdsAsync("Users");
        string[] paged = [.. await IdsAsync("Users?count=1&startIndex=-4"), .. await IdsAsync("Users?startIndex=2")];
        Assert.Equal(all, paged);
        Assert.Equal(all.Length, (int)(await SendAsync(200, "GET Users?count=0"))["totalResults"]!);
        Assert.True((bool)(await SendAsync(200, "GET ServiceProviderConfig"))["patch"]!["supported"]!);
        Assert.Equal(["User", "Group"], await IdsAsync("ResourceTypes"));
        await SendAsync(200, $"GET Schemas/{(await IdsAsync("Schemas"))[0]}");
        var patch = $"PATCH Users/{await IdOfAsync("ann")}";

        foreach (var (request, body, type) in ((string, string?, string)[])
        [
            ("GET Users?filter=userName co 'a'", null, "invalidFilter"),
            ("GET Users?filter=userName eq 'a' or active eq 'true'", null, "invalidFilter"),
            ("GET Groups?filter=externalId eq '\\u0000'", null, "invalidFilter"),
            ("POST Users", "[", "invalidSyntax"),
            ("POST Users", "{'userName':'\\ud800@D'}", "invalidSyntax"),
            ("POST Users", "{}", "invalidValue"),
            ("POST Users", "{'userName':'no address'}", "invalidValue"),
            ("POST Users", "{'userName':'cy@D','externalId':'\\u0000'}", "invalidValue"),
            ("POST Groups", "{'displayName':'Sales/EU'}", "invalidValue"),
            (patch, "{'Operations':[7]}", "invalidSyntax"),
            (patch, "{'Operations':[{'op':'remove'}]}", "noTarget"),
            (patch, "{'Operations':[{'op':'add','path':'active','value':'no'}]}", "invalidValue"),
        ])
        {
            Assert.Equal(type, (string?)(await SendAsync(400, request, body))["scimType"]);
        }

        Assert.Equal(all, await IdsAsync("Users"));
    }

    private async Task UseTokenAsync(string arguments) => _client.DefaultRequestHeaders.Authorization = new(
        "Bearer", (string)JsonNode.Parse((await node.RunAsync($"token add {arguments} --json")).Output)!["token"]!);

    private async Task<string> IdOfAsync(string name) => (await IdsAsync($"Users?filter=userName eq '{name}@D'"))[0];

    private async Task<string[]> IdsAsync(string url) =>
        [.. (await SendAsync(200, $"GET {url}"))["Resources"]!.AsArray().Select(one => (string)one!["id"]!)];

    private async Task<JsonNode> SendAsync(int status, string line, string? body = null)
    {
        var (method, url) = (line.Split(' ', 2)[0], Fill(line.Split(' ', 2)[1]));
        using var request = new HttpRequestMessage(new(method), url.Replace("\\", "%5C", StringComparison.Ordinal));
        request.Content = body is null ? null : new StringContent(Fill(body), Encoding.UTF8, "application/scim+json");
        using var response = await _client.SendAsync(request, Cancelled);
        var text = await response.Content.ReadAsStringAsync(Cancelled);
        Assert.True(status == (int)response.StatusCode, $"{line} {body}: {response.StatusCode} {text}");
        return JsonNode.Parse(text.Length == 0 ? "{}" : text)!;

        string Fill(string text) => text.Replace('\'', '"').Replace("@D", $"@{_domain}", StringComparison.Ordinal);
    }
}
