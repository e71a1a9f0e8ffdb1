using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Stores.Accounts;
using MailCluster.Storage.Stores.Accounts.Ldap;
using MailCluster.Storage.Stores.Accounts.References;
using MailCluster.Storage.Stores.Accounts.Renames;

namespace MailCluster.Storage.Stores.Sharing;

/// <summary>Stores the groups of tenants. A trigger deletes a group's members, grants and addresses with it.</summary>
internal sealed class GroupStore(ISqlEngine engine, RuleRewriter? rules = null)
{
    public const int PerTenantMax = 10_000;

    public const int MembersMax = 10_000;

    /// <summary>The most members of a local group that has an address. An alias has no more targets.</summary>
    public const int RecipientsMax = 1000;

    public const string Groups =
        "SELECT x.id, x.tenant, x.name, x.writers, x.directory_key, "
        + $"(SELECT count(*) FROM {GroupSql.Members} WHERE m.user_group = x.id), coalesce(x.permanent_id, x.id) "
        + "FROM user_group x WHERE x.tenant = $1 ";

    /// <summary>Returns a page of a tenant's groups in the order of their names.</summary>
    /// <param name="after">The last name of the previous page, or null.</param>
    public ValueTask<ImmutableArray<GroupRecord>> ListAsync(
        TenantId tenant, string? after, int limit, CancellationToken cancellationToken) => engine.ReadAsync(
        session => ListAsync(
            session, "AND x.folded > $2 ORDER BY x.folded LIMIT $3", tenant.Value, Folded.Person(after ?? ""), limit),
        cancellationToken);

    /// <param name="name">The name in any letter case.</param>
    public async ValueTask<GroupRecord?> FindAsync(TenantId tenant, string name, CancellationToken cancellationToken) =>
        (await engine.ReadAsync(
            session => ListAsync(session, "AND x.folded = $2", tenant.Value, Folded.Person(name)), cancellationToken)
            .ConfigureAwait(false)).FirstOrDefault();

    public async ValueTask<GroupRecord?> FindAsync(TenantId tenant, long id, CancellationToken cancellationToken) =>
        (await engine.ReadAsync(session => ListAsync(session, "AND x.id = $2", tenant.Value, id), cancellationToken)
            .ConfigureAwait(false)).FirstOrDefault();

    /// <summary>Lists the members by address, without removed users.</summary>
    public ValueTask<ImmutableArray<GroupMember>> ListMembersAsync(long group, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => GroupSql.ListMembersAsync(session, group), cancellationToken);

    /// <summary>Adds a group with the name, address and members of the edit.</summary>
    public Task<GroupOutcome> AddAsync(TenantId tenant, GroupEdit edit, CancellationToken cancellationToken) =>
        ChangeAsync(tenant, GroupSql.NewId(), edit, isNew: true, cancellationToken);

    public Task<GroupOutcome> ChangeAsync(GroupRecord group, GroupEdit edit, CancellationToken cancellationToken) =>
        ChangeAsync(group.Tenant, group.Id, edit, isNew: false, cancellationToken);

    public async Task<GroupOutcome> RemoveAsync(GroupRecord group, CancellationToken cancellationToken) =>
        (await engine.ChangeAsync<(GroupOutcome Outcome, ChangeNotice Notice)>(
            DirectoryScope.Of(group.Tenant),
            async session =>
            {
                // A running read may find an address but not its group. That result depends only on the address.
                foreach (var address in await AddressesAsync(session, group.Id).ConfigureAwait(false))
                {
                    DirectorySession.Announce(session, ChangeNotice.OfAddress(address.ToString()));
                }

                if (await session.RunAsync("DELETE FROM user_group WHERE id = $1", group.Id).ConfigureAwait(false) == 0)
                {
                    return (GroupOutcome.NotFound, default);
                }

                return (GroupOutcome.Done, await NoticeAsync(session, group.Tenant, null).ConfigureAwait(false));
            },
            static result => result.Notice, cancellationToken).ConfigureAwait(false)).Outcome;

