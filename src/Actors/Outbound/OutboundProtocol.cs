using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Actors.Outbound;

/// <summary>What <see cref="OutboundActor"/> and its <see cref="DomainActor"/>s receive.</summary>
internal static class OutboundProtocol
{
    /// <summary>Something was committed for a queue.</summary>
    /// <param name="Rows">Empty: it is in the store.</param>
    public sealed record Arrived(QueueKey Queue, ImmutableArray<SpoolRow> Rows);

    /// <summary>An operator wants the domain tried now, whatever it answered before.</summary>
    public sealed record Retry(QueueKey Queue);

    /// <summary>An operator has held or removed rows of the queue.</summary>
    public sealed record Withdrawn(QueueKey Queue);

    /// <summary>This node has become the home of domains.</summary>
    public sealed record HomesArrived
    {
        public static readonly HomesArrived Instance = new();
    }

    /// <summary>Other nodes will be the home of these shards: nothing of them is begun any more.</summary>
    public sealed record Leaving(ImmutableHashSet<int> Shards);

    /// <summary>Other nodes have become the home of domains.</summary>
    public sealed record HomesLeft
    {
        public static readonly HomesLeft Instance = new();
    }

    /// <summary>Something is due.</summary>
    public sealed record Wake
    {
        public static readonly Wake Instance = new();
    }

    /// <summary>A page of a look through the store; null: it could not be read.</summary>
    public sealed record Looked(LookPage? Page);

    /// <summary>Sent by a domain's actor that has nothing to do.</summary>
    /// <param name="Heard">How many times it was told of arrivals: when it was told once more, it goes on.</param>
    /// <param name="Next">When something is due again; null: nothing waits.</param>
    /// <param name="RestsUntil">Its hosts are not tried before that; tenants' own routes are.</param>
    public sealed record Finished(string Domain, int Heard, DateTimeOffset? Next, DateTimeOffset RestsUntil);

    /// <summary>Rows of a queue were read; null: they could not be.</summary>
    /// <param name="IsAll">Nothing else is due.</param>
    public sealed record RowsRead(QueueKey Queue, ImmutableArray<SpoolRow>? Rows, bool IsAll);

    /// <summary>Queues of the domain that have something waiting; null: they could not be read.</summary>
    public sealed record QueuesRead(ImmutableArray<QueueDue>? Queues);

    public sealed record TransferEnded(QueueKey Queue, ImmutableArray<SpoolRow> Rows, SendEnd End);

    /// <summary>What waits for the domain has been told to rest.</summary>
    public sealed record Rested(DateTimeOffset Until);

    /// <summary>Whether the store has trouble noted of the domain.</summary>
    public sealed record TroubleRead(bool IsNoted);

    /// <summary>The pause is over, or there may be room for another transfer.</summary>
    public sealed record GoOn
    {
        public static readonly GoOn Instance = new();
    }

    /// <summary>Time for a domain's actor to read from the store what is due.</summary>
    public sealed record Refresh
    {
        public static readonly Refresh Instance = new();
    }

    public sealed record IdleOver
    {
        public static readonly IdleOver Instance = new();
    }
}

/// <summary>Some of what waits in the store.</summary>
/// <param name="Troubles">All of them, in the first page only.</param>
/// <param name="Next">Where to go on; null: this was the last.</param>
internal sealed record LookPage(
    ImmutableArray<DomainTrouble> Troubles, ImmutableArray<QueueDue> Queues, QueueKey? Next);

/// <summary>How sending one message ended.</summary>
internal abstract record SendEnd
{
    private SendEnd()
    {
    }

    /// <summary>What the host said is in the store.</summary>
    /// <param name="IsSlowedDown">The host said 421, or deferred recipients and took none.</param>
    public sealed record Settled(bool IsSlowedDown) : SendEnd;

    /// <summary>The failed attempt is in the store, and the server asked us to stop sending for now.</summary>
    public sealed record Throttled(Unreachable Why) : SendEnd;

    /// <summary>A failed attempt is in the store, for a reason that says nothing of the domain's hosts.</summary>
    public sealed record Deferred : SendEnd
    {
        public static readonly Deferred Instance = new();
    }

    public sealed record Unreachable(string Host, RemoteReply Reply) : SendEnd;

    /// <summary>The rows are as they were: the store did not answer, or no host was asked.</summary>
    public sealed record Untouched : SendEnd
    {
        public static readonly Untouched Instance = new();
    }

    /// <summary>The tenant has sent as many messages as it may in a minute; the rows are as they were.</summary>
    public sealed record TooMany : SendEnd
    {
        public static readonly TooMany Instance = new();
    }
}
