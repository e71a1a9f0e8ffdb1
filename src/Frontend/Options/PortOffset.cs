using System.Collections.Immutable;
using System.Net;

namespace MailCluster.Frontend.Options;

/// <summary>Adds an offset to every configured port, so that two nodes can run on one machine.</summary>
internal static class PortOffset
{
    /// <exception cref="ConfigurationFaultException">A port would be outside 1 to 65535.</exception>
    public static MailClusterOptions Apply(MailClusterOptions options, int offset)
    {
        var faults = options.Listeners
            .SelectMany(listener => listener.Endpoints.Select(endpoint => (listener.Key, endpoint.Port)))
            .Where(place => place.Port != 0 && place.Port + offset is < 1 or > IPEndPoint.MaxPort)
            .Select(place => new ConfigurationFault(
                place.Key, null,
                    $"port {place.Port} plus the offset {offset} is outside the range 1 to {IPEndPoint.MaxPort}"))
            .Distinct().ToImmutableArray();
        return faults.IsEmpty
            ? options with
            {
                Smtp = options.Smtp with
                {
                    Bindings =
                    [
                        .. options.Smtp.Bindings.Select(
                            binding => binding with { Endpoints = Move(binding.Endpoints, offset) }),
                    ],
                },
                Pop3 = options.Pop3 with { Bindings = Move(options.Pop3.Bindings, offset) },
                Imap = options.Imap with { Bindings = Move(options.Imap.Bindings, offset) },
                Sieve = options.Sieve with { Bindings = Move(options.Sieve.Bindings, offset) },
                Web = options.Web with
                {
                    Bindings =
                    [
                        .. options.Web.Bindings.Select(
                            binding => binding with { Endpoints = Move(binding.Endpoints, offset) }),
                    ],
                },
                Http = options.Http with { Endpoints = Move(options.Http.Endpoints, offset) },
                Cluster = options.Cluster with { Endpoints = Move(options.Cluster.Endpoints, offset) },
            }
            : throw new ConfigurationFaultException(faults);
    }

    private static ImmutableArray<AccessBindingOptions> Move(
        ImmutableArray<AccessBindingOptions> bindings, int offset) =>
        [.. bindings.Select(binding => binding with { Endpoints = Move(binding.Endpoints, offset) })];

    /// <summary>Port 0 is left unchanged, because it lets the system pick a port.</summary>
    private static ImmutableArray<IPEndPoint> Move(ImmutableArray<IPEndPoint> endpoints, int offset) =>
    [
        .. endpoints.Select(
            endpoint => endpoint.Port == 0 ? endpoint : new IPEndPoint(endpoint.Address, endpoint.Port + offset)),
    ];
}
