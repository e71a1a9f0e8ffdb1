using System.Collections.Concurrent;

namespace MailCluster.Storage.Lookups;

/// <summary>The queries of one round trip to PostgreSQL about a set of accounts, given by name or by id.</summary>
internal sealed class AccountBatch
{
    // OFFSET 0 keeps the planner from reordering the joins, so that each name costs a few index seeks.
    private const string Names = "FROM unnest($1, $2) AS named (domain, local_part) ";

    private const string ByName =
        Names + "CROSS JOIN LATERAL (SELECT id, tenant FROM account WHERE folded = named.local_part "
        + "AND domain = (SELECT id FROM domain WHERE folded = named.domain) OFFSET 0) wanted ";

    // The ids are passed twice, so that the further parameters have the same numbers as with names.
    private const string ById =
        "FROM unnest($1, $2) AS named (id, again) "
        + "CROSS JOIN LATERAL (SELECT id, tenant FROM account WHERE id = named.id OFFSET 0) wanted ";

    /// <summary>The keys are constants of the program.</summary>
    private static readonly ConcurrentDictionary<(string From, string Sql), string> s_statements = [];

    private readonly List<SqlLookup> _lookups = [];
    private readonly string _accounts;
    private readonly object[] _keys;

    public AccountBatch(string[] domains, string[] localParts) => (_accounts, _keys) = (ByName, [domains, localParts]);

    public AccountBatch(long[] ids) => (_accounts, _keys) = (ById, [ids, ids]);

    /// <summary>The queries with column types form one statement. The others are not needed every time.</summary>
    public SqlLookup[] Lookups =>
    [
        new CombinedLookup([.. _lookups.Where(static lookup => !lookup.Types.IsEmpty)]),
        .. _lookups.Where(static lookup => lookup.Types.IsEmpty),
    ];

    /// <summary>Replaces the parameters $1, $2 and so on with expressions.</summary>
    public static string Bind(string sql, params string[] expressions) => expressions.Index().Aggregate(
        sql, static (text, each) => text.Replace($"${each.Index + 1}", each.Item, StringComparison.Ordinal));

    /// <summary>Marks a query to run as a statement of its own.</summary>
    public static SqlQuery<T> Separate<T>(SqlQuery<T> query) => query with { Types = [] };

    public SqlLookup<T> Add<T>(SqlQuery<T> query, params object?[] values)
    {
        var lookup = query.Lookup(values);
        _lookups.Add(lookup);
        return lookup;
    }

    /// <summary>Runs a query for each name. $1 is the folded domain, and $2 the folded local part.</summary>
    public SqlLookup<T> ForEachName<T>(SqlQuery<T> query)
    {
        var sql = s_statements.GetOrAdd((Names, query.Sql), static key =>
            $"SELECT q.* {Names}CROSS JOIN LATERAL ({Bind(key.Sql, "named.domain", "named.local_part")} OFFSET 0) q");
        return Add(query with { Sql = sql }, _keys);
    }

    /// <summary>Runs a query for each account. $1 is its id, $2 its tenant, and further values begin at $3.</summary>
    /// <returns>
    /// A function that gives the rows after the batch has run. It lists accounts without rows too. An account that is
    /// being renamed may be missing from some results, which then say nothing about it.
    /// </returns>
    public Func<Dictionary<(long Id, long Tenant), T[]>> ForEachAccount<T>(SqlQuery<T> query, params object[] more)
    {
        var sql = s_statements.GetOrAdd((_accounts, query.Sql), static key => $"""
            SELECT wanted.id, wanted.tenant, q.* {key.From}LEFT JOIN LATERAL
            (SELECT 1, one.* FROM ({Bind(key.Sql, "wanted.id", "wanted.tenant")}) one OFFSET 0) q ON true
            """);
        var joined = new SqlQuery<((long, long) Key, T[] Rows)>(
            sql, query.Types.IsEmpty ? [] : [SqlType.Number, SqlType.Number, SqlType.Number, .. query.Types],
            row => ((row.Number(0), row.Number(1)), row.IsNull(2) ? [] : [query.Read(new Rest(row))]));
        var lookup = Add(joined, [.. _keys, .. more]);
        return () => lookup.Rows.GroupBy(static row => row.Key).ToDictionary(
            static rows => rows.Key, static rows => rows.SelectMany(static row => row.Rows).ToArray());
    }

    /// <summary>The columns of the inner query.</summary>
    private sealed class Rest(ISqlRow row) : ISqlRow
    {
        private const int First = 3;

        public bool IsNull(int column) => row.IsNull(First + column);

        public long Number(int column) => row.Number(First + column);

        public string Text(int column) => row.Text(First + column);

        public byte[] Octets(int column) => row.Octets(First + column);
    }
}
