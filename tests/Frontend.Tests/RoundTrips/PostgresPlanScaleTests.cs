using MailCluster.Actors.Storage;
using MailCluster.Admin.Operations;
using MailCluster.Admin.Terms.Plans;
using MailCluster.Admin.Terms.Usage;
using MailCluster.Storage.Stores;
using Xunit;

namespace MailCluster.Frontend.Tests.RoundTrips;

/// <summary>Plans keep invariant I16 and the budgets of <see cref="PostgresRoundTripTests"/>.</summary>
public sealed class PostgresPlanScaleTests(CountedNode node) : IClassFixture<CountedNode>
{
    private const string Message = "Subject: counted\r\n\r\n";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private ISqlEngine Engine => node.Service<ISqlEngine>();

    [Fact]
    public async Task Changing_a_plan_of_50000_tenants_waits_for_none_and_keeps_the_budgets()
    {
        var domain = await AddTenantAsync("many", "--max-users 9");

        // The address books would take most of the time, and no test of this class reads one.
        await Engine.WriteAsync(
            session => session.RunAsync("ALTER TABLE tenant DISABLE TRIGGER book_of_inserted_tenant"), Token);
        for (var first = 1_000_001L; first < 1_050_000; first += 2500)
        {
            await Engine.WriteAsync(
                session => session.RunAsync(
                    "WITH t AS (INSERT INTO tenant (id, name, folded, plan) SELECT n, 't' || n, 't' || n, 'many' "
                    + "FROM generate_series($1, least($1 + 2499, 1049999)) n RETURNING id) "
                    + "INSERT INTO usage_total (month, scope, writer, users) SELECT 0, -id, 0, 5 FROM t", first),
                Token);
        }

        var (warnings, names, limits) = (new List<string>(), 0, 0);
        node.Service<IDirectoryStore>().Noticed += _ => Interlocked.Increment(ref names);
        node.Service<IQuotaStore>().Changed += () => Interlocked.Increment(ref limits);

        // A running change of one tenant holds the plan. The rows of all its tenants are locked too.
        await WhileAsync(
            DirectoryScope.OfTenant(domain),
            "SELECT FROM tenant t JOIN service_plan p ON p.name = t.plan FOR UPDATE OF t FOR KEY SHARE OF p",
            () => node.AssertAtMostAsync(20, async () => Assert.Equal(
                50_000,
                (await node.Service<PlanOperations>().ReplaceAsync(
                    Caller.Host with { OnWarning = warnings.Add }, "many", new("3", null, null, "1G"), Token))
                    .Value?.View.Tenants)));

        Assert.Equal((0, 1), (names, limits));
        Assert.Equal(11, Assert.Single(warnings).Split("(5 of 3)").Length);
        Assert.Equal(3, (await node.Service<ITenantStore>().FindAsync("t1049999", Token))!.Limits.Users);

        // Switches are cached with the logins, so they cost one more notice.
        await node.AdminAsync("pool set many 127.0.0.78=out.example.test");
        await WhileAsync(
            DirectoryScope.OfTenant(domain), "SELECT FROM tenant FOR UPDATE",
            () => node.AssertAtMostAsync(40, () => node.AdminAsync("plan set many --off dav --pool many")));
        Assert.Equal(1, names);
        await node.AssertAtMostAsync(6, () => RelayAsync(domain, "u0@farther.test"));
        await node.AdminAsync("plan set many --pool inherit");
        await node.AdminAsync("pool remove many");
    }

    [Fact]
    public async Task A_running_change_of_a_plan_stops_neither_its_tenants_nor_new_orders()
    {
        var domain = await AddTenantAsync("busy", "--max-users 9");
        await WhileAsync(DirectoryScope.Host, "UPDATE service_plan SET users_max = 8 WHERE name = 'busy'", async () =>
        {
            await node.AdminAsync("tenant add ordered --plan busy");
            await node.AdminAsync($"user add cy@{domain} --plan busy");
            await node.SendAsync(Message, $"cy@{domain}");
        });
    }

    [Fact]
    public async Task A_first_message_takes_two_round_trips_after_a_change_of_the_plan()
    {
        var domain = await AddTenantAsync("quota", "--mailbox-storage 1G");
        await node.AdminAsync("plan set quota --mailbox-storage 2G --total-storage 9G --off dav");
        await node.AssertAtMostAsync(2, () => node.SendAsync(Message, $"u0@{domain}"));
    }

    [Fact]
    public async Task A_first_submission_is_relayed_within_six_and_is_counted_for_the_day()
    {
        var domain = await AddTenantAsync("sender", "--user-per-day 1 --tenant-per-day 100");
        await node.AdminAsync($"user plan u0@{domain} sender");
        await node.AssertAtMostAsync(6, () => RelayAsync(domain, "u0@far.test"));

        await Until.TrueAsync(async () => (await node.Service<UsageDayOperations>()
            .ListAsync(Caller.Host, new(domain, null, "2000-01-01", null), default, Token)).Value!.Items is
            [{ Sent: 1 }]);
    }

    private async Task RelayAsync(string domain, string recipient)
    {
        await node.SubmitAsync($"u0@{domain}", recipient);
        await Until.TrueAsync(async () => await Engine.ReadAsync(
            session => session.NumberAsync("SELECT count(next_attempt + 0) FROM spool"), Token) == 0);
    }

    private async Task<string> AddTenantAsync(string plan, string options)
    {
        var domain = await node.AddDomainAsync();
        await node.AdminAsync($"plan set {plan} {options}");
        await node.AdminAsync($"tenant set {domain} --plan {plan}");
        return domain;
    }

    /// <summary>Does the work while a directory change that has run the statement is open.</summary>
    private Task<DirectoryChange> WhileAsync(DirectoryScope scope, string sql, Func<Task> work) => Engine.ChangeAsync(
        scope, default(ChangeNotice),
        async session =>
        {
            await session.RunAsync(sql);
            await Task.Run(work, Token);
            return DirectoryChange.Done;
        },
        Token);
}
