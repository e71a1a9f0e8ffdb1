using System.Collections.Immutable;
using MailCluster.Shared.Accounts;
using MailCluster.Shared.Mailboxes;

namespace MailCluster.Storage.Stores.Terms;

/// <summary>A domain or mailbox on which the tenant has set a retention time.</summary>
/// <param name="Enforced">The time that would apply without any exception.</param>
internal sealed record OwnRetention(long Id, string Name, KeptRetention Time, PartyValue Enforced);

/// <summary>
/// The retention times that tenants have set in one part of the directory. Every change that can shorten an inherited
/// time reads them first, and calls <see cref="KeepAsync(ISqlSession)"/> before it commits.
/// </summary>
internal sealed record OwnRetentions(ImmutableArray<OwnRetention> Domains, ImmutableArray<OwnRetention> Mailboxes)
{
    public static readonly OwnRetentions None = new([], []);

    /// <summary>Quota.RetentionDays of the node that has started last.</summary>
    public static readonly StoreValue ConfiguredDays = new(ConfiguredName);

    private const string ConfiguredName = "retention_days";
    private const string Configured = $"(SELECT value FROM store_value WHERE name = '{ConfiguredName}')";

    private static readonly SqlQuery<OwnRetention> OfDomains = SqlQuery.Select(
        "FROM domain d JOIN tenant t ON t.id = d.tenant WHERE d.own_retention_days IS NOT NULL", DeclareDomain);

    /// <summary>Includes removed users, who can be restored. Their tenant and domain are negative.</summary>
    private static readonly SqlQuery<OwnRetention> OfMailboxes = SqlQuery.Select(
        """
        FROM account a JOIN domain d ON d.id = abs(a.domain) JOIN tenant t ON t.id = abs(a.tenant)
        WHERE a.own_retention_days IS NOT NULL
        """,
        DeclareMailbox);

    public IEnumerable<OwnRetention> All => Domains.Concat(Mailboxes);

    /// <summary>The domains and mailboxes that keep mail for longer than the host's values allow, by name.</summary>
    public IEnumerable<OwnRetention> Longer => All
        .Where(static row => row.Time.InForce.Allowance > row.Enforced.Allowance)
        .OrderBy(static row => row.Name, StringComparer.Ordinal);

    public static ValueTask<OwnRetentions> OfHostAsync(ISqlSession session) => ReadAsync(session, "1 = 1", "1 = 1");

    public static ValueTask<OwnRetentions> OfTenantAsync(ISqlSession session, long tenant) =>
        ReadAsync(session, "d.tenant = $1", "a.tenant IN ($1, -$1)", tenant);

    public static ValueTask<OwnRetentions> OfDomainAsync(ISqlSession session, long domain) =>
        ReadAsync(session, "d.id = $1", "a.domain IN ($1, -$1)", domain);

    public static async ValueTask<OwnRetentions> OfMailboxesAsync(ISqlSession session, long[] ids) =>
        new([], await ListAsync(session, LimitLevel.Mailbox, ids).ConfigureAwait(false));

    /// <summary>Separates an exception from the host's own value.</summary>
    /// <param name="keptDays">It is void if another writer has changed the host's column since.</param>
    public static KeptRetention Split(PartyLimit stored, LimitLevel level, long? keptDays, long? hostDays) =>
        keptDays is not null && keptDays == stored.At(Party.Host, level)
            ? new(stored.With(Party.Host, level, hostDays), level, keptDays)
            : new(stored, level);

    /// <summary>Adds the exceptions by which these times stay in force after a change.</summary>
    public async ValueTask KeepAsync(ISqlSession session)
    {
        // Mailboxes inherit the exception of their domain.
        await KeepAsync(session, LimitLevel.Domain, Domains).ConfigureAwait(false);
        await KeepAsync(session, LimitLevel.Mailbox, Mailboxes).ConfigureAwait(false);
    }

    /// <summary>Puts these times in force after their domain was removed, when no change could keep them.</summary>
    public ValueTask RestoreAsync(ISqlSession session)
    {
        return new OwnRetentions([.. Domains.Select(Uncapped)], [.. Mailboxes.Select(Uncapped)]).KeepAsync(session);

        static OwnRetention Uncapped(OwnRetention row) =>
            row with { Time = row.Time with { AsSet = row.Time.AsSet with { Domain = MailboxLimits.None } } };
    }

