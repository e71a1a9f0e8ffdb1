using System.Collections.Immutable;
using MailCluster.Actors.Storage;
using MailCluster.Shared;

namespace MailCluster.Testing.Cluster;

/// <summary>The spool of a simulated store. Rows are kept sorted, and reads have a short delay.</summary>
public sealed class SimulatedSpool : ISpoolStore, IOutboundStore
{
    private static readonly TimeSpan ReadTime = TimeSpan.FromMilliseconds(1);

    private readonly SeededScheduler _scheduler;
    private long _next = 1;

    public SimulatedSpool(SeededScheduler scheduler)
    {
        _scheduler = scheduler;
        Outbound = new SimulatedOutbound(() => Rows.Values);
    }

    public SortedDictionary<SpoolId, SpoolRow> Rows { get; } =
        new(Comparer<SpoolId>.Create((left, right) => left.Value.CompareTo(right.Value)));

    /// <summary>The outbound state, accessible without the read delay.</summary>
    public SimulatedOutbound Outbound { get; }

    /// <summary>The largest number of rows that a single read returned.</summary>
    public int LargestRead { get; private set; }

    public int ReadsToFail { get; set; }

    public long Count => Rows.Count;

    public SpoolId NextId() => new(_next++);

    public void Write(StoreOperation operation)
    {
        switch (operation)
        {
            case StoreOperation.InsertSpool inserted:
                Rows.Add(inserted.Row.Id, inserted.Row);
                break;
            case StoreOperation.TakeSpooled taken:
                Rows.Remove(taken.Id);
                break;
            case StoreOperation.DeferSpooled deferred when Rows.TryGetValue(deferred.Id, out var row):
                Rows[row.Id] = row with
                {
                    Attempts = deferred.Attempts,
                    NextAttempt = deferred.NextAttempt,
                    LastError = deferred.LastError,
                };
                break;
            case StoreOperation.MarkSpooled marked
                when Rows.TryGetValue(marked.Id, out var row) && row.Remote is { } remote:
                var marks = (remote.Marks & ~marked.Removed) | marked.Added;
                Rows[row.Id] = row with { Remote = remote with { Marks = marks } };
                break;
            default:
                Outbound.Write(operation);
                break;
        }
    }

    public async ValueTask<SpoolMailboxes> ListMailboxesAsync(
        MailboxId? from, DateTimeOffset now, int limit, CancellationToken cancellationToken)
    {
        await ReadAsync();
        var mailboxes = Rows.Values.Where(row => row.Remote is null).GroupBy(row => row.Mailbox)
            .Where(group => from is null || Order(group.Key).CompareTo(Order(from.Value)) >= 0)
            .OrderBy(group => Order(group.Key)).ToList();
        return new(
            [.. mailboxes.Take(limit).Where(group => group.Any(row => row.NextAttempt <= now))
                .Select(group => group.Key)],
            mailboxes.Count > limit ? mailboxes[limit].Key : null);
    }

    public async ValueTask<ImmutableArray<SpoolRow>> ListDueAsync(
        MailboxId mailbox, DateTimeOffset until, int limit, CancellationToken cancellationToken)
    {
        await ReadAsync();
        ImmutableArray<SpoolRow> rows =
        [
            .. Rows.Values.Where(row => row.Remote is null && row.Mailbox == mailbox && row.NextAttempt <= until)
                .OrderBy(row => row.NextAttempt).Take(limit),
        ];
        LargestRead = Math.Max(LargestRead, rows.Length);
        return rows;
    }

    public async ValueTask<ImmutableArray<SpoolRow>> ListAsync(
        SpoolFilter filter, SpoolId after, int limit, CancellationToken cancellationToken)
    {
        await ReadAsync();
        return
        [
            .. Rows.Values.Where(row => row.Id.Value > after.Value
                && (filter.Mailbox is null || row.Mailbox == filter.Mailbox)
                && (filter.Recipient is null || Is(row.Envelope.Recipient, filter.Recipient, filter.OtherRecipient))
                && (filter.User is null || row.Envelope.AuthenticatedUser == filter.User)
                && (!filter.IsHeld || row.Remote is { IsHeld: true })
                && (filter.Domain is null || Is(DomainOf(row), filter.Domain, filter.OtherDomain))).Take(limit),
        ];
    }

    public async ValueTask<SpoolRow?> FindAsync(SpoolId id, CancellationToken cancellationToken)
    {
        await ReadAsync();
        return Rows.GetValueOrDefault(id);
    }

    public async ValueTask<DateTimeOffset?> FindOldestAsync(CancellationToken cancellationToken)
    {
        await ReadAsync();
        return Rows.Values.FirstOrDefault(row => row is { Remote: null, IsParked: false })?.Queued;
    }

    public async ValueTask<ImmutableArray<QueueDue>> ListQueuesAsync(
        QueueKey? after, int limit, CancellationToken cancellationToken)
    {
        await ReadAsync();
        return Outbound.ListQueues(after, limit);
    }

    public async ValueTask<ImmutableArray<SpoolRow>> ListDueAsync(
        QueueKey queue, DateTimeOffset until, int limit, CancellationToken cancellationToken)
    {
        await ReadAsync();
        var rows = Outbound.ListDue(queue, until, limit);
        LargestRead = Math.Max(LargestRead, rows.Length);
        return rows;
    }

    public async ValueTask<ImmutableArray<SpoolRow>> ListLateAsync(
        string domain, DateTimeOffset acceptedBefore, SpoolMarks without, int limit,
        CancellationToken cancellationToken)
    {
        await ReadAsync();
        return Outbound.ListLate(domain, acceptedBefore, without, limit);
    }

    public async ValueTask<DomainTrouble?> FindTroubleAsync(string domain, CancellationToken cancellationToken)
    {
        await ReadAsync();
        return Outbound.Failures.GetValueOrDefault(domain);
    }

    public async ValueTask<ImmutableArray<DomainTrouble>> ListTroublesAsync(
        string? after, int limit, CancellationToken cancellationToken)
    {
        await ReadAsync();
        return Outbound.ListDomainFailures(after, limit);
    }

    public async ValueTask<(long Hour, long Day)> CountSentAsync(
        AccountId user, DateTimeOffset now, CancellationToken cancellationToken)
    {
        await ReadAsync();
        return Outbound.Count(user, now);
    }

    public async ValueTask<ImmutableArray<SpoolRow>> ListCopiesAsync(
        BodyId body, int limit, CancellationToken cancellationToken)
    {
        await ReadAsync();
        return Outbound.ListCopies(body, limit);
    }

    public async ValueTask<ImmutableArray<SpoolRow>> ListMarkedAsync(
        SpoolMarks marks, string? user, SpoolId after, int limit, CancellationToken cancellationToken)
    {
        await ReadAsync();
        return Outbound.ListMarked(marks, user, after, limit);
    }

    private static string DomainOf(SpoolRow row) =>
        row.Envelope.Recipient[(row.Envelope.Recipient.LastIndexOf('@') + 1)..];

    private static bool Is(string found, string asked, string? otherForm) =>
        found.Equals(asked, StringComparison.OrdinalIgnoreCase)
        || found.Equals(otherForm, StringComparison.OrdinalIgnoreCase);

    private static (int Shard, long Number) Order(MailboxId mailbox) => (mailbox.Shard, mailbox.Value);

    private async Task ReadAsync()
    {
        await Task.Delay(ReadTime, _scheduler.Time);
        if (ReadsToFail > 0)
        {
            ReadsToFail--;
            throw new StoreUnavailableException("Reads fail.");
        }
    }
}
