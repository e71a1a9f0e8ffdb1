using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Storage.Stores.Accounts.Ldap;

namespace MailCluster.Storage.Stores.Sharing;

/// <summary>A group as it is before a sync.</summary>
/// <param name="Key">The id of the group's directory entry, or null for a local group.</param>
/// <param name="HasRights">Somebody shares something with the group.</param>
internal sealed record StoredGroup(long Id, string Name, string? Key, bool HasRights = false)
{
    /// <summary>The ids of the members. They are read only for a group from the directory.</summary>
    public IReadOnlyCollection<long> Members { get; init; } = [];
}

/// <param name="Id">Null for a user whom the same sync adds.</param>
/// <param name="Key">The id of the user's directory entry.</param>
internal sealed record SyncedMember(long? Id, HostedAddress Address, string Key);

/// <summary>A group as a sync wants it.</summary>
/// <param name="Stored">Null for a new group.</param>
/// <param name="Members">Null if the members stay as they are.</param>
internal sealed record SyncedGroup(
    StoredGroup? Stored, string Key, string Name, IReadOnlyList<SyncedMember>? Members = null);

/// <summary>Reads and writes the groups of a directory for <see cref="DirectorySyncStore"/>.</summary>
internal static class SyncedGroups
{
    private const int GroupsPerRead = 50;

    public static async Task<List<StoredGroup>> ReadAsync(
        ISqlEngine engine, TenantId tenant, CancellationToken cancellationToken)
    {
        var groups = await engine.ReadAsync(
            session => session.ListAsync(
                "SELECT g.id, g.name, g.directory_key, "
                + $"(SELECT s.mailbox FROM share s WHERE s.grantee = {ShareSql.GranteeOfGroup} LIMIT 1) "
                + "FROM user_group g WHERE g.tenant = $1 ORDER BY g.folded",
                static row => new StoredGroup(
                    row.Number(0), row.Text(1), row.IsNull(2) ? null : row.Text(2), !row.IsNull(3)),
                tenant.Value),
            cancellationToken).ConfigureAwait(false);
        List<StoredGroup> all = [.. groups.Where(static group => group.Key is null)];
        foreach (var some in groups.Where(static group => group.Key is not null).Chunk(GroupsPerRead))
        {
            var members = (await engine.ReadAsync(
                session => session.ListAsync(
                    "SELECT user_group, account FROM group_member WHERE user_group = ANY ($1)",
                    static row => (Group: row.Number(0), User: row.Number(1)),
                    Array.ConvertAll(some, static group => group.Id)),
                cancellationToken).ConfigureAwait(false)).ToLookup(static row => row.Group, static row => row.User);
            all.AddRange(some.Select(group => group with { Members = [.. members[group.Id]] }));
        }

        return all;
    }

    /// <summary>The group's aliases are left to their own steps, because another entry may have them now.</summary>
    public static async ValueTask<bool> RemoveAsync(ISqlSession session, StoredGroup group)
    {
        _ = await session.RunAsync("DELETE FROM group_address WHERE user_group = $1", group.Id).ConfigureAwait(false);
        return await session.RunAsync("DELETE FROM user_group WHERE id = $1", group.Id).ConfigureAwait(false) > 0;
    }

    /// <returns>False if a local group has taken the name of a new group meanwhile.</returns>
    public static async ValueTask<bool> SetAsync(ISqlSession session, TenantId tenant, SyncedGroup group)
    {
        var (id, folded) = (group.Stored?.Id ?? GroupSql.NewId(), Folded.Person(group.Name));
        var name = await session.NumberAsync(
            "SELECT id FROM user_group WHERE tenant = $1 AND folded = $2 AND id <> $3", tenant.Value, folded, id)
            .ConfigureAwait(false) is null ? group.Name : group.Stored?.Name;
        if (name is null || await session.RunAsync(
            group.Stored is null
                ? "INSERT INTO user_group (id, tenant, name, folded, directory_key) VALUES ($1, $2, $3, $4, $5)"
                : "UPDATE user_group SET name = $3, folded = $4, directory_key = $5 WHERE id = $1 AND tenant = $2",
            id, tenant.Value, name, Folded.Person(name), group.Key).ConfigureAwait(false) == 0)
        {
            return false;
        }

        if (group.Members is { } members)
        {
            var wanted = await IdsOfAsync(session, members).ConfigureAwait(false);
            var present = await session.NumbersAsync("SELECT account FROM group_member WHERE user_group = $1", id)
                .ConfigureAwait(false);
            await GroupSql.ChangeMembersAsync(session, id, [.. wanted.Except(present)], [.. present.Except(wanted)])
                .ConfigureAwait(false);
        }

        return true;
    }

    /// <summary>Makes new aliases the addresses of their groups, in the commit that adds them.</summary>
    public static async ValueTask LinkAsync(ISqlSession session, TenantId tenant, IEnumerable<SyncStep> aliases)
    {
        var wanted = aliases.Where(static step => step.GroupKey is not null).ToLookup(static step => step.GroupKey!);
        var groups = wanted.Count == 0 ? [] : await session.ListAsync(
            "SELECT id, directory_key FROM user_group WHERE tenant = $1 AND directory_key = ANY ($2)",
            static row => (Id: row.Number(0), Key: row.Text(1)), tenant.Value,
            wanted.Select(static steps => steps.Key).ToArray()).ConfigureAwait(false);
        foreach (var (id, key) in groups)
        {
            foreach (var step in wanted[key])
            {
                _ = await GroupSql.LinkAsync(session, step.Address, id, hasTargets: true).ConfigureAwait(false);
            }
        }
    }

    /// <summary>A new user counts only with the entry's id, because a local user may have taken the address.</summary>
    private static async ValueTask<ImmutableArray<long>> IdsOfAsync(
        ISqlSession session, IReadOnlyList<SyncedMember> members)
    {
        List<long> ids = [.. members.Select(static member => member.Id).OfType<long>()];
        foreach (var added in members.Where(static one => one.Id is null).GroupBy(static one => one.Address.Domain.Id))
        {
            var keys = added.Select(static member => member.Key).ToHashSet();
            var users = await session.ListAsync(
                "SELECT id, directory_key FROM account WHERE domain = $1 AND folded = ANY ($2) "
                + "AND directory_key IS NOT NULL",
                static row => (Id: row.Number(0), Key: row.Text(1)), added.Key.Value,
                added.Select(static member => member.Address.Name).ToArray()).ConfigureAwait(false);
            ids.AddRange(users.Where(user => keys.Contains(user.Key)).Select(static user => user.Id));
        }

        return [.. ids];
    }
}
