using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Akka.Streams;
using MailCluster.Shared.Cluster;
using MailCluster.Shared.Text;

namespace MailCluster.Cluster;

/// <summary>The listening and advertised addresses of the cluster's ActorSystem.</summary>
/// <param name="Listens">The first address of Cluster.Endpoint.</param>
/// <param name="Advertised">The host:port recorded in the table of nodes.</param>
internal sealed record ClusterAddress(IPEndPoint Listens, string Advertised, bool IsTls)
{
    public const string System = "mailcluster";

    /// <summary>Converts host:port to an Akka address. Returns null if it cannot be parsed.</summary>
    public static Address? Of(string advertised, bool isTls) =>
        HostAndPort.TryParse(advertised, out var host, out var port)
            ? new Address("akka." + SchemeOf(isTls), System, HostOf(host), port)
            : null;

    /// <summary>The address at which other nodes reach this one.</summary>
    public Address Self =>
        Of(Advertised, IsTls) ?? throw new InvalidOperationException($"{Advertised} is not host:port.");

    /// <summary>
    /// Akka resolves host names to one address family only. Returns true if that must be IPv6, because this node's own
    /// name has no IPv4 address, or because it listens on IPv6 and its name cannot be resolved yet.
    /// </summary>
    public bool ResolvesToIPv6()
    {
        try
        {
            return Dns.GetHostAddresses(Self.Host!.Trim('[', ']'))
                .All(static address => address.AddressFamily == AddressFamily.InterNetworkV6);
        }
        catch (SocketException)
        {
            return Listens.AddressFamily == AddressFamily.InterNetworkV6;
        }
    }

    private static string SchemeOf(bool isTls) => isTls ? "ssl.tcp" : "tcp";

    /// <summary>The host as Akka.Remote writes it: an IPv6 address in brackets and in its shortest form.</summary>
    private static string HostOf(string host) => IPAddress.TryParse(host, out var address)
        ? address.GetAddressBytes().Length == 16 ? $"[{address}]" : address.ToString()
        : host;
}

/// <summary>
/// Derives Akka's timeouts from the lease duration, so that Akka detects a failure before a lease expires.
/// </summary>
internal static class ClusterSettings
{
    private static readonly Config Common = ConfigurationFactory.FromResource(
        "MailCluster.Frontend.Cluster.cluster.conf", typeof(ClusterSettings).Assembly)
        .WithFallback(ActorMaterializer.DefaultConfig());

    public static Config Of(NodePeer self, TimeSpan lease, ClusterAddress address)
    {
        // A fraction of the lease. Small fractions are capped at Akka's default of one second.
        string Part(double part) => string.Create(
            CultureInfo.InvariantCulture,
            $"{Math.Min(lease.TotalMilliseconds * part, 1000 * Math.Max(1, part * 10)):0}ms");
        return ConfigurationFactory.ParseString(
            $$"""
            akka {
              remote {
                retry-gate-closed-for = {{Part(0.1)}}
                handshake-timeout = {{Part(1)}}
                dot-netty.tcp {
                  hostname = "{{address.Listens.Address}}"
                  port = {{address.Listens.Port}}
                  public-hostname = "{{address.Self.Host}}"
                  public-port = {{address.Self.Port}}
                  enable-ssl = {{(address.IsTls ? "on" : "off")}}
                  dns-use-ipv6 = {{(address.ResolvesToIPv6() ? "on" : "off")}}
                  connection-timeout = {{Part(1)}}
                }
                transport-failure-detector {
                  heartbeat-interval = {{Part(0.2)}}
                  acceptable-heartbeat-pause = {{Part(1)}}
                }
              }
              cluster {
                roles = ["{{MemberIdentity.RoleOf(self)}}"]
                seed-node-timeout = {{Part(0.2)}}
                retry-unsuccessful-join-after = {{Part(0.4)}}
                failure-detector {
                  heartbeat-interval = {{Part(0.2)}}
                  acceptable-heartbeat-pause = {{Part(0.5)}}
                  expected-response-after = {{Part(0.2)}}
                  min-std-deviation = 50ms
                }
                unreachable-nodes-reaper-interval = {{Part(0.1)}}
                leader-actions-interval = {{Part(0.04)}}
                gossip-interval = {{Part(0.08)}}
                periodic-tasks-initial-delay = {{Part(0.04)}}
                singleton { hand-over-retry-interval = {{Part(0.08)}}, min-number-of-hand-over-retries = 75 }
                sharding {
                  lease-retry-interval = {{Part(0.08)}}
                  retry-interval = {{Part(0.08)}}
                  coordinator-failure-backoff = {{Part(0.2)}}
                  waiting-for-state-timeout = {{Part(0.2)}}
                  updating-state-timeout = {{Part(0.2)}}
                }
              }
            }
            """).WithFallback(Common);
    }
}
