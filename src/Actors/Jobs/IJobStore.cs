namespace MailCluster.Actors.Jobs;

/// <param name="IsOwn">True if this node runs the job.</param>
internal sealed record JobClaim(bool IsOwn, string Position, DateTimeOffset? LastSuccess);

/// <summary>Stores the node and the progress of each job that runs once per cluster.</summary>
internal interface IJobStore
{
    /// <summary>Takes the job unless another running node has it. It writes only when the owner changes.</summary>
    ValueTask<JobClaim> ClaimAsync(string name, CancellationToken cancellationToken);

    /// <summary>Changes nothing if this node has lost the job.</summary>
    Task SaveAsync(string name, string position, DateTimeOffset success, CancellationToken cancellationToken);

    Task ReleaseAsync(string name, CancellationToken cancellationToken);
}
