using SQLitePCL;

namespace MailCluster.Storage.Sqlite;

/// <summary>Opens connections to the store's file with the required settings, and explains failures.</summary>
internal static class StoreFile
{
    public static Database Open(string path, SqliteStoreOptions options, int cacheKibibytes, bool create = false)
    {
        var isNew = new FileInfo(path) is not { Exists: true, Length: > 0 };
        var database = Database.Open(path, create, cacheKibibytes, options.BusyPatience);
        try
        {
            // These must be set before the first page is written. On an existing file they would cause a write.
            if (isNew)
            {
                database.Execute("PRAGMA page_size=8192");
                database.Execute("PRAGMA auto_vacuum=INCREMENTAL");
            }

            if (database.ScalarText("PRAGMA journal_mode=WAL") != "wal")
            {
                throw new StoreOpenException(
                    $"The database {path} cannot use a write-ahead log on this file system.");
            }

            database.Execute("PRAGMA synchronous=FULL");
            database.Execute("PRAGMA wal_autocheckpoint=0");

            // Deleted data must not remain readable in the file. By default SQLite leaves it there.
            database.Execute("PRAGMA secure_delete=ON");
            return database;
        }
        catch (Exception)
        {
            database.Dispose();
            throw;
        }
    }

    public static StoreOpenException Explain(string path, SqliteFault fault)
    {
        var advice = fault.Code switch
        {
            raw.SQLITE_CORRUPT or raw.SQLITE_NOTADB =>
                "It is damaged or is not a MailCluster database: restore a backup.",
            raw.SQLITE_FULL => "The disk is full.",
            raw.SQLITE_CANTOPEN or raw.SQLITE_PERM or raw.SQLITE_READONLY =>
                "It must be readable and writable by the server's user.",
            raw.SQLITE_BUSY or raw.SQLITE_LOCKED => "Another program has it open.",
            _ => "The disk or its file system failed.",
        };
        return new StoreOpenException(
            $"The database {path} cannot be opened. {advice} {fault.Message}", fault);
    }
}
