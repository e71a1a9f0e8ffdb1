using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using MailCluster.Actors.Runtime;

namespace MailCluster.Actors.Sending;

/// <summary>Tells which source addresses this node can send from. Addresses may come and go while it runs.</summary>
/// <param name="networks">If not empty, addresses outside these networks are not used.</param>
internal sealed class LocalAddresses(ImmutableArray<IPNetwork> networks, TimeProvider time)
{
    private const int AddressesMax = 10_000;

    private readonly BoundedCache<IPAddress, bool> _known = new(AddressesMax, TimeSpan.FromSeconds(2), time);

    /// <summary>Returns the part of the pool that this node has, or null if it has no address of it.</summary>
    public SourcePool? PartOf(SourcePool pool) => pool.Addresses.RemoveAll(one => !Has(one.Address)) is
        { IsEmpty: false } own ? pool with { Addresses = own } : null;

    public bool Has(IPAddress address)
    {
        if (!_known.TryGet(address, out var has))
        {
            has = (networks.IsEmpty || networks.Any(network => network.Contains(address))) && CanBind(address);
            _known.Set(address, has);
        }

        return has;
    }

    /// <summary>Asks the kernel through a socket, because the systemd unit forbids listing the interfaces.</summary>
    private static bool CanBind(IPAddress address)
    {
        try
        {
            using var socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Bind(new IPEndPoint(address, 0));

            // With ip_nonlocal_bind, any address can be bound, but Linux finds no route from a foreign IPv4 address.
            // Connecting a UDP socket to itself sends nothing.
            socket.Connect(socket.LocalEndPoint!);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
