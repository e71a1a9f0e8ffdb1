using System.Text;
using MailCluster.Actors.Accounts;
using MailCluster.Actors.Collections;
using MailCluster.Actors.Storage;
using MailCluster.Admin.Access.AppPasswords;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Stores.Migration.Settings;
using MailKit.Security;
using Xunit;
using static MailCluster.Frontend.Tests.Migration.TenantMove;

namespace MailCluster.Frontend.Tests.Migration;

/// <summary>Changes a tenant at the old cluster after its export, and switches it.</summary>
[Collection(nameof(TwoClusters))]
public sealed class ClusterChangeTests(TwoClusters clusters)
{
    private const string Changed = "another long password";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private ManagedNode Old => clusters.Sqlite;

    private ManagedNode New => clusters.Postgres;

    [Fact]
    public void Every_table_that_is_exported_as_files_has_a_way_to_the_other_cluster()
    {
        string[] names = ["tenant", "domain", "alias"], collections = ["collection", "collection_item"];
        string[] mail = ["message", "folder", "subscription", "keyword", "more_keyword"];
        var settings = FileSettings.All.SelectMany(feature => feature.Tables).Select(table => table.Name);

        Assert.Empty(Features.Tables.Where(table => table.Transfer == Transfer.Files).Select(table => table.Name)
            .Except([.. names, .. collections, .. mail, .. settings]));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "full")]
    public async Task Every_feature_that_is_first_used_after_the_export_arrives(bool isFromPostgres)
    {
        var (from, to) = isFromPostgres ? (New, Old) : (Old, New);
        TenantMove move = null!;
        await FullTenant.AddHostObjectsAsync(to);
        var (d, phone) = await FullTenant.AddAsync(
            from, async name => move = await new TenantMove(from, to, name).BeginAsync());
        Has($"missing user ann@{d}", await move.CompareAsync());

        var output = await move.SwitchAsync();

        await move.AssertEqualAsync();
        (await to.LogInAsync($"ann@{d}", phone)).Dispose();
        Assert.Equal("", await move.CompareAsync("ann", "bob", "dee"));
        Has($"{GatewayOf(from)}", await to.OkAsync($"relay show {d}"));
        Has($"Share: Work with bob@{d} (lr)", output);
        await AssertNoSecretsAsync(from, d, output + await File.ReadAllTextAsync($"{move.Export}/move.json", Cancelled)
            + string.Concat(await to.SqlAsync("SELECT changes FROM audit")));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "full")]
    public async Task Every_setting_that_is_removed_after_the_export_is_reported_and_then_removed(bool isFromPostgres)
    {
        var (from, to) = isFromPostgres ? (New, Old) : (Old, New);
        var (d, key) = ((await FullTenant.AddAsync(from)).Name, from.NewPath());
        await FullTenant.AddHostObjectsAsync(to);
        await File.WriteAllTextAsync(key, Changed, Cancelled);
        var move = await new TenantMove(from, to, d).BeginAsync(" --trust", "--passphrase-file", key);
        await RemoveSettingsAsync(from, d);
        await move.ConnectAsync(d);

        var report = await move.CompareAsync("ann", "bob", "dee");
        await AssertNoSecretsAsync(to, d, report);
        await to.RefusedAsync("is contained only here", $"{move.Command} dee@{d}");
        await from.OkAsync($"user contain dee@{d}");
        await move.SwitchAsync();

        Assert.All(
            Enum.GetValues<OwnerKind>().SelectMany(CopiedTable.OfMove),
            copied => Has($"extra setting {copied.Feature}", report));
        await move.AssertEqualAsync();
        Assert.False((await UserAsync(to, $"ann@{d}")).HasSecondFactor);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Changed_credentials_arrive_and_a_later_switch_keeps_what_was_changed_here()
    {
        var d = await Old.AddTenantAsync();
        var phone = await Old.Service<AppPasswordOperations>().AddAsync(Caller.Host, $"ann@{d}", new("a"), Cancelled);
        await RunAsync(Old, d, "alias add info@# ann@#", "alias add gone@# ann@#", "user reply ann@# --text One");
        await RunAsync(Old, d, "token add ci --tenant #", "group add Team ann@# bob@# --tenant #");
        var move = await new TenantMove(Old, New, d).BeginAsync();
        await move.PassAsync();
        await Old.Service<AppPasswordOperations>().RevokeAsync(Caller.Host, $"ann@{d}", "a", Cancelled);
        await Old.OkAsync($"user passwd ann@{d} --password", Changed);
        await Old.OkAsync($"user reply ann@{d} --text Two");
        Has($"different setting passwords and app passwords of ann@{d}", await move.CompareAsync("ann"));

        await move.SwitchAsync($"ann@{d}");

        await move.AssertEqualAsync();
        await Assert.ThrowsAsync<AuthenticationException>(() => New.LogInAsync($"ann@{d}", phone.Value!.Password));
        (await New.LogInAsync($"ann@{d}", Changed)).Dispose();

        await New.OkAsync($"user passwd ann@{d} --password", Changed + " here");
        await RunAsync(New, d, "alias remove gone@#", "alias add own@# ann@#", "user reply ann@# --text Here");
        await RunAsync(New, d, "share add ann@# $Team --folder INBOX", "user add hired@#");
        await RunAsync(Old, d, "alias remove info@#", "user reply ann@# --text There", "send-as add ann@# bob@#");
        await RunAsync(New, d, "group remove-member Team ann@# --tenant #");
        await RunAsync(Old, d, "group rename Team Crew --tenant #");

        Has($"automatic reply of ann@{d} was changed on both clusters", await move.SwitchAsync($"bob@{d}"));

        (await New.LogInAsync($"ann@{d}", Changed + " here")).Dispose();
        var rows = await FullTenant.DescribeAsync(New, d);
        Assert.Equal([$"{d} alias own"], rows.Where(row => row.Contains(" alias ", StringComparison.Ordinal)));
        Assert.DoesNotContain($"ann@{d} group_member user_group=crew", rows);
        Assert.All(["text=Here", "send_as", "grantee=$crew", "hired@"], text => Has(text, string.Join('\n', rows)));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Renamed_users_keep_their_mail_and_the_next_owner_of_an_address_gets_none_of_it()
    {
        var d = await Old.AddTenantAsync();
        await RunAsync(Old, d, "user add cy@#", "user add di@#", "alias add info@# ann@#", "alias add desk@# cy@#");
        await Old.AppendAsync($"ann@{d}", "Work", ["of ann"]);
        await DeliverAsync(Old, $"cy@{d}");
        var move = await new TenantMove(Old, New, d).BeginAsync();
        await move.PassAsync();
        var ann = await UserAsync(New, $"ann@{d}");
        await RunAsync(
            Old, d, "user rename ann@# x@# --no-alias", "user rename bob@# ann@# --no-alias",
            "user rename x@# bob@# --no-alias", "alias remove desk@#", "user remove cy@#", "user add cy@#",
            "user rename di@# desk@#", "alias remove info@#", "alias add info@# bob@# cy@#", "domain rename # new.#");

        await move.SwitchAsync();

        await move.AssertEqualAsync();
        Assert.Equal(ann.Id, (await UserAsync(New, $"bob@new.{d}")).Id);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Domains_are_added_and_removed_also_after_an_export_and_import_by_the_previous_version()
    {
        var d = await Old.AddTenantAsync();
        await RunAsync(Old, d, "domain add a.# --tenant #", "user add cy@a.#", "alias add info@# ann@#");
        var move = await new TenantMove(Old, New, d).BeginAsync();
        Array.ForEach(["ids.json", "move.json"], name => File.Delete($"{move.Export}/{name}"));
        await RunAsync(Old, d, "domain remove a.# --with-users", "domain add b.# --tenant #", "alias remove info@#");
        await RunAsync(Old, d, "user rename bob@# bob@b.#");

        Has($"\"relay trust\" for b.{d}", await move.PassAsync());
        await move.ConnectAsync($"b.{d}");
        await move.SwitchAsync();

        await move.AssertEqualAsync();
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task The_ids_that_an_export_of_the_previous_version_lacks_arrive_with_the_move()
    {
        var d = await Old.AddTenantAsync();
        var move = new TenantMove(Old, New, d);
        await RunAsync(Old, d, "group add Team ann@# --tenant #", "admin add bob@# --tenant #");
        await Old.SqlAsync(
            "UPDATE account SET external_id = 'e' WHERE id = $1", (await UserAsync(Old, $"bob@{d}")).Id.Value);
        await Old.OkAsync($"export tenant {d} {move.Export} --with-passwords");
        var file = $"{move.Export}/settings/1.json";
        var text = await File.ReadAllTextAsync(file, Cancelled);
        await File.WriteAllTextAsync(file, text.Replace("permanent_id", "other", StringComparison.Ordinal), Cancelled);
        await New.OkAsync($"tenant add {d}");

        Has("has no ids", await New.OkAsync($"import export {move.Export} --moving --trust"));
        await move.ConnectAsync(d);
        await RunAsync(Old, d, "user remove bob@#", "user contain ann@#", "user contain ann@# --undo");
        await move.SwitchAsync();

        await move.AssertEqualAsync();
        Has("(locked)", await New.OkAsync($"admin list --tenant {d}"));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_change_that_needs_trust_fails_the_run_and_the_wrong_cluster_changes_nothing()
    {
        var d = await Old.AddTenantAsync();
        var move = await new TenantMove(Old, New, d).BeginAsync(options: "");
        await Old.OkAsync($"token add ci --tenant {d}");

        await New.RefusedAsync("--cluster", $"{(move with { From = New }).Command} {d} --finish");
        await New.RefusedAsync("imported without --trust", $"{move.Command} {d} --finish");
        await New.RefusedAsync("imported without --trust", $"{move.Command} {d} --finish");

        Assert.StartsWith("missing setting API tokens (ci)", await move.CompareAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_tenant_that_only_has_the_same_name_removes_nobody()
    {
        var d = await Old.AddTenantAsync();
        var move = await new TenantMove(Old, New, d).BeginAsync();
        Array.ForEach(["ids.json", "move.json"], name => File.Delete($"{move.Export}/{name}"));
        await RunAsync(Old, d, "domain add other.# --tenant #", "domain remove # --with-users");

        await New.RefusedAsync("--cluster does not have the tenant", $"{move.Command} {d}");

        Has($"ann@{d}", await New.OkAsync($"user list {d}"));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_domain_that_is_in_use_here_keeps_its_aliases_without_a_record_of_the_move()
    {
        var d = await Old.AddTenantAsync();
        var move = new TenantMove(Old, New, d);
        await Old.OkAsync($"export tenant {d} {move.Export} --with-passwords");

        // Unlike a missing permission, this also keeps root from writing the file.
        var obstacle = Directory.CreateDirectory($"{move.Export}/move.json");
        Has("from a writable copy", await New.OkAsync($"import export {move.Export} --moving --trust"));
        obstacle.Delete();
        await New.OkAsync($"user add own@{d} --password", Changed);
        await New.OkAsync($"alias add desk@{d} own@{d}");

        await New.OkAsync($"{move.Command} ann@{d}");

        Has("desk", await New.OkAsync($"alias list {d}"));
    }

    [Fact]
    public async Task A_tenant_with_other_domains_keeps_its_settings_and_its_groups()
    {
        var d = await Old.AddTenantAsync();
        await RunAsync(New, d, "domain add own.# --tenant #", "group add Team --tenant #", "token add ci --tenant #");
        var move = await new TenantMove(Old, New, d).BeginAsync();
        await RunAsync(Old, d, "group add Team ann@# --tenant #", "group add Crew bob@# --tenant #");
        await RunAsync(Old, d, "tenant expiry # --trash 1d");

        await New.OkAsync($"{move.Command} {d}");

        var rows = await FullTenant.DescribeAsync(New, d);
        Assert.Equal(
            $"bob@{d} group_member user_group=crew", Assert.Single(rows, row => row.Split(' ')[1] == "group_member"));
        Assert.Contains(rows, row => row.Split(' ')[1] == "api_token");
        Assert.DoesNotContain(rows, row => row.Split(' ')[1] == "tenant_expiry");
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task Items_keep_their_names_and_bytes_and_old_sync_tokens_end()
    {
        var d = await Old.AddTenantAsync();
        var (there, changes) = ((await UserAsync(Old, $"ann@{d}")).Id.Mailbox, Old.Service<CollectionChanges>());
        var work = await changes.ApplyAsync(
            there, new CollectionWrite.Create(CollectionKind.Calendar, "work", Collection.Named("Work")),
            Put(1, "Ä 1.ics", "a"), Put(1, "2.ics", "b"));
        var move = await new TenantMove(Old, New, d).BeginAsync();
        await move.PassAsync();
        await changes.ApplyAsync(
            there,
            [
                new CollectionWrite.Drop(work.Written[0].Version), new CollectionWrite.Delete(1, "2.ics"),
                Put(1, "3.ics", "b"), Put(1, "Ä 1.ics", "a", "changed"), Put(3, "invitation.ics", "c"),
                .. Enumerable.Range(0, 250).Select(n => Put(2, $"{n}.vcf", $"card {n}")),
            ]);
        var token = (await Old.Service<ICollectionStore>().ListAsync(there, Cancelled))[1].SyncToken;
        var report = await move.CompareAsync("ann");

        await move.SwitchAsync();

        Assert.All(
            [
                "extra collection Calendar work", "extra calendar item default/2.ics", "missing contact default/7.vcf",
                "different calendar item default/Ä 1.ics", "missing calendar item inbox/invitation.ics",
            ],
            line => Has(line, report));
        var store = New.Service<ICollectionStore>();
        var all = await store.ListAsync((await UserAsync(New, $"ann@{d}")).Id.Mailbox, Cancelled);
        Assert.Equal([0, 2, 250, 1], all.Select(one => one.Items));
        Assert.Equal("changed"u8.ToArray(), (await store.FindItemAsync(all[1], "Ä 1.ics", Cancelled))?.Data);
        Assert.Null(await store.ListChangesAsync(all[1], token, 10, Cancelled));
        Assert.NotNull(await store.ListChangesAsync(all[1], all[1].SyncToken, 10, Cancelled));

        static CollectionWrite.Put Put(long collection, string name, string uid, string text = "text") =>
            new(collection, name, Encoding.UTF8.GetBytes(text), new(uid, collection == 2 ? "VCARD" : "VEVENT"));
    }

    private static async Task<AccountRecord> UserAsync(ManagedNode node, string address) =>
        (await node.Service<AccountDirectory>().FindLoginAsync(address, Cancelled))!;

    /// <param name="lines">"#" stands for the domain.</param>
    private static async Task RunAsync(ManagedNode node, string domain, params string[] lines)
    {
        foreach (var line in lines)
        {
            await node.OkAsync(line.Replace("#", domain, StringComparison.Ordinal));
        }
    }

    private static async Task AssertNoSecretsAsync(ManagedNode node, string tenant, string text)
    {
        foreach (var owner in await FullTenant.ListOwnersAsync(node, tenant))
        {
            var settings = await node.Service<SettingsStore>().ReadAsync(owner, Cancelled);
            Assert.All(
                settings.Find(owner.Kind, column => column.IsSecret).Select(cell => cell.Row[cell.Column.Name])
                    .Where(secret => secret.Length > 10),
                secret => Assert.DoesNotContain(secret, text, StringComparison.Ordinal));
        }
    }

    private static async Task RemoveSettingsAsync(ManagedNode node, string tenant)
    {
        foreach (var owner in await FullTenant.ListOwnersAsync(node, tenant))
        {
            foreach (var copied in CopiedTable.OfMove(owner.Kind).Reverse())
            {
                var table = copied.Table;
                var defaults = copied.Columns.Where(column => !column.IsKey).Select(
                    column => $"{column.Name} = {(column.IsBoolean ? "FALSE" : (object?)column.Default ?? "NULL")}");
                await node.SqlAsync(
                    (table.Transfer == Transfer.Rows ? $"DELETE FROM {table.Name}"
                        : $"UPDATE {table.Name} SET {string.Join(", ", defaults)}") + $" WHERE {table.Where}",
                    owner.ValueIn(table));
            }
        }

        await node.SqlAsync("DELETE FROM alias WHERE domain = (SELECT id FROM domain WHERE name = $1)", tenant);
    }
}
