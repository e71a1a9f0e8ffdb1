using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Delivery;

/// <summary>The result of a visit: one round of deliveries from the spool to a mailbox.</summary>
internal enum VisitEnd
{
    /// <summary>No deliverable rows are left.</summary>
    Empty,

    /// <summary>All rows that were read have been delivered, and there may be more.</summary>
    More,

    /// <summary>At least one row was not delivered.</summary>
    Failed,
}

/// <summary>The messages that <see cref="SpoolActor"/> receives.</summary>
internal static class SpoolProtocol
{
    /// <summary>These mailboxes have newly committed rows, or rows that an administrator has made due.</summary>
    public sealed record Arrived(ImmutableArray<MailboxId> Mailboxes);

    /// <summary>This node has taken over shards, whose mailboxes may have spool rows.</summary>
    public sealed record ShardsAcquired
    {
        public static readonly ShardsAcquired Instance = new();
    }

    public sealed record Tick
    {
        public static readonly Tick Instance = new();
    }

    /// <param name="Mailboxes">Null if the store could not be read.</param>
    /// <param name="Oldest">When the oldest waiting row was queued.</param>
    public sealed record Swept(SpoolMailboxes? Mailboxes, DateTimeOffset? Oldest);

    /// <param name="RetryAfter">The delay before the next round of deliveries, if this one failed.</param>
    public sealed record Visited(MailboxId Mailbox, VisitEnd End, TimeSpan RetryAfter);
}
