using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Outbound;

/// <summary>The messages that <see cref="OutboundActor"/> and its <see cref="DomainActor"/>s receive.</summary>
internal static class OutboundProtocol
{
    /// <summary>New rows were committed to a queue.</summary>
    /// <param name="Rows">The new rows. If empty, they must be read from the store.</param>
    public sealed record Arrived(QueueKey Queue, ImmutableArray<SpoolRow> Rows);

    /// <summary>An operator has requested an immediate retry of the domain, even if it is in backoff.</summary>
    public sealed record Retry(QueueKey Queue);

    /// <summary>An operator has held or removed rows of the queue.</summary>
    public sealed record Withdrawn(QueueKey Queue);

    public sealed record ShardsAcquired
    {
        public static readonly ShardsAcquired Instance = new();
    }

    /// <summary>These shards are being handed to other nodes, so no new transfer may start for them.</summary>
    public sealed record Leaving(ImmutableHashSet<int> Shards);

    /// <summary>Other nodes have taken over some domains.</summary>
    public sealed record ShardsReleased
    {
        public static readonly ShardsReleased Instance = new();
    }

    /// <summary>The timer for the next due domain or scan has fired.</summary>
    public sealed record Wake
    {
        public static readonly Wake Instance = new();
    }

    /// <summary>One page of a scan of the outbound queues. The page is null if the read failed.</summary>
    public sealed record Looked(LookPage? Page);

    /// <summary>Is sent by a domain's actor that has no more work.</summary>
    /// <param name="NotificationsReceived">
    /// The number of notifications that the actor has received. If more were sent, it is not stopped.
    /// </param>
    /// <param name="Next">When the next row is due, or null if nothing is queued.</param>
    /// <param name="BackoffUntil">The end of the domain's backoff. It does not apply to tenants' own routes.</param>
    public sealed record Finished(
        string Domain, int NotificationsReceived, DateTimeOffset? Next, DateTimeOffset BackoffUntil);

    /// <summary>The due rows of a queue. They are null if the read failed.</summary>
    /// <param name="IsAll">True if no other rows are due.</param>
    public sealed record RowsRead(QueueKey Queue, ImmutableArray<SpoolRow>? Rows, bool IsAll);

    /// <summary>The domain's non-empty queues. They are null if the read failed.</summary>
    public sealed record QueuesRead(ImmutableArray<QueueDue>? Queues);

    public sealed record TransferEnded(QueueKey Queue, ImmutableArray<SpoolRow> Rows, SendEnd End);

    /// <summary>The domain's backoff has been recorded.</summary>
    public sealed record BackoffStarted(DateTimeOffset Until);

    /// <summary>Tells whether the store has a failure recorded for the domain.</summary>
    public sealed record FailureRead(bool IsRecorded);

    /// <summary>A delay has ended, or there may be room for another transfer.</summary>
    public sealed record GoOn
    {
        public static readonly GoOn Instance = new();
    }

    /// <summary>The pause after a failure has ended.</summary>
    public sealed record PauseOver
    {
        public static readonly PauseOver Instance = new();
    }

    /// <summary>Tells a domain's actor to reread the due rows from the store.</summary>
    public sealed record Refresh
    {
        public static readonly Refresh Instance = new();
    }

    public sealed record IdleOver
    {
        public static readonly IdleOver Instance = new();
    }
}

/// <summary>One page of a scan of the outbound queues.</summary>
/// <param name="Failures">All domains in backoff. Only the first page lists them.</param>
/// <param name="Next">Where the next page starts, or null if this is the last page.</param>
internal sealed record LookPage(
    ImmutableArray<DomainTrouble> Failures, ImmutableArray<QueueDue> Queues, QueueKey? Next);

/// <summary>
/// The result of an attempt to send one message, as <see cref="DomainActor"/> receives it. The transport's own result
/// is a <see cref="TransferEnd"/>, from which <see cref="OutboundDispatcher"/> derives this one.
/// </summary>
internal abstract record SendEnd
{
    private SendEnd()
    {
    }

    /// <summary>The server replied, and the result is stored.</summary>
    /// <param name="IsSlowedDown">True if the server replied 421, or deferred recipients and accepted none.</param>
    public sealed record Settled(bool IsSlowedDown) : SendEnd;

    /// <summary>The failed attempt is stored, and the server asked us to stop sending for now.</summary>
    public sealed record Throttled(Unreachable Why) : SendEnd;

    /// <summary>
    /// The rows were deferred, bounced, dropped or delivered here, and that is stored. The result says nothing about
    /// the domain's servers.
    /// </summary>
    public sealed record Deferred : SendEnd
    {
        public static readonly Deferred Instance = new();
    }

    /// <summary>No server of the domain could be reached. The rows are unchanged.</summary>
    public sealed record Unreachable(string Host, RemoteReply Reply) : SendEnd;

    /// <summary>The server refused a further connection from a source pool. The rows are unchanged.</summary>
    public sealed record Crowded : SendEnd
    {
        public static readonly Crowded Instance = new();
    }

    /// <summary>The rows are unchanged, because the store failed or no server was contacted.</summary>
    public sealed record Untouched : SendEnd
    {
        public static readonly Untouched Instance = new();
    }

    /// <summary>The tenant has reached its per-minute limit. The rows are unchanged.</summary>
    public sealed record TooMany : SendEnd
    {
        public static readonly TooMany Instance = new();
    }
}
