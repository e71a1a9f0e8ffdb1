using System.Collections.Immutable;

namespace MailCluster.Storage.Stores;

/// <summary>
/// A frequent query that reads through indexes, and whose best plan does not depend on its values. Use it only outside
/// of transactions that write, because PostgreSQL keeps the planner's settings until the transaction ends.
/// </summary>
internal abstract class SqlLookup(string sql, object?[] values)
{
    public string Sql => sql;

    public object?[] Values => values;

    /// <summary>The types of the columns, which a <see cref="CombinedLookup"/> needs.</summary>
    public ImmutableArray<SqlType> Types { get; init; } = [];

    /// <summary>Takes the next row of the result.</summary>
    public abstract void Add(ISqlRow row);

    /// <summary>Runs the query as an ordinary statement.</summary>
    public abstract ValueTask RunAsync(ISqlSession session);
}

internal sealed class SqlLookup<T>(string sql, Func<ISqlRow, T> read, params object?[] values) : SqlLookup(sql, values)
{
    private ImmutableArray<T>.Builder? _added;
    private ImmutableArray<T> _rows;

    /// <summary>The result. Read it after the lookup has run.</summary>
    public ImmutableArray<T> Rows => _rows.IsDefault ? _rows = _added?.DrainToImmutable() ?? [] : _rows;

    public override void Add(ISqlRow row) => (_added ??= ImmutableArray.CreateBuilder<T>()).Add(read(row));

    public override async ValueTask RunAsync(ISqlSession session) =>
        _rows = await session.ListAsync(Sql, read, Values).ConfigureAwait(false);
}

internal static class SqlLookups
{
    /// <inheritdoc cref="ISqlSession.LookUpAsync"/>
    public static async Task LookUpAsync(this ISqlReader engine, SqlLookup[] lookups, CancellationToken stop) =>
        _ = await engine.ReadByIndexAsync(
            async session =>
            {
                await session.LookUpAsync(lookups).ConfigureAwait(false);
                return true;
            },
            stop).ConfigureAwait(false);
}
