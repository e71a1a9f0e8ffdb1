using MailCluster.Actors.Storage;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// Registers this node in the cluster. If a lease exists under its name, the node waits: the lease of a killed previous
/// run expires, whereas a running node with the same name keeps renewing it.
/// </summary>
internal sealed class Joining(MemberDependencies dependencies, NodeRegistration registration)
{
    /// <summary>
    /// Allows one lease period for a previous run, one for a join whose reply was lost, and some latency.
    /// </summary>
    private readonly TimeSpan _timeout = dependencies.Options.LeaseDuration * 2.5;

    /// <exception cref="NodeNameTakenException">A running node has the same name.</exception>
    /// <exception cref="StoreUnavailableException">The database did not respond within the time allowed.</exception>
    public async Task<NodeLease> JoinAsync(CancellationToken cancellationToken)
    {
        var since = dependencies.Time.GetTimestamp();
        var refusals = 0;
        while (true)
        {
            try
            {
                var (lease, refusal) = await TryAsync(cancellationToken);
                if (lease is not null)
                {
                    return lease;
                }

                if (dependencies.Time.GetElapsedTime(since) > _timeout)
                {
                    throw new NodeNameTakenException(
                        $"{refusal} That node is running and renews its lease. Give this node another Node.Name, "
                        + "or stop the other node.");
                }

                if (refusals++ == 0)
                {
                    ClusterLog.NameTaken(dependencies.Log, refusal!, _timeout);
                }
            }
            catch (StoreUnavailableException failure) when (dependencies.Time.GetElapsedTime(since) <= _timeout)
            {
                ClusterLog.JoinFailed(dependencies.Log, failure.Message);
            }

            await Task.Delay(dependencies.Options.RetryAfter, dependencies.Time, cancellationToken);
        }
    }

    /// <summary>
    /// Like <see cref="JoinAsync"/>, but retries every failure until cancelled: a running node that lost its lease has
    /// no operator waiting for an error.
    /// </summary>
    public async Task<NodeLease> JoinAgainAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await JoinAsync(cancellationToken);
            }
            catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
            {
                ClusterLog.RejoinFailed(dependencies.Log, failure.Message);
                await Task.Delay(dependencies.Options.RetryAfter, dependencies.Time, cancellationToken);
            }
        }
    }

    private async Task<(NodeLease? Lease, string? Refusal)> TryAsync(CancellationToken cancellationToken)
    {
        using var timeout = dependencies.Timeout();
        using var both = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        var sent = dependencies.Time.GetTimestamp();
        try
        {
            var answer =
                await dependencies.Store.JoinAsync(registration, dependencies.Options.LeaseDuration, both.Token);
            return (answer.Peer is { } self ? new NodeLease(dependencies, self, sent) : null, answer.Refusal);
        }
        catch (OperationCanceledException late) when (!cancellationToken.IsCancellationRequested)
        {
            throw new StoreUnavailableException("The database did not answer in time.", late);
        }
    }
}
