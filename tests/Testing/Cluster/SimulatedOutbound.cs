using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Testing.Cluster;

/// <summary>
/// The outbound part of a simulated database: delivery failures, counters and queries over the spool rows. It is as
/// strict as the real store and answers without delay.
/// </summary>
/// <param name="rows">Returns the spool rows, ordered by id.</param>
public sealed class SimulatedOutbound(Func<IEnumerable<SpoolRow>> rows)
{
    private readonly Dictionary<(AccountId User, long Hour), long> _sent = [];

    public SortedDictionary<string, DomainTrouble> Failures { get; } = new(StringComparer.Ordinal);

    /// <summary>Returns why the operation cannot be written after the earlier ones, or null if it can.</summary>
    public string? Fault(StoreOperation.CountSent count, IEnumerable<StoreOperation> before)
    {
        var hour = Hour(count.Now);
        var waiting = before.OfType<StoreOperation.CountSent>().Where(other => other.User == count.User).ToList();
        var (inHour, inDay) = Count(count.User, count.Now);
        inHour += count.Recipients + waiting.Where(other => Hour(other.Now) == hour).Sum(other => other.Recipients);
        inDay += count.Recipients + waiting.Where(other => Hour(other.Now) > hour - 24 && Hour(other.Now) <= hour)
            .Sum(other => other.Recipients);
        return (count.PerHour > 0 && inHour > count.PerHour) || (count.PerDay > 0 && inDay > count.PerDay)
            ? "more recipients than its user may send to" : null;
    }

    /// <summary>Applies an operation. Operations unrelated to outbound mail are ignored.</summary>
    public void Write(StoreOperation operation)
    {
        switch (operation)
        {
            case StoreOperation.NoteTrouble noted:
                Failures[noted.Trouble.Domain] = noted.Trouble;
                break;
            case StoreOperation.ClearTrouble cleared:
                Failures.Remove(cleared.Domain);
                break;
            case StoreOperation.CountSent count:
                var key = (count.User, Hour(count.Now));
                _sent[key] = _sent.GetValueOrDefault(key) + count.Recipients;
                break;
        }
    }

    public (long Hour, long Day) Count(AccountId user, DateTimeOffset now) => (
        _sent.GetValueOrDefault((user, Hour(now))),
        Enumerable.Range(0, 24).Sum(back => _sent.GetValueOrDefault((user, Hour(now) - back))));

    public ImmutableArray<QueueDue> ListQueues(QueueKey? after, int limit) =>
    [
        .. Active().GroupBy(row => row.Remote!.Queue)
            .Where(queue => after is null || Order(queue.Key).CompareTo(Order(after.Value)) > 0)
            .OrderBy(queue => Order(queue.Key)).Take(limit)
            .Select(queue => new QueueDue(queue.Key, queue.Min(row => row.NextAttempt!.Value))),
    ];

    public ImmutableArray<SpoolRow> ListDue(QueueKey queue, DateTimeOffset until, int limit) =>
    [
        .. Active().Where(row => row.Remote!.Queue == queue && row.NextAttempt <= until)
            .OrderBy(row => row.DueSince).Take(limit),
    ];

    public ImmutableArray<SpoolRow> ListLate(
        string domain, DateTimeOffset acceptedBefore, SpoolMarks without, int limit) =>
    [
        .. Active()
            .Where(row => row.Remote!.Queue.Domain == domain && row.Queued < acceptedBefore
                && (row.Remote.Marks & without) == 0)
            .OrderBy(row => row.Queued).Take(limit).OrderBy(row => row.Id.Value),
    ];

    public ImmutableArray<SpoolRow> ListCopies(BodyId body, int limit) =>
    [
        .. Active().Where(row => row.Body == body)
            .OrderByDescending(row => row.Remote!.HasFailed).ThenBy(row => row.NextAttempt).Take(limit),
    ];

    public ImmutableArray<DomainTrouble> ListDomainFailures(string? after, int limit) =>
        [.. Failures.Values.Where(failure => string.CompareOrdinal(failure.Domain, after) > 0).Take(limit)];

    public ImmutableArray<SpoolRow> ListMarked(SpoolMarks marks, string? user, SpoolId after, int limit) =>
    [
        .. rows().Where(row => row.Id.Value > after.Value && row.Remote is { } remote && (remote.Marks & marks) != 0
            && (user is null || row.Envelope.AuthenticatedUser == user)).Take(limit),
    ];

    private static long Hour(DateTimeOffset time) => time.ToUnixTimeSeconds() / 3600;

    private static OrderKey Order(QueueKey queue) => new(queue);

    private IEnumerable<SpoolRow> Active() => rows().Where(row => row is { Remote.IsHeld: false, IsParked: false });

    /// <summary>Orders queues by shard, name and tenant.</summary>
    private readonly record struct OrderKey(QueueKey Queue) : IComparable<OrderKey>
    {
        public int CompareTo(OrderKey other) =>
            Queue.Shard != other.Queue.Shard ? Queue.Shard.CompareTo(other.Queue.Shard)
            : string.CompareOrdinal(Queue.Domain, other.Queue.Domain) is var names and not 0 ? names
            : Queue.Tenant.Value.CompareTo(other.Queue.Tenant.Value);
    }
}
