using System.Security.Cryptography;
using System.Text;
using MailCluster.Admin.Migration.UserImports;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Quotas;
using MailCluster.Frontend.Admin;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Import.Users;
using Xunit;

namespace MailCluster.Frontend.Tests.Accounts;

[Collection(nameof(SqliteNode))]
public sealed class SqliteProvisioningTests(SqliteNode node) : ProvisioningSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresProvisioningTests(PostgresNode node) : ProvisioningSuite(node);

public abstract class ProvisioningSuite(ManagedNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_quota_that_a_tenant_has_set_gives_way_to_a_lower_default_of_the_host()
    {
        var (d, quotas) = (await node.AddTenantAsync(), node.Service<QuotaOperations>());
        var tenant = new Caller(
            Role.TenantAdministrator, (await node.Running.Node.Store.Tenants.FindAsync(d, Cancelled))!.Id, "test");
        await node.OkAsync($"quota set {d} --storage 2G");
        Assert.Null(await PinAsync());

        await node.OkAsync($"quota set {d} --storage 1G");

        Assert.Equal(1L << 30, await QuotaAsync());
        Assert.Contains($"ann@{d}", await node.OkAsync("audit --action quota"), StringComparison.Ordinal);
        await node.OkAsync($"quota set ann@{d} --storage inherit --retention inherit");
        Assert.Equal(RefusalKind.Forbidden, (await PinAsync())?.Kind);
        Assert.Equal(1L << 30, await QuotaAsync());

        Task<Refusal?> PinAsync() => quotas.ChangeAsync(tenant, QuotaLevel.Mailbox, $"ann@{d}", new("2G"), Cancelled);

        async Task<long?> QuotaAsync() =>
            (await quotas.FindAsync(tenant, QuotaLevel.Mailbox, $"ann@{d}", Cancelled)).Value!.Storage.Value;
    }

    [Fact]
    public async Task A_repeated_put_changes_nothing_and_get_returns_what_it_set()
    {
        var d = node.NewName();
        (string Path, string Body, int Status)[] requests =
        [
            ($"tenants/{d}", """{"maxUsers":"5","suspended":true}""", 201),
            ($"domains/{d}", $$"""{"tenant":"{{d}}"}""", 201),
            ($"users/ann@{d}", """{"password":"one"}""", 201),
            ($"tenants/{d}", """{"totalStorage":"1G"}""", 200),
            ($"users/ann@{d}", """{"password":"two","suspended":true}""", 200),
            ($"users/ann@{d}", "{}", 200),
            ($"aliases/info@{d}", $$"""{"targets":["ann@{{d}}"]}""", 201),
            ($"aliases/info@{d}", $$"""{"targets":["postmaster@{{d}}"]}""", 200),
            ($"quotas/mailboxes/ann@{d}", """{"storage":"5M","warning":"80"}""", 200),
            ($"quotas/mailboxes/ann@{d}", """{"storage":"6M"}""", 200),
            ($"administrators/boss@{d}", $$"""{"tenant":"{{d}}","password":"first password"}""", 201),
            ($"administrators/boss@{d}", $$"""{"tenant":"{{d}}","password":"other password"}""", 200),
        ];
        foreach (var (path, body, status) in requests)
        {
            var before = await EntriesAsync();
            var first = await SendAsync(HttpMethod.Put, path, body);
            var after = await EntriesAsync();
            Assert.True(first.Status == status && after != before, $"{path} {body}: {first}");
            Assert.Equal((200, first.Body), await SendAsync(HttpMethod.Put, path, body));
            Assert.Equal((200, first.Body), await SendAsync(HttpMethod.Get, path, ""));
            Assert.Equal(after, await EntriesAsync());
        }

        (await node.LogInAsync($"ann@{d}", "two")).Dispose();
        Assert.Contains(
            "\"maxUsers\":null", (await SendAsync(HttpMethod.Get, $"tenants/{d}", "")).Body, StringComparison.Ordinal);
        Assert.Equal(409, (await SendAsync(HttpMethod.Put, $"domains/{d}", """{"tenant":"other"}""")).Status);
        Assert.Equal(409, (await SendAsync(HttpMethod.Put, $"users/info@{d}", """{"password":"x"}""")).Status);
        Assert.Equal(409, (await SendAsync(HttpMethod.Put, $"administrators/boss@{d}", "{}")).Status);
        Assert.Equal(400, (await SendAsync(HttpMethod.Put, $"administrators/new@{d}", "{}")).Status);
        await SendAsync(HttpMethod.Put, $"tenants/{d}/second-factor", """{"required":true}""");
        Assert.Equal(
            (200, $$"""{"required":true,"tenant":"{{d}}"}"""),
            await SendAsync(HttpMethod.Get, $"tenants/{d}/second-factor", ""));
        await node.RefusedAsync("point to itself", $"alias set info@{d} INFO@{d}");
        await node.RefusedAsync("No such alias", $"alias set inof@{d} ann@{d}");
    }

    [Fact]
    public async Task A_put_of_the_hash_that_a_login_has_replaced_changes_nothing_until_the_password_differs()
    {
        var user = $"cy@{await node.AddTenantAsync()}";
        var hash = Convert.ToBase64String([.. SHA256.HashData("billedsalt"u8), .. "salt"u8]);
        var body = $$"""{"hash":"{SSHA256}{{hash}}"}""";
        await SendAsync(HttpMethod.Put, $"users/{user}", body);
        (await node.LogInAsync(user, "billed")).Dispose();
        var before = await EntriesAsync();

        var repeated = await SendAsync(HttpMethod.Put, $"users/{user}", body);

        Assert.Contains("\"foreignScheme\":null", repeated.Body, StringComparison.Ordinal);
        Assert.Equal(before, await EntriesAsync());
        await node.OkAsync($"user passwd {user} --password", ManagedNode.Password);
        await SendAsync(HttpMethod.Put, $"users/{user}", body);
        (await node.LogInAsync(user, "billed")).Dispose();
    }

    [Fact]
    public async Task Concurrent_puts_create_a_user_once()
    {
        var d = await node.AddTenantAsync();

        var answers = await Task.WhenAll(
            Enumerable.Range(0, 4).Select(_ => SendAsync(HttpMethod.Put, $"users/cy@{d}", """{"password":"x"}""")));

        Assert.Equal([200, 200, 200, 201], answers.Select(answer => answer.Status).Order());
    }

    [Fact]
    public async Task An_import_takes_tenants_and_quotas_from_its_columns_all_or_nothing()
    {
        var (old, one, two) = (await node.AddTenantAsync(), node.NewName(), node.NewName());
        var rows =
            $"address;Quota (MB);Tenant\nann@{one};500;First {one}\nbob@{one};0;\ncy@{two};1,5 GB;{old}\ndi@{old};;\n";
        await node.RefusedAsync("line 6: a domain has one tenant", "import users", Save($"{rows}eve@{one};;{old}\n"));
        await node.RefusedAsync(
            "belongs to another tenant", "import users", Save(rows.Replace(";;\n", ";;x\n", StringComparison.Ordinal)));
        await node.OkAsync($"tenant set {old} --max-users 3");
        await node.RefusedAsync("may have 1 more users", "import users", Save(rows));
        await node.OkAsync($"tenant set {old} --max-users 4");

        Assert.Contains(
            $"the tenant First {one} is new", await node.OkAsync("import users", Save(rows)), StringComparison.Ordinal);

        Assert.Equal(
            [$"ann First {one} 524288000", $"bob First {one} -1", $"cy {old} 1610612736"],
            await node.SqlAsync(
                "SELECT a.local_part || ' ' || t.name || ' ' || a.storage_octets FROM account a "
                + "JOIN tenant t ON t.id = a.tenant "
                + "WHERE t.name IN ($1, $2) AND a.storage_octets IS NOT NULL ORDER BY 1", old, $"First {one}"));
    }

    [Fact]
    public async Task A_tenant_can_import_a_lower_quota_but_not_a_higher_one()
    {
        var d = await node.AddTenantAsync();
        await node.Service<QuotaOperations>().ChangeAsync(Caller.Host, QuotaLevel.Tenant, d, new("1G"), Cancelled);
        var caller = new Caller(
            Role.TenantAdministrator, (await node.Running.Node.Store.Tenants.FindAsync(d, Cancelled))!.Id, "x");
        ImportedUserRow[] rows =
            [
                .. ((string[])["1M", "2G", "none"])
                    .Select((quota, line) => new ImportedUserRow($"u{line}@{d}", Line: line) { Quota = quota }),
            ];

        var result = await node.Service<ImportOperations>().ImportAsync(caller, new(rows, []), Cancelled);

        Assert.Equal([1, 2], result.Value!.Faults.Select(fault => fault.Line));
    }

    [Theory]
    [InlineData("info@{0} ann@{0}, bob@{0}\n")]
    [InlineData("info: ann, bob\n")]
    [InlineData("Alias,Target\ninfo@{0},ann@{0}\ninfo@{0},bob@{0}\n")]
    public async Task Aliases_are_imported_alone(string text)
    {
        var d = await node.AddTenantAsync();
        await node.RefusedAsync("has no target", "import aliases", Save($"address,targets\ncy@{d},\n"));

        await node.OkAsync($"import aliases --domain {d}", Save(text.Replace("{0}", d, StringComparison.Ordinal)));

        Assert.Equal($"info@{d}\tann@{d}, bob@{d}\n", await node.OkAsync($"alias list {d}"));
    }

    private string Save(string text)
    {
        var file = Path.Combine(Directory.CreateDirectory(node.NewPath()).FullName, "list");
        File.WriteAllText(file, text);
        return file;
    }

    private async Task<string> EntriesAsync() => (await node.SqlAsync("SELECT CAST(count(*) AS text) FROM audit"))[0];

    private async Task<(int Status, string Body)> SendAsync(HttpMethod method, string path, string body)
    {
        using var client = node.Running.Client();
        using var request = new HttpRequestMessage(method, $"/admin/v1/{path}");
        request.Content = new StringContent(body, Encoding.UTF8, "application/json");
        using var answer = await client.SendAsync(request, Cancelled);
        return ((int)answer.StatusCode, await answer.Content.ReadAsStringAsync(Cancelled));
    }
}

