using System.Collections.Immutable;

namespace MailCluster.Actors.Storage;

/// <summary>An <see cref="IOutboundStore"/> that finds queues by time, without reading those due later.</summary>
internal interface IUpcomingQueues
{
    /// <summary>Lists the queue and time of the first rows that are due until then. A queue may repeat.</summary>
    ValueTask<ImmutableArray<QueueDue>> ListUpcomingAsync(
        DateTimeOffset until, int limit, CancellationToken cancellationToken);
}
