using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;

namespace MailCluster.Remote.Routing;

/// <summary>Connects an HTTP client to checked addresses, so that it does not resolve the name again.</summary>
internal static class AddressDialer
{
    /// <param name="timeout">The time for the whole request.</param>
    /// <exception cref="HttpRequestException">No address accepts the connection.</exception>
    public static async ValueTask<Stream> ConnectAsync(
        ImmutableArray<IPAddress> addresses, int port, TimeSpan timeout, TimeProvider time,
        CancellationToken cancellationToken)
    {
        var timeForEach = timeout / (addresses.Length + 1);
        Exception? failure = null;
        foreach (var address in addresses)
        {
            var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };

            // A silent address must leave time for the others.
            using var share = address.Equals(addresses[^1])
                ? new CancellationTokenSource() : new CancellationTokenSource(timeForEach, time);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(share.Token, cancellationToken);
            try
            {
                await socket.ConnectAsync(new IPEndPoint(address, port), end.Token);
                return new NetworkStream(socket, ownsSocket: true);
            }
            catch (Exception e) when (e is SocketException || share.IsCancellationRequested)
            {
                socket.Dispose();
                failure = e;
            }
            catch
            {
                socket.Dispose();
                throw;
            }
        }

        throw new HttpRequestException("Could not connect to any address of the host.", failure);
    }
}
