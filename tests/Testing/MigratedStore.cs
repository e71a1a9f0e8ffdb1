using MailCluster.Storage.Postgres;
using MailCluster.Storage.Sqlite;
using Microsoft.Extensions.Logging.Abstractions;

namespace MailCluster.Testing;

/// <summary>
/// Makes empty stores by copying one that was migrated once. The migrations take longer than most tests. A test of the
/// first start, or of migrating an empty store, must not use this.
/// </summary>
public static class MigratedStore
{
    private static readonly Lazy<byte[]> s_sqlite = new(MigrateSqlite);

    /// <summary>Creates a database and returns its connection string.</summary>
    public static Task<string> NewDatabaseAsync(PostgresServer server) => server.NewDatabaseAsync(
        "mailcluster_template",
        connection => PostgresDatabase.OpenAsync(
            connection, TimeProvider.System, NullLoggerFactory.Instance, CancellationToken.None));

    /// <summary>Creates a data directory with a SQLite store, unless the directory exists.</summary>
    /// <param name="now">The time at which the store appears to have been migrated.</param>
    public static void Prepare(string dataDirectory, DateTimeOffset now)
    {
        if (Path.Exists(dataDirectory))
        {
            return;
        }

        using var directory = DataDirectory.Hold(dataDirectory);
        File.WriteAllBytes(directory.DatabasePath, s_sqlite.Value);
        using var database = Open(directory);

        // These are the values that the migrations choose for each store.
        database.Execute(FormattableString.Invariant($"""
            PRAGMA synchronous=OFF;
            UPDATE history SET id = lower(hex(randomblob(16)));
            UPDATE junk_model SET seed = random();
            UPDATE schema_version SET applied = {now.ToUnixTimeMilliseconds()};
            """));
    }

    private static byte[] MigrateSqlite()
    {
        var folder = Directory.CreateTempSubdirectory("mailcluster-migrated-");
        try
        {
            using var directory = DataDirectory.Hold(folder.FullName);
            using (var database = Open(directory))
            {
                _ = Migrator.Run(database, DateTimeOffset.UnixEpoch);
            }

            return File.ReadAllBytes(directory.DatabasePath);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static Database Open(DataDirectory directory)
    {
        SqliteLibrary.Load();
        var options = new SqliteStoreOptions { DataDirectory = directory.Root };
        return StoreFile.Open(directory.DatabasePath, options, options.WriterCacheKibibytes, create: true);
    }
}
