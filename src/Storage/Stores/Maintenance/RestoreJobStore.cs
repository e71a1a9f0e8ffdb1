using System.Collections.Immutable;

namespace MailCluster.Storage.Stores.Maintenance;

/// <param name="IsAbandoned">The row says that it runs, but its node has stopped writing to it.</param>
internal sealed record RestoreJobRow(long Id, bool IsAbandoned, string Report);

/// <summary>
/// Records the latest restores, so that any node can show them. Only one may run at a time in the whole cluster,
/// because two would each find the same messages missing.
/// </summary>
internal sealed class RestoreJobStore(ISqlEngine engine, TimeProvider time)
{
    public const long KeptMax = 20;

    /// <summary>A running restore writes its progress every second.</summary>
    public static readonly TimeSpan AbandonedAfter = TimeSpan.FromSeconds(30);

    private const string List = "SELECT id, is_running, updated, report FROM restore_job ";

    private long Now => time.GetUtcNow().ToUnixTimeMilliseconds();

    private long Oldest => Now - (long)AbandonedAfter.TotalMilliseconds;

    /// <returns>The id of the new job, or null if another is running.</returns>
    public Task<long?> TryBeginAsync(string report, CancellationToken cancellationToken) => engine.ChangeAsync<long?>(
        DirectoryScope.Host,
        async session =>
        {
            if (await session.NumberAsync("SELECT id FROM restore_job WHERE is_running = 1 AND updated > $1", Oldest)
                .ConfigureAwait(false) is not null)
            {
                return null;
            }

            var id = (await session.NumberAsync("SELECT max(id) FROM restore_job").ConfigureAwait(false) ?? 0) + 1;
            _ = await session.RunAsync("DELETE FROM restore_job WHERE id <= $1", id - KeptMax).ConfigureAwait(false);
            _ = await session.RunAsync(
                "INSERT INTO restore_job (id, updated, is_running, report) VALUES ($1, $2, 1, $3)", id, Now, report)
                .ConfigureAwait(false);
            return id;
        },
        static _ => default, cancellationToken);

    /// <returns>False if a later job has begun because this one seemed abandoned. This one must then stop.</returns>
    public async Task<bool> UpdateAsync(long id, bool isRunning, string report) => await engine.WriteAsync(
        session => session.RunAsync(
            "UPDATE restore_job SET updated = $2, is_running = $3, report = $4 WHERE id = $1 "
            + "AND id = (SELECT max(id) FROM restore_job)", id, Now, isRunning ? 1 : 0, report),
        CancellationToken.None).ConfigureAwait(false) > 0;

    /// <summary>Lists the jobs, newest first.</summary>
    public ValueTask<ImmutableArray<RestoreJobRow>> ListAsync(CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.ListAsync(List + "ORDER BY id DESC", Read), cancellationToken);

    public ValueTask<RestoreJobRow?> FindAsync(long id, CancellationToken cancellationToken) =>
        engine.ReadAsync(session => session.FindAsync(List + "WHERE id = $1", Read, id), cancellationToken);

    private RestoreJobRow Read(ISqlRow row) =>
        new(row.Number(0), row.Number(1) != 0 && row.Number(2) <= Oldest, row.Text(3));
}
