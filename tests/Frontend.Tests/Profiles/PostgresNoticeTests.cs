using MailCluster.Actors.Accounts;
using MailCluster.Actors.Profiles;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Tests.Admin;
using MailCluster.Frontend.Tests.RoundTrips;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Sharing;
using Microsoft.Extensions.DependencyInjection;
using Xunit;

namespace MailCluster.Frontend.Tests.Profiles;

/// <summary>After any change on one node, a warm node equals a fresh one, and has kept all that is unrelated.</summary>
[Trait("Tier", "full")]
public sealed partial class PostgresNoticeTests(TwoWarmNodes nodes) : IClassFixture<TwoWarmNodes>
{
    /// <summary>The routes that change single addresses begin with one of these.</summary>
    private static readonly string[] OfAddresses =
    [
        "users", "aliases", "mailboxes", "quotas/mailboxes", "sending/users", "imports", "shared-mailboxes",
        "tenants/{name}/groups", "login-names",
    ];

    /// <summary>Leaves out GET, and the routes that cannot succeed in <see cref="RoleTable"/>.</summary>
    public static TheoryData<string> ChangingRoutes =>
    [
        .. RoleTable.Rows.Where(row => !row.Route.StartsWith("GET ", StringComparison.Ordinal) && row.Status is null)
            .Select(row => row.Route),
    ];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [MemberData(nameof(ChangingRoutes))]
    public async Task A_route_drops_what_it_changes_and_nothing_unrelated(string route)
    {
        AssertNone(await CheckAsync(route, []));
        AssertNone(await CheckAsync(route, TwoWarmNodes.EveryFeature));
    }

    [Theory]
    [InlineData("Account", "PUT users/{address}/password")]
    [InlineData("Domain", "PATCH quotas/domains/{name}")]
    [InlineData("Tenant", "PUT tenants/{name}/archive")]
    [InlineData("Plan", "PATCH plans/{name}")]
    [InlineData("Host", "PATCH sending")]
    public async Task The_check_fails_if_one_kind_of_notice_is_left_out(string kind, string route)
    {
        nodes.Warm.Lost = Enum.Parse<NoticeKind>(kind);
        try
        {
            var faults = await CheckAsync(route, TwoWarmNodes.EveryFeature);
            Assert.Contains(faults, fault => fault.StartsWith("Stale", StringComparison.Ordinal));
        }
        finally
        {
            nodes.Warm.Lost = null;
        }
    }

    [Fact]
    public async Task The_check_fails_if_a_notice_is_too_wide()
    {
        var world = await nodes.AddTenantAsync();
        Assert.Contains("Another user reads addresses", await NotifyAsync(ChangeNotice.Of(world.Id)));
        Assert.Contains("Another tenant reads addresses", await NotifyAsync(ChangeNotice.OfAll(Topics.Limits)));

        Task<List<string>> NotifyAsync(ChangeNotice notice) => nodes.CheckAsync(
            world, "", sparesNeighbour: true,
            () => nodes.Engine.ChangeAsync(DirectoryScope.Host, notice, _ => new(DirectoryChange.Done), Token));
    }

    [Fact]
    public async Task The_check_fills_every_table_of_the_cache()
    {
        AssertNone(await nodes.CheckAsync(await nodes.AddTenantAsync(), "", true, () => Task.CompletedTask));
        Assert.All(nodes.Warm.Cache.Tables, table => Assert.True(table.List().Count > 0, $"Use {table.Name}."));
    }

