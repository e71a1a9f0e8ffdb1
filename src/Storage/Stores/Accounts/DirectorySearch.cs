using System.Collections.Immutable;
using MailCluster.Shared;
using MailCluster.Shared.Accounts;
using MailCluster.Storage.Stores.Sharing;
using MailCluster.Storage.Stores.Terms;

namespace MailCluster.Storage.Stores.Accounts;

/// <summary>Selects one page of a search. A null value matches everything.</summary>
/// <param name="Text">A part of the name or the address, in any letter case.</param>
/// <param name="After">The last name or address of the previous page.</param>
internal sealed record SearchFilter(string? Text, TenantId? Tenant, DomainId? Domain, string? After, int Limit)
{
    /// <summary>Leaves out hidden users. Every search on behalf of a mailbox user sets it.</summary>
    public bool OnlyVisible { get; init; }
}

internal sealed record FoundUser(AccountId Id, string Address, string Tenant, bool IsSuspended, long Octets)
{
    public string? Name { get; init; }

    public bool IsShared { get; init; }

    public DateTimeOffset? LastLogin { get; init; }

    public DateTimeOffset? InvitationExpires { get; init; }

    public bool HasSecondFactor { get; init; }

    public bool HasPassword { get; init; }

    public bool IsContained { get; init; }

    public bool IsLocked { get; init; }
}

internal sealed record FoundAlias(string Address, ImmutableArray<string> Targets);

internal sealed record FoundDomain(string Name, string Tenant, long Users, long Octets);

internal sealed record FoundTenant(
    string Name, bool IsSuspended, long Domains, long Users, long? UsersMax, long Octets, long? OctetsMax,
    HostLock Lock);

/// <param name="Received">The messages that were delivered in the month.</param>
internal sealed record DirectoryTotals(
    long Tenants, long Domains, long Users, long Messages, long Octets, long Received);

/// <summary>
/// Searches users, aliases, domains and tenants across domains. Each query first selects its page by name, and only
/// then reads the usage of those rows.
/// </summary>
internal sealed class DirectorySearch(ISqlEngine engine)
{
    /// <summary>Sorting, filtering and matching full names read every user, so their scope is limited.</summary>
    public const int SortedUsersMax = 50_000;

    /// <summary>Returns whether the filter's domain, tenant or host has few enough users. It reads counters.</summary>
    public async ValueTask<bool> CanSortAsync(SearchFilter filter, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => (filter.Domain?.Value ?? -filter.Tenant?.Value) is { } scope
                ? session.NumberAsync($"SELECT {Total("users", "= $1")}", scope)
                : session.NumberAsync("SELECT CAST(coalesce(sum(users), 0) AS bigint) FROM host_usage WHERE month = 0"),
            cancellationToken).ConfigureAwait(false) <= SortedUsersMax;

    /// <summary>Lists users by domain and then by local part.</summary>
    public ValueTask<ImmutableArray<FoundUser>> FindUsersAsync(
        SearchFilter filter, CancellationToken cancellationToken) => FindUsersAsync(filter, new(), cancellationToken);

