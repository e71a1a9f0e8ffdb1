using System.Text;
using System.Text.RegularExpressions;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Storage.Declarations;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

[Collection(nameof(SqliteNode))]
public sealed class SqliteImportRightsTests(SqliteNode node) : ImportRightsSuite(node);

[Collection(nameof(PostgresNode))]
public sealed class PostgresImportRightsTests(PostgresNode node) : ImportRightsSuite(node);

/// <summary>Tests that the import of an export revives no right, merges no group, and can be continued.</summary>
public abstract class ImportRightsSuite(ManagedNode node)
{
    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "full")]
    public async Task An_import_into_a_tenant_in_use_restores_deleted_rights_only_on_request(bool wasImported)
    {
        var (d, import) = await ExportFullTenantAsync();
        if (wasImported)
        {
            // A removed user would keep the secret of a published calendar in use.
            await ClearAsync(d);
            await RemoveAsync(d);
            await node.OkAsync(import);
        }

        var whole = await FullTenant.DescribeAsync(node, d);
        await ClearAsync(d);
        var cleared = await FullTenant.DescribeAsync(node, d);

        var preview = await node.OkAsync($"{import} --dry-run");
        var output = await node.OkAsync(import);

        Assert.All((await FullTenant.DescribeAsync(node, d)).Except(cleared), line => Assert.Matches(
            @" (annotation|folder) | allows=0 | sieve_script (own 0|all 1) | account display_name=[^=]+=[^=]+$",
            Regex.Replace(line, @" permanent_id=\d+", "")));
        Assert.All([preview, output], text => Has(
            text, $"not imported: shares (bob@{d})", $"forwarding ann@{d} to ", "not imported: master login",
            "not imported: API tokens", "inactive"));
        await node.OkAsync($"{import} --with-rights");
        Assert.Equal(
            [$"ann@{d} sieve_script own", $"dee@{d} account is_shared=1"],
            whole.Except(await FullTenant.DescribeAsync(node, d))
                .Where(line => line.Split(' ')[1] != "folder")
                .Select(line => string.Join(' ', line.Split(' ')[..3])));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task An_erased_user_returns_with_the_second_factor_but_without_rights()
    {
        var (d, import) = await ExportFullTenantAsync();
        await node.OkAsync($"user remove ann@{d} --for-good");

        Has(await node.OkAsync(import), $"ann@{d} may have been removed");

        var rows = string.Join('\n', await FullTenant.DescribeAsync(node, d));
        Has(rows, $"ann@{d} second_factor", $"ann@{d} message");
        Assert.DoesNotMatch(
            @"ann@\S+ (share|group_member|send_as|published_calendar)|is_master|app_passwords|alias ann|grantee=ann",
            rows);
    }

    [Fact]
    public async Task An_import_that_stopped_after_the_users_is_completed_by_the_next()
    {
        var (d, path) = await ExportTeamAsync();
        var whole = await FullTenant.DescribeAsync(node, d);
        await RemoveAsync(d);
        var scripts = Directory.CreateDirectory($"{path}/sieve/tenant");
        await File.WriteAllTextAsync($"{scripts.FullName}/scripts.json", "{", Cancelled);
        await node.RefusedAsync("is damaged", "import export", path);
        scripts.Delete(recursive: true);

        await node.OkAsync("import export --trust", path);

        Assert.Equal(whole, await FullTenant.DescribeAsync(node, d));
    }

    [Fact]
    public async Task A_request_that_names_no_export_imports_rights_and_shared_mailboxes_as_in_0_7_0()
    {
        var (d, path) = (await node.AddTenantAsync(), node.NewPath());
        await node.OkAsync($"shared-mailbox add info@{d}");
        await node.OkAsync($"group add Team bob@{d} --tenant {d}");
        await node.OkAsync($"share add ann@{d} $Team --folder INBOX");
        await node.OkAsync($"export tenant {d}", path);
        await ClearAsync(d);
        var entries = await File.ReadAllTextAsync(Assert.Single(Directory.GetFiles($"{path}/settings")), Cancelled);
        using var client = node.Running.Client();
        using var body = new StringContent(
            $$"""{"entries":{{entries}},"domains":["{{d}}"],"trust":true}""", Encoding.UTF8, "application/json");

        using var response = await client.PostAsync($"/admin/v1/tenants/{d}/settings/import", body, Cancelled);

        response.EnsureSuccessStatusCode();
        var rows = string.Join('\n', await FullTenant.DescribeAsync(node, d));
        Has(rows, $"ann@{d} share", $"bob@{d} group_member", "is_shared=1");
    }

    [Fact]
    public async Task A_prepared_domain_gets_the_rights_in_all_parts_of_the_settings()
    {
        var (d, path) = (await node.AddTenantAsync(), node.NewPath());
        await node.OkAsync($"group add Team bob@{d} --tenant {d}");

        // A long list fills the first part, as a hundred users would.
        await node.SqlAsync(
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 999) INSERT INTO tenant_sender "
            + "SELECT id, 's' || i || '.test', 0, 1 FROM n, tenant WHERE name = $1", d);
        await node.OkAsync($"export tenant {d} --with-passwords", path);
        await RemoveAsync(d);
        await node.OkAsync($"domain add {d}");

        Has(await node.OkAsync($"import export --tenant {d} --dry-run", path), "Would import: group memberships");
        await node.OkAsync($"import export --tenant {d}", path);

        Has(await node.OkAsync($"group show Team --tenant {d}"), $"Members: bob@{d}");
    }

    [Theory]
    [InlineData("remove {0} --with-users")]
    [InlineData("rename {0} new.{0} --no-alias")]
    public async Task A_domain_that_the_tenant_has_given_up_returns_without_rights(string change)
    {
        var (d, path) = await ExportTeamAsync();
        await node.OkAsync("domain " + change.Replace("{0}", d, StringComparison.Ordinal));

        await node.OkAsync("import export --trust", path);

        Assert.Empty(await node.OkAsync($"share list ann@{d}"));
    }

    [Fact]
    public async Task A_move_continues_with_a_newer_export()
    {
        var ((d, first), second) = (await ExportTeamAsync(), node.NewPath());
        await node.OkAsync($"group add-member Team ann@{d} --tenant {d}");
        await node.OkAsync($"export tenant {d} --with-passwords", second);
        await RemoveAsync(d);

        await node.OkAsync("import export --moving --trust", first);
        await node.OkAsync("import export --moving --trust", second);

        Has(await node.OkAsync($"group show Team --tenant {d}"), $"Members: ann@{d}, bob@{d}");
    }

    [Fact]
    public async Task A_group_whose_name_is_taken_stays_out_until_the_name_is_free()
    {
        var ((d, path), buyer) = (await ExportTeamAsync(), await node.AddTenantAsync());
        await node.OkAsync($"group add TEAM ann@{buyer} --tenant {buyer}");
        await node.OkAsync($"domain remove {d} --with-users");
        var import = $"import export {path} --trust --tenant {buyer}";

        Has(await node.OkAsync(import), $"groups (team) of {buyer}: the tenant has another", "imported: master login");
        Assert.Empty(await node.OkAsync($"share list ann@{buyer} --received"));
        await node.OkAsync($"{import} --with-rights");
        await node.OkAsync($"group rename Team Own --tenant {buyer}");
        await node.OkAsync(import);

        Assert.Equal(
            $"Own\t1\t\tanybody\tlocal\nTeam\t1\tteam@{d}\tmembers\tlocal\n",
            await node.OkAsync($"group list --tenant {buyer}"));
    }

    private static void Has(string output, params string[] parts) =>
        Assert.All(parts, part => Assert.True(output.Contains(part, StringComparison.Ordinal), output));

    /// <returns>The tenant, and the command that imports it with all authority.</returns>
    private async Task<(string Tenant, string Import)> ExportFullTenantAsync()
    {
        var (d, path, key) = ((await FullTenant.AddAsync(node)).Name, node.NewPath(), node.NewPath());
        await File.WriteAllTextAsync(key, "a long passphrase", Cancelled);
        await node.OkAsync($"export tenant {d} {path} --passphrase-file", key);
        return (d, $"import export {path} --trust --passphrase-file {key}");
    }

    private async Task<(string Tenant, string Path)> ExportTeamAsync()
    {
        var (d, path) = (await node.AddTenantAsync(), node.NewPath());
        await node.OkAsync($"group add Team bob@{d} --tenant {d} --address team@{d} --writers members");
        foreach (var grantee in (string[])[$"bob@{d}", "$Team", "anyone"])
        {
            await node.OkAsync($"share add ann@{d} {grantee} --folder INBOX");
        }

        await node.OkAsync($"master-login grant ann@{d}");
        await node.OkAsync($"export tenant {d} --with-passwords", path);
        return (d, path);
    }

    private async Task RemoveAsync(string d)
    {
        await node.OkAsync($"domain remove {d} --with-users");
        await node.OkAsync($"tenant remove {d}");
    }

    /// <summary>Deletes all declared settings, the aliases and the scripts.</summary>
    private async Task ClearAsync(string d)
    {
        foreach (var owner in await FullTenant.ListOwnersAsync(node, d))
        {
            foreach (var table in Features.Tables.Reverse().Where(table => table.Owner == owner.Kind))
            {
                var unset = string.Join(", ", table.Columns
                    .Where(column => column is { Reason: null, IsKey: false, IsPermanentId: false })
                    .Select(column => $"{column.Name} = {(object?)column.Default ?? "NULL"}"));
                if (table is { Transfer: Transfer.Rows } or { Name: "alias" or "alias_target" or "sieve_script" })
                {
                    await node.SqlAsync($"DELETE FROM {table.Name} WHERE {table.Where}", owner.ValueIn(table));
                }
                else if (unset.Length > 0)
                {
                    await node.SqlAsync($"UPDATE {table.Name} SET {unset} WHERE {table.Where}", owner.Id);
                }
            }
        }
    }
}
