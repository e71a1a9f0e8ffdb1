using System.Text;
using MailCluster.Admin.Access.AppPasswords;
using MailCluster.Admin.Access.SingleSignOn;
using MailCluster.Admin.Accounts.Ldap;
using MailCluster.Admin.Operations;
using MailCluster.Storage.Declarations;
using MailCluster.Storage.Secrets;
using MailCluster.Storage.Stores;
using MailCluster.Storage.Stores.Access;
using MailCluster.Storage.Stores.Migration.Settings;
using MailKit;
using Xunit;
using static System.FormattableString;

namespace MailCluster.Frontend.Tests.Support;

/// <summary>
/// A tenant that uses every feature. Its domain has the same name. The user ann has the settings, and they name bob.
/// The user dee is suspended and comes from the directory.
/// </summary>
internal sealed record FullTenant(string Name, string AppPassword)
{
    public const string Pool = "full";
    public const string BindPassword = "the bind password";

    private const string OfTenant = "tenant = (SELECT id FROM tenant WHERE name = $1)";

    private const string Event =
        "BEGIN:VCALENDAR\r\nVERSION:2.0\r\nPRODID:test\r\nBEGIN:VEVENT\r\nUID:lunch\r\nDTSTAMP:20240101T000000Z\r\n"
        + "DTSTART:20240305T120000Z\r\nSUMMARY:Lunch\r\nEND:VEVENT\r\nEND:VCALENDAR\r\n";

    /// <summary>Selects the values to compare, without ids, from the tables that are exported as files.</summary>
    private static readonly Dictionary<string, string> s_contents = new()
    {
        ["tenant"] = "name",
        ["domain"] = "name",
        ["account"] = "local_part || ' ' || CAST(suspended AS integer)",
        ["alias"] = "local_part",
        ["alias_target"] = "folded || ' ' || position || ' ' || target",
        ["folder"] = "CASE WHEN messages > 0 THEN name || ' ' || messages END",
        ["message"] = "octets || ' ' || flags || ' ' || internal_date",
        ["subscription"] = "CASE WHEN name = 'Work' THEN name END",
        ["keyword"] = "'some'",
        ["more_keyword"] = "'some'",
        ["collection"] = "CASE WHEN items > 0 THEN name || ' ' || items END",
        ["collection_item"] = "uid || ' ' || starts",
        ["sieve_script"] = "name || ' ' || is_active || ' ' || length(content)",
    };

    private static int s_count;

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    /// <param name="begun">Receives the name while the domain is still empty.</param>
    public static async Task<FullTenant> AddAsync(ManagedNode node, Func<string, Task>? begun = null)
    {
        var d = Invariant($"full{Interlocked.Increment(ref s_count)}.test");
        await node.OkAsync($"domain add {d}");
        await (begun?.Invoke(d) ?? Task.CompletedTask);
        await node.OkAsync($"user add ann@{d} --password", ManagedNode.Password, "--name", "Änn Lee");
        await node.OkAsync($"user add bob@{d} --password", ManagedNode.Password);
        await node.OkAsync($"user add dee@{d} --hash {{SSHA256}}zaG8JiQaY9LKITN2n/5UfepX45iWBnBaCyAVlEzGk+LCque3");
        await node.OkAsync($"admin add boss@{d} --tenant {d} --role tenant-admin --password", ManagedNode.Password);
        await node.AppendAsync(
            $"ann@{d}", "Work", ["mail"], MessageFlags.Seen, [.. Enumerable.Range(0, 70).Select(n => $"k{n}")]);
        using (var client = await node.LogInAsync($"ann@{d}"))
        {
            var work = await client.GetFolderAsync("Work", Cancelled);
            await work.SubscribeAsync(Cancelled);
            await work.SetMetadataAsync([new(MetadataTag.PrivateComment, "Büro")], Cancelled);
            await client.SetMetadataAsync([new(MetadataTag.PrivateComment, "")], Cancelled);
        }

        var phone =
            await node.Service<AppPasswordOperations>().AddAsync(Caller.Host, $"ann@{d}", new("phone"), Cancelled);
        var files = Directory.CreateDirectory(node.NewPath()).FullName;
        await File.WriteAllTextAsync($"{files}/own.sieve", $"redirect \"bob@{d}\";\r\n", Cancelled);
        await File.WriteAllTextAsync($"{files}/all.sieve", "keep;\r\n", Cancelled);
        await File.WriteAllTextAsync($"{files}/lunch.ics", Event, Cancelled);
        await AddHostObjectsAsync(node);
        foreach (var line in Commands(d, files))
        {
            await node.OkAsync(line);
        }

        var directory = new DirectoryRequest
        {
            Servers = [$"ldaps://ldap.{d}"],
            BindDn = "cn=mail",
            BindPassword = BindPassword,
            Interval = "off",
        };
        Assert.Null((await node.Service<DirectoryOperations>().SetAsync(Caller.Host, d, directory, Cancelled)).Refusal);
        var provider = new ProviderRequest(
            "https://id.far.test", "console", "the client secret", "mail", "thunderbird", "mail", "upn", "oid", true)
        {
            OtherIssuers = ["https://id.far.test/v1"], OtherAudiences = ["api://mail"], AllowedClients = ["webmail"],
            AccessSubjectClaim = "uid", AlwaysIntrospect = true, TrustUnverified = true,
        };
        Assert.Null((await node.Service<ProviderOperations>().SetAsync(Caller.Host, d, provider, Cancelled)).Refusal);
        await AddRowsAsync(node, d);
        return new(d, phone.Value!.Password);
    }

