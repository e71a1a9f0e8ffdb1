using Akka.Actor;
using Akka.Remote;
using MailCluster.Cluster;
using MailCluster.Testing;
using Xunit;

namespace MailCluster.Frontend.Tests.Cluster;

/// <summary>Provokes the race in Akka.Remote from which <see cref="PeerMonitor"/> has to recover.</summary>
public sealed class UnreadConnectionTests
{
    [Fact]
    [Trait("Tier", "full")]
    public async Task Nodes_link_although_Akka_has_lost_track_of_an_inbound_connection()
    {
        var (port, options) = (FreePort.Reserve(), new LinkOptions { HelloInterval = TimeSpan.FromSeconds(1) });
        await using var cable = new Cable(port);
        await using var one = await LinkHost.StartAsync(
            1, options: options, settings: "akka.remote.dot-netty.tcp.connection-timeout = 2s");
        await using var two = await LinkHost.StartAsync(2, options: options, port: port, address: cable.Address);

        // An earlier incarnation was removed from the cluster. A message sent just as an attempt to connect fails then
        // starts a second attempt that Akka forgets, and the next introduction starts a third.
        ((IRemoteActorRefProvider)((ExtendedActorSystem)one.Actors).Provider)
            .Quarantine(ClusterAddress.Of(cable.Address, isTls: false)!, uid: 1);
        var failures = new FailedAttempts(atFirst: () => one.TrySend(two.Peer, "text"));
        one.Actors.EventStream.Subscribe(failures, typeof(DisassociatedEvent));
        cable.Freeze();
        one.Links.Expect([two.Row]);
        await Until.TrueAsync(() => cable.Connections >= 3);

        // The inbound connection waits for the third attempt. That succeeds after the second has cleared its entry.
        two.Links.Expect([one.Row]);
        await Until.TrueAsync(() => failures.Count >= 2);
        cable.Thaw();

        await Until.TrueAsync(() => one.Links.IsUp(two.Peer) && two.Links.IsUp(one.Peer));
        await Until.TrueAsync(() => two.TrySend(one.Peer, "linked") && one.Heard.Count("linked") > 0);
    }

    private sealed class FailedAttempts(Action atFirst) : MinimalActorRef
    {
        private int _count;

        public int Count => Volatile.Read(ref _count);

        public override ActorPath Path { get; } = new RootActorPath(new Address("akka", "test")) / "failures";

        public override IActorRefProvider Provider => throw new NotSupportedException();

        protected override void TellInternal(object message, IActorRef sender)
        {
            if (Interlocked.Increment(ref _count) == 1)
            {
                atFirst();
            }
        }
    }
}
