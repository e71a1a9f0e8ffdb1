using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Globalization;

namespace MailCluster.Storage.Stores;

/// <summary>
/// Several lookups that PostgreSQL runs as one statement, and so on one snapshot. The statement is their UNION ALL, in
/// which the first column says whose row it is. Other sessions run the lookups one after the other.
/// </summary>
internal sealed class CombinedLookup : SqlLookup
{
    private static readonly Layout s_empty = new([]);

    private readonly SqlLookup[] _parts;
    private readonly Layout _layout;
    private readonly PartRow _row = new();

    /// <param name="parts">
    /// Each must have its <see cref="SqlLookup.Types"/>. Every combination is kept, here and as a plan in the server,
    /// so the list must not depend on the data.
    /// </param>
    public CombinedLookup(params SqlLookup[] parts)
        : this(parts.Aggregate(s_empty, static (layout, part) => layout.With(part)), parts)
    {
    }

    private CombinedLookup(Layout layout, SqlLookup[] parts)
        : base(layout.Sql, [.. parts.SelectMany(static part => part.Values)]) => (_layout, _parts) = (layout, parts);

    public override void Add(ISqlRow row)
    {
        var part = row.Number(0);
        (_row.Whole, _row.Places) = (row, _layout.Places[part]);
        _parts[part].Add(_row);
    }

    public override async ValueTask RunAsync(ISqlSession session)
    {
        foreach (var part in _parts)
        {
            await part.RunAsync(session).ConfigureAwait(false);
        }
    }

    private sealed record Query(string Sql, ImmutableArray<SqlType> Types, int Parameters);

    /// <summary>The statement for one list of queries. They share the columns that have the same type.</summary>
    private sealed class Layout
    {
        private readonly ConcurrentDictionary<string, Layout> _longer = [];
        private readonly Query[] _queries;
        private readonly List<(SqlType Type, int Number)> _slots;

        public Layout(Query[] queries)
        {
            (_queries, _slots) = (queries, [.. queries.SelectMany(SlotsOf).Distinct()]);
            Places = [.. queries.Select(query => SlotsOf(query).Select(slot => _slots.IndexOf(slot) + 1).ToArray())];
        }

        /// <summary>For each query, the places of its columns in the statement.</summary>
        public int[][] Places { get; }

        public string Sql => field ??= string.Join(" UNION ALL ", _queries.Select(Branch));

        public Layout With(SqlLookup next) => _longer.GetOrAdd(
            next.Sql,
            static (sql, all) => new([.. all.Before, new(sql, all.Next.Types, all.Next.Values.Length)]),
            (Before: _queries, Next: next));

        private static IEnumerable<(SqlType Type, int Number)> SlotsOf(Query query) =>
            query.Types.Select((type, index) => (type, query.Types.Take(index).Count(before => before == type)));

        private static string NameOf((SqlType Type, int Number) slot) =>
            string.Create(CultureInfo.InvariantCulture, $"{slot.Type.ToString()[0]}{slot.Number}");

        private string Branch(Query query, int index)
        {
            var own = SlotsOf(query).ToList();
            var columns = _slots.Select(slot => (own.Contains(slot) ? NameOf(slot) : "NULL")
                + slot.Type switch { SqlType.Number => "::bigint", SqlType.Text => "::text", _ => "::bytea" });
            var sql = SqlParameters.Shift(query.Sql, _queries.Take(index).Sum(static before => before.Parameters));
            return string.Create(
                CultureInfo.InvariantCulture,
                $"SELECT {index}, {string.Join(',', columns)} FROM ({sql}) q ({string.Join(',', own.Select(NameOf))})");
        }
    }

    private sealed class PartRow : ISqlRow
    {
        public ISqlRow Whole { get; set; } = null!;

        public int[] Places { get; set; } = [];

        public bool IsNull(int column) => Whole.IsNull(Places[column]);

        public long Number(int column) => Whole.Number(Places[column]);

        public string Text(int column) => Whole.Text(Places[column]);

        public byte[] Octets(int column) => Whole.Octets(Places[column]);
    }
}
