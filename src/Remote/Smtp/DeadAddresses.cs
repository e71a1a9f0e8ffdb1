using System.Collections.Immutable;
using System.Net;
using MailCluster.Actors.Accounts;

namespace MailCluster.Remote.Smtp;

/// <summary>
/// When addresses last refused a connection or were silent, so that the next messages do not wait for them again. It
/// only changes the order: nothing is left out because of it.
/// </summary>
internal sealed class DeadAddresses(TimeProvider clock)
{
    /// <summary>Beyond it those are forgotten that were not asked for longest.</summary>
    private const int AddressesMax = 10_000;

    /// <summary>How long a dead host stands behind the others; short, since those are less preferred.</summary>
    private static readonly TimeSpan HostPause = TimeSpan.FromMinutes(5);

    // Kept for longer than any pause between attempts: the addresses of one host are equally good.
    private readonly BoundedCache<(IPAddress Address, int Port), long> _failedAt =
        new(AddressesMax, TimeSpan.FromDays(2), clock);

    /// <summary>Those of which every address has failed lately come last.</summary>
    public ImmutableArray<RemoteHost> InOrder(ImmutableArray<RemoteHost> hosts) =>
        hosts.Length > 1 && IsDead(hosts[0]) ? [.. hosts.OrderBy(IsDead)] : hosts;

    /// <summary>Those that have not failed, then those that did longest ago.</summary>
    public IEnumerable<IPAddress> AddressesOf(RemoteHost host) =>
        host.Addresses.OrderBy(address => _failedAt.TryGet((address, host.Port), out var at) ? at : long.MinValue);

    /// <summary>One message finds out whether a dead address is back; for the others it stays dead meanwhile.</summary>
    public void Trying(IPAddress address, int port)
    {
        if (_failedAt.TryGet((address, port), out _))
        {
            _failedAt.Set((address, port), clock.GetTimestamp());
        }
    }

    /// <param name="fault">Null: the host has answered for the message.</param>
    public void Tried(IPAddress address, int port, HostFault? fault)
    {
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
