using Akka.Actor;
using Akka.Actor.Setup;

namespace MailCluster.Frontend.Cluster.Transport;

/// <summary>What <see cref="LinkTransport"/> needs, which Akka makes by its type name.</summary>
/// <param name="credentials">Null: links are not under TLS.</param>
internal sealed class LinkSetup(ClusterAddress address, LinkSurroundings around, LinkCredentials? credentials) : Setup
{
    public ClusterAddress Address => address;

    public LinkSurroundings Around => around;

    public LinkCredentials? Credentials => credentials;

    public static LinkSetup Of(ActorSystem system) => system.Settings.Setup.Get<LinkSetup>().Value;
}
