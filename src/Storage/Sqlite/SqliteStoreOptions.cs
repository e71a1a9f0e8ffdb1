using MailCluster.Actors.Storage;
using MailCluster.Storage.Sweeps;
using MailCluster.Storage.Upgrades;

namespace MailCluster.Storage.Sqlite;

/// <summary>Settings of the embedded store.</summary>
public sealed record SqliteStoreOptions
{
    /// <summary>The directory is created with mode 0700 if it does not exist.</summary>
    public required string DataDirectory { get; init; }

    /// <summary>
    /// The number of reader threads. With two, a read that waits for the disk does not block cached reads.
    /// </summary>
    public int ReaderThreads { get; init; } = 2;

    /// <summary>
    /// The maximum number of queued reads; further reads fail as unavailable. It exceeds the number of connections that
    /// a node has.
    /// </summary>
    public int ReadsWaitingMax { get; init; } = 65_536;

    /// <summary>The maximum number of bytes in the commit queue. A slow disk writes 64 MiB in seconds.</summary>
    public long LaneOctetsMax { get; init; } = 64L * 1024 * 1024;

    /// <summary>The maximum number of write batches and directory changes in the commit queue.</summary>
    public int LaneUnitsMax { get; init; } = 16_384;

    /// <summary>
    /// The maximum bytes per transaction, which limits how long the first write batch waits for the last.
    /// </summary>
    public long BatchOctetsMax { get; init; } = 8L * 1024 * 1024;

    public int BatchUnitsMax { get; init; } = 1_024;

    /// <summary>
    /// The writer's page cache in KiB. It is small because a large message must not add more than 4 MiB to the process.
    /// The operating system caches the rest, and measurements showed no slowdown.
    /// </summary>
    public int WriterCacheKibibytes { get; init; } = 1024;

    /// <summary>The page cache of each reader, in KiB.</summary>
    public int ReaderCacheKibibytes { get; init; } = 512;

    /// <summary>The size of the write-ahead log, in bytes, at which a background checkpoint starts.</summary>
    public long CheckpointFromOctets { get; init; } = 64L * 1024 * 1024;

    /// <summary>The size in bytes above which the write-ahead log file is truncated once it has no readers.</summary>
    public long WalOctetsMax { get; init; } = 256L * 1024 * 1024;

    /// <summary>How long a write waits while another program is writing to the database.</summary>
    public TimeSpan BusyPatience { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a body is kept after its last reference, and after the last read of a download.</summary>
    public TimeSpan UnreferencedFor { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>How long the chunks of an incompletely received message are kept.</summary>
    public TimeSpan StagedFor { get; init; } = TimeSpan.FromHours(1);

    /// <summary>
    /// How long the store remembers which messages were imported. An import that is repeated within this time creates
    /// no duplicates. Each record takes about 50 bytes.
    /// </summary>
    public TimeSpan ImportMarksFor { get; init; } = TimeSpan.FromDays(90);

    public RemovedKeeping Removed { get; init; } = new();

    public TimeSpan SweepInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>A node turns this off, because it runs the store's jobs together with its others.</summary>
    internal bool RunsOwnJobs { get; init; } = true;

    internal MigrationGuard BeforeMigration { get; init; } = static (_, _) => ValueTask.CompletedTask;

    internal SweepOptions Sweeps =>
        new(SweepInterval, Removed.MessagesFor, UnreferencedFor, StagedFor, ImportMarksFor);

    /// <summary>
    /// Tombstones (records of expunged UIDs) kept per mailbox. At twice this number, the older half is deleted.
    /// </summary>
    public int TombstonesPerMailbox { get; init; } = 10_000;
}