    /// <summary>Returns what the change of a group would return.</summary>
    public ValueTask<GroupOutcome> CheckAsync(GroupRecord group, GroupEdit edit, CancellationToken cancellationToken) =>
        engine.ReadAsync(
            async session => await CheckAsync(
                session, group.Tenant, group.Id, edit, await AddressesAsync(session, group.Id).ConfigureAwait(false))
                .ConfigureAwait(false),
            cancellationToken);

    private static async ValueTask<ImmutableArray<HostedAddress>> AddressesAsync(ISqlSession session, long group) =>
    [
        .. (await GroupSql.ListAddressesAsync(session, [group]).ConfigureAwait(false))
            .Select(static row => row.Address),
    ];

    private static async ValueTask<ImmutableArray<GroupRecord>> ListAsync(
        ISqlSession session, string condition, params object?[] values)
    {
        var groups = await session.ListAsync(
            Groups + condition,
            static row => new GroupRecord(
                row.Number(0), new(row.Number(1)), row.Text(2), (GroupWriters)row.Number(3), !row.IsNull(4),
                (int)row.Number(5)) { PermanentId = row.Number(6) },
            values).ConfigureAwait(false);
        var addresses = (await GroupSql.ListAddressesAsync(session, [.. groups.Select(static one => one.Id)])
            .ConfigureAwait(false)).ToLookup(static row => row.Group, static row => row.Address.ToString());
        return [.. groups.Select(group => group with { Addresses = [.. addresses[group.Id]] })];
    }

    /// <param name="added">A new address may be cached as unknown, so it is named too.</param>
    private static async ValueTask<ChangeNotice> NoticeAsync(ISqlSession session, TenantId tenant, HostedAddress? added)
    {
        if (added is not null)
        {
            return ChangeNotice.OfGroups(tenant, added.Domain.Name).And(ChangeNotice.OfAddress(added.ToString()));
        }

        var domains = await session.ListDomainsAsync(tenant, "", 1).ConfigureAwait(false);
        return domains is [var first] ? ChangeNotice.OfGroups(tenant, first.Name) : default;
    }

    /// <summary>Removed users count as members, because they can be restored.</summary>
    private static async ValueTask<GroupOutcome> CheckAsync(
        ISqlSession session, TenantId tenant, long id, GroupEdit edit, ImmutableArray<HostedAddress> addresses)
    {
        if (edit.Name is { } name && await session.NumberAsync(
            "SELECT id FROM user_group WHERE tenant = $1 AND folded = $2 AND id <> $3", tenant.Value,
            Folded.Person(name), id).ConfigureAwait(false) is not null)
        {
            return GroupOutcome.NameTaken;
        }

        if (edit.Address is { } address && !addresses.Contains(address))
        {
            if (!await RenameStore.IsCurrentAsync(session, address.Domain).ConfigureAwait(false))
            {
                return GroupOutcome.NotFound;
            }

            if (await session.IsNameInUseAsync(address.Domain.Id, address.LocalPart).ConfigureAwait(false))
            {
                return GroupOutcome.AddressTaken;
            }
        }

        if (edit is { Added.Count: 0, Address: null })
        {
            return GroupOutcome.Done;
        }

        var members = (await session.NumbersAsync("SELECT account FROM group_member WHERE user_group = $1", id)
            .ConfigureAwait(false)).Except(LeaversOf(edit)).Union(IdsOf(edit.Added)).Count();
        var hasAddress = edit.Address is not null || (!edit.RemovesAddresses && !addresses.IsEmpty);
        return members > (hasAddress ? RecipientsMax : MembersMax) ? GroupOutcome.TooManyMembers : GroupOutcome.Done;
    }

    private static long[] LeaversOf(GroupEdit edit) => [.. IdsOf(edit.Removed), .. edit.RemovedUsers];

    private static long[] IdsOf(IEnumerable<GroupMember> users) =>
        [.. users.Select(static user => user.Id.Value)];