    /// <summary>Removes the exceptions, so that the host's values apply.</summary>
    public async ValueTask EnforceAsync(ISqlSession session)
    {
        foreach (var rows in All.Where(static row => row.Time.Days is not null).GroupBy(static row => row.Time.Level))
        {
            var enforced = rows.Select(static row => row with { Time = row.Time with { Days = null } });
            await WriteAsync(session, rows.Key, enforced).ConfigureAwait(false);
        }
    }

    private static async ValueTask KeepAsync(ISqlSession session, LimitLevel level, ImmutableArray<OwnRetention> rows)
    {
        if (rows.IsEmpty)
        {
            return;
        }

        var before = rows.ToDictionary(static row => row.Id, static row => row.Time);
        List<OwnRetention> changed = [];
        foreach (var row in await ListAsync(session, level, [.. before.Keys]).ConfigureAwait(false))
        {
            var kept = before[row.Id].ChangeTo(row.Time.AsSet);
            if (kept != row.Time)
            {
                changed.Add(row with { Time = kept });
            }
        }

        await WriteAsync(session, level, changed).ConfigureAwait(false);
    }

    private static async ValueTask WriteAsync(ISqlSession session, LimitLevel level, IEnumerable<OwnRetention> rows)
    {
        var table = level == LimitLevel.Domain ? "domain" : "account";
        _ = await session.RunEachAsync(
            $"UPDATE {table} SET retention_days = $2, kept_days = $3, host_days = $4 WHERE id = $1",
            rows.Select(ValuesOf)).ConfigureAwait(false);

        object?[] ValuesOf(OwnRetention row) =>
            [row.Id, row.Time.Stored.At(Party.Host, level), row.Time.Days, row.Time.AsSet.At(Party.Host, level)];
    }

    private static async ValueTask<OwnRetentions> ReadAsync(
        ISqlSession session, string ofDomain, string ofMailbox, params object[] values) => new(
        await session.ListAsync(OfDomains.Append($"AND {ofDomain}"), values).ConfigureAwait(false),
        await session.ListAsync(OfMailboxes.Append($"AND {ofMailbox}"), values).ConfigureAwait(false));

    private static ValueTask<ImmutableArray<OwnRetention>> ListAsync(
        ISqlSession session, LimitLevel level, long[] ids) => level == LimitLevel.Domain
        ? session.ListAsync(OfDomains.Append("AND d.id = ANY ($1)"), ids)
        : session.ListAsync(OfMailboxes.Append("AND a.id = ANY ($1)"), ids);

    private static Func<ISqlRow, OwnRetention> DeclareDomain(SqlFields fields)
    {
        var id = fields.Number("d.id");
        var name = fields.Text("d.name");
        var configured = fields.NumberOrNull(Configured);
        var ofTenant = fields.NumberOrNull("t.retention_days");
        var level = DeclareLevel(fields, LimitLevel.Domain);
        return row =>
        {
            var time = level(row, new PartyLimit(configured(row), ofTenant(row), null, null) { IsRetention = true });
            return new(id(row), name(row), time, time.AsSet.InForce);
        };
    }

    private static Func<ISqlRow, OwnRetention> DeclareMailbox(SqlFields fields)
    {
        var id = fields.Number("a.id");
        var address = fields.Text("a.local_part || '@' || d.name");
        var ofDomain = DeclareDomain(fields);
        var level = DeclareLevel(fields, LimitLevel.Mailbox);
        return row =>
        {
            var domain = ofDomain(row).Time;
            var time = level(row, domain.Stored);
            var enforced = time.AsSet with { Domain = domain.AsSet.Domain };
            return new(id(row), address(row), time, enforced.InForce);
        };
    }

    private static Func<ISqlRow, PartyLimit, KeptRetention> DeclareLevel(SqlFields fields, LimitLevel level)
    {
        var table = level == LimitLevel.Domain ? "d" : "a";
        var byTenant = fields.NumberOrNull($"{table}.own_retention_days");
        var byHost = fields.NumberOrNull($"{table}.retention_days");
        var keptDays = fields.NumberOrNull($"{table}.kept_days");
        var hostDays = fields.NumberOrNull($"{table}.host_days");
        return (row, inherited) =>
        {
            var stored = inherited.With(Party.Tenant, level, byTenant(row)).With(Party.Host, level, byHost(row));
            return Split(stored, level, keptDays(row), hostDays(row));
        };
    }
}
