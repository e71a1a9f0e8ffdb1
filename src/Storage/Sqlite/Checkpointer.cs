using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Copies the write-ahead log into the database on a background thread. The writer then copies the small remainder, so
/// that the log restarts in the same disk blocks. Overwriting a file syncs faster than growing it.
/// </summary>
internal sealed class Checkpointer : IDisposable
{
    /// <summary>
    /// When writes pause, a log of at least this size is checkpointed too. Every read searches the log first, and a
    /// longer log makes that slower (https://sqlite.org/wal.html, "Performance Considerations").
    /// </summary>
    private const long PauseFromOctets = 1024 * 1024;

    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    private readonly Database _database;
    private readonly Writer _writer;
    private readonly WriteAheadLog _wal;
    private readonly SqliteStoreOptions _options;
    private readonly ILogger _log;
    private readonly StorageMetrics _metrics;
    private readonly FreeList _freeList;
    private readonly Thread _thread;
    private bool _stopped;

    public Checkpointer(Database database, Writer writer, WriterContext context)
    {
        _database = database;
        _writer = writer;
        _wal = context.Wal;
        _options = context.Options;
        _log = context.Log;
        _metrics = context.Metrics;
        _freeList = context.FreeList;
        _thread = new Thread(Run) { Name = "store-checkpoint", IsBackground = true };
        _thread.Start();
    }

    public void Dispose()
    {
        Volatile.Write(ref _stopped, true);
        _wal.StopWaiting();
        _thread.Join();
        _database.Dispose();
    }

    private void Run()
    {
        // A checkpoint that fails or makes no progress is retried after the next write, not every second.
        var tried = 0L;
        while (true)
        {
            var before = _wal.UncopiedOctets;
            _wal.WaitUntilDue(Pause);
            if (Volatile.Read(ref _stopped))
            {
                return;
            }

            var uncopied = _wal.UncopiedOctets;
            var isPause = uncopied == before && uncopied >= PauseFromOctets;
            if (uncopied == tried || (uncopied < _options.CheckpointFromOctets && !isPause))
            {
                continue;
            }

            try
            {
                Copy();
            }
            catch (SqliteFault fault)
            {
                StorageLog.CheckpointFailed(_log, fault.Message);
            }

            tried = _wal.UncopiedOctets == uncopied ? uncopied : 0;
        }
    }

    private void Copy()
    {
        lock (_wal.Copying)
        {
            _ = _database.CopyLog();

            // The writer kept writing during the first pass. A second pass leaves it almost nothing to copy and sync.
            var (log, copied) = _database.CopyLog();
            _wal.Copied(log, copied);
        }

        _freeList.Read(_database);
        _metrics.Checkpoints.Add(1);
        _writer.CopyRest();
    }
}
