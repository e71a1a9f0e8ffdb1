using Akka.Actor;
using MailCluster.Actors.Cluster;

namespace MailCluster.Cluster;

/// <summary>The address at which a node receives replies and notifications. It passes them to its sessions.</summary>
internal sealed class RelayActor(EntityRelay relay) : UntypedActor
{
    public const string Name = "relay";

    protected override void OnReceive(object message)
    {
        if (message is NodeEnvelope envelope)
        {
            relay.Receive(envelope);
        }
    }
}
