namespace MailCluster.Storage.Sqlite;

/// <summary>
/// Tracks the size of the write-ahead log. The writer adds pages, and checkpoints report what remains.
/// </summary>
internal sealed class WriteAheadLog(string path, long checkpointFromOctets) : IDisposable
{
    // A frame is a page of 8192 bytes plus its header.
    private const long FrameOctets = 8192 + 24;

    private readonly AutoResetEvent _due = new(false);
    private long _frames;
    private long _uncopied;

    /// <summary>
    /// Held during a checkpoint. SQLite rejects a concurrent checkpoint, which then leaves the log unchanged.
    /// </summary>
    public Lock Copying { get; } = new();

    /// <summary>The number of bytes from the start of the log to its last frame.</summary>
    public long Octets => Volatile.Read(ref _frames) * FrameOctets;

    /// <summary>The size of the log file, which shrinks only when it is truncated.</summary>
    public long FileOctets => new FileInfo(path) is { Exists: true } file ? file.Length : 0;

    /// <summary>The number of bytes that are not yet checkpointed.</summary>
    public long UncopiedOctets => Volatile.Read(ref _uncopied) * FrameOctets;

    public void Written(int pages)
    {
        _ = Interlocked.Add(ref _frames, pages);
        if (Interlocked.Add(ref _uncopied, pages) * FrameOctets >= checkpointFromOctets)
        {
            _ = _due.Set();
        }
    }

    /// <summary>Waits until a checkpoint is due, <see cref="StopWaiting"/> is called, or the timeout expires.</summary>
    public void WaitUntilDue(TimeSpan longest) => _ = _due.WaitOne(longest);

    public void StopWaiting() => _ = _due.Set();

    /// <summary>
    /// Records a checkpoint's result. The few frames added since then are counted by the next checkpoint.
    /// </summary>
    public void Copied(int log, int copied)
    {
        // A fully checkpointed log restarts with the next write.
        Volatile.Write(ref _frames, log == copied ? 0 : log);
        Volatile.Write(ref _uncopied, log - copied);
    }

    public void Dispose() => _due.Dispose();
}
