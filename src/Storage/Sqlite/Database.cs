using System.Runtime.InteropServices;
using SQLitePCL;

namespace MailCluster.Storage.Sqlite;

/// <summary>An SQLite connection with its prepared statements. Only one thread at a time may use it.</summary>
internal sealed class Database : IDisposable
{
    private readonly Dictionary<string, Statement> _statements = [];
    private readonly sqlite3 _handle;
    private readonly int _busyMilliseconds;

    private Database(sqlite3 handle, TimeSpan busyTimeout)
    {
        _handle = handle;
        _busyMilliseconds = (int)busyTimeout.TotalMilliseconds;
    }

    public bool InTransaction => raw.sqlite3_get_autocommit(_handle) == 0;

    public int Changes => raw.sqlite3_changes(_handle);

    /// <exception cref="SqliteFault">The database cannot be opened.</exception>
    public static Database Open(
        string path, bool create, int cacheKibibytes, TimeSpan busyTimeout, bool isReadOnly = false)
    {
        // NOMUTEX is safe because one thread owns the connection. URI parsing stays off, so a path is taken literally.
        var mode = (isReadOnly ? raw.SQLITE_OPEN_READONLY : raw.SQLITE_OPEN_READWRITE) | raw.SQLITE_OPEN_NOMUTEX
            | (create ? raw.SQLITE_OPEN_CREATE : 0);
        if (raw.sqlite3_open_v2(path, out var handle, mode, null) != raw.SQLITE_OK)
        {
            var fault = SqliteFault.Of(handle);
            handle.Dispose();
            throw fault;
        }

        var database = new Database(handle, busyTimeout);
        try
        {
            _ = raw.sqlite3_busy_timeout(handle, database._busyMilliseconds);
            database.Execute($"PRAGMA cache_size=-{cacheKibibytes}");
            return database;
        }
        catch (SqliteFault)
        {
            database.Dispose();
            throw;
        }
    }

    /// <summary>Opens an empty database that never touches the disk.</summary>
    public static Database OpenInMemory()
    {
        SqliteLibrary.Load();
        var database = Open(":memory:", create: true, cacheKibibytes: 2000, TimeSpan.Zero);
        database.Execute("PRAGMA temp_store = MEMORY");
        return database;
    }

    /// <summary>Opens a read-only copy of a result of <see cref="Serialize"/>.</summary>
    /// <exception cref="SqliteFault">There is not enough memory.</exception>
    public static Database Deserialize(ArraySegment<byte> image)
    {
        var database = OpenInMemory();

        // SQLite frees this memory when the database is closed, or at once if the call fails.
        var copy = raw.sqlite3_malloc64(image.Count + 1);
        var result = raw.SQLITE_NOMEM;
        if (copy != IntPtr.Zero)
        {
            Marshal.Copy(image.Array!, image.Offset, copy, image.Count);
            result = raw.sqlite3_deserialize(
                database._handle, "main", copy, image.Count, image.Count,
                raw.SQLITE_DESERIALIZE_FREEONCLOSE | raw.SQLITE_DESERIALIZE_READONLY);
        }

        if (result != raw.SQLITE_OK)
        {
            database.Dispose();
            throw new SqliteFault(result, raw.sqlite3_errstr(result).utf8_to_string());
        }

        return database;
    }

    /// <summary>Returns the bytes that the database would have as a file.</summary>
    public byte[] Serialize()
    {
        var copy = raw.sqlite3_serialize(_handle, "main", out var length, 0);
        if (copy == IntPtr.Zero)
        {
            throw SqliteFault.Of(_handle);
        }

        try
        {
            var image = new byte[length];
            Marshal.Copy(copy, image, 0, image.Length);
            return image;
        }
        finally
        {
            raw.sqlite3_free(copy);
        }
    }

    public void Execute(string sql)
    {
        if (raw.sqlite3_exec(_handle, sql) != raw.SQLITE_OK)
        {
            throw SqliteFault.Of(_handle);
        }
    }

    /// <summary>
    /// Prepares a statement on first use and caches it, so <paramref name="sql"/> must be a constant.
    /// </summary>
    public Statement Get(string sql) =>
        _statements.TryGetValue(sql, out var statement) ? statement : _statements[sql] = new(_handle, sql);

    /// <summary>Prepares and caches a statement that is written for both engines, translating it for SQLite.</summary>
    public Statement GetShared(string sql) => _statements.TryGetValue(sql, out var statement)
        ? statement : _statements[sql] = new(_handle, SqliteQueries.Translate(sql));

