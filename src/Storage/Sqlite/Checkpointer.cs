using Microsoft.Extensions.Logging;

namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Copies the write-ahead log into the database beside the writer, which then copies the little that was added
/// meanwhile,
/// so that the log starts anew in the same blocks of the disk: overwriting syncs faster than growing.
/// </summary>
internal sealed class Checkpointer : IDisposable
{
    /// <summary>
    /// When writing pauses, a log of this size is copied too: every read searches the log first, and that takes longer
    /// the more it holds (https://sqlite.org/wal.html, "Performance Considerations").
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
        // A copy that fails or gets nowhere is tried again after the next write, not every second.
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

            // While that took its time the writer went on; the second round leaves the writer next to nothing
            // to copy and sync.
            var (log, copied) = _database.CopyLog();
            _wal.Copied(log, copied);
        }

        _freeList.Read(_database);
        _metrics.Checkpoints.Add(1);
        _writer.CopyRest();
    }
}
