using System.Collections.Immutable;
using Npgsql;

namespace MailCluster.Storage.Postgres;

internal sealed class PostgresQueries(NpgsqlConnection connection, CancellationToken stop) : ISqlSession
{
    public ValueTask<int> RunAsync(string sql, params object?[] values) => Sql.RunAsync(connection, sql, stop, values);

    public ValueTask<ImmutableArray<T>> ListAsync<T>(string sql, Func<ISqlRow, T> read, params object?[] values) =>
        Sql.ListAsync(connection, sql, row => read(new PostgresRow(row)), stop, values);

    public async ValueTask LookUpAsync(params SqlLookup[] lookups)
    {
        await using var batch = lookups.Aggregate(
            LookupBatch.Create(connection), static (batch, lookup) => batch.With(lookup.Sql, lookup.Values));
        await using var rows = await batch.ExecuteReaderAsync(stop).ConfigureAwait(false);
        var row = new PostgresRow(rows);
        foreach (var lookup in lookups)
        {
            _ = await rows.NextResultAsync(stop).ConfigureAwait(false);
            while (await rows.ReadAsync(stop).ConfigureAwait(false))
            {
                lookup.Add(row);
            }
        }
    }

    public async ValueTask InsertAsync(string table, SqlColumn[] columns, string onConflict = "")
    {
        if (columns[0].Values.Length > 0)
        {
            _ = await RunAsync(
                $"INSERT INTO {table} ({string.Join(", ", columns.Select(static column => column.Name))}) SELECT "
                + $"{string.Join(", ", columns.Select(static (_, index) => $"unnest(${index + 1})"))} {onConflict}",
                [.. columns.Select(static column => column.Values)]).ConfigureAwait(false);
        }
    }
}

/// <summary>The current row of a data reader.</summary>
internal sealed class PostgresRow(NpgsqlDataReader row) : ISqlRow
{
    public bool IsNull(int column) => row.IsDBNull(column);

    public long Number(int column) => row.GetInt64(column);

    public string Text(int column) => row.GetString(column);

    public byte[] Octets(int column) => row.GetFieldValue<byte[]>(column);
}

internal sealed class PostgresSqlEngine(ReadPool pool, ChangeFeed feed, TimeProvider time) : ISqlEngine
{
    public const string LockDirectory = "SELECT pg_advisory_xact_lock(1296651592, 2)";

    public event Action<string> DirectoryChanged
    {
        add => feed.DirectoryChanged += value;
        remove => feed.DirectoryChanged -= value;
    }

    public event Action LimitsChanged
    {
        add => feed.QuotaChanged += value;
        remove => feed.QuotaChanged -= value;
    }

    public ValueTask<T> ReadAsync<T>(Func<ISqlSession, ValueTask<T>> read, CancellationToken cancellationToken) =>
        pool.ReadAsync(
            static (connection, read, stop) => read(new PostgresQueries(connection, stop)), read, cancellationToken);

    public Task<T> WriteAsync<T>(Func<ISqlSession, ValueTask<T>> write, CancellationToken cancellationToken)
    {
        write = AuditScope.Join(write, time);
        return pool.WriteAsync((connection, stop) => write(new PostgresQueries(connection, stop)), cancellationToken);
    }

    public async Task<T> ChangeAsync<T>(
        Func<ISqlSession, ValueTask<T>> change, Func<T, ChangeNotice> notice, CancellationToken cancellationToken)
    {
        change = AuditScope.Join(change, time);
        var (result, sent) = await pool.WriteInTurnAsync(
            async (connection, stop) =>
            {
                _ = await Sql.RunAsync(connection, LockDirectory, stop).ConfigureAwait(false);
                var changed = await change(new PostgresQueries(connection, stop)).ConfigureAwait(false);
                var stale = notice(changed);
                if (stale.Domain is not null)
                {
                    await feed.NotifyDirectoryChangeAsync(connection, stale.Domain, stop).ConfigureAwait(false);
                }

                if (stale.Limits)
                {
                    await feed.NotifyQuotaAsync(connection, stop).ConfigureAwait(false);
                }

                return (changed, stale);
            },
            cancellationToken).ConfigureAwait(false);
        if (sent.Domain is not null)
        {
            feed.RaiseDirectory(sent.Domain);
        }

        if (sent.Limits)
        {
            feed.RaiseQuota();
        }

        return result;
    }
}
