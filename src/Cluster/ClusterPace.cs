using Akka.Actor;
using Akka.Cluster;
using Akka.Remote;
using MailCluster.Actors.Runtime;
using MailCluster.Shared.Cluster;

namespace MailCluster.Cluster;

/// <summary>
/// Throttles Akka's timers while the table of nodes, Akka's members and the links all show a stable cluster. Any change
/// restores their intervals at once.
/// </summary>
internal sealed class ClusterPace(NodeLinks links, TimeProvider time) : UntypedActor
{
    private readonly Akka.Cluster.Cluster _cluster = Akka.Cluster.Cluster.Get(Context.System);
    private readonly TimerThrottle _throttle = ((TimeProviderScheduler)Context.System.Scheduler).Throttle!;
    private readonly ClusterStability _stability = new();

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(ClusterTable));
        Context.System.EventStream.Subscribe(Self, typeof(DisassociatedEvent));
        _cluster.Subscribe(Self, typeof(ClusterEvent.IMemberEvent), typeof(ClusterEvent.IReachabilityEvent));

        // No table arrives while this node lacks the database or its lease.
        Context.SetReceiveTimeout(ClusterStability.Interval * 3);
    }

    protected override void PostStop() => _throttle.IsOn = false;

    protected override void OnReceive(object message)
    {
        if (message is ClusterTable table && AgreesWith(table))
        {
            _throttle.IsOn = _stability.Observe(table, time.GetElapsedTime(0));
        }
        else
        {
            _stability.Reset();
            _throttle.IsOn = false;
        }
    }

    private bool AgreesWith(ClusterTable table) => _cluster.State is { Unreachable.Count: 0 } state
        && state.Members.Count == table.Nodes.Count(static node => node.State != NodeState.Down)
        && state.Members.All(static member => member.Status == MemberStatus.Up) && links.ReachesAllMembers;
}
