using System.Text;
using System.Text.Json.Nodes;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Domains.Publishing;
using MailCluster.Frontend.Tests.Outbound.Dkim;
using MailCluster.Frontend.Tests.Support;
using Xunit;

namespace MailCluster.Frontend.Tests.Admin.WriteBack;

/// <summary>A PUT of the result of a GET changes nothing, on every path that has both.</summary>
[Trait("Tier", "full")]
public sealed class WriteBackTests : IAsyncLifetime
{
    /// <summary>The responses of these routes are ordinary requests, which earlier releases always audited.</summary>
    private static readonly string[] AlwaysAudited = ["tenant.address-book", "quarantine.set"];

    private readonly WriteBackHost _host = new();

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    public ValueTask InitializeAsync() => _host.InitializeAsync();

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Fact]
    public async Task Defaults_stay_defaults()
    {
        var d = await AddTenantAsync();

        await AssertUnchangedAsync(d);
    }

    [Fact]
    public async Task Values_from_a_plan_or_a_higher_level_stay_inherited()
    {
        var d = await AddTenantAsync();
        await _host.ArrangeAsync(
            Caller.Host,
            "PUT plans/full {'maxUsers':'9','maxDomains':'2','totalStorage':'9G','mailboxStorage':'1G'}",
            "PUT plans/large {'mailboxStorage':'none','dailyDownload':'1G'}",
            $"PATCH tenants/{d} {{'plan':'full','maxDomains':'none'}}",
            $"PUT users/bob@{d}/plan {{'plan':'large'}}",
            $"PUT quotas/tenants/{d} {{'warning':'70','retention':'400'}}",
            $"PUT tenants/{d}/language {{'language':'de'}}");

        await AssertUnchangedAsync(d);
    }

    [Fact]
    public async Task The_choices_of_a_tenant_do_not_become_those_of_the_host()
    {
        var d = await AddTenantAsync();
        var (tenant, ann) = await _host.CallersOfAsync($"ann@{d}");
        await _host.ArrangeAsync(
            tenant,
            $"PUT tenants/{d}/second-factor {{'required':true}}",
            $"PUT tenants/{d}/recovery {{'allowed':false}}",
            $"PUT users/bob@{d}/suspension {{'suspended':true}}",
            $"PUT users/bob@{d}/containment",
            $"PUT quotas/domains/{d} {{'storage':'100M','retention':'300'}}",
            $"PUT quotas/mailboxes/ann@{d} {{'storage':'50M'}}",
            $"PUT domains/{d}/routing {{'routing':'remote'}}");
        await _host.ArrangeAsync(
            ann,
            $"PUT users/ann@{d}/reply {{'text':'Away.','until':'2999-01-01T00:00:00Z'}}",
            $"PUT users/ann@{d}/sieve/own {{'content':'keep;','activate':true}}",
            $"PUT users/ann@{d}/sieve/all {{'content':'not a script','unchecked':true}}",
            $"PUT users/ann@{d}/sieve/latin {{'content':'','bytes':'IyDkDQprZWVwOw=='}}");

        await AssertUnchangedAsync(d);
    }

    [Theory]
    [InlineData("PATCH tenants/~ {'suspended':true}")]
    [InlineData("PUT tenants/~/termination")]
    public async Task The_state_of_a_tenant_does_not_become_that_of_its_users(string request)
    {
        var d = await AddTenantAsync();
        await _host.ArrangeAsync(Caller.Host, request.Replace("~", d, StringComparison.Ordinal));

        await AssertUnchangedAsync(d);
    }

    [Fact]
    public async Task Every_resource_keeps_its_values_secrets_and_times()
    {
        using var dns = new NameServer(NameServerKind.Bind);
        await dns.StartAsync();
        var d = (await FullTenant.AddAsync(_host.Node)).Name;
        await _host.Node.OkAsync($"name-server set {dns.EndPoint} {dns.KeyFile}");
        await _host.ArrangeAsync(
            Caller.Host,
            $"PUT domains/firm.test {{'tenant':'{d}'}}",
            "PUT domains/firm.test/publishing {'enabled':true}",
            $"PUT domains/{d}/keys/mail {{'privateKey':'{DkimKeyTextTests.Seed}'}}",
            $"PUT domains/{d}/dkim {{'algorithms':['ed25519'],'rotationDays':90}}",
            $"PUT domains/{d}/relay/trust {{'networks':['192.0.2.1']}}",
            $"PUT plans/full {PlanRoles.Plan}",
            "PUT password-rule {'minLength':12}",
            "PUT default-routing {'routing':'local'}",
            $"PUT default-login-domain {{'domain':'{d}'}}",
            "PUT sieve/all {'content':'keep;','activate':true}",
            $"PUT tenants/{d}/throttle {ThrottleRoles.Slowdown}",
            $"PUT users/ann@{d}/throttle {ThrottleRoles.Slowdown}");

        var written = await AssertUnchangedAsync(d);

        Assert.Equal(_host.Resources.Order(), written.Order());
    }

    [Fact]
    public async Task A_caller_who_may_only_read_cannot_write_back()
    {
        var d = await AddTenantAsync();
        var reader = Caller.Host with { CanWrite = false };

        foreach (var (_, path, read) in await ReadAllAsync(reader, d))
        {
            var answer = await _host.SendAsync(reader, "PUT", path, read.Body);
            Assert.True(answer.Status == 403, $"{path}: {answer}");
        }
    }

    [Fact]
    public async Task A_wrong_value_in_any_field_is_never_a_server_error()
    {
        var d = (await FullTenant.AddAsync(_host.Node)).Name;

        var resources = await ReadAllAsync(Caller.Host, d);
        foreach (var (_, path, read) in resources.DistinctBy(one => one.Resource))
        {
            foreach (var field in read.Json.AsObject().Select(one => one.Key))
            {
                // An earlier edit may have taken effect, and a stale copy would be refused for another field.
                var again = await _host.SendAsync("GET", path);
                Assert.True(again.IsSuccess, $"{path}: {again}");
                var changed = again.Json;
                changed[field] = "?";
                foreach (var value in (string[])["null", "[null]", "{}", "-1", "1e99", "\"\"", "\"\\ud800\""])
                {
                    var body = changed.ToJsonString().Replace("\"?\"", value, StringComparison.Ordinal);
                    var answer = await _host.SendAsync("PUT", path, body);
                    Assert.True(answer.Status < 500, $"{path} {body}: {answer}");
                }
            }
        }
    }

    [Fact]
    public async Task Scim_users_and_groups_stay_as_they_are()
    {
        var d = (await FullTenant.AddAsync(_host.Node)).Name;
        await _host.ArrangeAsync(Caller.Host, $"DELETE tenants/{d}/lock");
        var token = await _host.SendAsync("POST", "tokens", $$"""{"name":"idp","tenant":"{{d}}","scope":"scim"}""");
        var listeners = _host.Node.Running.Node.Listeners;
        var web = listeners.Single(one => one.Binding.StartsWith("web", StringComparison.Ordinal));
        using var client = new HttpClient { BaseAddress = new($"http://{web.Endpoint}/scim/v2/") };
        client.DefaultRequestHeaders.Authorization = new("Bearer", (string)token.Json["token"]!);

        // "active": false always adds the provider's own suspension, so that a leaver stays out when others are lifted.
        var bob = (await _host.SendAsync("GET", $"users/bob@{d}")).Json["id"];
        using var deactivation = new StringContent(
            """{"Operations":[{"op":"replace","path":"active","value":false}]}""");
        using var patched = await client.PatchAsync(new Uri($"Users/{bob}", UriKind.Relative), deactivation, Cancelled);
        patched.EnsureSuccessStatusCode();

        foreach (var kind in (string[])["Users", "Groups"])
        {
            var listed = (await client.GetFromJsonAsync<JsonNode>(kind, Cancelled))!["Resources"]!.AsArray();
            Assert.NotEmpty(listed);
            foreach (var url in listed.Select(one => new Uri($"{kind}/{one!["id"]}", UriKind.Relative)))
            {
                var read = await client.GetStringAsync(url, Cancelled);
                var before = await _host.ReadStoreAsync();
                using var body = new StringContent(read, Encoding.UTF8, "application/scim+json");

                using var answer = await client.PutAsync(url, body, Cancelled);

                Assert.Equal(read, await answer.Content.ReadAsStringAsync(Cancelled));
                var rows = Difference(before, await _host.ReadStoreAsync());
                Assert.True(rows.Length == 0, $"{read} changed the store:{rows}");
            }
        }
    }

    /// <summary>Returns the names that a parameter can have after this segment of a path.</summary>
    private static string[] NamesAfter(string segment, string d) => segment switch
    {
        "tenants" => [d],
        "domains" => [d, "firm.test"],
        "users" or "mailboxes" => [$"ann@{d}", $"bob@{d}", $"dee@{d}"],
        "aliases" => [$"info@{d}", $"staff@{d}", $"team@{d}", $"ann@{d}"],
        "administrators" => [$"boss@{d}"],
        "plans" => ["full", "large"],
        "pools" => [FullTenant.Pool],
        "keys" => ["mail"],
        "send-as" => [$"bob@{d}", "ann@far.test"],
        "sieve" => ["own", "all", "latin"],
        _ => throw new InvalidOperationException($"Add the names of the test's objects under \"{segment}\" here."),
    };

    private static IEnumerable<string> PathsOf(string resource, string d)
    {
        if (resource.Split("/{}", 2) is not [var start, var rest])
        {
            return [resource];
        }

        return NamesAfter(start.Split('/')[^1], d).SelectMany(name => PathsOf($"{start}/{name}{rest}", d));
    }

    /// <summary>Lists the rows that only one side has.</summary>
    private static string Difference(string[] before, string[] after) => string.Concat(
        before.Except(after).Select(row => $"\n  - {row}").Concat(after.Except(before).Select(row => $"\n  + {row}")));

    private async Task<string> AddTenantAsync()
    {
        var d = await _host.Node.AddTenantAsync();
        await _host.ArrangeAsync(
            Caller.Host,
            $"PUT aliases/info@{d} {{'targets':['ann@{d}']}}",
            $"PUT administrators/boss@{d} {{'tenant':'{d}','password':'{ManagedNode.Password}'}}");
        return d;
    }

    private async Task<List<(string Resource, string Path, ApiAnswer Read)>> ReadAllAsync(Caller caller, string d)
    {
        List<(string, string, ApiAnswer)> found = [];
        foreach (var resource in _host.Resources)
        {
            foreach (var path in PathsOf(resource, d))
            {
                if (await _host.SendAsync(caller, "GET", path) is { IsSuccess: true } read)
                {
                    found.Add((resource, path, read));
                }
            }
        }

        Assert.NotEmpty(found);
        return found;
    }

    /// <summary>Writes everything back as the host, the tenant and a user. Returns the resources that exist.</summary>
    private async Task<HashSet<string>> AssertUnchangedAsync(string d)
    {
        var (tenant, user) = await _host.CallersOfAsync($"ann@{d}");
        HashSet<string> written = [];
        List<string> faults = [];
        foreach (var (caller, role) in new[] { (Caller.Host, Who.Host), (tenant, Who.Tenant), (user, Who.User) })
        {
            foreach (var (resource, path, _) in await ReadAllAsync(caller, d))
            {
                written.Add(resource);
                if (await WriteBackAsync(caller, path, MayPut(role, resource)) is { } fault)
                {
                    faults.Add($"{role}, {path}: {fault}");
                }
            }
        }

        Assert.True(faults.Count == 0, string.Join('\n', faults));
        return written;
    }

    private static bool MayPut(Who role, string resource) =>
        RoleTable.Rows.Single(row => WriteBackHost.WithoutNames(row.Route) == $"PUT {resource}").Allowed.HasFlag(role);

    /// <summary>Returns the fault, or null if there is none.</summary>
    private async Task<string?> WriteBackAsync(Caller caller, string path, bool isAllowed)
    {
        var read = await _host.SendAsync(caller, "GET", path);
        var before = await _host.ReadStoreAsync();
        var audit = await _host.ReadAuditAsync();

        var answer = await _host.SendAsync(caller, "PUT", path, read.Body);

        if (isAllowed ? !answer.IsSuccess : answer.Status != 403)
        {
            return $"{read.Body} got {answer}";
        }

        if (Difference(before, await _host.ReadStoreAsync()) is { Length: > 0 } rows)
        {
            return $"{read.Body} changed the store:{rows}";
        }

        var entries = (await _host.ReadAuditAsync()).Skip(audit.Length);
        if (entries.FirstOrDefault(one => !AlwaysAudited.Contains(one.Split(' ')[^1])) is { } entry)
        {
            return $"{read.Body} was audited as {entry}";
        }

        var again = await _host.SendAsync(caller, "GET", path);
        return again == read ? null : $"{read.Body} became {again}";
    }
}
