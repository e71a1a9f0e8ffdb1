using System.Collections.Immutable;
using MailCluster.Storage.Secrets;

namespace MailCluster.Storage.Stores;

/// <summary>A row of either engine. Columns count from 0.</summary>
internal interface ISqlRow
{
    bool IsNull(int column);

    long Number(int column);

    string Text(int column);

    byte[] Octets(int column);
}

/// <summary>One column of a bulk insert.</summary>
/// <param name="Values">One value per row, in an array of a type that <see cref="ISqlSession"/> accepts.</param>
internal readonly record struct SqlColumn(string Name, Array Values);

/// <summary>The arguments of <see cref="ISqlSession.InsertAsync"/>.</summary>
internal sealed record SqlInsert(string Table, SqlColumn[] Columns, string OnConflict);

/// <summary>
/// Runs statements that are written once for both engines. It is not meant for the commit path.
/// </summary>
/// <remarks>
/// Parameters are $1, $2 and so on. A value is a long, int, bool, string, byte[] or null. Sums must be cast to bigint.
/// Two PostgreSQL forms are translated for SQLite: <c>= ANY ($1)</c>, which takes a long[] or a string[], and
/// row locks like <c>FOR UPDATE</c>, which SQLite does not need with its single writer. To filter many rows by a
/// large array, write <c>= ANY (SELECT unnest($1))</c>, for which PostgreSQL builds a hash table. To join an
/// array, write <c>WITH n (name) AS (SELECT unnest($1))</c>.
/// </remarks>
internal interface ISqlSession
{
    /// <summary>Has the key for sealed credentials. A session that wraps another must pass it on.</summary>
    SecretProtector Secrets => SecretProtector.None;

    /// <returns>The number of rows that were changed.</returns>
    ValueTask<int> RunAsync(string sql, params object?[] values);

    /// <summary>Runs the statement for each row of values, in order. PostgreSQL gets many in one round trip.</summary>
    /// <returns>The number of rows that each run has changed.</returns>
    async ValueTask<List<int>> RunEachAsync(string sql, IEnumerable<object?[]> rows)
    {
        List<int> changed = [];
        foreach (var values in rows)
        {
            changed.Add(await RunAsync(sql, values).ConfigureAwait(false));
        }

        return changed;
    }

    ValueTask<ImmutableArray<T>> ListAsync<T>(string sql, Func<ISqlRow, T> read, params object?[] values);

    /// <summary>Runs the lookups in order. PostgreSQL gets them in one round trip, and plans each only once.</summary>
    async ValueTask LookUpAsync(params SqlLookup[] lookups)
    {
        foreach (var lookup in lookups)
        {
            await lookup.RunAsync(this).ConfigureAwait(false);
        }
    }

    /// <summary>Inserts many rows. PostgreSQL gets them as arrays in a single statement.</summary>
    /// <param name="onConflict">An ON CONFLICT clause, if the rows may exist.</param>
    ValueTask InsertAsync(string table, SqlColumn[] columns, string onConflict = "");
}

internal static class SqlSessionExtensions
{
    /// <summary>Runs one <see cref="SqlLookup"/>.</summary>
    public static async ValueTask<ImmutableArray<T>> LookUpAsync<T>(
        this ISqlSession session, string sql, Func<ISqlRow, T> read, params object?[] values)
    {
        var lookup = new SqlLookup<T>(sql, read, values);
        await session.LookUpAsync(lookup).ConfigureAwait(false);
        return lookup.Rows;
    }

    /// <summary>Returns the first row, or null if there is none.</summary>
    public static async ValueTask<T?> FindAsync<T>(
        this ISqlSession session, string sql, Func<ISqlRow, T> read, params object?[] values)
        where T : class =>
        await session.ListAsync(sql, read, values).ConfigureAwait(false) is [var first, ..] ? first : null;

    /// <summary>Returns the first column of the first row, or null if there is no row or the value is NULL.</summary>
    public static async ValueTask<long?> NumberAsync(this ISqlSession session, string sql, params object?[] values) =>
        await session.ListAsync(sql, static row => row.NumberOrNull(0), values).ConfigureAwait(false)
            is [var first, ..] ? first : null;

    public static ValueTask<ImmutableArray<long>> NumbersAsync(
        this ISqlSession session, string sql, params object?[] values) =>
        session.ListAsync(sql, static row => row.Number(0), values);

    public static long? NumberOrNull(this ISqlRow row, int column) => row.IsNull(column) ? null : row.Number(column);

    public static string? TextOrNull(this ISqlRow row, int column) => row.IsNull(column) ? null : row.Text(column);

    public static DateTimeOffset? TimeOrNull(this ISqlRow row, int column) =>
        row.IsNull(column) ? null : row.Time(column);

    public static DateTimeOffset Time(this ISqlRow row, int column) =>
        DateTimeOffset.FromUnixTimeMilliseconds(row.Number(column));
}