    /// <summary>Returns the first column of the first row, or 0 if there is no row.</summary>
    public long Scalar(string sql)
    {
        var statement = Get(sql);
        var value = statement.Step() ? statement.Long(0) : 0;
        statement.Reset();
        return value;
    }

    public string ScalarText(string sql)
    {
        var statement = Get(sql);
        var value = statement.Step() ? statement.Text(0) : string.Empty;
        statement.Reset();
        return value;
    }

    public void Rollback()
    {
        // SQLite may already have rolled back after a full disk or a failed write.
        if (InTransaction)
        {
            Get("ROLLBACK").Run();
        }
    }

    /// <summary>
    /// Runs several reads in one transaction. Each transaction takes a file lock and, after a commit by the writer,
    /// starts with an empty page cache.
    /// </summary>
    public T ReadTogether<T>(Func<T> read)
    {
        Get("BEGIN").Run();
        try
        {
            return read();
        }
        finally
        {
            Rollback();
        }
    }

    /// <inheritdoc cref="BlobCursor"/>
    public BlobCursor Blobs(string table, string column) => new(_handle, table, column);

    /// <summary>Runs a passive checkpoint, which copies what it can without waiting for readers or writers.</summary>
    /// <returns>The frames in the log and the frames copied. If they are equal, the log can restart.</returns>
    public (int Log, int Copied) CopyLog() => Checkpoint(raw.SQLITE_CHECKPOINT_PASSIVE);

    /// <summary>
    /// Truncates the log file if it is fully checkpointed and has no readers. It never waits, because waiting for a
    /// reader here would block all writes.
    /// </summary>
    public void CutLog()
    {
        _ = raw.sqlite3_busy_timeout(_handle, 0);
        try
        {
            _ = Checkpoint(raw.SQLITE_CHECKPOINT_TRUNCATE);
        }
        finally
        {
            _ = raw.sqlite3_busy_timeout(_handle, _busyMilliseconds);
        }
    }

    /// <summary>
    /// Copies a snapshot of the database over <paramref name="copy"/>, in steps. Other connections can read and write
    /// meanwhile, but the write-ahead log cannot restart.
    /// </summary>
    /// <param name="stepped">
    /// Called after each step with the copied and the total pages. An exception from it aborts the copy.
    /// </param>
    public void CopyTo(Database copy, int pagesPerStep, Action<long, long> stepped)
    {
        // The first read pins a snapshot. Without it, every commit on another connection would restart the copy.
        Execute("BEGIN");
        try
        {
            _ = Scalar("SELECT count(*) FROM sqlite_master");
            using var backup = raw.sqlite3_backup_init(copy._handle, "main", _handle, "main");
            if (backup is null || backup.IsInvalid)
            {
                throw SqliteFault.Of(copy._handle);
            }

            int result;
            do
            {
                result = raw.sqlite3_backup_step(backup, pagesPerStep);
                if (result is not (raw.SQLITE_OK or raw.SQLITE_DONE))
                {
                    // The destination connection gets the error only when the backup is finished.
                    _ = raw.sqlite3_backup_finish(backup);
                    throw new SqliteFault(result, raw.sqlite3_errstr(result).utf8_to_string());
                }

                var pages = raw.sqlite3_backup_pagecount(backup);
                stepped(pages - raw.sqlite3_backup_remaining(backup), pages);
            }
            while (result != raw.SQLITE_DONE);

            if (raw.sqlite3_backup_finish(backup) != raw.SQLITE_OK)
            {
                throw SqliteFault.Of(copy._handle);
            }
        }
        finally
        {
            Rollback();
        }
    }

    /// <summary>Returns the number of pages that this connection has written since the last call.</summary>
    public int TakePagesWritten()
    {
        const int cacheWrite = 9;
        _ = raw.sqlite3_db_status(_handle, cacheWrite, out var current, out _, 1);
        return current;
    }

    public void Dispose()
    {
        foreach (var statement in _statements.Values)
        {
            statement.Dispose();
        }

        _statements.Clear();
        _handle.Dispose();
    }

    private (int Log, int Copied) Checkpoint(int mode)
    {
        var result = raw.sqlite3_wal_checkpoint_v2(_handle, "main", mode, out var log, out var copied);
        return result is raw.SQLITE_OK or raw.SQLITE_BUSY
            ? (Math.Max(log, 0), Math.Max(copied, 0))
            : throw SqliteFault.Of(_handle);
    }
}
