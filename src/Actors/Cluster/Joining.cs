using MailCluster.Actors.Storage;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>
/// Registers this node in the cluster. If a lease exists under its name, the node waits: the lease of a killed previous
/// run expires, whereas a running node with the same name keeps renewing it. It does not wait for a run that has
/// provably ended.
/// </summary>
internal sealed class Joining(
    MemberDependencies dependencies, NodeRegistration registration, IIncarnationRecord? record)
{
    /// <summary>A node that renews this often is running. One renewal can still arrive after a node's death.</summary>
    private const int RenewalsOfRunningNode = 2;

    /// <summary>How long a failing database is tried.</summary>
    private readonly TimeSpan _timeout = dependencies.Options.LeaseDuration * 2.5;

    /// <summary>How long a running node with the same name gets to exit.</summary>
    private readonly TimeSpan _exitTime = dependencies.Options.Pace * 2.5;

    /// <exception cref="NodeNameTakenException">A running node has the same name.</exception>
    /// <exception cref="StoreUnavailableException">The database did not respond within the time allowed.</exception>
    public async Task<NodeLease> JoinAsync(CancellationToken cancellationToken)
    {
        var since = dependencies.Time.GetTimestamp();
        NodeRow? holder = null;
        var renewals = 0;
        while (true)
        {
            try
            {
                var (lease, refusal) = await InTimeAsync(TryAsync, cancellationToken);
                if (lease is not null)
                {
                    return lease;
                }

                // The holder's lease may be longer than this node's, so only its renewals show that it is running.
                var before = holder;
                var table = await InTimeAsync(dependencies.Store.ReadAsync, cancellationToken);
                holder = table.Nodes.FirstOrDefault(
                    node => node.Name.Equals(registration.Name, StringComparison.OrdinalIgnoreCase));
                if (holder is { State: not NodeState.Down } && record?.HasEnded(table.Cluster, holder.Peer) == true)
                {
                    await MarkDownAsync(holder.Peer, cancellationToken);
                    continue;
                }

                renewals = holder?.Peer != before?.Peer ? 0
                    : holder?.LeaseLeft < before?.LeaseLeft ? renewals : renewals + 1;
                if (renewals >= RenewalsOfRunningNode && dependencies.Time.GetElapsedTime(since) > _exitTime)
                {
                    throw new NodeNameTakenException(
                        $"{refusal} That node is running and renews its lease. Give this node another Node.Name, "
                        + "or stop the other node.");
                }

                if (before is null && holder is not null)
                {
                    ClusterLog.NameTaken(dependencies.Log, refusal!, holder.LeaseLeft);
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

    /// <summary>Does what the previous process would have done at an orderly exit.</summary>
    private async Task MarkDownAsync(NodePeer predecessor, CancellationToken cancellationToken)
    {
        _ = await InTimeAsync(
            stop => dependencies.Store.SetStateAsync(predecessor, NodeState.Down, stop), cancellationToken);
        ClusterLog.PredecessorEnded(dependencies.Log, predecessor.Incarnation.Value);
    }

    private async Task<(NodeLease? Lease, string? Refusal)> TryAsync(CancellationToken cancellationToken)
    {
        var sent = dependencies.Time.GetTimestamp();
        var answer =
            await dependencies.Store.JoinAsync(registration, dependencies.Options.LeaseDuration, cancellationToken);
        return (answer.Peer is { } self ? new NodeLease(dependencies, self, sent) : null, answer.Refusal);
    }

    private async Task<T> InTimeAsync<T>(Func<CancellationToken, Task<T>> call, CancellationToken cancellationToken)
    {
        using var timeout = dependencies.Timeout();
        using var both = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            return await call(both.Token);
        }
        catch (OperationCanceledException late) when (!cancellationToken.IsCancellationRequested)
        {
            throw new StoreUnavailableException("The database did not answer in time.", late);
        }
    }
}
