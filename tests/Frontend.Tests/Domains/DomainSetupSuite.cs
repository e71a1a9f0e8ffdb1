using MailCluster.Admin.Domains.DomainSetups;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Frontend.Tests.Terms.Lifecycle;
using MailCluster.Frontend.Wiring;
using MailCluster.Remote.Signing;
using MailCluster.Testing.Dns;
using MailKit.Net.Smtp;
using Xunit;

namespace MailCluster.Frontend.Tests.Domains;

public sealed class SqliteDomainSetupTests(SqliteLifecycleNode node)
    : DomainSetupSuite(node), IClassFixture<SqliteLifecycleNode>;

public sealed class PostgresDomainSetupTests(PostgresLifecycleNode node)
    : DomainSetupSuite(node), IClassFixture<PostgresLifecycleNode>
{
    private readonly PostgresLifecycleNode _node = node;

    [Fact]
    public async Task A_message_that_another_node_has_accepted_ends_the_setup()
    {
        var d = await _node.AddTenantAsync();
        PointMxHere(d);
        await using var other = await _node.StartAsync("b");
        var gateway = other.Node.Listeners.First(one => one.Binding == "gateway").Endpoint;
        using var client = new SmtpClient { LocalEndPoint = TestClient.EndPoint };
        await client.ConnectAsync("127.0.0.1", gateway.Port, MailKit.Security.SecureSocketOptions.None, Cancelled);

        await LifecycleNode.SendAsync(client, "customer@sink.test", $"ann@{d}");
        await other.WaitUntilIdleAsync();

        Assert.Equal("finished", (await CheckAsync(d)).Step);
    }
}

/// <summary>Tests the steps of a new domain, and the host's list of those that are stuck.</summary>
public abstract class DomainSetupSuite(LifecycleNode node)
{
    protected static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private string HostName => node.Service<MailHosts>().Names[0];

    [Fact]
    public async Task An_ordered_domain_passes_each_step_in_the_list_and_then_leaves_it()
    {
        var d = node.NewName();
        await node.OkAsync($"tenant setup {d} {d} it@{d} --require-proof");
        await AssertStepAsync(d, "proof");

        var proof = (await CheckAsync(d)).Pending!;
        Publish(proof.RecordName, proof.RecordText);
        await node.OkAsync($"domain verify {d}");
        await AssertStepAsync(d, "users");

        await node.OkAsync($"user add ann@{d} --password", ManagedNode.Password);
        await AssertStepAsync(d, "old-mail");

        Assert.Matches(@"old-mail\s+done", await node.OkAsync($"domain setup {d} --old-mail done"));
        await AssertStepAsync(d, "sending");

        await PublishSendingAsync(d);
        await AssertStepAsync(d, "mx");

        PointMxHere(d);
        await AssertStepAsync(d, "first-message");
        Assert.Matches($@"{d}\s+{d}\s+first-message", await node.OkAsync($"domain stuck --tenant {d}"));

        await node.ReceiveAsync($"ann@{d.ToUpperInvariant()}");
        await AssertStepAsync(d, "finished");

        // A customer who leaves later is not a new one.
        node.Dns.Remove(d);
        await AssertStepAsync(d, "finished");
    }

    [Fact]
    public async Task Mail_from_users_and_from_the_hosts_own_servers_does_not_end_the_setup()
    {
        var d = await node.AddTenantAsync();
        var other = await node.AddTenantAsync();
        PointMxHere(d);
        await node.OkAsync($"domain dns {d}");

        await node.SubmitAsync($"bob@{d}", $"ann@{d}");
        await node.SubmitAsync($"bob@{other}", $"ann@{d}");
        using var relay = await node.ConnectAsync<SmtpClient>("relay");
        await LifecycleNode.SendAsync(relay, "invoice@sink.test", $"ann@{d}");
        await node.WaitForMessagesAsync($"ann@{d}", 3);

        Assert.Equal(new("first-message", "open"), (await CheckAsync(d)).Steps[^1]);
    }

    [Fact]
    public async Task A_message_does_not_end_the_setup_without_users_or_while_the_mx_is_elsewhere()
    {
        var empty = node.NewName();
        await node.OkAsync($"domain add {empty}");
        PointMxHere(empty);
        var forwarded = await node.AddTenantAsync();
        using var oldProvider = node.MoveMx(forwarded);

        await node.ReceiveAsync($"postmaster@{empty}, ann@{forwarded}");

        await AssertStepAsync(empty, "users");
        Assert.Contains(new("mx", "open"), (await CheckAsync(forwarded)).Steps);
        await AssertStepAsync(forwarded, "old-mail");
    }

    [Fact]
    public async Task Mail_from_a_gateway_in_RelayFrom_ends_the_setup_and_remote_needs_none()
    {
        var d = await node.AddTenantAsync();
        using var filter = node.MoveMx(d);
        await node.OkAsync($"domain routing {d} remote");
        await AssertStepAsync(d, "finished");
        await node.OkAsync($"domain routing {d} gateway");
        await node.OkAsync($"domain gateway {d} {TestClient.EndPoint.Address}");
        Assert.Contains(new("mx", "open"), (await CheckAsync(d)).Steps);
        await AssertStepAsync(d, "old-mail");

        using var relay = await node.ConnectAsync<SmtpClient>("relay");
        await LifecycleNode.SendAsync(relay, "customer@sink.test", $"ann@{d}");

        await AssertStepAsync(d, "finished");
    }