    /// <summary>Adds the pool and the plans, which belong to the host.</summary>
    public static async Task AddHostObjectsAsync(ManagedNode node)
    {
        await node.OkAsync($"pool set {Pool} 127.0.0.77=out.example.test");
        await node.OkAsync("plan set full --off dav");
        await node.OkAsync("plan set full-user --mailbox-storage 6G");
    }

    /// <summary>Returns a sorted line for each row: "owner table column=value ...". Secrets are decrypted.</summary>
    public static async Task<string[]> DescribeAsync(ManagedNode node, string tenant)
    {
        List<string> lines = [];
        foreach (var owner in await ListOwnersAsync(node, tenant))
        {
            // The version rises with each import, and the rotation of DKIM keys moves its own due time.
            lines.AddRange(
                from table in await node.Service<SettingsStore>().ReadAsync(owner, Cancelled)
                from row in table.Value
                let cells = row.Where(cell => cell.Key is not ("credential_version" or "due"))
                where cells.Any() || row.Count == 0
                select $"{owner.Name} {table.Key} {string.Join(' ', cells.Select(c => $"{c.Key}={c.Value}"))}");
            foreach (var table in Features.Tables.Where(t => t.Owner == owner.Kind && t.Transfer == Transfer.Files))
            {
                var rows = await node.SqlAsync(
                    $"SELECT {s_contents[table.Name]} FROM {table.Name} WHERE {table.Where} "
                    + $"AND ({s_contents[table.Name]}) IS NOT NULL", owner.Id);
                lines.AddRange(rows.Select(row => $"{owner.Name} {table.Name} {row}"));
            }
        }

        return [.. lines.Order(StringComparer.Ordinal)];
    }

    public static async Task<SettingsOwner[]> ListOwnersAsync(ManagedNode node, string tenant) =>
    [
        .. await node.Service<ISqlEngine>().ReadAsync(
            session => session.ListAsync(
                "SELECT 0, id, name FROM tenant WHERE name = $1 "
                + $"UNION ALL SELECT 1, id, name FROM domain WHERE {OfTenant} "
                + "UNION ALL SELECT 2, a.id, a.local_part || '@' || d.name FROM account a "
                + $"JOIN domain d ON d.id = a.domain WHERE a.{OfTenant}",
                row => new SettingsOwner((OwnerKind)row.Number(0), row.Number(1), row.Text(2)), tenant),
            Cancelled),
    ];

