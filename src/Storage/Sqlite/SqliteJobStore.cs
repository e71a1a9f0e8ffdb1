using MailCluster.Actors.Jobs;

namespace MailCluster.Storage.Sqlite;

/// <summary>Stores the progress of jobs. A single node has them all.</summary>
internal sealed class SqliteJobStore(ISqlEngine engine) : IJobStore
{
    public async ValueTask<JobClaim> ClaimAsync(string name, CancellationToken cancellationToken) =>
        await engine.ReadAsync(
            session => session.FindAsync(
                "SELECT resume_at, last_success FROM job WHERE name = $1",
                static row => new JobClaim(true, row.Text(0), row.Time(1)), name),
            cancellationToken).ConfigureAwait(false) ?? new(true, "", null);

    public Task SaveAsync(string name, string position, DateTimeOffset success, CancellationToken cancellationToken) =>
        engine.WriteAsync(
            session => session.RunAsync(
                "INSERT OR REPLACE INTO job (name, resume_at, last_success) VALUES ($1, $2, $3)", name, position,
                success.ToUnixTimeMilliseconds()),
            cancellationToken);

    public Task ReleaseAsync(string name, CancellationToken cancellationToken) => Task.CompletedTask;
}