    [Fact]
    public async Task The_list_and_the_job_follow_a_domain_whose_page_nobody_opens()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"domain setup {d} --old-mail skipped");
        await PublishSendingAsync(d);
        Assert.Equal([$"{d} sending"], await ListAsync(d));

        await RunJobAsync();
        Assert.Equal([$"{d} mx"], await ListAsync(d));

        PointMxHere(d);
        await node.SqlAsync("UPDATE domain_mx SET checked = 0");
        await node.ReceiveAsync($"ann@{d}");
        await node.Running.WaitUntilIdleAsync();
        Assert.Empty(await ListAsync(d));

        await RunJobAsync();
        Assert.Empty(await node.SqlAsync("SELECT name FROM domain WHERE in_setup = 1 AND name = $1", d));
    }

    [Fact]
    public async Task A_failing_name_server_does_not_take_a_step_back()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"domain setup {d} --old-mail skipped");
        await PublishSendingAsync(d);
        await AssertStepAsync(d, "mx");

        node.Dns.SetFault($"_dmarc.{d}", DnsFault.ServerFailure);

        await AssertStepAsync(d, "mx");
    }

    [Fact]
    public async Task A_domain_of_an_earlier_version_and_a_terminated_tenant_are_not_stuck()
    {
        var tenant = node.NewName();
        await node.OkAsync($"tenant setup {tenant} {tenant} it@{tenant} --require-proof");
        await node.OkAsync($"domain add new.{tenant} --tenant {tenant}");

        // This is the statement of 0.9.0.
        await node.SqlAsync(
            "INSERT INTO domain (id, tenant, name, folded, owned_since, routing) "
            + "SELECT 900000 + id, id, $2, $2, 0, 1 FROM tenant WHERE name = $1",
            tenant, $"old.{tenant}");

        Assert.Equal([$"{tenant} proof", $"new.{tenant} users"], await ListAsync(tenant));
        Assert.Equal("finished", (await CheckAsync($"old.{tenant}")).Step);
        await node.OkAsync($"tenant terminate {tenant} --yes");
        Assert.Empty(await ListAsync(tenant));
    }

    [Fact]
    public async Task Pages_of_any_size_list_each_domain_once_and_a_step_selects_its_domains()
    {
        var tenant = await node.AddTenantAsync();
        var domains = node.Service<MailCluster.Admin.Domains.DomainOperations>();
        foreach (var name in (string[])["a", "b", "c"])
        {
            await domains.AddAsync(Caller.Host, new($"p{name}.{tenant}", tenant) { RequireProof = true }, Cancelled);
            await domains.AddAsync(Caller.Host, new($"{name}.{tenant}", tenant), Cancelled);
        }

        await node.AddTenantAsync();
        var all = await ListAsync(tenant);

        Assert.Equal(7, all.Distinct().Count());
        for (var rows = 1; rows <= 7; rows++)
        {
            Assert.Equal(all, await ListAsync(tenant, rows: rows));
        }

        Assert.Equal(all[..3], await ListAsync(tenant, "proof", rows: 2));
        Assert.Equal(all[3..6], await ListAsync(tenant, "users", rows: 2));
        Assert.Equal([$"{tenant} old-mail"], await ListAsync(tenant, "old-mail", rows: 1));
        Assert.Equal(all, (await ListAsync(null, rows: 2)).Intersect(all));
    }

    [Theory]
    [InlineData("later", null)]
    [InlineData(null, "7")]
    [InlineData(null, "active/1/x")]
    [InlineData(null, "pending/1/\0")]
    public async Task An_unknown_step_or_position_is_refused(string? step, string? after)
    {
        var list = await node.Service<StuckDomainOperations>()
            .ListAsync(Caller.Host, null, step, new(after, null), Cancelled);

        Assert.Equal(RefusalKind.Invalid, list.Refusal?.Kind);
    }

    private protected void PointMxHere(string domain)
    {
        node.Dns.AddExchanger(domain, 10, HostName);
        node.Dns.SetLifetime(domain, 0);
    }

    private protected async Task<DomainSetupView> CheckAsync(string domain) =>
        (await node.Service<SetupOperations>().CheckAsync(Caller.Host, domain, null, Cancelled)).Value!;

    private async Task AssertStepAsync(string domain, string step)
    {
        Assert.Equal(step, (await CheckAsync(domain)).Step);
        Assert.Equal(step == "finished" ? [] : [$"{domain} {step}"], await ListAsync(domain));
    }

    private async Task<string[]> ListAsync(string? tenant, string? step = null, int? rows = null)
    {
        List<string> found = [];
        string? after = null;
        do
        {
            var list = await node.Service<StuckDomainOperations>()
                .ListAsync(Caller.Host, tenant, step, new(after, rows), Cancelled);
            Assert.InRange(list.Value!.Items.Count, 0, rows ?? PageRequest.DefaultRows);
            found.AddRange(list.Value.Items.Select(row => $"{row.Domain} {row.Step}"));
            after = list.Value.Next;
        }
        while (after is not null);
        return [.. found];
    }

    private async Task PublishSendingAsync(string domain)
    {
        node.Dns.Remove(HostName);
        node.Dns.Add(HostName, "192.0.2.25");
        foreach (var record in (await CheckAsync(domain)).Records.Where(one => one is { Optional: false, Type: "TXT" }))
        {
            Publish(record.Name, record.Wanted);
        }
    }

    private void Publish(string name, string text)
    {
        node.Dns.AddText(name, [.. text.Chunk(255).Select(part => new string(part))]);
        node.Dns.SetLifetime(name, 0);
    }

    private async Task RunJobAsync()
    {
        var job = node.Running.Node.Services.GetJobs().Single(job => job.Name == "domain-setups");
        var step = await job.Batch("", Cancelled);
        while (step.IsMore)
        {
            step = await job.Batch(step.Position, Cancelled);
        }
    }
}
