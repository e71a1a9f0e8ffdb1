using System.Buffers;
using System.Collections.Immutable;
using MailCluster.Shared.Text;

namespace MailCluster.Storage.Stores.Accounts.References;

/// <summary>
/// Searches one tenant for the addresses of a change. A holder is the user or alias whose row names an address.
/// </summary>
internal sealed class AddressScan
{
    /// <summary>The holder's address in <see cref="ListOfUsersAsync"/>. It is empty for a removed user.</summary>
    private const string Holder =
        "coalesce((SELECT a.local_part || '@' || d.name FROM domain d WHERE d.id = a.domain), '')";

    private const int AddressLengthMax = 320;

    private static readonly SearchValues<char> s_separators = SearchValues.Create(" \t\r\n\"<>,;:()[]{}?|^$");

    /// <summary>The users and aliases with a "+", which are not tagged forms of another address.</summary>
    private HashSet<string> _taken = [];

    /// <summary>For a move, the ASCII names of the domains that stay with the old tenant.</summary>
    private HashSet<string> _staying = [];

    /// <summary>The user whose row <see cref="ListOfUsersAsync"/> is reading, or 0.</summary>
    private long _holder;

    private AddressScan(ISqlSession session, AddressChange change, RuleRewriter? rules) =>
        (Session, Change, Rules) = (session, change, rules);

    public ISqlSession Session { get; set; }

    public AddressChange Change { get; }

    public RuleRewriter? Rules { get; }

    /// <summary>The folded local parts of the change that were found in the rows of users, with those users.</summary>
    public HashSet<(string Name, long Holder)> Mentions { get; } = [];

    /// <summary>The groups whose last members the change takes away.</summary>
    public List<long> EmptiedGroups { get; } = [];

    /// <summary>The local parts in the domain that a move removes.</summary>
    public List<string> Dropped { get; } = [];

    public long Tenant => Change.Domain.Tenant.Value;

    public long Domain => Change.Domain.Id.Value;

    /// <summary>The parameter of <see cref="MayMatch"/>. A move also concerns the tenant's other domains.</summary>
    public string Pattern => Change.IsMove ? "%"
        : $"{(Change.LocalParts is { Count: 1 } one ? one.Keys.First() : "")}%{Change.OldName}".Replace('\\', '_');

    public static async ValueTask<AddressScan> StartAsync(
        ISqlSession session, AddressChange change, RuleRewriter? rules)
    {
        var scan = new AddressScan(session, change, rules);
        if (change.LocalParts is { } names)
        {
            scan._taken = [.. await scan.TaggedAsync(names.Keys).ConfigureAwait(false)];
        }
        else if (change.IsMove)
        {
            var others = await scan.TextsAsync(
                "SELECT name FROM domain WHERE tenant = $1 AND id <> $2", scan.Tenant, scan.Domain)
                .ConfigureAwait(false);
            scan._staying = [.. others.Select(DomainName.ToAscii)];
        }

        return scan;
    }

    /// <summary>A first filter with $2. The engines fold only ASCII reliably, so all other text passes.</summary>
    public static string MayMatch(string column) =>
        $"(lower({column}) LIKE $2 OR octet_length({column}) > length({column}))";

    /// <summary>Returns the address after the change, or null if it is not affected. user+tag follows user.</summary>
    /// <param name="address">An address, "@domain" or a domain.</param>
    public string? Map(string address)
    {
        var at = address.LastIndexOf('@');
        if (DomainOf(address) != Change.OldName)
        {
            return null;
        }

        if (Change.LocalParts is not { } names)
        {
            return address[..(at + 1)] + Change.NewName;
        }

        var given = address[..Math.Max(at, 0)];
        var (name, tag) = (Folded.LocalPart(given), "");
        if (!names.ContainsKey(name) && !_taken.Contains(name)
            && given.IndexOf('+', StringComparison.Ordinal) is > 0 and var plus)
        {
            (name, tag) = (Folded.LocalPart(given[..plus]), given[plus..]);
        }

        if (!names.TryGetValue(name, out var localPart))
        {
            return null;
        }

        if (_holder != 0)
        {
            _ = Mentions.Add((name, _holder));
        }

        return $"{localPart}{tag}@{Change.NewName}";
    }