    [Fact]
    public async Task A_new_automatic_reply_answers_at_once_on_the_other_node()
    {
        var world = await nodes.AddTenantAsync();
        var directory = nodes.Changing.Node.Store.Directory;
        var sender = (await directory.FindAccountAsync("neighbour", world.Fill("{domain}"), Token))!;
        await nodes.Warm.CatchUpAsync(nodes.Engine);
        await SendAsync();

        await nodes.SendAsync(RowOf("PUT users/{address}/reply"), world);
        await nodes.Warm.CatchUpAsync(nodes.Engine);
        await SendAsync();

        await Until.TrueAsync(
            async () => await directory.TotalsAsync(sender.Id.Mailbox, Token) is { Messages: 1 });

        async Task SendAsync()
        {
            using var client = new LineClient(nodes.Warm.Running, "gateway");
            await client.ReadAsync("220 ");
            await client.AskAsync("EHLO client.test", "250 ");
            await client.AskAsync($"MAIL FROM:<{sender.Address}>", "250");
            await client.AskAsync(world.Fill("RCPT TO:<{address}>"), "250");
            await client.AskAsync("DATA", "354");
            await client.AskAsync(world.Fill("To: {address}\r\n\r\nHello\r\n."), "250");
        }
    }

    [Fact]
    public async Task A_conversion_that_a_rename_has_overtaken_still_drops_the_password()
    {
        var world = await nodes.AddTenantAsync(TwoWarmNodes.EveryFeature);
        var ann = (await nodes.Changing.Node.Store.Directory.FindAccountAsync("ann", world.Fill("{domain}"), Token))!;
        var shared = nodes.Changing.Node.Services.GetRequiredService<SharedMailboxStore>();
        Assert.InRange((await nodes.SendAsync(RowOf("POST users/{address}/rename"), world)).Status, 200, 299);

        await AssertNoticedAsync(world, () => shared.SetSharedAsync(ann, isShared: true, Token));
    }

    [Fact]
    public async Task A_group_address_that_was_read_during_the_removal_of_its_group_is_not_kept()
    {
        var world = await nodes.AddTenantAsync(TwoWarmNodes.EveryFeature);
        var cache = new ProfileCache(ProfileCache.DefaultBytes, ProfileCache.DefaultLifetime, TimeProvider.System);
        var names = DirectoryTables.Names(cache, nodes.Changing.Node.Store.Directory);
        var groups = nodes.Changing.Node.Services.GetRequiredService<GroupStore>();
        var staff = (await groups.FindAsync(world.Id, "Staff", Token))!;
        var name = new AddressName("staff", world.Fill("second.{domain}"));
        var version = names.Version;
        var alias = (await names.Read(name, Token)).Alias!;

        nodes.Engine.Noticed += cache.Apply;
        await groups.RemoveAsync(staff, Token);
        nodes.Engine.Noticed -= cache.Apply;

        // The first query of a read has found the alias, and the second one no longer finds its group.
        names.Fill(name, new NameEntry(alias with { Group = null }, null), version);
        Assert.False(names.TryGet(name, out _));
    }

    [Fact]
    public async Task Removing_a_user_keeps_the_settings_of_the_tenant()
    {
        var world = await nodes.AddTenantAsync();
        await AssertNoticedAsync(world, () => nodes.SendAsync(RowOf("DELETE users/{address}"), world));
        Assert.Empty(await nodes.Warm.ListReadsAsync(() => nodes.Warm.UseDomainAsync(world.Fill("{domain}"))));
    }

    private static void AssertNone(List<string> faults) => Assert.True(faults.Count == 0, string.Join('\n', faults));

    private static string RouteOf(string step) => step.StartsWith("PUT users", StringComparison.Ordinal)
        ? step.Split(' ')[1] : step;

    private static RoleRow RowOf(string route) => RoleTable.Rows.Single(one => one.Route == route);

    private async Task<List<string>> CheckAsync(string route, string[] features)
    {
        var row = RowOf(route);

        // A row's own set-up replaces that of the same route.
        var others = features.ExceptBy(row.Before.Select(RouteOf), RouteOf);
        var world = await nodes.AddTenantAsync([.. others, .. row.Before]);
        var path = route.Split(' ')[1];
        var isNarrow = path == "moves" || OfAddresses.Any(start => path.StartsWith(start, StringComparison.Ordinal));
        return await nodes.CheckAsync(world, $"{row.Path} {row.Body}", isNarrow, async () =>
        {
            // A feature in use may forbid the change, as for the removal of its plan.
            var (status, body) = await nodes.SendAsync(row, world);
            Assert.True(status < 300 || (status == 409 && features.Length > 0), $"{body} after {world.Responses}");
        });
    }
}
