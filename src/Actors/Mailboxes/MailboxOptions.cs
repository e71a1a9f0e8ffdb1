using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Mailboxes;

/// <summary>Limits and timeouts of mailbox actors.</summary>
public sealed record MailboxOptions
{
    /// <summary>It holds 1.8 million messages, and is a sixteenth of the memory of a pod of the chart.</summary>
    internal const long DefaultClosedFolderBytes = 128 * 1024 * 1024;

    /// <summary>The options that a node runs with. Phones poll every 15 minutes.</summary>
    internal static MailboxOptions OfNode { get; } = new() { IdleTimeout = TimeSpan.FromMinutes(20) };

    /// <summary>
    /// The maximum number of requests stashed while a mailbox loads. The default is 1024, the same as the actor's
    /// queue.
    /// </summary>
    public int StashCapacity { get; init; } = 1024;

    /// <summary>
    /// How long an idle mailbox stays in memory. With the default of 5 minutes, a polling client finds its mailbox
    /// loaded, and one that has left holds no memory.
    /// </summary>
    public TimeSpan IdleTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// The maximum number of mailboxes in memory. The default is 50,000. Each takes about 1 KiB plus 32 bytes per
    /// message in INBOX. At the limit, the longest idle mailbox is unloaded.
    /// </summary>
    public int AliveMax { get; init; } = 50_000;

    /// <summary>
    /// How long requests are refused after a failed load. The default is 1 s, so that an unavailable store is not
    /// flooded.
    /// </summary>
    public TimeSpan RetryAfter { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>The timeout for opening a mailbox, including its load. The default is 10 s.</summary>
    public TimeSpan OpenDeadline { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The timeout for a removal or another change, including its commit. The default is 30 s, since at QUIT the client
    /// waits for nothing else.
    /// </summary>
    public TimeSpan DeleteDeadline { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The maximum number of messages that one commit copies, moves, flags or removes. A larger command takes several
    /// commits. The default of 1,000 delays other mail by some tens of milliseconds.
    /// </summary>
    internal int MessagesPerCommit { get; init; } = 1000;

    /// <summary>
    /// If INBOX has more messages than this, its message list is loaded only when POP3 needs it. The default is 100, so
    /// that a small maildrop is opened with one load.
    /// </summary>
    internal int InboxListedMax { get; init; } = 100;

    /// <summary>The size of the node's cache of folders that no session has selected, in bytes.</summary>
    internal long ClosedFolderBytesMax { get; init; } = DefaultClosedFolderBytes;

    /// <summary>Each shard's equal share of the limit. The shards have about the same number of mailboxes.</summary>
    internal int AliveMaxOfShard => Math.Max((AliveMax + ShardGroup.Count - 1) / ShardGroup.Count, 1);
}
