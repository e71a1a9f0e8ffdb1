using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Migration;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// The advisory locks of a <see cref="DirectoryScope"/> (decision 74). A change also shares the lock of the whole
/// directory, which the widest changes take exclusively.
/// </summary>
/// <param name="Keys">In ascending order: the negative hashes of free names, and the ids of tenants.</param>
internal sealed record DirectoryLocks(long[] Keys, bool IsAll, int FreeTenants = 0, int FreeDomains = 0)
{
    public const string WholeDirectory = "1296651592, 2";

    /// <summary>The server's lock table is limited, so a wider change locks the whole directory.</summary>
    private const int KeysMax = 256;

    private const string Class = "1296651596";

    // A change that waits longer gives its connection back and tries again.
    private const string Briefly = "SELECT set_config('lock_timeout', '1000', true)";

    private const string Patiently = "set_config('lock_timeout', '0', true)";

    private const string LockAll = $"{Briefly}, pg_advisory_xact_lock({WholeDirectory}), {Patiently}";

    private const string LockKeys =
        $"{Briefly}, pg_advisory_xact_lock_shared({WholeDirectory}), (SELECT count(pg_advisory_xact_lock({Class}, "
        + $"(key % 2147483647)::int)) FROM unnest($1::bigint[]) key), {Patiently}";

    // This commit need not wait for the disk: the change that uses the ids follows it in the same server's log.
    private const string Reserve =
        $"WITH turn AS MATERIALIZED ({Briefly}, pg_advisory_xact_lock_shared({WholeDirectory}), "
        + $"pg_advisory_xact_lock({Class}, 2147483647), set_config('synchronous_commit', 'off', true)) "
        + "UPDATE id_block b SET next = greatest(next, lowest) + wanted FROM turn, (VALUES ('tenant', $1, 0), "
        + "('domain', $2, 0), ('account', $3, 0), ('uidvalidity', least($3, 1), $4)) u (kind, wanted, lowest) "
        + "WHERE b.kind = u.kind AND wanted > 0 RETURNING b.kind, next - wanted, next";

    // During a move, a domain's users belong to two tenants. They move in the order of their names.
    private const string FindOwners =
        "WITH a AS (SELECT abs(tenant) AS tenant, domain FROM account WHERE id = ANY ($1)), "
        + "d AS (SELECT id, tenant, folded FROM domain WHERE id = ANY ($2 || ARRAY(SELECT DISTINCT domain FROM a)) "
        + "UNION ALL SELECT id, tenant, folded FROM domain WHERE folded = ANY ($3)) "
        + "SELECT tenant, '' FROM a UNION SELECT tenant, 'domain ' || folded FROM d "
        + "UNION SELECT f.tenant, '' FROM d, "
        + "LATERAL (SELECT tenant FROM account WHERE domain = d.id ORDER BY folded LIMIT 1) f "
        + "UNION SELECT id, 'tenant ' || folded FROM tenant WHERE folded = ANY ($4) "
        + "UNION SELECT tenant, '' FROM administrator WHERE id = ANY (ARRAY(SELECT -unnest($1)))";

    /// <summary>Returns the locks that the scope probably needs, or null if they must be looked up.</summary>
    public static DirectoryLocks? Guess(DirectoryScope scope) =>
        scope is { IsAll: true } or { Tenants: [_], TenantNames: [], DomainNames: [], AdministratorNames: [] }
            ? new(scope.Tenants, scope.IsAll) : null;

    /// <summary>Returns the locks that the scope needs now. The answer stays true only while they are held.</summary>
    public static async ValueTask<DirectoryLocks> FindAsync(ISqlSession session, DirectoryScope scope)
    {
        string[] tenants = [.. scope.TenantNames.Select(Folded.Tenant).Distinct()];
        var domains = scope.DomainNames.SelectMany(static name => (string[])[name, ImportPlan.OtherForm(name)])
            .Select(Folded.Domain).Distinct().ToArray();
        var owners = scope is { Logins: [], Domains: [], TenantNames: [], DomainNames: [] } ? []
            : await session.ListAsync(
                FindOwners, static row => (Tenant: row.Number(0), Name: row.Text(1)), scope.Logins, scope.Domains,
                domains, tenants).ConfigureAwait(false);
        var taken = owners.Select(static owner => owner.Name).ToHashSet();
        string[] freeTenants = [.. tenants.Select(static name => "tenant " + name).Except(taken)];
        string[] freeDomains =
        [
            .. domains.GroupBy(static name => DomainName.ToAscii(name), static name => "domain " + name)
                .Where(forms => !taken.Overlaps(forms)).Select(static forms => "domain " + forms.Key),
        ];
        long[] keys =
        [
            .. scope.AdministratorNames.Select(static name => "administrator " + Folded.Tenant(name))
                .Concat(freeTenants).Concat(freeDomains).Select(KeyOf)
                .Concat(scope.Tenants).Union(owners.Select(static owner => owner.Tenant)).Order(),
        ];
        return new(keys, scope.IsAll || keys.Length > KeysMax, freeTenants.Length, freeDomains.Length);
    }

    public bool Cover(DirectoryLocks needed) => IsAll || !needed.Keys.Except(Keys).Any();

    public ValueTask<int> TakeAsync(ISqlSession session) =>
        IsAll ? session.RunAsync(LockAll) : session.RunAsync(LockKeys, Keys);

    /// <summary>Reserves ids and commits, so it must come first in its transaction. Unused ids leave a gap.</summary>
    public async ValueTask ReserveAsync(
        ISqlSession session, long users, DateTimeOffset now, Dictionary<string, (long Next, long End)> into)
    {
        // Each new domain has a postmaster.
        foreach (var (kind, range) in await session.ListAsync(
            Reserve, static row => (row.Text(0), (row.Number(1), row.Number(2))), (long)FreeTenants,
            (long)FreeDomains, users + FreeDomains, now.ToUnixTimeSeconds()).ConfigureAwait(false))
        {
            into[kind] = range;
        }

        _ = await session.RunAsync("COMMIT AND CHAIN").ConfigureAwait(false);
    }

    private static long KeyOf(string name) =>
        -1L - (BinaryPrimitives.ReadUInt32BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes(name))) >> 2);
}