    private static string[] Commands(string d, string files) =>
    [
        $"tenant set {d} --max-users 9 --total-storage 50G --dmarc refuse",
        $"tenant set {d} --plan full --max-domains 9",
        $"tenant switches {d} --dav on",
        $"user plan ann@{d} full-user",
        $"tenant trace-subjects {d} on",
        $"tenant expiry {d} --trash 30d",
        $"tenant archive {d} bob@{d}",
        $"quota set --tenant {d} --storage 9G --warning 70",
        $"quota set {d} --storage 8G --warning 80",
        $"quota set ann@{d} --storage 7G --warning 85",
        $"alias add info@{d} ann@{d} bob@{d}",
        $"alias add staff@{d} dee@{d}",
        $"group add Team ann@{d} bob@{d} --tenant {d} --address Team@{d} --writers members",
        $"user forward ann@{d} bob@{d} --keep",
        $"user reply ann@{d} --text Away. --time-zone Europe/Berlin",
        $"user reply bob@{d} --text Back.",
        $"user reply bob@{d} --off",
        $"tenant switches {d} --pop3 off",
        $"tenant address-book {d} off",
        $"user switches bob@{d} --pop3 on --sieve off",
        $"user suspend dee@{d}",
        $"login-name add ann-{d.Replace('.', '-')} ann@{d}",
        $"sieve put ann@{d} {files}/own.sieve --activate",
        $"sieve put --tenant {d} {files}/all.sieve --activate",
        $"sender allow bob@{d} --user ann@{d}",
        $"sender block bulk.test --tenant {d}",
        $"quarantine set {d} --keep-for 7d --users off --digest on",
        $"recovery forbid {d}",
        $"junk learning {d} off",
        $"send-as add ann@{d} bob@{d}",
        $"send-as add ann@{d} ann@far.test",
        $"sending set --user ann@{d} --user-per-hour 5000",
        $"sending set --tenant {d} --pool {Pool} --hide-client-address on",
        $"sending set --domain {d} --forward-pool {Pool}",
        $"relay set {d} 127.0.0.1:2",
        $"domain key settings {d} --algorithms ed25519",
        $"domain routing {d} local",
        $"domain gateway {d} 198.51.100.0/22 2001:db8::/32",
        $"domain mta-sts {d} --mode testing",
        $"token add reports --tenant {d} --scope read --expires 90d",
        $"token add scim --tenant {d} --scope scim",
        $"import calendar {files}/lunch.ics --mailbox ann@{d}",
        $"calendar add ann@{d} Work",
        $"calendar publish ann@{d} Work --busy",
        $"calendar publish bob@{d}",
        $"second-factor require {d}",
    ];

