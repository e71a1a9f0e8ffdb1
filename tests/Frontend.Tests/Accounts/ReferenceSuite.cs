using MailCluster.Admin.Accounts.Forwarding;
using MailCluster.Admin.Accounts.References;
using MailCluster.Admin.Accounts.Renames;
using MailCluster.Admin.Filters.Sieve;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Cli;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Accounts.Ldap;
using Xunit;

namespace MailCluster.Frontend.Tests.Accounts;

[Collection(nameof(SqliteNode))]
public sealed class SqliteReferenceTests(SqliteNode node) : ReferenceSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresReferenceTests(PostgresNode node) : ReferenceSuite(node);

/// <summary>Tests that each reference to an address follows a rename, move or removal, or is named by it.</summary>
public abstract class ReferenceSuite(ManagedNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_console_rule_follows_a_rename_and_a_handwritten_script_is_only_named()
    {
        var (d, renamed) = (await node.AddTenantAsync(), "bücher." + node.NewName());
        Assert.Null(await node.Service<ConsoleScripts>().ChangeRulesAsync(
            Caller.Host, new($"ann@{d}"), "",
            rules => rules.Add(
                new("Bills", [new("subject", "contains", "Bill")], false, "redirect", $"bob@{d}", false, false, false)),
            Cancelled));
        await PutAsync(Caller.Host, d, "own", $"redirect \"BOB+x@{d}\";");
        await PutAsync(Caller.Host, d, "similar", $"redirect \"jimbob@{d}\"; redirect \"bob@{d}.example\";");
        await TestMail.SendAsync(node.Running, $"ann@{d}", "Subject: Bill 1");

        Has(await node.OkAsync($"user rename bob@{d} rob@{d} --no-alias"), $"scripts: \"own\" of ann@{d}. They");
        await TestMail.SendAsync(node.Running, $"ann@{d}", "Subject: Bill 2");

        Assert.Empty(await node.DescribeAsync($"ann@{d}"));
        Has(await node.OkAsync($"domain rename {d} {renamed}"), $"rules: \"console\" of ann@{renamed}.");
        Has(await node.OkAsync($"sieve get ann@{renamed} console"), $"\"rob@{renamed}\"");
        Has(await node.OkAsync($"sieve get ann@{renamed} own"), $"BOB+x@{d}");
    }

    [Fact]
    public async Task A_blocked_user_stays_blocked_under_the_new_address_and_the_alias()
    {
        var d = await node.AddTenantAsync();
        await node.OkAsync($"sender block bob@{d} --user ann@{d}");

        await node.OkAsync($"user rename bob@{d} rob@{d}");

        Has(await node.OkAsync($"sender list --user ann@{d}"), $"bob@{d}", $"rob@{d}");
    }

    [Fact]
    public async Task A_move_names_what_crosses_tenants_in_both_directions()
    {
        var (d, stays, buyer) = (await node.AddTenantAsync(), node.NewName(), await node.AddTenantAsync());
        await node.OkAsync($"domain add {stays} --tenant {d}");
        await node.OkAsync($"alias add *@{d} postmaster@{stays} ann@{d}");
        await node.OkAsync($"alias add sales@{stays} ann@{d}");
        await node.OkAsync($"send-as add ann@{d} sales@{stays}");
        await node.OkAsync($"admin add it@{d} --tenant {d}");
        await PutAsync(Caller.Host, d, "own", $"redirect \"postmaster@{stays}\";");

        Has(
            await node.OkAsync($"domain move {d} {buyer}"),
            $"Aliases: *@{d} to postmaster@{stays}, sales@{stays} to ann@{d}.", $"ann@{d} for sales@{stays}",
            $"Administrators: it@{d}.", $"\"own\" of ann@{d}");
    }

    [Fact]
    public async Task A_removal_names_the_aliases_that_remain_and_so_does_adding_the_address_again()
    {
        var (d, second) = (await node.AddTenantAsync(), node.NewName());
        await node.OkAsync($"domain add {second} --tenant {d}");
        await node.OkAsync($"alias add löhne@{d} ann@{d}");
        await node.OkAsync($"alias add all@{second} löhne@{d}");

        Has(await node.OkAsync($"user remove postmaster@{d}"), "add an alias in its place");
        Has(await node.OkAsync($"user remove ann@{d}"), $"Warning: Aliases: löhne@{d}.");
        Has(await node.OkAsync($"user add ann@{d}"), $"lead to ann@{d}: all@{second}, löhne@{d}.");
        Has(await node.OkAsync($"alias remove löhne@{d} --dry-run"), $"Aliases: all@{second}.");
        Has(await node.OkAsync($"alias remove löhne@{d}"), $"Aliases: all@{second}.");
        Has(await node.OkAsync($"domain remove {d} --with-users"), $"Aliases: all@{second} to löhne@{d}.");
    }

    [Fact]
    public async Task A_dry_run_is_refused_like_the_change()
    {
        var (d, other) = (await node.AddTenantAsync(), await node.AddTenantAsync());
        await node.OkAsync($"tenant set {other} --max-users 3");

        await node.RefusedAsync("already a user", $"user rename ann@{d} bob@{d} --dry-run");
        await node.RefusedAsync("already exists", $"domain rename {d} {other} --dry-run");
        await node.RefusedAsync("already exists", $"tenant rename {d} {other} --dry-run");
        await node.RefusedAsync("user limit", $"domain move {d} {other} --dry-run");
        await node.RefusedAsync("has domains", $"tenant remove {d} --dry-run");
    }

    [Fact]
    public async Task Only_the_host_sees_other_tenants_and_a_user_sees_only_aliases()
    {
        var (d, second, other) = (await node.AddTenantAsync(), node.NewName(), await node.AddTenantAsync());
        await node.OkAsync($"domain add {second} --tenant {d}");
        await node.OkAsync($"alias add *@{second} *@{d}");
        await node.OkAsync($"alias add info@{d} ann@{d}");
        await node.OkAsync($"alias add info@{other} ann@{d}");
        await node.OkAsync($"user forward bob@{d} ann@{d}");
        var ann = await AnnAsync(d);

        var own = (await node.Service<ReferenceOperations>().ListAsync(ann, ann.Name, Cancelled)).Value!;
        var preview = await node.Service<RenameOperations>().RenameUserAsync(
            new(Role.TenantAdministrator, ann.Tenant, "it"), ann.Name, new($"lee@{d}", false, true), Cancelled);

        Assert.Equivalent((string[])[$"ann@{second}", $"info@{d}", $"info@{second}"], own.Aliases, strict: true);
        Assert.Empty(own.References);
        Assert.Equal([$"info@{d}", $"bob@{d}"], preview.Value!.References!.SelectMany(one => one.Names));
        Has(await node.OkAsync($"user show ann@{d}"), $"info@{d}", $"bob@{d}", $"info@{other}");
        Has(await node.OkAsync($"domain remove {d} --with-users --dry-run"), $"other tenants: info@{other}.");
    }

    [Fact]
    public async Task A_missing_address_gets_a_warning_unless_it_is_in_another_tenant()
    {
        var (d, other) = (await node.AddTenantAsync(), await node.AddTenantAsync());
        List<string> warnings = [];
        var ann = await AnnAsync(d) with { OnWarning = warnings.Add };
        string[] targets = [$"typo@{d}", $"bob+tag@{d}", $"typo@{other}"];

        await PutAsync(ann, d, "own", $"if true {{ {string.Concat(targets.Select(to => $"redirect \"{to}\";"))} }}");
        var forwarding = await node.Service<ForwardingOperations>().SetAsync(ann, ann.Name, new(targets), Cancelled);

        Assert.Equal([$"typo@{d} has no mailbox."], warnings);
        Assert.Equal([$"typo@{d} has no mailbox"], forwarding.Value!.Warnings);
        Has(await node.OkAsync($"send-as add ann@{d} typo@{d}"), $"Warning: typo@{d} has no mailbox.");
        Has(await node.OkAsync($"sender allow typo@{d} {d} --tenant {d}"), $"Warning: typo@{d} has no mailbox.");
    }

    [Fact]
    public async Task Renames_and_a_move_keep_every_feature_or_name_it()
    {
        var (d, firm, renamed, buyer) = (await AddFullTenantAsync(), node.NewName(), node.NewName(), node.NewName());
        await node.OkAsync($"tenant add {buyer}");
        await ChangeAsync(d, $"tenant rename {d} {firm}");

        var before = await ChangeAsync(firm, $"user rename bob@{d} rob@{d} --no-alias", "\"own\" of ann@", "replies");
        Assert.Empty(await LostAsync(Replace(Replace(before, "bob@", "rob@"), "account bob", "account rob"), firm));

        before = await ChangeAsync(
            firm, $"domain rename {d} {renamed} --no-alias", $"Administrators: boss@{d}", "DKIM keys: ",
            "directory: dee, staff", "Relay hosts: 127.0.0.1:2", "meetings: ann@");
        Assert.Equal(
            ["administrator", "recovery_address", "second_factor", "signing_key", "tenant_directory"],
            await LostAsync(Replace(before, d, renamed), firm));

        before = await ChangeAsync(
            firm, $"domain move {renamed} {buyer}", $"pools: {FullTenant.Pool}", "directory: dee, staff", "Relay hosts",
            "limits: storage quota", "filters", "quarantine", "second factor requirement", "sender list",
            $"Restricted group addresses: team@{renamed}", $"ann@{renamed} in Team", $"Master users: ann@{renamed}",
            $"Users of the login provider: ann@{renamed}", "single sign-on",
            $"Shares: ann@{renamed} with $Team, ann@{renamed} with anyone.");
        var lost = before.Except(await FullTenant.DescribeAsync(node, firm))
            .Except(await FullTenant.DescribeAsync(node, buyer));
        Assert.All(lost, line => Assert.Matches(
            @"directory_key=|from_directory=|name=forwardPool|user_group=team|alias Team|is_master=|=(\$team|anyone) "
                + "|provider_subject=|external_id=",
            line));
    }

    [Fact]
    public async Task Removals_name_every_reference_and_can_be_undone()
    {
        var d = await AddFullTenantAsync();

        var before = await ChangeAsync(
            d, $"user remove bob@{d}", $"Aliases: info@{d}", $"Forwarding: ann@{d}", $"\"own\" of ann@{d}",
            $"grants: ann@{d} for bob@{d}", $"entries: ann@{d} for bob@{d}", $"replies: ann@{d}", "Relay hosts");
        await node.OkAsync($"user restore bob@{d}");
        Assert.Empty(await LostAsync(before, d));

        await ChangeAsync(d, $"alias remove staff@{d}", "Directory entries: staff");
        await ChangeAsync(d, $"domain remove {d} --with-users", $"Administrators: boss@{d}", $"meetings: ann@{d}");
        Has(await node.OkAsync($"tenant remove {d} --dry-run"), $"boss@{d}", "tokens: reports", "LDAP directory");
        await node.OkAsync($"tenant remove {d}");
    }

    [Fact]
    public void Every_feature_declares_what_a_conversion_and_the_change_of_a_group_do_to_it()
    {
        Assert.Empty(
            from feature in Features.All
            where feature.Tables.Any(table => table is { Owner: OwnerKind.User, Transfer: not Transfer.None })
                && feature.Conversion is null or { Rules: [], Reason: null }
            select $"{feature.Name} needs a Conversion");
        Assert.Empty(
            from feature in Features.All
            where feature.Tables.Any(table => table is { Owner: OwnerKind.User, Import: ImportScope.Right })
                && feature.Conversion is { Rules: [] }
            select $"{feature.Name} is a right, which a conversion must end or name");
        Assert.Empty(
            from feature in Features.All
            from table in feature.Tables
            where table.Columns.Any(column => column.IdOfName?.Contains("user_group", StringComparison.Ordinal) == true)
                && (feature.OfGroups is null || table.GroupOf is null)
            select $"{feature.Name} needs OfGroups and GroupOf");
    }

    [Fact]
    public async Task A_conversion_in_either_direction_ends_the_logins_and_names_what_stays()
    {
        var d = await AddFullTenantAsync();
        await node.OkAsync($"admin add ann@{d} --tenant {d}");
        string[] staying =
        [
            $"memberships: Team <team@{d}>.", $"Forwarding targets: bob@{d}.", "Published calendars: work.",
            "scripts: own.", $"Aliases: info@{d}.", $"Work with bob@{d}", $"other mailboxes: dee@{d}.", "ann@far.test",
            "Automatic reply", "Single sign-on", "SCIM", $"Administrators: ann@{d}", "Sender list", "Sending settings",
        ];
        Has(await node.OkAsync($"shared-mailbox convert ann@{d} --dry-run"), "Passwords", "Second factors", "Master");

        var before = await ChangeAsync(d, $"shared-mailbox convert ann@{d}", staying);

        Assert.Equal(["account", "administrator", "second_factor"], await LostAsync(before, d));
        Assert.DoesNotMatch(
            @"ann@\S+ account .*(is_master|salt|app_passwords)",
            string.Join('\n', await FullTenant.DescribeAsync(node, d)));
        await node.OkAsync($"shared-mailbox add-member ann@{d} $Team");
        Has(await node.OkAsync($"shared-mailbox revert ann@{d} --dry-run"), "Members: $Team.");
        Assert.Equal(
            ["account", "share"], await LostAsync(await ChangeAsync(d, $"shared-mailbox revert ann@{d}", staying), d));
        await node.RefusedAsync("is a user", $"shared-mailbox revert ann@{d} --dry-run");
        await node.RefusedAsync("Active Directory", $"shared-mailbox revert dee@{d} --dry-run");
    }

    [Fact]
    public async Task References_follow_the_new_address_of_a_group()
    {
        var (d, second) = await AddSalesAsync();
        await node.OkAsync($"user forward ann@{d} sales+ann@{second}");
        await node.OkAsync($"send-as add ann@{d} sales@{second}");
        await PutAsync(Caller.Host, d, "own", $"redirect \"sales@{second}\";");
        await TestMail.SendAsync(node.Running, $"orders@{second}", "Subject: 1");
        await node.RefusedAsync("already a user", $"group set Sales --tenant {d} --address bob@{d} --dry-run");

        await ChangeAsync(
            d, $"group set Sales --tenant {d} --address retail@{d}", $"addresses: sales@{second}.", "\"own\" of ann@");

        await TestMail.SendAsync(node.Running, $"orders@{second}", "Subject: 2");
        await TestMail.SendAsync(node.Running, $"ann@{d}", "Subject: 3");
        using var bob = await node.LogInAsync($"bob@{d}");
        await bob.Inbox.OpenAsync(MailKit.FolderAccess.ReadOnly, Cancelled);
        Assert.Equal(3, bob.Inbox.Count);
        Has(await node.OkAsync($"send-as list ann@{d}"), $"retail@{d}");
    }

    [Theory]
    [InlineData("group set Sales --tenant DOMAIN --writers members", "only from its writers")]
    [InlineData("group set Sales --tenant DOMAIN --address none", "Group addresses: sales@")]
    [InlineData("group remove Sales --tenant DOMAIN", "with $Sales. These rights end")]
    [InlineData("group remove-member Sales bob@DOMAIN --tenant DOMAIN", "with $Sales. Nobody has")]
    [InlineData("user remove bob@DOMAIN", "Group addresses: sales@")]
    [InlineData("domain remove DOMAIN --with-users", "lose the last member")]
    [InlineData("domain move DOMAIN buyer.DOMAIN", "lose the last member")]
    public async Task A_change_that_closes_the_address_of_a_group_names_what_leads_there(string command, string named)
    {
        var (d, second) = await AddSalesAsync();
        await node.OkAsync($"tenant add buyer.{d}");

        await ChangeAsync(
            d, command.Replace("DOMAIN", d, StringComparison.Ordinal), $"Aliases: orders@{second}.", named);
    }

    [Fact]
    public async Task A_group_address_leads_to_each_member_and_ends_only_with_all_of_them()
    {
        var (d, second) = await AddSalesAsync();
        await node.OkAsync($"user add cy@{second}");
        await node.OkAsync($"group add-member Sales cy@{second} --tenant {d}");

        var both = await node.Service<ReferenceOperations>()
            .PreviewUsersAsync(Caller.Host, [$"bob@{d}", $"cy@{second}"], Cancelled);

        Assert.Equal([$"sales@{second}"], both.Value!.Single(one => one.Kind == "group-address").Names);
        Has(await node.OkAsync($"user show bob@{d}"), $"Aliases: orders@{second}, sales@{second}");
        Assert.DoesNotMatch("sales@", await node.OkAsync($"user remove bob@{d} --dry-run"));
        Assert.DoesNotMatch("sales@", await node.OkAsync($"group remove-member Sales bob@{d} --tenant {d}"));
    }

    [Fact]
    public async Task A_sync_names_what_its_conversions_and_its_emptied_or_removed_groups_affect()
    {
        var ((d, second), syncs) = (await AddSalesAsync(), node.Service<DirectorySyncStore>());
        var tenant = await syncs.ReadAsync((await AnnAsync(d)).Tenant!.Value, Cancelled);
        var bob = tenant.Users.Single(user => user.Address.Name == "bob");
        SyncStep emptying = new(SyncAction.SetGroup, bob.Address) { Group = new(tenant.Groups[0], "key", "Sales", []) };

        Has(await NotesAsync(emptying), $"ann@{d} with $Sales. Nobody has");
        Has(await NotesAsync(emptying with { Action = SyncAction.RemoveGroup }), "with $Sales. These rights end");
        Has(
            await NotesAsync(new(SyncAction.SetLogin, bob.Address) { User = bob, HasNoLogin = true }),
            $"Sales <sales@{second}> (bob@{d})");

        async Task<string> NotesAsync(SyncStep step) => string.Concat(
            ReferenceView.NotesOf(ReferenceView.Of(await syncs.FindReferencesAsync(tenant, [step], Cancelled))));
    }

    /// <summary>Only bob is in Sales, which reads ann's inbox. In a second domain, orders@ leads to sales@.</summary>
    private async Task<(string Tenant, string Second)> AddSalesAsync()
    {
        var (d, second) = (await node.AddTenantAsync(), node.NewName());
        await node.OkAsync($"domain add {second} --tenant {d}");
        await node.OkAsync($"group add Sales bob@{d} --tenant {d} --address sales@{second}");
        await node.OkAsync($"alias add orders@{second} sales@{second}");
        await node.OkAsync($"share add ann@{d} $Sales --folder INBOX");
        return (d, second);
    }

    private static IEnumerable<string> Replace(IEnumerable<string> lines, string old, string name) =>
        lines.Select(line => line.Replace(old, name, StringComparison.Ordinal));

    /// <summary>Also gives ann a meeting, and a reply that names bob in capitals.</summary>
    private async Task<string> AddFullTenantAsync()
    {
        var d = (await FullTenant.AddAsync(node)).Name;
        await node.OkAsync($"user reply ann@{d} --text", $"Ask BOB@{d.ToUpperInvariant()}.");
        await node.SqlAsync(
            "UPDATE collection_item SET schedule_tag = 1 WHERE mailbox = $1", (await AnnAsync(d)).Account!.Value.Value);
        return d;
    }

    /// <summary>Runs a command as a dry run and then for real. Returns the tenant's earlier rows.</summary>
    private async Task<string[]> ChangeAsync(string tenant, string command, params string[] named)
    {
        var before = await FullTenant.DescribeAsync(node, tenant);
        Has(await node.OkAsync($"{command} --dry-run"), [.. named, "nothing was changed"]);
        Assert.Equal(before, await FullTenant.DescribeAsync(node, tenant));
        Has(await node.OkAsync(command), named);
        return before;
    }

    /// <summary>Returns the tables that lack one of the expected rows.</summary>
    private async Task<IEnumerable<string>> LostAsync(IEnumerable<string> expected, string tenant) => expected
        .Except(await FullTenant.DescribeAsync(node, tenant)).Select(line => line.Split(' ')[1]).Distinct().Order();

    private static void Has(string output, params string[] parts) =>
        Assert.All(parts, part => Assert.True(output.Contains(part, StringComparison.Ordinal), output));

    private async Task PutAsync(Caller caller, string domain, string name, string script) => Assert.Null(
        await node.Service<SieveOperations>()
            .PutAsync(caller, new($"ann@{domain}"), name, new(script), null, Cancelled));

    private async Task<Caller> AnnAsync(string domain)
    {
        var ann = (await node.Running.Node.Store.Directory.FindAccountAsync("ann", domain, Cancelled))!;
        return new(Role.User, ann.Tenant, ann.Address) { Account = ann.Id };
    }
}
