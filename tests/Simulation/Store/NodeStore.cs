using System.Collections.Immutable;
using System.Text;
using MailCluster.Actors.Storage;
using MailCluster.Shared;
using MailCluster.Shared.Cluster;
using MailCluster.Testing.Cluster;

namespace MailCluster.Simulation.Store;

/// <summary>The store of one incarnation: its database connections and its in-memory commit queues.</summary>
internal sealed class NodeStore : IMailboxStore, IBodyStore, ISpoolStore, IOutboundStore
{
    private readonly MailDatabase _database;
    private readonly SimulatedProcess _process;
    private readonly Chance _chance;
    private TaskCompletionSource _disconnected = new();

    public NodeStore(MailDatabase database, SimulatedProcess process, NodePeer self, Chance chance)
    {
        _database = database;
        _process = process;
        _chance = chance;
        Self = self;
        Committer = new NodeCommitter(this, process);
        database.Add(this);
    }

    /// <summary>The incarnation whose writes the fencing check validates.</summary>
    public NodePeer Self { get; set; }

    public NodeCommitter Committer { get; }

    /// <summary>Packets between this node and the database are lost.</summary>
    public bool IsCutOff { get; set; }

    /// <summary>Always 0, because only a metric uses it.</summary>
    public long Count => 0;

    private bool IsReachable => !IsCutOff && !_database.IsUnavailable;

    /// <summary>Resets every connection.</summary>
    public void Disconnect()
    {
        var before = _disconnected;
        _disconnected = new TaskCompletionSource();
        before.SetResult();
    }

    /// <summary>
    /// Sends one batch and waits for its outcome. It is called inside the process but runs outside it.
    /// </summary>
    public Task<TransactionAnswer> ExecuteAsync(Transaction transaction) =>
        _process.Outside(() => SendAsync(transaction));

    /// <summary>
    /// Returns whether the transaction committed, or null if the database is unreachable and the caller must retry.
    /// </summary>
    public Task<bool?> FindTokenAsync(Transaction transaction) => _process.Outside(() => LookUpAsync(transaction));

    BodyId IBodyStore.NextId() => new(_database.NextId());

    SpoolId ISpoolStore.NextId() => new(_database.NextId());

    public ValueTask<MailboxImage?> LoadAsync(MailboxId mailbox, CancellationToken cancellationToken) =>
        ReadAsync(() => _database.Rows.Load(mailbox));

    Task<byte[]?> IMailboxStore.SettleAsync(WriteKey key) =>
        _process.Outside(async () => await await QueryAsync(() => _database.SettleAsync(key)));

    public ValueTask<SpoolMailboxes> ListMailboxesAsync(
        MailboxId? from, DateTimeOffset now, int limit, CancellationToken cancellationToken) =>
        ReadAsync(() => _database.Rows.Due(from, now, limit));

    public ValueTask<ImmutableArray<SpoolRow>> ListDueAsync(
        MailboxId mailbox, DateTimeOffset until, int limit, CancellationToken cancellationToken) =>
        ReadAsync(() => _database.Rows.Due(mailbox, until, limit));

    public ValueTask<DateTimeOffset?> FindOldestAsync(CancellationToken cancellationToken) =>
        ReadAsync(_database.Rows.OldestSpooled);

