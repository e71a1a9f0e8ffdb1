using System.Collections.Immutable;

namespace MailCluster.Storage.ObjectStorage;

/// <summary>The queue of bodies that could not be stored in their configured form.</summary>
internal sealed class UnmovedBodies(ISqlEngine engine, TimeProvider time)
{
    private const long Batch = 16;

    /// <summary>A failed move is retried after this time.</summary>
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(20);

    /// <summary>A body is queued before its commit. After this time, no commit can follow.</summary>
    private static readonly TimeSpan CommitWithin = TimeSpan.FromHours(1);

    private volatile bool _hasNew;

    private long Now => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Returns whether this node has queued a body since the last call.</summary>
    public bool TakeNews() => Interlocked.Exchange(ref _hasNew, false);

    public async Task AddAsync(long body)
    {
        _ = await engine.WriteBookkeepingAsync(
            session => session.RunAsync(
                "INSERT INTO unmoved_body (body, since, due) VALUES ($1, $2, $2) ON CONFLICT DO NOTHING", body, Now),
            CancellationToken.None).ConfigureAwait(false);
        _hasNew = true;
    }

    /// <summary>Returns the next bodies that are due, and sets the time of their retry.</summary>
    public Task<ImmutableArray<long>> TakeDueAsync(CancellationToken cancellationToken) => engine.WriteBookkeepingAsync(
        session => session.NumbersAsync(
            "UPDATE unmoved_body SET due = $2 WHERE due <= $1 AND body IN "
            + "(SELECT body FROM unmoved_body WHERE due <= $1 ORDER BY due LIMIT $3) RETURNING body",
            Now, Now + (long)RetryAfter.TotalMilliseconds, Batch),
        cancellationToken);

    /// <param name="exists">If false, the entry stays for as long as the body may still be committed.</param>
    public Task RemoveAsync(long body, bool exists, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(
            session => session.RunAsync(
                "DELETE FROM unmoved_body WHERE body = $1 AND since < $2",
                body, exists ? long.MaxValue : Now - (long)CommitWithin.TotalMilliseconds),
            cancellationToken);

    /// <summary>Counts the committed bodies in the queue, up to 100,000.</summary>
    public async ValueTask<long> CountAsync(CancellationToken cancellationToken) => await engine.ReadAsync(
        static session => session.NumberAsync(
            "SELECT count(*) FROM (SELECT body FROM unmoved_body LIMIT 100000) u JOIN body b ON b.id = u.body"),
        cancellationToken).ConfigureAwait(false) ?? 0;
}
