using MailCluster.Actors.Jobs;
using MailCluster.Shared.Cluster;

namespace MailCluster.Storage.Postgres;

/// <summary>
/// Gives each job to one node. The claim lasts as long as the node's lease, so it needs no renewal or clock of its own.
/// </summary>
/// <param name="self">Returns this node's current incarnation.</param>
internal sealed class PostgresJobStore(ISqlEngine engine, Func<NodePeer> self) : IJobStore
{
    // In all statements, $1 is the job, $2 this node and $3 its incarnation. A draining node has the state 2.
    private const string IsRunning =
        "EXISTS (SELECT FROM node n WHERE n.state < 2 AND n.lease_until > clock_timestamp() AND (n.id, n.incarnation)";

    private const string IsTaken = $"{IsRunning} = (j.node, j.incarnation))";
    private const string IsOwn = "j.node = $2 AND j.incarnation = $3";

    private const string Find =
        $"SELECT CASE WHEN NOT {IsRunning} = ($2, $3)) THEN 'other' WHEN {IsOwn} THEN 'own' "
        + $"WHEN {IsTaken} THEN 'other' ELSE 'free' END, coalesce(j.resume_at, ''), coalesce(j.last_success, 0) "
        + "FROM (SELECT 1) one LEFT JOIN job j ON j.name = $1";

    private const string Take =
        "INSERT INTO job AS j (name, node, incarnation) VALUES ($1, $2, $3) "
        + $"ON CONFLICT (name) DO UPDATE SET node = $2, incarnation = $3 WHERE NOT {IsTaken}";

    public async ValueTask<JobClaim> ClaimAsync(string name, CancellationToken cancellationToken)
    {
        var (isFree, claim) = await FindAsync(name, cancellationToken).ConfigureAwait(false);
        if (!isFree)
        {
            return claim;
        }

        await WriteAsync(Take, Keys(name), cancellationToken).ConfigureAwait(false);
        return (await FindAsync(name, cancellationToken).ConfigureAwait(false)).Claim;
    }

    public Task SaveAsync(string name, string position, DateTimeOffset success, CancellationToken cancellationToken) =>
        WriteAsync(
            $"UPDATE job j SET resume_at = $4, last_success = $5 WHERE name = $1 AND {IsOwn}",
            [.. Keys(name), position, success.ToUnixTimeMilliseconds()], cancellationToken);

    public Task ReleaseAsync(string name, CancellationToken cancellationToken) =>
        WriteAsync($"UPDATE job j SET node = 0 WHERE name = $1 AND {IsOwn}", Keys(name), cancellationToken);

    private object[] Keys(string name)
    {
        var node = self();
        return [name, (long)node.Id.Value, node.Incarnation.Value];
    }

    private async Task<(bool IsFree, JobClaim Claim)> FindAsync(string name, CancellationToken cancellationToken) =>
        (await engine.ReadAsync(
            session => session.ListAsync(
                Find,
                static row => (row.Text(0) == "free",
                    new JobClaim(row.Text(0) == "own", row.Text(1), row.Number(2) == 0 ? null : row.Time(2))),
                Keys(name)),
            cancellationToken).ConfigureAwait(false))[0];

    private Task<int> WriteAsync(string sql, object[] values, CancellationToken cancellationToken) =>
        engine.WriteBookkeepingAsync(session => session.RunAsync(sql, values), cancellationToken);
}