    /// <summary>Adds what otherwise takes a directory server, an authenticator app or a tenant's own login.</summary>
    private static async Task AddRowsAsync(ManagedNode node, string d)
    {
        foreach (var sql in (string[])
        [
            "UPDATE account SET directory_key = 'guid', directory_suspended = 1, directory_no_login = 1, "
                + "contained = 1, is_shared = 1, copies_sent = 1, was_personal = 1, "
                + $"must_change_password = 1, retention_days = 400 WHERE folded = 'dee' AND {OfTenant}",
            "UPDATE alias SET from_directory = 1, from_group = 1 WHERE folded = 'staff' "
                + "AND domain = (SELECT id FROM domain WHERE name = $1)",
            $"UPDATE account SET is_master = 1 WHERE folded = 'ann' AND {OfTenant}",
            "INSERT INTO share (mailbox, kind, name, grantee, rights) SELECT a.id, 2, 'Work', g.id, 3 FROM account a, "
                + $"(SELECT id FROM account WHERE folded = 'bob' AND {OfTenant} "
                + $"UNION ALL SELECT -2 * id FROM user_group WHERE {OfTenant} "
                + "UNION ALL SELECT -2 * id - 1 FROM tenant WHERE name = $1) g "
                + $"WHERE a.folded = 'ann' AND a.{OfTenant}",
            "INSERT INTO share (mailbox, kind, name, grantee, rights) SELECT a.id, 1, '', b.id, 2051 "
                + $"FROM account a, account b WHERE a.folded = 'dee' AND b.folded = 'ann' AND a.{OfTenant} "
                + "AND b.tenant = a.tenant",
            "UPDATE account SET provider_subject = 'https://id.far.test oid=1', external_id = 'e1', "
                + $"given_name = 'Änn', family_name = 'Lee' WHERE folded = 'ann' AND {OfTenant}",
            $"UPDATE administrator SET provider_subject = 'https://id.far.test oid=2' WHERE {OfTenant}",
            $"UPDATE account SET void_before = 1000 WHERE folded = 'ann' AND {OfTenant}",
            $"UPDATE account SET language = 'en', browser_language = 'de' WHERE folded = 'ann' AND {OfTenant}",
            "INSERT INTO jmap_identity SELECT id, '@', '@', '{\"textSignature\":\"Ann\"}' FROM account "
                + $"WHERE folded = 'ann' AND {OfTenant}",
            "UPDATE auto_reply SET html = '<p>Away.</p>', as_given = '{\"textBody\":null}' "
                + $"WHERE mailbox = (SELECT id FROM account WHERE folded = 'ann' AND {OfTenant})",
            "UPDATE tenant SET language = 'en' WHERE name = $1",
            "INSERT INTO former_user SELECT id, 7, 'eve@gone.test', 'https://id.gone.test oid=7', 'e7', 'key', 1, "
                + "4000000000000, 1 FROM tenant WHERE name = $1",
            $"INSERT INTO recovery_address SELECT id, 'b@far.test', 0, 0 FROM account "
                + $"WHERE folded = 'bob' AND {OfTenant}",
            $"INSERT INTO recovery_address SELECT -id, 'it@far.test', 0, 0 FROM administrator WHERE {OfTenant}",
            $"UPDATE user_group SET external_id = 'e3' WHERE {OfTenant}",
            $"INSERT INTO complaint_hold SELECT id, 1, 1 FROM account WHERE folded = 'dee' AND {OfTenant}",
            $"INSERT INTO user_lock SELECT id, 'Pay.', 4000000000000 FROM account WHERE folded = 'dee' AND {OfTenant}",
            $"INSERT INTO user_throttle SELECT id, '192.0.2.7', 0, 1 FROM account WHERE folded = 'dee' AND {OfTenant}",
            $"INSERT INTO user_download SELECT id, 1, 1 FROM account WHERE folded = 'dee' AND {OfTenant}",
            "INSERT INTO old_mail_import SELECT id, 'imap.far.test', 'dee', NULL, 4, NULL, 1, 1, NULL, 1, '{}', 0 "
                + $"FROM account WHERE folded = 'dee' AND {OfTenant}",
            "INSERT INTO tenant_throttle SELECT id, 5, 1 FROM tenant WHERE name = $1",
            "INSERT INTO tenant_lock SELECT id, 'Pay.', 4000000000000 FROM tenant WHERE name = $1",
            "UPDATE account SET suspended_by = 10, own_storage_octets = 5000000, own_retention_days = 300, "
                + $"switches_off = 8, switches_on = 2 WHERE folded = 'dee' AND {OfTenant}",
            "UPDATE tenant SET switches_off = 2 WHERE name = $1",
            "UPDATE domain SET own_storage_octets = 7000000000, own_retention_days = 30000 WHERE name = $1",
            "UPDATE domain SET was_claimed = 1 WHERE name = $1",
            "INSERT INTO dns_publishing (domain, part, proof) VALUES ($1, 'zone', 'proof')",
            "INSERT INTO domain_claim (tenant, ascii_name, name, proof, created) "
                + "SELECT id, 'next' || id || '.test', 'next' || id || '.test', 'proof', 1 FROM tenant WHERE name = $1",
        ])
        {
            await node.SqlAsync(sql, d);
        }

        var factor = new FactorRow("app", (FactorKind)1, "Phone", DateTimeOffset.UnixEpoch)
        {
            Secret = node.Service<SecretProtector>().Protect(SecretColumns.TotpSecret, Encoding.ASCII.GetBytes(d)),
        };
        foreach (var owner in await node.Service<ISqlEngine>().ReadAsync(
            session => session.NumbersAsync(
                $"SELECT id FROM account WHERE folded = 'ann' AND {OfTenant} "
                + $"UNION ALL SELECT -id FROM administrator WHERE {OfTenant}", d),
            Cancelled))
        {
            await node.Service<SecondFactorStore>().ChangeAsync(owner, _ => [factor], Cancelled);
        }
    }
}
