using System.Collections.Immutable;
using System.Security.Cryptography;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Accounts.Ldap;

namespace MailCluster.Storage.Stores.Sharing;

/// <summary>
/// The statements for groups that several stores run. The address of a group is an alias with a row in group_address.
/// The members of a local group are not stored as its targets, so they need no update when a user is renamed.
/// </summary>
internal static class GroupSql
{
    /// <summary>The members "u" of the group "g", with their domains "e". A removed user has no domain.</summary>
    /// <remarks>Without CROSS JOIN, SQLite may visit every user of the tenant.</remarks>
    public const string Members = "group_member m CROSS JOIN account u " + GroupAndDomain;

    /// <summary>Like <see cref="Members"/>, for a query that selects users instead of a group.</summary>
    public const string Memberships = "account u CROSS JOIN group_member m " + GroupAndDomain;

    private const string GroupAndDomain =
        "JOIN user_group g ON g.id = m.user_group AND u.id = m.account AND u.tenant = g.tenant "
        + "JOIN domain e ON e.id = u.domain";

    /// <summary>The id has 52 bits, so that <see cref="Grantee.OfGroup"/> cannot overflow.</summary>
    public static long NewId() => (BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))) >>> 12) + 1;

    public static ValueTask<ImmutableArray<GroupMember>> ListMembersAsync(ISqlSession session, long group) =>
        session.ListAsync(
            $"SELECT u.id, u.local_part || '@' || e.name, u.display_name FROM {Members} WHERE m.user_group = $1 "
            + "ORDER BY u.folded, e.folded",
            static row => new GroupMember(
                new(row.Number(0)), row.Text(1), row.IsNull(2) ? null : PersonName.Clean(row.Text(2))),
            group);

    public static ValueTask<ImmutableArray<GroupAddress>> ListAddressesAsync(ISqlSession session, long[] groups) =>
        session.ListAsync(
            "SELECT a.user_group, d.id, d.tenant, d.name, a.local_part, a.has_targets FROM group_address a "
            + "JOIN domain d ON d.id = a.domain WHERE a.user_group = ANY ($1) ORDER BY a.folded, d.folded",
            static row => new GroupAddress(
                row.Number(0), new(new(new(row.Number(1)), new(row.Number(2)), row.Text(3)), row.Text(4)),
                row.Number(5) != 0),
            groups);

    /// <summary>Adds a group to its alias, and the members of a local group to the alias's targets.</summary>
    public static async ValueTask<AliasRecord> WithGroupAsync(ISqlSession session, AliasRecord alias, long id)
    {
        if (await session.ListAsync(
            "SELECT g.name, g.tenant, g.writers, g.directory_key FROM user_group g "
            + "JOIN domain d ON d.tenant = g.tenant WHERE g.id = $1 AND d.id = $2",
            static row => (Name: row.Text(0), Tenant: row.Number(1), Writers: row.Number(2), IsLocal: row.IsNull(3)),
            id, alias.Domain.Value).ConfigureAwait(false) is not [var group])
        {
            return alias;
        }

        var writers = (GroupWriters)group.Writers;
        var members = group.IsLocal || writers == GroupWriters.Members
            ? await ListMembersAsync(session, id).ConfigureAwait(false) : [];
        return alias with
        {
            Targets = group.IsLocal ? [.. alias.Targets, .. members.Select(static one => one.Address)] : alias.Targets,
            Group = new(
                group.Name, new(group.Tenant), writers, members.Select(static one => one.Id).ToHashSet(),
                alias.Targets.Length),
        };
    }

    /// <summary>Makes an alias the address of a group.</summary>
    public static ValueTask<int> LinkAsync(ISqlSession session, HostedAddress address, long group, bool hasTargets) =>
        session.RunAsync(
            "INSERT INTO group_address (domain, folded, local_part, user_group, has_targets) "
            + "VALUES ($1, $2, $3, $4, $5) ON CONFLICT (domain, folded) DO UPDATE "
            + "SET user_group = excluded.user_group, has_targets = excluded.has_targets",
            address.Domain.Id.Value, address.Name, address.LocalPart, group, hasTargets ? 1L : 0L);

    public static async ValueTask ChangeMembersAsync(ISqlSession session, long group, long[] added, long[] removed)
    {
        foreach (var batch in removed.Chunk(DirectoryInserts.BatchRows))
        {
            _ = await session.RunAsync(
                "DELETE FROM group_member WHERE user_group = $1 AND account = ANY ($2)", group, batch)
                .ConfigureAwait(false);
        }

        foreach (var batch in added.Chunk(DirectoryInserts.BatchRows))
        {
            _ = await session.RunAsync(
                "INSERT INTO group_member (account, user_group) SELECT u.id, g.id FROM user_group g "
                + "CROSS JOIN account u WHERE g.id = $1 AND u.id = ANY ($2) AND u.tenant + 0 = g.tenant "
                + "ON CONFLICT DO NOTHING", group, batch).ConfigureAwait(false);
        }
    }

    /// <summary>
    /// Makes the groups of a tenant's directory local. Their addresses follow the members from then on, and keep only
    /// their other targets, which are the directory's contacts.
    /// </summary>
    public static async ValueTask MakeLocalAsync(ISqlSession session, TenantId tenant)
    {
        foreach (var group in await session.NumbersAsync(
            "UPDATE user_group SET directory_key = NULL WHERE tenant = $1 AND directory_key IS NOT NULL RETURNING id",
            tenant.Value).ConfigureAwait(false))
        {
            _ = await session.RunAsync(
                "DELETE FROM alias_target WHERE (domain, folded) IN (SELECT a.domain, a.folded FROM group_address a "
                + "WHERE a.user_group = $1) AND lower(target) IN "
                + $"(SELECT lower(u.local_part || '@' || e.name) FROM {Members} WHERE m.user_group = $1)", group)
                .ConfigureAwait(false);
            _ = await session.RunAsync(
                "UPDATE group_address SET has_targets = 0 WHERE user_group = $1 AND NOT EXISTS (SELECT 1 FROM "
                + "alias_target t WHERE t.domain = group_address.domain AND t.folded = group_address.folded)", group)
                .ConfigureAwait(false);
        }
    }
}
