using MailCluster.Shared.Cluster;
using Microsoft.Extensions.Logging;

namespace MailCluster.Actors.Cluster;

/// <summary>Log messages of cluster membership; event ids 3000 to 3099.</summary>
internal static partial class ClusterLog
{
    [LoggerMessage(
        3000, LogLevel.Information,
        "{Refusal} If that is a previous run of this node, its lease will expire within {Wait}. Retrying the join "
        + "until then.")]
    public static partial void NameTaken(ILogger log, string refusal, TimeSpan wait);

    [LoggerMessage(3001, LogLevel.Information, "Joined as node {Node}, incarnation {Incarnation}.")]
    public static partial void Joined(ILogger log, int node, long incarnation);

    [LoggerMessage(3002, LogLevel.Information, "The node is up and accepts shards.")]
    public static partial void Up(ILogger log);

    [LoggerMessage(
        3003, LogLevel.Warning,
        "Could not renew this node's lease: {Problem} The lease is valid for another {Left}. Retrying.")]
    public static partial void RenewalFailed(ILogger log, string problem, TimeSpan left);

    [LoggerMessage(
        3004, LogLevel.Error,
        "This node's lease expired because it could not be renewed in time. The node serves none of its {Shards} "
        + "shards until the database responds again.")]
    public static partial void Lapsed(ILogger log, int shards);

    [LoggerMessage(
        3005, LogLevel.Information,
        "The lease is valid again: this node resumes serving its {Shards} shards.")]
    public static partial void Regained(ILogger log, int shards);

    [LoggerMessage(
        3006, LogLevel.Error,
        "Another node has taken over from this one (incarnation {Incarnation}) because its lease had expired. "
        + "This node rejoins as a new incarnation. Check whether it was paused or could not reach the database.")]
    public static partial void Lost(ILogger log, long incarnation);

    [LoggerMessage(
        3007, LogLevel.Error,
        "Could not rejoin the cluster: {Problem} Retrying. This node has no shards until it rejoins.")]
    public static partial void RejoinFailed(ILogger log, string problem);

    [LoggerMessage(
        3008, LogLevel.Warning, "Could not read the table of nodes and shards: {Problem} Retrying.")]
    public static partial void ReadFailed(ILogger log, string problem);

    [LoggerMessage(
        3009, LogLevel.Error,
        "The table of nodes and shards is older than the one this node read before: the database was rolled back "
        + "(restored from a backup, or failed over to a lagging replica). The node uses the table as it is now.")]
    public static partial void SetBack(ILogger log);

    [LoggerMessage(
        3010, LogLevel.Warning,
        "Node {Node}, incarnation {Incarnation}, is dead: its {Shards} shards were freed for reassignment.")]
    public static partial void Claimed(ILogger log, int node, long incarnation, int shards);

    [LoggerMessage(
        3011, LogLevel.Information,
        "The shards of node {Node} were not claimed: it is alive again, or another node claimed them first.")]
    public static partial void ClaimRefused(ILogger log, int node);

    [LoggerMessage(
        3012, LogLevel.Warning,
        "Could not claim the shards of dead node {Node}: {Problem} This node and the others will retry.")]
    public static partial void ClaimFailed(ILogger log, int node, string problem);

    [LoggerMessage(3014, LogLevel.Warning, "Could not take ownership of unassigned shards: {Problem} Retrying.")]
    public static partial void AssignFailed(ILogger log, string problem);

    [LoggerMessage(
        3016, LogLevel.Warning,
        "Could not hand over {Shards} shards: {Problem} Retrying. They are unavailable until the database "
        + "confirms the handover.")]
    public static partial void HandOverFailed(ILogger log, int shards, string problem);

    [LoggerMessage(
        3017, LogLevel.Warning,
        "Handing over {Shards} shards with work that did not finish within {Patience}. The store will reject its "
        + "late writes.")]
    public static partial void LeftUndone(ILogger log, int shards, TimeSpan patience);

    [LoggerMessage(3018, LogLevel.Information, "Drain started: handing {Shards} shards to other nodes.")]
    public static partial void Draining(ILogger log, int shards);

    [LoggerMessage(3019, LogLevel.Information, "Drain complete: all shards were handed to other nodes.")]
    public static partial void Drained(ILogger log);

    [LoggerMessage(
        3020, LogLevel.Warning,
        "This node is stopping with {Shards} shards because no other node is up to take them. The next node that "
        + "starts will take them.")]
    public static partial void NobodyTakes(ILogger log, int shards);

