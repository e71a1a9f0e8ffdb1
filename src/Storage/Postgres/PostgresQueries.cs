using System.Collections.Immutable;
using System.Data;
using MailCluster.Storage.Secrets;
using Npgsql;

namespace MailCluster.Storage.Postgres;

internal sealed class PostgresQueries(NpgsqlConnection connection, CancellationToken stop) : ISqlSession
{
    /// <summary>So many statements end well within the command timeout.</summary>
    private const int StatementsPerBatch = 250;

    /// <summary>True if the session has the settings of <see cref="LookupBatch"/> already.</summary>
    public bool IsTuned { get; init; }

    public SecretProtector Secrets { get; init; } = SecretProtector.None;

    public ValueTask<int> RunAsync(string sql, params object?[] values) => Sql.RunAsync(connection, sql, stop, values);

    public async ValueTask<List<int>> RunEachAsync(string sql, IEnumerable<object?[]> rows)
    {
        List<int> changed = [];
        foreach (var some in rows.Chunk(StatementsPerBatch))
        {
            await using var batch = some.Aggregate(new NpgsqlBatch(connection), (all, values) => all.With(sql, values));
            _ = await batch.ExecuteNonQueryAsync(stop).ConfigureAwait(false);
            changed.AddRange(some.Select((_, index) => batch.BatchCommands[index].RecordsAffected));
        }

        return changed;
    }

    public ValueTask<ImmutableArray<T>> ListAsync<T>(string sql, Func<ISqlRow, T> read, params object?[] values) =>
        Sql.ListAsync(connection, sql, row => read(new PostgresRow(row)), stop, values);

    public async ValueTask LookUpAsync(params SqlLookup[] lookups)
    {
        await using var batch = lookups.Aggregate(
            LookupBatch.Create(new(connection, IsTuned)),
            static (batch, lookup) => batch.With(lookup.Sql, lookup.Values));
        await using var rows = await batch.ReadAsync(CommandBehavior.Default, stop).ConfigureAwait(false);
        var row = new PostgresRow(rows);
        foreach (var lookup in lookups)
        {
            while (await rows.ReadAsync(stop).ConfigureAwait(false))
            {
                lookup.Add(row);
            }

            _ = await rows.NextResultAsync(stop).ConfigureAwait(false);
        }
    }

    public async ValueTask InsertAsync(string table, SqlColumn[] columns, string onConflict = "")
    {
        if (columns[0].Values.Length > 0)
        {
            _ = await RunAsync(
                $"{InsertSql(table, columns, 1)} {onConflict}",
                [.. columns.Select(static column => column.Values)]).ConfigureAwait(false);
        }
    }

    /// <param name="first">The number of the parameter that has the values of the first column.</param>
    public static string InsertSql(string table, SqlColumn[] columns, int first) =>
        $"INSERT INTO {table} ({string.Join(", ", columns.Select(static column => column.Name))}) SELECT "
        + string.Join(", ", columns.Select((_, index) => $"unnest(${first + index})"));
}

/// <summary>The current row of a data reader.</summary>
internal sealed class PostgresRow(NpgsqlDataReader row) : ISqlRow
{
    public bool IsNull(int column) => row.IsDBNull(column);

    public long Number(int column) => row.GetInt64(column);

    public string Text(int column) => row.GetString(column);

    public byte[] Octets(int column) => row.GetFieldValue<byte[]>(column);
}