    public ValueTask<ImmutableArray<SpoolRow>> ListAsync(
        SpoolFilter filter, SpoolId after, int limit, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<SpoolRow?> FindAsync(SpoolId id, CancellationToken cancellationToken) =>
        ReadAsync(() => _database.Rows.Find(id));

    public ValueTask<ImmutableArray<QueueDue>> ListQueuesAsync(
        QueueKey? after, int limit, CancellationToken cancellationToken) =>
        ReadAsync(() => _database.Rows.Outbound.ListQueues(after, limit));

    public ValueTask<ImmutableArray<SpoolRow>> ListDueAsync(
        QueueKey queue, DateTimeOffset until, int limit, CancellationToken cancellationToken) =>
        ReadAsync(() => _database.Rows.Outbound.ListDue(queue, until, limit));

    public ValueTask<ImmutableArray<SpoolRow>> ListLateAsync(
        string domain, DateTimeOffset acceptedBefore, SpoolMarks without, int limit,
        CancellationToken cancellationToken) =>
        ReadAsync(() => _database.Rows.Outbound.ListLate(domain, acceptedBefore, without, limit));

    public ValueTask<DomainTrouble?> FindTroubleAsync(string domain, CancellationToken cancellationToken) =>
        ReadAsync(() => _database.Rows.Outbound.Failures.GetValueOrDefault(domain));

    public ValueTask<ImmutableArray<DomainTrouble>> ListTroublesAsync(
        string? after, int limit, CancellationToken cancellationToken) =>
        ReadAsync(() => _database.Rows.Outbound.ListDomainFailures(after, limit));

    public ValueTask<(long Hour, long Day)> CountSentAsync(
        AccountId user, DateTimeOffset now, CancellationToken cancellationToken) =>
        ReadAsync(() => _database.Rows.Outbound.Count(user, now));

    public ValueTask<ImmutableArray<SpoolRow>> ListCopiesAsync(
        BodyId body, int limit, CancellationToken cancellationToken) =>
        ReadAsync(() => _database.Rows.Outbound.ListCopies(body, limit));

    public ValueTask<ImmutableArray<SpoolRow>> ListMarkedAsync(
        SpoolMarks marks, string? user, SpoolId after, int limit, CancellationToken cancellationToken) =>
        ReadAsync(() => _database.Rows.Outbound.ListMarked(marks, user, after, limit));

    public ValueTask<ImportStanding> FindImportAsync(
        MailboxId mailbox, string key, string? foreignUniqueId, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<int> ReadAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken) => ReadAsync(() =>
    {
        var rest = _database.Rows.TextOf(body).AsSpan((int)offset);
        return Encoding.ASCII.GetBytes(rest[..Math.Min(rest.Length, destination.Length)], destination.Span);
    });

    public ValueTask ReadStagedAsync(
        BodyId body, long offset, Memory<byte> destination, CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    public ValueTask<bool> ExistsAsync(BodyId body, CancellationToken cancellationToken) =>
        ReadAsync(() => _database.Rows.HasBody(body));

    public ValueTask<int> ReadMessageAsync(
        MailboxId mailbox, MessageNumber number, BodyId body, Memory<byte> destination,
        CancellationToken cancellationToken) =>
        throw new NotSupportedException();

    /// <summary>Runs one query, which may be slow or fail.</summary>
    public ValueTask<T> ReadAsync<T>(Func<T> read) => new(_process.Outside(() => QueryAsync(read)));

    private TimeSpan Way() => _chance.OneIn(20) ? _chance.Milliseconds(0, 5) : _chance.Milliseconds(0, 1);

    private async Task<TransactionAnswer> SendAsync(Transaction transaction)
    {
        await _database.DelayAsync(Way());
        if (!IsReachable)
        {
            // The connection is either refused immediately or times out.
            await _database.DelayAsync(_chance.OneIn(2) ? Way() : _database.CommandTimeout);
            return new(TransactionEnd.NotBegun);
        }

        var executed = _database.ExecuteAsync(transaction);
        var broken = _disconnected.Task;
        await Task.WhenAny(executed, broken, _database.DelayAsync(_database.CommandTimeout));
        await _database.DelayAsync(Way());
        return executed.IsCompleted && !broken.IsCompleted && IsReachable
            ? await executed ?? TransactionAnswer.Unknown
            : TransactionAnswer.Unknown;
    }

    private async Task<bool?> LookUpAsync(Transaction transaction)
    {
        await _database.DelayAsync(Way());
        if (!IsReachable)
        {
            await _database.DelayAsync(TimeSpan.FromMilliseconds(200));
            return null;
        }

        var isCommitted = await _database.FindTokenAsync(transaction);
        await _database.DelayAsync(Way());
        return IsReachable ? isCommitted : null;
    }

    private async Task<T> QueryAsync<T>(Func<T> read)
    {
        await _database.DelayAsync(Way());
        var broken = _disconnected.Task;
        if (IsReachable)
        {
            // Read now, so the result misses anything committed while the reply is in flight.
            var rows = read();
            await _database.DelayAsync(Way() + _database.ReadTime);
            if (IsReachable && !broken.IsCompleted)
            {
                return rows;
            }
        }

        await _database.DelayAsync(_chance.OneIn(2) ? Way() : _database.CommandTimeout);
        throw new StoreUnavailableException("The simulated database does not answer.");
    }
}
