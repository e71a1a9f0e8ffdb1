using MailCluster.Actors.Runtime;
using MailCluster.Shared.Cluster;

namespace MailCluster.Actors.Cluster;

/// <summary>A request whose effect a move of its shard discards, so it may be repeated during a hand-off.</summary>
internal interface IResetByMove;

/// <summary>A request whose sender goes on without a reply, so it does not wait for a slow hand-off.</summary>
internal interface IOptionalRequest;

/// <summary>
/// Tells a planned move of a shard from a failure. Deadlines are meant for failures, so a request waits beyond its
/// deadline for a move that is only slow (invariant I7).
/// </summary>
internal sealed class HandOffs(EntityRelay relay, RelayOptions options)
{
    /// <inheritdoc cref="RelayOptions.HandOffTimeout"/>
    public TimeSpan Timeout => options.HandOffTimeout;

    /// <summary>
    /// True if no node seems to have failed. Nodes that join or leave need no link, because they are in the table
    /// before their links open and after they close.
    /// </summary>
    public bool IsHealthy => relay.Owners.IsLeased && relay.Transport.Region is not null && relay.Owners.Nodes.All(
        node => node.State == NodeState.Down || node.Id == relay.Owners.Self.Id
            || (node.LeaseLeft > TimeSpan.Zero && (node.State != NodeState.Up || relay.Transport.IsUp(node.Peer))));

    /// <summary>Returns whether a hand-off may be the reason why a request to this shard has no reply.</summary>
    /// <param name="seen">Where the shard was when the request began to wait.</param>
    public bool MayDelay(ShardId shard, ShardHome seen) =>
        (seen.Kind == HomeKind.Moving || relay.Owners.Find(shard) != seen
            || relay.Owners.Nodes.Any(static node => node.State == NodeState.Draining))
        && IsHealthy;

    /// <summary>
    /// Akka can drop a request silently during a hand-off. A repeatable request is therefore interrupted if it still
    /// has no reply some time after its shard has got a new owner.
    /// </summary>
    public void OwnersChanged()
    {
        var moved = relay.Pending.FindAll(request => request.IsRepeatedAfterMove
            && relay.Owners.Find(request.Shard) is { Kind: HomeKind.Here or HomeKind.There } now
            && now != request.Seen);
        if (moved.Length > 0)
        {
            _ = InterruptLaterAsync(moved);
        }
    }

    private async Task InterruptLaterAsync(PendingRequest[] requests)
    {
        Array.ForEach(requests, static request => request.IsRepeatedAfterMove = false);
        await Task.Delay(options.RepeatAfterMove, relay.Time);
        foreach (var request in requests)
        {
            // This has no effect on a request that has its reply.
            request.Asker.Refuse(AskFailure.Interrupted);
        }
    }
}
