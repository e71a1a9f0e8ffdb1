using System.Collections.Immutable;
using MailCluster.Simulation.Objects;
using MailCluster.Storage.Sqlite;
using MailCluster.Storage.Stores;

namespace MailCluster.Simulation.Restores;

/// <summary>Replaces a text in the product's statements, to show that a run would notice the bug.</summary>
internal sealed record PlantedSql(string Text, string Replacement);

/// <summary>
/// A cluster's database that can be copied and rolled back. It is SQLite in memory with two tables of the PostgreSQL
/// schema, so the product's own statements run.
/// </summary>
internal sealed class RestorableDatabase(Database image, PlantedSql? bug) : ISqlSession, IDisposable
{
    private readonly Database _database = SimulatedSite.Copy(image);

    /// <summary>Creates three mailboxes. Two have imported a UIDVALIDITY that lies in the future.</summary>
    public static Database CreateImage(DateTimeOffset now)
    {
        var image = Database.OpenInMemory();
        Migrator.Run(image, now);
        image.Execute(
            """
            DROP TABLE commit_token;
            CREATE TABLE commit_token (node INTEGER PRIMARY KEY, lane INTEGER, token INTEGER);
            INSERT INTO commit_token VALUES (1, 0, 0), (2, 0, 0), (3, 0, 0);
            CREATE TABLE store_rollback (id INTEGER PRIMARY KEY, finding TEXT);
            INSERT INTO mailbox (id, tenant, next_uidvalidity) VALUES (1, 1, 2), (2, 1, 4000000001), (3, 1, 4294967296);
            INSERT INTO folder (mailbox, id, name, uidvalidity)
                SELECT id, 1, 'INBOX', next_uidvalidity - 1 FROM mailbox;
            INSERT INTO collection (mailbox, id, kind, name, version, floor, items, octets, tombstones, properties)
                SELECT id, 0, 0, '', 1, 0, 0, 0, 0, '' FROM mailbox;
            """);
        return image;
    }

    public RestorableDatabase Copy() => new(_database, bug);

    public long Number(string sql, params object?[] values) =>
        SqliteSqlEngine.Completed(this.NumberAsync(sql, values)) ?? 0;

    public ValueTask<int> RunAsync(string sql, params object?[] values) =>
        new SqliteQueries(_database).RunAsync(Rewrite(sql), values);

    public ValueTask<ImmutableArray<T>> ListAsync<T>(string sql, Func<ISqlRow, T> read, params object?[] values) =>
        new SqliteQueries(_database).ListAsync(Rewrite(sql), read, values);

    public ValueTask InsertAsync(string table, SqlColumn[] columns, string onConflict = "") =>
        throw new NotSupportedException();

    public void Dispose() => _database.Dispose();

    private string Rewrite(string sql) =>
        (bug is null ? sql : sql.Replace(bug.Text, bug.Replacement, StringComparison.Ordinal))
            .Replace("current_setting('synchronous_standby_names')", "''", StringComparison.Ordinal)
            .Replace("::bigint", "", StringComparison.Ordinal);
}
