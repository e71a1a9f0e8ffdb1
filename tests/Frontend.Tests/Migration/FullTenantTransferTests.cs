using System.Text;
using System.Text.Json;
using MailCluster.Admin.Migration.Exports;
using MailCluster.Admin.Operations;
using MailCluster.Frontend.Tests.Support;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores.Migration.Settings;
using Xunit;

namespace MailCluster.Frontend.Tests.Migration;

/// <summary>Exports, imports and restores a tenant that uses every feature, within and between both engines.</summary>
public sealed class FullTenantTransferTests(EncryptedNode sqlite, PostgresNode postgres)
    : IClassFixture<EncryptedNode>, IClassFixture<PostgresNode>
{
    private const string Passphrase = "a long pässphrase";

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_tenant_has_data_in_every_declared_table_that_is_exported()
    {
        var owners = await FullTenant.ListOwnersAsync(sqlite, (await FullTenant.AddAsync(sqlite)).Name);

        foreach (var table in Features.Tables.Where(table => table.Transfer is not (Transfer.LeftOut or Transfer.None)))
        {
            var isSet = string.Join(" OR ", table.Columns
                .Where(column => table.Transfer == Transfer.Columns && column is { Reason: null, IsKey: false })
                .Select(column => $"{column.Name} IS NOT {(object?)column.Default ?? "NULL"}").DefaultIfEmpty("1"));
            var rows = await Task.WhenAll(owners.Where(owner => owner.Kind == table.Owner).Select(owner =>
                sqlite.SqlAsync(
                    $"SELECT '' FROM {table.Name} WHERE {table.Where} AND ({isSet})", owner.ValueIn(table))));
            Assert.True(rows.Any(found => found.Length > 0), $"Add to FullTenant: {table.Name} where {isSet}");
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "full")]
    public async Task An_export_with_secrets_moves_everything_to_the_other_engine(bool isFromPostgres)
    {
        var (from, to) = (Node(isFromPostgres), Node(!isFromPostgres));
        var (d, phone) = await FullTenant.AddAsync(from);
        var (path, key) = (from.NewPath(), from.NewPath());
        await File.WriteAllTextAsync(key, Passphrase + "\n", Cancelled);
        await FullTenant.AddHostObjectsAsync(to);
        var before = await FullTenant.DescribeAsync(from, d);

        Has("Would export 4 mailboxes with 1 messages", await from.OkAsync($"export tenant {d} --dry-run", path));
        Assert.False(Directory.Exists(path));
        Has("quarantined mail: ", await from.OkAsync($"export tenant {d} {path} --passphrase-file", key));
        Has($"Would import: automatic reply of ann@{d}", await to.OkAsync("import export --trust --dry-run", path));
        Assert.Empty(await FullTenant.DescribeAsync(to, d));
        await File.WriteAllTextAsync(key, "a long pa\u0308ssphrase\r\n", Cancelled);
        var first = await to.OkAsync($"import export {path} --trust --passphrase-file", key);
        var second = await to.OkAsync($"import export {path} --trust --passphrase-file", key);

        Lacks("not imported", first + second);
        Lacks("Imported: ", second);
        Assert.Equal(before, await FullTenant.DescribeAsync(to, d));
        (await to.LogInAsync($"ann@{d}", phone)).Dispose();
        Assert.True((await to.Running.Node.Store.Directory.FindAccountAsync("ann", d, Cancelled))!.HasSecondFactor);
        var visible = string.Concat(
        [
            .. Directory.EnumerateFiles(path, "*", SearchOption.AllDirectories).Select(File.ReadAllText),
            .. await from.SqlAsync("SELECT changes FROM audit"), .. await to.SqlAsync("SELECT changes FROM audit"),
        ]);
        Assert.All(
            [
                "a long p", Convert.ToBase64String(Encoding.UTF8.GetBytes(FullTenant.BindPassword)), "SSHA256",
                "storedKey", "\"stored_key\":", "\"private_key\":", "\"secret\":", "\"digest\":",
            ],
            secret => Lacks(secret, visible));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_wrong_passphrase_or_a_missing_part_imports_nothing()
    {
        var (d, path, key) = ((await FullTenant.AddAsync(sqlite)).Name, sqlite.NewPath(), sqlite.NewPath());
        await File.WriteAllTextAsync(key, "short", Cancelled);
        await sqlite.RefusedAsync("needs 12 to", $"export tenant {d} {path} --passphrase-file", key);
        await File.WriteAllTextAsync(key, Passphrase, Cancelled);
        await sqlite.OkAsync($"export tenant {d} {path} --passphrase-file", key);
        await File.WriteAllTextAsync(key, "another passphrase", Cancelled);
        File.Delete($"{path}/settings/1.json");

        await postgres.RefusedAsync("passphrase is wrong", $"import export {path} --trust --passphrase-file", key);
        await postgres.RefusedAsync("1.json", "import export", path);

        Assert.Empty(await FullTenant.DescribeAsync(postgres, d));
    }

    [Fact]
    public async Task Without_trust_and_secrets_an_import_names_what_it_leaves_out()
    {
        var (d, path) = ((await FullTenant.AddAsync(sqlite)).Name, sqlite.NewPath());
        await sqlite.OkAsync($"export tenant {d}", path);

        var output = await postgres.OkAsync("import export", path);

        var rows = string.Join('\n', await FullTenant.DescribeAsync(postgres, d));
        Assert.All(["auto_reply", "users_max=9", $"send_as address=bob@{d}"], kept => Has(kept, rows));
        Assert.All(["relay", "far.test", "value=5000", "tenant_directory", "administrator"], text => Lacks(text, rows));
        Has($"domain settings (relay) of {d}: it is imported only with --trust", output);
        Has($"administrators (boss@{d}) of {d}: the secrets are missing", output);
        Has($"second factors of ann@{d}", output);
        Has($"because the tenant {d} exists", await postgres.OkAsync("import export", path));
    }

    [Fact]
    public async Task A_long_list_travels_in_several_parts()
    {
        var (d, path) = (await sqlite.AddTenantAsync(), sqlite.NewPath());
        await sqlite.SqlAsync(
            "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 3500) INSERT INTO tenant_sender "
            + "SELECT id, 's' || i || '.test', 0, 1 FROM n, tenant WHERE name = $1", d);
        var before = await FullTenant.DescribeAsync(sqlite, d);
        await sqlite.OkAsync($"export tenant {d} --with-passwords", path);
        await RemoveAsync(sqlite, d);

        Lacks("not imported", await sqlite.OkAsync("import export", path));

        Assert.Equal(before, await FullTenant.DescribeAsync(sqlite, d));
    }

    [Fact]
    public async Task An_export_in_the_form_of_version_0_6_0_is_imported()
    {
        var path = sqlite.NewPath();
        Directory.CreateDirectory($"{path}/sieve/tenant");
        foreach (var (file, text) in ((string, string)[])
        [
            ("users.csv", "address,password,suspended,quota,tenant\r\n\"a@old.test\",,\"false\",\"1 MiB\",\"Old\"\r\n"),
            ("aliases.csv", "address,targets,tenant\r\n\"b@old.test\",\"a@old.test\",\"Old\"\r\n"),
            ("sieve/tenant/1-all.sieve", "keep;"),
            ("sieve/tenant/scripts.json", """[{"name":"all","file":"1-all.sieve","active":true}]"""),
            ("export.json", """{"format":"maildir","started":"2026-01-01T00:00:00Z","mailboxes":1,"messages":0}"""),
        ])
        {
            await File.WriteAllTextAsync($"{path}/{file}", text, Cancelled);
        }

        Has("from version 0.6.0", await sqlite.OkAsync("import export", path));

        var rows = await FullTenant.DescribeAsync(sqlite, "Old");
        Assert.All(
            ["a@old.test account storage_octets=1048576", "old.test alias b", "Old sieve_script all 1 5"],
            row => Assert.Contains(row, rows.Select(line => line.Split(" permanent_id=")[0])));
    }

    [Theory]
    [InlineData(false, "OTHER", "ann", "account", """{"display_name":"X"}""", "has no such user")]
    [InlineData(true, "OTHER", null, "domain", """{"was_claimed":"1"}""", "has no such user")]
    [InlineData(true, "OWN", "ann", "account", """{"tenant":"1"}""", "does not import")]
    [InlineData(true, null, null, "source_address", """{"pool":"x"}""", "does not import")]
    [InlineData(false, null, null, "tenant", """{"users_max":"999"}""", "only the host")]
    [InlineData(false, "OWN", "ann", "account", """{"storage_octets":"-1"}""", "only the host")]
    [InlineData(false, "OWN", "ann", "send_as", """{"address":"a@far.test","is_external":"1"}""", "only the host")]
    [InlineData(false, null, null, "tenant_sending", """{"name":"userRecipientsPerDay","value":"9"}""", "the host")]
    [InlineData(false, null, null, "tenant_sending", """{"name":"tenant.pool","value":"full"}""", "only the host")]
    [InlineData(true, null, null, "tenant_sending", """{"name":"pool","value":"gone"}""", "has no pool gone")]
    [InlineData(true, "OWN", null, "domain_setting", """{"name":"dkim_rotation_days","value":"x"}""", "not valid")]
    [InlineData(true, "OWN", "ann", "auto_reply", """{"subject":"a\nb","text":"c","starts":"0","ends":"1"}""", "valid")]
    [InlineData(true, "OWN", "ann", "account", """{"foreign_hash":"{PLAIN}x"}""", "is kept")]
    [InlineData(true, "OWN", "ann", "second_factor",
        """{"id":"a","kind":"2","name":"a","flags":"0","counter":"0","created":"1"}""", "export of version 0.7.0")]
    [InlineData(true, null, null, "api_token",
        """{"folded":"a","name":"a","digest":"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=","role":"4"}""", "\"role\"")]
    public async Task An_edited_row_is_named_and_changes_nothing(
        bool isTrusted, string? domain, string? user, string table, string row, string problem)
    {
        var own = await sqlite.AddTenantAsync();
        var named = domain == "OTHER" ? await sqlite.AddTenantAsync() : own;
        var before = await FullTenant.DescribeAsync(sqlite, named);
        var entry = new SettingsEntry(
            new() { [table] = [JsonSerializer.Deserialize(row, ExportJson.Default.SavedRow)!] },
            domain is null ? null : named, user);

        var result = await sqlite.Service<SettingsImportOperations>().ImportAsync(
            isTrusted ? Caller.Host : await AdministratorOfAsync(own), own, new([entry], [own], isTrusted), Cancelled);

        Has(problem, Assert.Single(result.Value!.Notes).Problem);
        Assert.Equal(before, await FullTenant.DescribeAsync(sqlite, named));
    }

    [Fact]
    public async Task A_tenant_cannot_declare_its_own_export_trusted()
    {
        var d = await sqlite.AddTenantAsync();

        var result = await sqlite.Service<SettingsImportOperations>()
            .ImportAsync(await AdministratorOfAsync(d), d, new([], [], Trust: true), Cancelled);

        Assert.Equal(RefusalKind.Forbidden, result.Refusal?.Kind);
    }

    [Fact]
    public async Task A_host_token_that_expires_imports_only_without_trust()
    {
        var (d, imports) = (await sqlite.AddTenantAsync(), sqlite.Service<SettingsImportOperations>());
        var brief = Caller.Host with { Expires = DateTimeOffset.MaxValue };

        var trusted = await imports.ImportAsync(brief, d, new([], [d], Trust: true), Cancelled);
        var plain = await imports.ImportAsync(brief, d, new([], [d]), Cancelled);

        Assert.Equal(RefusalKind.Forbidden, trusted.Refusal?.Kind);
        Assert.Null(plain.Refusal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Tier", "full")]
    public async Task A_restore_brings_back_what_its_dry_run_names_which_is_all_but_published_urls(bool isPostgres)
    {
        var node = Node(isPostgres);
        var (d, phone) = await FullTenant.AddAsync(node);
        var before = await FullTenant.DescribeAsync(node, d);
        var backup = await node.BackUpAsync();
        await RemoveAsync(node, d);
        var changes = await node.SqlAsync("SELECT action FROM audit");

        var preview = await node.OkAsync($"tenant restore-backup {d} --dry-run --backup {ManagedNode.BackupName}");
        Assert.Equal(preview, await node.OkAsync($"tenant restore-backup {d} --dry-run", backup), SameNames);
        Assert.Equal(changes, await node.SqlAsync("SELECT action FROM audit"));
        Has($"Stays removed: tenant {d}", await node.OkAsync($"tenant restore-backup {d} --no-revive", backup));
        Assert.Empty(await FullTenant.DescribeAsync(node, d));
        var output = await node.OkAsync($"tenant restore-backup {d}", backup);

        Assert.Equal(
            before.Where(row => !row.Contains(" published_calendar ", StringComparison.Ordinal)),
            await FullTenant.DescribeAsync(node, d));
        Assert.Equal(preview, output, SameNames);
        Has("1 messages would be restored", preview);
        Has("1 events, tasks and contacts would be restored", preview);
        Assert.All(
            [$"user ann@{d}", $"alias info@{d}", $"administrators (boss@{d})", "Not restored: published calendars"],
            text => Has(text, output));
        (await node.LogInAsync($"ann@{d}", phone)).Dispose();

        static bool SameNames(string left, string right) => Names(left).SequenceEqual(Names(right));

        static IEnumerable<string> Names(string text) =>
            text.Split('\n').SelectMany(line => line.Split(" back: ").Skip(1));
    }

    [Fact]
    public async Task A_restore_brings_passkeys_and_recovery_codes_with_their_handle_and_pauses_the_directory_sync()
    {
        var d = (await FullTenant.AddAsync(sqlite)).Name;
        const string OfTenant = "tenant = (SELECT id FROM tenant WHERE name = $1)";
        const string OfUsers = $"owner IN (SELECT id FROM account WHERE {OfTenant})";
        await sqlite.SqlAsync($"UPDATE tenant_directory SET next_sync = 32503680000000 WHERE {OfTenant}", d);
        await sqlite.SqlAsync(
            "INSERT INTO second_factor (owner, id, kind, name, flags, counter, created) SELECT owner, 'id' || k, k, "
            + $"'', 0, 0, 1 FROM second_factor, (SELECT 2 AS k UNION SELECT 3) WHERE {OfUsers}", d);
        var owners = await sqlite.SqlAsync($"SELECT '' || owner FROM second_factor WHERE kind > 1 AND {OfUsers}", d);
        var backup = await sqlite.BackUpAsync();
        await RemoveAsync(sqlite, d);

        var output = await sqlite.OkAsync($"tenant restore-backup {d}", backup);

        Has("automatic directory sync", output);
        Assert.Equal(
            owners, await sqlite.SqlAsync($"SELECT '' || handle FROM second_factor WHERE kind > 1 AND {OfUsers}", d));
        Assert.Single(
            await sqlite.SqlAsync($"SELECT '' FROM tenant_directory WHERE next_sync IS NULL AND {OfTenant}", d));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task An_import_names_a_secret_that_an_earlier_import_left_out()
    {
        var (d, path, key) = ((await FullTenant.AddAsync(sqlite)).Name, sqlite.NewPath(), sqlite.NewPath());
        await File.WriteAllTextAsync(key, Passphrase, Cancelled);
        await sqlite.OkAsync($"export tenant {d} {path} --passphrase-file", key);
        await postgres.OkAsync("import export --trust", path);

        var output = await postgres.OkAsync($"import export {path} --trust --passphrase-file", key);

        Has($"LDAP directory (bind_password) of {d}: the entry exists without this secret", output);
    }

    [Fact]
    public async Task A_domain_with_only_aliases_does_not_block_the_settings_of_its_tenant()
    {
        var (d, path) = (await sqlite.AddTenantAsync(), sqlite.NewPath());
        await sqlite.OkAsync($"sender block bulk.test --tenant {d}");
        await sqlite.OkAsync($"export tenant {d}", path);
        await File.AppendAllTextAsync($"{path}/aliases.csv", $"info@only.{d},ann@{d},{d}\r\n", Cancelled);

        await postgres.OkAsync("import export", path);

        Has("bulk.test", string.Join('\n', await FullTenant.DescribeAsync(postgres, d)));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task An_untrusted_export_cannot_activate_a_script_by_naming_an_existing_tenant()
    {
        var (d, path) = ((await FullTenant.AddAsync(sqlite)).Name, sqlite.NewPath());
        await sqlite.OkAsync($"export tenant {d}", path);
        await postgres.OkAsync($"tenant add {d}");

        await postgres.OkAsync($"import export --tenant {d}", path);

        Has($"{d} sieve_script all 0", string.Join('\n', await FullTenant.DescribeAsync(postgres, d)));
    }

    [Fact]
    public async Task No_revive_restores_the_mail_of_present_users_only()
    {
        var d = await sqlite.AddTenantAsync();
        await sqlite.AppendAsync($"ann@{d}", "Lost", ["lost"]);
        await sqlite.OkAsync($"alias add orders@{d} private@far.test");
        await sqlite.OkAsync($"sender block bulk.test --user ann@{d}");
        var backup = await sqlite.BackUpAsync();
        using var client = await sqlite.LogInAsync($"ann@{d}");
        await (await client.GetFolderAsync("Lost", Cancelled)).DeleteAsync(Cancelled);
        await sqlite.OkAsync($"user remove bob@{d}");
        await sqlite.OkAsync($"alias remove orders@{d}");
        await sqlite.OkAsync($"sender remove bulk.test --user ann@{d}");

        Has($"Would bring back: user bob@{d}", await sqlite.OkAsync($"tenant restore-backup {d} --dry-run", backup));
        var output = await sqlite.OkAsync($"tenant restore-backup {d} --no-revive", backup);

        Has($"Stays removed: user bob@{d}\nStays removed: alias orders@{d}\n{d}: 1 messages were restored", output);
        Has($"ann@{d} keeps its present settings. The backup also has: sender list.", output);
        var rows = string.Join('\n', await FullTenant.DescribeAsync(sqlite, d));
        Assert.All(["bob@", "orders", "bulk.test"], text => Lacks(text, rows));
    }

    [Fact]
    public async Task A_restored_grant_follows_a_later_rename_and_a_script_is_named()
    {
        var d = (await FullTenant.AddAsync(sqlite)).Name;
        var backup = await sqlite.BackUpAsync();
        await sqlite.OkAsync($"user remove ann@{d} --for-good");
        await sqlite.OkAsync($"user rename bob@{d} rob@{d} --no-alias");

        Has($"names bob@{d}, which is now rob@{d}", await sqlite.OkAsync($"mailbox restore-backup ann@{d}", backup));

        Assert.Contains($"ann@{d} send_as address=rob@{d} is_external=0", await FullTenant.DescribeAsync(sqlite, d));
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_restore_names_the_secrets_that_another_store_has_encrypted()
    {
        var d = (await FullTenant.AddAsync(sqlite)).Name;
        await sqlite.OkAsync("passwords unseal");
        var backup = await sqlite.BackUpAsync();
        await sqlite.OkAsync("passwords seal");

        var output = await postgres.OkAsync($"tenant restore-backup {d}", backup);

        Assert.All(
            ["DKIM keys", "LDAP directory (bind_password)", $"second factors of ann@{d}"],
            setting => Has($"Not restored: {setting}", output));
        Lacks("signing_key", string.Join('\n', await FullTenant.DescribeAsync(postgres, d)));
        Assert.Null(postgres.Service<SecretProtector>().Problem);
    }

    [Fact]
    [Trait("Tier", "full")]
    public async Task A_restore_into_another_store_follows_a_rename_and_gives_a_namesake_nothing()
    {
        const string Mark = "UPDATE account SET external_id = $2 WHERE folded = 'bob' "
            + "AND tenant = (SELECT id FROM tenant WHERE name = $1)";
        var d = await postgres.AddTenantAsync("namesakes.test");
        await postgres.SqlAsync(Mark, d, "leaver");
        var backup = await postgres.BackUpAsync();
        await sqlite.OkAsync($"tenant restore-backup {d}", backup);
        await sqlite.OkAsync($"user rename ann@{d} lee@{d} --no-alias");
        await sqlite.OkAsync($"user remove bob@{d}");
        await sqlite.OkAsync($"user add bob@{d}");
        await sqlite.SqlAsync(Mark, d, "newcomer");

        var run = await sqlite.RunAsync($"tenant restore-backup {d}", backup);

        Has("given to a new user", run.Output + run.Error);
        Lacks("ann@", await sqlite.OkAsync($"user list {d}"));
    }

    private static void Has(string expected, string? text) =>
        Assert.True(text?.Contains(expected, StringComparison.Ordinal), $"\"{expected}\" is not in:\n{text}");

    private static void Lacks(string unwanted, string text) =>
        Assert.False(text.Contains(unwanted, StringComparison.Ordinal), $"\"{unwanted}\" is in:\n{text}");

    private static async Task RemoveAsync(ManagedNode node, string d)
    {
        await node.OkAsync($"domain remove {d} --with-users");
        await node.OkAsync($"tenant remove {d}");
    }

    private ManagedNode Node(bool isPostgres) => isPostgres ? postgres : sqlite;

    private async Task<Caller> AdministratorOfAsync(string tenant) => new(
        Role.TenantAdministrator, (await sqlite.Running.Node.Store.Tenants.FindAsync(tenant, Cancelled))!.Id, "test");
}