public sealed class QuotaCellTests
{
    [Theory]
    [InlineData("quota", "2G", "2147483648")]
    [InlineData("quota", "1,5 GB", "1610612736")]
    [InlineData("quota", "1,073,741,824", "1073741824")]
    [InlineData("quota", "1073741824.0", "1073741824")]
    [InlineData("quota_mb", "1 024", "1073741824")]
    [InlineData("Quota [GiB]", "0.250", "268435456")]
    [InlineData("ProhibitSendReceiveQuota", "49.5 GB (53,150,220,288 bytes)", "53150220288")]
    [InlineData("quota", "Unlimited", "none")]
    [InlineData("quota", "0", "none")]
    [InlineData("quota", "NULL", "")]
    [InlineData("quota", "1024", "warning")]
    [InlineData("quota", "1,500 MB", "fault")]
    [InlineData("quota", "1.07E+09", "fault")]
    [InlineData("quota", "-5M", "fault")]
    [InlineData("quota", "plenty", "fault")]
    [Trait("Tier", "full")]
    public void A_quota_is_read_exactly_or_reported(string heading, string value, string expected)
    {
        var list = new UserList(null);

        CsvUsers.Read($"address,{heading}\nann@x.test,\"{value}\"\n", list);

        Assert.Equal(expected,
            list.Faults.Count > 0 ? "fault" : list.Warnings.Count > 0 ? "warning" : list.Users[0].Quota ?? "");
    }
}
