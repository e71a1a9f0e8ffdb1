using MailCluster.Storage.Postgres;
using MailCluster.Storage.Sqlite;
using Microsoft.Extensions.Logging.Abstractions;
using Npgsql;

namespace MailCluster.Actors.Tests.StoreConformance;

/// <summary>
/// Builds an old schema by migrating up to it, and copies a current store's rows into the columns that it has. Triggers
/// do not run during the copy.
/// </summary>
internal static class OldSchema
{
    private const string SqliteCopies = """
        SELECT format('DELETE FROM main.%s; INSERT INTO main.%s (%s) SELECT %s FROM newer.%s', t.name, t.name,
            group_concat(c.name), group_concat(c.name), t.name)
        FROM pragma_table_list t, pragma_table_info(t.name, 'main') c
        WHERE t.schema = 'main' AND t.type = 'table' AND t.name NOT LIKE 'sqlite%' AND t.name NOT LIKE 'schema%'
            AND c.name IN (SELECT name FROM pragma_table_info(t.name, 'newer'))
        GROUP BY t.name
        """;

    private const string PostgresCopy = """
        SET session_replication_role = replica;
        DELETE FROM newer.id_block WHERE kind NOT IN (SELECT kind FROM id_block);
        UPDATE newer.node SET state = 3;
        DO $$ DECLARE t record; BEGIN
            FOR t IN SELECT table_name AS name, string_agg(quote_ident(column_name), ', ') AS columns FROM (
                SELECT table_name, column_name FROM information_schema.columns WHERE table_schema = 'public' INTERSECT
                SELECT table_name, column_name FROM information_schema.columns WHERE table_schema = 'newer') common
                WHERE table_name IN (SELECT tablename FROM pg_tables WHERE tablename NOT LIKE 'schema%') GROUP BY 1
            LOOP
                EXECUTE format('DELETE FROM %1$I; INSERT INTO %1$I (%2$s) OVERRIDING SYSTEM VALUE '
                    'SELECT %2$s FROM newer.%1$I', t.name, t.columns);
            END LOOP;
        END $$;
        SELECT setval(to_regclass(sequencename), last_value) FROM pg_sequences WHERE schemaname = 'newer';
        DROP SCHEMA newer CASCADE;
        RESET session_replication_role;
        """;

    /// <summary>Returns the version before the first migration of this name, such as "outbound".</summary>
    /// <param name="folder">"Sqlite" or "Postgres".</param>
    public static int Before(string migration, string folder) => typeof(Migrator).Assembly.GetManifestResourceNames()
        .Where(name => name.StartsWith($"{folder}/", StringComparison.Ordinal)).Order(StringComparer.Ordinal)
        .Index().First(script => script.Item.Split('_', 2)[1] == $"{migration}.sql").Index;

    public static void CopySqlite(string from, string to, string migration)
    {
        using var directory = DataDirectory.Hold(to);
        var options = new SqliteStoreOptions { DataDirectory = to };
        using var old = StoreFile.Open(directory.DatabasePath, options, options.WriterCacheKibibytes, create: true);
        Migrator.Run(old, DateTimeOffset.UnixEpoch, last: Before(migration, "Sqlite"));
        old.Execute($"PRAGMA foreign_keys = OFF; ATTACH '{Path.Combine(from, DataDirectory.DatabaseName)}' AS newer");
        string[] statements =
        [
            "BEGIN",
            "DELETE FROM newer.id_block WHERE kind NOT IN (SELECT kind FROM main.id_block)",
            .. List("SELECT 'DROP TRIGGER main.' || name FROM sqlite_schema WHERE type = 'trigger'"),
            .. List(SqliteCopies),
            .. List("SELECT sql FROM sqlite_schema WHERE type = 'trigger'"),
            "COMMIT",
        ];
        Array.ForEach(statements, old.Execute);

        IEnumerable<string> List(string sql) =>
            SqliteSqlEngine.Completed(new SqliteQueries(old).ListAsync(sql, row => row.Text(0)));
    }

    public static async Task ReplacePostgresAsync(PostgresEngine engine, string migration)
    {
        await engine.ExecuteAsync(
            "ALTER SCHEMA public RENAME TO newer; CREATE SCHEMA public AUTHORIZATION pg_database_owner");
        await using var connection = new NpgsqlConnection($"{await engine.ConnectionAsync()};Pooling=false");
        await connection.OpenAsync();
        await new PostgresMigrator(connection, "test", DateTimeOffset.UnixEpoch, NullLogger.Instance)
            .RunAsync(MigrationScript.ReadAll()[..Before(migration, "Postgres")], CancellationToken.None);
        await engine.ExecuteAsync(PostgresCopy);
    }
}
