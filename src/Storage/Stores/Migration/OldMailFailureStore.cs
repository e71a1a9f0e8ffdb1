namespace MailCluster.Storage.Stores.Migration;

/// <summary>
/// Counts the failed logins at old servers for all nodes. A login is counted before it is tried, and taken back if it
/// succeeds, so parallel attempts cannot pass a limit.
/// </summary>
internal sealed class OldMailFailureStore(ISqlEngine engine, TimeProvider time)
{
    private const long WindowMilliseconds = 60 * 60 * 1000;

    private const string Count = """
        INSERT INTO old_mail_failure AS f (subject, since, failures) VALUES ($1, $2, 1)
        ON CONFLICT (subject) DO UPDATE SET
            failures = CASE WHEN f.since <= $3 THEN 1 ELSE f.failures + 1 END,
            since = CASE WHEN f.since <= $3 THEN $2 ELSE f.since END
        WHERE f.since <= $3 OR f.failures < $4
        """;

    private long Now => time.GetUtcNow().ToUnixTimeMilliseconds();

    /// <summary>Returns false, and counts nothing, if the subject has reached its limit.</summary>
    public async Task<bool> TryCountAsync(string subject, int limit, CancellationToken cancel) =>
        await engine.WriteBookkeepingAsync(
            session => session.RunAsync(Count, subject, Now, Now - WindowMilliseconds, limit), cancel)
            .ConfigureAwait(false) > 0;

    public Task TakeBackAsync(string subject, CancellationToken cancel) => engine.WriteBookkeepingAsync(
        session => session.RunAsync(
            "UPDATE old_mail_failure SET failures = failures - 1 WHERE subject = $1 AND failures > 0", subject),
        cancel);

    public async Task DeleteExpiredAsync(CancellationToken cancel)
    {
        // An idle node does not write.
        var expired = Now - WindowMilliseconds;
        var oldest = await engine.ReadAsync(
            static session => session.NumberAsync("SELECT min(since) FROM old_mail_failure"), cancel)
            .ConfigureAwait(false);
        if (oldest <= expired)
        {
            _ = await engine.WriteBookkeepingAsync(
                session => session.RunAsync("DELETE FROM old_mail_failure WHERE since <= $1", expired), cancel)
                .ConfigureAwait(false);
        }
    }
}
