using MailCluster.Actors.Storage;
using MailCluster.Storage.Sqlite;
using MailCluster.Testing;
using Microsoft.Extensions.Logging.Abstractions;
using SQLitePCL;
using Xunit;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>A SQLite store in a temporary directory. A crash is simulated by copying its files while it runs.</summary>
public sealed class SqliteEngine : IStoreEngine
{
    private readonly QuietMeters _meters = new();
    private readonly string _root = Directory.CreateTempSubdirectory("mailcluster-store-").FullName;
    private int _generation;

    public string DataDirectory => Path.Combine(_root, $"data{_generation}");

    /// <summary>Whether the store creates its directory and runs the migrations itself.</summary>
    public bool StartsEmpty { get; init; }

    public long NativeOctets => raw.sqlite3_memory_used();

    public Func<SqliteStoreOptions, SqliteStoreOptions> Configure { get; set; } = options => options;

    public string ColumnsQuery =>
        "SELECT t.name || '.' || c.name FROM sqlite_schema t, pragma_table_info(t.name) c WHERE t.type = 'table'";

    public async Task<IMailStore> OpenAsync(TimeProvider time) => await OpenSqliteAsync(time);

    public Task<SqliteMailStore> OpenSqliteAsync(TimeProvider time)
    {
        if (!StartsEmpty)
        {
            MigratedStore.Prepare(DataDirectory, time.GetUtcNow());
        }

        return SqliteMailStore.OpenAsync(
            Configure(new SqliteStoreOptions { DataDirectory = DataDirectory }), time, NullLoggerFactory.Instance,
            _meters);
    }

    public void Crash()
    {
        var from = DataDirectory;
        _generation++;
        Directory.CreateDirectory(DataDirectory);

        // Copy the log last and skip its index, which SQLite rebuilds as it does after a power loss.
        foreach (var name in (string[])["mailcluster.db", "mailcluster.db-wal"])
        {
            File.Copy(Path.Combine(from, name), Path.Combine(DataDirectory, name));
        }
    }

    public Task RewindAsync(string migration)
    {
        var from = DataDirectory;
        _generation++;
        OldSchema.CopySqlite(from, DataDirectory, migration);
        return Task.CompletedTask;
    }

    public Task<int> SweepAsync(IMailStore store) =>
        ((SqliteMailStore)store).Sweeper.SweepAsync(CancellationToken.None);

    public Task<string[]> QueryAsync(string sql)
    {
        using var database = Database.Open(
            Path.Combine(DataDirectory, "mailcluster.db"), create: false, 2048, TimeSpan.FromSeconds(30));
        var rows = SqliteSqlEngine.Completed(new SqliteQueries(database).ListAsync(sql, row => row.Text(0)));
        return Task.FromResult(rows.ToArray());
    }

    public Task<long> CostAsync(string sql, params object[] values)
    {
        Check(raw.sqlite3_open_v2(
            Path.Combine(DataDirectory, "mailcluster.db"), out var database, raw.SQLITE_OPEN_READONLY, null));
        using (database)
        {
            Check(raw.sqlite3_prepare_v2(database, SqliteQueries.Translate(sql), out var statement));
            using (statement)
            {
                for (var at = 0; at < values.Length; at++)
                {
                    Check(values[at] is string text
                        ? raw.sqlite3_bind_text(statement, at + 1, text)
                        : raw.sqlite3_bind_int64(statement, at + 1, (long)values[at]));
                }

                while (raw.sqlite3_step(statement) == raw.SQLITE_ROW)
                {
                }

                return Task.FromResult<long>(
                    raw.sqlite3_stmt_status(statement, raw.SQLITE_STMTSTATUS_VM_STEP, 0));
            }
        }

        static void Check(int result) => Assert.Equal(raw.SQLITE_OK, result);
    }

    public void Dispose()
    {
        _meters.Dispose();
        Directory.Delete(_root, recursive: true);
    }
}