    private static async ValueTask<GroupOutcome> CheckExistenceAsync(
        ISqlSession session, TenantId tenant, long id, bool isNew) =>
        await session.NumberAsync(
            $"SELECT id FROM {(isNew ? "tenant" : "user_group")} WHERE id = $1", isNew ? tenant.Value : id)
            .ConfigureAwait(false) is null ? GroupOutcome.NotFound
        : isNew && await session.NumberAsync("SELECT count(*) FROM user_group WHERE tenant = $1", tenant.Value)
            .ConfigureAwait(false) >= PerTenantMax ? GroupOutcome.TooManyGroups
        : GroupOutcome.Done;

    private async ValueTask WriteAsync(
        ISqlSession session, long id, GroupEdit edit, ImmutableArray<HostedAddress> addresses)
    {
        if (edit.Name is { } name)
        {
            _ = await session.RunAsync(
                "UPDATE user_group SET name = $2, folded = $3 WHERE id = $1 AND name <> $2", id, name,
                Folded.Person(name)).ConfigureAwait(false);
        }

        if (edit.ExternalId is { } externalId)
        {
            _ = await session.RunAsync(
                "UPDATE user_group SET external_id = nullif($2, '') WHERE id = $1", id, externalId)
                .ConfigureAwait(false);
        }

        if (edit.Writers is { } writers)
        {
            _ = await session.RunAsync(
                "UPDATE user_group SET writers = $2 WHERE id = $1 AND writers <> $2", id, (long)writers)
                .ConfigureAwait(false);
        }

        foreach (var change in AddressChange.OfGroup(addresses.Where(edit.Drops), edit.Address)
            .Where(static change => change.IsRename))
        {
            await ReferenceStore.FollowAsync(session, change, rules).ConfigureAwait(false);
        }

        foreach (var old in addresses.Where(edit.Drops))
        {
            DirectorySession.Announce(session, ChangeNotice.OfAddress($"{old}", Topics.Directory | Topics.Limits));
            _ = await session.DeleteAliasAsync(old.Domain.Id, old.Name).ConfigureAwait(false);
        }

        if (edit.Address is { } address && !addresses.Contains(address))
        {
            await session.InsertAliasesAsync(address.Domain.Id, [(address.LocalPart, [])]).ConfigureAwait(false);
            _ = await GroupSql.LinkAsync(session, address, id, hasTargets: false).ConfigureAwait(false);
        }

        await GroupSql.ChangeMembersAsync(session, id, IdsOf(edit.Added), LeaversOf(edit)).ConfigureAwait(false);
    }

    private async Task<GroupOutcome> ChangeAsync(
        TenantId tenant, long id, GroupEdit edit, bool isNew, CancellationToken cancellationToken) =>
        (await engine.ChangeAsync<(GroupOutcome Outcome, ChangeNotice Notice)>(
            DirectoryScope.Of(tenant),
            async session =>
            {
                var addresses = await AddressesAsync(session, id).ConfigureAwait(false);
                var outcome = await CheckExistenceAsync(session, tenant, id, isNew).ConfigureAwait(false);
                outcome = outcome != GroupOutcome.Done ? outcome
                    : await CheckAsync(session, tenant, id, edit, addresses).ConfigureAwait(false);
                if (outcome != GroupOutcome.Done)
                {
                    return (outcome, default);
                }

                if (isNew)
                {
                    _ = await session.RunAsync(
                        "INSERT INTO user_group (id, tenant, name, folded) VALUES ($1, $2, $3, $4)", id, tenant.Value,
                        edit.Name, Folded.Person(edit.Name)).ConfigureAwait(false);
                }

                await WriteAsync(session, id, edit, addresses).ConfigureAwait(false);
                return (outcome, await NoticeAsync(session, tenant, edit.Address).ConfigureAwait(false));
            },
            static result => result.Notice, cancellationToken).ConfigureAwait(false)).Outcome;
}
