using SQLitePCL;

namespace MailCluster.Storage.Sqlite;

/// <summary>One connection, owned by one thread at a time, with the statements prepared on it.</summary>
internal sealed class Database : IDisposable
{
    private readonly Dictionary<string, Statement> _statements = [];
    private readonly sqlite3 _handle;
    private readonly int _busyMilliseconds;

    private Database(sqlite3 handle, TimeSpan busyPatience)
    {
        _handle = handle;
        _busyMilliseconds = (int)busyPatience.TotalMilliseconds;
    }

    public bool InTransaction => raw.sqlite3_get_autocommit(_handle) == 0;

    public int Changes => raw.sqlite3_changes(_handle);

    /// <exception cref="SqliteFault">It cannot be opened.</exception>
    public static Database Open(
        string path, bool create, int cacheKibibytes, TimeSpan busyPatience, bool isReadOnly = false)
    {
        // No mutex: a connection belongs to one thread. No URI: a path is a path.
        var mode = (isReadOnly ? raw.SQLITE_OPEN_READONLY : raw.SQLITE_OPEN_READWRITE) | raw.SQLITE_OPEN_NOMUTEX
            | (create ? raw.SQLITE_OPEN_CREATE : 0);
        if (raw.sqlite3_open_v2(path, out var handle, mode, null) != raw.SQLITE_OK)
        {
            var fault = SqliteFault.Of(handle);
            handle.Dispose();
            throw fault;
        }

        var database = new Database(handle, busyPatience);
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

    public void Execute(string sql)
    {
        if (raw.sqlite3_exec(_handle, sql) != raw.SQLITE_OK)
        {
            throw SqliteFault.Of(_handle);
        }
    }

    /// <summary>Prepared at first use and kept: <paramref name="sql"/> has to be a constant.</summary>
    public Statement Get(string sql) =>
        _statements.TryGetValue(sql, out var statement) ? statement : _statements[sql] = new(_handle, sql);

    /// <summary>The same for a statement that is written for both engines.</summary>
    public Statement GetShared(string sql) => _statements.TryGetValue(sql, out var statement)
        ? statement : _statements[sql] = new(_handle, SqliteQueries.Translate(sql));

    /// <summary>The first column of the first row; 0 when there is none.</summary>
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
        // A full disk or a failed write may have rolled it back already.
        if (InTransaction)
        {
            Get("ROLLBACK").Run();
        }
    }

    /// <summary>
    /// Several reads in one transaction: each transaction takes a lock in the file, and after a commit of the writer it
    /// begins with an empty cache.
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

    /// <summary>Copies of the log what no reader needs there; waits for nobody.</summary>
    /// <returns>Frames in the log and frames of them copied to the database; equal when the log can start
    /// anew.</returns>
    public (int Log, int Copied) CopyLog() => Checkpoint(raw.SQLITE_CHECKPOINT_PASSIVE);

    /// <summary>
    /// Cuts the log's file to nothing when all of it is copied and nobody reads in it; otherwise it stays as it is.
    /// Never waits: who waits for a reader here keeps everybody else from writing.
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
    /// Writes all that is committed at this moment over <paramref name="copy"/>, in steps. Others read and write here
    /// meanwhile; only the log cannot begin anew.
    /// </summary>
    /// <param name="stepped">After each step, with the pages copied and all pages; what it throws ends the
    /// copy.</param>
    public void CopyTo(Database copy, int pagesPerStep, Action<long, long> stepped)
    {
        // What is read first fixes the moment: without it each commit of another connection would begin the copy anew.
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
                    // The copy's connection hears of it when the backup is finished, and not before.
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

    /// <summary>Pages that this connection has written since the last call.</summary>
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
