using System.Collections.Immutable;
using System.Net;
using MailCluster.Actors.Runtime;

namespace MailCluster.Remote.Smtp;

/// <summary>
/// Remembers which addresses recently refused a connection or timed out, so that later messages try them last. It only
/// changes the order and never excludes an address.
/// </summary>
internal sealed class DeadAddresses(TimeProvider clock)
{
    /// <summary>The cache size. The least recently used entries are evicted first.</summary>
    private const int AddressesMax = 10_000;

    /// <summary>How long a dead host is tried last. It is short, because the other hosts are less preferred.</summary>
    private static readonly TimeSpan HostPause = TimeSpan.FromMinutes(5);

    // Entries outlive any retry interval. That is harmless, because the addresses of one host are equally preferred.
    private readonly BoundedCache<(IPAddress Address, int Port), long> _failedAt =
        new(AddressesMax, TimeSpan.FromDays(2), clock);

    /// <summary>Moves hosts whose addresses have all failed recently to the end.</summary>
    public ImmutableArray<RemoteHost> InOrder(ImmutableArray<RemoteHost> hosts) =>
        hosts.Length > 1 && IsDead(hosts[0]) ? [.. hosts.OrderBy(IsDead)] : hosts;

    /// <summary>Returns the addresses that have not failed, and then the others, oldest failure first.</summary>
    public IEnumerable<IPAddress> AddressesOf(RemoteHost host) =>
        host.Addresses.OrderBy(address => _failedAt.TryGet((address, host.Port), out var at) ? at : long.MinValue);

    /// <summary>
    /// Renews a failure's timestamp, so that other messages avoid the address while one message probes it.
    /// </summary>
    public void Trying(IPAddress address, int port)
    {
        if (_failedAt.TryGet((address, port), out _))
        {
            _failedAt.Set((address, port), clock.GetTimestamp());
        }
    }

    /// <param name="fault">Null if the server replied to the message.</param>
    public void Tried(IPAddress address, int port, HostFault? fault)
    {
        if (ReferenceEquals(fault, HostFault.NoSource))
        {
            // Only this source pool cannot reach the address. Other mail may.
            return;
        }

        if (fault is { Reason: HostFailure.Refused or HostFailure.TimedOut })
        {
            _failedAt.Set((address, port), clock.GetTimestamp());
        }
        else
        {
            _failedAt.Remove((address, port));
        }
    }

    private bool IsDead(RemoteHost host)
    {
        foreach (var address in host.Addresses)
        {
            if (!_failedAt.TryGet((address, host.Port), out var at) || clock.GetElapsedTime(at) >= HostPause)
            {
                return false;
            }
        }

        return true;
    }
}
