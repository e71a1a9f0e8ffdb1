using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Delivery;

/// <summary>How a visit to a mailbox ended.</summary>
internal enum VisitEnd
{
    /// <summary>Nothing is left that could go now.</summary>
    Empty,

    /// <summary>All that was looked at has arrived; there may be more.</summary>
    More,

    /// <summary>Something did not arrive.</summary>
    Failed,
}

/// <summary>What <see cref="SpoolActor"/> receives.</summary>
internal static class SpoolProtocol
{
    /// <summary>Rows of these have been committed, or are due because somebody said so.</summary>
    public sealed record Arrived(ImmutableArray<MailboxId> Mailboxes);

    /// <summary>There may be rows for mailboxes that had their home elsewhere.</summary>
    public sealed record HomesArrived
    {
        public static readonly HomesArrived Instance = new();
    }

    public sealed record Tick
    {
        public static readonly Tick Instance = new();
    }

    /// <param name="Mailboxes">Null: the store could not be read.</param>
    /// <param name="Oldest">When the oldest of all rows that wait was queued.</param>
    public sealed record Swept(SpoolMailboxes? Mailboxes, DateTimeOffset? Oldest);

    /// <param name="RetryAfter">Pause before the next visit when this one has failed.</param>
    public sealed record Visited(MailboxId Mailbox, VisitEnd End, TimeSpan RetryAfter);
}
