using MailCluster.Actors.Sharing;
using MailCluster.Actors.Storage;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Shared.Sharing;
using Xunit;

namespace MailCluster.Frontend.Tests.Sharing;

[Collection(nameof(SqliteNode))]
public sealed class SqliteShareLifecycleTests(SqliteNode node) : ShareLifecycleSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresShareLifecycleTests(PostgresNode node) : ShareLifecycleSuite(node);

/// <summary>Tests what renames, removals, moves, imports and restores do to groups and grants.</summary>
public abstract class ShareLifecycleSuite(ManagedNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Rights_follow_renames_and_a_new_user_with_the_old_address_gets_none()
    {
        var (d, renamed) = (await AddTenantAsync(), node.NewName());

        await node.OkAsync($"user rename bob@{d} rob@{d} --no-alias");
        await node.OkAsync($"user rename ann@{d} lee@{d} --no-alias");
        await node.OkAsync($"group rename Team Crew --tenant {d}");
        await node.OkAsync($"domain rename {d} {renamed} --no-alias");
        await node.OkAsync($"user add bob@{renamed}");

        Assert.Equal([$"lee@{renamed} lrs"], await ReceivedAsync($"rob@{renamed}"));
        Assert.Empty(await ReceivedAsync($"bob@{renamed}"));
        Assert.Equal($"team@{renamed}\trob@{renamed}\n", await node.OkAsync($"alias list {renamed}"));
    }

    [Theory]
    [InlineData("ann")]
    [InlineData("bob")]
    public async Task Rights_return_with_a_removed_user_and_are_erased_with_that_user(string name)
    {
        var d = await AddTenantAsync();
        var id = (await FindAsync($"{name}@{d}")).Id.Value;

        await node.OkAsync($"user remove {name}@{d}");
        await node.OkAsync($"user add {name}@{d}");
        Assert.Empty(await ReceivedAsync($"bob@{d}"));
        await node.OkAsync($"user rename {name}@{d} new@{d} --no-alias");
        await node.OkAsync($"user restore {name}@{d}");
        Assert.Equal([$"ann@{d} lrs"], await ReceivedAsync($"bob@{d}"));
        await node.OkAsync($"user remove {name}@{d} --for-good");

        Assert.Empty(await node.SqlAsync(
            "SELECT name FROM share WHERE $1 IN (mailbox, grantee) "
            + "UNION ALL SELECT 'member' FROM group_member WHERE account = $1", id));
    }

    [Fact]
    public async Task A_new_group_with_the_name_of_a_removed_one_gets_none_of_its_rights()
    {
        var d = await AddTenantAsync();

        await node.OkAsync($"group remove Team --tenant {d}");
        await node.OkAsync($"group add Team bob@{d} --tenant {d}");

        Assert.Equal([$"ann@{d} lr"], await ReceivedAsync($"bob@{d}"));
        Assert.Single(
            await node.SqlAsync("SELECT name FROM share WHERE mailbox = $1", (await FindAsync($"ann@{d}")).Id.Value));
    }

    [Fact]
    public async Task A_removed_domain_returns_with_its_group_addresses_unless_they_are_taken()
    {
        var d = await AddTenantAsync();
        await node.OkAsync($"group add Sales ann@{d} --tenant {d} --address sales@{d} --writers members");
        await node.OkAsync($"group add Gone ann@{d} --tenant {d} --address gone@{d}");
        await node.OkAsync($"alias add info@{d} private@far.test");
        Has(await node.OkAsync($"domain remove {d} --with-users"), $"Group addresses: gone@{d}, sales@{d}, team@{d}");
        await node.OkAsync($"group remove Gone --tenant {d}");
        await node.OkAsync($"domain add {d} --tenant {d}");
        await node.OkAsync($"alias add sales@{d} postmaster@{d}");
        await node.OkAsync($"group add Info postmaster@{d} --tenant {d} --address info@{d}");

        await node.OkAsync($"user restore ann@{d}");
        await node.OkAsync($"user restore bob@{d}");

        Assert.Equal([$"ann@{d} lrs"], await ReceivedAsync($"bob@{d}"));
        Assert.Equal(
            $"info@{d}\tpostmaster@{d}\nsales@{d}\tpostmaster@{d}\nteam@{d}\tbob@{d}\n",
            await node.OkAsync($"alias list {d}"));
    }

    [Fact]
    public async Task A_removed_tenant_leaves_no_group_behind()
    {
        var d = await AddTenantAsync();
        var group = Assert.Single(await node.SqlAsync(
            "SELECT CAST(id AS text) FROM user_group WHERE tenant = $1", (await FindAsync($"ann@{d}")).Tenant.Value));
        await node.OkAsync($"domain remove {d} --with-users");

        Has(await node.OkAsync($"tenant remove {d} --dry-run"), "groups");
        await node.OkAsync($"tenant remove {d}");

        Assert.Empty(await node.SqlAsync(
            $"SELECT name FROM user_group WHERE id = {group} UNION ALL SELECT name FROM share WHERE grantee = "
            + $"-2 * {group} UNION ALL SELECT 'member' FROM group_member WHERE user_group = {group} "
            + $"UNION ALL SELECT folded FROM group_address WHERE user_group = {group}"));
    }

    [Fact]
    public async Task A_moved_domain_keeps_only_its_inner_rights_even_if_it_moves_back()
    {
        var (d, stays, buyer) = (await AddTenantAsync(), node.NewName(), await node.AddTenantAsync());
        await node.OkAsync($"domain add {stays} --tenant {d}");
        await node.OkAsync($"user add cy@{stays}");
        await node.OkAsync($"user add gone@{d}");
        await node.OkAsync($"group add Board ann@{d} gone@{d} --tenant {d} --address board@{d} --writers members");
        await GrantAsync($"ann@{d}", "anyone", AccessRights.Write);
        await GrantAsync($"ann@{d}", $"cy@{stays}", AccessRights.Reader);
        await GrantAsync($"cy@{stays}", $"bob@{d}", AccessRights.Reader);
        await GrantAsync($"cy@{stays}", $"gone@{d}", AccessRights.Reader);
        await GrantAsync($"cy@{stays}", "$Board", AccessRights.Reader);
        await node.SqlAsync(
            "UPDATE account SET is_master = 1 WHERE domain = $1", (await FindAsync($"ann@{d}")).Domain.Value);
        await node.OkAsync($"user remove gone@{d}");

        Has(
            await node.OkAsync($"domain move {d} {buyer}"), $"ann@{d} with cy@{stays}", $"cy@{stays} with bob@{d}",
            $"ann@{d} with anyone", $"bob@{d} in Team", $"Restricted group addresses: board@{d}", "Master users: ann@");

        Assert.False((await FindAsync($"ann@{d}")).IsMaster);
        Assert.Empty(await ReceivedAsync($"ann@{buyer}"));
        Assert.Equal($"team@{d}\tbob@{d}\n", await node.OkAsync($"alias list {d}"));
        await node.OkAsync($"domain move {d} {d}");
        await node.OkAsync($"user restore gone@{d}");
        Assert.Equal([$"ann@{d} lr"], await ReceivedAsync($"bob@{d}"));
        Assert.Empty(await ReceivedAsync($"cy@{stays}"));
        Assert.Empty(await ReceivedAsync($"ann@{d}"));
        Assert.Empty(await ReceivedAsync($"gone@{d}"));
        Assert.False((await FindAsync($"gone@{d}")).IsMaster);
        await node.OkAsync($"alias remove team@{d}");
    }

    [Fact]
    public async Task A_restore_into_a_live_tenant_brings_back_no_right_and_says_so()
    {
        var d = await AddTenantAsync();
        await GrantAsync($"bob@{d}", $"ann@{d}", AccessRights.Reader);
        await node.SqlAsync("UPDATE account SET is_master = 1 WHERE id = $1", (await FindAsync($"bob@{d}")).Id.Value);
        var backup = await node.BackUpAsync();
        await node.OkAsync($"user remove bob@{d} --for-good");

        Has(
            await node.OkAsync($"tenant restore-backup {d}", backup), $"Not restored: shares (ann@{d}) of bob@{d}",
            "Not restored: group memberships (team)", "Not restored: master login");

        Assert.Empty(await ReceivedAsync($"bob@{d}"));
        Assert.Empty(await ReceivedAsync($"ann@{d}"));
        Assert.False((await FindAsync($"bob@{d}")).IsMaster);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_whole_tenant_returns_with_its_rights_from_an_export_or_a_backup(bool isBackup)
    {
        var (d, path) = (await AddTenantAsync(), node.NewPath());
        var backup = isBackup ? await node.BackUpAsync() : [];
        await node.OkAsync($"export tenant {d}", path);
        await node.OkAsync($"domain remove {d} --with-users");
        await node.OkAsync($"tenant remove {d}");

        await (isBackup ? node.OkAsync($"tenant restore-backup {d}", backup) : node.OkAsync("import export", path));

        Assert.Equal([$"ann@{d} lrs"], await ReceivedAsync($"bob@{d}"));
        await node.OkAsync($"group add-member Team ann@{d} --tenant {d}");
        Assert.Equal($"team@{d}\tann@{d}, bob@{d}\n", await node.OkAsync($"alias list {d}"));
    }

    [Fact]
    public async Task An_import_into_a_larger_tenant_shares_nothing_with_its_other_users()
    {
        var (d, buyer, path) = (await AddTenantAsync(), await node.AddTenantAsync(), node.NewPath());
        await GrantAsync($"ann@{d}", "anyone", AccessRights.Reader);
        await node.OkAsync($"group add Team ann@{buyer} --tenant {buyer}");
        await node.OkAsync($"export tenant {d}", path);
        await node.OkAsync($"domain remove {d} --with-users");

        Has(
            await node.OkAsync($"import export --tenant {buyer}", path), "shares (anyone)", "shares ($team)",
            "group memberships (team)", "group addresses (team)");

        Assert.Empty(await ReceivedAsync($"ann@{buyer}"));
        Assert.Equal([$"ann@{d} lr"], await ReceivedAsync($"bob@{d}"));
    }

    private static void Has(string output, params string[] parts) =>
        Assert.All(parts, part => Assert.True(output.Contains(part, StringComparison.Ordinal), output));

    /// <summary>In ann's INBOX, bob has the rights "lr" directly, and "s" through the group Team.</summary>
    private async Task<string> AddTenantAsync()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"group add Team bob@{d} --tenant {d} --address team@{d}");
        await GrantAsync($"ann@{d}", $"bob@{d}", AccessRights.Reader);
        await GrantAsync($"ann@{d}", "$Team", AccessRights.Seen);
        return d;
    }

    private async Task<AccountRecord> FindAsync(string address) => (await node.Running.Node.Store.Directory
        .FindAccountAsync(address.Split('@')[0], address.Split('@')[1], Cancelled))!;

    private async Task GrantAsync(string owner, string identifier, AccessRights rights) => Assert.Equal(
        GrantOutcome.Done,
        await node.Service<IShareStore>().ChangeAsync(
            (await FindAsync(owner)).Id.Mailbox, SharedPart.Folder("INBOX"), identifier, RightsChange.To(rights)));

    private async Task<IEnumerable<string>> ReceivedAsync(string reader) =>
        (await node.Service<IShareStore>().ListReceivedAsync((await FindAsync(reader)).Id, null, ShareKind.Folder))
        .Select(share => $"{share.OwnerAddress} {RightsText.Format(share.Rights)}");
}
