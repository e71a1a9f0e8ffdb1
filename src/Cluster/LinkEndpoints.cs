using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace MailCluster.Cluster;

/// <summary>
/// Akka.Remote listens only on the first address of Cluster.Endpoint. This class proxies connections from the other
/// addresses to it, byte for byte, with or without TLS.
/// </summary>
internal static class LinkEndpoints
{
    /// <param name="opened">Called for each address except the first.</param>
    public static void Listen(
        KestrelServerOptions kestrel, IReadOnlyList<IPEndPoint> endpoints, Action<ListenOptions> opened)
    {
        foreach (var endpoint in endpoints.Skip(1))
        {
            kestrel.Listen(endpoint, listen =>
            {
                listen.Run(connection => PassOnAsync(connection, endpoints[0]));
                opened(listen);
            });
        }
    }

    private static async Task PassOnAsync(ConnectionContext connection, IPEndPoint first)
    {
        var address = first.Address.Equals(IPAddress.Any) ? IPAddress.Loopback
            : first.Address.Equals(IPAddress.IPv6Any) ? IPAddress.IPv6Loopback
            : first.Address;
        using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(new IPEndPoint(address, first.Port)).ConfigureAwait(false);
            await using var stream = new NetworkStream(socket, ownsSocket: false);
            var there = connection.Transport.Input.CopyToAsync(stream);
            var back = stream.CopyToAsync(connection.Transport.Output);

            // Akka sends nothing more on a connection once either side has closed it.
            await (await Task.WhenAny(there, back).ConfigureAwait(false)).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is SocketException or IOException or ConnectionAbortedException)
        {
            // Akka is not listening at the moment, or the peer is gone. The peer will reconnect.
        }
        finally
        {
            connection.Abort();
        }
    }
}
