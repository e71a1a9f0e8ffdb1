using System.Collections.Immutable;
using MailCluster.Actors.Collections;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Sharing;
using MailCluster.Storage.Backups;
using MailCluster.Storage.Offline;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Upgrades;

/// <summary>
/// Finds the accounts that a change of behaviour concerns, in a store that is not migrated yet. A store from before a
/// feature has none.
/// </summary>
/// <param name="selectElsewhere">Returns those of the domains whose MX leads to another host.</param>
internal sealed class AffectedAccounts(
    StoreInspection store, BackupSchema schema, Func<ImmutableArray<string>, Task<List<string>>> selectElsewhere,
    CancellationToken cancellationToken)
{
    private const int PageRows = 1000;

    /// <summary>Few enough for the largest events to fit into memory.</summary>
    private const int PageEvents = 100;

    /// <summary>The switches that are off for the account "o" of the tenant "t", as 0.7.0 stores them.</summary>
    private const string SwitchesOff =
        "(CASE WHEN o.contained <> 0 THEN -1 ELSE o.switches_off | (t.switches_off & (~o.switches_on)) END)";

    private bool HasShares => schema.Has("share.mailbox") && schema.Has("account.is_shared");

    /// <summary>The owners whose switches now close a share.</summary>
    public async Task<IEnumerable<string>> ListClosedSharesAsync()
    {
        const UserSwitches OfMembers = UserSwitches.Imap | UserSwitches.Dav;
        var owners = await ListOwnersAsync($"""
            ({SwitchesOff} & CASE s.kind WHEN {ShareKind.Mailbox:D} THEN {OfMembers:D}
                WHEN {ShareKind.Folder:D} THEN {UserSwitches.Imap:D} ELSE {UserSwitches.Dav:D} END) <> 0
            """).ConfigureAwait(false);
        return owners.Select(static owner => owner.Address);
    }

    /// <summary>The mailboxes whose switches now keep others from sending in their name.</summary>
    public async Task<IEnumerable<string>> ListClosedSendersAsync()
    {
        if (!HasShares)
        {
            return [];
        }

        var lacksSmtp = $"o.is_shared <> 0 AND ({SwitchesOff} & {UserSwitches.Smtp:D}) <> 0";
        var shared = await ListOwnersAsync($"{IsMember(AccessRights.SendAs)} AND {lacksSmtp}").ConfigureAwait(false);

        // A grant names the mailbox, its domain, or an alias for it.
        var granted = await ListAsync($"""
            ({lacksSmtp} OR ({SwitchesOff} & {UserSwitches.Sending:D}) <> 0) AND EXISTS (
                SELECT 1 FROM send_as s CROSS JOIN account g
                WHERE g.id = s.account AND g.tenant = o.tenant AND g.id <> o.id AND (
                    lower(s.address) IN (o.folded || '@' || d.folded, '*@' || d.folded) OR lower(s.address) IN (
                        SELECT l.folded || '@' || e.folded FROM domain e JOIN alias_target l ON l.domain = e.id
                        WHERE e.tenant = o.tenant AND lower(l.target) = o.folded || '@' || d.folded)))
            """).ConfigureAwait(false);
        return shared.Union(granted).Select(static owner => owner.Address);
    }

    /// <summary>The tenants' administrators whose own mailbox is suspended or contained.</summary>
    public async Task<IEnumerable<string>> ListLockedAdministratorsAsync()
    {
        if (!schema.Has("administrator.folded"))
        {
            return [];
        }

        var isSameSubject = schema.Has("account.provider_subject") ? "a.provider_subject = o.provider_subject" : "NULL";
        var sql = $"""
            SELECT DISTINCT a.name
            FROM account o JOIN domain d ON d.id = o.domain JOIN administrator a ON a.tenant = o.tenant
            WHERE (o.suspended OR {ColumnOrZero("contained")} <> 0) AND {ColumnOrZero("is_shared")} = 0
                AND o.folded <> 'postmaster' AND coalesce({isSameSubject}, a.folded = o.folded || '@' || d.folded)
            """;
        return await ReadAsync(sql, static row => row.Text(0)).ConfigureAwait(false);
    }

    /// <summary>The shared mailboxes that have a private event, and a member who may write.</summary>
    /// <param name="areConverted">Whether the audit log must show that they were a person's, or must not.</param>
    /// <param name="isPrivate">Judges the data of one event.</param>
    public async Task<IEnumerable<string>> ListWithPrivateEventsAsync(bool areConverted, Func<byte[], bool> isPrivate)
    {
        var origin = areConverted ? EarlierConversions.IsAudited : $"NOT {EarlierConversions.IsAudited}";
        var owners = await ListOwnersAsync($"{IsMember(AccessRights.Member)} AND {origin}").ConfigureAwait(false);
        List<string> found = [];
        foreach (var owner in owners)
        {
            if (await HasEventAsync(owner.Id, isPrivate).ConfigureAwait(false))
            {
                found.Add(owner.Address);
            }
        }

        return found;
    }

    /// <summary>The domains without a routing whose MX is elsewhere.</summary>
    /// <param name="areLocked">Whether their tenant must be locked or terminated, or must not.</param>
    public async Task<IEnumerable<string>> ListDomainsElsewhereAsync(bool areLocked)
    {
        var tenantLock = schema.Has("termination.tenant") ? HostLockSql.OfTenant : "0";
        var routing = schema.Has("domain.routing") ? "d.routing" : "0";
        var sql = $"""
            SELECT d.folded FROM domain d JOIN tenant t ON t.id = d.tenant
            WHERE d.folded > $1 AND {routing} = 0 AND {tenantLock} {(areLocked ? "<>" : "=")} 0
            ORDER BY d.folded LIMIT $2
            """;
        List<string> found = [];
        ImmutableArray<string> page = [];
        do
        {
            page = await ReadAsync(sql, static row => row.Text(0), page.LastOrDefault() ?? "", PageRows)
                .ConfigureAwait(false);
            found.AddRange(await selectElsewhere(page).ConfigureAwait(false));
        }
        while (page.Length == PageRows);

        return found;
    }

    /// <summary>The locked tenants and users.</summary>
    public async Task<IEnumerable<string>> ListLockedAsync()
    {
        if (!schema.Has("tenant_lock.tenant"))
        {
            return [];
        }

        var tenants = await ReadAsync(
            "SELECT t.name FROM tenant_lock l JOIN tenant t ON t.id = l.tenant WHERE l.lifted IS NULL",
            static row => row.Text(0)).ConfigureAwait(false);
        var users = await ListAsync($"EXISTS ({HostLockSql.UserIs}o.id)").ConfigureAwait(false);
        return tenants.Concat(users.Select(static user => user.Address));
    }

    private static string IsMember(AccessRights rights) =>
        $"o.is_shared <> 0 AND s.kind = {ShareKind.Mailbox:D} AND (s.rights & {rights:D}) = {rights:D}";

    private string ColumnOrZero(string column) => schema.Has($"account.{column}") ? $"o.{column}" : "0";

    private async Task<bool> HasEventAsync(long mailbox, Func<byte[], bool> matches)
    {
        const string Sql = """
            SELECT i.collection, i.name, i.data
            FROM collection_item i JOIN collection c ON c.mailbox = i.mailbox AND c.id = i.collection
            WHERE i.mailbox = $1 AND (i.collection, i.name) > ($2, $3) AND c.kind = $4
            ORDER BY i.collection, i.name LIMIT $5
            """;
        var last = new Item(long.MinValue, "", []);
        while (true)
        {
            var page = await ReadAsync(
                Sql, static row => new Item(row.Number(0), row.Text(1), row.Octets(2)), mailbox, last.Collection,
                last.Name, (long)CollectionKind.Calendar, PageEvents).ConfigureAwait(false);
            var isFound = page.Any(item => matches(item.Data));
            if (isFound || page.Length < PageEvents)
            {
                return isFound;
            }

            last = page[^1];
        }
    }

    /// <summary>Lists the accounts "o" that have given a share "s" for which the condition holds.</summary>
    private Task<List<Account>> ListOwnersAsync(string condition) => HasShares
        ? ListAsync($"EXISTS (SELECT 1 FROM share s WHERE s.mailbox = o.id AND {condition})")
        : Task.FromResult<List<Account>>([]);

    private async Task<List<Account>> ListAsync(string condition)
    {
        var sql = $"""
            SELECT o.id, o.local_part || '@' || d.name
            FROM account o JOIN domain d ON d.id = o.domain JOIN tenant t ON t.id = o.tenant
            WHERE o.id > $1 AND {condition} ORDER BY o.id LIMIT $2
            """;
        List<Account> found = [];
        ImmutableArray<Account> page;
        do
        {
            var after = found.LastOrDefault()?.Id ?? 0;
            page = await ReadAsync(sql, static row => new Account(row.Number(0), row.Text(1)), after, PageRows)
                .ConfigureAwait(false);
            found.AddRange(page);
        }
        while (page.Length == PageRows);
        return found;
    }

    private ValueTask<ImmutableArray<T>> ReadAsync<T>(string sql, Func<ISqlRow, T> read, params object[] values) =>
        store.ReadAsync(session => session.ListAsync(sql, read, values), cancellationToken);

    private sealed record Account(long Id, string Address);

    private sealed record Item(long Collection, string Name, byte[] Data);
}