    /// <param name="selection">Check <see cref="CanSortAsync"/> before passing anything but the default.</param>
    public async ValueTask<ImmutableArray<FoundUser>> FindUsersAsync(
        SearchFilter filter, UserSelection selection, CancellationToken cancellationToken)
    {
        var query = new Query();
        if (selection.State is { } state)
        {
            query.Where(UserSelection.States[state]);
        }

        if (filter.OnlyVisible)
        {
            query.Where(Visibility.OfUser("x"));
        }

        var withNames = filter.Text is not null && await CanSortAsync(filter, cancellationToken).ConfigureAwait(false);
        var direction = selection.IsDescending ? " DESC" : "";
        var page = selection.HasDefaultOrder ? Addresses(query, "account", filter, withNames)
            : $"SELECT {UserSelection.Sorts[selection.Sort]} AS sort_key, "
                + $"{Matches(query, "account", filter with { After = null }, withNames)} "
                + $"ORDER BY sort_key{direction}, d.folded{direction}, x.folded{direction} "
                + $"LIMIT {query.Add((long)filter.Limit)} OFFSET {query.Add(selection.Offset)}";
        var sortKey = selection.HasDefaultOrder ? "" : $"p.sort_key{direction}, ";
        var users = SqlQuery.Select(
            $"""
            FROM ({page}) p
            JOIN account x ON x.domain = p.domain AND x.folded = p.folded JOIN tenant t ON t.id = x.tenant
            ORDER BY {sortKey}p.domain_folded{direction}, p.folded{direction}
            """,
            DeclareUser);
        return await ListAsync(users.Sql, query, users.Read, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Leaves out the aliases that forward a user's mail.</summary>
    public async ValueTask<ImmutableArray<FoundAlias>> FindAliasesAsync(
        SearchFilter filter, CancellationToken cancellationToken)
    {
        var query = new Query();

        // For NOT EXISTS, PostgreSQL expects so few rows that it reads and sorts all aliases. It expects a third to
        // pass this form, and stops when the page is full.
        query.Where("(SELECT count(*) FROM account a WHERE a.domain = x.domain AND a.folded = x.folded) < 1");
        var sql = $"SELECT l.local_part, p.name, g.target FROM ({Addresses(query, "alias", filter)}) p "
            + "JOIN alias l ON l.domain = p.domain AND l.folded = p.folded "
            + "JOIN alias_target g ON g.domain = p.domain AND g.folded = p.folded "
            + "ORDER BY p.domain_folded, p.folded, g.position";
        var rows = await ListAsync(
            sql, query, static row => (Address: $"{row.Text(0)}@{row.Text(1)}", Target: row.Text(2)), cancellationToken)
            .ConfigureAwait(false);
        return
        [
            .. rows.GroupBy(static row => row.Address, static row => row.Target)
                .Select(static alias => new FoundAlias(alias.Key, [.. alias])),
        ];
    }

    /// <summary>Returns the first names of a tenant's groups that contain the text.</summary>
    public ValueTask<ImmutableArray<string>> FindGroupsAsync(
        TenantId tenant, string? text, int limit, CancellationToken cancellationToken)
    {
        var query = new Query();
        var page = Names(query, "user_group", "tenant", new(text, tenant, null, null, limit), "");
        return ListAsync(
            $"SELECT p.name FROM ({page}) p ORDER BY p.folded", query, static row => row.Text(0), cancellationToken);
    }

    public ValueTask<ImmutableArray<FoundDomain>> FindDomainsAsync(
        SearchFilter filter, CancellationToken cancellationToken)
    {
        var query = new Query();
        var page = Names(query, "domain", "tenant", filter, Folded.Domain(filter.After ?? ""));
        return ListAsync(
            $"SELECT p.name, t.name, {Total("users", "= p.id")}, {Total("octets", "= p.id")} FROM ({page}) p "
            + "JOIN tenant t ON t.id = p.tenant ORDER BY p.folded",
            query, static row => new FoundDomain(row.Text(0), row.Text(1), row.Number(2), row.Number(3)),
            cancellationToken);
    }

    public ValueTask<ImmutableArray<FoundTenant>> FindTenantsAsync(
        SearchFilter filter, CancellationToken cancellationToken)
    {
        var query = new Query();
        var page = Names(query, "tenant", "id", filter, Folded.Tenant(filter.After ?? ""));
        return ListAsync(
            $"SELECT t.name, CAST(t.is_suspended AS bigint), {PlanSql.Domains}, {PlanSql.Users}, {PlanSql.UsersMax}, "
            + $"{PlanSql.Octets}, {PlanSql.TotalOctets}, {HostLockSql.OfTenant} FROM ({page}) t ORDER BY t.folded",
            query,
            static row => new FoundTenant(
                row.Text(0), row.Number(1) != 0, row.Number(2), row.Number(3), row.NumberOrNull(4), row.Number(5),
                row.NumberOrNull(6), (HostLock)row.Number(7)),
            cancellationToken);
    }

    /// <param name="tenant">Null for the whole host.</param>
    /// <param name="month">A month such as 202612.</param>
    public async ValueTask<DirectoryTotals> SumAsync(TenantId? tenant, int month, CancellationToken cancellationToken)
    {
        var query = new Query();
        var (traffic, id) = (query.Add((long)month), tenant is { } one ? query.Add(one.Value) : null);
        var sql = (id is null ? "SELECT tenants, domains"
                : $"SELECT count(*), (SELECT count(*) FROM domain WHERE tenant = {id})")
            + $", {Sum("users")}, {Sum("messages")}, {Sum("octets")}, {Sum("received", traffic)} "
            + (id is null ? "FROM host_size" : $"FROM tenant WHERE id = {id}");
        var rows = await ListAsync(
            sql, query,
            static row => new DirectoryTotals(
                row.Number(0), row.Number(1), row.Number(2), row.Number(3), row.Number(4), row.Number(5)),
            cancellationToken).ConfigureAwait(false);
        return rows[0];

        string Sum(string column, string of = "0") => id is not null ? Total(column, $"= 0 - {id}", of)
            : $"(SELECT CAST(coalesce(sum({column}), 0) AS bigint) FROM host_usage WHERE month = {of})";
    }

    private static Func<ISqlRow, FoundUser> DeclareUser(SqlFields fields)
    {
        var id = fields.Number("x.id");
        var localPart = fields.Text("x.local_part");
        var domain = fields.Text("p.name");
        var tenant = fields.Text("t.name");
        var isSuspended = fields.Flag($"CAST({UserSelection.IsSuspended} AS integer)");
        var octets = fields.Number(UserSelection.Octets);
        var displayName = fields.TextOrNull("x.display_name");
        var lastLogin = fields.TimeOrNull(UserSelection.LastLogin);
        var invitationExpires = fields.TimeOrNull(UserSelection.InvitationExpiry);
        var hasSecondFactor = fields.Flag("x.has_second_factor");
        var hasNoPassword = fields.Flag($"CAST({UserSelection.HasNoPassword} AS integer)");
        var isContained = fields.Flag("x.contained");
        var isShared = fields.Flag("x.is_shared");
        var isLocked = fields.Flag($"coalesce(({HostLockSql.UserIs}x.id), {HostLockSql.OfTenant})");
        return row => new(new(id(row)), $"{localPart(row)}@{domain(row)}", tenant(row), isSuspended(row), octets(row))
        {
            Name = displayName(row) is { } name ? PersonName.Clean(name) : null,
            LastLogin = lastLogin(row),
            InvitationExpires = invitationExpires(row),
            HasSecondFactor = hasSecondFactor(row),
            HasPassword = !hasNoPassword(row),
            IsContained = isContained(row),
            IsShared = isShared(row),
            IsLocked = isLocked(row),
        };
    }

    /// <summary>Sums a column of the running totals, whose scope is a domain's id or a tenant's negative id.</summary>
    private static string Total(string column, string scope, string month = "0") =>
        $"(SELECT CAST(coalesce(sum(u.{column}), 0) AS bigint) FROM usage_total u "
        + $"WHERE u.month = {month} AND u.scope {scope})";

    /// <summary>Selects a page of the table "domain", "tenant" or "user_group".</summary>
    private static string Names(Query query, string table, string tenantColumn, SearchFilter filter, string after)
    {
        query.Where($"x.folded > {query.Add(after)}");
        if (filter.Tenant is { } tenant)
        {
            query.Where($"x.{tenantColumn} = {query.Add(tenant.Value)}");
        }

        if (filter.Text is { } text)
        {
            query.Where(query.Like("x.folded", "%", table == "domain" ? Folded.Domain(text) : text, "%"));
        }

        return $"SELECT x.* FROM {table} x WHERE {query.Conditions} ORDER BY x.folded "
            + $"LIMIT {query.Add((long)filter.Limit)}";
    }

    /// <summary>Selects a page of the table "account" or "alias", in the order of its index.</summary>
    private static string Addresses(Query query, string table, SearchFilter filter, bool withNames = false) =>
        $"SELECT {Matches(query, table, filter, withNames)} ORDER BY d.folded, x.folded "
        + $"LIMIT {query.Add((long)filter.Limit)}";

    /// <summary>Returns the columns, tables and conditions of a query for addresses.</summary>
    private static string Matches(Query query, string table, SearchFilter filter, bool withNames)
    {
        query.Where("x.domain = d.id");
        if (filter.After?.LastIndexOf('@') is >= 0 and var at)
        {
            var domain = query.Add(Folded.Domain(filter.After[(at + 1)..]));
            var localPart = query.Add(Folded.LocalPart(filter.After[..at]));
            query.Where($"d.folded >= {domain} AND (d.folded > {domain} OR x.folded > {localPart})");
        }

        if (filter.Tenant is { } tenant)
        {
            query.Where($"d.tenant = {query.Add(tenant.Value)}");
        }

        if (filter.Domain is { } only)
        {
            query.Where($"d.id = {query.Add(only.Value)}");
        }

        if (filter.Text is { } text)
        {
            query.Where(text.LastIndexOf('@') is >= 0 and var sign
                ? $"{query.Like("x.folded", "%", text[..sign], "")} AND "
                    + query.Like("d.folded", "", Folded.Domain(text[(sign + 1)..]), "%")
                : $"({query.Like("x.folded", "%", text, "%")} OR "
                    + (withNames ? $"{query.Like("x.folded_name", "%", text, "%")} OR " : "")
                    + $"{query.Like("d.folded", "%", Folded.Domain(text), "%")})");
        }

        // CROSS JOIN makes SQLite walk the domains in order, so that it can stop when the page is full.
        return $"d.name, d.folded AS domain_folded, x.domain, x.folded FROM domain d CROSS JOIN {table} x "
            + $"WHERE {query.Conditions}";
    }

    private ValueTask<ImmutableArray<T>> ListAsync<T>(
        string sql, Query query, Func<ISqlRow, T> read, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.ListAsync(sql, read, [.. query.Values]), cancellationToken);

    /// <summary>Collects the conditions and the parameters of a statement.</summary>
    private sealed class Query
    {
        private readonly List<string> _conditions = [];

        public List<object> Values { get; } = [];

        public string Conditions => string.Join(" AND ", _conditions);

        public void Where(string condition) => _conditions.Add(condition);

        /// <summary>Returns the placeholder of the value.</summary>
        public string Add(object value)
        {
            Values.Add(value);
            return FormattableString.Invariant($"${Values.Count}");
        }

        /// <summary>Matches the text literally, with the given wildcards before and after it.</summary>
        public string Like(string column, string before, string text, string after)
        {
            var literal = string.Concat(
                Folded.LocalPart(text).Select(static each => each is '%' or '_' or '!' ? $"!{each}" : $"{each}"));
            return $"{column} LIKE {Add(before + literal + after)} ESCAPE '!'";
        }
    }
}
