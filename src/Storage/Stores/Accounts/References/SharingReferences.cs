using MailCluster.Storage.Stores.Sharing;

namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>
/// Groups and grants name users by id, so a rename does not concern them. A move deletes those that would cross
/// tenants, so that a later move cannot revive them (invariant I9).
/// </summary>
internal static class SharingReferences
{
    public static readonly AddressUse Addresses = new(FindAddressesAsync, FollowAddressesAsync);

    public static readonly AddressUse Memberships = new(
        FindMembershipsAsync,
        static scan => RunForMoveAsync(scan, $"DELETE FROM group_member WHERE account IN {Moved}"));

    public static readonly AddressUse Shares = new(
        FindSharesAsync,
        static scan => RunForMoveAsync(
            scan, $"DELETE FROM share WHERE mailbox IN {Moved} AND grantee NOT IN {Moved}",
            $"DELETE FROM share WHERE grantee IN {Moved} AND mailbox NOT IN {Moved}"));

    public static readonly AddressUse LastMembers = new(FindEmptiedAsync);

    /// <summary>A move clears the permission in the statement that gives a user the new tenant.</summary>
    public static readonly AddressUse Masters = new(FindMastersAsync);

    /// <summary>The users of domain $1, including the removed ones.</summary>
    private const string Moved = "(SELECT v.id FROM account v WHERE v.domain IN ($1, 0 - $1))";

    private const string AddressesOfDomain =
        "SELECT a.folded FROM group_address a JOIN user_group g ON g.id = a.user_group WHERE a.domain = $1 ";

    /// <summary>The positions follow those of the alias's own targets.</summary>
    private const string StoreMembers =
        "INSERT INTO alias_target (domain, folded, position, target) SELECT a.domain, a.folded, "
        + "1000 + row_number() OVER (PARTITION BY a.folded ORDER BY u.id), u.local_part || '@' || e.name "
        + "FROM group_address a JOIN user_group g ON g.id = a.user_group JOIN group_member m ON m.user_group = g.id "
        + "JOIN account u ON u.id = m.account JOIN domain e ON e.id = u.domain "
        + "WHERE a.domain = $1 AND g.writers = 0 AND g.directory_key IS NULL";

    private static async ValueTask RunForMoveAsync(AddressScan scan, params string[] statements)
    {
        foreach (var sql in scan.Change.IsMove ? statements : [])
        {
            _ = await scan.Session.RunAsync(sql, scan.Domain).ConfigureAwait(false);
        }
    }

    private static async ValueTask FindAddressesAsync(AddressScan scan, ReferenceReport report)
    {
        if (scan.Change.IsMove)
        {
            await AddAsync(
                "AND g.writers = 0", "Open group addresses",
                "They become aliases for the present members, because the groups stay with the old tenant.")
                .ConfigureAwait(false);
            await AddAsync(
                "AND g.writers <> 0", "Restricted group addresses",
                "They are removed, because the groups stay with the old tenant.").ConfigureAwait(false);
            scan.Dropped.AddRange(
                await scan.TextsAsync(AddressesOfDomain + "AND g.writers <> 0", scan.Domain).ConfigureAwait(false));
        }
        else if (scan.Change is { Kind: ChangeKind.Remove, IsOfDomain: true })
        {
            await AddAsync("", "Group addresses", "The groups stay, without these addresses.").ConfigureAwait(false);
        }

        async Task AddAsync(string condition, string title, string effect) => report.Add(
            new("group-address", title, effect),
            (await scan.TextsAsync(AddressesOfDomain + condition, scan.Domain).ConfigureAwait(false))
            .Select(name => $"{name}@{scan.Change.Domain.Name}"));
    }

    /// <summary>An ordinary alias cannot be restricted or empty, so such an address is removed.</summary>
    private static ValueTask FollowAddressesAsync(AddressScan scan) => RunForMoveAsync(
        scan, StoreMembers,
        $"DELETE FROM alias_target WHERE domain = $1 AND folded IN ({AddressesOfDomain}AND g.writers <> 0)",
        $"DELETE FROM alias WHERE domain = $1 AND folded IN ({AddressesOfDomain}) "
        + "AND NOT EXISTS (SELECT 1 FROM alias_target t WHERE t.domain = $1 AND t.folded = alias.folded)",
        "DELETE FROM group_address WHERE domain = $1");

    private static async ValueTask FindMembershipsAsync(AddressScan scan, ReferenceReport report)
    {
        const string Names = "SELECT u.local_part || '@' || e.name || ' in ' || g.name "
            + $"FROM {GroupSql.Memberships} WHERE u.domain = $1 ";
        if (scan.Change.IsMove)
        {
            report.Add(
                new("group", "Group memberships", "They end, because the groups stay with the old tenant."),
                await scan.TextsAsync(Names, scan.Domain).ConfigureAwait(false));
        }
        else if (scan.Change is { Kind: ChangeKind.Remove, IsBySync: false, LocalParts: { } names })
        {
            report.Add(
                new("group", "Group memberships", "They end with the user, and return with a restore.", Follows: true),
                await scan.TextsAsync(Names + "AND u.folded = ANY ($2)", scan.Domain, names.Keys.ToArray())
                    .ConfigureAwait(false));
        }
    }

    private static async ValueTask FindEmptiedAsync(AddressScan scan, ReferenceReport report)
    {
        if (scan.Change is { IsRename: true } or { IsBySync: true } or { IsOfGroup: true })
        {
            return;
        }

        var names = scan.Change.LocalParts?.Keys.ToArray();
        var groups = await scan.Session.ListAsync(
            $"SELECT x.id, x.leaving, (SELECT count(*) FROM {GroupSql.Members} WHERE m.user_group = x.id) "
            + $"FROM (SELECT g.id, count(*) AS leaving FROM {GroupSql.Memberships} WHERE u.domain = $1 "
            + $"{(names is null ? "" : "AND u.folded = ANY ($2) ")}GROUP BY g.id) x",
            static row => (row.Number(0), row.Number(1), row.Number(2)),
            names is null ? [scan.Domain] : [scan.Domain, names]).ConfigureAwait(false);
        foreach (var (group, leaving, members) in groups)
        {
            report.Leaving[group] = report.Leaving.GetValueOrDefault(group) + leaving;
            if (report.Leaving[group] >= members)
            {
                scan.EmptiedGroups.Add(group);
            }
        }
    }

    private static async ValueTask FindSharesAsync(AddressScan scan, ReferenceReport report)
    {
        const string Names =
            $"SELECT {ShareSql.OwnerAddress} || ' with ' || {ShareSql.Identifier} FROM {ShareSql.WithOwner} "
            + $"WHERE {ShareSql.Identifier} IS NOT NULL AND ";
        if (scan.Change.IsMove)
        {
            report.Add(
                new("share", "Shares", "They are deleted, because no right crosses tenants."),
                await scan.TextsAsync(
                    $"{Names}o.domain = $1 AND s.grantee NOT IN {Moved} "
                    + $"UNION {Names}s.grantee IN {Moved} AND o.domain <> $1", scan.Domain).ConfigureAwait(false));
        }
    }

    private static async ValueTask FindMastersAsync(AddressScan scan, ReferenceReport report)
    {
        if (scan.Change.IsMove)
        {
            report.Add(
                new("master", "Master users", "They lose the permission to open other mailboxes."),
                await scan.TextsAsync(
                    "SELECT local_part || '@' || $2 FROM account WHERE domain = $1 AND is_master <> 0", scan.Domain,
                    scan.Change.Domain.Name).ConfigureAwait(false));
        }
    }
}