    [LoggerMessage(
        3021, LogLevel.Warning,
        "Could not mark this node as down in the database: {Problem} Other nodes will notice when its lease expires.")]
    public static partial void LeaveFailed(ILogger log, string problem);

    [LoggerMessage(3022, LogLevel.Error, "Internal error in cluster membership; the node keeps running")]
    public static partial void Fault(ILogger log, Exception failure);

    [LoggerMessage(3023, LogLevel.Information, "Another node or an administrator requested that this node drain.")]
    public static partial void DrainAsked(ILogger log);

    [LoggerMessage(3025, LogLevel.Warning, "Could not record node state {State} in the database: {Problem} Retrying.")]
    public static partial void StateFailed(ILogger log, NodeState state, string problem);

    [LoggerMessage(3026, LogLevel.Warning, "Could not join the cluster: {Problem} Retrying.")]
    public static partial void JoinFailed(ILogger log, string problem);

    [LoggerMessage(
        3027, LogLevel.Error,
        "This node serves shard group {Group}, but the database does not list it as the owner: the database was "
        + "rolled back. Restarting the group.")]
    public static partial void Contradicted(ILogger log, int group);

    [LoggerMessage(
        3028, LogLevel.Error,
        "This node has no network connection to {Nodes}, although all of them reach the database. It leaves the "
        + "cluster and rejoins when it can reach them. Check the network between the nodes, unless one of them has "
        + "logged event 3034.")]
    public static partial void Outside(ILogger log, string nodes);

    [LoggerMessage(
        3029, LogLevel.Warning, "This node cannot join the cluster until it has links to {Nodes}. Retrying.")]
    public static partial void JoinWaits(ILogger log, string nodes);

    [LoggerMessage(3030, LogLevel.Information, "No other node is up: this node founds the cluster.")]
    public static partial void Founds(ILogger log);

    [LoggerMessage(
        3031, LogLevel.Information,
        "Node {Node}, incarnation {Incarnation}, no longer has a lease: removing it from the Akka cluster.")]
    public static partial void Downed(ILogger log, int node, long incarnation);

    [LoggerMessage(
        3032, LogLevel.Error, "Could not start the cluster's actor system: {Problem} Retrying.")]
    public static partial void SystemFailed(ILogger log, string problem);

    [LoggerMessage(
        3033, LogLevel.Warning, "The other nodes removed this node from the cluster. It rejoins automatically.")]
    public static partial void TakenOut(ILogger log);

    [LoggerMessage(
        3034, LogLevel.Warning,
        "Node {Node}, incarnation {Incarnation}, is up but is not a member of this node's cluster, probably because "
        + "another node failed during a join. It counts as unreachable, so one of the two nodes leaves and rejoins.")]
    public static partial void NotMember(ILogger log, int node, long incarnation);

    [LoggerMessage(
        3035, LogLevel.Warning,
        "The cluster accepted this node, but has not made it a member in time. The node starts the join again.")]
    public static partial void JoinStuck(ILogger log);

    [LoggerMessage(
        3036, LogLevel.Warning,
        "Shard group {Group} was placed on another node than its owner at {Address}, probably because several nodes "
        + "left at once. Placing it on its owner.")]
    public static partial void Misplaced(ILogger log, string group, string address);

    [LoggerMessage(3037, LogLevel.Warning,
        "Node {Node} does not answer. Its share of the limits is counted locally until it does or is replaced.")]
    public static partial void CountingLocally(ILogger log, int node);

    [LoggerMessage(3038, LogLevel.Information,
        "This node's previous process (incarnation {Incarnation}) has exited, so its lease is not awaited")]
    public static partial void PredecessorEnded(ILogger log, long incarnation);

    [LoggerMessage(3039, LogLevel.Warning,
        "Cannot use {File}: {Fault} After a crash, this node will wait for its old lease.")]
    public static partial void NoIncarnationFile(ILogger log, string file, string fault);

    [LoggerMessage(3040, LogLevel.Critical,
        "The shard region has stopped unexpectedly. The liveness probe fails until this node is restarted.")]
    public static partial void RegionStopped(ILogger log);

    /// <summary>Logs that the lease has become valid again, or that it has expired.</summary>
    public static void Good(ILogger log, bool isGood, int shards)
    {
        if (isGood)
        {
            Regained(log, shards);
        }
        else
        {
            Lapsed(log, shards);
        }
    }
}
