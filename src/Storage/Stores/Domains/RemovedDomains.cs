using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared.Sending;
using MailCluster.Shared.Text;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Filters;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Domains;

/// <summary>
/// Keeps the limits and the rows (<see cref="OwnedTables.OfDomain"/>) of a removed domain for as long as its removed
/// users are kept. They are restored together with the first of those users.
/// </summary>
internal static class RemovedDomains
{
    private const string Keep =
        "INSERT INTO removed_domain (id, removed, ascii_name, storage_octets, warning_percent, retention_days, "
        + "own_storage_octets, own_retention_days, routing) "
        + "SELECT id, $2, $3, storage_octets, warning_percent, retention_days, own_storage_octets, "
        + "own_retention_days, routing FROM domain WHERE id = $1";

    private const string RestoreLimits =
        "UPDATE domain SET storage_octets = coalesce(domain.storage_octets, r.storage_octets), "
        + "warning_percent = coalesce(domain.warning_percent, r.warning_percent), "
        + "own_storage_octets = coalesce(domain.own_storage_octets, r.own_storage_octets), "
        + "own_retention_days = coalesce(domain.own_retention_days, r.own_retention_days), "
        + "retention_days = coalesce(domain.retention_days, r.retention_days) "
        + "FROM removed_domain r WHERE r.id = $1 AND domain.id = $2";

    private const string RestoreRouting = $"""
        UPDATE domain SET routing = $3
        WHERE id = $2 AND EXISTS (SELECT 1 FROM removed_domain r WHERE r.id = $1 AND r.routing = $3)
            AND NOT EXISTS (SELECT 1 FROM domain_setting s WHERE s.domain = $2 AND s.name = '{RoutingStore.OfHost}')
        """;

    // DNS may publish only the new keys by now, and a signature that cannot be verified harms delivery.
    private const string RetireKeys =
        "UPDATE signing_key SET is_active = 0 WHERE domain = $1 "
        + "AND EXISTS (SELECT 1 FROM signing_key WHERE domain = $2 AND is_active <> 0)";

    /// <summary>Removes a domain whose accounts have been removed.</summary>
    public static async ValueTask HideAsync(ISqlSession session, DomainRecord domain, long removed)
    {
        var (id, folded) = (domain.Id.Value, Folded.Domain(domain.Name));
        var name = DomainName.ToAscii(folded);
        _ = await session.RunAsync(Keep, id, removed, name).ConfigureAwait(false);
        _ = await session.RunAsync("DELETE FROM domain WHERE id = $1", id).ConfigureAwait(false);

        // Both forms of an internationalized name may exist as domains. They share the rows that are keyed by name.
        var sharesName = DomainName.OtherForm(folded) is { } other
            && await session.FindDomainAsync(other).ConfigureAwait(false) is not null;
        foreach (var table in OwnedTables.OfDomain.Where(table => !(table.IsByName && sharesName)))
        {
            _ = await session.RunAsync(
                $"UPDATE {table.Name} SET domain = $2 WHERE domain = $1", table.Domain(id, name),
                Hidden(table, id, name)).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Moves a removed domain's limits and rows to the domain that now has its name. Newer settings take precedence.
    /// </summary>
    public static async ValueTask RestoreAsync(ISqlSession session, long removed, DomainRecord domain)
    {
        if (await FindNameAsync(session, removed).ConfigureAwait(false) is not { } name)
        {
            return;
        }

        _ = await session.RunAsync(RestoreLimits, removed, domain.Id.Value).ConfigureAwait(false);
        _ = await session.RunAsync(RestoreRouting, removed, domain.Id.Value, (long)DomainRouting.Local)
            .ConfigureAwait(false);
        _ = await session.RunAsync(QuarantineStore.MoveToDomain, removed, domain.Id.Value).ConfigureAwait(false);
        _ = await session.RunAsync(RetireKeys, HiddenName(removed, name), name).ConfigureAwait(false);
        foreach (var table in OwnedTables.OfDomain)
        {
            var (hidden, visible) = (Hidden(table, removed, name), table.Domain(domain.Id.Value, name));
            var free = await FreeKeysAsync(session, table, hidden, visible).ConfigureAwait(false);
            foreach (var keys in free.Chunk(DirectoryInserts.BatchRows))
            {
                _ = await session.RunAsync(
                    $"UPDATE {table.Name} SET domain = $2 WHERE domain = $1 AND {table.Key} = ANY ($3)", hidden,
                    visible, keys).ConfigureAwait(false);
            }
        }

        _ = await EraseAsync(session, removed).ConfigureAwait(false);
        var retentions = await OwnRetentions.OfDomainAsync(session, domain.Id.Value).ConfigureAwait(false);
        await retentions.RestoreAsync(session).ConfigureAwait(false);
    }

    /// <returns>False if the domain was already restored or erased.</returns>
    public static async ValueTask<bool> EraseAsync(ISqlSession session, long removed)
    {
        if (await FindNameAsync(session, removed).ConfigureAwait(false) is not { } name)
        {
            return false;
        }

        foreach (var table in OwnedTables.OfDomain)
        {
            _ = await session.RunAsync($"DELETE FROM {table.Name} WHERE domain = $1", Hidden(table, removed, name))
                .ConfigureAwait(false);
        }

        _ = await session.RunAsync(QuarantineStore.ExpireOfDomain, removed).ConfigureAwait(false);
        _ = await session.RunAsync("DELETE FROM removed_domain WHERE id = $1", removed).ConfigureAwait(false);
        return true;
    }

    /// <summary>Returns the keys of the hidden rows that are not in use again.</summary>
    private static ValueTask<ImmutableArray<string>> FreeKeysAsync(
        ISqlSession session, DomainTable table, object hidden, object visible) =>
        session.ListAsync(
            $"SELECT {table.Key} FROM {table.Name} WHERE domain = $1 "
            + $"EXCEPT SELECT {table.Key} FROM {table.Name} WHERE domain = $2"
            + (table.IsAddress
                ? " EXCEPT SELECT folded FROM account WHERE domain = $2 "
                    + "EXCEPT SELECT folded FROM alias WHERE domain = $2"
                : ""),
            static row => row.Text(0), hidden, visible);

    /// <summary>The row has no tenant, so its own lock orders a restore and the sweeper.</summary>
    private static ValueTask<string?> FindNameAsync(ISqlSession session, long removed) =>
        session.FindAsync(
            "SELECT ascii_name FROM removed_domain WHERE id = $1 FOR UPDATE", static row => row.Text(0), removed);

    private static object Hidden(DomainTable table, long id, string name) => table.Domain(-id, HiddenName(id, name));

    private static string HiddenName(long id, string name) => FormattableString.Invariant($"{name}/{id}");
}
