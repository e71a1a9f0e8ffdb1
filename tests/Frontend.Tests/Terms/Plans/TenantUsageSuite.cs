using System.Text.Json.Nodes;
using MailCluster.Actors.Diagnosis;
using MailCluster.Actors.Jobs;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Usage;
using MailCluster.Frontend.Tests.Outbound.Webhooks;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Storage.Stores.Terms;
using Xunit;

namespace MailCluster.Frontend.Tests.Terms.Plans;

public sealed class SqliteTenantUsageTests(SqliteFeedbackNode node)
    : TenantUsageSuite(node), IClassFixture<SqliteFeedbackNode>;

public sealed class PostgresTenantUsageTests(PostgresFeedbackNode node)
    : TenantUsageSuite(node), IClassFixture<PostgresFeedbackNode>;

/// <summary>The tests stop the node's jobs, and run those that they need themselves.</summary>
public abstract class TenantUsageSuite(FeedbackNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_nearly_full_tenant_warns_its_administrators_and_webhooks_once_per_crossing()
    {
        var d = await AddTenantAsync();
        await node.OkAsync($"admin add bob@{d} --tenant {d} --password", ManagedNode.Password);
        await node.OkAsync($"admin add ann@{d} --tenant {d} --role help-desk --password", ManagedNode.Password);
        await using var receiver = await EventReceiver.StartAsync("127.0.0.2");
        await node.OkAsync($"webhook add {receiver.Url} --tenant {d} --events tenant.nearly-full");
        await node.SqlAsync("UPDATE tenant SET language = 'de' WHERE name = $1", d);
        await node.AppendAsync($"ann@{d}", "Work", [string.Concat(Enumerable.Repeat("12345678\r\n", 10_240))]);
        await node.OkAsync($"plan set {d}");
        await node.OkAsync($"tenant set {d} --plan {d}");

        foreach (var (limit, warnings) in new[]
        {
            ("115K", 0), ("110K", 1), ("115K", 1), ("105K", 1), ("130K", 1), ("50K", 2), ("none", 2), ("50K", 3),
        })
        {
            await node.OkAsync($"plan set {d} --total-storage {limit}");
            await RunAsync(node.Service<StorageWarnings>().CreateJob());
            Assert.Equal(warnings, (await node.SqlAsync("SELECT data FROM webhook_event WHERE about = $1", d)).Length);
        }

        await Until.TrueAsync(async () => await node.SqlAsync("SELECT '' FROM spool") is []);
        var notices = await node.ReadAsync($"bob@{d}", "INBOX");
        Assert.Equal((3, $"Der Speicher von {d} ist zu 90 % belegt"), (notices.Count, notices[0].Subject));
        Assert.Empty(await node.ReadAsync($"ann@{d}", "INBOX"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_webhook_for_all_events_of_0_7_gets_the_new_one_unless_it_was_left_out(bool isOld)
    {
        var d = await AddTenantAsync();
        await using var receiver = await EventReceiver.StartAsync("127.0.0.2");
        await node.OkAsync($"tenant set {d} --total-storage 0");
        await node.OkAsync($"webhook add {receiver.Url} --tenant {d} --events account.changed,quota.reached,"
            + "mail.held,mail.bounced,mail.deferred,mail.complaint,certificate.failed");
        if (isOld)
        {
            await node.SqlAsync("UPDATE webhook SET events = 127 WHERE tenant = $1", (await FindAsync(d)).Id.Value);
        }

        await RunAsync(node.Service<StorageWarnings>().CreateJob());

        Assert.Equal(isOld, await node.SqlAsync("SELECT data FROM webhook_event WHERE about = $1", d) is [_]);
        var listed = await node.OkAsync($"webhook list --tenant {d} --json");
        Assert.Equal(isOld, listed.Contains("tenant.nearly-full", StringComparison.Ordinal));
    }

    [Fact]
    public async Task The_postmaster_is_warned_if_no_administrator_has_a_mailbox()
    {
        var d = await AddTenantAsync();
        await node.OkAsync($"admin add boss-{d} --tenant {d} --password", ManagedNode.Password);
        await node.OkAsync($"tenant set {d} --total-storage 0");

        await RunAsync(node.Service<StorageWarnings>().CreateJob());

        await Until.TrueAsync(async () => await node.SqlAsync("SELECT '' FROM spool") is []);
        Assert.Equal(1, (await node.JsonAsync($"mailbox show postmaster@{d}")).GetProperty("messages").GetInt32());
    }

    [Theory]
    [InlineData("none", 100)]
    [InlineData("60K", 100)]
    [InlineData("40K", 40)]
    public async Task Imap_shows_the_quota_with_less_free_space(string own, uint shown)
    {
        var d = await AddTenantAsync();
        await node.AppendAsync($"ann@{d}", "Work", [string.Concat(Enumerable.Repeat("12345678\r\n", 5000))]);
        await node.OkAsync($"plan set {d} --total-storage 100K --mailbox-storage {own}");
        await node.OkAsync($"tenant set {d} --plan {d}");

        using var bob = await node.LogInAsync($"bob@{d}");

        Assert.Equal(shown, (await bob.Inbox.GetQuotaAsync(Cancelled)).StorageLimit);
    }

    [Fact]
    public async Task The_last_usage_outlives_the_tenant_and_a_namesake_does_not_see_it()
    {
        var d = await AddTenantAsync();
        var old = await FindAsync(d);
        await node.AppendAsync($"ann@{d}", "INBOX", ["mail"]);
        node.Service<SentRecorder>().Count(old.Id);
        foreach (var line in (string[])
        [
            "plan set basic", "plan set large", $"tenant set {d} --plan basic", $"user plan ann@{d} large",
            $"domain remove {d} --with-users", $"tenant remove {d}", $"tenant add {d}",
        ])
        {
            await node.OkAsync(line);
        }

        await RunAsync(node.Service<DailyUsage>().CreateJobs());

        var days = (await ListAsync(Caller.Host, null, $"{old.PermanentId}"))!;
        var last = days.Last(day => day.Users > 0);
        Assert.Equal((d, "basic=1 large=1", 1L, 1L), (last.Tenant, last.PlansText(), last.Domains, last.Messages));
        Assert.Equal(1, days.Sum(day => day.Sent));
        var namesake = new Caller(Role.TenantAdministrator, (await FindAsync(d)).Id, "test");
        Assert.Equal(0, Assert.Single((await ListAsync(namesake, null, null))!).Users);
        Assert.Equal(0, Assert.Single((await ListAsync(Caller.Host, d, null))!).Users);
        Assert.Null(await ListAsync(namesake, null, $"{old.PermanentId}"));
    }

    [Fact]
    public async Task A_terminated_tenant_keeps_its_last_day_and_gets_neither_more_days_nor_warnings()
    {
        var (d, usage) = (await AddTenantAsync(), node.Service<DailyUsage>());
        var id = (await FindAsync(d)).Id.Value;
        await node.OkAsync($"tenant set {d} --total-storage 0");
        await node.OkAsync($"tenant terminate {d}");

        await node.Service<DailyUsageStore>().SampleAsync(usage.Today.AddDays(-2), id, id, Cancelled);
        await RunAsync(node.Service<StorageWarnings>().CreateJob());

        Assert.Equal(2, Assert.Single((await ListAsync(Caller.Host, d, null))!).Users);
        Assert.Empty(await node.SqlAsync("SELECT '' FROM storage_warning WHERE tenant = $1", id));
    }

    [Fact]
    public async Task A_past_month_has_its_recorded_sizes_beside_the_present_ones_until_they_expire()
    {
        var (d, usage) = (await AddTenantAsync(), node.Service<DailyUsage>());
        var (id, kept) = ((await FindAsync(d)).Id.Value, usage.Today.AddMonths(-1));
        var expired = usage.Today.AddDays(-DailyUsage.DaysKept - 1);
        await node.Service<DailyUsageStore>().SampleAsync(expired, id, id, Cancelled);
        await node.Service<DailyUsageStore>().SampleAsync(kept, id, id, Cancelled);
        await node.OkAsync($"user add cy@{d}");
        await node.OkAsync($"tenant rename {d} new.{d}");

        await RunAsync(usage.CreateJobs());

        Assert.Equal(
            [(d, 2L), ($"new.{d}", 3L)],
            (await ListAsync(Caller.Host, $"new.{d}", null))!.Select(day => (day.Tenant, day.Users)));
        foreach (var (day, users) in new (DateOnly, int?)[] { (kept, 2), (expired, null) })
        {
            var rows = JsonNode.Parse((await node.RunAsync($"usage --json --month {day:yyyy-MM}")).Output)!.AsArray();
            var row = rows.Single(one => (string?)one!["name"] == $"new.{d}")!;
            Assert.Equal((3, users), ((int)row["users"]!, (int?)row["recordedUsers"]));
        }
    }

    private static async Task RunAsync(params Job[] jobs)
    {
        foreach (var job in jobs)
        {
            for (var step = JobStep.More(); step.IsMore;)
            {
                step = await job.Batch(step.Position, Cancelled);
            }
        }
    }

    private async Task<string> AddTenantAsync()
    {
        await node.Service<JobRunner>().DisposeAsync();
        return await node.AddTenantAsync();
    }

    private async Task<TenantState> FindAsync(string name) =>
        (await node.Running.Node.Store.Tenants.FindAsync(name, Cancelled))!;

    /// <summary>Reads pages of one row. Returns null for a refusal.</summary>
    private async Task<UsageDayView[]?> ListAsync(Caller caller, string? name, string? id, string? after = null) =>
        (await node.Service<UsageDayOperations>()
            .ListAsync(caller, new(name, id, "2000-01-01", null), new(after, 1), Cancelled)).Value is { } page
            ? [.. page.Items, .. page.Next is null ? [] : (await ListAsync(caller, name, id, page.Next))!] : null;
}