    public bool Affects(string? address) => address is not null && Map(address) is not null;

    /// <summary>
    /// A rename concerns every reference to its addresses, a removal those that remain, and a move those that cross
    /// from one tenant to the other afterwards.
    /// </summary>
    public bool Concerns(string holder, string address) => Change.IsRename || !Affects(holder) ? Affects(address)
        : _staying.Contains(DomainOf(address));

    /// <summary>Searches free text, such as a script. It also finds an address in a wildcard or a regex.</summary>
    public bool IsMentioned(string holder, string text)
    {
        var plain = text.Replace("\\", "", StringComparison.Ordinal).AsSpan();
        foreach (var range in plain.SplitAny(s_separators))
        {
            if (plain[range].Trim("*.'!") is { Length: <= AddressLengthMax } word && word.ContainsAny('.', '@')
                && Concerns(holder, word.ToString()))
            {
                return true;
            }
        }

        return false;
    }

    public string NameOf(string holder, ReferenceReport report) => report.UsesNewNames ? Map(holder) ?? holder : holder;

    public ValueTask<ImmutableArray<string>> TextsAsync(string sql, params object?[] values) =>
        Session.ListAsync(sql, static row => row.Text(0), values);

    /// <summary>
    /// Reads the rows "x" of the tenant's users, including removed ones and those of an unfinished move. The holder
    /// and the user's id come before the columns.
    /// </summary>
    /// <param name="address">The column that holds one address, or null to read all rows.</param>
    /// <param name="read">Returns null to skip a row, so that only the matches stay in memory.</param>
    public async ValueTask<List<T>> ListOfUsersAsync<T>(
        string table, string owner, string columns, string? address, Func<ISqlRow, T?> read)
        where T : class
    {
        // CROSS JOIN makes SQLite start at the first table.
        var isTableFirst = Change.Holders is not null || await IsSmallerThanTenantAsync(table).ConfigureAwait(false);
        var tables = isTableFirst ? $"{table} x CROSS JOIN account a" : $"account a CROSS JOIN {table} x";
        object[] values = [Tenant, Pattern, -Tenant, Change.IsMove ? Domain : 0L];
        var rows = await Session.ListAsync(
            $"SELECT {Holder}, a.id, {columns} FROM {tables} WHERE x.{owner} = a.id "
            + $"AND {(address is null ? "$2 <> ''" : MayMatch(address))} AND (a.tenant IN ($1, $3) OR a.domain = $4)"
            + (Change.Holders is null ? "" : $" AND x.{owner} = ANY ($5)"),
            row =>
            {
                _holder = row.Number(1);
                return read(row);
            },
            Change.Holders is null ? values : [.. values, Change.Holders]).ConfigureAwait(false);
        _holder = 0;
        return [.. rows.OfType<T>()];
    }

    /// <summary>Returns whether the table has fewer rows than the tenant has users. It counts no further.</summary>
    private async ValueTask<bool> IsSmallerThanTenantAsync(string table)
    {
        const string Users =
            "(SELECT CAST(abs(coalesce(sum(users), 0)) AS bigint) FROM usage_total WHERE month = 0 AND scope = $1)";
        return await Session.NumberAsync(
            $"SELECT {Users} - count(*) FROM (SELECT 1 FROM {table} LIMIT {Users}) x", -Tenant)
            .ConfigureAwait(false) > 0;
    }

    /// <summary>Lists the users and aliases of the domain that are one of these names with a tag.</summary>
    private ValueTask<ImmutableArray<string>> TaggedAsync(IEnumerable<string> names)
    {
        // "," is the character after "+". Each name is one range of the index.
        return TextsAsync(
            $"WITH n (name) AS (SELECT unnest($2)) {Of("account")} UNION ALL {Of("alias")}", Domain, names.ToArray());

        static string Of(string table) => $"SELECT x.folded FROM n CROSS JOIN {table} x WHERE x.domain = $1 "
            + "AND x.folded >= n.name || '+' AND x.folded < n.name || ',' AND x.folded LIKE '%+%'";
    }

    private static string DomainOf(string address) => DomainName.ToAscii(address[(address.LastIndexOf('@') + 1)..]);
}
