using MailCluster.Actors.Storage;
using MailCluster.Storage.Sweeps;

namespace MailCluster.Storage.Postgres;

/// <summary>The settings of one node's PostgreSQL store.</summary>
public sealed record PostgresStoreOptions
{
    /// <summary>
    /// The number of commit connections, each with its own commit queue. Several write at once when a commit is slow or
    /// the queue is long.
    /// </summary>
    public int CommitConnections { get; init; } = 4;

    /// <summary>The maximum number of read connections.</summary>
    public int ReadConnections { get; init; } = 12;

    /// <summary>The maximum number of reads that wait for a connection. Further reads fail as unavailable.</summary>
    public int ReadsWaitingMax { get; init; } = 65_536;

    /// <summary>
    /// The maximum number of bytes in all commit queues together. A slow disk writes 64 MiB in seconds.
    /// </summary>
    public long LaneOctetsMax { get; init; } = 64L * 1024 * 1024;

    /// <summary>The maximum number of write batches in all commit queues together.</summary>
    public int LaneUnitsMax { get; init; } = 16_384;

    /// <summary>
    /// The maximum bytes per transaction, which limits how long the first write batch waits for the last.
    /// </summary>
    public long BatchOctetsMax { get; init; } = 8L * 1024 * 1024;

    public int BatchUnitsMax { get; init; } = 1_024;

    /// <summary>
    /// How long the database may stay silent, while connecting or during a reply, before it counts as unavailable.
    /// A node derives it from its lease.
    /// </summary>
    public TimeSpan Silence { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>The longest pause between two attempts to reach an unavailable database.</summary>
    public TimeSpan ProbeInterval { get; init; } = TimeSpan.FromSeconds(0.5);

    /// <summary>How long a body is kept after its last reference, and after the last read of a download.</summary>
    public TimeSpan UnreferencedFor { get; init; } = TimeSpan.FromMinutes(10);

    /// <summary>How long the chunks of an incompletely received message are kept.</summary>
    public TimeSpan StagedFor { get; init; } = TimeSpan.FromHours(1);

    /// <summary>How long the store remembers which messages were imported.</summary>
    public TimeSpan ImportMarksFor { get; init; } = TimeSpan.FromDays(90);

    public RemovedKeeping Removed { get; init; } = new();

    public TimeSpan SweepInterval { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>A node turns this off, because it runs the store's jobs together with its others.</summary>
    internal bool RunsOwnJobs { get; init; } = true;

    /// <summary>How long a write batch or a directory change waits for a lock before it fails.</summary>
    internal TimeSpan LockWaitMax { get; init; } = TimeSpan.FromMinutes(1);

    internal SweepOptions Sweeps =>
        new(SweepInterval, Removed.MessagesFor, UnreferencedFor, StagedFor, ImportMarksFor);

    /// <summary>
    /// Tombstones (records of expunged UIDs) kept per mailbox. At twice this number, the older half is deleted.
    /// </summary>
    public int TombstonesPerMailbox { get; init; } = 10_000;

    /// <summary>
    /// Returns <see cref="Silence"/> for a lease. An operator who lengthens the lease expects longer pauses of the node
    /// or the database. A stop can take three times as long if the database hangs, which sets the upper limit.
    /// </summary>
    internal static TimeSpan SilenceFor(TimeSpan lease) =>
        TimeSpan.FromSeconds(Math.Clamp(Math.Floor(lease.TotalSeconds * 0.8), 2, 15));
}
