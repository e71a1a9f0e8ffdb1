using Akka.Actor;
using Akka.Actor.Setup;

namespace MailCluster.Frontend.Cluster.Transport;

/// <summary>Passes dependencies to <see cref="LinkTransport"/>, which Akka creates by type name.</summary>
/// <param name="credentials">Null if links do not use TLS.</param>
internal sealed class LinkSetup(ClusterAddress address, LinkDependencies around, LinkCredentials? credentials) : Setup
{
    public ClusterAddress Address => address;

    public LinkDependencies Around => around;

    public LinkCredentials? Credentials => credentials;

    public static LinkSetup Of(ActorSystem system) => system.Settings.Setup.Get<LinkSetup>().Value;
}
